//! Limits for garbage collection.

use std::time::Duration;

use super::units::{GIB, KIB};

/// Number of cycles kept in the history: more than fit in the grace period.
pub const GC_CYCLE_COUNT_MAX: usize = 64;
/// Bytes by which once-referenced garbage may exceed the recorded deletions before an operator must confirm.
pub const GC_EXCESS_SIZE_MAX: u64 = GIB;
/// Maximum number of chunks marked per request.
pub const GC_MARK_COUNT_MAX: usize = 1024;
/// False positive rate of the mark filter. A false positive keeps an unreferenced chunk until the next cycle.
/// Costs 29 bits per chunk: 180 MB for a partition of 50 million.
pub const GC_FALSE_MARK_RATE: f64 = 1e-6;
/// Tree rows scanned for references per page.
pub const GC_ROW_COUNT: usize = 1024;
/// Maximum number of manifest nodes remembered as visited. Versions of a large file share most of their
/// nodes.
pub const GC_NODE_COUNT_MAX: usize = 1 << 20;
/// Concurrent manifest node reads.
pub const GC_NODES_IN_FLIGHT: usize = 16;
/// Maximum number of partitions running a step concurrently.
pub const GC_PARTITIONS_IN_FLIGHT: usize = 4;
/// Shards checked against the index per request.
pub const GC_PART_COUNT: usize = 512;
/// Cost of one such batch (a lookup and a tombstone per shard), in equivalent bytes of repair traffic.
pub const GC_PART_COST: u64 = (GC_PART_COUNT * 4 * KIB) as u64;

// ---- times -------------------------------------------------------------------------------------------------------

/// Default interval between cycles: daily.
pub const GC_PERIOD_DEFAULT: Duration = Duration::from_secs(24 * 3600);
/// Interval between cycles while a disk is nearly full.
pub const GC_FULL_PERIOD: Duration = Duration::from_secs(3600);
/// Allowed range for the interval, in seconds.
pub const GC_PERIOD_RANGE: std::ops::RangeInclusive<u32> = 1..=31_536_000;
/// Default grace period before unreferenced chunks are deleted. Covers the time a ticket stays renewable.
pub const GC_GRACE_DEFAULT: Duration = Duration::from_secs(24 * 3600);
/// Allowed range for the grace period, in seconds.
pub const GC_GRACE_RANGE: std::ops::RangeInclusive<u32> = 0..=31_536_000;

/// How long a partition works before reporting progress.
pub const GC_STEP_TIME: Duration = Duration::from_secs(1);
/// Timeout for one step.
pub const GC_STEP_TIMEOUT: Duration = Duration::from_secs(30);
/// Pause between pages, to leave the partition or disk to other work.
pub const GC_PAUSE: Duration = Duration::from_millis(2);
/// A partition discards its progress after this long without a step request.
pub const GC_IDLE_MAX: Duration = Duration::from_secs(300);
/// Retry delay when another step is running or a file must be uploaded again.
pub const GC_RETRY_MS: u32 = 100;
/// Polling interval while waiting for a cycle to finish.
pub const GC_LOOK_PERIOD: Duration = Duration::from_millis(250);
/// Delay before retrying a failed cycle.
pub const GC_RETRY_PERIOD: Duration = Duration::from_secs(30);
