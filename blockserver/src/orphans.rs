//! Deletes orphaned shards (I-GC), left by swept or recoded chunks and unfinished writes, and reclaims their disk space.
//!
//! Owns: the safety condition. A shard is deleted only if its generation is too old to be registered and the
//! latest index state has no chunk of that generation, so it can never be needed again. Other generations of an existing
//! chunk stay while a restore may need them, and all stay while a restored cluster lacks content.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use placement::SlotState;
use proto::block::ShardKey;
use proto::index::{ChunkState, KnownChunk};
use proto::map::ClusterMap;
use segments::DiskStore;
use tracing::{debug, info};
use types::limits::GC_PAUSE;
use types::{ChunkId, ChunkKey, DiskId, Error, GcEpoch, Generation, Result};

use crate::limits::{COMPACT_STEP_SIZE, GC_PART_COST, GC_PART_COUNT, HEAL_PERIOD};
use crate::server::Blockserver;

/// Maximum number of concurrent deletions per disk.
const DELETIONS_IN_FLIGHT: usize = 64;
pub(crate) const EVERYTHING: (ChunkId, ChunkId) = (ChunkId([0; 32]), ChunkId([0xff; 32]));

/// Deletes orphaned and stray shards and compacts disks when worthwhile, until the server is dropped.
pub fn run_compaction(server: &Arc<Blockserver>) {
    let this = Arc::downgrade(server);
    env::task::spawn(crate::strays::run(this.clone()));
    env::task::spawn(async move {
        let mut cleaned_at: BTreeMap<DiskId, GcEpoch> = BTreeMap::new();
        loop {
            env::time::sleep(HEAL_PERIOD).await;
            let Some(server) = this.upgrade() else { return };
            let epoch = server.current_map().gc_epoch;
            let passes = server.disks.open().into_iter().map(|(id, disk)| {
                let (server, is_clean) = (&server, cleaned_at.get(&id).copied().unwrap_or_default() >= epoch);
                async move { (id, server.clean_disk(id, &disk, (!is_clean).then_some(epoch)).await) }
            });
            let done = futures::future::join_all(passes).await;
            cleaned_at.extend(done.into_iter().filter(|(_, is_clean)| *is_clean).map(|(id, _)| (id, epoch)));
        }
    });
}

/// The garbage percentage at which a segment is compacted; lower on fuller disks.
fn garbage_threshold(free: u64, total: u64) -> u8 {
    match free.saturating_mul(100) / total.max(1) {
        20.. => 20,
        10.. => 10,
        _ => 5,
    }
}

/// Whether an index in this epoch would reject the generation.
fn has_expired(generation: Generation, epoch: GcEpoch) -> bool {
    generation.epoch().next() < epoch
}

/// Whether a chunk can do without its other generations. The newest backup may name the one before a recent recoding, and
/// a restored index may name one that is gone, until repair has recovered the chunk from another.
fn is_settled(map: &ClusterMap, known: &KnownChunk, epoch: GcEpoch) -> bool {
    let slots = map.slots(map.pg(&known.stored.chunk.id));
    has_expired(known.stored.generation, epoch)
        && known.state != ChunkState::Lost
        && slots.is_ok_and(|slots| slots.iter().all(|slot| slot.state != SlotState::Syncing))
}

impl Blockserver {
    /// Deletes a disk's orphans if a cycle has run since the last pass, then compacts it. Returns true if no
    /// work remains.
    async fn clean_disk(&self, id: DiskId, disk: &DiskStore, epoch: Option<GcEpoch>) -> bool {
        let deleted = match epoch {
            Some(epoch) => self.delete_orphans(disk, epoch).await,
            None => Ok(0),
        };
        match &deleted {
            Ok(0) => {}
            Ok(parts) => info!(disk = %id, parts, "deleted orphaned shards"),
            Err(e) => debug!(disk = %id, "cannot delete orphaned shards yet: {e}"),
        }
        if let Err(e) = self.compact(disk).await {
            debug!(disk = %id, "cannot reclaim disk space yet: {e}");
        }
        deleted.is_ok()
    }

    async fn compact(&self, disk: &DiskStore) -> Result<()> {
        loop {
            let stats = disk.cached_stats();
            if stats.garbage == 0 || stats.is_rebuilding {
                return Ok(());
            }
            self.throttle.wait_for_budget(COMPACT_STEP_SIZE).await;
            if disk.compact_step(COMPACT_STEP_SIZE, garbage_threshold(stats.free, stats.total)).await?.is_done
            {
                return Ok(());
            }
        }
    }

    /// Scans all shards of a disk and returns the number deleted.
    pub(crate) async fn delete_orphans(&self, disk: &DiskStore, epoch: GcEpoch) -> Result<u64> {
        let (mut deleted, mut after) = (0, None);
        // An index that was down has missed cycles, and may still register the writes from before.
        let epoch = self.links.index_epoch(epoch).await?;
        loop {
            let began = env::time::now();
            let page = disk.list_shards(EVERYTHING.0, EVERYTHING.1, after, GC_PART_COUNT).await?;
            let Some((last, _)) = page.last() else { return Ok(deleted) };
            after = Some(*last);
            let has_more = page.len() == GC_PART_COUNT;
            let old: Vec<ShardKey> = page
                .into_iter()
                .map(|(key, _)| key)
                .filter(|key| has_expired(key.generation, epoch))
                .collect();
            let orphans = self.orphans_among(old, epoch).await?;
            if has_more {
                jobs::rest(began).await;
            }
            let count = orphans.len() as u64;
            deleted += count;
            let deletions = stream::iter(orphans).map(|key| disk.delete(key));
            deletions.buffer_unordered(DELETIONS_IN_FLIGHT).try_collect::<()>().await?;
            if count > 0 {
                self.throttle.wait_for_budget(count * GC_PART_COST / GC_PART_COUNT as u64).await;
            }
            env::time::sleep(GC_PAUSE).await;
        }
    }

    async fn orphans_among(&self, mut keys: Vec<ShardKey>, epoch: GcEpoch) -> Result<Vec<ShardKey>> {
        let chunks: Vec<ChunkKey> =
            keys.iter().map(|key| key.chunk).collect::<BTreeSet<_>>().into_iter().collect();
        if chunks.is_empty() {
            return Ok(keys);
        }
        // The map comes first: a slot that it calls filled has already reported its losses.
        let map = self.current_map();
        if self.cluster_map().may_have_unregistered_chunks() {
            return Err(Error::unavailable("the restored cluster has not found all its content"));
        }
        let found = self.links.look_up_all(chunks).await?;
        if self.cluster_map().epoch.history() != map.epoch.history() {
            return Err(Error::stale_epoch("the cluster has been restored"));
        }
        let found = BTreeMap::from_iter(found.into_iter().flatten().map(|known| (known.stored.chunk, known)));
        keys.retain(|key| {
            let is_replaced = |known: &KnownChunk| {
                known.stored.generation != key.generation && is_settled(&map, known, epoch)
            };
            found.get(&key.chunk).is_none_or(is_replaced)
        });
        Ok(keys)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_is_compacted_more_eagerly() {
        for (free, want) in [(100, 20), (20, 20), (19, 10), (10, 10), (9, 5), (0, 5)] {
            assert_eq!(garbage_threshold(free, 100), want, "{free} % free");
        }
        assert_eq!(garbage_threshold(0, 0), 5);
    }
}
