//! Reconciles a disk's shards with the index (I-HEAL, I-DISK).
//!
//! The index is authoritative: a shard missing from a disk simply has to be rebuilt. A chunk is reported lost
//! only when every possible holder has responded and too few shards exist. Uploading the file again then
//! repairs it.

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::Instant;
use futures::stream::{self, StreamExt};
use placement::{PgSlot, SlotState};
use proto::block::{GetShard, ShardKey, ShardMeta};
use proto::index::{Amendment, ChunkEvent, ChunkState, Holder, KnownChunk};
use proto::map::ClusterMap;
use segments::{DiskStore, Purpose};
use tracing::{debug, error, info};
use types::{DiskId, Error, ErrorKind, Result};

use crate::cold::is_worth_a_stripe;
use crate::disks::Comparison;
use crate::progress::Step;
use crate::recode;
use crate::server::Blockserver;
use crate::sources::Sources;
use crate::task::Task;

/// Maximum number of concurrent shard repairs per slot.
const PARTS_IN_FLIGHT: usize = 8;

/// The result of a reconciliation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reconciled {
    /// Shards restored.
    pub(crate) restored: u64,
    /// Shards that cannot be restored now.
    pub(crate) failed: u64,
    /// Number of chunks found to be lost.
    pub(crate) lost: u64,
}

impl Reconciled {
    pub(crate) fn add(&mut self, other: Self) {
        self.restored += other.restored;
        self.failed += other.failed;
        self.lost += other.lost;
    }
}

/// How a shard was obtained.
enum Obtained {
    Present,
    Restored(ShardMeta, Bytes),
    /// All holders responded, and too few shards remain.
    Gone,
}

impl Blockserver {
    /// Gives a slot every shard that the index expects. If none fails, the slot is complete, since later
    /// registrations use a map in which this disk holds it.
    pub(crate) async fn reconcile(&self, task: Task) -> Result<Reconciled> {
        let map = self.current_map();
        let Task { pg, slot, disk, since } = task;
        let store = self.local(&disk)?;
        let (range, pg_count) = (pg.range(map.pg_count), map.pg_count);
        let (mut sum, mut after) = (Reconciled::default(), None);
        let spend = |step, started: Instant| self.progress.spend(disk, step, started.elapsed());
        loop {
            let map = self.current_map();
            let own = map.slots(pg)?.get(usize::from(slot));
            let Some(own) = own.filter(|slot| slot.disk == disk && map.pg_count == pg_count) else {
                return Err(Error::stale_epoch("the slot has moved to another disk, or its group has split"));
            };
            let started = env::time::now();
            let page = self.links.list_chunks(range, after, false, since).await?;
            spend(Step::Index, started);
            after = page.chunks.last().map(|known| known.stored.chunk);
            let here = held_by(&store, &page.chunks).await?;
            if page.chunks.iter().any(|known| has_vanished(&map, known, (slot, own), &here)) {
                // The disk's other slots will lack shards too.
                self.disks.set_comparison(disk, &store, Comparison::Incomplete);
            }
            let belongs_here = |known: &KnownChunk| slot < known.part_count(map.profile);
            let (outdated, current) =
                page.chunks.into_iter().partition::<Vec<_>, _>(|known| recode::is_due(&map, known, slot));
            sum.failed += self.recode_all(outdated, disk).await;
            let wanted = current.into_iter().filter(belongs_here);
            // Skip shards that are present and that the index places here.
            let wanted = wanted.filter(|known| {
                let is_here = Mutant::AbsenceAsProof.is_planted() || here.contains(&key_of(known, slot));
                !(is_here && known.holder(slot) == Holder::Home && known.state != ChunkState::Lost)
            });
            sum.add(self.ensure_shards(&map, wanted.map(|known| (known, slot, disk)).collect()).await);
            if !page.more {
                self.progress.end(task, sum.failed);
                return Ok(sum);
            }
            after.into_iter().for_each(|chunk| self.progress.advance(task, range, chunk.id));
        }
    }

    /// Ensures that each shard is on its slot's local disk.
    pub(crate) async fn ensure_shards(
        &self,
        map: &ClusterMap,
        parts: Vec<(KnownChunk, u8, DiskId)>,
    ) -> Reconciled {
        let outcomes = stream::iter(parts).map(|(known, slot, disk)| async move {
            (self.ensure_shard(map, &known, slot, disk).await, known.stored.chunk, slot, disk)
        });
        let mut outcomes = outcomes.buffer_unordered(PARTS_IN_FLIGHT);
        let mut sum = Reconciled::default();
        while let Some((outcome, chunk, slot, disk)) = outcomes.next().await {
            match outcome {
                Ok(one) => sum.add(one),
                Err(e) => {
                    self.log_failure(
                        disk,
                        format_args!("shard {slot} of chunk {chunk} cannot be restored yet: {e}"),
                    );
                    sum.failed += 1;
                }
            }
        }
        sum
    }

