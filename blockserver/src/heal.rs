//! Schedules repair (I-HEAL).
//!
//! Six tasks run independently: backfilling newly assigned slots, most degraded groups first; restoring
//! shards that the index lists as displaced or missing; rebuilding shards found corrupt; comparing doubtful disks
//! with the index (`compare`); reading again what a disk could not index (`gaps`); and a background audit of every slot.
//!
//! All work is idempotent and can be interrupted; existing shards are left alone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use env::mutant::Mutant;
use futures::stream::{self, FuturesUnordered, StreamExt, TryStreamExt};
use placement::SlotState;
use proto::cluster::FilledSlot;
use proto::index::{ChunkState, KnownChunk};
use proto::map::ClusterMap;
use segments::DiskStore;
use tracing::{debug, info, warn};
use types::{DiskId, PgId, Result};

use crate::limits::{AUDIT_PAUSE, BACKFILL_REPORT_PERIOD, HEAL_PERIOD, HEAL_PERIOD_MAX};
use crate::orphans::EVERYTHING;
use crate::reconcile::Reconciled;
use crate::server::Blockserver;
use crate::task::Task;

/// Maximum number of concurrent backfills, in total and per disk, so that a slow disk does not delay the others.
const SLOTS_IN_FLIGHT: usize = 16;
/// See [`SLOTS_IN_FLIGHT`].
const SLOTS_PER_DISK: usize = 2;
/// Number of damaged shards listed per batch.
const PART_COUNT: usize = 256;
/// Maximum number of concurrent index lookups for those shards.
const LOOKUPS_IN_FLIGHT: usize = 16;

/// Repairs a server's disks until the server is dropped.
pub fn run_repair(server: &Arc<Blockserver>) {
    let this = Arc::downgrade(server);
    env::task::spawn(crate::compare::run(this.clone(), server.disks.comparison_wanted.clone()));
    env::task::spawn(crate::gaps::run(this.clone()));
    let (backfiller, restorer, rebuilder, auditor) = (this.clone(), this.clone(), this.clone(), this);
    let mut map = server.map.clone();
    env::task::spawn(async move {
        let mut failed = BTreeSet::new();
        loop {
            let Some(server) = backfiller.upgrade() else { return };
            failed = server.backfill(failed).await;
            drop(server);
            if let Ok(Err(_)) = env::time::timeout(HEAL_PERIOD, map.changed()).await {
                return; // The node is stopping.
            }
        }
    });
    let (mut map, wanted) = (server.map.clone(), server.restoring_wanted.clone());
    env::task::spawn(async move {
        let (mut pause, mut seen) = (HEAL_PERIOD, map.borrow().clone());
        loop {
            let news = async {
                tokio::select! {
                    biased;
                    changed = map.wait_for(|map| !has_same_holders(map, &seen)) => changed.map(drop),
                    () = wanted.notified() => Ok(()),
                }
            };
            match env::time::timeout(pause, news).await {
                Ok(Err(_)) => return,
                // A disk or node may have returned.
                Ok(Ok(())) => {
                    pause = HEAL_PERIOD;
                    env::time::sleep(HEAL_PERIOD / 4).await;
                }
                Err(_) => pause = (pause * 2).min(HEAL_PERIOD_MAX),
            }
            let Some(server) = restorer.upgrade() else { return };
            seen = map.borrow().clone();
            match server.catch_up().await {
                Ok(sum) if sum.restored + sum.failed > 0 => pause = HEAL_PERIOD,
                Ok(_) => {}
                Err(e) => debug!("could not list displaced shards, trying again: {e}"),
            }
            if !server.disks.catching_up().is_empty() {
                pause = HEAL_PERIOD;
            }
        }
    });
    env::task::spawn(async move {
        loop {
            env::time::sleep(HEAL_PERIOD).await;
            let Some(server) = rebuilder.upgrade() else { return };
            let rebuilds = server.disks.open().into_iter().map(|(id, disk)| {
                let server = &server;
                async move {
                    if let Err(e) = server.rebuild_damaged(id, &disk).await {
                        warn!(disk = %id, "damaged shards could not be rebuilt, trying again later: {e}");
                    }
                }
            });
            futures::future::join_all(rebuilds).await;
        }
    });
    env::task::spawn(async move {
        loop {
            env::time::sleep(AUDIT_PAUSE).await;
            let Some(server) = auditor.upgrade() else { return };
            if !Mutant::Unreconciled.is_planted() {
                server.audit().await;
            }
        }
    });
}

