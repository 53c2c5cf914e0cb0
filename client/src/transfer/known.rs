//! Remembers which content local files had, so that a later transfer need not read the unchanged ones.
//!
//! Owns: when a file is known to be unchanged, and the cache's format: sorted little-endian facts of 16 bytes. A lost or
//! damaged fact matches nothing, which only costs a read.
//! Knows nothing of: servers, how content is hashed.

use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Mutex;

use env::{Disk, Metadata};
use types::{ChunkId, Nanos};

use crate::limits::{COARSE_TIME_NANOS, FILE_CLOCK_TICK_NANOS, KNOWN_FILE_COST, KNOWN_SIZE_MIN};

/// Facts of the form "this very file, in this state, has that content". The default knows and learns nothing.
#[derive(Debug, Default)]
pub struct KnownFiles {
    cache: Option<PathBuf>,
    /// No file had been looked at by then.
    started: Nanos,
    loaded: Vec<u128>,
    /// The facts that this transfer has used or learnt, and the cost of reading their files.
    current: Mutex<(Vec<u128>, u64)>,
}

impl KnownFiles {
    /// What the last transfer from or to the absolute path `top` has left in the directory `caches`. Blocking.
    pub fn load(disk: &dyn Disk, caches: &LocalPath, top: &LocalPath, now: Nanos) -> Self {
        let top: PathBuf = top.components().collect();
        let cache = caches.join(blake3::hash(top.as_os_str().as_encoded_bytes()).to_hex().as_str());
        let bytes = disk.read(&cache).unwrap_or_default();
        let loaded = bytes.as_chunks::<16>().0.iter().map(|fact| u128::from_le_bytes(*fact)).collect();
        Self { cache: Some(cache), started: now, loaded, current: Mutex::default() }
    }

    /// Whether the file had this content root when it was last read, and has not been touched since.
    pub fn has(&self, file: &Metadata, content: &ChunkId) -> bool {
        let fact = fact(file, content);
        let is_known = self.loaded.binary_search(&fact).is_ok();
        if is_known {
            self.keep(fact, file.size);
        }
        is_known
    }

    /// Notes the content root of a file, unless its next change might leave its metadata as it is.
    pub fn learn(&self, file: &Metadata, content: &ChunkId) {
        let has_rested =
            file.modified.min(file.changed).0.saturating_add(FILE_CLOCK_TICK_NANOS) < self.started.0;
        if self.cache.is_some() && has_rested && file.changed.0 % COARSE_TIME_NANOS != 0 {
            self.keep(fact(file, content), file.size);
        }
    }

    fn keep(&self, fact: u128, size: u64) {
        let mut current = self.current.lock().expect("lock poisoned");
        current.0.push(fact);
        current.1 = current.1.saturating_add(size.max(KNOWN_FILE_COST));
    }

    /// Writes the cache. A transfer that `is_complete` drops the facts that it had no use for. Blocking.
    pub fn save(&self, disk: &dyn Disk, is_complete: bool) {
        let (mut facts, cost) = std::mem::take(&mut *self.current.lock().expect("lock poisoned"));
        if !is_complete {
            facts.extend(&self.loaded);
        }
        facts.sort_unstable();
        facts.dedup();
        if let Some(cache) = &self.cache
            && cost >= KNOWN_SIZE_MIN
            && facts != self.loaded
            && let Err(error) = write(disk, cache, &facts)
        {
            tracing::debug!(%error, "the next transfer will read these files again");
        }
    }
}

fn write(disk: &dyn Disk, cache: &LocalPath, facts: &[u128]) -> io::Result<()> {
    disk.create_dir_all(cache.parent().unwrap_or(cache))?;
    disk.write_atomic(cache, &Vec::from_iter(facts.iter().flat_map(|fact| fact.to_le_bytes())))
}

/// Leaves out the device, whose number may change with each mount.
fn fact(file: &Metadata, content: &ChunkId) -> u128 {
    let state =
        [file.stamp.1, file.changed.0 as u64, file.modified.0 as u64, file.size].map(u64::to_le_bytes);
    let hash = blake3::keyed_hash(&content.0, state.as_flattened());
    u128::from_le_bytes(hash.as_bytes().as_chunks::<16>().0[0])
}

#[cfg(test)]
mod tests {
    use env::FileKind;
    use env::disk::SimDisk;

    use super::*;

    #[test]
    fn only_the_very_same_file_is_known() {
        let (disk, now, content) = (SimDisk::new(0), Nanos(9_000_000_001), ChunkId([1; 32]));
        let load = || KnownFiles::load(&disk, LocalPath::new("/cache"), LocalPath::new("/top"), now);
        let file = Metadata {
            kind: FileKind::File,
            size: KNOWN_SIZE_MIN,
            modified: Nanos(5),
            changed: Nanos(7),
            mode: None,
            stamp: (5, 1),
            device: 0,
            links: 1,
            is_own: true,
        };
        let fresh = Metadata { modified: now, changed: now, ..file };
        let coarse = Metadata { changed: Nanos(2_000_000_000), ..file };
        let first = load();
        for file in [file, fresh, coarse] {
            first.learn(&file, &content);
        }
        first.save(&disk, true);
        let second = load();
        assert!(second.has(&file, &content) && !second.has(&file, &ChunkId([2; 32])));
        for other in
            [fresh, coarse, Metadata { changed: Nanos(8), ..file }, Metadata { stamp: (5, 2), ..file }]
        {
            assert!(!second.has(&other, &content), "{other:?}");
        }
    }
}
