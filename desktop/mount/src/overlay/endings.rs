//! Clears away a folder that the user has lost, or that has gone to other readers, so that nothing of it is replayed
//! (I-READERS). A closed folder keeps its name, and is not shown.

use std::collections::BTreeSet;
use std::mem::take;

use proto::namespace::Entry;
use proto::seen::Seen;
use types::{InodeId, NamespaceId};

use super::local_state::SavedAccess;
use super::{Invalidation, Overlay};
use crate::inode::{Binding, Ino, InodeBody, StoredVersion};

impl Overlay {
    pub fn saved_access(&self) -> &SavedAccess {
        &self.local.access
    }

    pub fn resume_access(&mut self, saved: SavedAccess) {
        self.local.access = saved;
    }

    /// The latest confirmation of the access to a volume, and whether it was given on this connection.
    pub fn access(&self, volume: Ino) -> (Option<Seen>, bool) {
        (self.local.access.seen.get(&volume).copied(), self.local.confirmed_volumes.contains(&volume))
    }

    pub fn confirm_access(&mut self, volume: Ino, seen: Seen) {
        if self.volume(volume).is_some() {
            self.local.access.seen.insert(volume, seen);
            self.local.confirmed_volumes.insert(volume);
            self.set_closed(volume, false);
        }
    }

    /// Has the access to a volume, or to all, confirmed again before its next use.
    pub fn doubt_access(&mut self, volume: Option<Ino>) {
        self.local.confirmed_volumes.retain(|other| volume.is_some_and(|volume| volume != *other));
    }

    /// Records that the user has no access to a volume, or only a new one.
    pub fn lose_access(&mut self, volume: Ino) {
        self.doubt_access(Some(volume));
        if self.access(volume).0.is_some() || self.cursor(volume).is_some() {
            self.local.ended.insert(volume);
        } else if self.volume(volume).is_some() {
            self.set_closed(volume, true);
        }
    }

    pub fn is_closed(&self, ino: Ino) -> bool {
        self.local.closed.contains(&ino)
    }

    pub fn closed_volumes(&self) -> Vec<Ino> {
        self.local.closed.iter().copied().collect()
    }

    /// The ids of an entry that has outlasted its removal elsewhere.
    pub fn removed_item(&self, ino: Ino) -> Option<(NamespaceId, InodeId)> {
        self.local.access.removed.get(&ino).copied().filter(|_| self.remote(ino).is_none())
    }

    /// Records that this removal was a move to other readers.
    pub fn note_moved_away(&mut self, ino: Ino) {
        self.local.ended.insert(ino);
    }

    /// Whether an entry is, or is in, one that has to be cleared away.
    pub fn is_ending(&self, ino: Ino) -> bool {
        self.ancestors(ino).any(|above| {
            self.local.ended.contains(&above)
                || (self.local.access.seen.contains_key(&above) && self.has_departed(above))
        })
    }

    /// The entries to clear away now, the outer ones first. A file that is open for writing has to be closed first.
    pub fn endings(&self) -> Vec<Ino> {
        let departed = self.local.access.seen.keys().filter(|ino| self.has_departed(**ino));
        let mut all = Vec::from_iter(BTreeSet::from_iter(self.local.ended.iter().chain(departed).copied()));
        all.retain(|top| self.get(*top).is_some() && !self.has_writer_below(*top));
        all.sort_by_cached_key(|top| self.ancestors(*top).count());
        all
    }

    /// The content below an entry that only this computer has: each with its names from there, and its stamp.
    pub fn unsent_below(&self, top: Ino) -> Vec<(Vec<String>, InodeBody, u64)> {
        let unsent = |(ino, names): (Ino, Vec<String>)| {
            let inode = self.get(ino).filter(|inode| inode.at.is_some())?;
            let is_own = match inode.body {
                InodeBody::Spooled(_) => true,
                InodeBody::Link(_) => inode.remote().is_none(),
                InodeBody::Dir | InodeBody::Stored(_) => false,
            };
            is_own.then(|| (names, inode.body.clone(), inode.live.stamp))
        };
        self.shown_below(top).into_iter().filter_map(unsent).collect()
    }

