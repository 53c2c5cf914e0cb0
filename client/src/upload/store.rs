//! Decides how to store one chunk or manifest node, skipping data that already exists.

use proto::block::ChunkKind;
use proto::seal::Receipt;
use types::ChunkId;

/// A chunk to store. Pin it, then call [`StorePlan::pinned`] for the next step.
#[derive(Debug)]
pub(crate) struct StorePlan {
    id: ChunkId,
    kind: ChunkKind,
    receipts: Vec<Receipt>,
}

/// The step after pinning.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum StoreStep {
    /// The chunk is already stored; this is its receipt.
    Keep(Receipt),
    /// Put it with these receipts: for a node one per entry, in order; otherwise none.
    Put { kind: ChunkKind, receipts: Vec<Receipt> },
}

impl StorePlan {
    /// A chunk of the file.
    pub(crate) fn chunk(id: ChunkId) -> Self {
        Self { id, kind: ChunkKind::Data, receipts: Vec::new() }
    }

    /// A manifest node, with the receipts of its entries in order.
    pub(super) fn node(id: ChunkId, receipts: Vec<Receipt>) -> Self {
        Self { id, kind: ChunkKind::ManifestNode, receipts }
    }

    /// The chunk to pin.
    pub(super) fn id(&self) -> ChunkId {
        self.id
    }

    /// Takes the pin's result, which is a receipt if the chunk exists.
    pub(super) fn pinned(self, answer: Option<Receipt>) -> StoreStep {
        match answer {
            Some(receipt) => StoreStep::Keep(receipt),
            None => StoreStep::Put { kind: self.kind, receipts: self.receipts },
        }
    }
}
