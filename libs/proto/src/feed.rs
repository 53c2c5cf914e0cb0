//! The change feed: one request covers all namespaces of a partition.

use serde::{Deserialize, Serialize};
use types::{NamespaceId, PartitionId, Seq};

/// Long-polls for a partition's changed namespaces. Nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowPartition {
    /// The target partition.
    pub partition: PartitionId,
    /// [`ChangedNamespaces::index`] of the previous response; 0 initially.
    pub after: u64,
    /// Maximum wait in milliseconds.
    pub wait_ms: u32,
}

/// Response to [`FollowPartition`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedNamespaces {
    /// The log index that this response covers.
    pub index: u64,
    /// The journal head of each changed namespace.
    pub heads: Vec<(NamespaceId, Seq)>,
    /// Some changes since the previous response may be missing; check every namespace.
    pub has_gap: bool,
}
