//! The tree that programs see: the listed part of the cluster's tree, with local changes on top.
//!
//! Owns: the entries and their indexes. `local` applies system calls, `remote` applies listings and journal records,
//! and `plan` derives what to send from the difference. Nothing is queued, so a restart only plans again.
//! `guard` holds deletions back, `rights` and `notices` know what may be written, `kept` and `git` apply the rules for
//! files, `unsent` lists what has not been sent, and `endings` clears away what the user has lost.
//! Knows nothing of: the kernel, disks, connections. Pure.

mod closed_copies;
mod crossing;
mod departed;
mod endings;
mod git;
mod git_deletion;
mod git_local;
mod git_view;
mod guard;
mod kept;
mod local;
mod local_state;
mod notices;
mod plan;
mod premises;
mod remote;
mod rights;
#[cfg(test)]
mod tests;
mod trim;
mod unsent;
mod verdicts;

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::mem::take;
use std::time::Duration;

use proto::namespace::{Attributes, Kind};
use proto::saves::is_backup;
use rules::ignore::IGNORE_FILE;
use rules::names::alternative;
use rules::office::is_owner_file;
use serde::{Deserialize, Serialize};
use types::{InodeId, NamespaceId, Nanos};

use crate::inode::{Authorship, Binding, Dentry, Ino, InodeBody, Live, MountInode, MountVolume, SpoolId};
use crate::inode::{StoredVersion, TOP, Upstream};
pub(crate) use crossing::Crossing;
use local_state::LocalState;
pub(crate) use local_state::{DeletedRepository, SavedAccess, SavedRules};
pub(crate) use plan::{LostEdit, PushRound, PushStep};
pub(crate) use remote::DirSnapshot;
use verdicts::DeletionGuard;
pub(crate) use verdicts::Verdicts;

/// Something that the kernel has cached and must drop.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Invalidation {
    Name(Dentry),
    Attributes(Ino),
}

/// Changed entries, which are saved atomically. `None` deletes one.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct StateDelta {
    pub last_id: u64,
    pub rows: Vec<(Ino, Option<MountInode>)>,
}

/// What has left the overlay since the last [`StateDelta`].
#[derive(Debug, Default)]
pub(crate) struct DroppedContent {
    /// The spool files to delete once the delta is durable.
    pub spools: Vec<SpoolId>,
    /// What to set aside before the delta is saved.
    pub settings: Vec<GitSettings>,
}

/// This device's settings and hooks of a repository that was removed elsewhere.
#[derive(Debug)]
pub(crate) struct GitSettings {
    /// The Git directory.
    pub dir: Ino,
    /// What the user calls the repository.
    pub name: String,
    /// Each with its names from the Git directory.
    pub files: Vec<(Vec<String>, InodeBody)>,
}

/// The state of a mount.
#[derive(Debug, Default)]
pub(crate) struct Overlay {
    inodes: BTreeMap<Ino, MountInode>,
    last_id: u64,
    /// Entries by the name that programs see.
    visible: BTreeMap<Dentry, Ino>,
    /// Entries by their name in the cluster.
    stored: BTreeMap<Dentry, Ino>,
    /// Entries by the name that a change in flight gives them.
    sent: BTreeMap<Dentry, Ino>,
    by_id: BTreeMap<(Ino, InodeId), Ino>,
    volumes: BTreeSet<Ino>,
    pending: BTreeSet<Ino>,
    unsaved: BTreeSet<Ino>,
    dropped: DroppedContent,
    invalid: BTreeSet<Invalidation>,
    verdicts: Verdicts,
    guard: DeletionGuard,
    local: LocalState,
    wall: Nanos,
    now: Duration,
}

impl Overlay {
    /// An unlisted namespace.
    pub fn new(namespace: NamespaceId, wall: Nanos) -> Self {
        let mut overlay = Self { last_id: TOP.0 - 1, ..Self::default() };
        let volume = Some(MountVolume { namespace, position: None });
        let top = MountInode::new(None, InodeBody::Dir, Attributes::at(wall));
        overlay.insert(MountInode { volume, is_listed: false, ..top });
        overlay
    }