    /// Forgets an entry with all its changes, provided that `saved` is still all that is unsent below it.
    pub fn end(&mut self, top: Ino, saved: &[(Vec<String>, InodeBody, u64)]) -> bool {
        if self.get(top).is_none() || self.has_writer_below(top) || self.unsent_below(top) != saved {
            return false;
        }
        let is_volume = self.volume(top).is_some();
        self.note_dropped(top);
        self.undo_moves_into(top);
        let shown = BTreeSet::from_iter(self.shown_below(top).into_iter().map(|(ino, _)| ino));
        let mut all = BTreeSet::from_iter(self.stored_below(top).into_iter().chain(shown.iter().copied()));
        for ino in &all {
            self.local.access.seen.remove(ino);
            self.local.confirmed_volumes.remove(ino);
            self.local.ended.remove(ino);
        }
        // The kernel holds on to the mounted directory, so the way to it is only listed anew.
        let way = self.guard.root.into_iter().flat_map(|root| self.remote_ancestors(root)).chain([top]);
        for ino in Vec::from_iter(way.filter(|ino| is_volume && all.contains(ino))) {
            all.remove(&ino);
            self.edit(ino, |inode| {
                inode.is_listed = false;
                inode.volume.iter_mut().for_each(|volume| volume.position = None);
            });
        }
        for ino in &all {
            self.edit(*ino, |inode| {
                (inode.binding, inode.volume, inode.is_listed) = (Binding::default(), None, true)
            });
        }
        all.intersection(&shown).for_each(|ino| self.relocate(*ino, None));
        all.into_iter().for_each(|ino| self.settle(ino));
        if is_volume {
            self.set_read_only(top, false);
            self.set_closed(top, true);
        }
        true
    }

    /// The files of the volumes that have gone since the last call.
    pub fn take_dropped(&mut self) -> Vec<StoredVersion> {
        take(&mut self.local.dropped)
    }

    /// Notes what will no longer be known of an entry that is about to leave the cluster's tree.
    pub(super) fn note_departure(&mut self, ino: Ino) {
        let ids = self
            .remote(ino)
            .and_then(|remote| Some((self.volume(remote.volume)?.namespace, remote.entry.inode)));
        self.local.access.removed.extend(ids.map(|ids| (ino, ids)));
        if self.volume(ino).is_some() {
            self.doubt_access(Some(ino));
            self.note_dropped(ino);
        }
    }

    pub(super) fn prune_access(&mut self) {
        let (inodes, local) = (&self.inodes, &mut self.local);
        local.access.seen.retain(|ino, _| inodes.contains_key(ino));
        local.access.removed.retain(|ino, _| inodes.get(ino).is_some_and(|inode| inode.remote().is_none()));
        local.confirmed_volumes.retain(|ino| inodes.contains_key(ino));
        local.ended.retain(|ino| inodes.contains_key(ino));
    }

    fn set_closed(&mut self, volume: Ino, is_closed: bool) {
        if self.is_closed(volume) == is_closed || self.remote(volume).is_none() {
            return;
        }
        let at = self.edit(volume, |inode| {
            inode.binding.remote.iter_mut().for_each(|remote| remote.entry.flags ^= Entry::IS_CLOSED);
            inode.at.clone()
        });
        if let Some(at) = at {
            self.touch_dir(at.dir);
            self.invalidate_attributes(at.dir);
            self.invalid.insert(Invalidation::Name(at));
        }
    }

    fn note_dropped(&mut self, top: Ino) {
        let version = |ino: Ino| match self.get(ino)?.body {
            InodeBody::Stored(version) => Some(version),
            _ => None,
        };
        let versions = Vec::from_iter(self.stored_below(top).into_iter().filter_map(version));
        self.local.dropped.extend(versions);
    }

    /// Puts back what was moved here from a place that stays.
    fn undo_moves_into(&mut self, top: Ino) {
        let inside = BTreeSet::from_iter(self.stored_below(top));
        for (ino, _) in self.shown_below(top) {
            if !inside.contains(&ino) {
                self.undo(ino);
            }
        }
    }

    fn has_writer_below(&self, top: Ino) -> bool {
        self.shown_below(top)
            .iter()
            .any(|(ino, _)| self.get(*ino).is_some_and(|inode| inode.live.writers > 0))
    }

    /// An entry and those that programs see below it, each with its names from there.
    fn shown_below(&self, top: Ino) -> Vec<(Ino, Vec<String>)> {
        let (mut all, mut next) = (Vec::new(), vec![(top, Vec::<String>::new())]);
        while let Some((dir, names)) = next.pop() {
            let below = |name: &str| Vec::from_iter(names.iter().cloned().chain([name.to_owned()]));
            next.extend(self.children(dir).map(|(name, ino)| (ino, below(name))));
            all.push((dir, names));
        }
        all
    }

    /// An entry and those that the cluster has below it.
    fn stored_below(&self, top: Ino) -> Vec<Ino> {
        let (mut all, mut next) = (Vec::new(), vec![top]);
        while let Some(ino) = next.pop() {
            next.extend(self.stored_children(ino));
            all.push(ino);
        }
        all
    }
}
