//! A disk's write path: applies one batch of changes at a time, with one fdatasync for all of them.
//!
//! Owns: the active segment and the order of steps (append, sync, index). Called by one thread only.
//! Knows nothing of: waiters.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use env::disk::Cause;
use env::mutant::Mutant;
use env::{File, Space};
use proto::block::{ShardKey, ShardMeta};
use types::limits::{DISK_FULL_RETRY_MS, KIB, SEALED_SIZE_MAX};
use types::{Error, ErrorKind, Result};

use crate::active::Active;
use crate::change::Change;
use crate::fault::{Consequence, Fault};
use crate::gaps;
use crate::index::{Entry, IndexChange, Loss, Mode, ShardState, index_unavailable};
use crate::record::{self, ALIGNMENT, Content, Header, Replaced, Tail};
use crate::segment::SEGMENT_HEADER_SIZE;
use crate::shared::Shared;
use crate::space::{self, Purpose};

/// A batch of at least this size does not stay in the system's page cache (decision 0010).
const BULK_SIZE_MIN: u64 = 64 * KIB as u64;
/// The system caches files in pages of this size, or a multiple of it.
const PAGE_SIZE: u64 = 4 * KIB as u64;

#[derive(Debug)]
pub(crate) struct Engine {
    pub(crate) shared: Arc<Shared>,
    pub(crate) active: Active,
    /// Size at which a segment is sealed.
    pub(crate) segment_size: u64,
    /// Held until the engine is gone.
    pub(crate) _lock: Arc<dyn File>,
}

/// A batch being built: the buffers to append and their index changes.
struct Group {
    change: IndexChange,
    parts: Vec<Bytes>,
    headers: Vec<u8>,
    size: u64,
    /// Disk space before the batch is written.
    space: Space,
}

impl Engine {
    /// Applies the changes in their order; on return those that succeeded are durable and visible.
    pub(crate) fn commit(&mut self, changes: &[Change]) -> Vec<Result<()>> {
        let reason = self.shared.status().read_only.clone();
        if let Some(reason) = reason {
            return changes.iter().map(|change| self.commit_to_index(change, &reason)).collect();
        }
        self.try_commit(changes).unwrap_or_else(|fault| vec![Err(self.handle_fault(fault)); changes.len()])
    }

    fn try_commit(&mut self, changes: &[Change]) -> Result<Vec<Result<()>>, Fault> {
        if self.shared.index.mode() == Mode::Lost {
            return Err(Fault::Refused(index_unavailable()));
        }
        let space = self.prepare(changes)?;
        let shared = self.shared.clone();
        let (change, parts, headers) = (shared.change(), Vec::new(), Vec::new());
        let mut group = Group { change, parts, headers, size: 0, space };
        let mut results = Vec::with_capacity(changes.len());
        for change in changes {
            match self.plan(&mut group, change) {
                // Only the index can be corrupt here.
                Err(error) if error.kind() == ErrorKind::Corrupt => return Err(Fault::Index(error)),
                result => results.push(result),
            }
        }
        self.write(group)?;
        Ok(results)
    }

    /// Records what reads have found, even though the disk accepts no writes.
    fn commit_to_index(&self, change: &Change, reason: &str) -> Result<()> {
        if self.shared.index.mode() == Mode::Lost {
            return Err(Error::unavailable(reason));
        }
        let mut index = self.shared.change();
        match change {
            Change::Quarantine { key, entry } => quarantine(&mut index, *key, *entry)?,
            Change::Recover { key, entry } => recover(&mut index, *key, *entry)?,
            Change::Fill { gap, headers, is_whole } => gaps::fill(&mut index, *gap, headers, *is_whole)?,
            Change::Distrust { key } => {
                if let Some(loss) = distrusted(&mut index, key)? {
                    index.lose(*key, loss)?;
                }
            }
            _ => return Err(Error::unavailable(reason)),
        }
        self.shared.commit(index, None)
    }

