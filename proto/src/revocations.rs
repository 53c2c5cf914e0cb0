//! Notices: the cluster tells every node that serves people what has changed about their rights.
//!
//! The root partition numbers them. A node that has heard nothing new for `REVOCATION_LEASE` does not serve people any more, and
//! a change of rights is answered when every node that does has heard of it (I-ACL, decision 0028).

use serde::{Deserialize, Serialize};
use types::{DeviceId, GroupName, Login, NodeId, PartitionId, Principal, RevocationId, TenantId};

use crate::shares::Told;

/// Whose rights have changed: what was found out about them before has to be found out again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum About {
    /// Somebody's, on whatever they have signed in.
    Account(Login),
    /// Those of one device.
    Device(DeviceId),
    /// Those of everybody in a group.
    Group(TenantId, GroupName),
}

impl About {
    /// Whom a change for `who` concerns; `None` for an administrator, whose certificate says all.
    pub fn of(tenant: TenantId, who: &Principal) -> Option<Self> {
        match who {
            Principal::User(login) => Some(Self::Account(login.clone())),
            Principal::Group(group) => Some(Self::Group(tenant, group.clone())),
            Principal::Admin(_) => None,
        }
    }
}

/// One notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// Whom it is about.
    pub about: About,
    /// Which partition has made the change.
    pub partition: PartitionId,
    /// With which of its commands: a replica without that one must not say what they may do.
    pub index: u64,
}

/// Tells the cluster of changes. Only between nodes; the root's leader answers when all who serve people know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announce {
    /// At most `REVOCATION_PAGE_COUNT_MAX`.
    pub revocations: Vec<Revocation>,
}

/// Answer to [`Announce`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announced {
    /// Who was told.
    pub told: Told,
}

/// A node that serves people asks what is new, and waits for it. It may serve them for `REVOCATION_LEASE` from when it asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowRevocations {
    /// Who asks.
    pub node: NodeId,
    /// What it knows already, and obeys.
    pub known: RevocationId,
    /// Connections that it has closed because of what it was told last.
    pub closed: u32,
}

/// Answer to [`FollowRevocations`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationPage {
    /// What is new, each with its place.
    pub revocations: Vec<(RevocationId, Revocation)>,
    /// The newest that is known with these.
    pub newest: RevocationId,
    /// What was found out before this was the newest counts for nothing: what has changed since is forgotten.
    pub floor: RevocationId,
    /// There are others: whoever does not know them serves nobody.
    pub more: bool,
}
