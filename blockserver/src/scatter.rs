//! Writes a chunk's shards durably to distinct disks (I-ACK).
//!
//! A shard whose disk is down, full or slow goes to a spare, preferably one that satisfies the placement
//! rules. The index records this, and the slot's owner later moves it back. If no spare is left, the index
//! records the shard as missing. The write is refused if the result would survive less than the status says.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard};

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::Duration;
use futures::stream::{FuturesUnordered, StreamExt};
use net::Request;
use placement::{Candidate, SpareSelector};
use proto::block::{DeleteShard, Layout, PutShard, ShardKey, ShardMeta};
use proto::map::{ClusterMap, DiskState};
use segments::Purpose;
use tracing::debug;
use types::limits::{DISK_FULL_RETRY_MS, SHARD_READ_TIMEOUT};
use types::{Advice, DiskId, Error, Profile, Result};

use crate::detours::Detours;
use crate::exposure::fatal_loss;
use crate::limits::{DISK_SUSPECT_TIME, SHARD_STRAGGLER_TIMEOUT, SHARD_WRITE_HEDGE_MIN, SHARD_WRITE_TIMEOUT};
use crate::server::Blockserver;

/// One shard or replica, and its slot's disk.
pub(crate) struct Part {
    pub(crate) home: DiskId,
    pub(crate) key: ShardKey,
    pub(crate) bytes: Bytes,
}

/// Tracks the pending and completed shard writes.
struct Scatter {
    /// By slot: the disks that were asked, in order.
    tried: BTreeMap<u8, Vec<DiskId>>,
    durable: BTreeMap<u8, DiskId>,
    /// Disks whose write failed.
    failed: BTreeSet<DiskId>,
    /// Disks that count as away: they failed for another reason than space, or have long been waited for.
    silent: BTreeSet<DiskId>,
    /// The disks of the chunk's group.
    slots: Vec<DiskId>,
    /// Number of shards that a read takes.
    read_count: usize,
}

impl Scatter {
    fn new(map: &ClusterMap, layout: Layout, parts: &[Part], suspects: BTreeSet<DiskId>) -> Result<Self> {
        let first = parts.first().expect("a chunk has at least two parts");
        let slots = map.slots(map.pg(&first.key.chunk.id))?.iter().map(|slot| slot.disk).collect();
        let read_count = match layout {
            Layout::Shard { k, .. } => usize::from(k),
            Layout::Replica => 1,
        };
        let (tried, durable) = (BTreeMap::new(), BTreeMap::new());
        Ok(Self { tried, durable, failed: suspects.clone(), silent: suspects, slots, read_count })
    }

    /// The promised loss that the durable shards would not survive.
    fn exposure(&self, map: &ClusterMap) -> Option<String> {
        if Mutant::AckAtK.is_planted() {
            return None;
        }
        let holders = Vec::from_iter(self.durable.values().copied());
        fatal_loss(map, (&self.slots, &self.silent), &holders, self.read_count)
    }

    /// Records a durable shard. Its own disk is preferred to a spare that was faster.
    fn note_durable(&mut self, part: &Part, disk: DiskId) {
        if disk == part.home || !self.durable.contains_key(&part.key.slot) {
            self.durable.insert(part.key.slot, disk);
        }
    }

    /// Counts the disks as away that have yet to answer for their own shards.
    fn note_silence(&mut self, parts: &[Part]) {
        for Part { home, key, .. } in parts {
            let is_pending = self.tried[&key.slot].contains(home) && !self.failed.contains(home);
            if is_pending && self.durable.get(&key.slot) != Some(home) {
                self.silent.insert(*home);
            }
        }
    }

    /// Disks with a completed or pending write.
    fn held(&self) -> BTreeSet<DiskId> {
        self.tried.values().flatten().filter(|disk| !self.failed.contains(disk)).copied().collect()
    }

    /// Slots whose shard is not yet durable and has not been hedged.
    fn waiting(&self) -> Vec<u8> {
        let is_waiting = |slot: &u8| !self.durable.contains_key(slot) && self.tried[slot].len() < 2;
        self.tried.keys().copied().filter(is_waiting).collect()
    }
}

