//! Recodes the replicas of small chunks as stripes once they are cold (decision 0068).
//!
//! Owns: which chunks are due, and the space that a cycle may take. The disk of a chunk's first replica does the work.
//! Knows nothing of: deleting the replicas, which become orphans.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Weak};

use futures::future::join_all;
use futures::stream::{self, StreamExt};
use placement::SlotState;
use proto::block::{ChunkKind, Layout, ShardKey, ShardMeta};
use proto::index::{ChunkState, KnownChunk, StoredChunk};
use proto::map::ClusterMap;
use tracing::info;
use types::limits::{COLD_STRIPE_SIZE_MIN, GC_PAUSE};
use types::{DiskId, Error, GcEpoch, PgId, Profile, Result};

use crate::limits::{
    COLD_CHUNKS_IN_FLIGHT, COLD_FAILURE_COUNT_MAX, COLD_FREE_PERCENT_MAX, GC_PART_COUNT, HEAL_PERIOD,
};
use crate::orphans::EVERYTHING;
use crate::recode::has_room;
use crate::server::Blockserver;

/// After each GC cycle, recodes the small chunks that are `age` cycles old, until the server is dropped.
pub fn run_striping(server: &Arc<Blockserver>, age: NonZeroU32) {
    let this = Arc::downgrade(server);
    env::task::spawn(async move {
        let mut passed: BTreeMap<DiskId, GcEpoch> = BTreeMap::new();
        loop {
            env::time::sleep(HEAL_PERIOD).await;
            let Some(server) = this.upgrade() else { return };
            let (map, disks) = (server.current_map(), server.disks.open());
            drop(server);
            let Some(cold_by) = map.gc_epoch.0.checked_sub(age.get()).map(GcEpoch) else { continue };
            // The disks may share a file system.
            let count = disks.len() as u64;
            let due = disks.into_iter().filter(|(id, _)| {
                map.profile.k > 1 && has_room(&map, *id) && passed.insert(*id, cold_by) != Some(cold_by)
            });
            let passes = due.map(|(id, disk)| {
                Pass::new(id, cold_by, disk.cached_stats().free / 100 * COLD_FREE_PERCENT_MAX / count)
                    .run(&this)
            });
            join_all(Vec::from_iter(passes)).await;
        }
    });
}

/// One walk through a disk's shards.
#[derive(Default)]
pub(crate) struct Pass {
    disk: DiskId,
    /// The newest epoch whose chunks are cold.
    cold_by: GcEpoch,
    /// Bytes that it may still write.
    room: u64,
    after: Option<ShardKey>,
    chunk_count: u64,
    saved_size: u64,
    /// Since the last success.
    failure_count: usize,
}

impl Pass {
    pub(crate) fn new(disk: DiskId, cold_by: GcEpoch, room: u64) -> Self {
        Self { disk, cold_by, room, ..Self::default() }
    }

    /// Holds the server and the disk only for a page, so that they can close.
    pub(crate) async fn run(mut self, server: &Weak<Blockserver>) {
        while let Some(server) = server.upgrade() {
            match self.recode_page(&server).await {
                Ok(true) => env::time::sleep(GC_PAUSE).await,
                Ok(false) => break,
                Err(e) => {
                    info!(disk = %self.disk, "small chunks stay copies until the next cycle: {e}");
                    break;
                }
            }
        }
        if self.chunk_count > 0 {
            let (chunks, saved_bytes) = (self.chunk_count, self.saved_size);
            info!(disk = %self.disk, chunks, saved_bytes, "recoded small chunks; their copies go after two more cycles");
        }
    }

