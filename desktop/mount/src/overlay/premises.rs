//! Names by inode the directories and files that a request names only by path.

use client::premises::Premises;
use proto::namespace::{Expect, Op};
use types::{InodeId, Path};

use super::Overlay;
use crate::inode::{Ino, InodeBody, Intent};

impl Overlay {
    /// The directory that gets a new entry, and the source of a copy. Anything else is named by the change itself.
    pub(super) fn premises(&self, ino: Ino, op: &Op, intent: &Intent) -> Premises {
        let adds_entry = match op {
            Op::Mkdir { .. } | Op::Rename { .. } => true,
            Op::CommitVersion { expect, .. } | Op::Copy { expect, .. } => *expect == Expect::Absent,
            _ => false,
        };
        let source = match (op, &self.inodes[&ino].body) {
            (Op::Copy { source, .. }, InodeBody::Stored(stored)) => Some((source.clone(), stored.inode)),
            _ => None,
        };
        adds_entry.then(|| self.dir_premise(intent.at.dir)).flatten().into_iter().chain(source).collect()
    }

    /// `None` for the root of a namespace, which cannot be exchanged.
    pub(super) fn dir_premise(&self, dir: Ino) -> Option<(Path, InodeId)> {
        let remote = self.remote(dir).filter(|_| self.volume(dir).is_none())?;
        Some((self.path(&remote.at)?, remote.entry.inode))
    }
}
