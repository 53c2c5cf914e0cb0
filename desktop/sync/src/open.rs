//! Opens a folder and its state, unless it is missing, restored, on a cloned machine or another account's. Blocking.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as LocalPath;
use std::sync::Arc;

use env::volume::Volume;
use serde::{Deserialize, Serialize};
use types::{Error, ErrorKind, NamespaceId, Path, Result, printable};

use crate::config::FolderConfig;
use crate::failure::EngineStop;
use crate::item::{Fingerprint, ItemId};
use crate::journal::{POSITIONS, Position};
use crate::local::{LocalFolder, prepare};
use crate::locked::unlock_all;
use crate::status::Guard;
use crate::store::Store;
use crate::trees::Trees;

/// The setting that identifies the state's owner.
const OWNER: &str = "owner";

/// The setting that says how far the first sync has come.
pub const FIRST_SYNC: &str = "first sync";

/// The stages of a first sync.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum FirstSync {
    /// The directories to leave out have not been looked up yet.
    Choosing,
    /// The sides are being combined. Of two differing files, both are kept.
    Combining,
    /// The folder has come to rest once.
    #[default]
    Done,
}

/// The state directory's fingerprint, the machine, and the remote directory.
type StateOwner = (Fingerprint, String, (NamespaceId, Path));

/// Opens a folder and its state, unless the two may not belong together. `restores` starts afresh instead.
pub fn open(
    volume: Arc<dyn Volume>,
    config: &FolderConfig,
    restores: bool,
) -> Result<(LocalFolder, Store), EngineStop> {
    if restores {
        prepare(&*volume, &config.root)?;
    }
    let folder = LocalFolder::open(volume, &config.root)
        .map_err(|e| Error::from(e).context(printable(&config.root)))?;
    let folder = folder.ok_or(EngineStop::Guard(Guard::FolderMissing))?;
    let mut store = open_store(&folder, config.database.as_deref().unwrap_or(&folder.state("state.db")))?;
    let owner: StateOwner =
        (folder.identity, config.machine.clone(), (config.namespace, config.path.clone()));
    match store.setting::<StateOwner>(OWNER)? {
        Some(old) if restores => forget_history(&folder, &mut store, old.2 == owner.2)?,
        Some(old) if old.2 != owner.2 => return Err(EngineStop::Guard(Guard::OtherRemote)),
        Some(old) if old.0 != owner.0 && folder.guarantees.keeps_ids => {
            return Err(EngineStop::Guard(Guard::FolderRestored));
        }
        Some(old) if old.1 != owner.1 => return Err(EngineStop::Guard(Guard::MachineCloned)),
        Some(_) => {}
        None => store.set_setting(FIRST_SYNC, &FirstSync::Choosing)?,
    }
    store.set_setting(OWNER, &owner)?;
    store.commit()?;
    Ok((folder, store))
}

/// A damaged state is replaced by an empty one. The sync that follows is a first sync, which deletes nothing.
fn open_store(folder: &LocalFolder, path: &LocalPath) -> Result<Store> {
    match Store::open(path) {
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            tracing::warn!(%error, "starting with an empty sync state");
            let log = path.with_extension("db-wal");
            if folder.volume.exists(&log) {
                folder.volume.remove_file(&log)?;
            }
            folder.volume.rename(path, &path.with_extension("db-damaged"))?;
            Store::open(path)
        }
        opened => opened,
    }
}

/// Forgets all three trees. If `keeps_exclusions`, excluded directories are still recognised by their inode.
fn forget_history(folder: &LocalFolder, store: &mut Store, keeps_exclusions: bool) -> Result<()> {
    unlock_all(folder, store)?;
    let excluded: Vec<_> = store.excluded().iter().filter(|_| keeps_exclusions).copied().collect();
    let mut inodes = BTreeSet::new();
    for id in excluded {
        inodes.insert(store.item(id)?.remote_entry()?.inode);
    }
    store.clear(inodes)?;
    let is_chosen = keeps_exclusions && store.setting(FIRST_SYNC)? != Some(FirstSync::Choosing);
    store.set_setting(FIRST_SYNC, &if is_chosen { FirstSync::Combining } else { FirstSync::Choosing })?;
    store.set_setting(POSITIONS, &BTreeMap::<ItemId, Position>::new())
}
