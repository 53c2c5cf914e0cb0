//! Concurrency and memory limits for uploads.

use std::time::Duration;

use super::units::{GIB, MIB};

/// Maximum bytes read but not yet acknowledged, across all of an uploader's files.
pub const UPLOAD_WINDOW_SIZE: usize = 32 * MIB;
/// Bytes read from a local file at once.
pub const UPLOAD_READ_SIZE: usize = MIB;
/// Chunks queued per file: enough that the reader does not wait for the consumer.
pub const UPLOAD_QUEUE_COUNT_MAX: usize = 4;
/// A file that changes while it is read is read at most this many times. A writer that is faster than three reads is
/// not done yet.
pub const UPLOAD_TRY_COUNT_MAX: usize = 3;
/// Maximum number of attempts per file while the cluster is unavailable. Each lasts a full request deadline.
pub const UPLOAD_ATTEMPT_COUNT_MAX: usize = 4;
/// Checkpoint interval of a resumable upload, which bounds the data resent after a node failure.
pub const UPLOAD_KEEP_PERIOD: Duration = Duration::from_secs(5);
/// Maximum size of a resumable upload. Its parts are inline chunk lists, and most large chunks are at least 1
/// MiB.
pub const RESUMABLE_SIZE_MAX: u64 = 512 * GIB;
/// A resumable upload expires after this long without data.
pub const RESUMABLE_TIME_MAX: Duration = Duration::from_secs(60 * 60 * 24 * 7);
/// Existing uploads checked for expiry when a new one starts. Cleanup need not be prompt.
pub const RESUMABLE_LOOK_COUNT: u32 = 100;

/// Maximum number of open source files: enough to hide disk latency, yet safe with only 96 file descriptors.
pub const SOURCE_FILE_COUNT_MAX: usize = 32;
/// Directories scanned concurrently at the source and the target; each costs a round trip.
pub const SOURCE_DIR_COUNT_MAX: usize = 32;
/// Maximum length of a symlink chain, as in Linux.
pub const LINK_FOLLOW_COUNT_MAX: usize = 40;
/// Source entries scanned per step and queued for upload. This, not the directory size, bounds a transfer's
/// memory.
pub const SOURCE_PAGE_COUNT: usize = 500;
/// Maximum number of source entries in flight. Small files wait on group commits rather than CPU, and this
/// many fill a namespace's four concurrent batches.
pub const SOURCE_ENTRY_COUNT_MAX: usize = 1024;
/// Maximum number of chunks generated from a hole per step.
pub const HOLE_CHUNK_COUNT_MAX: usize = 1024;
/// Maximum size of an ignore file.
pub const IGNORE_FILE_SIZE_MAX: u64 = MIB as u64;
/// Maximum number of skipped entries a transfer reports by name; the rest are only counted.
pub const TRANSFER_FAILURE_COUNT_MAX: usize = 10_000;
/// Index partitions queried concurrently for statistics.
pub const INDEX_ASKED_COUNT_MAX: usize = 16;
