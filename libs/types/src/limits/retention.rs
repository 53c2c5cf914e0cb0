//! Retention periods for versions, trash and journals, and purge batch sizes.

use std::time::Duration;

// ---- autosaves ---------------------------------------------------------------------------------------------------

/// Only a user's last save in each window of this length is kept. With the newest versions, that is at most
/// 30 per hour.
pub const AUTOSAVE_SPAN: Duration = Duration::from_secs(180);

// ---- removing ----------------------------------------------------------------------------------------------------

/// Maximum number of versions and trash entries purged per batch. Concurrent commits wait for the batch.
pub const PURGE_COUNT_MAX: usize = 128;
