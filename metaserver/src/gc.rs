//! In-memory garbage collection state. Losing it only restarts the cycle.
//!
//! Owns: when a cycle starts and stops (`schedule`). Knows nothing of: running a cycle, which `server/gc.rs`
//! does.

pub mod partition_states;
pub mod schedule;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use chunk::filter::BloomFilter;
use env::time::Instant;
use proto::gc::{GcTally, Judgement, MarksId};
use raft::State;
use tree::moving::Holdings;
use tree::namespace::References;
use types::{ChunkId, ChunkKey, GcEpoch, PartitionId};

use partition_states::PartitionStates;

/// A node's garbage collection state.
#[derive(Debug)]
pub struct Gc {
    pub period: Duration,
    pub grace: Duration,
    /// Mark sets of the index partitions that it leads.
    pub mark_sets: PartitionStates<MarkSet>,
    /// Scan progress of the tree partitions that it leads.
    pub scans: PartitionStates<Scan>,
    /// Cycle progress, while it leads the root partition.
    pub progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
pub struct Progress {
    pub step: &'static str,
    /// Why the last attempt at a cycle failed.
    pub problem: Option<String>,
    pub dry_run: Option<DryRun>,
    /// Earliest time for the next attempt.
    pub retry_at: Option<Instant>,
}

/// The state of the last dry run. It is attempted once.
#[derive(Debug, PartialEq, Eq)]
pub enum DryRun {
    Wanted,
    Done(GcTally),
    Failed(String),
}

impl Progress {
    /// Whoever waits for the next attempt must not be given the failure of the last.
    pub fn forget_failures(&mut self) {
        (self.problem, self.retry_at) = (None, None);
        self.dry_run.take_if(|dry_run| matches!(dry_run, DryRun::Failed(_)));
    }
}

impl Gc {
    /// Creates idle state with the cycle interval `period` and the grace period `grace`.
    pub fn new(period: Duration, grace: Duration) -> Self {
        let (mark_sets, scans) = (PartitionStates::default(), PartitionStates::default());
        Self { period, grace, mark_sets, scans, progress: Mutex::default() }
    }

    pub fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock().expect("lock poisoned")
    }
}

/// A partition's mark set and sweep progress.
#[derive(Debug)]
pub struct MarkSet {
    pub cycle: GcEpoch,
    pub marks: MarksId,
    /// A false positive keeps a chunk until the next cycle. There are no false negatives.
    pub filter: BloomFilter,
    /// The marks say nothing about a slot that has arrived since.
    pub holdings: Holdings,
    pub pass: Option<SweepPass>,
}

/// One pass over all chunks of a partition.
#[derive(Debug)]
pub struct SweepPass {
    pub sweep: Judgement,
    pub is_dry_run: bool,
    pub after: Option<ChunkKey>,
    pub is_done: bool,
    pub tally: GcTally,
}

/// Progress of marking a partition's references.
#[derive(Debug)]
pub struct Scan {
    pub cycle: GcEpoch,
    pub marks: BTreeMap<PartitionId, MarksId>,
    /// A snapshot taken after the fence; dropped once fully read.
    pub state: Option<Arc<State>>,
    /// The key to resume from.
    pub next: Vec<u8>,
    /// References that are read but not yet marked.
    pub found: References,
    /// Manifest nodes that are marked but not yet expanded.
    pub nodes: Vec<ChunkKey>,
    /// Manifest nodes already expanded.
    pub seen: BTreeSet<ChunkId>,
    pub marked: u64,
}

impl Scan {
    /// Whether only marking what it has found can bring more to read.
    pub fn is_read(&self) -> bool {
        self.state.is_none() && self.nodes.is_empty()
    }

    pub fn is_done(&self) -> bool {
        self.is_read() && self.found.chunks.is_empty() && self.found.nodes.is_empty()
    }
}
