//! Limits for queries.

/// Longer words, such as encoded data, are cut to this many bytes.
pub const WORD_SIZE_MAX: usize = 64;

/// Maximum number of words per query. Each Chinese or Japanese character counts as one.
pub const QUERY_WORD_COUNT_MAX: usize = 64;
