//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use types::limits::{CHUNK_SIZE_MAX, KIB};

/// The space that the smallest file takes on common file systems.
pub const BLOCK_SIZE: u64 = 4 * KIB as u64;
/// A longer cache file is damaged: encryption adds far less than a block.
pub const FILE_SIZE_MAX: u64 = CHUNK_SIZE_MAX as u64 + BLOCK_SIZE;
/// Maximum number of passes through the main queue that a popular chunk survives unread, as in S3-FIFO.
pub const FREQUENCY_MAX: u8 = 3;
