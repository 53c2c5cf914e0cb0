//! What the cluster lets this user do in each volume, and how much of a quota the unsent changes will take.

use types::Path;

use super::Overlay;
use crate::inode::{Ino, MountInode};

impl Overlay {
    pub fn is_read_only(&self, volume: Ino) -> bool {
        self.verdicts.read_only.contains(&volume)
    }

    /// Whether an entry is shown without write permission. A shared folder's top keeps it, because the kernel would
    /// otherwise refuse to move the folder.
    pub fn looks_read_only(&self, ino: Ino) -> bool {
        !self.verdicts.read_only.is_empty()
            && self.volume_of(ino).is_some_and(|volume| volume != ino && self.is_read_only(volume))
    }

    pub fn set_read_only(&mut self, volume: Ino, is_read_only: bool) {
        let all = &mut self.verdicts.read_only;
        if if is_read_only { all.insert(volume) } else { all.remove(&volume) } {
            let inside = self.inodes.keys().copied().filter(|ino| self.volume_of(*ino) == Some(volume));
            inside.collect::<Vec<_>>().into_iter().for_each(|ino| self.invalidate_attributes(ino));
        }
    }

    /// Records whether a volume belongs to the folder around it.
    pub fn set_nested(&mut self, volume: Ino, is_nested: bool) {
        let all = &mut self.verdicts.nested;
        if is_nested {
            all.insert(volume);
        } else {
            all.remove(&volume);
        }
    }

    /// The volume that holds an entry in the cluster, and its path there.
    pub fn place(&self, ino: Ino) -> Option<(Ino, Path)> {
        let remote = self.remote(ino)?;
        Some((remote.volume, self.path(&remote.at)?))
    }

    /// The bytes that sending the changes of a volume's group will add, or free if negative.
    pub fn unsent_growth(&self, volume: Ino) -> i64 {
        let group = self.group_of(volume);
        let growth = |inode: &MountInode| {
            let stored = inode.remote().map_or(0, |remote| remote.entry.size as i64);
            let (volume, size) = match &inode.at {
                Some(at) => (self.volume_of(at.dir)?, inode.size() as i64),
                None => (inode.remote()?.volume, 0),
            };
            (self.group_of(volume) == group).then_some(size - stored)
        };
        let sendable = self.pending.iter().filter(|ino| self.hold(**ino).is_none());
        sendable.filter_map(|ino| growth(&self.inodes[ino])).fold(0, i64::saturating_add)
    }
}
