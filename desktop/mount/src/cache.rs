//! The mount's on-disk cache: one file per chunk or chunk list. Calls that touch files block.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use cache::{Admission, BLOCK_SIZE, CacheConfig, DiskCache};
use env::Disk;
use types::ChunkId;

/// A cache whose failures are only misses.
#[derive(Debug)]
pub(crate) struct ChunkCache(DiskCache);

impl ChunkCache {
    pub fn open(disk: Arc<dyn Disk>, dir: PathBuf, capacity: u64) -> io::Result<Self> {
        DiskCache::open(disk, CacheConfig { dir, is_sharded: false, capacity, block_size: BLOCK_SIZE })
            .map(Self)
    }

    pub fn capacity(&self) -> u64 {
        self.0.capacity()
    }

    pub fn contains(&self, id: ChunkId) -> bool {
        self.0.contains(&id.0)
    }

    /// Returns the file's bytes if `is_valid` accepts them. Otherwise the file is dropped.
    pub fn get(&self, id: ChunkId, is_valid: impl FnOnce(&[u8]) -> bool) -> Option<Bytes> {
        let verify = |bytes: Vec<u8>| match is_valid(&bytes) {
            true => Ok(Bytes::from(bytes)),
            false => Err(io::Error::from(io::ErrorKind::InvalidData)),
        };
        self.0.touch(&id.0, &(0..u32::MAX)).then(|| self.0.read(&id.0, verify).ok())?
    }

    pub fn remove(&self, id: ChunkId) {
        self.get(id, |_| false);
    }

    /// Does nothing if pinned files fill the cache or the disk is full. Callers that need the file check
    /// [`Self::contains`].
    pub fn put(&self, id: ChunkId, bytes: &[u8]) {
        let _ = self.0.put(id.0, bytes, Admission::Direct, drop);
    }

    /// Protects a file, present or future, from eviction.
    pub fn pin(&self, id: ChunkId) {
        self.0.pin(id.0);
    }

    /// Unpins all other files.
    pub fn retain_pins(&self, pins: BTreeSet<ChunkId>) {
        self.0.retain_pins(&pins.into_iter().map(|id| id.0).collect());
    }
}
