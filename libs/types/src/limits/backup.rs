//! Limits for metadata backup and restore.

use std::time::Duration;

/// Timeout for one backup step in one partition.
pub const BACKUP_STEP_TIMEOUT: Duration = Duration::from_secs(30);
