//! The public interface of a disk.
//!
//! Owns: the read threads, read timeouts, and the meaning of each result.
//! Knows nothing of: segments, batches.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use env::task::DiskPool;
use env::{Clock, Env, time};
use kv::Kv;
use proto::block::{ShardKey, ShardMeta};
use tokio::sync::oneshot;
use types::limits::DISK_READ_TIMEOUT;
use types::{ChunkId, ChunkKey, DiskId, DiskUuid, Error, ErrorKind, Generation, Result};

use crate::cached::CachedShard;
use crate::change::Change;
use crate::committer::Committer;
use crate::compact::{self, Compacted};
use crate::gaps;
use crate::health::{DiskFailures, Kind};
use crate::index::{Damage, Entry, Mode, ShardState, Tables, Totals, index_unavailable};
use crate::limits::{DISK_QUEUE_RETRY_MS, DISK_READ_QUEUE_COUNT_MAX, DISK_READ_THREAD_COUNT};
use crate::open::{DiskConfig, open_engine};
use crate::progress::ScrubProgress;
use crate::read::read_record;
use crate::scrub::{self, ScrubStep};
use crate::shared::{Shared, Status};
use crate::space::Purpose;
use crate::state::DiskCondition;

/// A disk's statistics.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskStats {
    /// Operational state.
    pub state: DiskCondition,
    /// Number of live shards and replicas.
    pub records: u64,
    /// Total payload size in bytes.
    pub bytes: u64,
    /// Total size of the records that no live shard needs: see [`DiskStore::compact_step`].
    pub garbage: u64,
    /// Free bytes in the file system.
    pub free: u64,
    /// Total size of the file system in bytes.
    pub total: u64,
    /// Number of damaged extents that were found and taken out of use.
    pub quarantined: u64,
    /// Number of shards lost with those extents that have not been rewritten: see [`DiskStore::lost`].
    pub lost: u64,
    /// The index is being rebuilt, so the counts above are incomplete.
    pub is_rebuilding: bool,
    /// The device with the index is full, so new shards are refused. The state does not show it, since that would make the
    /// cluster empty a disk that has room.
    pub is_index_full: bool,
    /// Moving average of read latency, including queueing, in microseconds; 0 before the first read.
    pub read_micros: u64,
    /// Moving average of durable write latency.
    pub sync_micros: u64,
    /// Error counts since the disk was opened.
    pub failures: DiskFailures,
}

/// A shard, or a range of one, that was read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShardFound {
    /// The shard's key, which matters if the newest was requested.
    pub key: ShardKey,
    /// How its chunk was coded.
    pub meta: ShardMeta,
    /// Size of the whole shard in bytes.
    pub size: u32,
    /// The requested bytes.
    pub bytes: Bytes,
}

/// An open disk. Dropping it waits for the batch in progress and unlocks the directory.
#[derive(Debug)]
pub struct DiskStore {
    clock: Clock,
    shared: Arc<Shared>,
    committer: Arc<Committer>,
    readers: DiskPool,
}

/// Identifies an index that may be missing entries.
#[derive(Debug)]
pub struct Doubt(Tables);

impl DiskStore {
    /// Opens a disk, or formats an empty directory. Once the disk's identity is verified, `open_index` opens
    /// the index in the given directory; if it returns `Corrupt`, that directory is removed and it is called
    /// again. `Invalid` for an unexpected disk; `Conflict` for one in use. Blocks during recovery. A new
    /// index is built in the background, and lookups of earlier data are `Unavailable` until it is complete.
    pub fn open(
        env: &Env,
        config: DiskConfig,
        open_index: impl Fn(&std::path::Path) -> Result<Arc<dyn Kv>> + Send + Sync + 'static,
    ) -> Result<Arc<Self>> {
        let engine = open_engine(env, config, open_index)?;
        let shared = engine.shared.clone();
        let committer = Arc::new(Committer::start(engine));
        let (count, waiting) = (DISK_READ_THREAD_COUNT, DISK_READ_QUEUE_COUNT_MAX);
        let readers = DiskPool::start("disk-reader", &shared.disk, count, waiting);
        Ok(Arc::new(Self { clock: env.clock.clone(), shared, committer, readers }))
    }

    /// Which physical disk this is.
    pub fn uuid(&self) -> DiskUuid {
        self.shared.superblock().uuid
    }

