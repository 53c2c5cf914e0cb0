//! Moves an entry between shared folders in the cluster, so that it keeps its versions and links (I-DRIVE).
//!
//! Unlike any other change, this waits for the cluster. Where it cannot be done, `EXDEV` makes `mv` copy instead.

use client::Namespace;
use client::premises::{Premises, write_if};
use env::time::{now, timeout_at};
use libc::{EPERM, EXDEV};
use proto::drive::Leaving;
use proto::namespace::{Done, Expect, Mode, Op};
use types::{Error, ErrorKind, InodeId, Path, Result};

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino};
use crate::limits::CROSSING_TIMEOUT;
use crate::overlay::Crossing;

impl MountedDrive {
    pub(super) async fn move_across(&self, source: &Dentry, target: &Dentry) -> CallResult<()> {
        match self.move_in_cluster(source, target).await {
            Err(CallError(EXDEV)) if self.with(|overlay| overlay.holds_volume(source)) => {
                tracing::warn!(
                    "a copy of a shared folder would have other readers: move it while online, with its files closed"
                );
                Err(CallError(EPERM))
            }
            moved => moved,
        }
    }

    async fn move_in_cluster(&self, source: &Dentry, target: &Dentry) -> CallResult<()> {
        let (mut changes, deadline) = (self.watch(), now() + CROSSING_TIMEOUT);
        let (from, to, op, premises) = loop {
            match self.with(|overlay| overlay.crossing(source, target)) {
                Crossing::Ready { from, to, op, premises } => break (from, to, op, premises),
                Crossing::Waiting if timeout_at(deadline, changes.changed()).await.is_ok() => {}
                _ => return Err(CallError(EXDEV)),
            }
        };
        // Once the command is sent, its outcome has to be waited for.
        if !timeout_at(deadline, self.catch_up(to)).await.is_ok_and(|answer| answer.is_ok()) {
            return Err(CallError(EXDEV));
        }
        self.check_leaving((from, to), &op).await?;
        match self.send_crossing((from, to), *op, premises).await {
            Err(e) if e.is_transient() => return Err(e.into()),
            Err(_) => return Err(CallError(EXDEV)),
            Ok(_) => {}
        }
        self.catch_up(from).await?;
        Ok(self.catch_up(to).await?)
    }

    /// `EXDEV` would have `mv` copy a closed or received folder to another owner's members.
    async fn check_leaving(&self, (from, to): (Ino, Ino), op: &Op) -> CallResult<()> {
        let (origin, target) = (self.namespace(from).await?, self.namespace(to).await?);
        if let Op::MoveFrom { source: Leaving::Entry(path, _), .. } = op
            && !target.can_take_from(&origin).await?
            && let Err(error) = origin.check_leaving(path).await
            && error.kind() == ErrorKind::Invalid
        {
            tracing::warn!("{error}");
            return Err(CallError(EPERM));
        }
        Ok(())
    }

    async fn send_crossing(&self, (from, to): (Ino, Ino), op: Op, premises: Premises) -> Result<Done> {
        let (origin, namespace) = (self.namespace(from).await?, self.namespace(to).await?);
        if let Op::MoveFrom {
            source: Leaving::Entry(path, Expect::Inode(inode)),
            target,
            replace: Expect::Absent,
            ..
        } = &op
            && !namespace.can_take_from(&origin).await?
        {
            // The copy goes by paths, which must still mean what they meant to the program.
            check_place(&origin, path, *inode).await?;
            for (dir, inode) in &premises {
                check_place(&namespace, dir, *inode).await?;
            }
            let blocks = self.origin.connection().await?.0.blocks.clone();
            return namespace.move_from(&blocks, (&origin, path), (target, Expect::Absent)).await;
        }
        write_if(premises, Mode::Atomic, vec![op], |mode, ops| namespace.apply_all(mode, ops))
            .await?
            .remove(0)
    }
}

async fn check_place(volume: &Namespace, path: &Path, inode: InodeId) -> Result<()> {
    match volume.stat(path).await? {
        Some(entry) if entry.inode == inode => Ok(()),
        _ => Err(Error::conflict(format!("{path} was moved meanwhile"))),
    }
}
