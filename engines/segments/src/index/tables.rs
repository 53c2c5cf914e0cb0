//! Read access to the tables of one index.
//!
//! Owns: reading them. Knows nothing of: whether they are complete.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;

use kv::{Batch, Durability, Kv, Order};
use proto::block::{ShardKey, ShardMeta};
use types::{ChunkId, ChunkKey, DiskUuid, Generation, Result};

use super::row::{
    Checkpoint, Entry, Gap, Loss, ShardState, Totals, Usage, damaged, key_bytes, loss_bytes, parse_fresh,
    parse_key, parse_loss, parse_scrub, scrub_bytes,
};
use crate::progress::ScrubProgress;
use crate::rebuild::REBUILD_PAGE_COUNT;

pub(super) const SHARDS: u8 = b's';
pub(super) const QUARANTINE: u8 = b'q';
pub(super) const LOST: u8 = b'l';
pub(super) const FRESH: u8 = b'f';
const SEGMENTS: u8 = b'g';
const GAPS: u8 = b'u';
pub(super) const CHECKPOINT: &[u8] = b"c";
const SEALED: &[u8] = b"b";
const SCRUB: &[u8] = b"k";
const TRUSTED: &[u8] = b"t";
const ALL: (ChunkId, ChunkId) = (ChunkId([0; 32]), ChunkId([0xff; 32]));

/// A disk's corruption counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Damage {
    /// Total number of extents ever found damaged.
    pub(crate) quarantined: u64,
    /// Lost shards that have not been rewritten.
    pub(crate) lost: u64,
}

/// Clones share state.
#[derive(Clone, Debug)]
pub(crate) struct Tables {
    pub(super) kv: Arc<dyn Kv>,
}

impl Tables {
    pub(crate) fn new(kv: Arc<dyn Kv>) -> Self {
        Self { kv }
    }

    /// See [`Kv::set_ballast`].
    pub(crate) fn set_ballast(&self, size: u64) {
        self.kv.set_ballast(size);
    }

    /// The same tables, for lookups that fail where they would need the disk.
    pub(crate) fn in_memory(&self) -> Option<Self> {
        self.kv.in_memory().map(Self::new)
    }

    pub(crate) fn is_same(&self, other: &Tables) -> bool {
        Arc::ptr_eq(&self.kv, &other.kv)
    }

    pub(crate) fn entry(&self, key: &ShardKey) -> Result<Option<Entry>> {
        self.get(SHARDS, key, Entry::parse)
    }

    /// Looks up a shard in complete tables.
    pub(crate) fn known(&self, key: &ShardKey) -> Result<ShardState> {
        match self.entry(key)? {
            Some(entry) => Ok(ShardState::Stored(entry)),
            None => Ok(self.loss(key)?.map_or(ShardState::Absent, ShardState::Lost)),
        }
    }

    /// Looks up a shard that changed during the rebuild.
    pub(crate) fn fresh(&self, key: &ShardKey) -> Result<ShardState> {
        Ok(self.get(FRESH, key, parse_fresh)?.unwrap_or(ShardState::Unknown))
    }

    /// Up to `limit` shards that changed during the rebuild, in order, after `after`.
    pub(crate) fn all_fresh(
        &self,
        after: Option<ShardKey>,
        limit: usize,
    ) -> Result<Vec<(ShardKey, ShardState)>> {
        self.list_in(FRESH, (ALL, after, limit), |_| true, parse_fresh)
    }

    /// Looks up a lost shard that has not been rewritten.
    pub(crate) fn loss(&self, key: &ShardKey) -> Result<Option<Loss>> {
        self.get(LOST, key, parse_loss)
    }

    fn get<T>(&self, table: u8, key: &ShardKey, parse: fn(&[u8]) -> Result<T>) -> Result<Option<T>> {
        self.kv.get(&key_bytes(table, key))?.map(|value| parse(&value)).transpose()
    }

    /// The entry of the newest generation that matches, in any slot unless one is given.
    pub(crate) fn newest(
        &self,
        chunk: ChunkKey,
        slot: Option<u8>,
        generation: Option<Generation>,
    ) -> Result<Option<(ShardKey, Entry)>> {
        self.newest_in(SHARDS, (chunk, slot, generation), Entry::parse)
    }

    /// The newest matching lost shard.
    pub(crate) fn newest_lost(
        &self,
        chunk: ChunkKey,
        slot: Option<u8>,
        generation: Option<Generation>,
    ) -> Result<Option<(ShardKey, Loss)>> {
        self.newest_in(LOST, (chunk, slot, generation), parse_loss)
    }

