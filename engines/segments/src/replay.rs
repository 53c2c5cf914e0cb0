//! Replays records after the checkpoint into the index when a disk opens.
//!
//! Owns: truncating only a record that the file cuts short, since anything else may be a bad read of acknowledged
//! data; losses from missing files.
//! Knows nothing of: the write position.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use env::OpenMode;
use env::disk::Cause;
use env::mutant::Mutant;
use types::{Error, Result};

use crate::holes::Holes;
use crate::index::{Entry, Gap, IndexChange, Loss, ShardState, Usage};
use crate::limits::SEGMENT_MISSING_COUNT_MAX;
use crate::record::{ALIGNMENT, Header};
use crate::records;
use crate::segment;
use crate::segment::walk::{Bad, Step};
use crate::shared::Shared;

/// Maximum number of index changes written together; bounds the memory of a replay.
const BATCH_COUNT_MAX: usize = 4096;

/// A segment that can be continued: its number, and where its last good record ends.
pub(crate) type Writable = (u32, u64);

pub(crate) struct Replay<'a> {
    pub(crate) shared: &'a Shared,
    /// Everything read so far is durable.
    pub(crate) is_durable: bool,
    /// The last segment.
    pub(crate) last: u32,
    pub(crate) holes: Holes,
    /// Segments whose files are gone.
    pub(crate) missing: Vec<u32>,
}

/// The result of replaying a segment.
struct ReplayOutcome {
    /// The end of the last good record.
    end: u64,
    is_intact: bool,
    torn_at: Option<u64>,
}

