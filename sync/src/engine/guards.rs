//! The checks that keep an accident on one machine from spreading to all others.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path as LocalPath;
use std::sync::Arc;

use env::mutant::Mutant;
use env::time::Instant;
use env::volume::Volume;
use proto::namespace::Kind;
use types::{Error, ErrorKind, NamespaceId, Path, Result, printable};

use super::Engine;
use crate::config::FolderConfig;
use crate::failure::Halt;
use crate::item::{Item, ItemId, Side, Stamp};
use crate::journal::{POSITIONS, Position};
use crate::limits::{DELETION_DELAY, DELETION_DELAY_MAX, MAJORITY_DELETION_COUNT, MASS_DELETION_COUNT};
use crate::local::{LocalFolder, prepare};
use crate::rewrite::Rewrite;
use crate::schedule::Hold;
use crate::status::{Guard, GuardAnswer};
use crate::store::Store;
use crate::trees::Trees;

/// The setting that says whose state this is.
const OWNER: &str = "owner";

/// The state directory's stamp, the machine, and the place in the cluster.
type StateOwner = (Stamp, String, (NamespaceId, Path));

/// Opens a folder and its state, unless the two may not belong together. `restores` starts afresh instead.
pub(super) fn open(
    volume: Arc<dyn Volume>,
    config: &FolderConfig,
    restores: bool,
) -> Result<(LocalFolder, Store), Halt> {
    if restores {
        prepare(&*volume, &config.root)?;
    }
    let folder = LocalFolder::open(volume, &config.root)
        .map_err(|e| Error::from(e).context(printable(&config.root)))?;
    let folder = folder.ok_or(Halt::Guard(Guard::FolderMissing))?;
    let mut store = open_store(&folder, config.database.as_deref().unwrap_or(&folder.state("state.db")))?;
    let owner: StateOwner =
        (folder.identity, config.machine.clone(), (config.namespace, config.path.clone()));
    match store.setting::<StateOwner>(OWNER)? {
        Some(old) if restores || old.2 != owner.2 => forget_history(&mut store, restores)?,
        Some(old) if old.0 != owner.0 => return Err(Halt::Guard(Guard::FolderRestored)),
        Some(old) if old.1 != owner.1 => return Err(Halt::Guard(Guard::MachineCloned)),
        _ => {}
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
fn forget_history(store: &mut Store, keeps_exclusions: bool) -> Result<()> {
    let excluded: Vec<_> = store.excluded().iter().filter(|_| keeps_exclusions).copied().collect();
    let mut inodes = BTreeSet::new();
    for id in excluded {
        inodes.insert(store.item(id)?.remote_entry()?.inode);
    }
    store.clear(inodes)?;
    store.set_setting(POSITIONS, &BTreeMap::<ItemId, Position>::new())
}

/// The state of deletions on their way to the cluster.
#[derive(Debug)]
pub(super) struct Deletions {
    /// The items that may be deleted.
    pub approved: BTreeSet<ItemId>,
    /// The user has been asked.
    pub is_guarded: bool,
    /// How many of the held items were directories then.
    pub dir_count: usize,
    /// When the first and the latest of the held items vanished.
    times: (Option<Instant>, Instant),
}

impl Deletions {
    pub(super) fn new(now: Instant) -> Self {
        Self { approved: BTreeSet::new(), is_guarded: false, dir_count: 0, times: (None, now) }
    }

    /// Notes that something has vanished.
    pub(super) fn observe(&mut self, now: Instant) {
        self.times = (self.times.0.or(Some(now)), now);
    }
}

impl Engine {
    /// When the held deletions are looked at. They can be counted only once everything has been planned.
    pub(super) fn deletions_due(&self) -> Option<Instant> {
        let is_counted = !self.schedule.has_work(true) && self.scanner.trees.is_empty();
        let is_waiting = !self.deletions.is_guarded && !self.schedule.held(Hold::Deletion).is_empty();
        let (first, latest) = self.deletions.times;
        (is_counted && is_waiting)
            .then(|| (latest + DELETION_DELAY).min(first.unwrap_or(latest) + DELETION_DELAY_MAX))
    }

    /// Approves the held deletions once they are due, or raises the guard.
    pub(super) fn release_deletions(&mut self) -> Result<()> {
        if self.schedule.held(Hold::Deletion).is_empty() && !self.schedule.has_work(true) {
            (self.deletions.is_guarded, self.deletions.times.0) = (false, None);
        }
        if self.deletions_due().is_none_or(|due| due > self.now) {
            return Ok(());
        }
        let count = self.vanished_files()?;
        let is_majority = count >= MAJORITY_DELETION_COUNT && self.store.file_count(2 * count)? < 2 * count;
        if (count >= MASS_DELETION_COUNT || is_majority) && !Mutant::MassDeleteUnguarded.is_planted() {
            self.deletions.is_guarded = true;
            self.deletions.dir_count = self.schedule.held(Hold::Deletion).len() - count;
            return Ok(());
        }
        self.answer_deletions(GuardAnswer::Delete)
    }

    /// The number of held deletions, without directories.
    fn vanished_files(&self) -> Result<usize> {
        let is_file = |item: Arc<Item>| item.kind != Kind::Dir;
        let count = |sum, id: &ItemId| Ok(sum + usize::from(self.store.find(*id)?.is_some_and(is_file)));
        self.schedule.held(Hold::Deletion).iter().try_fold(0, count)
    }

    pub(super) fn answer_mass_deletion(&mut self, answer: GuardAnswer) -> Result<()> {
        if self.deletions.is_guarded { self.answer_deletions(answer) } else { Ok(()) }
    }

    fn answer_deletions(&mut self, answer: GuardAnswer) -> Result<()> {
        for id in self.schedule.held(Hold::Deletion) {
            match answer {
                GuardAnswer::Delete => _ = self.deletions.approved.insert(*id),
                GuardAnswer::Restore if self.store.find(*id)?.is_some_and(|item| item.local.is_none()) => {
                    Rewrite::ReviveTree(Side::Remote).apply(&mut self.store, *id)?;
                }
                GuardAnswer::Restore => {}
            }
        }
        (self.deletions.is_guarded, self.deletions.times.0) = (false, None);
        self.schedule.release(Hold::Deletion, usize::MAX);
        Ok(())
    }
}