    /// Rebuilds the state from saved deltas. `spooled` gives the length and first bytes of a spool file, if it exists.
    pub fn restore(deltas: Vec<StateDelta>, spooled: impl Fn(SpoolId) -> Option<(u64, Vec<u8>)>) -> Self {
        let (mut overlay, mut rows) = (Self::default(), BTreeMap::new());
        for delta in deltas {
            overlay.last_id = delta.last_id;
            rows.extend(delta.rows);
        }
        overlay.inodes.extend(rows.into_iter().filter_map(|(ino, inode)| Some((ino, inode?))));
        let all: Vec<Ino> = overlay.inodes.keys().copied().collect();
        all.iter().for_each(|ino| overlay.index(*ino));
        for ino in all.iter().copied() {
            if let Some(InodeBody::Spooled(id)) = overlay.get(ino).map(|inode| &inode.body) {
                match spooled(*id) {
                    Some((size, head)) => {
                        overlay.update_live(ino, |live| live.size = size);
                        overlay.update_live(ino, |live| live.set_head(&head));
                    }
                    // A file that was never closed or synced was lost in a power cut.
                    None => overlay.discard(ino),
                }
            }
        }
        overlay.classify_all(|_, _| true);
        all.into_iter().for_each(|ino| overlay.settle(ino));
        overlay
    }

    /// Sets the wall-clock and monotonic time for the calls that follow.
    pub fn set_time(&mut self, wall: Nanos, now: Duration) {
        (self.wall, self.now) = (wall, now);
    }

    pub fn get(&self, ino: Ino) -> Option<&MountInode> {
        self.inodes.get(&ino)
    }

    pub fn find(&self, at: &Dentry) -> Option<Ino> {
        self.visible.get(at).copied()
    }

    /// The entries that programs see in a directory, by name.
    pub fn children(&self, dir: Ino) -> impl Iterator<Item = (&str, Ino)> {
        entries_in(&self.visible, dir)
    }

    /// The namespaces that have been entered, and so must be followed.
    pub fn volumes(&self) -> impl Iterator<Item = Ino> {
        self.volumes.iter().copied()
    }

    pub fn volume(&self, ino: Ino) -> Option<MountVolume> {
        self.get(ino)?.volume
    }

    /// The root of the namespace that holds the entries of `dir`.
    pub fn volume_of(&self, dir: Ino) -> Option<Ino> {
        self.ancestors(dir).find(|ino| self.volume(*ino).is_some())
    }

    /// The number of entries with changes that the cluster does not have.
    pub fn pending_count(&self) -> usize {
        self.pending.len()
    }

    /// The path that programs see, for messages.
    pub fn describe(&self, ino: Ino) -> String {
        types::printable(self.shown_path(ino))
    }

    fn shown_path(&self, ino: Ino) -> String {
        let places =
            successors(self.shown_at(ino), |at| self.shown_at(at.dir)).take(types::limits::PATH_DEPTH_MAX);
        places.fold(String::new(), |path, at| format!("/{}{path}", at.name))
    }

    /// Where programs see an entry, or where it was.
    fn shown_at(&self, ino: Ino) -> Option<&Dentry> {
        self.get(ino).and_then(|inode| inode.at.as_ref().or_else(|| Some(&inode.remote()?.at)))
    }

    /// The visible files whose content is a version in the cluster, with their paths.
    pub fn stored_files(&self) -> Vec<(String, StoredVersion)> {
        let stored = |ino: &Ino| match self.inodes[ino].body {
            InodeBody::Stored(version) => Some((self.shown_path(*ino), version)),
            _ => None,
        };
        self.visible.values().filter_map(stored).collect()
    }

    pub fn new_spool_id(&mut self) -> SpoolId {
        self.last_id += 1;
        SpoolId(self.last_id)
    }

    /// The spool files in use.
    pub fn spool_ids(&self) -> BTreeSet<SpoolId> {
        self.inodes.values().filter_map(spool_of).collect()
    }

    /// The changes since the last call, or everything, and the content that they drop.
    pub fn take_delta(&mut self, is_full: bool) -> (StateDelta, DroppedContent) {
        let unsaved = take(&mut self.unsaved);
        let inos = if is_full { self.inodes.keys().copied().collect() } else { unsaved };
        let rows = inos.into_iter().map(|ino| (ino, self.get(ino).cloned())).collect();
        (StateDelta { last_id: self.last_id, rows }, take(&mut self.dropped))
    }

    pub fn take_invalidations(&mut self) -> BTreeSet<Invalidation> {
        take(&mut self.invalid)
    }

    /// Changes state that is not saved.
    pub fn update_live(&mut self, ino: Ino, change: impl FnOnce(&mut Live)) {
        if let Some(inode) = self.inodes.get_mut(&ino) {
            change(&mut inode.live);
        }
    }

    fn ancestors(&self, ino: Ino) -> impl Iterator<Item = Ino> {
        successors(Some(ino), |ino| Some(self.get(*ino)?.at.as_ref()?.dir))
    }

    fn remote_ancestors(&self, ino: Ino) -> impl Iterator<Item = Ino> {
        successors(Some(ino), |ino| Some(self.remote(*ino)?.at.dir))
    }

    fn remote(&self, ino: Ino) -> Option<&Upstream> {
        self.get(ino)?.remote()
    }

