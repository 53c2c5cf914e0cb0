//! Tracks archiving progress. Unarchived segments are retained while disk space allows.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::path::PathBuf;

use super::{Archived, Log, LogState, segment};

/// The next event for the archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ArchiveEvent {
    /// Reports segments that were deleted before being archived.
    Lost(Range<u64>),
    /// A sealed segment. Its file remains until it has been archived.
    Sealed(u64, PathBuf),
}

impl Log {
    /// From now on sealed segments stay until [`Log::archived`] is called.
    pub fn keep_for_archive(&self) {
        let mut state = self.lock();
        let next = state.segments.first_key_value().map_or(0, |(number, _)| *number);
        state.archive = Some(Archived { next, lost: 0..0 });
    }

    /// The next event for the archive, in segment order.
    pub fn next_archive_event(&self) -> Option<ArchiveEvent> {
        let state = self.lock();
        let progress = state.archive.as_ref()?;
        if !progress.lost.is_empty() {
            return Some(ArchiveEvent::Lost(progress.lost.clone()));
        }
        let number = state.sealed(progress.next).next()?;
        Some(ArchiveEvent::Sealed(number, segment::path(&self.shared.dir, number)))
    }

    /// Records that the archive has processed `event`.
    pub fn archived(&self, event: &ArchiveEvent) {
        let mut state = self.lock();
        let Some(progress) = &mut state.archive else { return };
        match event {
            ArchiveEvent::Lost(lost) => progress.lost.start = lost.end,
            // Dropped while it was being archived.
            ArchiveEvent::Sealed(number, _) if progress.lost.contains(number) => {
                progress.lost.start = number + 1
            }
            ArchiveEvent::Sealed(number, _) => progress.next = progress.next.max(number + 1),
        }
    }

    /// Drops the oldest unarchived segments until the rest fit in `size_max` bytes. Returns their numbers.
    pub fn limit_archive(&self, size_max: u64) -> Option<Range<u64>> {
        let mut state = self.lock();
        let next = state.archive.as_ref()?.next;
        let waiting: Vec<(u64, u64)> =
            state.sealed(next).map(|number| (number, state.segments[&number].size)).collect();
        let mut size: u64 = waiting.iter().map(|(_, size)| size).sum();
        let mut end = next;
        for (number, segment_size) in waiting {
            if size <= size_max {
                break;
            }
            size -= segment_size;
            end = number + 1;
        }
        if end == next {
            return None;
        }
        let progress = state.archive.as_mut().expect("checked above");
        progress.next = end;
        progress.lost = if progress.lost.is_empty() { next..end } else { progress.lost.start..end };
        Some(next..end)
    }
}

impl LogState {
    /// The sealed segments from `number` on. A segment's file is created by its first commit, which starts
    /// only once the previous segment is durable.
    fn sealed(&self, number: u64) -> impl Iterator<Item = u64> {
        let last_created = self.segments.iter().rev().find(|(_, segment)| segment.file.is_some());
        let end = last_created.map_or(0, |(number, _)| *number);
        self.segments.range(number.min(end)..end).map(|(number, _)| *number)
    }

    /// Segments before this one may be deleted.
    pub(super) fn archived_before(&self) -> u64 {
        self.archive.as_ref().map_or(u64::MAX, |progress| progress.next).min(self.current)
    }
}
