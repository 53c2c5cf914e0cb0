//! The actors in a search, and the rules it disables.

use crate::state::SLOTS;

/// All actors except writers are optional, to keep searches small.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    pub chunks: usize,
    pub slots: usize,
    pub partitions: usize,
    /// The partition of each slot in the beginning.
    pub owners: [u8; SLOTS],
    /// References are copied between the slots of a partition, without a receipt.
    pub copies: bool,
    /// Slots move between partitions, and partitions without slots are replaced by new ones.
    pub moves_slots: bool,
    /// Subtrees move between slots, without a receipt.
    pub moves_trees: bool,
    /// Index partitions lose their leader, or chunks move to another one.
    pub loses_marks: bool,
    /// Commands to condemn and to sweep may arrive at any later time.
    pub has_late_orders: bool,
    /// Versions are read while they are purged. Without readers there is no grace.
    pub has_readers: bool,
    /// Shards are written first and registered later, or never.
    pub has_orphans: bool,
    /// Chunk 1 is a manifest node that lists chunk 0.
    pub has_nodes: bool,
    /// No partition is scanned until all fences are raised.
    pub has_barrier: bool,
    /// Rules that are broken.
    pub broken: &'static [Mutant],
}

/// A way to break a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    NoFence,
    FenceAfterSnapshot,
    /// A partition is read page by page, without a snapshot.
    SnapshotInPages,
    PinWithoutTouch,
    /// A pin treats a manifest node as a plain chunk, and vouches for its entries.
    PinOfNode,
    /// A new leader resumes the old leader's cycle.
    MarksForgotten,
    /// Coverage is tracked by partition, whichever slots it holds at the time.
    CoverageByPartition,
    /// A slot that moved is marked again, but the other slots of its new partition are not.
    OnlyMovedSlotMarkedAgain,
    MovedSlotNotMarkedAgain,
    AdoptSmallerFence,
    NewPartitionAtZero,
    /// A new partition starts with the index's epoch, which is one ahead of the running cycle.
    NewPartitionAhead,
    MoveWithoutRoot,
    /// A tombstone is dropped at the first fence after the move instead of the second.
    TombstoneDroppedEarly,
    TombstoneCountedFromLeaving,
    /// A tombstone is dropped as soon as its partition has a high enough fence, wherever that fence came
    /// from.
    TombstoneDroppedByAdoption,
    SweepWithoutGrace,
    SweepWithoutSecondMarking,
    /// A sweep command does not say when the chunk was condemned.
    SweepByGeneration,
    ReclaimTooEarly,
    /// Reclamation uses the newest epoch of any index partition instead of that of the chunk's own partition.
    ReclaimByHearsay,
    /// Reclamation checks for the row before it reads the epoch.
    RowBeforeEpoch,
    IndexAdoptsSmallerEpoch,
}

impl Setting {
    pub fn has(&self, mutant: Mutant) -> bool {
        self.broken.contains(&mutant)
    }
}
