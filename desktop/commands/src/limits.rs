//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

/// How long a mount may keep uploading after a stop signal.
#[cfg(target_os = "linux")]
pub const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(600);
/// The size of a mount's cache, unless another is given.
#[cfg(target_os = "linux")]
pub const MOUNT_CACHE_SIZE: u64 = 10_000_000_000;
/// Maximum number of paths that one line about a mount's unsent changes names.
#[cfg(target_os = "linux")]
pub const MOUNT_NAMED_COUNT_MAX: usize = 10;
/// The pause after a mount's control socket has failed to accept a connection.
#[cfg(target_os = "linux")]
pub const MOUNT_ACCEPT_PAUSE: Duration = Duration::from_secs(1);

/// How often a progress line is drawn.
pub const PROGRESS_PERIOD_MS: u64 = 100;

/// How long a replica gets to catch up with known changes before the client tries another.
pub const JOURNAL_CATCH_UP: Duration = Duration::from_secs(1);

/// How long the CLI waits for a browser sign-in.
pub const BROWSER_SIGN_IN_TIMEOUT: Duration = Duration::from_secs(600);
/// How often a device asks whether it is approved. The server forgets it after 30 s without a poll.
pub const APPROVAL_POLL_PERIOD: Duration = Duration::from_secs(1);
/// Number of leading parts of a pasted address's path that are tried as the web app's own.
pub const ADDRESS_PART_COUNT_MAX: usize = 4;

/// Size at which a log file is rotated.
pub const LOG_FILE_SIZE_MAX: u64 = 16 * MIB as u64;
/// Number of log files kept per process, including the current one: several days for a typical node.
pub const LOG_FILE_COUNT_MAX: usize = 5;
/// Maximum number of blocking threads in the CLI, mostly for small files. Each costs a megabyte in the
/// allocator, and this many already saturate a disk.
pub const CLIENT_BLOCKING_THREAD_COUNT_MAX: usize = 24;

/// How long before credentials expire the CLI starts warning.
pub const CREDENTIALS_WARN_BEFORE: Duration = Duration::from_secs(30 * DAY_SECONDS);

const DAY_SECONDS: u64 = 24 * 3600;

/// Maximum number of synced folders per identity. Each has its own database and watcher.
pub const SYNC_FOLDER_COUNT_MAX: usize = 64;
/// Maximum number of `--exclude` directories per folder. They are kept in the settings file.
pub const SYNC_EXCLUDE_COUNT_MAX: usize = 1000;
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
/// Shortest time between two desktop notifications of one kind. Later events are told together.
pub const SYNC_NOTICE_PAUSE: Duration = Duration::from_secs(60);
/// How long `sync app` waits for the daemon to start, and `sync quit` for it to stop.
pub const SYNC_LAUNCH_TIMEOUT: Duration = Duration::from_secs(30);
/// Delay between their checks.
pub const SYNC_LAUNCH_PAUSE: Duration = Duration::from_millis(50);
/// How long the app's page waits for a change before it asks again. Browsers give up after five minutes or less.
pub const SYNC_PAGE_WAIT: Duration = Duration::from_secs(50);
/// Maximum size of a request from that page. The largest one lists exclusions, which must fit in the settings file.
pub const SYNC_PAGE_REQUEST_SIZE_MAX: usize = SYNC_SETTINGS_SIZE_MAX as usize;
/// Maximum number of subfolders that the page offers for one folder: as many as can be excluded at first.
pub const SYNC_CHOICE_COUNT_MAX: usize = SYNC_EXCLUDE_COUNT_MAX;
/// How many of them show their size, which costs a request each.
pub const SYNC_CHOICE_SIZED_COUNT_MAX: usize = 200;
/// How much of the system's table of TCP sockets is searched for a browser: about 100,000 sockets.
pub const SYNC_SOCKET_TABLE_SIZE_MAX: usize = 16 * MIB;
/// How long a one-time address of the app's page is valid: enough for a browser to start.
pub const SYNC_TICKET_LIFE: Duration = Duration::from_secs(60);

/// How long a desktop may take to accept a notification.
pub const NOTIFY_TIMEOUT: Duration = Duration::from_secs(10);

/// The largest count in `admin plan`: far beyond any cluster, and exact as a double.
pub const PLAN_COUNT_MAX: u64 = 10_000_000_000_000;
/// The largest size in `admin plan`. All copies of that much content still add up to less than 2^64 bytes.
pub const PLAN_SIZE_MAX: u64 = 100_000_000_000_000_000;
/// The highest price in `admin plan`, which leaves room for any currency.
pub const PLAN_PRICE_MAX: f64 = 1e9;