    fn newest_in<T>(
        &self,
        table: u8,
        (chunk, slot, generation): (ChunkKey, Option<u8>, Option<Generation>),
        parse: fn(&[u8]) -> Result<T>,
    ) -> Result<Option<(ShardKey, T)>> {
        if let (Some(slot), Some(generation)) = (slot, generation) {
            let key = ShardKey { chunk, generation, slot };
            return Ok(self.get(table, &key, parse)?.map(|row| (key, row)));
        }
        let is_match = |key: &ShardKey| {
            slot.is_none_or(|slot| key.slot == slot)
                && generation.is_none_or(|generation| key.generation == generation)
        };
        let mut found = Ok(None);
        let prefix = [&[table], &chunk.to_bytes()[..]].concat();
        self.kv.scan(&prefix, &kv::prefix_end(&prefix), Order::Backward, &mut |key, value| {
            match parse_key(key) {
                Ok(key) if !is_match(&key) => return ControlFlow::Continue(()),
                Ok(key) => found = parse(value).map(|row| Some((key, row))),
                Err(error) => found = Err(error),
            }
            ControlFlow::Break(())
        })?;
        found
    }

    /// Up to `limit` entries of the chunks from `first` to `last`, in order, after `after`.
    pub(crate) fn list(
        &self,
        range: (ChunkId, ChunkId),
        after: Option<ShardKey>,
        limit: usize,
    ) -> Result<Vec<(ShardKey, Entry)>> {
        self.list_in(SHARDS, (range, after, limit), |_| true, Entry::parse)
    }

    /// Up to `limit` entries that satisfy `is_match`, in order, after `after`. A full scan, so use it rarely.
    pub(crate) fn find(
        &self,
        is_match: &dyn Fn(&Entry) -> bool,
        after: Option<ShardKey>,
        limit: usize,
    ) -> Result<Vec<(ShardKey, Entry)>> {
        self.list_in(SHARDS, (ALL, after, limit), is_match, Entry::parse)
    }

    /// Up to `limit` lost shards that have not been rewritten, in order, after `after`.
    pub(crate) fn lost(&self, after: Option<ShardKey>, limit: usize) -> Result<Vec<(ShardKey, ShardMeta)>> {
        let losses = self.list_in(LOST, (ALL, after, limit), |_| true, parse_loss)?;
        Ok(losses.into_iter().map(|(key, loss)| (key, loss.meta)).collect())
    }

    /// Up to `limit` lost shards recorded in this segment, in order.
    pub(crate) fn lost_in(&self, segment: u32, limit: usize) -> Result<Vec<(ShardKey, Loss)>> {
        self.list_in(LOST, (ALL, None, limit), |loss: &Loss| loss.segment == segment, parse_loss)
    }

    fn list_in<T>(
        &self,
        table: u8,
        ((first, last), after, limit): ((ChunkId, ChunkId), Option<ShardKey>, usize),
        is_match: impl Fn(&T) -> bool,
        parse: fn(&[u8]) -> Result<T>,
    ) -> Result<Vec<(ShardKey, T)>> {
        let mut start = [&[table], &first.0[..]].concat();
        if let Some(after) = after {
            // The next key in byte order.
            start = start.max([&key_bytes(table, &after)[..], &[0]].concat());
        }
        let end = kv::prefix_end(&[&[table], &last.0[..]].concat());
        let mut found = Ok(Vec::new());
        self.kv.scan(&start, &end, Order::Forward, &mut |key, value| {
            let Ok(list) = &mut found else { return ControlFlow::Break(()) };
            if list.len() == limit {
                return ControlFlow::Break(());
            }
            match parse_key(key).and_then(|key| Ok((key, parse(value)?))) {
                Ok((_, row)) if !is_match(&row) => {}
                Ok(pair) => {
                    let last = list.last().map(|(key, _)| *key).or(after);
                    assert!(last < Some(pair.0), "a listing is in order, each shard once");
                    list.push(pair);
                }
                Err(error) => found = Err(error),
            }
            ControlFlow::Continue(())
        })?;
        found
    }

    /// `None` if the checkpoint is missing or belongs to another disk or version; the index must then be
    /// rebuilt.
    pub(crate) fn checkpoint(&self, uuid: DiskUuid) -> Result<Option<Checkpoint>> {
        let value = self.kv.get(CHECKPOINT)?;
        Ok(value.and_then(|value| Checkpoint::parse(&value)).filter(|checkpoint| checkpoint.uuid == uuid))
    }

    /// True when this extent is known to be damaged.
    pub(crate) fn is_quarantined(&self, segment: u32, offset: u64) -> Result<bool> {
        Ok(self.kv.get(&extent_key(segment, offset))?.is_some())
    }

    /// The stretches whose records are unknown.
    pub(crate) fn gaps(&self) -> Result<Vec<Gap>> {
        let mut gaps = Vec::new();
        self.each(GAPS, |key, value| Gap::parse(key, value).map(|gap| gaps.push(gap)))?;
        Ok(gaps)
    }

