//! Garbage collection messages. One cycle condemns unreferenced chunks and the next deletes them
//! (decision 0034).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, GcEpoch, Generation, Millis, PartitionId, Scope};

use crate::index::KnownChunk;

/// Error message for receipts so old that their chunks may have been collected.
pub const RECEIPT_IS_OLD: &str =
    "garbage collection has passed since its chunks were stored: send the file again";

/// Identifies a mark set. An index partition loses its set on a leader change.
pub type MarksId = u64;

/// Sent by the root leader to run one step of a cycle in one partition. A long step is requested repeatedly
/// until done. All steps are idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Collect {
    /// A tree or an index partition, whichever the step is for.
    pub partition: PartitionId,
    /// The cycle, identified by the epoch that it ends.
    pub cycle: GcEpoch,
    /// The step; steps run in declaration order.
    pub step: GcStep,
}

/// The steps of a cycle, in order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GcStep {
    /// Index: start the next epoch and accept marks.
    TakeMarks,
    /// Tree: reject receipts older than this cycle from now on.
    Fence,
    /// Tree: mark all referenced chunks in these sets.
    Mark(BTreeMap<PartitionId, MarksId>),
    /// Index: count the chunks that would be condemned and swept.
    Weigh(Judgement),
    /// Index: condemn and sweep them.
    Sweep(Judgement),
}

/// Parameters for sweeping an index partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Judgement {
    /// The mark set to use.
    pub marks: MarksId,
    /// Chunks condemned in or before this cycle are deleted.
    pub condemned_by: GcEpoch,
}

/// Response to [`Collect`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcStepDone {
    /// If false, repeat the request.
    pub is_done: bool,
    /// The mark set being filled.
    pub marks: MarksId,
    /// Total bytes of versions and objects that the partition has ever released.
    pub released: u64,
    /// Results so far.
    pub tally: GcTally,
}

/// The cycle's results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcTally {
    /// References that were marked.
    pub marked: u64,
    /// Chunks examined.
    pub chunks: u64,
    /// Chunks found unreferenced.
    pub condemned: Amount,
    /// Condemned bytes that an earlier cycle found in use. Should not exceed the bytes released since.
    pub abandoned: u64,
    /// Previously condemned chunks found referenced again.
    pub spared: u64,
    /// Chunks permanently deleted.
    pub swept: Amount,
}

/// A chunk count and its disk usage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amount {
    /// Number of chunks.
    pub chunks: u64,
    /// Bytes on disk, including redundancy.
    pub bytes: u64,
}

impl Amount {
    /// Counts one chunk.
    pub fn add(&mut self, bytes: u64) {
        self.chunks += 1;
        self.bytes += bytes;
    }
}

impl std::ops::AddAssign for GcTally {
    fn add_assign(&mut self, other: Self) {
        self.marked += other.marked;
        self.chunks += other.chunks;
        self.abandoned += other.abandoned;
        self.spared += other.spared;
        for (sum, part) in [(&mut self.condemned, other.condemned), (&mut self.swept, other.swept)] {
            sum.chunks += part.chunks;
            sum.bytes += part.bytes;
        }
    }
}

/// Sent by a tree leader to mark referenced chunks, all in one index partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The target partition.
    pub partition: PartitionId,
    /// The mark set; `Conflict` if it no longer exists.
    pub marks: MarksId,
    /// At most `GC_MARK_COUNT_MAX`.
    pub chunks: Vec<ChunkId>,
    /// Manifest nodes, which reference further chunks.
    pub nodes: Vec<ChunkId>,
}

/// Response to [`Mark`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marked {
    /// For each manifest node, in request order, a scope in which it can be read.
    pub nodes: Vec<Option<Scope>>,
}

/// The index leader's decision on one chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// The chunk concerned.
    pub chunk: ChunkKey,
    /// Applies only to this generation.
    pub generation: Generation,
    /// Applies only if the chunk is unchanged since the decision.
    pub fate: Fate,
}

/// A cycle's action on a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fate {
    /// Unreferenced. A pin or upload can still rescue it.
    Condemned,
    /// Previously condemned, but referenced.
    Spared,
    /// Condemned in an earlier cycle and not rescued: its row is deleted, and then its shards.
    Swept,
}

/// Controls or queries garbage collection. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlGc {
    /// The command; `None` to only query.
    pub order: Option<GcCommand>,
}

/// An operator command for garbage collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GcCommand {
    /// Run a cycle now.
    Start(GcHaste),
    /// Run a dry-run cycle now.
    Try,
    /// Stop starting cycles.
    Pause,
    /// Resume the schedule.
    Resume,
}

/// Safety overrides for a manually started cycle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcHaste {
    /// Skip the grace period. Reads in progress on recently condemned chunks will fail.
    pub without_grace: bool,
    /// Proceed even if the garbage exceeds the released bytes.
    pub force: bool,
}

/// Response to [`ControlGc`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcStatus {
    /// The current or next cycle.
    pub cycle: GcEpoch,
    /// The persistent state.
    pub ledger: GcLedger,
    /// The current step; empty when idle.
    pub step: String,
    /// Why the cycle cannot finish.
    pub problem: Option<String>,
    /// Results of the last dry run.
    pub trial: Option<GcTally>,
    /// Seconds until the next scheduled cycle; `None` while paused.
    pub next_s: Option<u64>,
}

/// Garbage collection state persisted in the root partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcLedger {
    /// Cycles are paused.
    pub is_paused: bool,
    /// A manual cycle has been requested.
    pub wanted: Option<GcHaste>,
    /// Garbage bytes that the last cycle found beyond those released. If nonzero, collection has stopped and
    /// waits for an operator.
    pub excess: u64,
    /// The last cycles, the oldest first: at most `GC_CYCLE_COUNT_MAX`.
    pub cycles: Vec<GcCycle>,
    /// Total bytes released as of the last cycle.
    pub released: u64,
    /// Total bytes condemned after having been in use.
    pub abandoned: u64,
}

/// A completed cycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GcCycle {
    /// The cycle number.
    pub cycle: GcEpoch,
    /// Timestamp from the leader's clock.
    pub ended: Millis,
    /// The cycle's results.
    pub tally: GcTally,
}

/// An update to the persistent GC state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GcChange {
    /// Pauses or resumes cycles.
    Pause(bool),
    /// Requests a cycle now.
    Want(GcHaste),
    /// A cycle stopped after finding this many garbage bytes beyond those released.
    Stop(u64),
    /// Completes a cycle; new chunks are written in the next epoch. Idempotent.
    End {
        /// The completed cycle.
        cycle: GcCycle,
        /// Total bytes released so far.
        released: u64,
    },
}

/// Looks up a chunk id in all scopes. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExplainChunk {
    /// The partition of its slot.
    pub partition: PartitionId,
    /// The chunk concerned.
    pub id: ChunkId,
}

/// Response to [`ExplainChunk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkExplained {
    /// Each index entry with the epoch of its last touch.
    pub found: Vec<(KnownChunk, GcEpoch)>,
}
