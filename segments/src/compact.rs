//! Compaction: rewrites a segment's live records, then deletes its file. If the disk is too full for that,
//! truncates the segment step by step from its end.
//!
//! Owns: the order of these steps, and when a file can be deleted. The caller sets the pace.
//! Knows nothing of: how records are written, how segments are chosen.

mod choice;
mod removal;

use std::sync::Arc;

use bytes::Bytes;
use env::mutant::Mutant;
use proto::block::ShardKey;
use types::{Error, ErrorKind, Result};

use crate::change::Change;
use crate::committer::Committer;
use crate::emptying::Emptying;
use crate::index::{Entry, Known, Usage};
use crate::limits::{COMPACT_FREED_COUNT_MAX, COMPACT_PORTION_COUNT, COMPACT_PORTION_SIZE};
use crate::read::read_record;
use crate::segment::walk::Walk;
use crate::segment::{self, SEGMENT_HEADER_SIZE};
use crate::shared::Shared;
use choice::Chosen;

/// The result of one compaction step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Compacted {
    /// Bytes rewritten.
    pub copied: u64,
    /// Bytes freed.
    pub freed: u64,
    /// No segment meets the threshold, or none fits in the free space.
    pub is_done: bool,
}

/// The next action.
#[derive(Debug)]
pub(crate) enum Next {
    /// No work at the moment.
    Done,
    Commit(Portion),
    /// This many bytes were freed.
    Freed(u64),
}

/// Changes that are committed together.
#[derive(Debug, Default)]
pub(crate) struct Portion {
    pub(crate) changes: Vec<Change>,
    /// Bytes that they write.
    pub(crate) size: u64,
    /// The progress once they are durable.
    pub(crate) then: Option<Emptying>,
}

impl Portion {
    fn push(&mut self, change: Change) {
        self.size += change.size_max();
        self.changes.push(change);
    }

    /// Whether the batch is full. An empty batch never is, whatever the budget.
    fn is_full(&self, budget: u64) -> bool {
        let size = budget.clamp(1, COMPACT_PORTION_SIZE);
        self.size >= size || self.changes.len() >= COMPACT_PORTION_COUNT
    }

    fn of(change: Change) -> Self {
        Self { changes: vec![change], ..Self::default() }
    }
}

/// Compacts until about `budget` bytes have been written.
pub(crate) async fn step(
    committer: &Committer,
    shared: &Arc<Shared>,
    budget: u64,
    percent: u8,
) -> Result<Compacted> {
    let (mut compacted, mut freed_count) = (Compacted::default(), 0);
    while compacted.copied < budget.max(1) && freed_count < COMPACT_FREED_COUNT_MAX {
        let (disk, left) = (shared.clone(), budget - compacted.copied);
        match committer.run(move || next(&disk, percent, left)).await? {
            Next::Done => {
                compacted.is_done = true;
                break;
            }
            Next::Freed(size) => {
                compacted.freed += size;
                freed_count += 1;
            }
            Next::Commit(Portion { changes, size, then }) => {
                committer.submit_all(changes).await?;
                compacted.copied += size;
                shared.compaction().emptying = then;
            }
        }
    }
    Ok(compacted)
}

/// Plans the next action. Unless the caller stores the returned progress, the segment starts over.
pub(crate) fn next(shared: &Shared, percent: u8, budget: u64) -> Result<Next> {
    shared.check_writable()?;
    let in_progress = shared.compaction().emptying.take();
    if let Some(emptying) = in_progress
        && emptying.tables.is_same(&shared.index.tables())
        && let Some(usage) = shared.ask(|tables| tables.usage(emptying.segment))?
    {
        return match u64::from(usage.end) <= emptying.start {
            true => removal::remove(shared, emptying.segment, emptying.start).map(Next::Freed),
            false => portion(shared, emptying, usage, budget).map(Next::Commit),
        };
    }
    let (tables, segments) = shared.ask(|tables| Ok((tables.clone(), tables.segments()?)))?;
    if let Some((number, _)) = segments.iter().find(|(_, usage)| **usage == Usage::GIVEN_UP) {
        return removal::remove(shared, *number, SEGMENT_HEADER_SIZE).map(Next::Freed);
    }
    let mut files = segment::list(&*shared.disk, &shared.root)?;
    // A segment truncated to its header needs no tombstones.
    files.retain(|number| segments.get(number).is_none_or(|usage| usage.size() > 0));
    let chosen = choice::choose(shared, &segments, &files, percent)?;
    let Some(Chosen { segment, start }) = chosen else { return Ok(Next::Done) };
    if segment == shared.frontier().0 {
        return Ok(Next::Commit(Portion::of(Change::Roll { segment })));
    }
    files.retain(|number| *number != segment || start > SEGMENT_HEADER_SIZE);
    let emptying = Emptying { tables, segment, start, offset: start, others: files };
    portion(shared, emptying, segments[&segment], budget).map(Next::Commit)
}

