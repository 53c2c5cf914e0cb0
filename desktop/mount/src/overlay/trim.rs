//! Bounds memory by dropping unused directories. They are listed again on demand.

use std::collections::BTreeSet;

use proto::namespace::Kind;

use super::Overlay;
use crate::inode::{Ino, TOP};

impl Overlay {
    pub fn inode_count(&self) -> usize {
        self.inodes.len()
    }

    /// Keeps the directories in `pinned`, and those that lead to an entry in use or with local changes.
    pub fn trim(&mut self, pinned: &BTreeSet<Ino>) {
        let is_needed = |ino: &Ino| {
            let inode = &self.inodes[ino];
            inode.live.lookups > 0
                || inode.is_pending()
                || inode.remote().is_none()
                || pinned.contains(ino)
                || inode.stays_local()
        };
        let mut next: Vec<Ino> = self.inodes.keys().copied().filter(is_needed).chain([TOP]).collect();
        let mut kept = BTreeSet::new();
        while let Some(ino) = next.pop() {
            if let Some(inode) = self.get(ino).filter(|_| kept.insert(ino)) {
                next.extend(inode.at.iter().chain(inode.remote().map(|remote| &remote.at)).map(|at| at.dir));
                next.extend(inode.binding.sent.iter().map(|sent| sent.at.dir));
            }
        }
        for ino in self.inodes.keys().copied().filter(|ino| !kept.contains(ino)).collect::<Vec<_>>() {
            let inode = &self.inodes[&ino];
            if inode.at.as_ref().is_none_or(|at| !kept.contains(&at.dir)) {
                self.delete(ino);
            } else if inode.kind() == Kind::Dir && inode.is_listed {
                self.edit(ino, |inode| {
                    inode.is_listed = false;
                    inode.volume.iter_mut().for_each(|volume| volume.position = None);
                });
            }
        }
    }
}