    fn stored_children(&self, dir: Ino) -> Vec<Ino> {
        entries_in(&self.stored, dir).map(|(_, ino)| ino).collect()
    }

    fn insert(&mut self, inode: MountInode) -> Ino {
        self.last_id += 1;
        let ino = Ino(self.last_id);
        self.inodes.insert(ino, inode);
        self.index(ino);
        self.unsaved.insert(ino);
        ino
    }

    /// The only way to change saved state, which keeps the indexes current.
    fn edit<T>(&mut self, ino: Ino, change: impl FnOnce(&mut MountInode) -> T) -> T {
        self.unindex(ino);
        let inode = self.inodes.get_mut(&ino).expect("callers have looked the entry up");
        let spool = spool_of(inode);
        let result = change(inode);
        self.dropped.spools.extend(spool.filter(|_| spool != spool_of(inode)));
        self.index(ino);
        self.unsaved.insert(ino);
        result
    }

    fn delete(&mut self, ino: Ino) {
        self.unindex(ino);
        self.dropped.spools.extend(self.inodes.remove(&ino).as_ref().and_then(spool_of));
        self.unsaved.insert(ino);
    }

    fn index(&mut self, ino: Ino) {
        let inode = &self.inodes[&ino];
        if let Some(at) = &inode.at {
            assert!(self.visible.insert(at.clone(), ino).is_none(), "{at:?} is taken");
            self.local
                .rule_files
                .extend((at.name == IGNORE_FILE && inode.kind() == Kind::File).then_some(ino));
            self.local.owner_files.extend(is_owner_file(&at.name).then_some(ino));
            self.local.kept.extend(inode.stays_local().then_some(ino));
        }
        if let Some(remote) = inode.remote() {
            self.stored.insert(remote.at.clone(), ino);
            self.by_id.insert((remote.volume, remote.entry.inode), ino);
            self.local.closed.extend(remote.entry.is_closed().then_some(ino));
        }
        self.sent.extend(inode.binding.sent.as_ref().map(|sent| (sent.at.clone(), ino)));
        self.volumes.extend(inode.volume.and_then(|volume| volume.position).map(|_| ino));
        self.pending.extend(inode.is_pending().then_some(ino));
    }

    fn unindex(&mut self, ino: Ino) {
        let inode = &self.inodes[&ino];
        if let Some(at) = &inode.at {
            self.visible.remove(at);
            let LocalState { rule_files, owner_files, kept, .. } = &mut self.local;
            [rule_files, owner_files, kept].into_iter().for_each(|set| _ = set.remove(&ino));
        }
        if let Some(remote) = inode.remote() {
            self.stored.remove(&remote.at);
            self.by_id.remove(&(remote.volume, remote.entry.inode));
            self.local.closed.remove(&ino);
        }
        if let Some(sent) = &inode.binding.sent {
            self.sent.remove(&sent.at);
        }
        self.volumes.remove(&ino);
        self.pending.remove(&ino);
    }

    /// Moves or unlinks an entry without a system call, so the kernel must be told.
    fn relocate(&mut self, ino: Ino, to: Option<Dentry>) {
        let from = self.edit(ino, |inode| std::mem::replace(&mut inode.at, to.clone()));
        for at in from.iter().chain(&to) {
            self.touch_dir(at.dir);
            self.invalidate_attributes(at.dir);
        }
        if self.inodes[&ino].live.lookups > 0 {
            self.invalid.extend(from.map(Invalidation::Name));
        }
    }

    fn touch_dir(&mut self, dir: Ino) {
        let wall = self.wall;
        self.update_live(dir, |live| live.changed = Some(wall));
    }

    fn invalidate_attributes(&mut self, ino: Ino) {
        if self.get(ino).is_some_and(|inode| inode.live.lookups > 0) {
            self.invalid.insert(Invalidation::Attributes(ino));
        }
    }

    /// Frees a name for an entry from the cluster. Any local entry with that name is renamed with a number.
    fn free_name(&mut self, at: &Dentry) {
        self.revive(at.dir);
        let Some(ino) = self.find(at) else { return };
        let dir = self.shown_path(at.dir);
        let names = (2..).map(|number| Dentry { dir: at.dir, name: alternative(&dir, &at.name, number) });
        let mut free = names.filter(|at| !self.visible.contains_key(at) && !self.stored.contains_key(at));
        let to = free.next();
        self.note_renamed_ref(at, to.as_ref());
        self.relocate(ino, to);
    }

    /// Cancels the removal of an entry and of the directories above it.
    fn revive(&mut self, ino: Ino) {
        if let Some(at) = self.get(ino).filter(|inode| inode.at.is_none()).and_then(MountInode::remote) {
            let at = at.at.clone();
            self.free_name(&at);
            self.relocate(ino, Some(at));
        }
    }

