//! Keeps a Git repository whole when one device removes what another needs (decision 0072).

use std::sync::Arc;

use proto::namespace::{Kind, Mode, Op, Removed};
use rules::git::{self, DeletedBy, INDEX, IndexBase};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{ErrorKind, Path, Result, Seq};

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
            self.unless_transient(dir, Box::pin(self.restore_deleted(dir, &deleted)).await)?;
            self.change(|overlay| overlay.repository_restored(dir, &deleted));
        }
        while let Some((dir, first)) = self.with(|overlay| overlay.take_removal()) {
            self.unless_transient(dir, Box::pin(self.restore_objects(dir, first)).await)
                .inspect_err(|_| self.with(|overlay| overlay.keep_removal(dir, first)))?;
        }
        Ok(())
    }

    fn unless_transient(&self, dir: Ino, restored: Result<()>) -> Result<()> {
        match restored {
            Err(error) if !error.is_transient() => {
                tracing::warn!("cannot restore the repository {}: {error}", self.with(|o| o.describe(dir)));
                Ok(())
            }
            restored => restored,
        }
    }

    async fn restore_deleted(self: &Arc<Self>, dir: Ino, deleted: &DeletedRepository) -> Result<()> {
        let Some(volume) = self.with(|overlay| overlay.volume_of(dir)) else { return Ok(()) };
        tracing::warn!(
            "{} was deleted elsewhere, and comes back for the work in it here",
            self.with(|o| o.describe(dir))
        );
        if let Some((removed, seq)) = &deleted.removal {
            let namespace = self.namespace(volume).await?;
            let mut restored = namespace.bring_back_from(&deleted.path, removed, *seq).await;
            // Taking another repository out of the same folder has given that a new place in the trash.
            if restored.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
                restored = namespace.bring_back(&deleted.path).await;
            }
            restored.map(drop).or_else(|error| if error.is_transient() { Err(error) } else { Ok(()) })?;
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
        self.restore(volume, &missing).await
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
            namespace.apply_all(Mode::PerItem, ops.collect()).await?;
        }
        self.catch_up(volume).await
    }
}