    /// Its id in the cluster; `None` until [`DiskStore::assign`].
    pub fn id(&self) -> Option<DiskId> {
        self.shared.superblock().disk
    }

    /// Records the id that the cluster assigned; `Conflict` when it has another one. Blocks for two syncs.
    pub fn assign(&self, id: DiskId) -> Result<()> {
        match self.id() {
            Some(old) if old == id => Ok(()),
            Some(old) => Err(Error::conflict(format!("disk {} already has id {old}, not {id}", self.uuid()))),
            None => self.shared.update_superblock(|superblock| superblock.disk = Some(id)),
        }
    }

    /// Stores a shard durably. A repeat is a cheap success; different bytes under the same key are a
    /// `Conflict`. `crc` is the sender's payload CRC, or `None` if it was encoded locally. `Unavailable` on a
    /// CRC mismatch or a read-only disk; `Busy` if the queue is full or the disk is too full for this
    /// purpose.
    pub async fn put_shard(
        &self,
        key: ShardKey,
        meta: ShardMeta,
        payload: Bytes,
        crc: Option<u32>,
        purpose: Purpose,
    ) -> Result<()> {
        self.submit(Change::Put { key, meta, payload, crc, purpose }).await
    }

    /// Deletes a shard durably. Deleting an absent shard succeeds.
    pub async fn delete(&self, key: ShardKey) -> Result<()> {
        self.submit(Change::Delete { key }).await
    }

    /// Durably marks a shard lost after a remote reader has proven it wrong despite valid checksums.
    pub async fn distrust(&self, key: ShardKey) -> Result<()> {
        self.submit(Change::Distrust { key }).await
    }

    /// Reads a shard, or a byte range of it. Defaults to the newest generation and any slot. A damaged shard
    /// is `Corrupt`, not `NotFound`, until it reads well again or is rewritten or deleted. An empty range queries only
    /// the index.
    pub async fn get_shard(
        &self,
        chunk: ChunkKey,
        slot: Option<u8>,
        generation: Option<Generation>,
        range: Option<Range<u32>>,
    ) -> Result<ShardFound> {
        if range.is_none()
            && let Some(shard) = self.find_cached(chunk, slot, generation)
            && let Some(bytes) = shard.read(&self.shared)
        {
            return Ok(ShardFound { key: shard.key, meta: shard.meta(), size: bytes.len() as u32, bytes });
        }
        let committer = self.committer.clone();
        let read = self.blocking(move |shared| {
            loop {
                let (key, entry, is_lost) = find(shared, chunk, slot, generation)?;
                assert!(
                    key.chunk == chunk
                        && slot.is_none_or(|slot| key.slot == slot)
                        && generation.is_none_or(|generation| key.generation == generation),
                    "the index returns the requested key: {key:?}"
                );
                let read = match range.as_ref().is_some_and(Range::is_empty) {
                    true if is_lost => Err(damaged(chunk)),
                    true => Ok(Bytes::new()),
                    false => read_record(shared, &key, &entry, range.clone()),
                };
                let finding = match &read {
                    Err(error) if error.kind() == ErrorKind::Conflict => continue,
                    Err(error) if error.kind() == ErrorKind::Corrupt && !is_lost => {
                        tracing::error!("disk {}: {error}; quarantined", shared.root.display());
                        Some(Change::Quarantine { key, entry })
                    }
                    Ok(bytes) if is_lost && bytes.len() == entry.payload_size as usize => {
                        Some(Change::Recover { key, entry })
                    }
                    _ => None,
                };
                let found =
                    read.map(|bytes| ShardFound { key, meta: entry.meta, size: entry.payload_size, bytes });
                // Record it here rather than in the caller, since a bad sector outlasts most timeouts.
                return Ok((found, finding.map(|change| committer.enqueue(change))));
            }
        });
        let (found, recorded) = read.await?;
        let recorded = match recorded {
            None => Ok(()),
            Some(Ok(answer)) => {
                answer.await.unwrap_or_else(|_| Err(Error::internal("the committer stopped")))
            }
            Some(Err(busy)) => Err(busy),
        };
        if let Err(failed) = recorded {
            let root = self.shared.root.display();
            tracing::error!("disk {root}: could not record the state of a shard: {failed}");
        }
        found
    }

