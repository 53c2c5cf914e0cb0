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
use crate::compaction_state::CompactionJob;
use crate::index::{Entry, ShardState, Tables, Usage};
use crate::limits::{COMPACT_BATCH_COUNT, COMPACT_BATCH_SIZE, COMPACT_FREED_COUNT_MAX};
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
    Commit(CompactionBatch),
    /// This many bytes were freed.
    Freed(u64),
}

/// Changes that are committed together.
#[derive(Debug, Default)]
pub(crate) struct CompactionBatch {
    pub(crate) changes: Vec<Change>,
    /// Number of bytes that they write.
    pub(crate) size: u64,
    /// The progress once they are durable.
    pub(crate) progress_after: Option<CompactionJob>,
}

impl CompactionBatch {
    fn push(&mut self, change: Change) {
        self.size += change.size_max();
        self.changes.push(change);
    }

    /// Whether the batch is full. An empty batch never is, whatever the budget.
    fn is_full(&self, budget: u64) -> bool {
        let size = budget.clamp(1, COMPACT_BATCH_SIZE);
        self.size >= size || self.changes.len() >= COMPACT_BATCH_COUNT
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
            Next::Commit(CompactionBatch { changes, size, progress_after }) => {
                committer.submit_all(changes).await?;
                compacted.copied += size;
                shared.compaction().job = progress_after;
            }
        }
    }
    Ok(compacted)
}

/// Plans the next action. Unless the caller stores the returned progress, the segment starts over.
pub(crate) fn next(shared: &Shared, percent: u8, budget: u64) -> Result<Next> {
    shared.check_writable()?;
    let in_progress = shared.compaction().job.take();
    if let Some(job) = in_progress
        && job.tables.is_same(&shared.index.tables())
        && let Some(usage) = shared.query_index(|tables| tables.usage(job.segment))?
    {
        return match u64::from(usage.end) <= job.start {
            true => removal::remove(shared, job.segment, job.start).map(Next::Freed),
            false => next_batch(shared, job, usage, budget).map(Next::Commit),
        };
    }
    let (tables, mut segments) = shared.query_index(|tables| Ok((tables.clone(), tables.segments()?)))?;
    if let Some((number, _)) = segments.iter().find(|(_, usage)| **usage == Usage::RETIRED) {
        return removal::remove(shared, *number, SEGMENT_HEADER_SIZE).map(Next::Freed);
    }
    let mut files = segment::list(&*shared.disk, &shared.root)?;
    // A segment truncated to its header needs no tombstones.
    files.retain(|number| segments.get(number).is_none_or(|usage| usage.size() > 0));
    let pinned = shared.query_index(Tables::pinned)?;
    segments.retain(|number, _| !pinned.contains(number));
    let chosen = choice::choose(shared, &segments, &files, percent)?;
    let Some(Chosen { segment, start }) = chosen else { return Ok(Next::Done) };
    if segment == shared.frontier().0 {
        return Ok(Next::Commit(CompactionBatch::of(Change::Roll { segment })));
    }
    files.retain(|number| *number != segment || start > SEGMENT_HEADER_SIZE);
    let job = CompactionJob { tables, segment, start, offset: start, others: files };
    next_batch(shared, job, segments[&segment], budget).map(Next::Commit)
}

/// The changes that preserve a segment's next records.
pub(crate) fn next_batch(
    shared: &Shared,
    mut job: CompactionJob,
    usage: Usage,
    budget: u64,
) -> Result<CompactionBatch> {
    let number = job.segment;
    let file = shared.files.get(number)?;
    let mut batch = CompactionBatch::default();
    for step in Walk::over_headers(&*file, shared.segment_id(number), job.offset, usage.end.into()) {
        let step = step?;
        job.offset = step.end();
        let Some(header) = step.header() else {
            if job.start > SEGMENT_HEADER_SIZE {
                return Err(Error::unavailable(format!("the end of segment {number} cannot be read now")));
            }
            // Index entries that point into unreadable regions are handled at the end.
            continue;
        };
        if header.replaces.is_in(&job.others) && !Mutant::DroppedNote.is_planted() {
            batch.push(Change::Outdate { key: header.key, replaced: header.replaces });
        }
        if let Some(entry) = Entry::of(header, number)
            && shared.query_index(|tables| tables.known(&header.key))?.record() == Some(entry)
            && let Some(change) = read_for_move(shared, header.key, entry)?
        {
            batch.push(change);
        }
        if batch.is_full(budget) {
            break;
        }
    }
    if batch.changes.is_empty() {
        batch = remaining_entries(shared, &job, usage)?;
    }
    // A record that cannot be read stays where it is, and so does its segment.
    let is_pinned = batch.changes.iter().any(|change| matches!(change, Change::Quarantine { .. }));
    Ok(CompactionBatch { progress_after: (!is_pinned).then_some(job), ..batch })
}

/// Handles index entries that the record scan missed: shards that are lost or about to be. Without any, the
/// segment can be deleted.
fn remaining_entries(shared: &Shared, job: &CompactionJob, usage: Usage) -> Result<CompactionBatch> {
    let CompactionJob { segment, start, .. } = *job;
    let mut batch = CompactionBatch::default();
    if usage.records > 0 {
        for (key, loss) in shared.query_index(|tables| tables.lost_in(segment, COMPACT_BATCH_COUNT))? {
            let change = match loss.kept {
                _ if batch.is_full(COMPACT_BATCH_SIZE) => break,
                Some(entry) => read_for_move(shared, key, entry)?,
                None => Some(Change::Move { key, known: ShardState::Lost(loss), payload: Bytes::new() }),
            };
            if let Some(change) = change {
                batch.push(change);
            }
        }
    }
    if batch.changes.is_empty() && (usage.records == 0 || start > SEGMENT_HEADER_SIZE) {
        return Ok(CompactionBatch::of(Change::Retire { segment, start }));
    }
    if batch.changes.is_empty() {
        let is_there = |entry: &Entry| entry.segment == segment;
        let found = shared.query_index(|tables| {
            let found = tables.find(&is_there, None, COMPACT_BATCH_COUNT)?;
            // The last records may have been deleted or quarantined since they were counted.
            let has_lost = !tables.lost_in(segment, 1)?.is_empty();
            let records = tables.usage(segment)?.map_or(0, |usage| usage.records);
            match found.is_empty() && !has_lost && records > 0 {
                true => Err(Error::corrupt(format!(
                    "{records} records of segment {segment} are needed, but none is found"
                ))),
                false => Ok(found),
            }
        })?;
        for (key, entry) in found {
            if batch.is_full(COMPACT_BATCH_SIZE) {
                break;
            }
            if let Some(change) = read_for_move(shared, key, entry)? {
                batch.push(change);
            }
        }
    }
    Ok(batch)
}

/// Reads a shard for rewriting; a corrupt one is marked lost, as in a normal read. `None` if its index entry
/// has changed.
fn read_for_move(shared: &Shared, key: ShardKey, entry: Entry) -> Result<Option<Change>> {
    match read_record(shared, &key, &entry, None) {
        Ok(payload) => Ok(Some(Change::Move { key, known: ShardState::Stored(entry), payload })),
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            tracing::error!("disk {}: {error}; quarantined", shared.root.display());
            Ok(Some(Change::Quarantine { key, entry }))
        }
        Err(error) if error.kind() == ErrorKind::Conflict => Ok(None),
        Err(error) => Err(error),
    }
}
