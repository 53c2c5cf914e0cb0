//! Limits for queries.

/// Longer words, such as encoded data, are cut to this many bytes.
pub const WORD_SIZE_MAX: usize = 64;

/// Maximum number of words per query. Each Chinese or Japanese character counts as one.
pub const QUERY_WORD_COUNT_MAX: usize = 64;
/// A word with more runs of letters and of digits is a hash rather than a code, and its parts mean nothing.
pub const CODE_PART_COUNT_MAX: usize = 3;
