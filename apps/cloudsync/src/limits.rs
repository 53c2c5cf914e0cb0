//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::{MIB, SEGMENT_OPEN_COUNT_MAX};

/// How long a mount may keep uploading after a stop signal.
pub const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(600);

/// How often a progress line is drawn.
pub const PROGRESS_PERIOD_MS: u64 = 100;

/// Maximum number of attempts to get digests from all replicas at the same command.
pub const COMPARE_TRY_COUNT_MAX: usize = 20;
/// Delay between those attempts: typical follower lag.
pub const COMPARE_PAUSE: Duration = Duration::from_millis(100);
/// How long a replica gets to catch up with known changes before the client tries another.
pub const JOURNAL_CATCH_UP: Duration = Duration::from_secs(1);

/// How long the CLI waits for a browser sign-in.
pub const BROWSER_SIGN_IN_TIMEOUT: Duration = Duration::from_secs(600);

/// Size at which a log file is rotated.
pub const LOG_FILE_SIZE_MAX: u64 = 16 * MIB as u64;
/// Number of log files kept per process, including the current one: several days for a typical node.
pub const LOG_FILE_COUNT_MAX: usize = 5;
/// Number of file descriptors that a busy node needs for connections and metadata.
pub const DESCRIPTOR_COUNT_MIN: u64 = 1024;
/// Additional file descriptors per disk: half for segments, half for the index.
pub const DESCRIPTOR_COUNT_PER_DISK: u64 = 2 * SEGMENT_OPEN_COUNT_MAX as u64;
/// Maximum number of blocking threads in the CLI, mostly for small files. Each costs a megabyte in the
/// allocator, and this many already saturate a disk.
pub const CLIENT_BLOCKING_THREAD_COUNT_MAX: usize = 24;

/// How long before credentials expire the CLI starts warning.
pub const CREDENTIALS_WARN_BEFORE: Duration = Duration::from_secs(30 * DAY_SECONDS);
/// `doctor` warns about a node directory with less free space than this.
pub const FREE_SIZE_WARN: u64 = 256 * MIB as u64;
/// Bytes of each log's tail included in a support bundle.
pub const SUPPORT_LOG_SIZE_MAX: u64 = MIB as u64;

const DAY_SECONDS: u64 = 24 * 3600;
/// Number of busy slots that `admin slot list` names per partition: as many as fit on a line.
pub const BUSY_SLOT_COUNT: usize = 3;

/// Maximum number of synced folders per identity. Each has its own database and watcher.
pub const SYNC_FOLDER_COUNT_MAX: usize = 64;
/// Maximum size of the sync settings file.
pub const SYNC_SETTINGS_SIZE_MAX: u64 = MIB as u64;
/// The lowest bandwidth limit, in bytes per second.
pub const SYNC_RATE_MIN: u64 = 10_000;
/// How long a command waits for another one that is editing the sync settings.
pub const SYNC_LOCK_TIMEOUT: Duration = Duration::from_secs(10);
/// Delay between attempts to take that lock.
pub const SYNC_LOCK_PAUSE: Duration = Duration::from_millis(20);
/// Maximum size of a message on the sync daemon's socket.
pub const SYNC_CONTROL_SIZE_MAX: u64 = 64 * MIB as u64;
/// How long the daemon gets to answer. Stopping a busy folder takes longest.
pub const SYNC_CONTROL_TIMEOUT: Duration = Duration::from_secs(60);
/// Maximum number of commands connected to the daemon. Others wait in the listen backlog.
pub const SYNC_CONTROL_COUNT_MAX: usize = 64;
/// First delay before the daemon retries its first connection. It doubles with each failure.
pub const SYNC_RETRY_PAUSE_MIN: Duration = Duration::from_millis(500);
/// Longest delay between those retries.
pub const SYNC_RETRY_PAUSE_MAX: Duration = Duration::from_secs(30);
/// How often the daemon checks the power source, and only in battery mode.
pub const SYNC_BATTERY_PERIOD: Duration = Duration::from_secs(60);
/// Shortest time between updates of the tray icon and the log, which would otherwise change with every file.
pub const SYNC_DISPLAY_PAUSE: Duration = Duration::from_millis(500);
/// Maximum number of tray menu clicks waiting to be handled.
pub const SYNC_CLICK_COUNT_MAX: usize = 8;