    /// Logs why a repair has to be tried again: now and then, or always at the debug level.
    pub(crate) fn log_failure(&self, disk: DiskId, reason: fmt::Arguments<'_>) {
        match self.progress.should_log(env::time::now(), disk) {
            true => info!(%disk, "{reason}"),
            false => debug!(%disk, "{reason}"),
        }
    }

    async fn ensure_shard(
        &self,
        map: &ClusterMap,
        known: &KnownChunk,
        slot: u8,
        disk: DiskId,
    ) -> Result<Reconciled> {
        let store = self.local(&disk)?;
        let (chunk, generation) = (known.stored.chunk, known.stored.generation);
        let amend = |event| self.links.amend(Amendment { chunk, generation, event });
        let mut restored = 0;
        match self.obtain(map, known, (slot, disk), &store).await? {
            Obtained::Present => {}
            Obtained::Restored(meta, bytes) => {
                let (started, size) = (env::time::now(), bytes.len() as u64);
                store.put_shard(key_of(known, slot), meta, bytes, None, Purpose::Repair).await?;
                self.progress.spend(disk, Step::Write, started.elapsed());
                self.progress.record_restored(env::time::now(), disk, size);
                restored = 1;
            }
            Obtained::Gone => {
                // It may have been recoded after the backup, which is no loss to report.
                if map.epoch.is_restored()
                    && is_worth_a_stripe(known)
                    && let Ok(Some(_)) = Box::pin(self.replace_with_stripe(map, known)).await
                {
                    return Ok(Reconciled { restored: 1, ..Reconciled::default() });
                }
                let is_news = known.state != ChunkState::Lost && amend(ChunkEvent::Lost).await?;
                if map.epoch.is_restored() && self.store_again(chunk, known.stored.kind).await.is_ok() {
                    info!(%chunk, "recovered a chunk from shards that were written after the backup");
                    return Ok(Reconciled { restored: 1, ..Reconciled::default() });
                }
                if self.import(chunk, known.stored.kind)?.1.await.is_ok() {
                    info!(%chunk, "restored a lost chunk from another region or the archive");
                    return Ok(Reconciled { restored: 1, ..Reconciled::default() });
                }
                if is_news {
                    error!(%chunk, "too few shards are left to read a chunk: put its files again, or bring back its disks");
                }
                return Ok(Reconciled { lost: 1, ..Reconciled::default() });
            }
        }
        if known.state == ChunkState::Lost {
            // The other disks gave up on their shards too. Unless those are flagged, they would not try again.
            for other in (0..known.part_count(map.profile)).filter(|other| *other != slot) {
                if known.holder(other) == Holder::Home && !self.is_at_home(map, key_of(known, other)).await {
                    amend(ChunkEvent::Moved { slot: other, was: Holder::Home, now: Holder::Missing }).await?;
                }
            }
            if amend(ChunkEvent::Found).await? {
                info!(%chunk, "a chunk that was lost can be read again");
            }
        }
        let was = known.holder(slot);
        if was != Holder::Home
            && amend(ChunkEvent::Moved { slot, was, now: Holder::Home }).await?
            && let Holder::Disk(spare) = was
            && spare != disk
        {
            // The temporary holder's copy is now garbage.
            let _ = self.delete_shard_on(map, spare, key_of(known, slot)).await;
        }
        Ok(Reconciled { restored, ..Reconciled::default() })
    }

    /// Whether the disk of a shard's slot confirms that it has it.
    pub(crate) async fn is_at_home(&self, map: &ClusterMap, key: ShardKey) -> bool {
        let home = map.slots(map.pg(&key.chunk.id)).ok().and_then(|slots| slots.get(usize::from(key.slot)));
        let Some(disk) = home.map(|slot| slot.disk) else { return false };
        let (chunk, slot, generation) = (key.chunk, Some(key.slot), Some(key.generation));
        self.get_shard_from(map, GetShard { disk, chunk, slot, generation, range: Some((0, 0)) })
            .await
            .is_ok()
    }

