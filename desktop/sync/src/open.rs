//! Opens a folder and its state, unless it is missing, restored, on a cloned machine or another account's. Blocking.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as LocalPath;
use std::sync::Arc;

use env::volume::Volume;
use serde::{Deserialize, Serialize};
use types::{Error, ErrorKind, NamespaceId, Nanos, Path, Result, printable};

use crate::config::FolderConfig;
use crate::copied::adopt_copy;
use crate::failure::EngineStop;
use crate::item::{Fingerprint, ItemId, Side};
use crate::journal::{PAIRINGS, POSITIONS, Pairings, Position};
use crate::local::{LocalFolder, prepare};
use crate::locked::unlock_all;
use crate::status::Guard;
use crate::store::Store;
use crate::trees::Trees;

/// The setting that identifies the state's owner.
const OWNER: &str = "owner";

/// The setting that says how far the first sync has come.
pub const FIRST_SYNC: &str = "first sync";

/// The setting that holds the [`KnownShares`]. It is missing until a guard has been answered by combining both sides.
pub const KNOWN_SHARES: &str = "known shares";

/// The local paths that were shared folders in the trees that have been forgotten.
pub type KnownShares = BTreeSet<(String, NamespaceId)>;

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

/// Opens a folder and its state, unless the two may not belong together. `restores` is the time at which the user has
/// said to combine both sides instead.
pub fn open(
    volume: Arc<dyn Volume>,
    config: &FolderConfig,
    restores: Option<Nanos>,
) -> Result<(LocalFolder, Store), EngineStop> {
    if restores.is_some() {
        prepare(&*volume, &config.root)?;
    }
    let folder = LocalFolder::open(volume, &config.root)
        .map_err(|e| Error::from(e).context(printable(&config.root)))?;
    let folder = folder.ok_or(EngineStop::Guard(Guard::FolderMissing))?;
    let mut store = open_store(&folder, config.database.as_deref().unwrap_or(&folder.state("state.db")))?;
    let owner: StateOwner =
        (folder.identity, config.machine.clone(), (config.namespace, config.path.clone()));
    let old = store.setting::<StateOwner>(OWNER)?;
    let mismatch = old.as_ref().and_then(|old| match old {
        _ if old.2 != owner.2 => Some(Guard::OtherRemote),
        _ if old.0 != owner.0 && folder.guarantees.keeps_ids => Some(Guard::FolderRestored),
        _ => (old.1 != owner.1).then_some(Guard::MachineCloned),
    });
    match (mismatch, restores) {
        _ if old.is_none() => store.set_setting(FIRST_SYNC, &FirstSync::Choosing)?,
        (Some(Guard::FolderRestored | Guard::MachineCloned), Some(now)) => {
            adopt_copy(&folder, &mut store, now)?;
            combine(&mut store, true, KnownShares::new())?;
        }
        (mismatch, Some(_)) => forget_history(&folder, &mut store, mismatch.is_none())?,
        (Some(guard), None) => return Err(EngineStop::Guard(guard)),
        (None, None) => {}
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

/// Forgets all three trees. If the remote side `is_same`, excluded directories and shared folders are still recognised.
fn forget_history(folder: &LocalFolder, store: &mut Store, is_same: bool) -> Result<()> {
    unlock_all(folder, store)?;
    let (mut inodes, mut shares) = (BTreeSet::new(), KnownShares::new());
    if is_same {
        for id in store.excluded() {
            inodes.insert(store.item(*id)?.remote_entry()?.inode);
        }
        for (top, position) in store.setting::<BTreeMap<ItemId, Position>>(POSITIONS)?.unwrap_or_default() {
            if store.find(top)?.is_some_and(|item| item.local.is_some()) {
                shares.insert((store.path(Side::Local, top)?, position.namespace));
            }
        }
    }
    store.clear(inodes)?;
    store.set_setting(PAIRINGS, &Pairings::new())?;
    store.set_setting(POSITIONS, &BTreeMap::<ItemId, Position>::new())?;
    combine(store, is_same, shares)
}

/// Goes back to the first sync.
fn combine(store: &mut Store, keeps_exclusions: bool, shares: KnownShares) -> Result<()> {
    let is_chosen = keeps_exclusions && store.setting(FIRST_SYNC)? != Some(FirstSync::Choosing);
    store.set_setting(KNOWN_SHARES, &shares)?;
    store.set_setting(FIRST_SYNC, &if is_chosen { FirstSync::Combining } else { FirstSync::Choosing })
}