impl Blockserver {
    /// Writes the shards and returns the disk of each durable one: as many, and as far apart, as an acknowledgement
    /// requires.
    pub(crate) async fn scatter(
        &self,
        map: &ClusterMap,
        meta: ShardMeta,
        parts: Vec<Part>,
    ) -> Result<Vec<(u8, DiskId)>> {
        let count = parts.len();
        let need = match Mutant::AckAtK.is_planted() {
            true => usize::from(map.profile.k),
            false => durable_min(map.profile, meta.layout),
        };
        let mut scatter = Scatter::new(map, meta.layout, &parts, self.suspects())?;
        let homes: BTreeSet<DiskId> = parts.iter().map(|part| part.home).collect();
        let by_slot: BTreeMap<u8, &Part> = parts.iter().map(|part| (part.key.slot, part)).collect();
        let mut writes = FuturesUnordered::new();
        let write = |slot: u8, disk: DiskId| {
            let Part { key, bytes, .. } = by_slot[&slot];
            let started = env::time::now();
            async move {
                let written = self.put_shard_on(map, disk, *key, meta, bytes.clone()).await;
                (slot, disk, written.map(|()| env::time::now().saturating_duration_since(started)))
            }
        };
        for part in &parts {
            let slot = part.key.slot;
            let is_up = map.is_live(part.home) && !scatter.failed.contains(&part.home);
            let disk = if is_up { Some(part.home) } else { self.choose_spare(map, &scatter, &homes, part) };
            scatter.tried.insert(slot, disk.into_iter().collect());
            disk.into_iter().for_each(|disk| writes.push(write(slot, disk)));
        }
        let mut error = Error::unavailable("too few disks are accepting new chunks");
        // Disks that the map lists as full are not tried.
        let mut is_full = parts.iter().any(|part| map.state(part.home) == Some(DiskState::Full));
        let mut hedge_delay =
            self.detours().hedge_timer.limit(SHARD_WRITE_HEDGE_MIN, SHARD_STRAGGLER_TIMEOUT);
        while scatter.durable.len() < count || scatter.exposure(map).is_some() {
            if Mutant::AckAtK.is_planted() && scatter.durable.len() >= need {
                break;
            }
            let slots = match env::time::timeout(hedge_delay, writes.next()).await {
                Ok(None) => break,
                Ok(Some((slot, disk, Ok(took)))) => {
                    self.detours().hedge_timer.record(took);
                    scatter.note_durable(by_slot[&slot], disk);
                    continue;
                }
                Ok(Some((slot, disk, Err(e)))) => {
                    debug!(%disk, slot, "a shard write failed: {e}");
                    scatter.failed.insert(disk);
                    match e.advice() == Advice::Retry(DISK_FULL_RETRY_MS.into()) {
                        true => is_full = true,
                        false => {
                            scatter.silent.insert(disk);
                            self.suspect(disk, &e);
                        }
                    }
                    error = e;
                    if scatter.durable.contains_key(&slot) { Vec::new() } else { vec![slot] }
                }
                // The remaining writes are slow: hedge some of them.
                Err(_) if hedge_delay < SHARD_STRAGGLER_TIMEOUT => {
                    hedge_delay = SHARD_STRAGGLER_TIMEOUT;
                    let mut detours = self.detours();
                    scatter.waiting().into_iter().take_while(|_| detours.hedge_timer.spend()).collect()
                }
                // They may never complete: hedge all of them.
                Err(_) => {
                    scatter.note_silence(&parts);
                    let waiting = scatter.waiting();
                    if waiting.is_empty() && scatter.durable.len() >= need && scatter.exposure(map).is_none()
                    {
                        break;
                    }
                    waiting
                }
            };
            for slot in slots {
                if let Some(disk) = self.choose_spare(map, &scatter, &homes, by_slot[&slot]) {
                    scatter.tried.entry(slot).or_default().push(disk);
                    writes.push(write(slot, disk));
                }
            }
        }
        let durable = scatter.durable.len();
        let what = match scatter.exposure(map) {
            _ if durable < need => {
                format!("{durable} of {count} shards are durable, {need} are needed: {error}")
            }
            Some(loss) => format!(
                "on the disks that take it, the chunk would not survive the loss of {loss}: free some space or add disks"
            ),
            None => return Ok(scatter.durable.into_iter().collect()),
        };
        self.links.refresh_map().await;
        Err(match is_full {
            true => Error::busy(format!("no space: {what}"), DISK_FULL_RETRY_MS),
            false => Error::unavailable(what),
        })
    }

