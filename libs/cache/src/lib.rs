//! A bounded cache of chunks on disk, one file each, for mounts, edges and LAN peers.
//!
//! Owns: the directory, its size, eviction and pinning. Nothing is synced: readers verify what they get, so a file torn
//! by a crash is only a miss.
//! Knows nothing of: what a file holds, where it comes from, permissions.

mod index;
mod limits;
mod policy;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use env::{Disk, OpenMode};
use types::ChunkId;

use index::Index;
pub use limits::BLOCK_SIZE;
use limits::FILE_SIZE_MAX;

/// A hash that names a file, in hexadecimal.
pub type FileName = [u8; 32];

/// Where a cache is, and how large.
#[derive(Clone, Debug)]
pub struct CacheConfig {
    /// Its directory, in which other files are left alone.
    pub dir: PathBuf,
    /// Whether the files are spread over 256 subdirectories, by their first byte.
    pub is_sharded: bool,
    /// In bytes.
    pub capacity: u64,
    /// Files are accounted in whole blocks of this size, which also bounds their number.
    pub block_size: u64,
}

/// How a new file competes for space.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// As an equal. For one user, whose latest file is the likeliest to be read again.
    Direct,
    /// It stays only if it is read again soon, so that one reader's scan spares what others use.
    Probation {
        /// Where the read that missed it ended.
        read_end: u32,
    },
}

/// An open cache. Calls that touch files block.
#[derive(Debug)]
pub struct DiskCache {
    disk: Arc<dyn Disk>,
    config: CacheConfig,
    index: Mutex<Index>,
    /// One caller at a time changes the directory, which keeps it equal to the index.
    writer: Mutex<()>,
}

impl DiskCache {
    /// Adopts the files of an earlier run. None is evicted yet, since their pins may still be to come.
    pub fn open(disk: Arc<dyn Disk>, config: CacheConfig) -> io::Result<Self> {
        disk.create_dir_all(&config.dir)?;
        let cache = Self { disk, config, index: Mutex::default(), writer: Mutex::default() };
        for (name, size) in cache.list() {
            cache.index().insert(name, cache.space_for(size), Admission::Direct);
        }
        Ok(cache)
    }

    /// The space that files may use.
    pub fn capacity(&self) -> u64 {
        self.config.capacity
    }

    /// The space that files use, and their number.
    pub fn usage(&self) -> (u64, usize) {
        let index = self.index();
        (index.size(), index.count())
    }

    /// Whether the file is present. This does not count as a use.
    pub fn contains(&self, name: &FileName) -> bool {
        self.index().contains(name)
    }

    /// Records that a range of the file is about to be read, and returns whether the file is present.
    pub fn touch(&self, name: &FileName, read: &Range<u32>) -> bool {
        self.index().touch(name, read)
    }

    /// Reads a file and passes it to `verify`. A file that is unreadable or rejected is dropped.
    pub fn read<T, E: From<io::Error>>(
        &self,
        name: &FileName,
        verify: impl FnOnce(Vec<u8>) -> Result<T, E>,
    ) -> Result<T, E> {
        let read = || {
            let file = self.disk.open(&self.path(name), OpenMode::Read)?;
            let mut content = vec![0; file.len()?.min(FILE_SIZE_MAX) as usize];
            file.read_exact_at(&mut content, 0).map(|()| content)
        };
        read().map_err(E::from).and_then(verify).inspect_err(|_| {
            let _writer = self.writer.lock().expect("lock poisoned");
            self.index().remove(name);
            let _ = self.delete(name); // The next start finds any leftover file.
        })
    }

    /// Adds a file unless it is present, and reports each file that makes way to `evicted`. `StorageFull` if there is
    /// no room on the disk or beside the pinned files.
    pub fn put(
        &self,
        name: FileName,
        content: &[u8],
        admission: Admission,
        mut evicted: impl FnMut(FileName),
    ) -> io::Result<()> {
        let _writer = self.writer.lock().expect("lock poisoned");
        let (size, capacity) = (self.space_for(content.len() as u64), self.config.capacity);
        if self.contains(&name) {
            return Ok(());
        }
        if !self.index().admits(&name, size, capacity) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        self.shrink_to(capacity.saturating_sub(size), &mut evicted)?;
        match self.write(&name, content) {
            // Make do with the space that the cache already has.
            Err(e) if e.kind() == io::ErrorKind::StorageFull => {
                let used = self.index().size();
                self.shrink_to(used.saturating_sub(size), &mut evicted)?;
                self.write(&name, content)?;
            }
            written => written?,
        }
        self.index().insert(name, size, admission);
        Ok(())
    }

    /// Evicts what exceeds the capacity, which may have been larger in an earlier run.
    pub fn trim(&self, mut evicted: impl FnMut(FileName)) -> io::Result<()> {
        let _writer = self.writer.lock().expect("lock poisoned");
        self.shrink_to(self.config.capacity, &mut evicted)
    }

    /// Protects a file, present or future, from eviction.
    pub fn pin(&self, name: FileName) {
        self.index().pin(name);
    }

    /// Unpins all other files.
    pub fn retain_pins(&self, pins: &BTreeSet<FileName>) {
        self.index().retain_pins(pins);
    }

    /// Where a file is or would be.
    pub fn path(&self, name: &FileName) -> PathBuf {
        self.dir(name[0]).join(types::hex(name))
    }

    /// The files on disk and their sizes, oldest first. Ignores foreign and unreadable entries.
    pub fn list(&self) -> Vec<(FileName, u64)> {
        let (mut found, last) = (Vec::new(), if self.config.is_sharded { u8::MAX } else { 0 });
        for dir in (0..=last).map(|first| self.dir(first)) {
            for entry in self.disk.read_dir(&dir).unwrap_or_default() {
                if let Ok(ChunkId(name)) = ChunkId::parse(&entry.to_string_lossy())
                    && dir.join(&entry) == self.path(&name)
                    && let Ok(file) = self.disk.metadata(&self.path(&name))
                {
                    found.push((file.modified, name, file.size));
                }
            }
        }
        found.sort_unstable();
        found.into_iter().map(|(_, name, size)| (name, size)).collect()
    }

    fn shrink_to(&self, size: u64, evicted: &mut impl FnMut(FileName)) -> io::Result<()> {
        let victims = self.index().shrink_to(size);
        victims.iter().copied().for_each(evicted);
        victims.iter().try_for_each(|name| self.delete(name))
    }

    /// Leaves nothing behind on failure.
    fn write(&self, name: &FileName, content: &[u8]) -> io::Result<()> {
        self.disk.create_dir_all(&self.dir(name[0]))?;
        self.delete(name)?;
        let file = self.disk.open(&self.path(name), OpenMode::CreateNew)?;
        file.write_at(&[content], 0).inspect_err(|_| drop(self.delete(name)))
    }

    /// Succeeds if the file is already gone.
    fn delete(&self, name: &FileName) -> io::Result<()> {
        match self.disk.remove_file(&self.path(name)) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        }
    }

    fn dir(&self, first: u8) -> PathBuf {
        let dir = &self.config.dir;
        if self.config.is_sharded { dir.join(types::hex([first])) } else { dir.clone() }
    }

    fn space_for(&self, size: u64) -> u64 {
        size.max(1).next_multiple_of(self.config.block_size)
    }

    fn index(&self) -> MutexGuard<'_, Index> {
        self.index.lock().expect("lock poisoned")
    }
}
