//! The most recently downloaded chunks, kept on disk for peers. The index is not persisted.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use cache::{Admission, CacheConfig, DiskCache};
use env::Disk;
use types::Result;

use super::wire::{ChunkAccess, ChunkTag};
use crate::limits::{LAN_CACHE_COUNT_MAX, LAN_CACHE_SIZE_MAX};

/// The chunks on offer. Methods that touch files are blocking.
#[derive(Debug)]
pub(super) struct ChunkCache {
    files: DiskCache,
    offers: Mutex<BTreeMap<ChunkTag, ChunkAccess>>,
}

impl ChunkCache {
    pub(super) fn open(disk: Arc<dyn Disk>, dir: PathBuf) -> io::Result<Self> {
        if disk.exists(&dir) {
            disk.remove_dir_all(&dir)?;
        }
        disk.create_dir_all(&dir)?;
        disk.set_attributes(&dir, Some(0o700), None)?;
        let (capacity, block_size) = (LAN_CACHE_SIZE_MAX, LAN_CACHE_SIZE_MAX / LAN_CACHE_COUNT_MAX as u64);
        let files = DiskCache::open(disk, CacheConfig { dir, is_sharded: false, capacity, block_size })?;
        Ok(Self { files, offers: Mutex::default() })
    }

    pub(super) fn find(&self, tag: ChunkTag) -> Option<ChunkAccess> {
        self.offers().get(&tag).cloned()
    }

    /// The reader verifies the bytes.
    pub(super) fn read(&self, tag: ChunkTag) -> Result<Bytes> {
        self.files.read(&tag, |bytes| Ok(bytes.into())).inspect_err(|_| self.withdraw(tag))
    }

    /// Does nothing if the disk is full.
    pub(super) fn put(&self, access: ChunkAccess, bytes: &[u8]) {
        let tag = access.tag();
        if self.files.put(tag, bytes, Admission::Direct, |victim| self.withdraw(victim)).is_ok() {
            self.offers().insert(tag, access);
        }
    }

    fn withdraw(&self, tag: ChunkTag) {
        self.offers().remove(&tag);
    }

    fn offers(&self) -> MutexGuard<'_, BTreeMap<ChunkTag, ChunkAccess>> {
        self.offers.lock().expect("lock poisoned")
    }
}