    /// Durably writes one shard to a local or remote disk.
    pub(crate) async fn put_shard_on(
        &self,
        map: &ClusterMap,
        disk: DiskId,
        key: ShardKey,
        meta: ShardMeta,
        bytes: Bytes,
    ) -> Result<()> {
        if let Some(local) = self.disks.get(&disk) {
            return local.put_shard(key, meta, bytes, None, Purpose::Store).await;
        }
        if !map.is_live(disk) {
            return Err(Error::unavailable(format!("disk {disk} is down")));
        }
        let request = PutShard { disk, key, meta, crc: crc32fast::hash(&bytes) };
        self.call_disk(map, disk, Request::of(&request, bytes), SHARD_WRITE_TIMEOUT).await.map(|_| ())
    }

    /// Deletes one shard from a local or remote disk.
    pub(crate) async fn delete_shard_on(&self, map: &ClusterMap, disk: DiskId, key: ShardKey) -> Result<()> {
        if let Some(local) = self.disks.get(&disk) {
            return local.delete(key).await;
        }
        let request = Request::of(&DeleteShard { disk, key }, Bytes::new());
        self.call_disk(map, disk, request, SHARD_READ_TIMEOUT).await.map(|_| ())
    }

    /// Chooses a spare disk for a shard.
    fn choose_spare(
        &self,
        map: &ClusterMap,
        scatter: &Scatter,
        homes: &BTreeSet<DiskId>,
        part: &Part,
    ) -> Option<DiskId> {
        let spare_selector = self.spare_selector(map);
        // The other shards' disks are reserved for them while writable.
        let others = homes.iter().filter(|disk| map.is_live(**disk) && !scatter.failed.contains(disk));
        // The spare replaces the disks that were asked for this shard, so they leave room in their node and zone.
        let mut tried = scatter.failed.clone();
        tried.extend(scatter.tried.get(&part.key.slot).into_iter().flatten().copied());
        let held =
            scatter.held().into_iter().chain(others.copied()).filter(|disk| !tried.contains(disk)).collect();
        let spare = spare_selector.next(map.pg(&part.key.chunk.id), part.key.slot, &held, &tried)?;
        debug!(disk = %spare.disk, is_clean = spare.is_clean, slot = part.key.slot, "redirecting a shard to a spare disk");
        Some(spare.disk)
    }

    fn detours(&self) -> MutexGuard<'_, Detours> {
        self.detours.lock().expect("lock poisoned")
    }

    fn spare_selector(&self, map: &ClusterMap) -> Arc<SpareSelector> {
        let mut detours = self.detours();
        match &detours.spare_selector {
            Some((epoch, spare_selector)) if *epoch == map.epoch => spare_selector.clone(),
            _ => {
                let spare_selector = Arc::new(SpareSelector::new(map.profile, &candidates(map)));
                detours.spare_selector = Some((map.epoch, spare_selector.clone()));
                spare_selector
            }
        }
    }

    /// Briefly avoids a disk after a transient write failure.
    fn suspect(&self, disk: DiskId, error: &Error) {
        if error.is_transient() {
            let until = env::time::now() + DISK_SUSPECT_TIME;
            self.detours().suspects.insert(disk, until);
        }
    }

    fn suspects(&self) -> BTreeSet<DiskId> {
        let now = env::time::now();
        let mut detours = self.detours();
        detours.suspects.retain(|_, until| *until > now);
        detours.suspects.keys().copied().collect()
    }
}

/// The map's disks as candidates for spare selection.
fn candidates(map: &ClusterMap) -> Vec<Candidate> {
    let candidate = |(id, disk): (&DiskId, &proto::map::DiskInfo)| Candidate {
        id: *id,
        node: disk.node,
        zone: map.location(disk.node).zone.to_owned(),
        rack: map.location(disk.node).rack.to_owned(),
        weight: disk.capacity,
        usable: disk.state < DiskState::BackfillFull,
        is_full: disk.state.is_nearly_full(),
        down: !map.is_live(*id),
    };
    map.disks.iter().map(candidate).collect()
}

/// Minimum number of durable shards for an acknowledgement: enough to survive one loss.
fn durable_min(profile: Profile, layout: Layout) -> usize {
    match layout {
        Layout::Shard { .. } => profile.write_quorum(),
        Layout::Replica => 2,
    }
}

/// A write is hedged before it times out.
const _: () = assert!(SHARD_STRAGGLER_TIMEOUT.as_millis() < Duration::as_millis(&SHARD_WRITE_TIMEOUT));
