//! The local trash: `.cloudsync/trash/<milliseconds>/<path>`. Blocking.

use std::io;
use std::path::{Path, PathBuf};

use env::FileKind;
use env::volume::Volume;
use types::Millis;

use crate::limits::{TRASH_AGE_MAX, TRASH_SIZE_MAX};
use crate::local::LocalFolder;

/// Allocates paths in the trash.
#[derive(Debug, Default)]
pub struct LocalTrash {
    /// The number of the directory in use.
    batch: u64,
    /// Number of bytes added since the last purge.
    pub growth: u64,
}

impl LocalTrash {
    /// A free path for the entry at `path`, with its parents created.
    pub fn place(
        &mut self,
        folder: &LocalFolder,
        path: &Path,
        size: u64,
        now: Millis,
    ) -> io::Result<PathBuf> {
        let relative = path.strip_prefix(&folder.root).map_err(io::Error::other)?;
        self.growth += size;
        self.batch = self.batch.max(now.0);
        loop {
            let batch = folder.state("trash").join(self.batch.to_string());
            let target = batch.join(relative);
            let is_dir =
                |dir: &Path| folder.volume.stat(dir).map_or(true, |found| found.kind == FileKind::Dir);
            // A trashed link must not lead a later entry out of the trash.
            let is_clear = target.ancestors().skip(1).take_while(|dir| *dir != batch).all(is_dir);
            if is_clear && folder.volume.stat(&target).is_err() {
                folder.volume.create_dir_all(target.parent().unwrap_or(&batch))?;
                return Ok(target);
            }
            self.batch += 1;
        }
    }
}

/// Deletes expired batches, then the oldest of the rest until the trash is small enough and `needed` bytes
/// are free.
pub fn purge(folder: &LocalFolder, now: Millis, needed: u64) -> io::Result<()> {
    let (volume, trash) = (&*folder.volume, folder.state("trash"));
    if !volume.exists(&trash) {
        return Ok(());
    }
    let mut batches = Vec::new();
    for (name, _) in volume.list(&trash)? {
        if let Some(time) = name.to_str().and_then(|name| name.parse().ok()) {
            batches.push((Millis(time), make_deletable(volume, trash.join(name))));
        }
    }
    batches.sort();
    let expired = &batches[..expired_count(&batches, now, volume.space(&trash)?.free, needed)];
    // One batch that cannot be deleted must not block the others.
    let removed: Vec<_> =
        expired.iter().map(|(time, _)| volume.remove_dir_all(&trash.join(time.0.to_string()))).collect();
    removed.into_iter().collect()
}

/// How many of the batches, given oldest first with their sizes, have to go.
fn expired_count(batches: &[(Millis, u64)], now: Millis, mut free: u64, needed: u64) -> usize {
    let mut size: u64 = batches.iter().map(|(_, size)| size).sum();
    // Do not empty the trash for a download that would still not fit.
    let needed = if needed > free + size { 0 } else { needed };
    let has_to_go = |(time, bytes): &&(Millis, u64)| {
        let is_old = u128::from(now.since(*time)) > TRASH_AGE_MAX.as_millis();
        let has_to_go = is_old || size > TRASH_SIZE_MAX.min(free) || free < needed;
        (size, free) = (size - bytes, free + bytes);
        has_to_go
    };
    batches.iter().take_while(has_to_go).count()
}

/// Makes every directory in a tree deletable, as far as possible, and returns the size of its files.
fn make_deletable(volume: &dyn Volume, top: PathBuf) -> u64 {
    let (mut dirs, mut size) = (vec![top], 0);
    while let Some(dir) = dirs.pop() {
        for (name, status) in volume.list(&dir).unwrap_or_default() {
            if status.kind != FileKind::Dir {
                size += status.size;
            } else if status.mode & 0o700 == 0o700
                || volume.set_attributes(&dir.join(&name), Some(0o700), None).is_ok()
            {
                dirs.push(dir.join(name));
            }
        }
    }
    size
}

#[cfg(test)]
mod tests {
    use types::limits::GIB;

    use super::*;

    #[test]
    fn the_oldest_batches_go_by_age_size_and_free_space() {
        let day = |number: u64| Millis(number * 86_400_000);
        let batches = [(day(0), 4 * GIB), (day(10), 4 * GIB), (day(20), GIB)];
        let expired = |now, free, needed| expired_count(&batches, day(now), free * GIB, needed * GIB);
        assert_eq!([expired(25, 100, 0), expired(35, 100, 0), expired(60, 100, 0)], [0, 1, 3]);
        assert_eq!([expired(25, 5, 0), expired(25, 10, 17), expired(25, 10, 20)], [1, 2, 0]);
    }
}
