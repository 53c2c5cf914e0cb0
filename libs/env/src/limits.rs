//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

/// Maximum simulated duration of a blocking job.
pub const SIMULATED_WORK_MS_MAX: u64 = 2;
/// How long the allocator keeps freed memory before returning it to the OS. A 1 GiB put causes 100,000 page
/// faults with this value and 240,000 with the default (decision 0010). Never returning memory saves little
/// more.
#[cfg(target_os = "linux")]
pub const PURGE_DELAY_MS: i32 = 10_000;
/// Polling interval of an injected hang. Its wake-up latency is never measured.
pub const HUNG_DISK_PERIOD: Duration = Duration::from_millis(50);
/// Polling interval of a hung simulated disk.
pub const SIM_HUNG_DISK_PERIOD: Duration = Duration::from_millis(10);

/// Maximum number of jobs queued for a disk's thread. Each job handles all work since the previous one.
pub const DISK_JOB_COUNT_MAX: usize = 1024;

/// Maximum number of bytes kept from a converter's standard error: enough for the last few lines, which give its
/// reason.
#[cfg(target_os = "linux")]
pub const STDERR_SIZE_MAX: u64 = 8192;

/// The pauses between attempts to replace or remove a file that another program holds: about two seconds in all.
#[cfg(windows)]
pub const HELD_FILE_PAUSES_MS: [u64; 7] = [5, 20, 50, 125, 300, 500, 1000];

/// How long a client waits before it tries a named pipe again whose server is accepting another.
#[cfg(windows)]
pub const PIPE_BUSY_PAUSE: Duration = Duration::from_millis(10);

/// The tray icon's thread says once whether it has started.
#[cfg(windows)]
pub const ANSWER_COUNT_MAX: usize = 1;

/// A busy process compares its memory with its budget this often. It cannot fill more than a few dozen MiB meanwhile.
pub const MEMORY_CHECK_PERIOD: std::time::Duration = std::time::Duration::from_millis(25);
/// Near the budget, the transfers' pool shrinks by this factor. That still fills a local network with the default budget.
pub const TIGHT_POOL_DIVISOR: usize = 8;
