//! Forwarding addresses: the new ids of items that were moved to another owner. Level 16.

use serde::{Deserialize, Serialize};
use types::{InodeId, NamespaceId};

use crate::tail::MessageTail;

/// Names the copies of items that are about to be removed. For those who may edit them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwardItems {
    /// The namespace that the items are in.
    pub namespace: NamespaceId,
    /// Each item with its copy. At most `BATCH_OP_COUNT_MAX`.
    pub pairs: Vec<(InodeId, InodeId)>,
    /// For later fields.
    pub tail: MessageTail,
}

/// Asks which of some items have moved, and for their present ids. For nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchForwards {
    /// All of one slot. At most `BATCH_OP_COUNT_MAX`.
    pub items: Vec<InodeId>,
    /// The number of moves that were followed to get here.
    pub hop_count: u32,
    /// For later fields.
    pub tail: MessageTail,
}
