//! Relates a file's new chunks to its old ones.
//!
//! Owns: finding equal chunks, and guessing where the predecessor of a changed chunk was. Pure.

use std::collections::BTreeSet;
use std::ops::Range;

use chunk::manifest::ChunkRef;
use types::ChunkId;

/// A chunk list, searchable by id and by offset.
#[derive(Debug, Default)]
pub(super) struct ChunkMap {
    chunks: Vec<ChunkRef>,
    /// The file offset at which each chunk ends.
    ends: Vec<u64>,
    by_id: BTreeSet<(ChunkId, usize)>,
}

impl ChunkMap {
    pub(super) fn new(chunks: Vec<ChunkRef>) -> Self {
        let add = |end: &mut u64, chunk: &ChunkRef| {
            *end += u64::from(chunk.size);
            Some(*end)
        };
        let ends = chunks.iter().scan(0, add).collect();
        let by_id = chunks.iter().enumerate().map(|(index, chunk)| (chunk.id, index)).collect();
        Self { chunks, ends, by_id }
    }

    pub(super) fn chunks(&self) -> &[ChunkRef] {
        &self.chunks
    }

    /// The bytes of the file that a chunk holds.
    pub(super) fn range(&self, index: usize) -> Range<u64> {
        self.ends[index] - u64::from(self.chunks[index].size)..self.ends[index]
    }

    /// Each chunk with its file offset.
    pub(super) fn placed(&self) -> impl Iterator<Item = (ChunkRef, u64)> + Send + '_ {
        (0..self.chunks.len()).map(|index| (self.chunks[index], self.range(index).start))
    }

    /// The chunks that have at least `size_min` bytes in `range`.
    pub(super) fn overlapping(&self, range: Range<u64>, size_min: u64) -> impl Iterator<Item = ChunkId> + '_ {
        let first = self.ends.partition_point(|end| *end <= range.start);
        let touched =
            (first..self.chunks.len()).take_while(move |index| self.range(*index).start < range.end);
        let overlap =
            move |index: usize| self.ends[index].min(range.end) - self.range(index).start.max(range.start);
        touched.filter(move |index| overlap(*index) >= size_min).map(|index| self.chunks[index].id)
    }

    /// The index of a chunk, preferably at or after `from`.
    pub(super) fn find(&self, id: ChunkId, from: usize) -> Option<usize> {
        let first = |from| self.by_id.range((id, from)..=(id, usize::MAX)).next().map(|(_, index)| *index);
        first(from).or_else(|| first(0))
    }
}

/// Where a chunk of the new content is in the old one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Counterpart {
    /// The chunk at this index is the same.
    Equal(usize),
    /// The old bytes at the same distance from the last equal chunk. They may lie past the end.
    Near(Range<u64>),
}

/// Tracks the position in the old content while iterating over the new chunks.
#[derive(Debug, Default)]
pub(super) struct Alignment {
    /// Index of the old chunk after the last equal one.
    next: usize,
    /// The old offset that corresponds to the next new chunk.
    offset: u64,
}

impl Alignment {
    pub(super) fn advance(&mut self, old: &ChunkMap, chunk: ChunkRef) -> Counterpart {
        if let Some(index) = old.find(chunk.id, self.next).filter(|index| old.chunks[*index] == chunk) {
            (self.next, self.offset) = (index + 1, old.ends[index]);
            return Counterpart::Equal(index);
        }
        let start = self.offset;
        self.offset += u64::from(chunk.size);
        Counterpart::Near(start..self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::Counterpart::{Equal, Near};
    use super::*;

    /// One chunk of 10 bytes per letter.
    fn chunks(text: &str) -> Vec<ChunkRef> {
        text.bytes().map(|letter| ChunkRef { id: ChunkId([letter; 32]), size: 10 }).collect()
    }

    #[track_caller]
    fn check(old: &str, new: &str, want: &[Counterpart]) {
        let (old, mut alignment) = (ChunkMap::new(chunks(old)), Alignment::default());
        let found = Vec::from_iter(chunks(new).into_iter().map(|chunk| alignment.advance(&old, chunk)));
        assert_eq!(found, want);
    }

    #[test]
    fn changed_chunks_are_placed_after_the_last_equal_one() {
        check("abc", "axc", &[Equal(0), Near(10..20), Equal(2)]);
        check("abc", "xyab", &[Near(0..10), Near(10..20), Equal(0), Equal(1)]);
        check("abcd", "cx", &[Equal(2), Near(30..40)]);
        check("", "a", &[Near(0..10)]);
    }

    #[test]
    fn slight_overlaps_are_left_out() {
        let map = ChunkMap::new(chunks("abc"));
        for (range, want) in [(10..21, "b"), (5..25, "abc"), (9..20, "b"), (28..99, "c"), (30..40, "")] {
            assert_eq!(String::from_iter(map.overlapping(range, 2).map(|id| char::from(id.0[0]))), want);
        }
    }

    #[test]
    fn repeated_chunks_match_in_order() {
        check("aaba", "aabaa", &[Equal(0), Equal(1), Equal(2), Equal(3), Equal(0)]);
    }
}
