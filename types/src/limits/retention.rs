//! Retention periods for versions, trash and journals, and purge batch sizes.

use std::time::Duration;

const DAY: u64 = 24 * 3600;

// ---- what stays unless somebody says otherwise -------------------------------------------------------------------

/// All versions younger than this are kept, except autosaves.
pub const EVERY_VERSION_AGE: Duration = Duration::from_secs(DAY);
/// How long the last version of each hour is kept.
pub const HOURLY_VERSION_AGE: Duration = Duration::from_secs(7 * DAY);
/// How long the last version of each day is kept.
pub const DAILY_VERSION_AGE: Duration = Duration::from_secs(90 * DAY);
/// How long the last version of each week is kept.
pub const WEEKLY_VERSION_AGE: Duration = Duration::from_secs(365 * DAY);
/// Number of newest versions kept regardless of age.
pub const NEWEST_VERSION_COUNT: u32 = 10;
/// How long trashed entries and deleted namespaces are kept.
pub const TRASH_AGE: Duration = Duration::from_secs(30 * DAY);
/// Longest retention a policy can specify: effectively forever.
pub const RETENTION_AGE_MAX: Duration = Duration::from_secs(100 * 365 * DAY);

// ---- autosaves ---------------------------------------------------------------------------------------------------

/// Only a user's last save in each window of this length is kept. With the newest versions, that is at most
/// 30 per hour.
pub const AUTOSAVE_SPAN: Duration = Duration::from_secs(180);
/// A gap this long starts a new editing session, whose first version is also kept.
pub const SESSION_PAUSE: Duration = Duration::from_secs(1800);

// ---- journals ----------------------------------------------------------------------------------------------------

/// Minimum retention of journal records, so that a client offline for months can resume from its cursor.
pub const JOURNAL_AGE: Duration = Duration::from_secs(90 * DAY);
/// Number of newest journal records kept regardless of age.
pub const JOURNAL_KEPT_COUNT: u64 = 100_000;
/// Records removed at a time.
pub const JOURNAL_CUT_COUNT: u64 = 1000;

// ---- removing ----------------------------------------------------------------------------------------------------

/// Version keys examined per scan. A file with more versions is scanned newest first.
pub const VERSION_LOOK_COUNT: usize = 10_000;
/// Maximum number of versions and trash entries purged per batch. Concurrent commits wait for the batch.
pub const PURGE_COUNT_MAX: usize = 128;
/// Purged rows erased per batch.
pub const ERASE_ROW_COUNT: u32 = 512;
/// Maximum number of pinned versions per file.
pub const VERSION_PIN_COUNT_MAX: usize = 1000;

const _: () =
    assert!(3600 % AUTOSAVE_SPAN.as_secs() == 0 && SESSION_PAUSE.as_secs() > AUTOSAVE_SPAN.as_secs());