    /// Like [`DiskStore::get_shard`], but only looks the shard up, and only in memory. It does not block.
    pub fn find_cached(
        &self,
        chunk: ChunkKey,
        slot: Option<u8>,
        generation: Option<Generation>,
    ) -> Option<CachedShard> {
        CachedShard::find(&self.shared, chunk, slot, generation)
    }

    /// Whether the index lists the shard. Its bytes are not checked.
    pub async fn has(&self, key: ShardKey) -> Result<bool> {
        self.blocking(move |shared| match shared.known(&key)? {
            ShardState::Unknown => Err(index_unavailable()),
            known => Ok(matches!(known, ShardState::Stored(_))),
        })
        .await
    }

    /// Up to `limit` damaged shards that must be rebuilt, in order, after `after`.
    pub async fn lost(&self, after: Option<ShardKey>, limit: usize) -> Result<Vec<(ShardKey, ShardMeta)>> {
        self.blocking(move |shared| shared.query_index(|tables| tables.lost(after, limit))).await
    }

    /// Up to `limit` shards of the chunks from `first` to `last`, in order, after `after`.
    pub async fn list_shards(
        &self,
        first: ChunkId,
        last: ChunkId,
        after: Option<ShardKey>,
        limit: usize,
    ) -> Result<Vec<(ShardKey, ShardMeta)>> {
        self.blocking(move |shared| {
            let found = shared.query_index(|tables| tables.list((first, last), after, limit))?;
            Ok(found.into_iter().map(|(key, entry)| (key, entry.meta)).collect())
        })
        .await
    }

    /// Scrubs about `budget` bytes from the persisted position and marks damaged or unreadable shards lost.
    /// The caller sets the pace. `Unavailable` during an index rebuild.
    pub async fn scrub_step(&self, budget: u64) -> Result<ScrubProgress> {
        let (shared, now) = (self.shared.clone(), self.clock.wall());
        let ScrubStep { progress, losses } =
            self.committer.run(move || scrub::step(&shared, now, budget)).await?;
        for change in losses {
            // On failure the progress is not saved, so the damage is found again.
            self.submit(change).await?;
        }
        self.blocking(move |shared| {
            shared.query_index(|tables| tables.set_scrub_progress(&scrub::begin_pass(progress)))?;
            Ok(progress)
        })
        .await
    }

    /// The progress of [`DiskStore::scrub_step`].
    pub async fn scrub_progress(&self) -> Result<ScrubProgress> {
        self.blocking(|shared| shared.query_index(|tables| tables.scrub_progress())).await
    }

    /// Reclaims disk space by rewriting about `budget` live bytes from segments with at least
    /// `garbage_percent_min` percent garbage. The next step resumes there, and the caller sets the pace.
    /// `Unavailable` during an index rebuild or on a read-only disk; `Busy` if the write queue is full.
    pub async fn compact_step(&self, budget: u64, garbage_percent_min: u8) -> Result<Compacted> {
        compact::step(&self.committer, &self.shared, budget, garbage_percent_min).await
    }

    /// Makes the index durable, so that closing the disk has nothing left to write. `Unavailable` during an
    /// index rebuild.
    pub async fn flush_index(&self) -> Result<()> {
        self.blocking(|shared| shared.query_index(Tables::flush)).await
    }

    /// Waits for one attempt at the pending background work: index rebuild and sealing.
    pub async fn settled(&self) {
        self.committer.idle().await;
    }

    /// Whether the index was rebuilt or found segments missing since [`DiskStore::trust`]. Shards that were
    /// unreadable then appear absent rather than lost, so only reconciliation can find them. `Unavailable`
    /// during an index rebuild.
    pub async fn doubt(&self) -> Result<Option<Doubt>> {
        let query = |tables: &Tables| Ok((!tables.is_trusted()?).then(|| Doubt(tables.clone())));
        self.blocking(move |shared| shared.query_index(query)).await
    }

    /// Records that the disk has been reconciled since this doubt arose.
    pub async fn trust(&self, doubt: Doubt) -> Result<()> {
        self.blocking(move |_| doubt.0.trust()).await
    }

    /// Tries again to read what could not be read when it was indexed, and indexes the shards in it. Returns a doubt if
    /// there was any such gap. `Unavailable` during an index rebuild.
    pub async fn reread_gaps(&self) -> Result<Option<Doubt>> {
        let query = |tables: &Tables| Ok((Doubt(tables.clone()), tables.gaps()?));
        let (doubt, found) = self.blocking(move |shared| shared.query_index(query)).await?;
        for gap in found.iter().copied() {
            let shared = self.shared.clone();
            if let Some(change) = self.committer.run(move || gaps::reread(&shared, gap)).await? {
                self.submit(change).await?;
            }
        }
        Ok((!found.is_empty()).then_some(doubt))
    }

