//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

/// How long a mount may keep uploading after a stop signal.
#[cfg(target_os = "linux")]
pub const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum number of paths that one line about a mount's unsent changes names.
#[cfg(target_os = "linux")]
pub const MOUNT_NAMED_COUNT_MAX: usize = 10;

/// Journal positions that a cursor of `watch` can name after a restore: 1,000 changes a second for 30 years.
pub const CURSOR_POSITION_COUNT: u64 = 1_000_000_000_000;
/// Restores that cursors tell apart. With more, JavaScript would round a cursor.
pub const CURSOR_RESTORE_COUNT: u64 = 9001;
const _: () = assert!((CURSOR_RESTORE_COUNT + 1) * CURSOR_POSITION_COUNT < 1 << 53);

/// How often a progress line is drawn.
pub const PROGRESS_PERIOD_MS: u64 = 100;

/// How long a replica gets to catch up with known changes before the client tries another.
pub const JOURNAL_CATCH_UP: Duration = Duration::from_secs(1);

/// Size at which a log file is rotated.
pub const LOG_FILE_SIZE_MAX: u64 = 16 * MIB as u64;
/// Number of log files kept per process, including the current one: several days for a typical node.
pub const LOG_FILE_COUNT_MAX: usize = 5;
/// Maximum number of blocking threads in the CLI, mostly for small files. Each costs a megabyte in the
/// allocator, and this many already saturate a disk.
pub const CLIENT_BLOCKING_THREAD_COUNT_MAX: usize = 24;

/// How long `sync app` waits for the daemon to start, and `sync quit` for it to stop.
pub const SYNC_LAUNCH_TIMEOUT: Duration = Duration::from_secs(30);
/// Delay between their checks.
pub const SYNC_LAUNCH_PAUSE: Duration = Duration::from_millis(50);

/// The largest count in `admin plan`: far beyond any cluster, and exact as a double.
pub const PLAN_COUNT_MAX: u64 = 10_000_000_000_000;
/// The largest size in `admin plan`. All copies of that much content still add up to less than 2^64 bytes.
pub const PLAN_SIZE_MAX: u64 = 100_000_000_000_000_000;
/// The highest price in `admin plan`, which leaves room for any currency.
pub const PLAN_PRICE_MAX: f64 = 1e9;

/// Maximum number of accounts whose tokens `doctor` lists at a time.
pub const DOCTOR_ACCOUNT_COUNT_MAX: usize = 32;
