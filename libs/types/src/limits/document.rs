//! Limits of live documents and comments.

use super::metadata::COMMAND_SIZE_MAX;
use super::units::MIB;
use super::wire::FRAME_HEADER_SIZE_MAX;

/// Maximum size of one update of a document: a large paste, or a week offline.
pub const UPDATE_SIZE_MAX: usize = 3 * MIB;
/// Maximum size of the stored updates that a file lacks. One response carries them all.
pub const DOCUMENT_LOG_SIZE_MAX: u64 = 6 * MIB as u64;
/// Maximum size of a comment's text.
pub const COMMENT_SIZE_MAX: usize = 10_000;
/// Maximum size of the passage that a comment quotes, and of each of its positions.
pub const QUOTE_SIZE_MAX: usize = 2_000;
/// Maximum number of people that a comment mentions.
pub const MENTION_COUNT_MAX: usize = 50;

const _: () = assert!(UPDATE_SIZE_MAX + MIB <= COMMAND_SIZE_MAX);
const _: () = assert!(DOCUMENT_LOG_SIZE_MAX as usize + 2 * MIB <= FRAME_HEADER_SIZE_MAX);
