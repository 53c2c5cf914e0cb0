//! The on-disk cache: one file per chunk or chunk list, evicted in order of last use unless pinned.
//!
//! Nothing is synced. Readers verify what they get, so a file torn by a crash is only a miss.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use env::{Disk, OpenMode};
use types::ChunkId;

use crate::limits::CACHE_BLOCK_SIZE;

/// The cache directory. Calls that touch files block.
#[derive(Debug)]
pub(crate) struct DiskCache {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    pub capacity: u64,
    index: Mutex<CacheIndex>,
}

#[derive(Debug, Default)]
struct CacheIndex {
    /// The time of last use and the size.
    files: BTreeMap<ChunkId, (u64, u64)>,
    /// The files that are not pinned, by last use.
    order: BTreeMap<u64, ChunkId>,
    pinned: BTreeSet<ChunkId>,
    size: u64,
    clock: u64,
}

impl DiskCache {
    pub fn open(disk: Arc<dyn Disk>, dir: PathBuf, capacity: u64) -> io::Result<Self> {
        disk.create_dir_all(&dir)?;
        let mut found = Vec::new();
        for name in disk.read_dir(&dir)? {
            if let Some(id) = name.to_str().and_then(|name| ChunkId::parse(name).ok()) {
                let metadata = disk.metadata(&dir.join(name))?;
                found.push((metadata.modified, id, metadata.size));
            }
        }
        found.sort_unstable();
        let mut index = CacheIndex::default();
        found.into_iter().for_each(|(_, id, size)| index.insert(id, size));
        Ok(Self { disk, dir, capacity, index: Mutex::new(index) })
    }

    pub fn contains(&self, id: ChunkId) -> bool {
        self.index().files.contains_key(&id)
    }

    /// Returns the file's bytes if `is_valid` accepts them. Otherwise the file is dropped.
    pub fn get(&self, id: ChunkId, is_valid: impl FnOnce(&[u8]) -> bool) -> Option<Bytes> {
        self.index().touch(id)?;
        let bytes = self.disk.read(&self.path(id)).ok().filter(|bytes| is_valid(bytes));
        if bytes.is_none() {
            self.index().remove(id);
            self.delete(id);
        }
        bytes.map(Bytes::from)
    }

    /// Does nothing if pinned files fill the cache or the disk is full. Callers that need the file check
    /// [`Self::contains`].
    pub fn put(&self, id: ChunkId, bytes: &[u8]) {
        if self.contains(id) {
            return;
        }
        let file = self.disk.open(&self.path(id), OpenMode::Create);
        if file.and_then(|file| file.write_at(&[bytes], 0)).is_err() {
            return self.delete(id);
        }
        let mut index = self.index();
        index.insert(id, bytes.len() as u64);
        let victims = index.shrink_to(self.capacity);
        drop(index);
        victims.into_iter().for_each(|victim| self.delete(victim));
    }

    /// Protects a file, present or future, from eviction.
    pub fn pin(&self, id: ChunkId) {
        let mut index = self.index();
        index.pinned.insert(id);
        index.touch(id);
    }

    /// Unpins all other files.
    pub fn retain_pins(&self, pins: BTreeSet<ChunkId>) {
        let mut index = self.index();
        for id in std::mem::replace(&mut index.pinned, pins) {
            index.touch(id);
        }
    }

    fn delete(&self, id: ChunkId) {
        let _ = self.disk.remove_file(&self.path(id)); // The next start finds any leftover file.
    }

    fn path(&self, id: ChunkId) -> PathBuf {
        self.dir.join(id.to_string())
    }

    fn index(&self) -> MutexGuard<'_, CacheIndex> {
        self.index.lock().expect("lock poisoned")
    }
}

impl CacheIndex {
    fn insert(&mut self, id: ChunkId, size: u64) {
        self.remove(id);
        let size = size.next_multiple_of(CACHE_BLOCK_SIZE);
        self.clock += 1;
        self.size += size;
        self.files.insert(id, (self.clock, size));
        if !self.pinned.contains(&id) {
            self.order.insert(self.clock, id);
        }
    }

    fn touch(&mut self, id: ChunkId) -> Option<()> {
        let (_, size) = *self.files.get(&id)?;
        self.insert(id, size);
        Some(())
    }

    fn remove(&mut self, id: ChunkId) {
        if let Some((used, size)) = self.files.remove(&id) {
            self.order.remove(&used);
            self.size -= size;
        }
    }

    fn shrink_to(&mut self, size: u64) -> Vec<ChunkId> {
        let mut victims = Vec::new();
        while let Some(&id) = self.order.values().next().filter(|_| self.size > size) {
            self.remove(id);
            victims.push(id);
        }
        victims
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn open(env: &env::Env) -> DiskCache {
        DiskCache::open(env.disk.clone(), "/cache".into(), 3 * CACHE_BLOCK_SIZE).unwrap()
    }

    fn id(number: u8) -> ChunkId {
        ChunkId([number; 32])
    }

    #[track_caller]
    fn check(env: &env::Env, want: &[u8]) {
        let cache = open(env);
        assert_eq!(Vec::from_iter((0..10).filter(|number| cache.contains(id(*number)))), want);
    }

    #[test]
    fn the_least_recently_used_unpinned_file_goes() {
        let env = env::Env::simulated(1);
        let cache = open(&env);
        cache.pin(id(0));
        (0..3).for_each(|number| cache.put(id(number), b"x"));
        assert_eq!(cache.get(id(1), |_| true).unwrap(), &b"x"[..]);
        cache.put(id(3), b"x");
        check(&env, &[0, 1, 3]);
        cache.retain_pins(BTreeSet::new());
        (4..7).for_each(|number| cache.put(id(number), b"x"));
        check(&env, &[4, 5, 6]);
    }

    #[test]
    fn a_damaged_file_is_a_miss() {
        let env = env::Env::simulated(1);
        let cache = open(&env);
        cache.put(id(1), b"x");
        assert_eq!(cache.get(id(1), |_| false), None);
        check(&env, &[]);
    }
}
