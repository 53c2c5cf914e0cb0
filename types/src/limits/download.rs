//! How much a download does at once, and what it leaves out.

use super::units::{KIB, MIB};

/// Chunks of one file that are fetched at once: at most 4 MiB each.
pub const DOWNLOAD_CHUNK_COUNT_MAX: usize = 16;
/// Bytes between a server and the disk, over all files that are fetched at once.
pub const DOWNLOAD_WINDOW_SIZE: usize = 64 * MIB;
/// Files that are fetched at once: the more wait for the disk at the same time, the less it has to do for each.
pub const DOWNLOAD_FILE_COUNT_MAX: usize = 256;
/// From so many small files on it is cheaper to make a whole file system durable than one after the other.
pub const SYNC_TOGETHER_COUNT_MIN: usize = 8;
/// Directories that are listed, or finished, at once.
pub const DOWNLOAD_DIR_COUNT_MAX: usize = 32;
/// No more directories are listed while so many files wait: memory does not grow with the tree.
pub const DOWNLOAD_WAITING_COUNT_MAX: usize = 4000;
/// Of the descriptors that a process may have, one in so many files and directories are under way: a file may need two.
pub const DOWNLOAD_DESCRIPTOR_SHARE: usize = 6;
/// Shorter runs of zeros are written: a file in very many pieces is slow to read.
pub const HOLE_SIZE_MIN: usize = 32 * KIB;
/// Files of at least this size are not begun without room for them.
pub const ROOM_CHECK_SIZE_MIN: u64 = MIB as u64;
/// After so many files and directories in a row for which the cluster had no answer, it has none for the others either: as
/// many as wait for it at the same time.
pub const DOWNLOAD_ERROR_COUNT_MAX: usize = DOWNLOAD_FILE_COUNT_MAX;
