//! Atomic batches of index changes.
//!
//! Owns: keeping totals and per-segment usage up to date. Knows nothing of: segment contents.

use std::collections::BTreeMap;

use kv::{Batch, Durability};
use proto::block::ShardKey;
use types::{DiskUuid, Result};

use super::index_unavailable;
use super::row::{
    Checkpoint, Entry, Gap, Loss, ShardState, Totals, Usage, damaged, fresh_bytes, key_bytes, loss_bytes,
};
use super::tables::{CHECKPOINT, Damage, FRESH, LOST, SHARDS, Tables, extent_key, gap_key, segment_key};
use crate::segment::SEGMENT_HEADER_SIZE;

/// A batch that reads its own writes.
pub(crate) struct IndexChange {
    tables: Tables,
    is_fresh: bool,
    batch: Batch,
    pending: BTreeMap<ShardKey, ShardState>,
    segments: BTreeMap<u32, UsageChange>,
    pub(crate) totals: Totals,
    pub(crate) damage: Damage,
}

/// A segment's usage; absent if its file is not needed.
struct UsageChange {
    before: Option<Usage>,
    now: Option<Usage>,
}

impl IndexChange {
    /// Starts a batch on top of these totals. During a rebuild, it writes to a separate table.
    pub(crate) fn new(tables: Tables, is_fresh: bool, totals: Totals, damage: Damage) -> Self {
        let (pending, segments) = (BTreeMap::new(), BTreeMap::new());
        Self { tables, is_fresh, batch: Batch::new(), pending, segments, totals, damage }
    }

    /// Remembers the answer, since a shard is looked up before it is changed, and again to change it.
    pub(crate) fn known(&mut self, key: &ShardKey) -> Result<ShardState> {
        if let Some(known) = self.pending.get(key) {
            return Ok(*known);
        }
        self.look_up(key).inspect(|known| _ = self.pending.insert(*key, *known))
    }

    fn look_up(&self, key: &ShardKey) -> Result<ShardState> {
        if self.is_fresh {
            return self.tables.fresh(key);
        }
        if let Some(entry) = self.tables.entry(key)? {
            return Ok(ShardState::Stored(entry));
        }
        // Skip the per-key lookup on a disk without losses.
        if self.damage.lost == 0 {
            return Ok(ShardState::Absent);
        }
        Ok(self.tables.loss(key)?.map_or(ShardState::Absent, ShardState::Lost))
    }

    /// Number of changes.
    pub(crate) fn len(&self) -> usize {
        self.batch.len() + self.segments.len()
    }

    pub(crate) fn put(&mut self, key: ShardKey, entry: Entry) -> Result<()> {
        self.set(key, ShardState::Stored(entry))
    }

    pub(crate) fn delete(&mut self, key: ShardKey) -> Result<()> {
        self.set(key, ShardState::Absent)
    }

    /// Marks a shard lost because its record is damaged.
    pub(crate) fn lose(&mut self, key: ShardKey, loss: Loss) -> Result<()> {
        self.set(key, ShardState::Lost(loss))
    }

    pub(crate) fn set(&mut self, key: ShardKey, known: ShardState) -> Result<()> {
        if self.is_fresh {
            self.batch.put(&key_bytes(FRESH, &key), &fresh_bytes(&known));
            self.pending.insert(key, known);
            return Ok(());
        }
        let before = self.known(&key)?;
        self.count(&before, false)?;
        match before {
            ShardState::Stored(old) => self.uncount(&key, &old),
            ShardState::Lost(_) => {
                assert!(self.damage.lost > 0, "a recovered shard was counted as lost");
                self.batch.delete(&key_bytes(LOST, &key));
                self.damage.lost -= 1;
            }
            ShardState::Absent | ShardState::Unknown => {}
        }
        match &known {
            ShardState::Stored(entry) => {
                self.totals.records += 1;
                self.totals.bytes += u64::from(entry.payload_size);
                self.batch.put(&key_bytes(SHARDS, &key), &entry.to_bytes());
            }
            ShardState::Lost(loss) => {
                self.damage.lost += 1;
                self.batch.put(&key_bytes(LOST, &key), &loss_bytes(loss));
            }
            ShardState::Absent | ShardState::Unknown => {}
        }
        self.count(&known, true)?;
        self.pending.insert(key, known);
        Ok(())
    }

    fn uncount(&mut self, key: &ShardKey, old: &Entry) {
        let Totals { records, bytes, .. } = self.totals;
        assert!(
            records > 0 && bytes >= old.payload_size.into(),
            "a removed record must have been counted: {old:?}"
        );
        self.totals.records -= 1;
        self.totals.bytes -= u64::from(old.payload_size);
        self.batch.delete(&key_bytes(SHARDS, key));
    }