    /// An unlinked entry that mirrors one in the cluster.
    fn mirror(&self, remote: Upstream) -> MountInode {
        let entry = &remote.entry;
        let volume = entry.mount().map(|namespace| MountVolume { namespace, position: None });
        let body = match entry.kind {
            Kind::File => InodeBody::Stored(self.version_of(&remote)),
            Kind::Symlink if volume.is_none() => InodeBody::Link(entry.target.clone()),
            _ => InodeBody::Dir,
        };
        let inode = MountInode::new(None, body, entry.attributes.clone());
        let binding = Binding { base: Some(entry.content_root), remote: Some(remote), sent: None };
        MountInode { binding, volume, is_listed: false, ..inode }
    }

    fn version_of(&self, remote: &Upstream) -> StoredVersion {
        let volume = self.volume(remote.volume).expect("a volume outlives its entries");
        StoredVersion::of(volume.namespace, &remote.entry)
    }

    /// Shows the cluster's version of a file instead of this one. It becomes a new inode, as after an atomic save,
    /// so programs that have the file open keep reading consistent content.
    fn discard(&mut self, ino: Ino) {
        let at = self.inodes[&ino].at.clone();
        self.note_replacement(ino);
        self.relocate(ino, None);
        let Binding { remote, sent, .. } = self.edit(ino, |inode| take(&mut inode.binding));
        let Some(remote) = remote else { return };
        let mut inode = self.mirror(remote);
        inode.binding.sent = sent;
        let new = self.insert(inode);
        match at {
            Some(at) => self.relocate(new, Some(at)),
            None => self.revive(new),
        }
    }

    /// Updates the state that depends on an entry, after any change to it.
    fn settle(&mut self, ino: Ino) {
        let Some(inode) = self.get(ino) else { return };
        if inode.kind() == Kind::File && inode.at.is_some() && inode.live.writers == 0 {
            match inode.remote().map(|remote| self.version_of(remote)) {
                // The change in flight may be a removal, after which this content is needed.
                _ if inode.binding.sent.is_some() => {}
                _ if inode.live.authorship == Authorship::Adopted && inode.is_per_device() => {}
                Some(stored) if inode.root() == Some(stored.root) => self.edit(ino, |inode| {
                    if spool_of(inode).is_some() {
                        inode.live.authorship = Authorship::Own;
                    }
                    (inode.body, inode.binding.base) = (InodeBody::Stored(stored), Some(stored.root));
                    inode.live.prepared = None;
                }),
                _ if inode.is_edited() && !inode.is_uploaded() => {}
                _ if self.in_use(ino).is_some() || self.is_steady(ino) => _ = self.local.in_use.insert(ino),
                _ => self.discard(ino),
            }
        } else if inode.at.is_none() && inode.is_outdated() && !inode.is_per_device() {
            // An edit always takes precedence over a deletion.
            self.discard(ino);
        }
        let inode = &self.inodes[&ino];
        let is_used = inode.live.lookups > 0 || inode.live.opens > 0 || inode.is_pending();
        if ino != TOP && inode.at.is_none() && !is_used {
            self.delete(ino);
        }
    }

    /// Binds the local file at a name to the cluster's file there, if the original was removed, became a backup, or was
    /// renamed and a new file took its name. This turns an atomic save into a version.
    fn inherit(&mut self, at: &Dentry) {
        let created = self.sent.get(at).filter(|ino| self.remote(**ino).is_none());
        let (Some(heir), Some(&owner)) = (self.find(at), self.stored.get(at).or(created)) else { return };
        let (new, old) = (&self.inodes[&heir], &self.inodes[&owner]);
        let are_files = new.kind() == Kind::File && old.kind() == Kind::File;
        let is_renamed = old.at.as_ref().is_some_and(|at| !is_backup(&at.name));
        if heir == owner || !are_files || (new.remote().is_some() && is_renamed) {
            return;
        }
        let inherited = self.edit(owner, |inode| take(&mut inode.binding));
        let former = self.edit(heir, |inode| std::mem::replace(&mut inode.binding, inherited));
        self.edit(owner, |inode| inode.binding = former);
        self.settle(heir);
        self.observe_content(heir);
        self.settle(owner);
    }
}

fn entries_in(index: &BTreeMap<Dentry, Ino>, dir: Ino) -> impl Iterator<Item = (&str, Ino)> {
    let entries = index.range(Dentry { dir, name: String::new() }..).take_while(move |(at, _)| at.dir == dir);
    entries.map(|(at, ino)| (at.name.as_str(), *ino))
}

fn spool_of(inode: &MountInode) -> Option<SpoolId> {
    match inode.body {
        InodeBody::Spooled(id) => Some(id),
        _ => None,
    }
}
