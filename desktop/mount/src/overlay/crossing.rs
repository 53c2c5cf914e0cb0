//! Plans a move to another volume, which the cluster has to make before the program can go on.

use client::premises::Premises;
use proto::drive::Leaving;
use proto::namespace::{Expect, Op};

use super::Overlay;
use super::plan::expect;
use crate::inode::{Dentry, Ino, MountInode};

/// How a move to another volume can go on.
#[derive(Debug)]
pub(crate) enum Crossing {
    /// Send this to the volume `to`.
    Ready { from: Ino, to: Ino, op: Box<Op>, premises: Premises },
    /// Other changes have to be sent first.
    Waiting,
    /// The program has to copy it.
    Impossible,
}

impl Overlay {
    /// Whether an entry is, or is known to hold, a shared folder.
    pub fn holds_volume(&self, at: &Dentry) -> bool {
        let (top, mut volumes) =
            (self.find(at), self.inodes.iter().filter(|(_, inode)| inode.volume.is_some()));
        volumes.any(|(ino, _)| self.ancestors(*ino).any(|above| Some(above) == top))
    }

    /// The request that moves an entry to another volume, once nothing on either side is waiting to be sent.
    pub fn crossing(&self, source: &Dentry, target: &Dentry) -> Crossing {
        let (Some(ino), replaced) = (self.find(source), self.find(target)) else {
            return Crossing::Impossible;
        };
        if self.get(target.dir).is_some_and(MountInode::stays_local) || self.is_gits_local_place(target) {
            return Crossing::Impossible;
        }
        let is_inside =
            |other: &Ino| self.ancestors(*other).any(|above| above == ino || Some(above) == replaced);
        // A new entry has no history to keep, and an open file would be cut off from its name.
        let is_open = |(other, inode): (&Ino, &MountInode)| inode.live.opens > 0 && is_inside(other);
        let Some(remote) = self.remote(ino).filter(|_| !self.inodes.iter().any(is_open)) else {
            return Crossing::Impossible;
        };
        let is_concerned = |other: &Ino| {
            is_inside(other)
                || self.remote_ancestors(*other).any(|above| above == ino)
                || [source.dir, target.dir]
                    .into_iter()
                    .any(|dir| self.ancestors(dir).any(|above| above == *other))
                || self.remote(*other).is_some_and(|remote| remote.at == *target)
        };
        let plan = || {
            let (from, to) = (remote.volume, self.volume_of(target.dir)?);
            let op = Op::MoveFrom {
                from: self.volume(from)?.namespace,
                source: Leaving::Entry(self.path(source)?, Expect::Inode(remote.entry.inode)),
                target: self.path(target)?,
                replace: replaced.and_then(|other| self.remote(other)).map_or(Expect::Absent, expect),
            };
            let premises = Premises::from_iter(self.dir_premise(target.dir));
            Some(Crossing::Ready { from, to, op: Box::new(op), premises })
        };
        plan().filter(|_| !self.pending.iter().any(is_concerned)).unwrap_or(Crossing::Waiting)
    }
}
