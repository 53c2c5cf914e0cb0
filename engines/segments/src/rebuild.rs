//! Rebuilds a disk's index from its segments while the disk stays online.
//!
//! Owns: resolving a key's records, where the last one wins. Concurrent writes go to a separate table and are
//! applied last.
//! Knows nothing of: scheduling and retries.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Mutex;

use env::disk::Cause;
use kv::Batch;
use proto::block::ShardKey;
use types::{Error, Result};

use crate::engine::Engine;
use crate::index::{Entry, Gap, IndexChange, Loss, Mode, ShardState, Tables, Totals, Usage, tables};
use crate::limits::REBUILD_RUN_COUNT;
use crate::record::{Header, Replaced};
use crate::records;
use crate::segment::walk::{Bad, Step};
use crate::segment::{self, SEGMENT_HEADER_SIZE};
use crate::shared::Shared;

/// Rebuilds a lost or incomplete index. A no-op for a good one.
pub(crate) fn restore(shared: &Shared, engine: &Mutex<Engine>) -> Result<()> {
    let lock = || engine.lock().expect("a panicking job poisoned the disk's engine");
    if shared.index.mode() == Mode::Lost {
        lock().begin_rebuild()?;
    }
    let (tables, Mode::Rebuilding { before }) = shared.index.view() else { return Ok(()) };
    let rebuilt = rebuild(shared, &tables, before).and_then(|totals| lock().adopt(totals));
    // A partial index is unusable.
    rebuilt.inspect_err(|_| shared.index.set_mode(Mode::Lost))
}

/// Indexes all segments before the given one and returns the live totals.
pub(crate) fn rebuild(shared: &Shared, tables: &Tables, before: u32) -> Result<Totals> {
    let numbers = segment::list(&*shared.disk, &shared.root)?;
    let mut rebuild = Rebuild { shared, tables, run: Vec::new(), outdated: Vec::new(), has_lost: false };
    let mut ends = BTreeMap::new();
    for number in numbers.into_iter().filter(|number| *number < before) {
        ends.insert(number, rebuild.segment(number)?);
    }
    rebuild.end_run()?;
    let (totals, mut live) = tables.count_live()?;
    let usage = |(number, end)| {
        let end = u32::try_from(end).unwrap_or(u32::MAX);
        (number, Some(Usage { end, ..live.remove(&number).unwrap_or(Usage::EMPTY) }))
    };
    tables.set_segments(ends.into_iter().map(usage))?;
    Ok(totals)
}

struct Rebuild<'a> {
    shared: &'a Shared,
    tables: &'a Tables,
    /// Record states since the last flush, in order.
    run: Vec<(ShardKey, ShardState)>,
    /// Compaction tombstones since the last flush.
    outdated: Vec<(ShardKey, Replaced)>,
    /// A loss has been seen, so rows in the lost table may need deleting.
    has_lost: bool,
}