impl Replay<'_> {
    /// Detects missing segment files; the index has a row for each expected one up to the checkpoint. Returns
    /// `Corrupt` if implausibly many are missing, which points to a damaged index or file name.
    pub(crate) fn missing_segments(&mut self, numbers: &[u32], known: u32) -> Result<()> {
        let segments: BTreeMap<u32, Usage> = self.shared.index.tables().segments()?;
        if !segments.contains_key(&known) {
            return Err(Error::corrupt(format!(
                "the index has no row for segment {known}, which holds its checkpoint"
            )));
        }
        let needed =
            segments.iter().filter(|(_, usage)| **usage != Usage::RETIRED).map(|(number, _)| *number);
        let later =
            (known..self.last).map(|before| before + 1).filter(|number| !segments.contains_key(number));
        for number in needed.chain(later).filter(|number| numbers.binary_search(number).is_err()) {
            self.missing.push(number);
            if self.missing.len() > SEGMENT_MISSING_COUNT_MAX {
                return Err(Error::corrupt(format!("implausibly many segments are missing before {number}")));
            }
        }
        for number in &self.missing {
            self.shared.report_damage(*number, 0, u64::MAX, "the file is gone");
            self.holes.add(*number, 0..u64::MAX);
        }
        Ok(())
    }

    /// Indexes one segment's records from `offset` on. Returns the segment and its end if it can be
    /// continued.
    pub(crate) fn segment(&mut self, number: u32, offset: u64) -> Result<Option<Writable>> {
        let file = match self.shared.files.get(number) {
            Err(error) if Cause::of(&error) == Cause::Medium => {
                self.shared.report_damage(number, 0, u64::MAX, "it cannot be opened");
                self.holes.add(number, 0..u64::MAX);
                self.shared.index.tables().record_gap(Gap {
                    segment: number,
                    start: offset,
                    end: u64::MAX,
                })?;
                return Ok(None);
            }
            opened => opened?,
        };
        // If the sync failed, the last batch may have been acknowledged, so keep and report it.
        let may_truncate = number == self.last && self.is_durable;
        let mut outcome = ReplayOutcome { end: offset, is_intact: true, torn_at: None };
        let (shared, len) = (self.shared, file.len()?);
        let is_torn = |bad: &Bad| bad.is_cut_short(len) || Mutant::ErrorAsTail.is_planted();
        let mut change = shared.change();
        let visited = records::visit(shared, number, &*file, offset, &mut |step| {
            match step {
                Step::Record(header) => {
                    apply_record(&mut change, &header, number)?;
                    outcome.end = header.end();
                }
                Step::Bad(bad) if may_truncate && outcome.is_intact && is_torn(&bad) => {
                    outcome.torn_at = Some(bad.offset);
                    return Ok(ControlFlow::Break(()));
                }
                Step::Bad(bad) => {
                    self.lose(&mut change, number, &bad)?;
                    outcome.end = bad.offset + bad.size;
                    outcome.is_intact = false;
                }
            }
            if change.len() >= BATCH_COUNT_MAX {
                let full = std::mem::replace(&mut change, shared.change());
                self.commit(full, number, outcome.end)?;
                change = shared.change();
            }
            Ok(ControlFlow::Continue(()))
        })?;
        self.commit(change, number, outcome.end)?;
        let is_last = number == self.last && !visited.has_footer;
        if !is_last || !outcome.is_intact || visited.end < offset {
            return Ok(None);
        }
        if let Some(torn) = outcome.torn_at {
            tracing::info!("segment {number}: a crash tore the last batch; truncating it at {torn}");
            self.truncate(number, torn)?;
        }
        Ok(Some((number, outcome.end)))
    }

    fn truncate(&self, number: u32, at: u64) -> Result<()> {
        let file = self.shared.disk.open(&segment::path(&self.shared.root, number), OpenMode::ReadWrite)?;
        file.set_len(at)?;
        Ok(file.sync_data()?)
    }

    /// Marks the shard in a damaged region as lost rather than absent.
    fn lose(&mut self, change: &mut IndexChange, number: u32, bad: &Bad) -> Result<()> {
        if bad.may_be_torn {
            tracing::info!("segment {number}: a crash may have torn the batch at {}; keeping it", bad.offset);
        } else {
            self.shared.report_damage(number, bad.offset, bad.size, bad.flaw);
            change.quarantine(number, bad.offset, bad.size);
        }
        if bad.is_unreadable {
            self.shared.health.count(|count| count.unreadable += 1);
        }
        let known = bad.header.map(|header| change.known(&header.key)).transpose()?;
        match bad.header {
            // The damaged record was a copy, and the original still exists.
            Some(header) if matches!(known, Some(ShardState::Stored(entry)) if entry.is_copy(&header)) => {
                Ok(())
            }
            Some(header) => match Entry::of(&header, number) {
                Some(entry) => change.lose(header.key, Loss::keeping(entry)),
                // A tombstone needs only its header.
                None => apply_record(change, &header, number),
            },
            None => {
                change.open_gap(Gap { segment: number, start: bad.offset, end: bad.offset + bad.size });
                self.holes.add(number, bad.offset..bad.offset + bad.size);
                Ok(())
            }
        }
    }

    /// Marks entries in unreadable regions as lost.
    pub(crate) fn lose_in_holes(&mut self) -> Result<()> {
        let holes = std::mem::take(&mut self.holes);
        if !holes.is_empty() {
            // Records written there after the last index flush have left no trace.
            self.shared.index.tables().distrust()?;
        }
        let mut after = None;
        while !holes.is_empty() {
            let page = self.shared.index.tables().find(&|entry| holes.has(entry), after, BATCH_COUNT_MAX)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
            let mut change = self.shared.change();
            for (key, entry) in &page {
                let loss = match self.missing.contains(&entry.segment) {
                    true => Loss::certain(entry.meta, entry.segment),
                    false => Loss::keeping(*entry),
                };
                change.lose(*key, loss)?;
            }
            self.shared.commit(change, None)?;
        }
        let mut change = self.shared.change();
        for number in std::mem::take(&mut self.missing) {
            change.quarantine(number, 0, u64::MAX);
            change.forget_segment(number)?;
        }
        self.shared.commit(change, None)
    }

    fn commit(&self, mut change: IndexChange, number: u32, end: u64) -> Result<()> {
        change.extend(number, end)?;
        // Do not advance the checkpoint until the entries in unreadable regions have been handled.
        let is_complete = self.is_durable && self.holes.is_empty() && end.is_multiple_of(ALIGNMENT as u64);
        self.shared.commit(change, is_complete.then_some((number, end)))
    }
}

fn apply_record(change: &mut IndexChange, header: &Header, segment: u32) -> Result<()> {
    match ShardState::of(header, segment) {
        Some(known) => change.set(header.key, known),
        None if change.known(&header.key)?.is_replaced(header.replaces) => change.delete(header.key),
        None => Ok(()),
    }
}
