//! Scrubbing: reads cold data to find corruption while redundancy still exists.
//!
//! Owns: the scrub position and each pass's findings. The caller sets the pace.
//! Knows nothing of: repair. Corrupt shards are marked lost, as in a normal read.

use std::io;

use env::File;
use env::disk::Cause;
use proto::block::ShardKey;
use types::{Millis, Result};

use crate::change::Change;
use crate::index::Entry;
use crate::limits::{SCRUB_FOUND_COUNT_MAX, SCRUB_WINDOW_SIZE};
use crate::progress::ScrubProgress;
use crate::record::{Content, Header};
use crate::records;
use crate::segment::walk::{Bad, Step, Walk};
use crate::segment::{self, SEGMENT_HEADER_SIZE};
use crate::shared::Shared;

/// The result of one step.
#[derive(Debug)]
pub(crate) struct ScrubStep {
    pub(crate) progress: ScrubProgress,
    /// Must be committed before the progress is saved.
    pub(crate) losses: Vec<Change>,
}

/// Reads the next records, up to about `budget` bytes, from the medium.
pub(crate) fn step(shared: &Shared, now: Millis, budget: u64) -> Result<ScrubStep> {
    let mut progress = shared.query_index(|tables| tables.scrub_progress())?;
    let numbers = segment::list(&*shared.disk, &shared.root)?;
    let (last, written) = shared.frontier();
    let mut scrub = Scrub { shared, left: budget, losses: Vec::new() };
    let ahead = numbers.into_iter().filter(|number| (progress.segment..=last).contains(number));
    for number in ahead.collect::<Vec<_>>() {
        if progress.segment != number {
            (progress.segment, progress.offset) = (number, 0);
        }
        progress.offset = progress.offset.max(SEGMENT_HEADER_SIZE);
        let is_last = number == last;
        if !scrub.segment(number, is_last.then_some(written), &mut progress)? {
            return Ok(ScrubStep { progress, losses: scrub.losses });
        }
        (progress.segment, progress.offset) = (number + 1, 0);
    }
    let passes = progress.passes + 1;
    let done = ScrubProgress { segment: 0, offset: 0, passes, last_pass: Some(now), ..progress };
    Ok(ScrubStep { progress: done, losses: scrub.losses })
}

/// The initial progress of the next pass.
pub(crate) fn begin_pass(progress: ScrubProgress) -> ScrubProgress {
    match progress.segment {
        0 => ScrubProgress { checked: 0, found: 0, ..progress },
        _ => progress,
    }
}

struct Scrub<'a> {
    shared: &'a Shared,
    left: u64,
    losses: Vec<Change>,
}

impl Scrub<'_> {
    /// Continues in one segment. Returns true at its end.
    fn segment(&mut self, number: u32, written: Option<u64>, progress: &mut ScrubProgress) -> Result<bool> {
        let shared = self.shared;
        let file = match shared.files.get(number) {
            Err(error) if Cause::of(&error) == Cause::Medium => {
                self.found(number, 0, u64::MAX, None, progress)?;
                return Ok(true);
            }
            opened => opened?,
        };
        let end = match written {
            Some(end) => end,
            None => self.end(number, &*file)?,
        };
        let mut uncached = progress.offset;
        let mut walk = Walk::new(&*file, shared.segment_id(number), progress.offset, end);
        while progress.offset < end {
            if self.left == 0 || self.losses.len() >= SCRUB_FOUND_COUNT_MAX {
                return Ok(false);
            }
            if progress.offset >= uncached {
                // Evict the page cache, so that the read reaches the medium.
                uncached = (progress.offset + SCRUB_WINDOW_SIZE).min(end);
                file.uncache(progress.offset..uncached.next_multiple_of(segment::SEGMENT_HEADER_SIZE));
            }
            let Some(step) = walk.next() else { break };
            let (from, to) = match step? {
                Step::Record(header) => (u64::from(header.offset), header.end()),
                Step::Bad(bad) => {
                    self.bad(number, &bad, progress)?;
                    (bad.offset, bad.offset + bad.size)
                }
            };
            // Evict again, since this data will not be reused.
            file.uncache(from..to);
            (progress.offset, progress.checked) = (to, progress.checked + (to - from));
            self.left = self.left.saturating_sub(to - from);
        }
        Ok(true)
    }

    /// The end of an inactive segment's records. A missing or damaged footer is rewritten.
    fn end(&self, number: u32, file: &dyn File) -> io::Result<u64> {
        let bounds = records::bounds(self.shared, number, file)?;
        if bounds.footer.is_none() && bounds.is_certain {
            self.shared.unsealed().push(number, bounds.end, None);
        }
        Ok(bounds.end)
    }

    fn bad(&mut self, number: u32, bad: &Bad, progress: &mut ScrubProgress) -> Result<()> {
        self.found(number, bad.offset, bad.size, bad.header, progress)
    }

    fn found(
        &mut self,
        number: u32,
        offset: u64,
        size: u64,
        header: Option<Header>,
        progress: &mut ScrubProgress,
    ) -> Result<()> {
        let shared = self.shared;
        progress.found += 1;
        let is_known = shared.query_index(|tables| tables.is_quarantined(number, offset))?;
        let lost = self.entries(number, offset, size, header)?;
        if !is_known && lost.is_empty() {
            // A dead record, but still a sign of a failing disk.
            shared.report_damage(number, offset, size, "found by scrubbing; not in use");
            shared.query_index(|tables| tables.record_damage(number, offset, size))?;
            shared.status().damage.quarantined += 1;
        }
        self.losses.extend(lost.into_iter().map(|(key, entry)| Change::Quarantine { key, entry }));
        Ok(())
    }

    /// The index entries in that region.
    fn entries(
        &self,
        number: u32,
        offset: u64,
        size: u64,
        header: Option<Header>,
    ) -> Result<Vec<(ShardKey, Entry)>> {
        let is_there = move |entry: &Entry| {
            entry.segment == number && (offset..offset.saturating_add(size)).contains(&entry.offset.into())
        };
        self.shared.query_index(|tables| match header {
            Some(Header { key, content: Content::Shard(_), .. }) => {
                let found = tables.entry(&key)?.filter(is_there);
                Ok(found.map(|entry| (key, entry)).into_iter().collect())
            }
            Some(_) => Ok(Vec::new()),
            None => tables.find(&is_there, None, SCRUB_FOUND_COUNT_MAX),
        })
    }
}