    /// Returns whether more pages follow.
    async fn recode_page(&mut self, server: &Blockserver) -> Result<bool> {
        let page = match server.disks.get(&self.disk) {
            Some(disk) => disk.list_shards(EVERYTHING.0, EVERYTHING.1, self.after, GC_PART_COUNT).await?,
            None => return Ok(false),
        };
        self.after = page.last().map(|(key, _)| *key);
        let map = &server.current_map();
        let due = self.due_among(server, map, &page).await?;
        let recode =
            |old: KnownChunk| async move { (old.stored, server.replace_with_stripe(map, &old).await) };
        let mut outcomes = stream::iter(due).map(recode).buffer_unordered(COLD_CHUNKS_IN_FLIGHT);
        while let Some((old, outcome)) = outcomes.next().await {
            match outcome {
                Ok(new) => new.map_or(Ok(()), |new| self.count(&old, &new))?,
                Err(e) if self.failure_count == COLD_FAILURE_COUNT_MAX => return Err(e),
                Err(e) => {
                    self.failure_count += 1;
                    server.log_failure(
                        self.disk,
                        format_args!("chunk {} cannot be recoded yet: {e}", old.chunk),
                    );
                }
            }
        }
        Ok(page.len() == GC_PART_COUNT)
    }

    /// Fails once the room is used up.
    fn count(&mut self, old: &StoredChunk, new: &StoredChunk) -> Result<()> {
        (self.chunk_count, self.failure_count) = (self.chunk_count + 1, 0);
        self.saved_size += u64::from(old.sizes.disk.saturating_sub(new.sizes.disk));
        let room = self.room.checked_sub(new.sizes.disk.into());
        self.room =
            room.ok_or_else(|| Error::unavailable("this one has taken its share of the free space"))?;
        Ok(())
    }

    async fn due_among(
        &self,
        server: &Blockserver,
        map: &ClusterMap,
        page: &[(ShardKey, ShardMeta)],
    ) -> Result<Vec<KnownChunk>> {
        let cold = Vec::from_iter(page.iter().filter(|(key, meta)| {
            (key.slot, meta.layout) == (0, Layout::Replica)
                && key.generation.epoch() <= self.cold_by
                && meta.stored_size as usize >= COLD_STRIPE_SIZE_MIN
                && is_ready(map, map.pg(&key.chunk.id), self.disk)
        }));
        if cold.is_empty() {
            return Ok(Vec::new());
        }
        let known = server.links.look_up_all(cold.iter().map(|(key, _)| key.chunk).collect()).await?;
        let due = cold.into_iter().zip(known).filter_map(|((key, _), known)| {
            known.filter(|known| {
                known.stored.generation == key.generation
                    && known.exceptions.is_empty()
                    && is_worth_a_stripe(known)
            })
        });
        Ok(due.collect())
    }
}

/// Manifest nodes are not, because every cycle reads them.
pub(crate) fn is_worth_a_stripe(KnownChunk { stored, state, .. }: &KnownChunk) -> bool {
    (*state, stored.kind) == (ChunkState::Live, ChunkKind::Data)
        && stored.sizes.stored as usize >= COLD_STRIPE_SIZE_MIN
}

/// Whether a group begins on this disk, needs no repair, and protects a stripe as well as replicas.
fn is_ready(map: &ClusterMap, pg: PgId, disk: DiskId) -> bool {
    let Ok(slots) = map.slots(pg) else { return false };
    let nodes = || slots.iter().filter_map(|slot| map.node_of(slot.disk));
    slots.first().is_some_and(|first| first.disk == disk)
        && slots.iter().all(|slot| slot.state == SlotState::Serving && has_room(map, slot.disk))
        && is_as_safe(map.profile, &Vec::from_iter(nodes().map(|(id, _)| id)))
        && is_as_safe(map.profile, &Vec::from_iter(nodes().map(|(_, node)| &node.zone)))
}

/// Whether a stripe survives the loss of every failure domain that the replicas would. `domains` has that of each slot.
fn is_as_safe<T: PartialEq>(profile: Profile, domains: &[T]) -> bool {
    let loses = |lost: &T, count| {
        domains.iter().take(count).filter(|domain| *domain == lost).count() > profile.m.into()
    };
    domains.iter().all(|lost| !loses(lost, profile.n()) || loses(lost, profile.replicas()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stripe_must_survive_what_the_replicas_do() {
        for (domains, want) in [
            ("abcdef", true),
            ("abcabc", true),
            ("aaaaaa", true),
            ("ababab", false),
            ("aaabbb", false),
            ("abcaad", false),
        ] {
            assert_eq!(is_as_safe(Profile { k: 4, m: 2 }, domains.as_bytes()), want, "{domains}");
        }
    }
}
