//! Changes the local folder. Every change checks at the last moment that the entry is as it was scanned, never
//! overwrites a name, and keeps what it displaces in the trash (I-SYNC). Blocking.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};

use env::mutant::Mutant;
use env::volume::{FileStatus, Volume};
use proto::namespace::Kind;
use rules::database::DATABASE_IN_USE;
use types::{Millis, Nanos, Result};

use crate::database::live_side_file;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Fingerprint, Item, ItemId, Location, ROOT, Side, TreeNode};
use crate::leftovers::is_disposable;
use crate::limits::SINGLE_SYNC_COUNT_MAX;
use crate::local::LocalFolder;
use crate::rewrite::moved_locally;
use crate::store::Store;
use crate::trash::LocalTrash;
use crate::trees::Trees;

/// Local changes that are not durable yet.
#[derive(Debug, Default)]
pub struct Unsynced(BTreeSet<ItemId>);

impl Unsynced {
    /// The directories that an interrupted run may have changed for its `dirty` items. The next scan sees such a change
    /// even if it is only in the page cache.
    pub fn after_interruption(store: &Store, dirty: &[ItemId]) -> Result<Self> {
        let mut dirs = BTreeSet::new();
        for id in dirty {
            let item = store.item(*id)?;
            dirs.extend([&item.local, &item.remote].into_iter().flatten().map(|node| node.at.parent));
        }
        Ok(Self(dirs))
    }

    /// Makes them durable. This must precede the state's commit: after a power failure, a file that the state
    /// lists and the disk has lost would look like the user's deletion.
    pub fn sync(&mut self, folder: &LocalFolder, store: &Store) -> Result<()> {
        let dirs = std::mem::take(&mut self.0);
        if dirs.is_empty()
            || Mutant::RenameUnsynced.is_planted()
            || (dirs.len() > SINGLE_SYNC_COUNT_MAX && folder.volume.sync_all(&folder.root)?)
        {
            return Ok(());
        }
        for dir in dirs {
            if dir != ROOT && store.find(dir)?.is_none_or(|item| item.local.is_none()) {
                continue;
            }
            // The user may have moved the directory meanwhile.
            if let Err(error) = folder.volume.write_back_dir(&folder.path(store, dir)?)
                && !folder.volume.sync_all(&folder.root)?
            {
                return Err(error.into());
            }
        }
        Ok(folder.volume.flush_drive(&folder.root)?)
    }
}

/// Takes local steps and records their effect.
#[derive(Debug)]
pub struct Applier<'a> {
    /// The folder to change.
    pub folder: &'a LocalFolder,
    /// Records each change, uncommitted.
    pub store: &'a mut Store,
    /// Receives displaced entries.
    pub trash: &'a mut LocalTrash,
    /// Receives the changed directories.
    pub unsynced: &'a mut Unsynced,
    /// The wall-clock time.
    pub now: Millis,
}

