//! Named legal holds, and what stands in the way of destroying data (I-HOLD). Level 16.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use types::{Login, NamespaceId, PartitionId, TenantId};

use crate::protection::HeldNamespace;

/// Places or lifts one legal hold. A hold on a home is a hold on its person. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeHold {
    /// The hold also covers the shared folders in this one.
    pub namespace: NamespaceId,
    /// Without one, a new hold is named by its reason, and only a sole hold is lifted.
    pub name: Option<String>,
    /// Why it is held; `None` lifts the hold.
    pub reason: Option<String>,
    /// Part of the stored format.
    pub reserved: crate::Reserved,
}

/// Lists a tree partition's legal holds with their names. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHolds(pub PartitionId);

/// One hold on one namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NamedHold {
    /// The namespace, and the hold's terms.
    pub held: HeldNamespace,
    /// Tells it from others that were placed on the same namespace.
    pub name: String,
    /// Where it is lifted: here, or on a folder that this one is or was in.
    pub placed_on: NamespaceId,
    /// The person whom it holds, with all that they own.
    pub person: Option<Login>,
    /// It is from before level 16, when a person's hold was a copy on each of their namespaces.
    pub is_unnamed: bool,
}

impl NamedHold {
    /// A hold from before level 16, which goes by its reason.
    pub fn unnamed(held: HeldNamespace) -> Self {
        let (name, placed_on) = (held.hold.reason.clone(), held.id);
        Self { held, name, placed_on, person: None, is_unnamed: true }
    }
}

/// The name of the hold that stays on what a held person gives away.
pub fn former_owner_hold(login: &Login) -> String {
    format!("~{login}")
}

/// The people whose homes are held. The root relays it to every tree partition, since they may own data in any.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldPeople {
    /// Grows with every change.
    pub version: u64,
    /// Their accounts.
    pub logins: BTreeSet<Login>,
}

/// Reads the root's [`HeldPeople`], after replacing it by this successor in all partitions. Meta nodes only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RelayHolds(pub Option<HeldPeople>);

/// Data that an administrator means to destroy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Destruction {
    /// All that a person owns.
    Person(Login),
    /// A person's comments.
    Comments(Login),
    /// What the protection window keeps of a person's files.
    Hidden(Login),
    /// All that a tenant's keys encrypt.
    Tenant(TenantId),
}

/// Asks a tree partition what it would not let go. For administrators and meta nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindObstacles(pub PartitionId, pub Destruction);

/// Response to [`FindObstacles`]: a sentence for each of the first few.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObstacleList(pub Vec<String>);