    /// Records a gap found during a rebuild.
    pub(crate) fn record_gap(&self, gap: Gap) -> Result<()> {
        let mut batch = Batch::new();
        batch.put(&gap_key(gap), &gap.end.to_le_bytes());
        self.kv.write(batch, Durability::Buffered)
    }

    pub(crate) fn forget_gaps(&self) -> Result<()> {
        let mut batch = Batch::new();
        batch.delete_range(&[GAPS], &kv::prefix_end(&[GAPS]));
        self.kv.write(batch, Durability::Buffered)
    }

    /// The segments with bytes that could not be read and may be needed. Compaction must leave them alone.
    pub(crate) fn pinned(&self) -> Result<BTreeSet<u32>> {
        let mut pinned = BTreeSet::from_iter(self.gaps()?.into_iter().map(|gap| gap.segment));
        self.each(LOST, |_, value| {
            pinned.extend(parse_loss(value)?.kept.map(|entry| entry.segment));
            Ok(())
        })?;
        Ok(pinned)
    }

    /// The corruption counts.
    pub(crate) fn damage(&self) -> Result<Damage> {
        Ok(Damage { quarantined: self.count(QUARANTINE)?, lost: self.count(LOST)? })
    }

    fn count(&self, table: u8) -> Result<u64> {
        let mut count = 0;
        self.kv.scan(&[table], &kv::prefix_end(&[table]), Order::Forward, &mut |_, _| {
            count += 1;
            ControlFlow::Continue(())
        })?;
        Ok(count)
    }

    /// Deletes all rows.
    pub(crate) fn clear(&self) -> Result<()> {
        let mut batch = Batch::new();
        let single = [SEALED, CHECKPOINT, SCRUB, TRUSTED].map(|key| key[0]);
        for prefix in [FRESH, SEGMENTS, LOST, QUARANTINE, SHARDS, GAPS].into_iter().chain(single) {
            batch.delete_range(&[prefix], &kv::prefix_end(&[prefix]));
        }
        self.kv.write(batch, Durability::Buffered)
    }

    /// Replaces the rows of other tables by these. The checkpoint comes last, so an unfinished copy is rebuilt.
    pub(crate) fn copy_to(&self, target: &Tables) -> Result<()> {
        target.clear()?;
        let mut next = Some(Vec::new());
        while let Some(from) = next.take() {
            let (mut batch, mut count) = (Batch::new(), 0);
            self.kv.scan(&from, &[], Order::Forward, &mut |key, value| {
                if count == REBUILD_PAGE_COUNT {
                    next = Some(key.to_vec());
                    return ControlFlow::Break(());
                }
                if key != CHECKPOINT {
                    batch.put(key, value);
                }
                count += 1;
                ControlFlow::Continue(())
            })?;
            target.kv.write(batch, Durability::Buffered)?;
        }
        let mut batch = Batch::new();
        self.kv.get(CHECKPOINT)?.inspect(|checkpoint| batch.put(CHECKPOINT, checkpoint));
        target.kv.write(batch, Durability::Buffered)?;
        target.flush()
    }

    /// The next open rebuilds the index.
    pub(crate) fn forget_checkpoint(&self) -> Result<()> {
        let mut batch = Batch::new();
        batch.delete(CHECKPOINT);
        self.kv.write(batch, Durability::Buffered)
    }