impl Applier<'_> {
    /// Creates the item as the cluster has it. A file must be complete and durable in staging.
    pub fn create(&mut self, id: ItemId, item: &Item, node: &TreeNode) -> StepResult {
        let (volume, path) = (&self.folder.volume, self.free_path(&node.at)?);
        let expected = if item.kind == Kind::Dir {
            volume.create_dir(&path).map_err(naming_failure)?;
            // The umask has decided its mode; a private directory stays private.
            let (initial, allowed) =
                (volume.stat(&path)?.mode, item.remote_entry()?.attributes.mode.unwrap_or(0o777));
            if self.folder.has_modes && initial & 0o077 & !allowed != 0 {
                volume.set_attributes(&path, Some(initial & (allowed | 0o7700)), None)?;
            }
            Fingerprint::from(&volume.stat(&path)?)
        } else {
            let (staged, fingerprint) = self.stage(id, item, node, (path.parent().unwrap_or(&path), None))?;
            volume.rename_new(&staged, &path).map_err(naming_failure)?;
            fingerprint
        };
        self.record(id, &path, expected, node.clone())
    }

    /// Replaces the item's content with the cluster's.
    pub fn update(&mut self, id: ItemId, item: &Item, local: &TreeNode, remote: &TreeNode) -> StepResult {
        let (volume, (path, old)) = (&self.folder.volume, self.dispensable(id, item)?);
        let (staged, new) = self.stage(id, item, remote, (&path, Some(old.mode)))?;
        let trashed = self.trash.place(self.folder, &path, &old, self.now)?;
        // Swap with a path in the trash, so that both versions have a name at every moment.
        volume.rename_new(&staged, &trashed)?;
        let swap = || match volume.exchange(&trashed, &path) {
            Err(e) if e.kind() == io::ErrorKind::Unsupported => {
                rename_all(&**volume, &[(&trashed, &staged), (&path, &trashed), (&staged, &path)])
            }
            exchanged => exchanged,
        };
        if let Err(error) = swap() {
            // Move it back to staging, so that the next attempt needs no download and the trash stays clean.
            if volume.stat(&trashed).is_ok_and(|found| found.id.inode == new.inode) {
                volume.rename_new(&trashed, &staged)?;
            }
            return Err(error.into());
        }
        if !self.was_unwritten(&trashed, &old)? {
            swap()?;
            return Err(StepFailure::Stale);
        }
        self.record(id, &path, new, TreeNode { data: remote.data.clone(), ..local.clone() })
    }

    /// Sets or clears the executable bit.
    pub fn chmod(&mut self, id: ItemId, item: &Item, local: &TreeNode) -> StepResult {
        let ((path, old), is_executable) = (self.unchanged(id, item)?, !local.is_executable);
        if self.folder.has_modes {
            self.folder.volume.set_attributes(&path, Some(with_executable(old.mode, is_executable)), None)?;
            if !self.folder.volume.sync_all(&self.folder.root)? {
                self.folder.volume.open(&path, env::OpenMode::ReadEntry)?.sync_data()?;
            }
        }
        self.record(id, &path, Fingerprint::from(&old), TreeNode { is_executable, ..local.clone() })
    }

    /// Sets a file's modification time. That could hide a concurrent write, so the file is hashed again.
    pub fn retime(&mut self, id: ItemId, item: &Item, modified: Nanos) -> StepResult {
        let (path, old) = self.unchanged(id, item)?;
        self.folder.volume.set_attributes(&path, None, Some(modified))?;
        let new = Fingerprint::from(&self.folder.volume.stat(&path)?);
        let fingerprint = Some(new).filter(|new| new.is_same_file(&Fingerprint::from(&old)));
        self.store.edit(id, |item| item.fingerprint = fingerprint.or(item.fingerprint))?;
        Ok(self.store.doubt(id)?)
    }

    /// Moves the item. It may be written meanwhile.
    pub fn rename(&mut self, id: ItemId, item: &Item, to: Location, is_edit: bool) -> StepResult {
        let (volume, source) = (&self.folder.volume, self.folder.path(self.store, id)?);
        let before = Fingerprint::from(&volume.stat(&source)?);
        if !item.fingerprint.is_some_and(|fingerprint| fingerprint.is_same_file(&before)) {
            return Err(StepFailure::Stale);
        }
        if item.kind == Kind::File {
            check_database(self.folder, &source)?;
        }
        let target = self.free_path(&to)?;
        volume.rename_new(&source, &target)?;
        self.unsynced.0.extend(item.local.iter().map(|node| node.at.parent).chain([to.parent]));
        let after = volume.stat(&target).map(|status| Fingerprint::from(&status)).ok();
        let after =
            after.filter(|after| item.fingerprint == Some(before) && after.is_unwritten_since(&before));
        Ok(self.store.edit(id, |item| {
            item.fingerprint = after.or(item.fingerprint);
            moved_locally(item, to, is_edit);
        })?)
    }

    /// Deletes the item. A directory is deleted only if nothing but disposable files is left in it.
    pub fn delete(&mut self, id: ItemId, item: &Item) -> StepResult {
        let (volume, (path, old)) = (&self.folder.volume, self.dispensable(id, item)?);
        if item.kind == Kind::Dir {
            let entries = volume.list(&path)?;
            if !entries.iter().all(|(name, status)| is_disposable(self.folder, &path.join(name), status)) {
                return Err(StepFailure::Stale);
            }
            for (name, status) in entries {
                let entry = path.join(name);
                volume
                    .rename_new(&entry, &self.trash.place_unsent(self.folder, &entry, &status, self.now)?)?;
            }
            volume.remove_dir(&path)?;
        } else {
            let trashed = self.trash.place(self.folder, &path, &old, self.now)?;
            volume.rename_new(&path, &trashed)?;
            if !self.was_unwritten(&trashed, &old)? {
                volume.rename_new(&trashed, &path)?;
                return Err(StepFailure::Stale);
            }
        }
        self.unsynced.0.extend(item.local.iter().map(|node| node.at.parent));
        Ok(self.store.edit(id, |item| (item.local, item.base, item.fingerprint) = (None, None, None))?)
    }

    /// The item's path and status, provided that it has not changed since it was scanned.
    fn unchanged(&self, id: ItemId, item: &Item) -> StepResult<(PathBuf, FileStatus)> {
        let path = self.folder.path(self.store, id)?;
        let status = self.folder.volume.stat(&path)?;
        if item.fingerprint != Some(Fingerprint::from(&status)) && !Mutant::StampUnchecked.is_planted() {
            return Err(StepFailure::Stale);
        }
        Ok((path, status))
    }

    /// Like [`Applier::unchanged`], provided also that no program depends on the file.
    fn dispensable(&self, id: ItemId, item: &Item) -> StepResult<(PathBuf, FileStatus)> {
        let (path, status) = self.unchanged(id, item)?;
        if item.kind == Kind::File {
            check_unused(self.folder, &path)?;
            if self.folder.is_coarse() && self.folder.is_within_tick(status.modified, self.now.into()) {
                return Err(StepFailure::Stale);
            }
        }
        Ok((path, status))
    }

    /// Whether the file that is now in the trash was neither written nor opened for writing since the check. The
    /// writer comes first: once it has gone, its writes show.
    fn was_unwritten(&self, trashed: &Path, checked: &FileStatus) -> io::Result<bool> {
        let volume = &self.folder.volume;
        Ok(!volume.has_writer(trashed)
            && Fingerprint::from(&volume.stat(trashed)?).is_unwritten_since(&Fingerprint::from(checked)))
    }

    /// The path of a location, provided that its directory is the one that was scanned, and not a link that has
    /// taken its place.
    fn free_path(&self, at: &Location) -> StepResult<PathBuf> {
        if at.parent != ROOT {
            self.unchanged(at.parent, &*self.store.item(at.parent)?)?;
        }
        Ok(self.folder.path_at(self.store, at)?)
    }

    /// Gives the staged file its attributes, or stages a link. `model` is the replaced file, with its mode, or the directory.
    fn stage(
        &self,
        id: ItemId,
        item: &Item,
        node: &TreeNode,
        (model, mode): (&Path, Option<u16>),
    ) -> StepResult<(PathBuf, Fingerprint)> {
        let (volume, staged) = (&self.folder.volume, self.folder.staging(id));
        let entry = item.remote_entry()?;
        if let Data::Link(target) = &node.data {
            if volume.exists(&staged) {
                volume.remove_file(&staged)?;
            }
            volume.symlink(Path::new(target), &staged).map_err(|error| match error.kind() {
                // FAT's drivers answer `EPERM` or `ENOSYS`.
                io::ErrorKind::Unsupported | io::ErrorKind::PermissionDenied => StepFailure::Blocked(
                    "this disk cannot hold symbolic links: delete the link, or exclude its directory"
                        .to_owned(),
                ),
                _ => error.into(),
            })?;
        } else {
            volume.inherit(model, &staged)?;
            // The umask has decided a new file's mode; a private file stays private.
            let allowed = entry.attributes.mode.unwrap_or(0o777) | 0o700;
            let initial = volume.stat(&staged)?.mode;
            let mode = mode.unwrap_or(with_executable(initial, node.is_executable) & allowed);
            // A write within the same tick would leave the time unchanged. With coarse ticks, so would a later
            // write that happens to fall on a future timestamp.
            let (now, mut modified) = (Nanos::from(self.now), entry.attributes.modified);
            if self.folder.is_within_tick(modified, now) || (self.folder.is_coarse() && modified > now) {
                modified = Nanos(now.0 - 2 * self.folder.tick.as_nanos() as i64);
            }
            let mode = (self.folder.has_modes && mode != initial).then_some(mode);
            volume.set_attributes(&staged, mode, Some(modified))?;
        }
        let fingerprint = Fingerprint::from(&volume.stat(&staged)?);
        Ok((staged, fingerprint))
    }

    /// Records that `node` was put at `path`. If it has been written to since, the old fingerprint makes the
    /// next scan see that.
    fn record(&mut self, id: ItemId, path: &Path, expected: Fingerprint, node: TreeNode) -> StepResult {
        let found = self.folder.volume.stat(path).map(|status| Fingerprint::from(&status)).ok();
        let fingerprint = found.filter(|found| found.is_unwritten_since(&expected)).unwrap_or(expected);
        self.unsynced.0.insert(node.at.parent);
        Ok(self.store.edit(id, |item| {
            (*item.on_mut(Side::Local), item.fingerprint) = (Some(node), Some(fingerprint));
            item.base = item.agreed_base();
        })?)
    }
}