    /// Lets compaction have those gaps, because no shard has been missing since that doubt arose.
    pub async fn give_up_gaps(&self, doubt: Doubt) -> Result<()> {
        self.blocking(move |_| doubt.0.forget_gaps()).await
    }

    /// Sets the slow flag, which the caller determines by comparing disks.
    pub fn set_slow(&self, is_slow: bool) {
        self.shared.status().is_slow = is_slow;
    }

    /// The disk's statistics. Queries the file system, so it blocks while the disk hangs.
    pub fn stats(&self) -> Result<DiskStats> {
        self.shared.refresh_space()?;
        Ok(self.cached_stats())
    }

    /// The statistics with the free space as last queried. It never blocks, so async code may call it.
    pub fn cached_stats(&self) -> DiskStats {
        let space = self.shared.cached_space();
        let is_index_full = !self.shared.status().index_has_space(Purpose::Store);
        let state = self.shared.state(space);
        let Status { totals, damage, .. } = self.shared.status().clone();
        let (Totals { records, bytes, garbage }, Damage { quarantined, lost }) = (totals, damage);
        let (read_micros, sync_micros) = self.shared.health.averages();
        self.committer.wake();
        DiskStats {
            state,
            records,
            bytes,
            garbage,
            free: space.free,
            total: space.total,
            quarantined,
            lost,
            is_rebuilding: self.shared.index.mode() != Mode::Ready,
            is_index_full,
            read_micros,
            sync_micros,
            failures: self.shared.health.failures(),
        }
    }

    async fn submit(&self, change: Change) -> Result<()> {
        self.committer.submit(change).await
    }

    /// Runs a read on one of the disk's threads. It runs to completion even if the caller times out.
    async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Shared) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.committer.wake();
        let (done, answer) = oneshot::channel();
        let (shared, operation) = (self.shared.clone(), self.shared.health.begin(Kind::Read));
        let is_queued = self.readers.try_push(move || {
            let result = work(&shared);
            // Drop before responding, since the caller may then close the disk.
            drop((operation, shared));
            let _ = done.send(result);
        });
        let root = self.shared.root.display();
        if !is_queued {
            return Err(Error::busy(format!("disk {root}: too many reads are queued"), DISK_QUEUE_RETRY_MS));
        }
        match time::timeout(DISK_READ_TIMEOUT, answer).await {
            Ok(result) => result.map_err(|_| Error::internal("a disk's thread failed"))?,
            Err(time::Elapsed) => {
                self.shared.health.count(|count| count.timeouts += 1);
                Err(Error::unavailable(format!("disk {root} has not answered in time; ask another one")))
            }
        }
    }
}

fn damaged(chunk: ChunkKey) -> Error {
    Error::corrupt(format!("chunk {chunk} was on this disk and is damaged"))
}

/// The requested shard, the newest if several match, and whether it counts as lost.
fn find(
    shared: &Shared,
    chunk: ChunkKey,
    slot: Option<u8>,
    generation: Option<Generation>,
) -> Result<(ShardKey, Entry, bool)> {
    let found = match (slot, generation) {
        (Some(slot), Some(generation)) => {
            let key = ShardKey { chunk, generation, slot };
            Some((key, shared.known(&key)?))
        }
        _ => shared.query_index(|tables| {
            Ok(match tables.newest(chunk, slot, generation)? {
                Some((key, entry)) => Some((key, ShardState::Stored(entry))),
                None => tables
                    .newest_lost(chunk, slot, generation)?
                    .map(|(key, loss)| (key, ShardState::Lost(loss))),
            })
        })?,
    };
    match found {
        Some((key, ShardState::Stored(entry))) => Ok((key, entry, false)),
        Some((key, ShardState::Lost(loss))) => {
            loss.kept.map(|entry| (key, entry, true)).ok_or_else(|| damaged(chunk))
        }
        Some((_, ShardState::Unknown)) => Err(index_unavailable()),
        Some((_, ShardState::Absent)) | None => {
            Err(Error::not_found(format!("chunk {chunk} is not on this disk")))
        }
    }
}