/// The changes that preserve a segment's next records.
pub(crate) fn portion(shared: &Shared, mut emptying: Emptying, usage: Usage, budget: u64) -> Result<Portion> {
    let number = emptying.segment;
    let file = shared.files.get(number)?;
    let mut portion = Portion::default();
    for step in Walk::over_headers(&*file, shared.segment_id(number), emptying.offset, usage.end.into()) {
        let step = step?;
        emptying.offset = step.end();
        // Index entries that point into unreadable regions are handled at the end.
        let Some(header) = step.header() else { continue };
        if header.replaces.is_in(&emptying.others) && !Mutant::DroppedNote.is_planted() {
            portion.push(Change::Outdate { key: header.key, replaced: header.replaces });
        }
        if let Some(entry) = Entry::of(header, number)
            && shared.ask(|tables| tables.entry(&header.key))? == Some(entry)
            && let Some(change) = take(shared, header.key, entry)?
        {
            portion.push(change);
        }
        if portion.is_full(budget) {
            break;
        }
    }
    if portion.changes.is_empty() {
        portion = rest(shared, &emptying, usage)?;
    }
    Ok(Portion { then: Some(emptying), ..portion })
}

/// Handles index entries that the record scan missed: shards that are lost or about to be. The segment can
/// then be deleted.
fn rest(shared: &Shared, emptying: &Emptying, usage: Usage) -> Result<Portion> {
    let Emptying { segment, start, .. } = *emptying;
    let mut portion = Portion::default();
    if usage.records > 0 {
        for (key, loss) in shared.ask(|tables| tables.lost_in(segment, COMPACT_PORTION_COUNT))? {
            portion.push(Change::Move { key, known: Known::Lost(loss), payload: Bytes::new() });
        }
    }
    if portion.changes.is_empty() && (usage.records == 0 || start > SEGMENT_HEADER_SIZE) {
        return Ok(Portion::of(Change::GiveUp { segment, start }));
    }
    if portion.changes.is_empty() {
        let is_there = |entry: &Entry| entry.segment == segment;
        let found = shared.ask(|tables| {
            let found = tables.find(&is_there, None, COMPACT_PORTION_COUNT)?;
            // The last records may have been deleted since they were counted, so count them again.
            let records = tables.usage(segment)?.map_or(0, |usage| usage.records);
            match found.is_empty() && records > 0 {
                true => Err(Error::corrupt(format!(
                    "{records} records of segment {segment} are needed, but none is found"
                ))),
                false => Ok(found),
            }
        })?;
        for (key, entry) in found {
            if portion.is_full(COMPACT_PORTION_SIZE) {
                break;
            }
            if let Some(change) = take(shared, key, entry)? {
                portion.push(change);
            }
        }
    }
    Ok(portion)
}

/// Reads a shard for rewriting; a corrupt one is marked lost, as in a normal read. `None` if its index entry
/// has changed.
fn take(shared: &Shared, key: ShardKey, entry: Entry) -> Result<Option<Change>> {
    match read_record(shared, &key, &entry, None) {
        Ok(payload) => Ok(Some(Change::Move { key, known: Known::Stored(entry), payload })),
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            tracing::error!("disk {}: {error}; quarantined", shared.root.display());
            Ok(Some(Change::Quarantine { key, entry }))
        }
        Err(error) if error.kind() == ErrorKind::Conflict => Ok(None),
        Err(error) => Err(error),
    }
}
