//! Scrub progress, as reported to callers and stored in the index.

use types::Millis;

/// A disk's scrub progress. Stored in the index, so that it survives restarts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScrubProgress {
    /// The segment to resume in.
    pub segment: u32,
    /// The record offset to resume at.
    pub offset: u64,
    /// Bytes that this pass has read.
    pub checked: u64,
    /// Damaged or unreadable extents that it has found.
    pub found: u64,
    /// Number of completed passes over the whole disk.
    pub passes: u64,
    /// Time of the last complete pass.
    pub last_pass: Option<Millis>,
}
