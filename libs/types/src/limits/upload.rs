//! Concurrency and memory limits for uploads.

use std::time::Duration;

use super::units::MIB;

/// Maximum bytes read but not yet acknowledged, across all of an uploader's files.
pub const UPLOAD_WINDOW_SIZE: usize = 32 * MIB;
/// Bytes read from a local file at once.
pub const UPLOAD_READ_SIZE: usize = MIB;
/// Chunks queued per file: enough that the reader does not wait for the consumer.
pub const UPLOAD_QUEUE_COUNT_MAX: usize = 4;
/// A resumable upload expires after this long without data.
pub const RESUMABLE_TIME_MAX: Duration = Duration::from_secs(60 * 60 * 24 * 7);

/// An announced upload counts as ended after this long without another announcement.
pub const ANNOUNCEMENT_LIFETIME: std::time::Duration = std::time::Duration::from_secs(60);
