//! A cache of open segment files.
//!
//! Owns: eviction. Knows nothing of: file contents.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use env::{Disk, File, OpenMode};
use types::limits::SEGMENT_OPEN_COUNT_MAX;

use crate::segment;

/// LRU cache of open files by segment number. The active segment is never evicted.
#[derive(Debug)]
pub(crate) struct SegmentFiles {
    disk: Arc<dyn Disk>,
    root: PathBuf,
    open: Mutex<Open>,
}

#[derive(Debug, Default)]
struct Open {
    files: BTreeMap<u32, Used>,
    /// Incremented on every use.
    clock: u64,
    /// Incremented whenever a file is replaced or removed.
    closed: u64,
    active: Option<u32>,
}

#[derive(Debug)]
struct Used {
    file: Arc<dyn File>,
    at: u64,
}

impl SegmentFiles {
    pub(crate) fn new(disk: Arc<dyn Disk>, root: PathBuf) -> Self {
        Self { disk, root, open: Mutex::default() }
    }

    /// Opens a segment for reading. The handle stays valid after eviction.
    pub(crate) fn get(&self, number: u32) -> io::Result<Arc<dyn File>> {
        let closed = {
            let mut open = self.lock();
            if let Some(file) = open.used(number) {
                return Ok(file);
            }
            open.closed
        };
        // Do I/O outside the lock, so that a hung disk does not block other callers.
        let file = self.disk.open(&segment::path(&self.root, number), OpenMode::Read)?;
        file.skip_access_times();
        let mut open = self.lock();
        // This file may have been deleted meanwhile, and caching it would keep its disk space in use.
        if open.closed == closed {
            open.insert(number, file.clone());
        }
        Ok(file)
    }

    /// The segment, if it is open.
    pub(crate) fn opened(&self, number: u32) -> Option<Arc<dyn File>> {
        self.lock().used(number)
    }

    /// Sets the active segment.
    pub(crate) fn set_active(&self, number: u32, file: Arc<dyn File>) {
        file.skip_access_times();
        let mut open = self.lock();
        open.active = Some(number);
        open.insert(number, file);
    }

    /// Closes the file of a segment that was replaced or removed.
    pub(crate) fn close(&self, number: u32) {
        let mut open = self.lock();
        open.closed += 1;
        open.files.remove(&number);
    }

    #[cfg(test)]
    pub(crate) fn count(&self) -> usize {
        self.lock().files.len()
    }

    fn lock(&self) -> MutexGuard<'_, Open> {
        self.open.lock().expect("never poisoned: no panic inside")
    }
}

impl Open {
    fn used(&mut self, number: u32) -> Option<Arc<dyn File>> {
        self.clock += 1;
        let used = self.files.get_mut(&number)?;
        used.at = self.clock;
        Some(used.file.clone())
    }

    fn insert(&mut self, number: u32, file: Arc<dyn File>) {
        self.clock += 1;
        self.files.insert(number, Used { file, at: self.clock });
        while self.files.len() > SEGMENT_OPEN_COUNT_MAX {
            let idle = self.files.iter().filter(|(number, _)| Some(**number) != self.active);
            let oldest = idle.min_by_key(|(_, used)| used.at).map(|(number, _)| *number);
            self.files.remove(&oldest.expect("there are several segments, and one is active"));
        }
    }
}
