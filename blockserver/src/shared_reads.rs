//! Lets many readers of one chunk share one read from the disks (decision 0047).
//!
//! Owns: joining concurrent reads, and a small cache of the chunks that syncing devices asked for. Chunks are immutable,
//! so nothing is ever invalidated.
//! Knows nothing of: permissions, chunk reading.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::time::Instant;
use futures::future::{BoxFuture, FutureExt, Shared};
use types::{ChunkKey, Result};

use crate::limits::{CHUNK_CACHE_SIZE_MAX, CHUNK_CACHE_TIME};

type Reading = BoxFuture<'static, Result<Bytes>>;

/// Reads in flight, each with its number of readers. A read is cancelled when the last one leaves.
#[derive(Default)]
pub(crate) struct SharedReads(Mutex<BTreeMap<ChunkKey, (Shared<Reading>, usize)>>);

struct Reader<'a>(&'a SharedReads, ChunkKey);

impl SharedReads {
    /// Joins the chunk's running read, or starts one.
    pub(crate) async fn join(&self, chunk: ChunkKey, start: impl Fn() -> Reading) -> Result<Bytes> {
        let (reading, is_own) = {
            let mut all = self.all();
            let (reading, count) = all.entry(chunk).or_insert_with(|| (start().shared(), 0));
            *count += 1;
            (reading.clone(), *count == 1)
        };
        let reader = Reader(self, chunk);
        let read = reading.await;
        drop(reader);
        match read {
            // Another caller's read may have begun before the chunk was stored, or named the wrong kind.
            Err(_) if !is_own => start().await,
            read => read,
        }
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<ChunkKey, (Shared<Reading>, usize)>> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Drop for Reader<'_> {
    fn drop(&mut self) {
        let mut all = self.0.all();
        let (_, count) = all.get_mut(&self.1).expect("the entry exists while it has readers");
        *count -= 1;
        let removed = if *count == 0 { all.remove(&self.1) } else { None };
        drop(all);
        drop(removed); // Outside the lock: it may run arbitrary destructors.
    }
}

/// Recently read chunks. Empty again soon after the last read.
#[derive(Default)]
pub(crate) struct RecentChunks(Arc<Mutex<Recent>>);

#[derive(Default)]
struct Recent {
    /// Each with the time of its last use.
    chunks: BTreeMap<ChunkKey, (Bytes, Instant)>,
    by_use: BTreeSet<(Instant, ChunkKey)>,
    size: usize,
    has_sweeper: bool,
}

impl RecentChunks {
    pub(crate) fn get(&self, chunk: ChunkKey) -> Option<Bytes> {
        let mut recent = lock(&self.0);
        let bytes = recent.chunks.get(&chunk)?.0.clone();
        recent.insert(chunk, bytes.clone(), env::time::now());
        Some(bytes)
    }

    pub(crate) fn keep(&self, chunk: ChunkKey, bytes: Bytes) {
        let mut recent = lock(&self.0);
        recent.insert(chunk, bytes, env::time::now());
        if !std::mem::replace(&mut recent.has_sweeper, true) {
            let recent = self.0.clone();
            env::task::spawn(async move {
                loop {
                    let Some(next) = lock(&recent).sweep(env::time::now()) else { return };
                    env::time::sleep_until(next).await;
                }
            });
        }
    }
}

fn lock(recent: &Mutex<Recent>) -> MutexGuard<'_, Recent> {
    recent.lock().expect("lock poisoned")
}

impl Recent {
    fn insert(&mut self, chunk: ChunkKey, bytes: Bytes, now: Instant) {
        self.remove(chunk);
        self.size += bytes.len();
        self.chunks.insert(chunk, (bytes, now));
        self.by_use.insert((now, chunk));
        while self.size > env::budget::scaled(CHUNK_CACHE_SIZE_MAX)
            && let Some((_, oldest)) = self.by_use.first().copied()
        {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, chunk: ChunkKey) {
        if let Some((bytes, used)) = self.chunks.remove(&chunk) {
            self.size -= bytes.len();
            self.by_use.remove(&(used, chunk));
        }
    }

    /// Drops expired chunks and returns when the next one expires.
    fn sweep(&mut self, now: Instant) -> Option<Instant> {
        while let Some((used, oldest)) = self.by_use.first().copied() {
            if now < used + CHUNK_CACHE_TIME {
                return Some(used + CHUNK_CACHE_TIME);
            }
            self.remove(oldest);
        }
        self.has_sweeper = false;
        None
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use env::time::{Duration, sleep};
    use futures::future::join_all;
    use types::{ChunkId, Error, Scope};

    use super::*;

    fn key(number: u8) -> ChunkKey {
        ChunkId([number; 32]).within(Scope::FIRST)
    }

    /// Runs five concurrent readers, failing the first `failure_count` reads. Returns the number of reads
    /// started and of readers that got bytes.
    async fn read_together(failure_count: usize) -> (usize, usize) {
        let (reads, started) = (SharedReads::default(), AtomicUsize::new(0));
        let start = || {
            let fails = started.fetch_add(1, Ordering::Relaxed) < failure_count;
            let outcome = if fails { Err(Error::not_found("not yet")) } else { Ok(Bytes::new()) };
            sleep(Duration::from_millis(1)).map(|()| outcome).boxed()
        };
        let outcomes = join_all((0..5).map(|_| reads.join(key(1), start))).await;
        assert!(reads.all().is_empty());
        (started.into_inner(), outcomes.iter().flatten().count())
    }

    #[tokio::test(start_paused = true)]
    async fn readers_share_bytes_but_not_failures() {
        assert_eq!(read_together(0).await, (1, 5));
        assert_eq!(read_together(1).await, (5, 4));
    }

    #[tokio::test(start_paused = true)]
    async fn chunks_leave_when_unused_or_crowded_out() {
        let (recent, third) = (RecentChunks::default(), Bytes::from(vec![0; CHUNK_CACHE_SIZE_MAX / 3]));
        let kept = || Vec::from_iter(lock(&recent.0).chunks.keys().map(|chunk| chunk.id.0[0]));
        for number in 1..=4 {
            recent.keep(key(number), third.clone());
            sleep(Duration::from_millis(1)).await;
            assert!(recent.get(key(1)).is_some());
        }
        assert_eq!(kept(), [1, 3, 4]);
        sleep(CHUNK_CACHE_TIME / 2).await;
        recent.get(key(3));
        sleep(CHUNK_CACHE_TIME * 3 / 4).await;
        assert_eq!(kept(), [3]);
        sleep(CHUNK_CACHE_TIME).await;
        assert_eq!((kept(), Arc::strong_count(&recent.0)), (vec![], 1), "the sweeper has exited");
    }
}