    /// Obtains a shard for a local disk: it is already there, is copied, or is rebuilt.
    async fn obtain(
        &self,
        map: &ClusterMap,
        known: &KnownChunk,
        (slot, disk): (u8, DiskId),
        store: &DiskStore,
    ) -> Result<Obtained> {
        let key = key_of(known, slot);
        let was_lost = known.state == ChunkState::Lost;
        let is_here = store.has(key).await?;
        if is_here && !was_lost {
            return Ok(Obtained::Present);
        }
        let size = u64::from(known.stored.sizes.disk) / u64::from(known.part_count(map.profile).max(1));
        self.progress.spend(disk, Step::Users, self.throttle.wait_for_budget(size).await);
        let started = env::time::now();
        let slots = map.slots(map.pg(&key.chunk.id))?;
        let sources = Sources::of(map, slots, Some(known));
        let everywhere = || sources.clone().and_readable(map);
        // One surviving shard is not enough; a lost chunk is found only once it is readable.
        if was_lost && self.read_from(map, key.chunk, everywhere()).await.is_err() {
            return Ok(Obtained::Gone);
        }
        let found = match self.obtain_from(map, &sources, key).await {
            Ok(Obtained::Gone) => {
                // Ask every reachable disk before declaring a chunk lost.
                self.obtain_from(map, &everywhere(), key).await?
            }
            // A restored table may name disks that were emptied and retired after the backup.
            Err(_) if map.epoch.is_restored() => self.obtain_from(map, &everywhere(), key).await?,
            found => found?,
        };
        self.progress.spend(disk, Step::Sources, started.elapsed());
        Ok(match found {
            // The lost chunk could be rebuilt, so its other shards are back.
            Obtained::Restored(..) if is_here => Obtained::Present,
            found => found,
        })
    }

    /// Copies or rebuilds a shard. `Gone` if too few exist and every possible holder has responded.
    async fn obtain_from(&self, map: &ClusterMap, sources: &Sources, key: ShardKey) -> Result<Obtained> {
        for &disk in sources.of_slot(key.slot) {
            let (slot, generation) = (Some(key.slot), Some(key.generation));
            let wanted = GetShard { disk, chunk: key.chunk, slot, generation, range: None };
            match self.get_shard_from(map, wanted).await {
                Ok(_) if Mutant::CopyElsewhere.is_planted() => return Ok(Obtained::Present),
                Ok((_, meta, bytes)) => return Ok(Obtained::Restored(meta, bytes)),
                Err(e) => debug!(%disk, slot = key.slot, "cannot fetch a shard from that disk: {e}"),
            }
        }
        let is_absent = |e: &Error| e.kind() == ErrorKind::NotFound;
        let meta = match self.find_any(map, sources, key.chunk, Some(key.generation)).await {
            Ok((_, meta, _)) => meta,
            Err(e) if is_absent(&e) => return Ok(Obtained::Gone),
            Err(e) => return Err(e),
        };
        match self.rebuild_shard(map, sources, key, meta).await {
            Ok(bytes) => Ok(Obtained::Restored(meta, bytes)),
            Err(e) if is_absent(&e) => Ok(Obtained::Gone),
            Err(e) => Err(e),
        }
    }

    fn local(&self, disk: &DiskId) -> Result<std::sync::Arc<DiskStore>> {
        self.disks.get(disk).ok_or_else(|| Error::unavailable(format!("disk {disk} has gone away")))
    }
}

/// Whether a slot's disk lacks a shard that no other repair knows about.
pub(crate) fn has_vanished(
    map: &ClusterMap,
    known: &KnownChunk,
    (number, slot): (u8, &PgSlot),
    held: &BTreeSet<ShardKey>,
) -> bool {
    slot.state != SlotState::Syncing
        && number < known.part_count(map.profile)
        && known.holder(number) == Holder::Home
        && known.state != ChunkState::Lost
        && !held.contains(&key_of(known, number))
}

fn key_of(known: &KnownChunk, slot: u8) -> ShardKey {
    ShardKey { chunk: known.stored.chunk, generation: known.stored.generation, slot }
}

/// The shards that a disk holds for one page of chunks.
pub(crate) async fn held_by(store: &DiskStore, page: &[KnownChunk]) -> Result<BTreeSet<ShardKey>> {
    let id = |known: Option<&KnownChunk>| known.map(|known| known.stored.chunk.id);
    let (Some(first), Some(last)) = (id(page.first()), id(page.last())) else { return Ok(BTreeSet::new()) };
    let listed = store.list_shards(first, last, None, usize::MAX).await?;
    Ok(listed.into_iter().map(|(key, _)| key).collect())
}