    /// Visits all rows of a table.
    fn each(&self, table: u8, mut row: impl FnMut(&[u8], &[u8]) -> Result<()>) -> Result<()> {
        let mut result = Ok(());
        self.kv.scan(&[table], &kv::prefix_end(&[table]), Order::Forward, &mut |key, value| {
            result = row(key, value);
            if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        result
    }

    /// Counts live records, including loss markers, in total and per segment. A full scan.
    pub(crate) fn count_live(&self) -> Result<(Totals, BTreeMap<u32, Usage>)> {
        let (mut totals, mut segments) = (Totals::default(), BTreeMap::new());
        let mut count = |known: ShardState| match known.location() {
            Some((segment, size)) => segments.entry(segment).or_insert(Usage::EMPTY).count(size, true),
            None => Ok(()),
        };
        self.each(SHARDS, |_, value| {
            let entry = Entry::parse(value)?;
            totals.records += 1;
            totals.bytes += u64::from(entry.payload_size);
            count(ShardState::Stored(entry))
        })?;
        self.each(LOST, |_, value| count(ShardState::Lost(parse_loss(value)?)))?;
        Ok((totals, segments))
    }

    /// A segment's usage; `None` if its file is not expected.
    pub(crate) fn usage(&self, segment: u32) -> Result<Option<Usage>> {
        self.kv.get(&segment_key(segment))?.map(|value| Usage::parse(&value)).transpose()
    }

    /// The usage of all expected segments.
    pub(crate) fn segments(&self) -> Result<BTreeMap<u32, Usage>> {
        let mut segments = BTreeMap::new();
        self.each(SEGMENTS, |key, value| {
            let number = key[1..].try_into().map_err(|_| damaged())?;
            segments.insert(u32::from_be_bytes(number), Usage::parse(value)?);
            Ok(())
        })?;
        Ok(segments)
    }

    /// Sets the usage of inactive segments. `None` means that the file is gone and not expected.
    pub(crate) fn set_segments(
        &self,
        segments: impl IntoIterator<Item = (u32, Option<Usage>)>,
    ) -> Result<()> {
        let mut batch = Batch::new();
        for (number, usage) in segments {
            match usage {
                Some(usage) => batch.put(&segment_key(number), &usage.to_bytes()),
                None => batch.delete(&segment_key(number)),
            }
        }
        self.kv.write(batch, Durability::Buffered)
    }

    /// Bulk-loads sorted, unique rows of several tables.
    pub(crate) fn ingest(&self, batch: Batch) -> Result<()> {
        self.kv.ingest(batch)
    }

    /// Records corruption found during a rebuild.
    pub(crate) fn record_damage(&self, segment: u32, offset: u64, size: u64) -> Result<()> {
        let mut batch = Batch::new();
        batch.put(&extent_key(segment, offset), &size.to_le_bytes());
        self.kv.write(batch, Durability::Buffered)
    }

    /// All segments before this one have footers, except those that cannot be sealed.
    pub(crate) fn sealed_before(&self) -> Result<u32> {
        let value = self.kv.get(SEALED)?;
        Ok(value.and_then(|value| value[..].try_into().ok()).map_or(0, u32::from_le_bytes))
    }

    pub(crate) fn set_sealed_before(&self, segment: u32) -> Result<()> {
        let mut batch = Batch::new();
        batch.put(SEALED, &segment.to_le_bytes());
        self.kv.write(batch, Durability::Buffered)
    }

    /// Scrub progress; the start if unknown.
    pub(crate) fn scrub_progress(&self) -> Result<ScrubProgress> {
        Ok(self.kv.get(SCRUB)?.and_then(|value| parse_scrub(&value)).unwrap_or_default())
    }

    pub(crate) fn set_scrub_progress(&self, progress: &ScrubProgress) -> Result<()> {
        let mut batch = Batch::new();
        batch.put(SCRUB, &scrub_bytes(progress));
        self.kv.write(batch, Durability::Buffered)
    }

    /// Whether the disk has been fully reconciled since these tables were created.
    pub(crate) fn is_trusted(&self) -> Result<bool> {
        Ok(self.kv.get(TRUSTED)?.is_some())
    }

    pub(crate) fn trust(&self) -> Result<()> {
        let mut batch = Batch::new();
        batch.put(TRUSTED, &[]);
        self.kv.write(batch, Durability::Buffered)
    }

    pub(crate) fn distrust(&self) -> Result<()> {
        let mut batch = Batch::new();
        batch.delete(TRUSTED);
        self.kv.write(batch, Durability::Buffered)
    }

    /// Makes all changes durable.
    pub(crate) fn flush(&self) -> Result<()> {
        self.kv.flush()
    }
}

pub(super) fn segment_key(segment: u32) -> Vec<u8> {
    [&[SEGMENTS], &segment.to_be_bytes()[..]].concat()
}

pub(super) fn gap_key(gap: Gap) -> Vec<u8> {
    [&[GAPS], &gap.segment.to_be_bytes()[..], &gap.start.to_be_bytes()].concat()
}

pub(super) fn extent_key(segment: u32, offset: u64) -> Vec<u8> {
    let offset = u32::try_from(offset).expect("a segment is shorter than 4 GiB");
    [&[QUARANTINE], &segment.to_be_bytes()[..], &offset.to_be_bytes()].concat()
}

/// Writes or deletes a shard's row in the lost table.
pub(crate) fn lost_row(batch: &mut Batch, key: &ShardKey, known: &ShardState) {
    match known {
        ShardState::Lost(loss) => batch.put(&key_bytes(LOST, key), &loss_bytes(loss)),
        _ => batch.delete(&key_bytes(LOST, key)),
    }
}

/// Writes or deletes a shard's row in the stored table.
pub(crate) fn shard_row(batch: &mut Batch, key: &ShardKey, known: &ShardState) {
    match known {
        ShardState::Stored(entry) => batch.put(&key_bytes(SHARDS, key), &entry.to_bytes()),
        _ => batch.delete(&key_bytes(SHARDS, key)),
    }
}