/// Whether shards belong on the same disks, and can reach the same ones. Every node asks every index partition for
/// displaced shards, which is too much for each of the hundreds of maps that a split of partitions makes.
fn has_same_holders(map: &ClusterMap, other: &ClusterMap) -> bool {
    let tables = map.stores().map(|store| store.table);
    (&map.nodes, &map.disks) == (&other.nodes, &other.disks)
        && tables.eq(other.stores().map(|store| store.table))
}

impl Blockserver {
    /// This node's slots in a given state, most degraded groups first.
    fn slots(&self, map: &ClusterMap, state: SlotState) -> Vec<Task> {
        let Some(table) = &map.table else { return Vec::new() };
        let open = self.disks.open();
        let mut tasks = Vec::new();
        for (pg, slots) in table.pgs.iter().enumerate() {
            let is_healthy =
                |slot: &placement::PgSlot| slot.state == SlotState::Serving && map.is_readable(slot.disk);
            for (index, slot) in slots.iter().enumerate() {
                if slot.state == state && open.contains_key(&slot.disk) {
                    let (pg, slot, disk, since) = (PgId(pg as u16), index as u8, slot.disk, slot.since);
                    let healthy = slots.iter().filter(|slot| is_healthy(slot)).count();
                    tasks.push((healthy, Task { pg, slot, disk, since }));
                }
            }
        }
        tasks.sort();
        tasks.into_iter().map(|(_, task)| task).collect()
    }

    /// Backfills slots by urgency in the newest map, leaving those that previously `failed` until last.
    /// Returns this round's failures.
    async fn backfill(&self, failed: BTreeSet<Task>) -> BTreeSet<Task> {
        let mut running = FuturesUnordered::new();
        let mut running_on: BTreeMap<DiskId, usize> = BTreeMap::new();
        let (mut epoch, mut waiting, mut started) = (None, Vec::new(), BTreeSet::new());
        let (mut still_failing, mut complete) = (BTreeSet::new(), Vec::new());
        let mut reported = env::time::now();
        loop {
            let map = self.current_map();
            if epoch.replace(map.epoch) != Some(map.epoch) {
                waiting = self.slots(&map, SlotState::Syncing);
                let others = self.slots(&map, SlotState::Serving);
                self.progress.plan(env::time::now(), &waiting, &others);
                waiting.sort_by_key(|task| failed.contains(task));
                waiting.retain(|task| !started.contains(task));
            }
            while running.len() < SLOTS_IN_FLIGHT
                && let Some(next) = waiting.iter().position(|task| has_capacity(&running_on, task.disk))
            {
                let task = waiting.remove(next);
                started.insert(task);
                *running_on.entry(task.disk).or_default() += 1;
                running.push(async move { (task, self.reconcile(task).await) });
            }
            match env::time::timeout(BACKFILL_REPORT_PERIOD, running.next()).await {
                Ok(None) => {
                    self.report(complete).await;
                    return still_failing;
                }
                Ok(Some((task, outcome))) => {
                    running_on.entry(task.disk).and_modify(|count| *count -= 1);
                    let Task { pg, slot, disk, since } = task;
                    match outcome {
                        Ok(Reconciled { failed: 0, .. }) => {
                            complete.push(FilledSlot { pg, slot, disk, since })
                        }
                        outcome => {
                            debug!(pg = pg.0, slot, ?outcome, "the backfill is not complete yet");
                            still_failing.insert(task);
                        }
                    }
                }
                Err(_) => {}
            }
            // Each report creates a new map.
            let is_due = env::time::now().saturating_duration_since(reported) >= BACKFILL_REPORT_PERIOD;
            if is_due {
                self.report(std::mem::take(&mut complete)).await;
                reported = env::time::now();
            }
        }
    }

    async fn report(&self, complete: Vec<FilledSlot>) {
        if complete.is_empty() {
            return;
        }
        let slots = complete.len();
        match self.links.finish_sync(complete).await {
            Ok(()) => info!(slots, "slots are complete"),
            Err(e) => warn!("complete slots could not be reported, trying again: {e}"),
        }
    }

