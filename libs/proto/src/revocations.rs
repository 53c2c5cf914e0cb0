//! Revocations: permission changes broadcast to every node that serves users.
//!
//! The root partition sequences them. A node stops serving users after `REVOCATION_LEASE` without an update,
//! and a permission change is acknowledged only once every serving node has seen it (I-ACL, decision 0028).

use serde::{Deserialize, Serialize};
use types::{DeviceId, GroupName, Login, NodeId, PartitionId, Principal, RevocationId, TenantId};

use crate::shares::Told;

/// The subject of a permission change. Anything cached about it must be re-evaluated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum About {
    /// A user, on all devices.
    Account(Login),
    /// One device.
    Device(DeviceId),
    /// All members of a group.
    Group(TenantId, GroupName),
}

impl About {
    /// A slot has left the partition, or a shared folder its place, so a replica that predates the move must not
    /// authorize anyone. It is encoded as a device id that is never assigned, which is how
    /// logs and rows hold it.
    pub const SLOT_MOVE: Self = Self::Device(DeviceId(0));

    /// All sessions of a tenant's links, or all its others. Logs and rows hold them as groups.
    pub fn sessions_of(tenant: TenantId, are_links: bool) -> Self {
        let name = if are_links { "cloudsync-links" } else { "cloudsync-people" };
        Self::Group(tenant, GroupName::parse(name).expect("both are valid names"))
    }

    /// The subject of a change for `who`; `None` for an administrator, who is authorized by certificate
    /// alone.
    pub fn of(tenant: TenantId, who: &Principal) -> Option<Self> {
        match who {
            Principal::User(login) => Some(Self::Account(login.clone())),
            Principal::Group(group) => Some(Self::Group(tenant, group.clone())),
            Principal::Admin(_) => None,
        }
    }
}

/// One revocation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// The affected subject.
    pub about: About,
    /// The partition that made the change.
    pub partition: PartitionId,
    /// The change's command index. A replica that has not applied it must not authorize this subject.
    pub index: u64,
}

/// Publishes revocations. Nodes only. The root leader responds once every serving node has seen them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announce {
    /// At most `REVOCATION_PAGE_COUNT_MAX`.
    pub revocations: Vec<Revocation>,
}

/// Response to [`Announce`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announced {
    /// The outcome of propagating the revocations.
    pub told: Told,
}

/// Long-polls for revocations. The response lets the node serve users for `REVOCATION_LEASE` from when it
/// sent the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowRevocations {
    /// The polling node.
    pub node: NodeId,
    /// The newest revocation that it already enforces.
    pub known: RevocationId,
    /// Connections it closed because of the previous response.
    pub closed: u32,
}

/// Response to [`FollowRevocations`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevocationPage {
    /// New revocations with their ids.
    pub revocations: Vec<(RevocationId, Revocation)>,
    /// The newest id that this page covers.
    pub newest: RevocationId,
    /// Sessions validated before this id are invalid, since the revocations in between have been pruned.
    pub floor: RevocationId,
    /// More pages follow. The node must not serve users until it has them all.
    pub more: bool,
}
