//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

/// Maximum simulated duration of a blocking job.
pub const SIMULATED_WORK_MS_MAX: u64 = 2;
/// How long the allocator keeps freed memory before returning it to the OS. A 1 GiB put causes 100,000 page
/// faults with this value and 240,000 with the default (decision 0010). Never returning memory saves little
/// more.
pub const PURGE_DELAY_MS: i32 = 10_000;
/// Polling interval of an injected hang. Its wake-up latency is never measured.
pub const HUNG_DISK_PERIOD: Duration = Duration::from_millis(50);
/// Polling interval of a hung simulated disk.
pub const SIM_HUNG_DISK_PERIOD: Duration = Duration::from_millis(10);

/// Maximum number of jobs queued for a disk's thread. Each job handles all work since the previous one.
pub const DISK_JOB_COUNT_MAX: usize = 1024;

/// Maximum number of bytes kept from a converter's standard error: enough for the last few lines, which give its
/// reason.
pub const STDERR_SIZE_MAX: u64 = 2048;
