//! A bounded cache of chunks on disk, which shares one load among concurrent readers of a chunk.
//!
//! Knows nothing of: permissions. Callers check a ticket first.

mod files;
mod policy;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::{Disk, task, time};
use futures::future::{BoxFuture, FutureExt, Shared};
use tokio::sync::{Semaphore, oneshot};
use tracing::{debug, warn};
use types::{ChunkKey, Error, ErrorKind, Result};

use crate::limits::{BLOCK_SIZE, DISK_READ_TIMEOUT, LOAD_COUNT_MAX, WRITE_COUNT_MAX};
use crate::metrics::Metrics;
use files::{CacheDir, FileName, encrypt, name_of};
use policy::S3Fifo;

/// Reads a verified chunk from the cluster. Not polled on a hit.
type Fetch = BoxFuture<'static, Result<Bytes>>;

pub struct Cache {
    pub metrics: Metrics,
    capacity: u64,
    dir: CacheDir,
    state: Mutex<State>,
    loads: Semaphore,
    writes: Semaphore,
    /// One task at a time changes the directory, which keeps it equal to the index.
    writer: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct State {
    index: S3Fifo<FileName>,
    /// A chunk stays here until it is in the index, so no reader falls between the two.
    loading: BTreeMap<FileName, Shared<oneshot::Receiver<Result<Bytes>>>>,
}

impl Cache {
    /// Adopts the chunks of an earlier run, as many as fit. Blocking.
    pub fn open(disk: Arc<dyn Disk>, dir: &Path, capacity: u64) -> Result<Arc<Self>> {
        let cache = Self {
            metrics: Metrics::default(),
            capacity,
            dir: CacheDir::open(disk, dir).map_err(|e| e.context(dir.display()))?,
            state: Mutex::default(),
            loads: Semaphore::new(LOAD_COUNT_MAX),
            writes: Semaphore::new(WRITE_COUNT_MAX),
            writer: Default::default(),
        };
        for (name, size) in cache.dir.list() {
            cache.state().index.restore(name, size.max(1).next_multiple_of(BLOCK_SIZE));
        }
        cache.shrink_to(capacity)?;
        Ok(Arc::new(cache))
    }

    /// Reads a range of a chunk, clamped to its end. A miss fetches the whole chunk.
    pub async fn read(self: &Arc<Self>, chunk: ChunkKey, range: Range<u32>, fetch: Fetch) -> Result<Bytes> {
        let loading = {
            let (name, mut state) = (name_of(&chunk), self.state());
            let is_cached = state.index.touch(&name, &range);
            let start = || {
                let (done, loading) = oneshot::channel();
                // Load in a separate task, so that a reader that disconnects does not cancel the load for the
                // others.
                task::spawn(self.clone().load(chunk, is_cached, range.end, fetch, done));
                loading.shared()
            };
            state.loading.entry(name).or_insert_with(start).clone()
        };
        let bytes = loading.await.map_err(|_| Error::unavailable("the edge is stopping"))??;
        let end = bytes.len().min(range.end as usize);
        let bytes = bytes.slice(end.min(range.start as usize)..end);
        self.metrics.served_bytes.add(bytes.len());
        Ok(bytes)
    }

    pub fn metrics_text(&self) -> String {
        let state = self.state();
        self.metrics.text(&[
            ("cache_bytes", "Disk space used by cached chunks", state.index.size()),
            ("cache_capacity_bytes", "Disk space that cached chunks may use", self.capacity),
            ("cache_chunks", "Cached chunks", state.index.count() as u64),
            ("loading_chunks", "Chunks being read, fetched or written", state.loading.len() as u64),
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
        self.state().loading.remove(&name_of(&chunk));
    }

    async fn read_file(self: &Arc<Self>, chunk: ChunkKey) -> Option<Bytes> {
        let cache = self.clone();
        match time::timeout(DISK_READ_TIMEOUT, task::blocking(move || cache.dir.read(&chunk))).await.ok()? {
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
        task::blocking(move || Ok(cache.write_file(name_of(&chunk), &encrypt(&chunk, bytes), read_end)?))
            .await
    }

    fn write_file(&self, name: FileName, content: &[u8], read_end: u32) -> io::Result<()> {
        let size = (content.len() as u64).next_multiple_of(BLOCK_SIZE);
        self.state().index.remove(&name);
        self.dir.remove(&name)?;
        self.shrink_to(self.capacity.checked_sub(size).ok_or(io::ErrorKind::FileTooLarge)?)?;
        match self.dir.write(&name, content) {
            // Make do with the space that the cache already has.
            Err(e) if e.kind() == io::ErrorKind::StorageFull => {
                let used = self.state().index.size();
                self.shrink_to(used.saturating_sub(size))?;
                self.dir.write(&name, content)?;
            }
            written => written?,
        }
        self.state().index.insert(name, size, read_end);
        Ok(())
    }

    fn shrink_to(&self, size: u64) -> io::Result<()> {
        let victims = self.state().index.shrink_to(size);
        self.metrics.evictions.add(victims.len());
        victims.iter().try_for_each(|name| self.dir.remove(name))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }
}
