//! Applies what the cluster reports. All entries of a volume are as of one journal position, so a listing is
//! installed only when it is at that position too.

use std::collections::{BTreeMap, BTreeSet};

use proto::namespace::{Change, Entry, Kind, Record};
use proto::seen::Seen;
use types::{InodeId, NamespaceId, Seq};

use super::{Invalidation, Overlay, departed};
use crate::inode::{Dentry, Ino, InodeBody, MountVolume, Upstream};
use crate::names::RESERVED;

/// A directory's entries, which journal records bring up to date.
#[derive(Debug)]
pub(crate) struct DirSnapshot {
    pub dir: InodeId,
    /// No entry is older than this position.
    pub seq: Seq,
    pub entries: BTreeMap<InodeId, Entry>,
}

impl DirSnapshot {
    pub fn apply(&mut self, records: &[Record]) {
        for record in records.iter().filter(|record| record.seq > self.seq) {
            self.entries.remove(&record.inode);
            if let Change::Moved { replaced: Some(replaced), .. } = &record.change {
                self.entries.remove(replaced);
            }
            if let Some((_, entry)) = placed(record).filter(|(dir, _)| *dir == self.dir) {
                self.entries.insert(entry.inode, entry.clone());
            }
        }
        self.seq = records.last().map_or(self.seq, |last| last.seq.max(self.seq));
    }
}

/// An entry's directory and state after a record; `None` if it left the tree.
fn placed(record: &Record) -> Option<(InodeId, &Entry)> {
    match &record.change {
        Change::Created { dir, entry }
        | Change::Versioned { dir, entry, .. }
        | Change::Attributed { dir, entry }
        | Change::Moved { dir, entry, .. }
        | Change::Returned { dir, entry, .. } => Some((*dir, entry)),
        _ => None,
    }
}

impl Overlay {
    pub fn cursor(&self, volume: Ino) -> Option<Seq> {
        Some(self.volume(volume)?.position?.1)
    }

    /// The outermost directory that must be listed before the entries of `dir` are known.
    pub fn unlisted(&self, dir: Ino) -> Option<Ino> {
        let is_unlisted = |ino: &Ino| self.get(*ino).is_some_and(|inode| !inode.is_listed);
        self.remote_ancestors(dir).filter(is_unlisted).last()
    }

    /// The volume that holds a directory's entries, and the directory's id in it, if known.
    pub fn address(&self, dir: Ino) -> Option<(Ino, Option<InodeId>)> {
        match self.volume(dir) {
            Some(volume) => Some((dir, volume.position.map(|(root, _)| root))),
            None => self.remote(dir).map(|remote| (remote.volume, Some(remote.entry.inode))),
        }
    }

    /// Starts to follow a volume at `seq`, with nothing listed. Also used when the journal no longer reaches the
    /// cursor.
    pub fn enter(&mut self, ino: Ino, root: InodeId, seq: Seq) {
        let Some(volume) = self.volume(ino) else { return };
        self.edit(ino, |inode| inode.volume = Some(MountVolume { position: Some((root, seq)), ..volume }));
        self.unlist(ino);
    }

    /// Stops trusting the listings of a volume. Known entries stay until a new listing contradicts them.
    pub fn unlist(&mut self, volume: Ino) {
        let mut dirs = Vec::from_iter(self.volume(volume).map(|_| volume));
        while let Some(dir) = dirs.pop() {
            self.edit(dir, |inode| inode.is_listed = false);
            for child in self.stored_children(dir) {
                let inode = &self.inodes[&child];
                self.invalid
                    .extend(inode.at.clone().filter(|_| inode.live.lookups > 0).map(Invalidation::Name));
                dirs.extend((inode.kind() == Kind::Dir && inode.volume.is_none()).then_some(child));
            }
        }
    }

    /// Installs a listing that is at the volume's cursor.
    pub fn install(&mut self, volume: Ino, snapshot: &DirSnapshot) {
        assert_eq!(self.cursor(volume), Some(snapshot.seq), "the caller has caught up");
        let Some(dir) = self.by_cluster_id(volume, snapshot.dir).filter(|dir| !self.inodes[dir].is_listed)
        else {
            return;
        };
        self.edit(dir, |inode| inode.is_listed = true);
        for child in self.stored_children(dir) {
            if self.remote(child).is_some_and(|remote| !snapshot.entries.contains_key(&remote.entry.inode)) {
                self.remove(child);
            }
        }
        let changed = self.inodes[&dir].live.changed;
        snapshot.entries.values().for_each(|entry| self.put(volume, snapshot.dir, entry, false));
        self.update_live(dir, |live| live.changed = changed);
    }