    /// Ensures that the batch fits in the active segment, and returns the disk space.
    fn prepare(&mut self, changes: &[Change]) -> Result<Space, Fault> {
        let size: u64 = changes.iter().map(Change::size_max).sum();
        let space = self.shared.query_space().map_err(Fault::Refused)?;
        self.active.clean().map_err(Fault::Write)?;
        let has_records = self.active.end > SEGMENT_HEADER_SIZE;
        let would_overflow = self.active.end + size > self.segment_size.min(space::portion(space));
        let active = self.active.number;
        let is_requested =
            changes.iter().any(|change| matches!(change, Change::Roll { segment } if *segment == active));
        if has_records && (would_overflow || is_requested || self.active.is_suspect) {
            self.active.roll(&self.shared).map_err(Fault::Write)?;
        }
        assert!(
            self.active.end == SEGMENT_HEADER_SIZE || self.active.end + size <= self.segment_size,
            "only an oversized batch may exceed the segment size"
        );
        Ok(space)
    }

    /// Adds one change to the batch.
    fn plan(&self, group: &mut Group, change: &Change) -> Result<()> {
        match change {
            Change::Put { key, meta, payload, crc, purpose } => {
                self.plan_put(group, *key, *meta, payload, (*crc, *purpose))
            }
            Change::Delete { key } => {
                let known = group.change.known(key)?;
                if known != ShardState::Absent {
                    self.append_marker(group, *key, Content::Deleted, self.replaced(&known));
                    group.change.delete(*key)?;
                }
                Ok(())
            }
            Change::Quarantine { .. } | Change::Distrust { .. } if Mutant::LossUnnoticed.is_planted() => {
                Ok(())
            }
            Change::Quarantine { key, entry } => quarantine(&mut group.change, *key, *entry),
            Change::Recover { key, entry } => recover(&mut group.change, *key, *entry),
            Change::Fill { gap, headers, is_whole } => {
                gaps::fill(&mut group.change, *gap, headers, *is_whole)
            }
            // Also append a record, so that a rebuilt index does not consider the shard good.
            Change::Distrust { key } => match distrusted(&mut group.change, key)? {
                Some(loss) => self.lose(group, *key, loss),
                None => Ok(()),
            },
            Change::Move { key, known, payload } => self.plan_move(group, *key, known, payload),
            Change::Outdate { key, replaced } => {
                // Never write a tombstone against a live record.
                if !self.definite_state(group, key)?.is_replaced(*replaced) {
                    self.append_marker(group, *key, Content::Outdated, *replaced);
                }
                Ok(())
            }
            Change::Roll { .. } => Ok(()), // Handled before planning.
            Change::Retire { segment, start } => group.change.retire(*segment, *start),
        }
    }

    /// Looks up a shard, requiring a complete index.
    fn definite_state(&self, group: &mut Group, key: &ShardKey) -> Result<ShardState> {
        match group.change.known(key)? {
            ShardState::Unknown => Err(index_unavailable()),
            known => Ok(known),
        }
    }

    /// Location of the record that the key's next record supersedes.
    fn replaced(&self, known: &ShardState) -> Replaced {
        match (known.location(), known) {
            (Some((segment, _)), _) => Replaced::In(segment),
            (None, ShardState::Unknown) => Replaced::UpTo(self.active.number - 1),
            (None, _) => Replaced::Nothing,
        }
    }

    fn plan_move(&self, group: &mut Group, key: ShardKey, known: &ShardState, payload: &Bytes) -> Result<()> {
        let now = self.definite_state(group, &key)?;
        // The payload is good, even if another read of it has failed meanwhile.
        if now.record().map_or(now, ShardState::Stored) != *known {
            return Ok(()); // The later change has written its own record.
        }
        match known {
            ShardState::Stored(entry) => {
                let tail = record::tail(payload);
                if tail.payload_crc != entry.payload_crc {
                    return Err(Error::unavailable(
                        "a shard was damaged in memory while it was moved: try again",
                    ));
                }
                if group.size + record::record_size(payload.len()) > group.space.free {
                    return Err(self.full(group));
                }
                self.store(group, key, entry.meta, payload, tail, Replaced::In(entry.segment))
            }
            ShardState::Lost(loss) => self.lose(group, key, *loss),
            ShardState::Absent | ShardState::Unknown => Ok(()),
        }
    }

