//! Messages about what was done: who, what, to what, from where. Written together with the change itself.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use types::{Millis, PartitionId};

/// Who does something.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Actor {
    /// The text of an identity.
    pub who: String,
    /// Where they are.
    pub from: Option<IpAddr>,
}

/// Something that was done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEvent {
    /// When, by the leader's clock.
    pub time: Millis,
    /// By whom.
    pub actor: Actor,
    /// What, such as `access.grant`.
    pub action: String,
    /// To what: an account, a group, a namespace.
    pub target: String,
    /// More about it.
    pub detail: String,
}

/// Asks a partition what was done. For administrators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAuditEvents {
    /// Which partition.
    pub partition: PartitionId,
    /// Continue after this place; `u64::MAX` for the newest page.
    pub after: u64,
}

/// Answer to [`ListAuditEvents`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditPage {
    /// The oldest first, each with its place.
    pub events: Vec<(u64, AuditEvent)>,
    /// There are later ones.
    pub more: bool,
}

/// Has something remembered that was done outside of tree partitions. Only between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remember {
    /// By whom.
    pub actor: Actor,
    /// What was done, such as `node.remove`.
    pub action: String,
    /// To what.
    pub target: String,
}

/// Lets an administrator read somebody's namespace for a while. Never without leaving a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BreakGlass {
    /// Which namespace.
    pub namespace: types::NamespaceId,
    /// Why; whoever reads the audit sees it.
    pub reason: String,
    /// For how many milliseconds.
    pub valid_ms: u64,
}
