//! Moves an entry between shared folders in the cluster, so that it keeps its versions and links (I-DRIVE).
//!
//! Unlike any other change, this waits for the cluster. Where it cannot be done, `EXDEV` makes `mv` copy instead.

use client::premises::write_if;
use env::time::{now, timeout_at};
use libc::{EPERM, EXDEV};
use proto::namespace::Mode;
use rules::refusal::{has_moved_anyway, may_copy_instead, would_change_readers};

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::Dentry;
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
        let namespace = self.namespace(to).await?;
        let sent =
            write_if(premises, Mode::Atomic, vec![*op], |mode, ops| namespace.apply_all(mode, ops)).await;
        match sent.and_then(|mut results| results.remove(0)) {
            Ok(_) => {}
            Err(e) if may_copy_instead(&e) => return Err(CallError(EXDEV)),
            Err(e) if has_moved_anyway(&e) => tracing::warn!("{e}"),
            Err(e) if would_change_readers(&e) => {
                tracing::warn!("{e}");
                return Err(CallError(EPERM));
            }
            Err(e) => return Err(e.into()),
        }
        self.catch_up(from).await?;
        Ok(self.catch_up(to).await?)
    }
}