    fn plan_put(
        &self,
        group: &mut Group,
        key: ShardKey,
        meta: ShardMeta,
        payload: &Bytes,
        (crc, purpose): (Option<u32>, Purpose),
    ) -> Result<()> {
        if !(1..=SEALED_SIZE_MAX).contains(&payload.len()) {
            return Err(Error::invalid(format!(
                "a shard of {} bytes; 1 to {SEALED_SIZE_MAX} are allowed",
                payload.len()
            )));
        }
        meta.check(key.slot)?;
        let tail = record::tail(payload);
        if crc.is_some_and(|crc| crc != tail.payload_crc) {
            return Err(Error::unavailable("a shard was damaged in transit: send it again"));
        }
        let known = group.change.known(&key)?;
        if let ShardState::Stored(old) = known {
            let same = old.meta == meta
                && old.payload_size as usize == payload.len()
                && old.payload_crc == tail.payload_crc;
            return match same {
                true => Ok(()),
                false => Err(Error::conflict(format!(
                    "slot {} of chunk {} generation {} is already stored with other bytes; put a new generation",
                    key.slot, key.chunk, key.generation
                ))),
            };
        }
        let size = group.size + record::record_size(payload.len());
        if !space::has_space(group.space, size, purpose) {
            return Err(self.full(group));
        }
        if !self.shared.status().index_has_space(purpose) {
            let root = self.shared.root.display();
            let what =
                format!("the data directory with the index of disk {root} is full; free some space there");
            return Err(Error::busy(what, DISK_FULL_RETRY_MS));
        }
        self.store(group, key, meta, payload, tail, self.replaced(&known))
    }

    fn full(&self, group: &Group) -> Error {
        let (root, Space { free, total }) = (self.shared.root.display(), group.space);
        let what = format!("disk {root} is full, {free} of {total} bytes are free; add a disk");
        Error::busy(what, DISK_FULL_RETRY_MS)
    }

    fn store(
        &self,
        group: &mut Group,
        key: ShardKey,
        meta: ShardMeta,
        payload: &Bytes,
        tail: Tail,
        replaces: Replaced,
    ) -> Result<()> {
        let header = self.append(group, key, Content::Shard(meta), payload, tail, replaces);
        let entry = Entry::of(&header, self.active.number).expect("a record of a shard");
        group.change.put(key, entry)
    }

    /// Records a lost shard. The loss names the segment with its record or previous tombstone.
    fn lose(&self, group: &mut Group, key: ShardKey, Loss { meta, segment, .. }: Loss) -> Result<()> {
        self.append_marker(group, key, Content::Lost(meta), Replaced::In(segment));
        group.change.lose(key, Loss::certain(meta, self.active.number))
    }

    /// Appends a record without a payload.
    fn append_marker(&self, group: &mut Group, key: ShardKey, content: Content, replaces: Replaced) {
        self.append(group, key, content, &Bytes::new(), record::tail(&[]), replaces);
    }

