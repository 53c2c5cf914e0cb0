//! Concurrency and size limits for downloads.

/// Maximum number of concurrent chunk fetches per file, at most 4 MiB each.
pub const DOWNLOAD_CHUNK_COUNT_MAX: usize = 16;
