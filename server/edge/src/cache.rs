//! An edge's encrypted chunk cache, which shares one load among concurrent readers of a chunk.
//!
//! Knows nothing of: permissions. Callers check a ticket first.

mod files;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use cache::{Admission, BLOCK_SIZE, CacheConfig, DiskCache, FileName};
use env::disk::close_to_others;
use env::{Disk, File, OpenMode, task, time};
use futures::future::{BoxFuture, FutureExt, Shared};
use tokio::sync::{Semaphore, oneshot};
use tracing::{debug, warn};
use types::{ChunkKey, Error, ErrorKind, Result};

use crate::limits::{DISK_READ_TIMEOUT, LOAD_COUNT_MAX, WRITE_COUNT_MAX};
use crate::metrics::Metrics;
use files::{decrypt, encrypt, name_of};

/// Reads a verified chunk from the cluster. Not polled on a hit.
type Fetch = BoxFuture<'static, Result<Bytes>>;
type Load = Shared<oneshot::Receiver<Result<Bytes>>>;

pub struct Cache {
    pub metrics: Metrics,
    dir: DiskCache,
    _lock: Arc<dyn File>,
    /// A chunk stays here until it is on disk, so no reader falls between the two.
    loading: Mutex<BTreeMap<FileName, Load>>,
    loads: Semaphore,
    writes: Semaphore,
    /// Writes take turns here rather than on blocking threads.
    writer: tokio::sync::Mutex<()>,
}

impl Cache {
    /// Adopts the chunks of an earlier run, as many as fit. Blocking.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, capacity: u64) -> Result<Arc<Self>> {
        let root = dir.join("edge-chunks-1");
        let lock = lock(&*disk, &root).map_err(|e| e.context(dir.display()))?;
        let config = CacheConfig { dir: root, is_sharded: true, capacity, block_size: BLOCK_SIZE };
        let cache = Self {
            metrics: Metrics::default(),
            dir: DiskCache::open(disk, config)?,
            _lock: lock,
            loading: Mutex::default(),
            loads: Semaphore::new(LOAD_COUNT_MAX),
            writes: Semaphore::new(WRITE_COUNT_MAX),
            writer: Default::default(),
        };
        cache.dir.trim(|_| cache.metrics.evictions.add(1))?;
        Ok(Arc::new(cache))
    }

    /// Reads a range of a chunk, clamped to its end. A miss fetches the whole chunk.
    pub async fn read(self: &Arc<Self>, chunk: ChunkKey, range: Range<u32>, fetch: Fetch) -> Result<Bytes> {
        let loading = {
            let (name, mut loading) = (name_of(&chunk), self.loading());
            let is_cached = self.dir.touch(&name, &range);
            let start = || {
                let (done, loading) = oneshot::channel();
                // Load in a separate task, so that a reader that disconnects does not cancel the load for the
                // others.
                task::spawn(self.clone().load(chunk, is_cached, range.end, fetch, done));
                loading.shared()
            };
            loading.entry(name).or_insert_with(start).clone()
        };
        let bytes = loading.await.map_err(|_| Error::unavailable("the edge is stopping"))??;
        let end = bytes.len().min(range.end as usize);
        let bytes = bytes.slice(end.min(range.start as usize)..end);
        self.metrics.served_bytes.add(bytes.len());
        Ok(bytes)
    }

    pub fn metrics_text(&self) -> String {
        let ((size, count), loading) = (self.dir.usage(), self.loading().len());
        self.metrics.text(&[
            ("cache_bytes", "Disk space used by cached chunks", size),
            ("cache_capacity_bytes", "Disk space that cached chunks may use", self.dir.capacity()),
            ("cache_chunks", "Cached chunks", count as u64),
            ("loading_chunks", "Chunks being read, fetched or written", loading as u64),
        ])
    }

    async fn load(
        self: Arc<Self>,
        chunk: ChunkKey,
        is_cached: bool,
        read_end: u32,
        fetch: Fetch,
        done: oneshot::Sender<Result<Bytes>>,
    ) {
        let permit = self.loads.acquire().await;
        let hit = if is_cached { self.read_file(chunk).await } else { None };
        let is_miss = hit.is_none();
        let loaded = match hit {
            Some(bytes) => Ok(bytes),
            None => fetch.await,
        };
        drop(permit);
        let fetched = loaded.clone().ok().filter(|_| is_miss);
        let _ = done.send(loaded); // `loading` holds the receiver.
        if let Some(bytes) = fetched {
            self.metrics.origin_reads.add(1);
            self.metrics.origin_bytes.add(bytes.len());
            if let Err(e) = self.store(chunk, bytes, read_end).await {
                self.metrics.write_failures.add(1);
                if self.metrics.write_failures.get().is_power_of_two() {
                    warn!("chunks are served but cannot be cached: {e}");
                }
            }
        }
        self.loading().remove(&name_of(&chunk));
    }

    async fn read_file(self: &Arc<Self>, chunk: ChunkKey) -> Option<Bytes> {
        let cache = self.clone();
        let read = move || cache.dir.read(&name_of(&chunk), |content| decrypt(&chunk, &content));
        match time::timeout(DISK_READ_TIMEOUT, task::blocking(read)).await.ok()? {
            Ok(bytes) => return Some(bytes),
            Err(e) if e.kind() == ErrorKind::NotFound => {
                debug!("a chunk was evicted before it could be read")
            }
            // The error may contain the chunk id, which decrypts the file and must stay out of the log.
            Err(e) => {
                self.metrics.damaged.add(1);
                warn!(file = %self.dir.path(&name_of(&chunk)).display(), kind = ?e.kind(), "replacing a damaged chunk");
            }
        }
        None
    }

    async fn store(self: &Arc<Self>, chunk: ChunkKey, bytes: Bytes, read_end: u32) -> Result<()> {
        let _queued = self.writes.try_acquire().map_err(|_| Error::unavailable("the disk is too slow"))?;
        let (_writer, cache) = (self.writer.lock().await, self.clone());
        let write = move || {
            let (admission, evicted) =
                (Admission::Probation { read_end }, |_| cache.metrics.evictions.add(1));
            Ok(cache.dir.put(name_of(&chunk), &encrypt(&chunk, bytes), admission, evicted)?)
        };
        task::blocking(write).await
    }

    fn loading(&self) -> MutexGuard<'_, BTreeMap<FileName, Load>> {
        self.loading.lock().expect("lock poisoned")
    }
}

fn lock(disk: &dyn Disk, root: &Path) -> Result<Arc<dyn File>> {
    disk.create_dir_all(root)?;
    let lock = disk.open(&root.join("lock"), OpenMode::Create)?;
    if !lock.try_lock()? {
        return Err(Error::exists("another edge uses this cache: give each its own directory"));
    }
    if let Err(e) = close_to_others(disk, root, |_| true, &[]) {
        warn!("could not close {} to other users: {e}", root.display());
    }
    Ok(lock)
}