    /// Applies the records that follow the cursor and skips the others.
    pub fn apply(&mut self, volume: Ino, records: &[Record]) {
        let shared = BTreeSet::from_iter(records.iter().filter_map(|record| match &record.change {
            Change::Split { entry, .. } => Some(entry.inode),
            _ => None,
        }));
        let is_foreign_removal = |record: &&Record| {
            let known = self.by_id.get(&(volume, record.inode));
            matches!(record.change, Change::Removed { .. })
                && known.is_none_or(|ino| self.inodes[ino].at.is_some())
        };
        let first_removal = records.iter().find(is_foreign_removal).map(|record| record.seq);
        let mut repositories = BTreeSet::new();
        if let Some(first) = first_removal {
            self.note_removal(volume, first);
            repositories = self.repositories_with_work(volume);
        }
        for (index, record) in records.iter().enumerate() {
            let Some(MountVolume { namespace, position: Some((root, cursor)) }) = self.volume(volume) else {
                return;
            };
            if record.seq != cursor.next() {
                continue;
            }
            let position = Some((root, record.seq));
            self.edit(volume, |inode| inode.volume = Some(MountVolume { namespace, position }));
            let known = self.by_id.get(&(volume, record.inode)).copied();
            let link = records.get(index + 1).and_then(placed).map(|(_, entry)| entry);
            match (&record.change, placed(record), known) {
                (change, Some((dir, entry)), _) => {
                    if shared.contains(&entry.inode) {
                        self.make_way(volume, dir, entry);
                    }
                    self.put(volume, dir, entry, matches!(change, Change::Created { .. }));
                }
                (Change::Split { namespace, .. }, _, Some(ino)) => match link {
                    Some(link) if link.mount() == Some(*namespace) => {
                        self.share(ino, *namespace, link);
                        // The outer access may have been confirmed since, which says nothing about this folder.
                        let seen = self.access(volume).0.map(|seen| seen.min(Seen(record.time)));
                        self.local.access.seen.extend(seen.map(|seen| (ino, seen)));
                    }
                    _ => self.remove(ino),
                },
                (Change::Removed { .. }, _, Some(ino)) => {
                    self.note_pruned(ino, record.seq);
                    self.note_deletion(&repositories, ino, [first_removal.unwrap_or(record.seq), record.seq]);
                    self.remove(ino);
                }
                _ => {}
            }
        }
    }

    /// Keeps an unsent directory from being joined with one that is about to be shared.
    fn make_way(&mut self, volume: Ino, dir: InodeId, entry: &Entry) {
        let Some(at) = self.by_cluster_id(volume, dir).map(|dir| Dentry { dir, name: entry.name.clone() })
        else {
            return;
        };
        if self.find(&at).is_some_and(|ino| self.remote(ino).is_none()) {
            self.free_name(&at);
        }
    }

    /// Records that the cluster has `entry` in the directory `dir`. `is_new` means that it has just been created.
    fn put(&mut self, volume: Ino, dir: InodeId, entry: &Entry, is_new: bool) {
        let known = |overlay: &Self| overlay.by_id.get(&(volume, entry.inode)).copied();
        let dir = self.by_cluster_id(volume, dir).filter(|dir| *dir != volume || entry.name != RESERVED);
        // Outdated listings could otherwise form a cycle.
        let dir = dir.filter(|dir| self.remote_ancestors(*dir).all(|above| Some(above) != known(self)));
        let Some(dir) = dir else {
            return known(self).into_iter().for_each(|ino| self.remove(ino));
        };
        let remote = Upstream { volume, at: Dentry { dir, name: entry.name.clone() }, entry: entry.clone() };
        if let Some(&replaced) = self.stored.get(&remote.at).filter(|other| Some(**other) != known(self)) {
            self.remove(replaced);
        }
        if let Some(ino) = known(self).filter(|ino| self.is_replacement(*ino, &remote)) {
            self.remove(ino);
        }
        match known(self) {
            Some(ino) => self.update(ino, remote),
            None if self.inodes[&dir].is_listed => self.add_remote(remote, is_new),
            None => {}
        }
    }

    /// Whether a known entry is better treated as new: a link with another target, or an untouched file that lands on
    /// the name of a local one, which is a conflict between the two. So is a repository that returns to its place,
    /// and a moved entry in whose place this device has a setting of Git's.
    fn is_replacement(&self, ino: Ino, new: &Upstream) -> bool {
        let inode = &self.inodes[&ino];
        let is_new_file =
            |other: Ino| self.remote(other).is_none() && self.inodes[&other].resembles(&new.entry);
        let is_restored = |other: Ino| self.remote(other).is_none() && self.awaits_restore(other);
        let leaves_setting = |old: &Upstream| {
            old.at != new.at && inode.at.as_ref() == Some(&old.at) && self.is_own_setting(ino, &old.at)
        };
        inode.remote().is_some_and(|old| old.entry.target != new.entry.target || leaves_setting(old))
            || inode.kind() == Kind::Dir && !inode.is_pending() && self.find(&new.at).is_some_and(is_restored)
            || inode.kind() == Kind::File
                && !inode.is_pending()
                && self.in_use(ino).is_none()
                && self.find(&new.at).is_some_and(is_new_file)
    }