    /// Appends a record to the batch.
    fn append(
        &self,
        group: &mut Group,
        key: ShardKey,
        content: Content,
        payload: &Bytes,
        tail: Tail,
        replaces: Replaced,
    ) -> Header {
        let offset = |offset: u64| {
            u32::try_from(offset).expect("a batch exceeds SEGMENT_SIZE_MAX by far less than 3 GiB")
        };
        let header = Header {
            key,
            content,
            payload_size: u32::try_from(payload.len()).expect("checked against SEALED_SIZE_MAX"),
            payload_crc: tail.payload_crc,
            offset: offset(self.active.end + group.size),
            batch_offset: offset(self.active.end),
            replaces,
        };
        assert!((header.offset as usize).is_multiple_of(ALIGNMENT), "a search finds every record");
        let bytes = header.to_bytes(self.shared.segment_id(self.active.number));
        let size = (bytes.len() + payload.len() + tail.bytes.len()) as u64;
        assert_eq!(size, record::record_size(payload.len()), "the next record begins where this one ends");
        group.parts.extend([Bytes::copy_from_slice(&bytes), payload.clone(), tail.bytes.into()]);
        group.headers.extend_from_slice(&bytes);
        group.size += size;
        header
    }

    /// Append, sync, index.
    fn write(&mut self, group: Group) -> Result<(), Fault> {
        if group.change.len() == 0 && group.size == 0 {
            return Ok(());
        }
        if group.size > 0 {
            self.active.append(&group.parts, group.size, group.space.free).map_err(Fault::Write)?;
            if !Mutant::SkippedSync.is_planted() {
                self.active.file.sync_data().map_err(Fault::Sync)?;
            }
        }
        let end = self.active.end + group.size;
        if group.size >= BULK_SIZE_MIN {
            // Start at the page where the previous batch ended, which stayed cached because it was not full.
            self.active.file.uncache(self.active.end / PAGE_SIZE * PAGE_SIZE..end);
        }
        self.shared.commit(group.change, Some((self.active.number, end))).map_err(Fault::Index)?;
        self.active.advance(end, &group.headers);
        self.shared.set_frontier(self.active.number, end);
        self.shared.status().out_of_space = None;
        Ok(())
    }

    /// Handles a failure and returns the error for the waiters.
    fn handle_fault(&mut self, fault: Fault) -> Error {
        let is_sync = matches!(fault, Fault::Sync(_));
        match fault.consequence(&self.shared.root) {
            Consequence::Answer(error) => error,
            Consequence::Final(what, error) => self.shared.fail(what, &error),
            // The appended records stay durable but unacknowledged. No later batch can move the checkpoint
            // past them, since none runs until the index is rebuilt.
            Consequence::IndexLost(error) => self.shared.lose_index(&self.shared.index.tables(), &error),
            Consequence::Transient { answer, is_full } => {
                if is_full {
                    self.shared.status().out_of_space = Some(env::time::now());
                }
                // After a failed sync the state of the last page is unknown, so switch segments.
                self.active.is_suspect |= is_sync;
                match self.active.undo() {
                    Err(error) if is_final(&error) => {
                        self.shared.fail("a failed write could not be undone", &error.into())
                    }
                    // If the rollback fails now, it is retried before the next batch.
                    _ => answer,
                }
            }
        }
    }
}

/// Marks a shard lost but keeps its record, unless that has been replaced.
fn quarantine(index: &mut IndexChange, key: ShardKey, entry: Entry) -> Result<()> {
    if index.known(&key)? != ShardState::Stored(entry) {
        return Ok(());
    }
    index.quarantine(entry.segment, entry.offset.into(), record::record_size(entry.payload_size as usize));
    index.lose(key, Loss::keeping(entry))
}

/// Takes a quarantine back, unless the record has been replaced.
fn recover(index: &mut IndexChange, key: ShardKey, entry: Entry) -> Result<()> {
    match index.known(&key)? == ShardState::Lost(Loss::keeping(entry)) {
        true => index.put(key, entry),
        false => Ok(()),
    }
}

/// The loss of a shard whose bytes are proven wrong; `None` if there are none.
fn distrusted(index: &mut IndexChange, key: &ShardKey) -> Result<Option<Loss>> {
    match index.known(key)? {
        ShardState::Unknown => Err(index_unavailable()),
        known => Ok(known.record().map(|entry| Loss::certain(entry.meta, entry.segment))),
    }
}

fn is_final(error: &io::Error) -> bool {
    matches!(Cause::of(error), Cause::Medium | Cause::Device)
}
