//! Fault plans, injection and counters for the in-memory store.

use env::Random;
use env::disk::When;
use types::{Error, Result};

/// The fault plan of a [`super::MemKv`]. The default is a healthy store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KvFaults {
    /// Gets that return `Unavailable`.
    pub reads: When,
    /// Scans that return `Unavailable`, after a few rows or none.
    pub scans: When,
    /// Writes that return `Unavailable`; nothing has changed.
    pub writes: When,
    /// Flushes that return `Unavailable`; nothing has become durable.
    pub flushes: When,
}

macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident),* $(,)?) => {
        /// Fault counts since the store was created.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct KvCounts { $($(#[$doc])* pub $name: u64),* }

        impl KvCounts {
            /// All counts with their names, in a fixed order.
            pub fn rows(&self) -> Vec<(&'static str, u64)> {
                vec![$((stringify!($name), self.$name)),*]
            }
        }
    };
}

counts! {
    /// [`KvFaults::reads`].
    failed_reads,
    /// [`KvFaults::scans`].
    failed_scans,
    /// [`KvFaults::writes`].
    failed_writes,
    /// [`KvFaults::flushes`].
    failed_flushes,
    /// Rows corrupted.
    rotten_rows,
    /// Reads and scans that hit a corrupt row.
    rot_reported,
    /// Total data losses.
    losses,
    /// Rollbacks to an earlier state.
    rollbacks,
    /// Calls through handles from before a restart.
    stale,
    /// Power cuts.
    crashes,
    /// Batches lost in crashes.
    crash_lost_batches,
}

/// Executes the fault plan.
#[derive(Debug)]
pub(super) struct FaultInjector {
    pub(super) plan: KvFaults,
    pub(super) counts: KvCounts,
    pub(super) random: Random,
}

impl FaultInjector {
    pub(super) fn new(seed: u64) -> Self {
        Self { plan: KvFaults::default(), counts: KvCounts::default(), random: Random::seeded(seed) }
    }

    pub(super) fn read(&mut self) -> Result<()> {
        let hit = self.plan.reads.strikes(&self.random);
        fail_if(hit, &mut self.counts.failed_reads, "read")
    }

    pub(super) fn write(&mut self) -> Result<()> {
        let hit = self.plan.writes.strikes(&self.random);
        fail_if(hit, &mut self.counts.failed_writes, "write")
    }

    pub(super) fn flush(&mut self) -> Result<()> {
        let hit = self.plan.flushes.strikes(&self.random);
        fail_if(hit, &mut self.counts.failed_flushes, "flush")
    }

    /// The number of rows after which this scan fails; `None` if it succeeds.
    pub(super) fn scan(&mut self) -> Option<u64> {
        /// Enough for the first row, the last one and those between in a short scan.
        const FAILED_SCAN_COUNT_MAX: u64 = 8;
        let hit = self.plan.scans.strikes(&self.random);
        self.counts.failed_scans += u64::from(hit);
        hit.then(|| self.random.below(FAILED_SCAN_COUNT_MAX + 1))
    }
}

fn fail_if(hit: bool, count: &mut u64, what: &str) -> Result<()> {
    *count += u64::from(hit);
    if hit { Err(failed(what)) } else { Ok(()) }
}

/// The error that a failing disk causes.
pub(super) fn failed(what: &str) -> Error {
    Error::unavailable(format!("the simulated store fails to {what}: input/output error"))
}