    fn update(&mut self, ino: Ino, mut new: Upstream) {
        // The journal does not say that.
        new.entry.flags |= if self.local.closed.contains(&ino) { Entry::IS_CLOSED } else { 0 };
        let inode = &self.inodes[&ino];
        let (old, sent) = (inode.remote().expect("it was found by its id"), inode.binding.sent.as_ref());
        let is_own_move = old.at != new.at && sent.is_some_and(|sent| sent.at == new.at);
        let follows = old.at != new.at && !is_own_move && inode.at.as_ref() == Some(&old.at);
        let is_own_content = sent.is_some_and(|sent| sent.root == Some(new.entry.content_root));
        let takes_attributes = inode.attributes == old.entry.attributes
            && !(inode.stays_local() && inode.is_edited())
            && sent.is_none_or(|sent| sent.attributes != new.entry.attributes && !is_own_content);
        let (from, at) = (old.at.clone(), new.at.clone());
        self.edit(ino, |inode| {
            if is_own_content {
                inode.binding.base = Some(new.entry.content_root);
            }
            if takes_attributes {
                inode.attributes = new.entry.attributes.clone();
            }
            inode.binding.remote = Some(new);
        });
        self.invalidate_attributes(ino);
        if follows {
            self.disown(ino);
            self.revive(at.dir);
            // If two moves would form a cycle, the entry stays, and its move is reverted in the cluster.
            if self.ancestors(at.dir).all(|above| above != ino) {
                self.free_name(&at);
                self.relocate(ino, Some(at.clone()));
                self.move_side_files(&from, &at);
            }
        }
        self.settle(ino);
        if is_own_move {
            self.inherit(&at);
        }
    }

    fn add_remote(&mut self, remote: Upstream, is_new: bool) {
        let (at, entry) = (remote.at.clone(), &remote.entry);
        let fits = |ino: &Ino| self.remote(*ino).is_none() && self.inodes[ino].resembles(entry);
        let root = (entry.kind == Kind::File).then_some(entry.content_root);
        let sent = |ino: &Ino| self.inodes[ino].binding.sent.as_ref();
        let is_own = |ino: &Ino| entry.mount().is_none() && sent(ino).is_some_and(|sent| sent.root == root);
        if let Some(ino) = self.sent.get(&at).copied().filter(fits).filter(is_own) {
            self.edit(ino, |inode| {
                (inode.binding.base, inode.binding.remote) = (root, Some(remote));
                inode.is_listed = is_new;
            });
            self.inherit(&at);
            self.settle(ino);
        } else if let Some(ino) = self
            .find(&at)
            .filter(|ino| fits(ino) && sent(ino).is_none_or(|s| s.at == at))
            .filter(|ino| self.has_same_readers(*ino, entry))
        {
            // Both sides created the name. Directories merge; files conflict unless their content is equal.
            let mirror = self.mirror(remote);
            self.edit(ino, |inode| {
                (inode.binding.remote, inode.volume) = (mirror.binding.remote, mirror.volume);
                inode.is_listed = false;
            });
            self.settle(ino);
        } else {
            let ino = self.insert(self.mirror(remote));
            self.revive(ino);
        }
    }

    /// Records that an entry has left the known part of the tree. Files and links that were edited or renamed here stay
    /// and are created again.
    pub(super) fn remove(&mut self, ino: Ino) {
        self.note_departure(ino);
        self.stored_children(ino).into_iter().for_each(|child| self.remove(child));
        self.drop_leftovers(ino);
        let inode = &self.inodes[&ino];
        let is_renamed = inode.at.as_ref().zip(inode.remote()).is_some_and(|(at, remote)| *at != remote.at);
        let stays = inode.kind() == Kind::File || inode.kind() == Kind::Symlink && is_renamed;
        self.edit(ino, |inode| {
            let share = inode.volume.map(|volume| departed::base_of(volume.namespace));
            (inode.binding.remote, inode.volume, inode.is_listed) = (None, None, true);
            // A file that took over the name during our own removal is new, even if its content is the same.
            inode.binding.base.take_if(|_| is_renamed || inode.binding.sent.is_some());
            inode.binding.base = share.or(inode.binding.base);
        });
        if !stays && self.children(ino).next().is_none() {
            self.relocate(ino, None);
        }
        self.settle(ino);
        if self.get(ino).is_none_or(|inode| inode.at.is_none()) {
            self.local.access.removed.remove(&ino);
        }
    }

    /// Turns a directory into a shared folder in place, so that open files and pending changes in it carry on.
    fn share(&mut self, ino: Ino, namespace: NamespaceId, link: &Entry) {
        self.edit(ino, |inode| {
            let remote = inode.binding.remote.as_mut().expect("it was found by its id");
            // The first record of the new namespace stands for the directory's contents.
            inode.volume = Some(MountVolume { namespace, position: Some((remote.entry.inode, Seq(1))) });
            (remote.entry, inode.attributes) = (link.clone(), link.attributes.clone());
        });
        self.set_nested(ino, true);
        let mut below = self.stored_children(ino);
        while let Some(child) = below.pop() {
            self.edit(child, |inode| {
                inode.binding.remote.iter_mut().for_each(|remote| remote.volume = ino);
                inode.binding.sent.iter_mut().for_each(|sent| sent.volume = ino);
                if let InodeBody::Stored(stored) = &mut inode.body {
                    stored.namespace = namespace;
                }
            });
            if self.volume(child).is_none() {
                below.extend(self.stored_children(child));
            }
        }
    }
}
