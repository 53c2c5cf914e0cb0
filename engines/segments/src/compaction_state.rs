//! Compaction state between steps. All of it can be recomputed.

use std::collections::BTreeMap;

use crate::index::Tables;
use crate::record::{Header, Replaced, record_size};
use crate::segment::SEGMENT_HEADER_SIZE;

#[derive(Debug, Default)]
pub(crate) struct Compaction {
    pub(crate) job: Option<CompactionJob>,
    /// Cached scan results, so that a segment full of live tombstones is not re-read each time.
    pub(crate) tombstones: BTreeMap<u32, TombstoneCounts>,
}

/// The segment being compacted.
#[derive(Clone, Debug)]
pub(crate) struct CompactionJob {
    /// The index that determined liveness.
    pub(crate) tables: Tables,
    pub(crate) segment: u32,
    /// Records from this offset on are being removed.
    pub(crate) start: u64,
    /// Everything from the start up to here is dead.
    pub(crate) offset: u64,
    /// The segments that will remain, whose superseded records still need tombstones.
    pub(crate) others: Vec<u32>,
}

/// Counts the records that this segment supersedes, by location. Each needs a tombstone while it exists.
#[derive(Debug)]
pub(crate) struct TombstoneCounts {
    /// Records before this offset have been scanned.
    pub(crate) offset: u64,
    counts: BTreeMap<Replaced, u64>,
}

impl Default for TombstoneCounts {
    fn default() -> Self {
        Self { offset: SEGMENT_HEADER_SIZE, counts: BTreeMap::new() }
    }
}

impl TombstoneCounts {
    /// Accounts for one record of this segment.
    pub(crate) fn add(&mut self, segment: u32, header: &Header) {
        // Records in the same segment are deleted with it.
        if ![Replaced::Nothing, Replaced::In(segment)].contains(&header.replaces) {
            *self.counts.entry(header.replaces).or_default() += 1;
        }
    }

    /// Size of the tombstones needed while these segments exist.
    pub(crate) fn size(&self, segments: &[u32]) -> u64 {
        let needed = self.counts.iter().filter(|(replaced, _)| replaced.is_in(segments));
        needed.map(|(_, count)| count * record_size(0)).sum()
    }
}
