//! Limits for garbage collection.

use std::time::Duration;

/// False positive rate of the mark filter. A false positive keeps an unreferenced chunk until the next cycle.
/// Costs 29 bits per chunk: 180 MB for a partition of 50 million.
pub const GC_FALSE_MARK_RATE: f64 = 1e-6;
/// Tree rows scanned for references per page.
pub const GC_ROW_COUNT: usize = 1024;

// ---- times -------------------------------------------------------------------------------------------------------

/// Default interval between cycles: daily.
pub const GC_PERIOD_DEFAULT: Duration = Duration::from_secs(24 * 3600);

/// Pause between pages, to leave the partition or disk to other work.
pub const GC_PAUSE: Duration = Duration::from_millis(2);
/// Retry delay when another step is running or a file must be uploaded again.
pub const GC_RETRY_MS: u32 = 100;
/// Polling interval while waiting for a cycle to finish.
pub const GC_POLL_PERIOD: Duration = Duration::from_millis(250);
