//! Batches the syncing of small files.
//!
//! Owns: making each file durable before it is renamed into place, without a sync per file. 10,000 files of 4
//! KiB take 5 s with 128 concurrent fdatasync calls, and 2 s with one syncfs per 256 files.
//! Knows nothing of: file names and contents.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use env::{Disk, File};
use types::Result;

use crate::batch::{BatchLimits, Batcher};
use crate::limits::{DOWNLOAD_FILE_COUNT_MAX, SYNC_TOGETHER_COUNT_MIN};
use crate::local::local;

/// A written file waiting to be synced.
#[derive(Debug)]
pub(super) struct Written {
    pub file: Arc<dyn File>,
    /// The containing directory.
    pub dir: PathBuf,
    /// The file system that it is on.
    pub device: u64,
}

/// Starts the sync queue. Files that arrive during a sync form the next batch.
pub(super) fn start(disk: Arc<dyn Disk>) -> Batcher<Written, ()> {
    let limits = BatchLimits { count_max: DOWNLOAD_FILE_COUNT_MAX, size_max: usize::MAX, in_flight_max: 1 };
    Batcher::start(limits, move |files| {
        let disk = disk.clone();
        async move { disk.submit(move |disk| Ok(sync(disk, &files))).await }
    })
}

fn sync(disk: &dyn Disk, files: &[Written]) -> Vec<Result<()>> {
    let mut done: BTreeMap<u64, bool> = BTreeMap::new();
    let sync_one = |written: &Written| {
        let is_done = *done.entry(written.device).or_insert_with(|| {
            let count = files.iter().filter(|other| other.device == written.device).count();
            // A failed syncfs does not identify the file, so fall back to syncing each one.
            count >= SYNC_TOGETHER_COUNT_MIN && disk.sync_all(&written.dir).unwrap_or(false)
        });
        let synced = if is_done { written.file.check_written() } else { written.file.write_back() };
        synced.map_err(local)
    };
    let (synced, mut flushed) = (Vec::from_iter(files.iter().map(sync_one)), BTreeMap::new());
    let flush = |(written, synced): (&Written, Result<()>)| {
        let flush = || disk.flush_drive(&written.dir).map_err(local);
        synced.and(flushed.entry(written.device).or_insert_with(flush).clone())
    };
    files.iter().zip(synced).map(flush).collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path as LocalPath;

    use env::OpenMode;
    use env::disk::{DiskFault, DiskFaults, FaultRule, SimDisk, When};

    use super::*;

    #[test]
    fn a_failed_sync_affects_only_its_file() {
        let disk = SimDisk::new(0);
        let rule = FaultRule { prefix: "/3".into(), fault: DiskFault::SyncError, when: When::Always };
        disk.set_faults(DiskFaults { rules: vec![rule], ..DiskFaults::default() });
        let written = |n: usize| {
            let file = disk.open(LocalPath::new(&format!("/{n}")), OpenMode::CreateNew).unwrap();
            file.write_at(&[b"bytes"], 0).unwrap();
            Written { file, dir: "/".into(), device: n as u64 % 2 }
        };
        let files: Vec<Written> = (0..20).map(written).collect();
        let failed: Vec<usize> = sync(&disk, &files)
            .iter()
            .enumerate()
            .filter(|(_, done)| done.is_err())
            .map(|(n, _)| n)
            .collect();
        assert_eq!(failed, [3]);
        let after = disk.after_crash(&env::Random::seeded(1));
        assert!(!after.exists(LocalPath::new("/0")) || after.read(LocalPath::new("/0")).unwrap() == b"bytes");
    }
}
