//! Remembers which content local files had, so that a later transfer need not read the unchanged ones.
//!
//! Owns: when a file is known to be unchanged, and the cache's format: sorted little-endian facts of 16 bytes. A lost or
//! damaged fact matches nothing, which only costs a read.
//! Knows nothing of: servers, how content is hashed.

use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use env::{Disk, Metadata};
use types::{ChunkId, Nanos};

use crate::limits::{COARSE_TIME_NANOS, FILE_CLOCK_TICK_NANOS, KNOWN_FILE_COST, KNOWN_SIZE_MIN};

/// Facts of the form "this very file, in this state, has that content". The default knows and learns nothing.
#[derive(Debug, Default)]
pub struct KnownFiles {
    cache: Option<PathBuf>,
    /// No file had been looked at by then.
    started: Nanos,
    /// Each with whether this transfer has used it.
    loaded: Vec<(u128, AtomicBool)>,
    /// Where the facts of each [`bucket`] begin.
    starts: Vec<usize>,
    learnt: Mutex<Vec<u128>>,
    /// Of reading the files whose facts were used or learnt.
    cost: AtomicU64,
}

impl KnownFiles {
    /// What the last transfer from or to the absolute path `top` has left in the directory `caches`. Blocking.
    pub fn load(disk: &dyn Disk, caches: &LocalPath, top: &LocalPath, now: Nanos) -> Self {
        let top: PathBuf = top.components().collect();
        let cache = caches.join(blake3::hash(top.as_os_str().as_encoded_bytes()).to_hex().as_str());
        let bytes = disk.read(&cache).unwrap_or_default();
        let (facts, mut known) = (bytes.as_chunks::<16>().0, Self::default());
        for (place, fact) in facts.iter().enumerate() {
            let fact = u128::from_le_bytes(*fact);
            known.loaded.push((fact, AtomicBool::new(false)));
            while known.starts.len() <= bucket(fact, facts.len()) {
                known.starts.push(place);
            }
        }
        Self { cache: Some(cache), started: now, ..known }
    }

    /// Whether the file had this content root when it was last read, and has not been touched since.
    pub fn has(&self, file: &Metadata, content: &ChunkId) -> bool {
        let fact = fact(file, content);
        let Some(&start) = self.starts.get(bucket(fact, self.loaded.len())) else { return false };
        match self.loaded[start..].iter().find(|(other, _)| *other >= fact) {
            Some((found, is_used)) if *found == fact => {
                is_used.store(true, Ordering::Relaxed);
                self.charge(file);
                true
            }
            _ => false,
        }
    }

    /// Notes the content root of a file, unless its next change might leave its metadata as it is.
    pub fn learn(&self, file: &Metadata, content: &ChunkId) {
        let has_rested =
            file.modified.min(file.changed).0.saturating_add(FILE_CLOCK_TICK_NANOS) < self.started.0;
        if self.cache.is_some() && has_rested && file.changed.0 % COARSE_TIME_NANOS != 0 {
            self.learnt.lock().expect("lock poisoned").push(fact(file, content));
            self.charge(file);
        }
    }

    fn charge(&self, file: &Metadata) {
        self.cost.fetch_add(file.size.clamp(KNOWN_FILE_COST, KNOWN_SIZE_MIN), Ordering::Relaxed);
    }

    /// Writes the cache. A transfer that `is_complete` drops the facts that it had no use for. Blocking.
    pub fn save(&self, disk: &dyn Disk, is_complete: bool) {
        let mut facts = std::mem::take(&mut *self.learnt.lock().expect("lock poisoned"));
        let stays = |(_, is_used): &&(u128, AtomicBool)| !is_complete || is_used.load(Ordering::Relaxed);
        let Some(cache) = &self.cache else { return };
        if self.cost.load(Ordering::Relaxed) < KNOWN_SIZE_MIN
            || facts.is_empty() && self.loaded.iter().all(|fact| stays(&fact))
        {
            return;
        }
        facts.extend(self.loaded.iter().filter(stays).map(|(fact, _)| fact));
        facts.sort_unstable();
        facts.dedup();
        if let Err(error) = write(disk, cache, &facts) {
            tracing::debug!(%error, "the next transfer will read these files again");
        }
    }
}

fn write(disk: &dyn Disk, cache: &LocalPath, facts: &[u128]) -> io::Result<()> {
    disk.create_dir_all(cache.parent().unwrap_or(cache))?;
    disk.write_atomic(cache, &Vec::from_iter(facts.iter().flat_map(|fact| fact.to_le_bytes())))
}

/// Facts are hashes, so they spread evenly over as many buckets as there are facts.
fn bucket(fact: u128, count: usize) -> usize {
    (((fact >> 64) * count as u128) >> 64) as usize
}

/// Leaves out the device, whose number may change with each mount.
fn fact(file: &Metadata, content: &ChunkId) -> u128 {
    let (inode, size) = (file.stamp.1.to_le_bytes(), file.size.to_le_bytes());
    let state = [inode, file.changed.0.to_le_bytes(), file.modified.0.to_le_bytes(), size];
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

        let numbered = |inode| Metadata { stamp: (5, inode), ..file };
        let count_known = |known: &KnownFiles, inodes: std::ops::Range<u64>| {
            inodes.filter(|inode| known.has(&numbered(*inode), &content)).count()
        };
        (2..1000).for_each(|inode| second.learn(&numbered(inode), &content));
        second.save(&disk, true);
        assert_eq!((count_known(&load(), 1..1000), count_known(&load(), 1000..2000)), (999, 0));
        for (is_complete, left) in [(false, 999), (true, 99)] {
            let known = load();
            count_known(&known, 1..100);
            known.save(&disk, is_complete);
            assert_eq!(count_known(&load(), 1..1000), left);
        }
    }
}
