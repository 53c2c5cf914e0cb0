//! Shows the visible tree to the rule for copies of closed folders.

use proto::namespace::Kind;
use rules::closed_copies::{CopyFinder, ReplicaEntry, ReplicaTree, SuspectedCopy};
use types::{NamespaceId, Result};

use super::Overlay;
use crate::inode::Ino;

impl ReplicaTree<Ino> for Overlay {
    fn upwards(&self, dir: Ino) -> Result<Vec<(Ino, String)>> {
        Ok(self.ancestors(dir).filter_map(|ino| self.named(ino)).collect())
    }

    fn entries_of(&self, dir: Ino) -> Result<Vec<ReplicaEntry<Ino>>> {
        let entry = |(name, id): (&str, Ino)| {
            let inode = self.get(id).filter(|inode| !inode.stays_local())?;
            let (is_dir, is_new) = (inode.kind() == Kind::Dir, inode.remote().is_none());
            Some(ReplicaEntry { id, name: name.to_owned(), is_dir, is_new })
        };
        Ok(self.children(dir).filter_map(entry).collect())
    }
}

impl Overlay {
    /// Nothing can have been copied from a volume that was not entered.
    pub fn copy_finder(&self) -> CopyFinder<Ino> {
        CopyFinder::new(
            self.volumes().filter_map(|ino| self.named(ino)),
            self.local.access.held_copies.clone(),
        )
    }

    /// Remembers that an entry is held back, and returns the reason for the user.
    pub fn hold_copy(&mut self, ino: Ino, suspect: &SuspectedCopy<Ino>) -> Result<String> {
        let mut held = self.local.access.held_copies.clone();
        let reason = held.hold(self, ino, suspect)?;
        self.local.access.held_copies = held;
        Ok(reason)
    }

    /// The directory of an entry that the cluster does not have.
    pub fn dir_of_new(&self, ino: Ino) -> Option<Ino> {
        Some(self.get(ino).filter(|inode| inode.remote().is_none())?.at.as_ref()?.dir)
    }

    /// The namespace in which a volume is mounted, and its own.
    pub fn nesting(&self, volume: Ino) -> Option<(NamespaceId, NamespaceId)> {
        Some((self.volume(self.remote(volume)?.volume)?.namespace, self.volume(volume)?.namespace))
    }

    fn named(&self, ino: Ino) -> Option<(Ino, String)> {
        Some((ino, self.get(ino)?.at.as_ref()?.name.clone()))
    }
}
