//! Limits for a blockserver disk.

use std::time::Duration;

/// Maximum number of writes queued for group commit before a disk returns `Busy`.
pub const DISK_QUEUE_COUNT_MAX: usize = 4096;
/// Maximum number of open segment files per disk. A large disk has tens of thousands, and file descriptors
/// are scarce.
pub const SEGMENT_OPEN_COUNT_MAX: usize = 256;

// ---- times -------------------------------------------------------------------------------------------------------

/// Timeout for a disk read, including queueing. Shorter than the caller's, so the caller sees the error.
pub const DISK_READ_TIMEOUT: Duration = Duration::from_millis(2_500);
/// Retry delay for a full disk; deletion and compaction take a while.
pub const DISK_FULL_RETRY_MS: u32 = 5_000;
