//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use std::time::Duration;

use types::limits::MIB;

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
/// Maximum number of tray menu clicks, or of answers to a mount's guard, waiting to be handled.
pub const SYNC_CLICK_COUNT_MAX: usize = 8;
/// Shortest time between two desktop notifications of one kind. Later events are told together.
pub const SYNC_NOTICE_PAUSE: Duration = Duration::from_secs(60);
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
/// How often the app looks whether the user has emptied its mount's `Unsent` directory, which nothing watches.
#[cfg(target_os = "linux")]
pub const MOUNT_UNSENT_PERIOD: Duration = Duration::from_secs(5);
/// The size of a mount's cache, unless another is given.
#[cfg(target_os = "linux")]
pub const MOUNT_CACHE_SIZE: u64 = 10_000_000_000;
