//! What no chunk needs any more goes off the disks (I-GC): parts of chunks that garbage collection has let go of, and of writes
//! that never came to an end. Then the disks give back its room.
//!
//! Owns: the proof. A part goes only when its generation is so old that the index takes it no more, and the newest state of
//! the index has no chunk of that generation: nobody can need it again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::ShardKey;
use segments::DiskStore;
use tracing::{debug, info};
use types::limits::{COMPACT_STEP_SIZE, GC_PART_COST, GC_PART_COUNT, GC_PAUSE, HEAL_PERIOD};
use types::{ChunkId, ChunkKey, DiskId, GcEpoch, Result};

use crate::server::Blockserver;

/// Deletions that wait for the disk together.
const DELETIONS_IN_FLIGHT: usize = 64;
const EVERYTHING: (ChunkId, ChunkId) = (ChunkId([0; 32]), ChunkId([0xff; 32]));

/// After every cycle of garbage collection takes off the disks of a server what is not needed any more, and has them give back
/// room whenever that is worth it, for as long as it lives.
pub fn run_compaction(server: &Arc<Blockserver>) {
    let this = Arc::downgrade(server);
    env::task::spawn(async move {
        let mut tidy: BTreeMap<DiskId, GcEpoch> = BTreeMap::new();
        loop {
            env::time::sleep(HEAL_PERIOD).await;
            let Some(server) = this.upgrade() else { return };
            let epoch = server.current_map().gc_epoch;
            let looked_after = server.disks.open().into_iter().map(|(id, disk)| {
                let (server, is_tidy) = (&server, tidy.get(&id).copied().unwrap_or_default() >= epoch);
                async move { (id, server.look_after(id, &disk, (!is_tidy).then_some(epoch)).await) }
            });
            let done = futures::future::join_all(looked_after).await;
            tidy.extend(done.into_iter().filter(|(_, is_tidy)| *is_tidy).map(|(id, _)| (id, epoch)));
        }
    });
}

/// The share of a segment that must be garbage for the rest of it to be written again: the fuller a disk is, the less.
fn worth_it(free: u64, total: u64) -> u8 {
    match free.saturating_mul(100) / total.max(1) {
        20.. => 20,
        10.. => 10,
        _ => 5,
    }
}

/// True when the index takes no chunk of this generation any more. It is never behind the map.
fn has_expired(key: &ShardKey, epoch: GcEpoch) -> bool {
    key.generation.epoch().next() < epoch
}

impl Blockserver {
    /// Deletes what a disk has in excess, if there was a cycle since that was done, and has it give back room. True when it is
    /// tidy.
    async fn look_after(&self, id: DiskId, disk: &DiskStore, epoch: Option<GcEpoch>) -> bool {
        let deleted = match epoch {
            Some(epoch) => self.tidy(disk, epoch).await,
            None => Ok(0),
        };
        match &deleted {
            Ok(0) => {}
            Ok(parts) => info!(disk = %id, parts, "parts that no chunk needs are deleted"),
            Err(e) => debug!(disk = %id, "what it has in excess stays for now: {e}"),
        }
        if let Err(e) = self.compact(disk).await {
            debug!(disk = %id, "it gives no room back for now: {e}");
        }
        deleted.is_ok()
    }

    async fn compact(&self, disk: &DiskStore) -> Result<()> {
        loop {
            let stats = disk.stats()?;
            if stats.garbage == 0 || stats.is_rebuilding {
                return Ok(());
            }
            self.users.make_room(COMPACT_STEP_SIZE).await;
            if disk.compact_step(COMPACT_STEP_SIZE, worth_it(stats.free, stats.total)).await?.is_done {
                return Ok(());
            }
        }
    }

    /// Looks through all parts of a disk; returns how many went.
    pub(crate) async fn tidy(&self, disk: &DiskStore, epoch: GcEpoch) -> Result<u64> {
        let (mut deleted, mut after) = (0, None);
        loop {
            let page = disk.list_shards(EVERYTHING.0, EVERYTHING.1, after, GC_PART_COUNT).await?;
            let Some((last, _)) = page.last() else { return Ok(deleted) };
            after = Some(*last);
            let old: Vec<ShardKey> =
                page.into_iter().map(|(key, _)| key).filter(|key| has_expired(key, epoch)).collect();
            let orphans = self.orphans_among(old).await?;
            deleted += orphans.len() as u64;
            let deletions = stream::iter(orphans).map(|key| disk.delete(key));
            deletions.buffer_unordered(DELETIONS_IN_FLIGHT).try_collect::<()>().await?;
            self.users.make_room(GC_PART_COST).await;
            env::time::sleep(GC_PAUSE).await;
        }
    }

    async fn orphans_among(&self, mut keys: Vec<ShardKey>) -> Result<Vec<ShardKey>> {
        let chunks: Vec<ChunkKey> =
            keys.iter().map(|key| key.chunk).collect::<BTreeSet<_>>().into_iter().collect();
        if chunks.is_empty() {
            return Ok(keys);
        }
        let found = self.links.look_up_all(chunks).await?;
        let needed: BTreeSet<_> =
            found.into_iter().flatten().map(|known| (known.stored.chunk, known.stored.generation)).collect();
        keys.retain(|key| !needed.contains(&(key.chunk, key.generation)));
        Ok(keys)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_disk_gives_back_more() {
        for (free, want) in [(100, 20), (20, 20), (19, 10), (10, 10), (9, 5), (0, 5)] {
            assert_eq!(worth_it(free, 100), want, "{free} % free");
        }
        assert_eq!(worth_it(0, 0), 5);
    }
}