    /// Restores shards of this node's slots that the index lists as displaced or missing.
    pub(crate) async fn restore_displaced(&self) -> Result<Reconciled> {
        let (mut sum, mut after) = (Reconciled::default(), None);
        loop {
            let page = self.links.list_chunks(EVERYTHING, after, true, Default::default()).await?;
            after = page.chunks.last().map(|known| known.stored.chunk);
            let map = self.current_map();
            let mut parts = Vec::new();
            for known in page.chunks {
                parts.extend(self.shards_to_repair(&map, known)?);
            }
            sum.add(self.ensure_shards(&map, parts).await);
            if !page.more {
                return Ok(sum);
            }
        }
    }

    /// The shards of a degraded chunk that this node must repair.
    fn shards_to_repair(&self, map: &ClusterMap, known: KnownChunk) -> Result<Vec<(KnownChunk, u8, DiskId)>> {
        let slots = map.slots(map.pg(&known.stored.chunk.id))?;
        let wanted: Vec<u8> = match known.state {
            ChunkState::Lost => (0..known.part_count(map.profile)).collect(),
            _ => known.exceptions.iter().map(|exception| exception.slot).collect(),
        };
        let own = |slot: u8| {
            let disk = slots.get(usize::from(slot))?.disk;
            (map.is_live(disk) && self.disks.get(&disk).is_some()).then(|| (known.clone(), slot, disk))
        };
        Ok(wanted.into_iter().filter_map(own).collect())
    }

    /// Rebuilds the shards found damaged on a local disk.
    async fn rebuild_damaged(&self, id: DiskId, disk: &DiskStore) -> Result<()> {
        let mut after = None;
        loop {
            let lost = disk.lost(after, PART_COUNT).await?;
            let Some((last, _)) = lost.last() else { return Ok(()) };
            after = Some(*last);
            let map = self.current_map();
            let mut parts = Vec::new();
            let lookups = lost
                .into_iter()
                .map(|(key, _)| async move { self.links.look_up(key.chunk).await.map(|known| (key, known)) });
            let mut lookups = stream::iter(lookups).buffered(LOOKUPS_IN_FLIGHT);
            while let Some((key, known)) = lookups.try_next().await? {
                let slots = map.slots(map.pg(&key.chunk.id))?;
                let belongs_here = slots.get(usize::from(key.slot)).is_some_and(|slot| slot.disk == id);
                let is_registered =
                    known.as_ref().is_some_and(|known| known.stored.generation == key.generation);
                // It may read well again, so it goes only when nothing can need it.
                let is_spare = match known {
                    Some(known) if is_registered && belongs_here => {
                        parts.push((known, key.slot, id));
                        false
                    }
                    Some(_) if is_registered => self.is_at_home(&map, key).await,
                    other => {
                        other.is_none_or(|known| known.state != ChunkState::Lost)
                            && !self.cluster_map().may_have_unregistered_chunks()
                    }
                };
                if is_spare {
                    disk.delete(key).await?;
                }
            }
            let sum = self.ensure_shards(&map, parts).await;
            if sum.restored > 0 {
                info!(parts = sum.restored, disk = %id, "replaced damaged shards");
            }
        }
    }

    /// Audits the next slot.
    async fn audit(&self) {
        let tasks = self.slots(&self.current_map(), SlotState::Serving);
        let next = {
            let mut last = self.audited.lock().expect("lock poisoned");
            let order = |task: &Task| (task.pg, task.slot, task.disk);
            let after = tasks.iter().filter(|task| last.is_none_or(|last| order(task) > order(&last)));
            let next = after.min_by_key(|task| order(task)).copied();
            *last = next; // `None` restarts from the first slot.
            next
        };
        if let Some(task) = next {
            self.reconcile_slot(task).await;
            if let Err(e) = self.verify_random_chunk(task).await {
                debug!(pg = task.pg.0, slot = task.slot, "could not verify a sampled chunk's shards: {e}");
            }
        }
    }

    async fn reconcile_slot(&self, task: Task) {
        let Task { pg, slot, .. } = task;
        match self.reconcile(task).await {
            Ok(sum) if sum == Reconciled::default() => {}
            Ok(Reconciled { restored, failed, lost }) => {
                warn!(pg = pg.0, slot, restored, failed, lost, "a disk was missing shards");
            }
            Err(e) => debug!(pg = pg.0, slot, "a slot could not be audited: {e}"),
        }
    }
}

/// Whether the disk can take another concurrent backfill.
fn has_capacity(running_on: &BTreeMap<DiskId, usize>, disk: DiskId) -> bool {
    running_on.get(&disk).is_none_or(|count| *count < SLOTS_PER_DISK)
}
