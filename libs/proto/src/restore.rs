//! Messages of nodes that find themselves or their disks missing from a restored cluster.

use serde::{Deserialize, Serialize};
use types::{DiskId, DiskUuid, NodeId};

use crate::new_node::NewNode;

/// Asks a restored cluster to take in what joined after its backup. Answered with the resulting map, which lacks
/// whatever was removed on purpose. Idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readmit {
    /// The node, which must be the caller.
    pub node: NodeId,
    /// What the map lacks.
    pub claim: Claim,
}

/// What a node claims to be part of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Claim {
    /// The node itself.
    Node {
        /// The zone, roles, addresses and store that it is configured with.
        node: NewNode,
        /// How many metadata stores it has had.
        store_count: u16,
    },
    /// Its disks, each with the id in its superblock and its capacity in bytes.
    Disks(Vec<(DiskId, DiskUuid, u64)>),
}
