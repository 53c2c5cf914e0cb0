//! Lists what exists only on this computer, and drops it on request.

use std::cmp::Reverse;

use proto::namespace::Kind;
use rules::database::{SIDE_FILE_IN_USE, SideFile};
use rules::git::REFTABLE_STAYS;

use super::verdicts::HoldReason;
use super::{Overlay, spool_of};
use crate::inode::{Ino, Kept};
use crate::status::{UnsentChange, UnsentKind, UnsentReason};

impl Overlay {
    /// The entries with changes that the cluster does not have, including unfinished work that stays local.
    pub fn unsent(&self) -> Vec<Ino> {
        let is_unsent = |ino: &Ino| match self.inodes[ino].live.kept {
            Some(Kept::Unfinished | Kept::Unjudged(_) | Kept::Reftable) => true,
            Some(Kept::Git) => self.inodes[ino].is_edited() && self.git_doubt(*ino).is_some(),
            Some(Kept::SideFile) => {
                self.inodes[ino].is_edited() && self.side_file(*ino) == Some(SideFile::Live)
            }
            _ => false,
        };
        let kept = self.local.kept.iter().copied().filter(is_unsent);
        let unrestored = self.unrestored().into_iter().filter(|dir| !self.pending.contains(dir));
        self.pending.iter().copied().chain(kept).chain(unrestored).collect()
    }

    /// The number of files and links that only this computer has because they are ignored.
    pub fn ignored_count(&self) -> usize {
        let all = self.local.kept.iter().map(|ino| &self.inodes[ino]);
        all.filter(|inode| inode.live.kept == Some(Kept::Ignored) && inode.kind() != Kind::Dir).count()
    }

    /// The number of changes that can be sent without the user.
    pub fn sendable_count(&self) -> usize {
        self.pending.iter().filter(|ino| self.hold(**ino).is_none() && self.in_use(**ino).is_none()).count()
            + self.unindexed().len()
    }

    /// Records why the cluster refused an entry's change, or that it no longer does.
    pub fn set_refusal(&mut self, ino: Ino, message: Option<String>) {
        match message {
            Some(message) => self.verdicts.refused.insert(ino, message),
            None => self.verdicts.refused.remove(&ino),
        };
    }

    /// Describes an entry of [`Self::unsent`].
    pub fn unsent_change(&self, ino: Ino) -> UnsentChange {
        let inode = &self.inodes[&ino];
        let change = match (&inode.at, inode.remote()) {
            (None, _) => UnsentKind::Deleted,
            (_, None) => UnsentKind::Created,
            _ if inode.is_emptied() => UnsentKind::Emptied,
            _ if inode.is_edited() => UnsentKind::Edited,
            (Some(at), Some(remote)) if *at != remote.at => UnsentKind::Moved,
            _ if self.unrestored().contains(&ino) => UnsentKind::Created,
            _ => UnsentKind::Attributes,
        };
        let volume = inode.at.as_ref().and_then(|at| self.volume_of(at.dir));
        // What is in a new directory waits for it.
        let mut new_dirs =
            self.ancestors(ino).take_while(|above| *above == ino || self.remote(*above).is_none());
        let (reason, detail) =
            match (self.hold(ino), new_dirs.find_map(|above| self.verdicts.refused.get(&above))) {
                (Some(HoldReason::Mass), _) => (UnsentReason::Held, "many files were deleted or emptied"),
                (Some(HoldReason::Received), _) => {
                    (UnsentReason::Held, "this would delete it for every member of the shared folder")
                }
                _ if inode.stays_local() => match &inode.live.kept {
                    Some(Kept::Unjudged(cause)) => (UnsentReason::Refused, cause.as_str()),
                    Some(Kept::Reftable) => (UnsentReason::Refused, REFTABLE_STAYS),
                    Some(Kept::Git) => (UnsentReason::Refused, self.git_doubt(ino).unwrap_or_default()),
                    Some(Kept::SideFile) => (UnsentReason::Waiting, SIDE_FILE_IN_USE),
                    _ => (UnsentReason::LocalName, "rename it to upload it"),
                },
                _ if self.is_signed_out() => (UnsentReason::Waiting, "this computer is signed out"),
                _ if volume.is_some_and(|volume| self.is_read_only(volume)) => {
                    (UnsentReason::Refused, "you may no longer change this folder")
                }
                (_, Some(message)) => (UnsentReason::Refused, message.as_str()),
                _ if inode.live.writers > 0 => (UnsentReason::Waiting, "a program has it open"),
                _ => (UnsentReason::Waiting, self.in_use(ino).unwrap_or_default()),
            };
        let size = spool_of(inode).filter(|_| inode.at.is_some()).map(|_| inode.size());
        UnsentChange { path: self.shown_path(ino), change, reason, detail: detail.to_owned(), size }
    }

    /// Shows the cluster's state instead of these entries' changes. Files that are open for writing are left alone.
    pub fn drop_changes(&mut self, mut inos: Vec<Ino>) {
        for dir in self.unrestored().into_iter().filter(|dir| inos.contains(dir)) {
            self.local.saved.deleted.remove(&dir);
            self.local.saved.removals.remove(&dir);
            self.set_refusal(dir, None);
        }
        // New files free their names first, and a new directory goes last, once its entries have left it.
        inos.sort_by_cached_key(|ino| {
            let (is_stored, is_dir) = (self.remote(*ino).is_some(), self.inodes[ino].kind() == Kind::Dir);
            (is_dir && !is_stored, is_stored, Reverse(self.ancestors(*ino).count()))
        });
        for ino in inos {
            let Some(inode) = self.get(ino).filter(|inode| inode.live.writers == 0) else { continue };
            let stored_at = inode.remote().map(|remote| remote.at.clone());
            if inode.is_edited() || stored_at.is_none() && self.children(ino).next().is_none() {
                self.discard(ino);
            }
            if let Some(&holder) = stored_at.and_then(|at| self.stored.get(&at)) {
                self.undo(holder);
            }
            self.settle(ino);
        }
    }
}
