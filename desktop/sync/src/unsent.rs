//! The directory at the top of a folder for work that has no place in the cluster. It is never synced. Blocking.

use std::io;
use std::path::{Path, PathBuf};

use env::FileKind;
use rules::names::{UNSENT_DIR, first_free};
use types::Result;

use crate::item::{Data, Item, ItemId, Location, ROOT, Side};
use crate::local::{LocalFolder, STATE_DIR};
use crate::store::Store;
use crate::transfer::Source;
use crate::trees::Trees;

/// The file by which it is known. The name alone would also hold back a directory that the user has called so.
const MARK: &str = ".cloudsync-unsent";

/// Whether such a directory is at a location.
pub fn is_unsent_dir(folder: &LocalFolder, at: &Location) -> bool {
    at.parent == ROOT && folder.volume.exists(&folder.path_of(&at.name).join(MARK))
}

/// The paths of the entries of such a directory that are or hold a file, or may. They are relative to the folder.
pub fn waiting(folder: &LocalFolder, at: &Location) -> Vec<String> {
    let dir = folder.path_of(&at.name);
    let Ok(mut entries) = folder.volume.list(&dir) else { return vec![at.name.clone()] };
    entries.retain(|(name, status)| {
        name != MARK && (status.kind != FileKind::Dir || may_hold_file(folder, dir.join(name)))
    });
    entries.sort_by(|a, b| a.0.cmp(&b.0));
    entries.iter().map(|(name, _)| format!("{}/{}", at.name, name.to_string_lossy())).collect()
}

fn may_hold_file(folder: &LocalFolder, top: PathBuf) -> bool {
    let mut dirs = vec![top];
    while let Some(dir) = dirs.pop() {
        match folder.volume.list(&dir) {
            Ok(entries) if entries.iter().all(|(_, status)| status.kind == FileKind::Dir) => {
                dirs.extend(entries.iter().map(|(name, _)| dir.join(name)));
            }
            _ => return true,
        }
    }
    false
}

/// Renames such a directory if the cluster has an entry of its name. Returns whether it has.
pub fn make_way(folder: &LocalFolder, at: &Location) -> io::Result<bool> {
    if !is_unsent_dir(folder, at) {
        return Ok(false);
    }
    let name = first_free(UNSENT_DIR, |name| !folder.volume.exists(&folder.root.join(name)));
    folder.volume.rename_new(&folder.path_of(&at.name), &folder.root.join(name)).map(|()| true)
}

/// A free path in it for `name`, which is spelt as on disk.
pub fn place(folder: &LocalFolder, store: &Store, name: &str) -> Result<PathBuf> {
    let volume = &folder.volume;
    let dir = folder.root.join(first_free(UNSENT_DIR, |name| {
        let at = Location { parent: ROOT, name: name.to_owned() };
        let is_taken = store.similar(Side::Remote, &at).is_ok_and(|found| !found.is_empty());
        is_unsent_dir(folder, &at) || !(is_taken || volume.exists(&folder.root.join(name)))
    }));
    if !volume.exists(&dir) {
        // It must never be seen without its mark.
        let draft = folder.state(MARK);
        volume.create_dir_all(&draft)?;
        volume.create(&draft.join(MARK))?;
        volume.sync_dir(&draft)?;
        volume.rename_new(&draft, &dir)?;
        volume.sync_dir(&folder.root)?;
    }
    Ok(dir.join(first_free(name, |name| !volume.exists(&dir.join(name)))))
}

/// Moves what is at a path there, and returns its new path. Of the folder itself, it moves the entries, under `name`.
pub fn set_aside(folder: &LocalFolder, store: &Store, path: &Path, name: &str) -> Result<Option<PathBuf>> {
    if path != folder.root {
        if folder.volume.stat(path).is_err_and(|e| e.kind() == io::ErrorKind::NotFound) {
            return Ok(None);
        }
        let target = place(folder, store, name)?;
        move_durably(folder, path, &target)?;
        return Ok(Some(target));
    }
    let mut entries = folder.volume.list(path)?;
    entries.retain(|(name, status)| {
        let at = Location { parent: ROOT, name: name.to_string_lossy().into_owned() };
        let is_fixed =
            at.name == STATE_DIR || at.name == "lost+found" || folder.is_mount_point(&path.join(name));
        status.kind != FileKind::Dir || !(is_fixed || is_unsent_dir(folder, &at))
    });
    if entries.is_empty() {
        return Ok(None);
    }
    let target = place(folder, store, name)?;
    entries.iter().try_for_each(|(name, _)| move_durably(folder, &path.join(name), &target.join(name)))?;
    Ok(Some(target))
}

/// Renames an entry, and makes the directories that it needs.
pub fn move_durably(folder: &LocalFolder, source: &Path, target: &Path) -> io::Result<()> {
    let [from, to] = [source, target].map(|path| path.parent().unwrap_or(&folder.root));
    folder.volume.create_dir_durably(to)?;
    folder.volume.rename_new(source, target)?;
    [to, from].into_iter().try_for_each(|dir| folder.volume.sync_dir(dir))
}

/// Whether a local file holds what both sides last agreed on. It is hashed.
pub fn has_base_content(folder: &LocalFolder, store: &Store, id: ItemId, item: &Item) -> Result<bool> {
    let base = item.base.as_ref().map(|base| &base.data);
    let (Some(Data::File(root)), Some(fingerprint)) = (base, item.fingerprint) else { return Ok(false) };
    let source = Source { volume: folder.volume.clone(), path: folder.path(store, id)?, fingerprint };
    Ok(source.digest(&[(*root, store.outline(id, root)?)]).is_ok_and(|found| found == *root))
}