impl Rebuild<'_> {
    /// Returns where the records of the segment end.
    fn segment(&mut self, number: u32) -> Result<u64> {
        let file = match self.shared.files.get(number) {
            Err(error) if Cause::of(&error) == Cause::Medium => {
                self.report_bad(number, 0, u64::MAX, "it cannot be opened")?;
                self.tables.record_gap(Gap { segment: number, start: SEGMENT_HEADER_SIZE, end: u64::MAX })?;
                return Ok(SEGMENT_HEADER_SIZE + 1); // Assume that it is not empty.
            }
            opened => opened?,
        };
        // A killed process's writes may exist only in the page cache, and the index must not outlive them.
        if !self.shared.is_read_only()
            && let Err(error) = file.sync_data()
        {
            self.shared.fail("a sync failed", &error.into());
        }
        let shared = self.shared;
        let visited = records::visit(shared, number, &*file, SEGMENT_HEADER_SIZE, &mut |step| {
            match step {
                Step::Record(header) => self.record(number, &header)?,
                Step::Bad(bad) => self.bad(number, &bad)?,
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(visited.end.max(SEGMENT_HEADER_SIZE))
    }

    fn record(&mut self, number: u32, header: &Header) -> Result<()> {
        self.note(header, ShardState::of(header, number))
    }

    /// Notes the state that a record implies, if it does so alone.
    fn note(&mut self, header: &Header, state: Option<ShardState>) -> Result<()> {
        match state {
            Some(known) => {
                self.has_lost |= matches!(known, ShardState::Lost(_));
                self.run.push((header.key, known));
            }
            None => self.outdated.push((header.key, header.replaces)),
        }
        if self.run.len() + self.outdated.len() >= REBUILD_RUN_COUNT { self.end_run() } else { Ok(()) }
    }

    /// Without the index, a torn tail cannot be told from acknowledged data, so it is kept and counted as
    /// damage.
    fn bad(&mut self, number: u32, bad: &Bad) -> Result<()> {
        self.report_bad(number, bad.offset, bad.size, bad.flaw)?;
        match bad.header {
            Some(header) if self.has_copy(&header)? => Ok(()),
            Some(header) => match Entry::of(&header, number) {
                Some(entry) => self.note(&header, Some(ShardState::Lost(Loss::keeping(entry)))),
                // A tombstone needs only its header.
                None => self.record(number, &header),
            },
            None => {
                self.tables.record_gap(Gap { segment: number, start: bad.offset, end: bad.offset + bad.size })
            }
        }
    }

    /// Whether an earlier copy of this record's payload still exists.
    fn has_copy(&self, header: &Header) -> Result<bool> {
        let before = self.run.iter().rev().find(|(key, _)| *key == header.key);
        let known = match before {
            Some((_, known)) => *known,
            None => self.tables.known(&header.key)?,
        };
        Ok(matches!(known, ShardState::Stored(entry) if entry.is_copy(header)))
    }

    fn report_bad(&mut self, number: u32, offset: u64, size: u64, flaw: &str) -> Result<()> {
        self.shared.report_damage(number, offset, size, flaw);
        self.tables.record_damage(number, offset, size)
    }

    /// Flushes the run, then applies its compaction tombstones, which can refer only to earlier records.
    fn end_run(&mut self) -> Result<()> {
        self.write_run()?;
        for (key, replaced) in std::mem::take(&mut self.outdated) {
            if self.tables.known(&key)?.is_replaced(replaced) {
                self.run.push((key, ShardState::Absent));
            }
        }
        self.write_run()
    }

    /// Writes the run over earlier ones: lost rows first, then stored rows.
    fn write_run(&mut self) -> Result<()> {
        // A stable sort keeps each key's last record last.
        self.run.sort_by_key(|(key, _)| *key);
        let mut batch = Batch::new();
        if self.has_lost {
            self.last_of_each().for_each(|(key, known)| tables::lost_row(&mut batch, key, known));
        }
        self.last_of_each().for_each(|(key, known)| tables::shard_row(&mut batch, key, known));
        self.run.clear();
        self.tables.ingest(batch)
    }

    fn last_of_each(&self) -> impl Iterator<Item = &(ShardKey, ShardState)> {
        let rows = self.run.iter().enumerate();
        let is_last = |index: usize, key| self.run.get(index + 1).is_none_or(|(next, _)| next != key);
        rows.filter(move |(index, (key, _))| is_last(*index, key)).map(|(_, row)| row)
    }
}

impl Engine {
    /// Discards the index. New records go to a new segment and a separate table.
    pub(crate) fn begin_rebuild(&mut self) -> Result<()> {
        let mut before = u32::MAX;
        if !self.shared.is_read_only() {
            // Reuse the segment if nothing in it was acknowledged.
            self.active.undo()?;
            if self.active.end > SEGMENT_HEADER_SIZE {
                self.active.roll(&self.shared)?;
            }
            before = self.active.number;
        }
        let Shared { index, disk, root, .. } = &*self.shared;
        tracing::warn!("disk {}: the index is lost; rebuilding it from the segments", root.display());
        index.replace(&**disk, before)
    }

    /// Activates a rebuilt index, merging in the concurrent changes.
    pub(crate) fn adopt(&mut self, totals: Totals) -> Result<()> {
        let shared = self.shared.clone();
        let (tables, Mode::Rebuilding { .. }) = shared.index.view() else {
            return Err(Error::unavailable("the index was lost again while it was rebuilt"));
        };
        let garbage = tables.segments()?.values().map(Usage::garbage).sum();
        let (mut totals, mut damage) = (Totals { garbage, ..totals }, tables.damage()?);
        let uuid = shared.superblock().uuid;
        let mut after = None;
        loop {
            let page = tables.all_fresh(after, REBUILD_PAGE_COUNT)?;
            let Some((last, _)) = page.last() else { break };
            after = Some(*last);
            let mut change = IndexChange::new(tables.clone(), false, totals, damage);
            for (key, known) in page {
                change.set(key, known)?;
            }
            (totals, damage) = change.commit(uuid, None)?;
        }
        let mut change = IndexChange::new(tables.clone(), false, totals, damage);
        change.forget_fresh();
        // Data on a failed disk may not be durable, so the next start must rescan.
        let complete = (!shared.is_read_only()).then_some((self.active.number, self.active.end));
        let (totals, damage) = change.commit(uuid, complete)?;
        // The index is valid only from here on; a missing one now means that it was lost.
        tables.flush()?;
        let mut status = shared.status();
        (status.totals, status.damage) = (totals, damage);
        drop(status);
        shared.index.set_mode(Mode::Ready);
        tracing::info!("disk {}: the index is complete, {} records", shared.root.display(), totals.records);
        Ok(())
    }
}

/// Number of rows moved from one table to another at a time.
pub(crate) const REBUILD_PAGE_COUNT: usize = 4096;
