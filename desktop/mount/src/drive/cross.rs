//! Moves an entry between shared folders in one command, so that it keeps its versions and links (I-DRIVE).
//!
//! Unlike any other change, this waits for the cluster. Where it cannot be done, `EXDEV` makes `mv` copy instead.

use client::premises::write_if;
use env::time::{now, timeout_at};
use libc::EXDEV;
use proto::namespace::Mode;

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::Dentry;
use crate::limits::CROSSING_TIMEOUT;
use crate::overlay::Crossing;

impl MountedDrive {
    pub(super) async fn move_across(&self, source: &Dentry, target: &Dentry) -> CallResult<()> {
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
        let write = |mode, ops| namespace.apply_all(mode, ops);
        let results = write_if(premises, Mode::Atomic, vec![*op], write).await;
        match results.and_then(|mut results| results.remove(0)) {
            Err(e) if e.is_transient() => return Err(e.into()),
            Err(_) => return Err(CallError(EXDEV)),
            Ok(_) => {}
        }
        self.catch_up(from).await?;
        Ok(self.catch_up(to).await?)
    }
}