/// Fails while a program has the file open for writing, or it is an incomplete database.
pub fn check_unused(folder: &LocalFolder, path: &Path) -> StepResult {
    check_database(folder, path)?;
    if folder.volume.has_writer(path) {
        let text =
            "it was changed elsewhere, but a program here has it open for writing: close it to continue";
        return Err(StepFailure::Blocked(text.to_owned()));
    }
    Ok(())
}

/// Fails while the file is a database that is incomplete without a side file.
pub fn check_database(folder: &LocalFolder, path: &Path) -> StepResult {
    live_side_file(&*folder.volume, path)
        .map_or(Ok(()), |_| Err(StepFailure::Blocked(DATABASE_IN_USE.to_owned())))
}

/// Makes all of the renames, or tries to undo them. On Windows, any program that opens a file can prevent one.
fn rename_all(volume: &dyn Volume, renames: &[(&Path, &Path)]) -> io::Result<()> {
    for (done, (source, target)) in renames.iter().enumerate() {
        if let Err(error) = volume.rename_new(source, target) {
            let _ = renames[..done]
                .iter()
                .rev()
                .try_for_each(|(source, target)| volume.rename_new(target, source));
            return Err(error);
        }
    }
    Ok(())
}

/// Explains a file system's refusal of a name, such as `AUX` on NTFS.
fn naming_failure(error: io::Error) -> StepFailure {
    match error.kind() {
        io::ErrorKind::InvalidInput | io::ErrorKind::InvalidFilename => StepFailure::Blocked(
            "this disk does not allow that name: rename it, or exclude its directory".to_owned(),
        ),
        _ => error.into(),
    }
}

/// Sets the executable bits that match the read bits, or clears them all.
fn with_executable(mode: u16, is_executable: bool) -> u16 {
    if is_executable { mode | 0o100 | (mode & 0o044) >> 2 } else { mode & !0o111 }
}
