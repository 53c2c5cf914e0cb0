//! The local trash: `.cloudsync/trash/<milliseconds>/<path>`. Only what the cluster also has is ever purged. Blocking.

use std::io;
use std::path::{Path, PathBuf};

use env::FileKind;
use env::volume::{FileStatus, Volume};
use types::{Millis, Result};

use crate::limits::{COARSE_TICK, TRASH_AGE_MAX, TRASH_SIZE_MAX};
use crate::local::LocalFolder;
use crate::store::Store;

/// The setting that holds [`LocalTrash::spare_since`].
const SPARE_SINCE: &str = "only spare trash since";

/// Allocates paths in the trash.
#[derive(Debug)]
pub struct LocalTrash {
    /// Earlier batches may hold the only copy of an ignored file, which older releases put there.
    pub spare_since: Millis,
    /// The number of the directory in use.
    batch: u64,
    /// Number of bytes added since the last purge.
    pub growth: u64,
}

impl LocalTrash {
    /// Continues the folder's trash.
    pub fn open(store: &mut Store, now: Millis) -> Result<Self> {
        let spare_since = store.setting(SPARE_SINCE)?.unwrap_or(now);
        store.set_setting(SPARE_SINCE, &spare_since)?;
        Ok(Self { spare_since, batch: spare_since.0, growth: 0 })
    }

    /// A free path for the entry at `path`, with its parents created.
    pub fn place(
        &mut self,
        folder: &LocalFolder,
        path: &Path,
        status: &FileStatus,
        now: Millis,
    ) -> io::Result<PathBuf> {
        self.place_in("", folder, path, status, now)
    }

    /// The same for an entry that the cluster has not had. Its batch is no number, so it is never purged.
    pub fn place_unsent(
        &mut self,
        folder: &LocalFolder,
        path: &Path,
        status: &FileStatus,
        now: Millis,
    ) -> io::Result<PathBuf> {
        self.place_in("unsent-", folder, path, status, now)
    }

    fn place_in(
        &mut self,
        prefix: &str,
        folder: &LocalFolder,
        path: &Path,
        status: &FileStatus,
        now: Millis,
    ) -> io::Result<PathBuf> {
        let relative = path.strip_prefix(&folder.root).map_err(io::Error::other)?;
        self.growth += status.size;
        self.batch = self.batch.max(now.0);
        // A file that is newer than its batch counts as written in the trash, and the clock may have been set back.
        let mut number = self.batch.max(status.modified.min(status.changed).millis().0);
        loop {
            let batch = folder.state("trash").join(format!("{prefix}{number}"));
            let target = batch.join(relative);
            let is_dir =
                |dir: &Path| folder.volume.stat(dir).map_or(true, |found| found.kind == FileKind::Dir);
            // A trashed link must not lead a later entry out of the trash.
            let is_clear = target.ancestors().skip(1).take_while(|dir| *dir != batch).all(is_dir);
            if is_clear && folder.volume.stat(&target).is_err() {
                folder.volume.create_dir_all(target.parent().unwrap_or(&batch))?;
                return Ok(target);
            }
            (self.batch, number) = (self.batch + 1, number + 1);
        }
    }
}

/// Deletes expired batches, then the oldest of the rest until the trash is small enough and `needed` bytes
/// are free. Returns the files that were written after they came here, whose batches stay.
pub fn purge(
    folder: &LocalFolder,
    spare_since: Millis,
    now: Millis,
    needed: u64,
) -> io::Result<Vec<PathBuf>> {
    let (volume, trash) = (&*folder.volume, folder.state("trash"));
    if !volume.exists(&trash) {
        return Ok(Vec::new());
    }
    let (mut batches, mut written) = (Vec::new(), Vec::new());
    for (name, _) in volume.list(&trash)? {
        let time = name.to_str().and_then(|name| name.parse().ok()).map(Millis);
        let Some(time) = time.filter(|time| *time >= spare_since) else { continue };
        let (files, count) = (make_deletable(volume, trash.join(name)), written.len());
        // A time in the future was copied from a device with a wrong clock.
        let later = Millis(time.0 + COARSE_TICK.as_millis() as u64)..=now;
        let is_written = |status: &FileStatus| {
            later.contains(&status.modified.millis()) && status.changed >= status.modified
        };
        written.extend(files.iter().filter(|(_, status)| is_written(status)).map(|(path, _)| path.clone()));
        if written.len() == count {
            batches.push((time, files.iter().map(|(_, status)| status.size).sum()));
        }
    }
    batches.sort();
    let expired = &batches[..expired_count(&batches, now, volume.space(&trash)?.free, needed)];
    // One batch that cannot be deleted must not block the others.
    let removed: Vec<_> =
        expired.iter().map(|(time, _)| volume.remove_dir_all(&trash.join(time.0.to_string()))).collect();
    removed.into_iter().collect::<io::Result<()>>().map(|()| written)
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

/// Makes every directory in a tree deletable, as far as possible, and returns its files.
fn make_deletable(volume: &dyn Volume, top: PathBuf) -> Vec<(PathBuf, FileStatus)> {
    let (mut dirs, mut files) = (vec![top], Vec::new());
    while let Some(dir) = dirs.pop() {
        for (name, status) in volume.list(&dir).unwrap_or_default() {
            if status.kind != FileKind::Dir {
                files.push((dir.join(name), status));
            } else if status.mode & 0o700 == 0o700
                || volume.set_attributes(&dir.join(&name), Some(0o700), None).is_ok()
            {
                dirs.push(dir.join(name));
            }
        }
    }
    files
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