    /// Counts the record behind an entry as live or dead.
    fn count(&mut self, known: &ShardState, is_needed: bool) -> Result<()> {
        let Some((segment, size)) = known.location() else { return Ok(()) };
        let usage_change = self.segment(segment)?;
        match (&mut usage_change.now, is_needed) {
            (Some(usage), _) => usage.count(size, is_needed),
            (now, true) => now.insert(Usage::EMPTY).count(size, true),
            // The file is gone, and its contents were lost.
            (None, false) => Ok(()),
        }
    }

    fn segment(&mut self, number: u32) -> Result<&mut UsageChange> {
        use std::collections::btree_map::Entry;
        Ok(match self.segments.entry(number) {
            Entry::Occupied(found) => found.into_mut(),
            Entry::Vacant(new) => {
                let before = self.tables.usage(number)?;
                new.insert(UsageChange { before, now: before })
            }
        })
    }

    /// Extends a segment's end offset.
    pub(crate) fn extend(&mut self, segment: u32, end: u64) -> Result<()> {
        let end = u32::try_from(end).map_err(|_| damaged())?;
        let usage = self.segment(segment)?.now.get_or_insert(Usage::EMPTY);
        usage.end = usage.end.max(end);
        Ok(())
    }

    /// Marks a segment dead from `start` on. If that is all of it, its file may be deleted without counting
    /// as missing.
    pub(crate) fn retire(&mut self, segment: u32, start: u64) -> Result<()> {
        if self.is_fresh {
            return Err(index_unavailable());
        }
        let Some(usage) = &mut self.segment(segment)?.now else { return Ok(()) };
        if start > SEGMENT_HEADER_SIZE {
            usage.end = u32::try_from(start).map_or(usage.end, |start| usage.end.min(start));
        } else if usage.records == 0 {
            *usage = Usage::RETIRED;
        }
        Ok(())
    }

    /// Drops a segment whose file is gone.
    pub(crate) fn forget_segment(&mut self, segment: u32) -> Result<()> {
        self.segment(segment)?.now = None;
        Ok(())
    }

    pub(crate) fn quarantine(&mut self, segment: u32, offset: u64, size: u64) {
        self.batch.put(&extent_key(segment, offset), &size.to_le_bytes());
        self.damage.quarantined += 1;
    }

    pub(crate) fn open_gap(&mut self, gap: Gap) {
        self.batch.put(&gap_key(gap), &gap.end.to_le_bytes());
    }

    pub(crate) fn has_gap(&self, gap: Gap) -> Result<bool> {
        Ok(self.tables.kv.get(&gap_key(gap))?.is_some())
    }

    pub(crate) fn close_gap(&mut self, gap: Gap) {
        self.batch.delete(&gap_key(gap));
    }

    /// Clears the rebuild's side table after it has been merged.
    pub(crate) fn forget_fresh(&mut self) {
        self.batch.delete_range(&[FRESH], &kv::prefix_end(&[FRESH]));
    }

    /// Publishes the changes and the checkpoint. The caller must have synced all bytes before it: an entry
    /// must never point at data that a power cut can lose (I-ACK).
    pub(crate) fn commit(mut self, uuid: DiskUuid, complete: Option<(u32, u64)>) -> Result<(Totals, Damage)> {
        if let Some((segment, end)) = complete {
            self.extend(segment, end)?;
        }
        self.write_segments()?;
        if !self.is_fresh {
            let position = match complete {
                Some(position) => Some(position),
                // The checkpoint's totals must match the rows even if its position does not move.
                None => self.tables.checkpoint(uuid)?.map(|found| (found.segment, found.offset)),
            };
            if let Some((segment, offset)) = position {
                let checkpoint = Checkpoint { uuid, segment, offset, totals: self.totals };
                self.batch.put(CHECKPOINT, &checkpoint.to_bytes());
            }
        }
        self.tables.kv.write(self.batch, Durability::Buffered)?;
        Ok((self.totals, self.damage))
    }

    fn write_segments(&mut self) -> Result<()> {
        let garbage = |usage: Option<Usage>| usage.map_or(0, |usage| usage.garbage());
        for (number, UsageChange { before, now }) in std::mem::take(&mut self.segments) {
            if !self.is_fresh {
                let total = (self.totals.garbage + garbage(now)).checked_sub(garbage(before));
                self.totals.garbage = total.ok_or_else(damaged)?;
            }
            match now {
                Some(usage) if before != now => self.batch.put(&segment_key(number), &usage.to_bytes()),
                None if before.is_some() => self.batch.delete(&segment_key(number)),
                _ => {}
            }
        }
        Ok(())
    }
}
