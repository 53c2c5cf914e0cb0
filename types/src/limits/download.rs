//! Concurrency and size limits for downloads.

use super::units::{KIB, MIB};

/// Maximum number of concurrent chunk fetches per file, at most 4 MiB each.
pub const DOWNLOAD_CHUNK_COUNT_MAX: usize = 16;
/// Maximum bytes in flight between the servers and the local disk, across all files.
pub const DOWNLOAD_WINDOW_SIZE: usize = 64 * MIB;
/// Maximum number of concurrent file downloads. Higher concurrency amortizes disk syncs.
pub const DOWNLOAD_FILE_COUNT_MAX: usize = 256;
/// Number of small files at which one file system sync becomes cheaper than syncing each file.
pub const SYNC_TOGETHER_COUNT_MIN: usize = 8;
/// Maximum number of directories listed or finalized concurrently.
pub const DOWNLOAD_DIR_COUNT_MAX: usize = 32;
/// Listing pauses while this many files are queued, so memory does not grow with the tree.
pub const DOWNLOAD_WAITING_COUNT_MAX: usize = 4000;
/// Files and directories in flight are limited to 1/N of the descriptor limit; a file may need two
/// descriptors.
pub const DOWNLOAD_DESCRIPTOR_SHARE: usize = 6;
/// Shortest run of zeros that becomes a hole. Heavily fragmented files are slow to read.
pub const HOLE_SIZE_MIN: usize = 32 * KIB;
/// Free disk space is checked before downloading a file of at least this size.
pub const ROOM_CHECK_SIZE_MIN: u64 = MIB as u64;
/// Consecutive entries that may fail on an unavailable cluster before the download aborts. Equals the
/// download concurrency.
pub const DOWNLOAD_ERROR_COUNT_MAX: usize = DOWNLOAD_FILE_COUNT_MAX;
