//! Recodes chunks as stripes of the current profile (I-HEAL, decision 0067).
//!
//! Owns: the order that keeps a chunk protected. Every new shard is durable on its slot's disk before the index names
//! them, and the old ones are deleted only after that.
//! Knows nothing of: finding such chunks, which is part of filling a group's last slot, and of `cold`.

use env::mutant::Mutant;
use futures::future::{join_all, try_join_all};
use futures::stream::{self, StreamExt};
use proto::block::ShardKey;
use proto::index::{ChunkState, KnownChunk, Registration, StoredChunk};
use proto::map::ClusterMap;
use segments::DiskCondition;
use types::limits::STRIPE_SIZE_MIN;
use types::{DiskId, Error, ErrorKind, Result};

use crate::put::{Incoming, Plan};
use crate::server::Blockserver;
use crate::sources::Sources;

/// Maximum number of chunks recoded at once for one group. Each is in memory several times.
const CHUNKS_IN_FLIGHT: usize = 2;

/// Whether the holder of a slot has to recode a chunk.
pub(crate) fn is_due(map: &ClusterMap, known: &KnownChunk, slot: u8) -> bool {
    usize::from(slot) + 1 == map.profile.n()
        && known.state != ChunkState::Lost
        && !known.stored.suits(map.profile)
        && !Mutant::RecodingSkipped.is_planted()
}

impl Blockserver {
    /// Recodes chunks on behalf of a local disk, and returns the number that have to be tried again.
    pub(crate) async fn recode_all(&self, chunks: Vec<KnownChunk>, disk: DiskId) -> u64 {
        let outcomes = stream::iter(chunks).map(|known| async move {
            let outcome = self.recode(&known, disk).await;
            outcome.inspect_err(|e| {
                self.log_failure(
                    disk,
                    format_args!("chunk {} cannot be recoded yet: {e}", known.stored.chunk),
                )
            })
        });
        let outcomes = outcomes.buffer_unordered(CHUNKS_IN_FLIGHT);
        outcomes.fold(0, |failed, outcome| async move { failed + u64::from(outcome.is_err()) }).await
    }

    async fn recode(&self, known: &KnownChunk, disk: DiskId) -> Result<()> {
        let (old, map) = (known.stored, self.current_map());
        let Some(new) = self.replace_with_stripe(&map, known).await? else { return Ok(()) };
        self.progress.record_restored(env::time::now(), disk, new.sizes.disk.into());
        // Whatever remains is deleted as an orphan.
        let slots = map.slots(map.pg(&old.chunk.id))?;
        let (sources, mut deletions) = (Sources::of(&map, slots, Some(known)), Vec::new());
        for slot in 0..known.part_count(map.profile) {
            let key = ShardKey { chunk: old.chunk, generation: old.generation, slot };
            deletions.extend(sources.of_slot(slot).iter().map(|disk| self.delete_shard_on(&map, *disk, key)));
        }
        join_all(deletions).await;
        Ok(())
    }

    /// Writes a chunk as a stripe of the map's profile, and has the index name that. The old shards stay. `None` if its
    /// keys are destroyed, which makes it garbage.
    pub(crate) async fn replace_with_stripe(
        &self,
        map: &ClusterMap,
        known: &KnownChunk,
    ) -> Result<Option<StoredChunk>> {
        let old = known.stored;
        if self.keys.current(old.chunk.scope.tenant()).await.is_err_and(|e| e.kind() == ErrorKind::NotFound) {
            return Ok(None);
        }
        let lacks_room = |disk: DiskId| !has_room(map, disk) || self.is_nearly_full(disk);
        if let Some(slot) = map.slots(map.pg(&old.chunk.id))?.iter().find(|slot| lacks_room(slot.disk)) {
            return Err(Error::unavailable(format!("disk {} is down or nearly full", slot.disk)));
        }
        // A small chunk costs the disks as many operations as a larger one.
        self.throttle.wait_for_budget(u64::from(old.sizes.stored).max(STRIPE_SIZE_MIN as u64)).await;
        // It keeps its key: the backups that have the chunk may lack a newer one.
        let (key, body) = self.open_payload(map, self.read_registered(map, known).await?, None).await?;
        let Plan { meta, stored, parts } =
            self.plan(map, Incoming::of(old.chunk, old.kind, body)?, &key, 0).await?;
        let writes =
            parts.iter().map(|part| self.put_shard_on(map, part.home, part.key, meta, part.bytes.clone()));
        try_join_all(Vec::from_iter(writes)).await?;
        let parts = parts.iter().map(|part| (part.key.slot, part.home)).collect();
        match self.links.recode(old.generation, Registration { stored, parts, mark: None }).await? {
            true => Ok(Some(stored)),
            false => Err(Error::conflict("it has changed meanwhile")),
        }
    }

    /// Whether a local disk must keep its space for uploads. The map says so only after a heartbeat.
    fn is_nearly_full(&self, disk: DiskId) -> bool {
        let state = self.disks.get(&disk).map(|disk| disk.cached_stats().state);
        matches!(state, Some(DiskCondition::BackfillFull | DiskCondition::Full))
    }
}

/// Whether a disk takes recoded shards.
pub(crate) fn has_room(map: &ClusterMap, disk: DiskId) -> bool {
    map.is_live(disk) && !map.state(disk).is_some_and(|state| state.is_nearly_full())
}
