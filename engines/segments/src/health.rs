//! Disk health: error counts, pending operations and latency.
//!
//! Owns: these statistics, and the definition of a slow disk. Knows nothing of: how problems are handled.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{self, Duration, Instant};

use crate::limits::{DISK_AVERAGE_DIVISOR, DISK_PEER_COUNT_MIN, DISK_SLOW_FACTOR, DISK_SLOW_MICROS_MIN};

/// Error counts since the disk was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DiskFailures {
    /// Media read errors, including those that succeeded on retry.
    pub media_read_errors: u64,
    /// Media write and sync errors. One is enough to make the disk read-only.
    pub media_write_errors: u64,
    /// Shards that were still unreadable on retry.
    pub unreadable: u64,
    /// Shards that did not match their checksums.
    pub damaged: u64,
    /// Reads that timed out.
    pub timeouts: u64,
}

/// Whether a disk is much slower than its peers. Latencies are in microseconds, 0 if unknown.
pub fn is_slow(own: u64, peers: &[u64]) -> bool {
    let mut known: Vec<u64> = peers.iter().copied().filter(|micros| *micros > 0).collect();
    if known.len() < DISK_PEER_COUNT_MIN {
        return false;
    }
    known.sort_unstable();
    // The lower median.
    let median = known[(known.len() - 1) / 2];
    own >= DISK_SLOW_MICROS_MIN && own > median.saturating_mul(DISK_SLOW_FACTOR)
}

/// The type of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Read,
    /// Makes something durable.
    Sync,
    /// A background sync. No client waits for it, so it is excluded from the latency average.
    Maintenance,
}

/// Statistics since the disk was opened.
#[derive(Debug, Default)]
pub(crate) struct Health {
    failures: Mutex<DiskFailures>,
    pending: Mutex<Pending>,
    read_micros: AtomicU64,
    sync_micros: AtomicU64,
}

#[derive(Debug, Default)]
struct Pending {
    next: u64,
    /// Pending operations, in start order.
    since: BTreeMap<u64, Instant>,
}

/// Guard for a pending operation. It may outlive its waiters.
#[derive(Debug)]
pub(crate) struct Operation {
    health: Arc<Health>,
    kind: Kind,
    id: u64,
    since: Instant,
}

impl Health {
    pub(crate) fn begin(self: &Arc<Self>, kind: Kind) -> Operation {
        let mut pending = self.pending();
        let (id, since) = (pending.next, time::now());
        pending.next += 1;
        pending.since.insert(id, since);
        Operation { health: self.clone(), kind, id, since }
    }

    /// Age of the oldest pending operation.
    pub(crate) fn oldest(&self) -> Duration {
        let first = self.pending().since.first_key_value().map(|(_, since)| *since);
        first.map_or(Duration::ZERO, |since| time::now().saturating_duration_since(since))
    }

    pub(crate) fn count(&self, count: impl FnOnce(&mut DiskFailures)) {
        count(&mut self.failures.lock().expect("never poisoned: no panic inside"));
    }

    pub(crate) fn failures(&self) -> DiskFailures {
        *self.failures.lock().expect("never poisoned: no panic inside")
    }

    /// Moving averages of reads and syncs, in microseconds; 0 before the first.
    pub(crate) fn averages(&self) -> (u64, u64) {
        (self.read_micros.load(Relaxed), self.sync_micros.load(Relaxed))
    }

    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().expect("never poisoned: no panic inside")
    }
}

impl Operation {
    /// Ends it without counting its latency.
    pub(crate) fn cancel(mut self) {
        self.kind = Kind::Maintenance;
    }
}

impl Drop for Operation {
    fn drop(&mut self) {
        self.health.pending().since.remove(&self.id);
        let took = time::now().saturating_duration_since(self.since);
        let micros = u64::try_from(took.as_micros()).unwrap_or(u64::MAX).max(1);
        let average = match self.kind {
            Kind::Read => &self.health.read_micros,
            Kind::Sync => &self.health.sync_micros,
            Kind::Maintenance => return,
        };
        let _ = average.try_update(Relaxed, Relaxed, |old| Some(updated_average(old, micros)));
    }
}

/// Updates a moving average with one more sample.
fn updated_average(average: u64, value: u64) -> u64 {
    match average {
        0 => value,
        _ => average - average / DISK_AVERAGE_DIVISOR + (value / DISK_AVERAGE_DIVISOR).max(1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_is_much_slower_than_the_others() {
        for (own, peers, want) in [
            (0, &[][..], false),
            (1_000_000, &[], false),
            (1_000_000, &[1_000], false),
            (1_000_000, &[1_000, 0, 0], false),
            (1_000_000, &[1_000, 1_000], true),
            (49_999, &[100, 100, 100], false),
            (50_000, &[100, 100, 100], true),
            (100_000, &[30_000, 30_000, 30_000], false),
            (121_000, &[30_000, 30_000, 30_000], true),
            (121_000, &[30_000, 900_000, 900_000], false),
            (121_000, &[100, 30_000, 30_000, 900_000], true),
            (u64::MAX, &[u64::MAX / 2, u64::MAX], false),
        ] {
            assert_eq!(is_slow(own, peers), want, "{own} among {peers:?}");
        }
    }

    #[test]
    fn the_average_follows_its_samples() {
        let after = |values: &[u64]| values.iter().fold(0, |average, value| updated_average(average, *value));
        assert_eq!(after(&[]), 0);
        assert_eq!(after(&[800]), 800);
        assert_eq!(after(&[800, 1600]), 900);
        assert!((990..=1010).contains(&after(&[1000; 100])));
        let (slow, fast) =
            ([&[1_000; 50][..], &[100_000; 50]].concat(), [&[100_000; 50][..], &[1_000; 50]].concat());
        assert!(after(&slow) > 90_000 && after(&fast) < 2_000, "{} {}", after(&slow), after(&fast));
    }
}
