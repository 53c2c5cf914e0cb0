//! Keeps a Git repository whole when one device removes what another needs (decision 0072).

use std::sync::Arc;

use proto::namespace::{Kind, Mode, Op, Removed};
use rules::git::{self, DeletedBy, INDEX, IndexBase};
use rules::refusal::{Refusal, ends_access};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorKind, Path, Result, Seq};

use super::MountedDrive;
use super::git::MountedGit;
use crate::inode::{Dentry, Ino, MountInode};
use crate::overlay::DeletedRepository;

impl MountedDrive {
    /// Lets the removals from a repository be sent, unless a change from another device needs what they remove.
    pub(super) async fn check_objects(self: &Arc<Self>, dir: Ino) -> Result<()> {
        let (objects, volume) = self.with(|overlay| (overlay.removed_objects(dir), overlay.volume_of(dir)));
        let files = MountedGit(self.clone(), dir);
        if let Some(volume) = volume {
            self.catch_up(volume).await?;
        }
        let are_needed = match files.find("HEAD").await? {
            Some(_) => !git::is_whole(&files).await?,
            None => git::outweighs_deletion(&files, DeletedBy::ThisDevice).await?,
        };
        self.change(|overlay| overlay.judge_objects(objects, are_needed));
        Ok(())
    }

    /// Finds out which repositories have work of their own. After a deletion elsewhere, their objects could not be read for that.
    pub(super) async fn examine_repositories(self: &Arc<Self>, is_urgent: bool) {
        while let Some(dir) = self.with(|overlay| overlay.take_unexamined(is_urgent)) {
            let base = self.with(|overlay| {
                let index =
                    overlay.find(&Dentry { dir, name: INDEX.to_owned() }).and_then(|ino| overlay.get(ino));
                match index.is_some_and(MountInode::is_edited) {
                    true => overlay.index_commit(dir).map_or(IndexBase::Head, IndexBase::Commit),
                    false => IndexBase::Foreign,
                }
            });
            let (files, by) = (MountedGit(self.clone(), dir), DeletedBy::Another(base));
            let has_own_work = Box::pin(git::outweighs_deletion(&files, by)).await.unwrap_or(true);
            self.with(|overlay| overlay.examined(dir, has_own_work));
        }
    }

    /// Brings back from the trash what other devices have removed from repositories, if it is needed here.
    pub(super) async fn restore_repositories(self: &Arc<Self>) -> Result<()> {
        while let Some((dir, deleted)) = self.with(|overlay| overlay.deleted_repository()) {
            if self.ends_restore(dir, Box::pin(self.restore_deleted(dir, &deleted)).await)? {
                self.change(|overlay| overlay.repository_restored(dir, &deleted));
            }
        }
        while let Some((dir, first)) = self.with(|overlay| overlay.take_removal()) {
            let has_ended = self.ends_restore(dir, Box::pin(self.restore_objects(dir, first)).await);
            if has_ended != Ok(true) {
                self.with(|overlay| overlay.keep_removal(dir, first));
            }
            has_ended?;
        }
        Ok(())
    }

    /// Whether an attempt was the last. One that the cluster has refused is shown in the status, and made again.
    fn ends_restore(&self, dir: Ino, restored: Result<()>) -> Result<bool> {
        self.with(|overlay| {
            let is_here = overlay.get(dir).is_some_and(|inode| inode.at.is_some());
            match restored {
                Err(error) if is_obstacle(&error) && is_here => {
                    let why = format!("it cannot come back from the trash: {}", error.message());
                    if overlay.failed(dir) == 0 {
                        tracing::warn!("{} is incomplete, and {why}", overlay.describe(dir));
                    }
                    overlay.set_refusal(dir, Some(why));
                    return Ok(false);
                }
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => {
                    tracing::warn!("cannot restore the repository {}: {error}", overlay.describe(dir));
                }
                Ok(()) => {}
            }
            overlay.set_refusal(dir, None);
            Ok(true)
        })
    }

    async fn restore_deleted(self: &Arc<Self>, dir: Ino, deleted: &DeletedRepository) -> Result<()> {
        let Some(volume) = self.with(|overlay| overlay.volume_of(dir)) else { return Ok(()) };
        if let Some((removed, seq)) = &deleted.removal {
            let namespace = self.namespace(volume).await?;
            let mut restored = namespace.bring_back_from(&deleted.path, removed, *seq).await;
            // Taking another repository out of the same folder has given that a new place in the trash.
            if restored.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
                restored = namespace.bring_back(&deleted.path).await;
            }
            unless_gone(restored)?;
            self.catch_up(volume).await?;
        }
        let (files, top, mut missing) = (MountedGit(self.clone(), dir), deleted.path.to_string(), Vec::new());
        for removed in self.removed_since(volume, &deleted.path, deleted.first).await? {
            // The old version of a file that was changed here would only be in conflict with it.
            let here = files.find(removed.path.strip_prefix(&top).unwrap_or_default()).await?;
            let is_edited =
                |ino| self.with(|o| o.get(ino).is_some_and(|it| it.kind() == Kind::File && it.is_edited()));
            missing.extend((!here.is_some_and(is_edited)).then_some(removed.seq));
        }
        self.restore(volume, &missing).await?;
        let shown = types::printable(&top);
        tracing::warn!("{shown} was deleted elsewhere, and comes back for the work in it here");
        Ok(())
    }

    async fn restore_objects(self: &Arc<Self>, dir: Ino, first: Seq) -> Result<()> {
        let Some((volume, path)) = self.with(|overlay| overlay.git_target(dir, "objects")) else {
            return Ok(());
        };
        let (files, pruned) =
            (MountedGit(self.clone(), dir), self.removed_since(volume, &path, first).await?);
        if pruned.is_empty() || files.find("HEAD").await?.is_none() || git::is_whole(&files).await? {
            return Ok(());
        }
        self.restore(volume, &Vec::from_iter(pruned.iter().map(|removed| removed.seq))).await
    }

    /// The newest come first, so that a directory returns before its files.
    async fn removed_since(&self, volume: Ino, below: &Path, first: Seq) -> Result<Vec<Removed>> {
        let (namespace, mut found, mut before) = (self.namespace(volume).await?, Vec::new(), None);
        loop {
            let page = namespace.list_trash(below, before).await?;
            found.extend(page.removed.into_iter().filter(|removed| removed.seq >= first));
            before = page.next.filter(|next| *next > first);
            if before.is_none() {
                return Ok(found);
            }
        }
    }

    async fn restore(&self, volume: Ino, removals: &[Seq]) -> Result<()> {
        let namespace = self.namespace(volume).await?;
        for removals in removals.chunks(BATCH_OP_COUNT_MAX) {
            let ops = removals.iter().map(|removed| Op::RestoreRemoved { removed: *removed, target: None });
            let results = namespace.apply_all(Mode::PerItem, ops.collect()).await?;
            results.into_iter().try_for_each(unless_gone)?;
        }
        self.catch_up(volume).await
    }
}

/// Whether a restore can succeed once somebody has made room, unlocked something or given a right.
fn is_obstacle(error: &Error) -> bool {
    matches!(Refusal::of(error), Refusal::NoRoom | Refusal::Locked | Refusal::Denied) && !ends_access(error)
}

/// Passes over what is back already, or is no longer in the trash.
fn unless_gone<T>(restored: Result<T>) -> Result<()> {
    match restored {
        Err(error) if error.is_transient() || is_obstacle(&error) => Err(error),
        _ => Ok(()),
    }
}
