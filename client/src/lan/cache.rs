//! The most recently downloaded chunks, kept on disk for peers. The index is not persisted.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::{Disk, OpenMode};
use types::Result;

use super::wire::{ChunkAccess, ChunkTag};
use crate::limits::{LAN_CACHE_COUNT_MAX, LAN_CACHE_SIZE_MAX};

/// The chunks on offer. Methods that touch files are blocking.
#[derive(Debug)]
pub(super) struct ChunkCache {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    index: Mutex<CacheIndex>,
}

#[derive(Debug, Default)]
struct CacheIndex {
    entries: BTreeMap<ChunkTag, ChunkAccess>,
    /// Oldest first, with sizes.
    order: VecDeque<(ChunkTag, u64)>,
    size: u64,
}

impl ChunkCache {
    pub(super) fn open(disk: Arc<dyn Disk>, dir: PathBuf) -> io::Result<Self> {
        if disk.exists(&dir) {
            disk.remove_dir_all(&dir)?;
        }
        disk.create_dir_all(&dir)?;
        disk.set_attributes(&dir, Some(0o700), None)?;
        Ok(Self { disk, dir, index: Mutex::default() })
    }

    pub(super) fn find(&self, tag: ChunkTag) -> Option<ChunkAccess> {
        self.index().entries.get(&tag).cloned()
    }

    /// The reader verifies the bytes.
    pub(super) fn read(&self, tag: ChunkTag) -> Result<Bytes> {
        Ok(self.disk.read(&self.path(tag))?.into())
    }

    /// Does nothing if the disk is full.
    pub(super) fn put(&self, access: ChunkAccess, bytes: &[u8]) {
        let (tag, size) = (access.tag(), bytes.len() as u64);
        let write = || self.disk.open(&self.path(tag), OpenMode::Create)?.write_at(&[bytes], 0);
        if self.find(tag).is_none() && write().is_err() {
            return self.delete(tag);
        }
        let (mut index, mut victims) = (self.index(), Vec::new());
        if index.entries.insert(tag, access).is_none() {
            index.order.push_back((tag, size));
            index.size += size;
        }
        while index.size > LAN_CACHE_SIZE_MAX || index.order.len() > LAN_CACHE_COUNT_MAX {
            let (victim, size) = index.order.pop_front().expect("an over-full cache is not empty");
            index.entries.remove(&victim);
            index.size -= size;
            victims.push(victim);
        }
        drop(index);
        victims.into_iter().for_each(|victim| self.delete(victim));
    }

    fn delete(&self, tag: ChunkTag) {
        let _ = self.disk.remove_file(&self.path(tag)); // The next start removes any leftovers.
    }

    fn path(&self, tag: ChunkTag) -> PathBuf {
        self.dir.join(types::hex(tag))
    }

    fn index(&self) -> MutexGuard<'_, CacheIndex> {
        self.index.lock().expect("lock poisoned")
    }
}
