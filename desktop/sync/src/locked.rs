//! The files that are read-only because somebody else has locked them. Blocking.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use env::volume::{Volume, WRITE_BITS};
use types::Result;

use crate::item::{Fingerprint, ItemId};
use crate::local::LocalFolder;
use crate::store::Store;
use crate::trees::Trees;

/// The setting that holds the [`LockedFiles`].
pub const LOCKED_FILES: &str = "locked files";

/// Each with the write bits that it had.
pub type LockedFiles = BTreeMap<ItemId, u16>;

/// A file's write bits; `None` if it is not on disk.
pub fn write_bits(folder: &LocalFolder, store: &Store, id: ItemId) -> Result<Option<u16>> {
    if store.find(id)?.is_none_or(|item| item.local.is_none()) {
        return Ok(None);
    }
    Ok(folder.volume.stat(&folder.path(store, id)?).ok().map(|status| status.mode & WRITE_BITS))
}

/// Changes a file's write bits, so that it need not be hashed again. A file system without them is left as it is.
pub fn set_write_bits(folder: &LocalFolder, store: &mut Store, id: ItemId, bits: u16) -> Result<()> {
    let path = folder.path(store, id)?;
    let fingerprint = || folder.volume.stat(&path).ok().map(|status| Fingerprint::from(&status));
    if let (Some(before), Ok(()), Some(after)) =
        (fingerprint(), folder.volume.set_write_bits(&path, bits), fingerprint())
        && after.is_unwritten_since(&before)
        && store.item(id)?.fingerprint == Some(before)
    {
        store.edit(id, |item| item.fingerprint = Some(after))?;
    }
    Ok(())
}

/// Gives a file its write bits back, unless its user has chosen others.
pub fn unlock(folder: &LocalFolder, store: &mut Store, id: ItemId, bits: u16) -> Result<()> {
    if bits != 0 && write_bits(folder, store, id)? == Some(0) {
        set_write_bits(folder, store, id, bits)
    } else {
        Ok(())
    }
}

/// Makes all such files writable again, before a folder's state is forgotten.
pub fn unlock_all(folder: &LocalFolder, store: &mut Store) -> Result<()> {
    let files: LockedFiles = store.setting(LOCKED_FILES)?.unwrap_or_default();
    files.into_iter().try_for_each(|(id, bits)| unlock(folder, store, id, bits))?;
    store.set_setting(LOCKED_FILES, &LockedFiles::new())
}

/// Undoes what locks have done to a folder that is no longer synced. A state that cannot be opened says nothing.
pub fn end_locks(volume: Arc<dyn Volume>, root: &Path) -> Result<()> {
    let Ok(Some(folder)) = LocalFolder::open(volume, root) else { return Ok(()) };
    crate::git::finish_update(&folder)?;
    Store::open(&folder.state("state.db")).map_or(Ok(()), |mut store| unlock_all(&folder, &mut store))
}
