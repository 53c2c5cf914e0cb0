//! Keeps the index of a Git repository in step with refs that other devices move (decision 0072).
//!
//! The index follows when a program opens it, so a repository that nobody uses here costs nothing.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use chunk::manifest::content_root;
use libc::ESTALE;
use proto::files::FileRef;
use proto::namespace::{Attributes, Expect, Kind, Mode, NewContent, Op};
use rules::git::{self, CONFIG, GitFiles, GitPath, GitRole, INDEX, ObjectId};
use rules::refusal::outcome;
use types::{Error, Result};

use super::MountedDrive;
use crate::fault::{CallError, CallResult};
use crate::inode::{Dentry, Ino, InodeBody};
use crate::limits::INDEX_READER_COUNT_MAX;

/// A Git directory in the mount.
pub(super) struct MountedGit(pub Arc<MountedDrive>, pub Ino);

impl MountedDrive {
    /// Brings an index up to date that is being looked up, or makes a configuration that Git cannot do without.
    ///
    /// A failure shows when it is opened. If there is no index it shows now, since Git takes a missing one for empty.
    pub(super) async fn before_lookup(self: &Arc<Self>, at: &Dentry, process: u32) -> Result<()> {
        // Whoever makes a repository brings its configuration.
        if at.name == CONFIG
            && !self.with(|overlay| overlay.is_maker(at, process))
            && let Some((dir, path)) = self.with(|overlay| overlay.git_place_at(at))
            && path.inner == CONFIG
            && let Err(error) = Box::pin(git::write_format(&MountedGit(self.clone(), dir))).await
        {
            tracing::warn!("cannot tell the format of {}: {error}", self.with(|o| o.describe(dir)));
        }
        let Some((files, path)) = self.index_at(at) else { return Ok(()) };
        let _turn = self.index_readers.lock().await;
        match Box::pin(self.align_index(&files, &path, at)).await {
            Err(error) if self.with(|overlay| overlay.find(at)).is_none() => {
                tracing::warn!("cannot make the index in {}: {error}", self.with(|o| o.describe(at.dir)));
                Err(Error::unavailable(error.message()))
            }
            _ => Ok(()),
        }
    }

    /// Likewise for a process that opens one. `ESTALE` has the kernel look the new one up.
    pub(super) async fn before_open(self: &Arc<Self>, ino: Ino, process: u32) -> CallResult<()> {
        let at = self.with(|overlay| overlay.get(ino).and_then(|inode| inode.at.clone()));
        let Some(((files, path), at)) = at.and_then(|at| Some((self.index_at(&at)?, at))) else {
            let is_replaced = self
                .with(|overlay| overlay.get(ino).is_some_and(|it| it.at.is_none() && it.live.git.is_some()));
            self.with(|overlay| overlay.note_reader(ino, process));
            return if is_replaced { Err(CallError(ESTALE)) } else { Ok(()) };
        };
        let mut readers = self.index_readers.lock().await;
        let unavailable = |error: Error| Error::unavailable(error.message());
        let commit = Box::pin(self.align_index(&files, &path, &at)).await.map_err(unavailable)?;
        readers.retain(|(reader, _)| *reader != (at.dir, process));
        readers.push_front(((at.dir, process), commit));
        readers.truncate(INDEX_READER_COUNT_MAX);
        if self.with(|overlay| overlay.find(&at)) == Some(ino) { Ok(()) } else { Err(CallError(ESTALE)) }
    }

    /// Renames a file, and notes what that means for an index if Git is committing a lock.
    pub(super) async fn rename_in_git(
        self: &Arc<Self>,
        target: &Dentry,
        process: u32,
        rename: impl FnOnce() -> CallResult<()>,
    ) -> CallResult<()> {
        let Some((dir, path)) = self.with(|overlay| overlay.git_place_at(target)) else { return rename() };
        let files = MountedGit(self.clone(), dir);
        if path.checkout_of(INDEX).is_some() {
            let readers = self.index_readers.lock().await;
            self.with(|overlay| overlay.index_written(dir));
            rename()?;
            // It is based on the index that this process has read, however that has followed since.
            if let Some((_, commit)) = readers.iter().find(|(reader, _)| *reader == (target.dir, process)) {
                self.with(|overlay| overlay.set_index_commit(target.dir, *commit));
            }
        } else if path.role == GitRole::Ref || path.checkout_of("HEAD").is_some() {
            let mut readers = self.index_readers.lock().await;
            let before = Box::pin(files.heads()).await;
            rename()?;
            let content = files.read_at(&path.inner, 0, 128).await.ok().flatten().unwrap_or_default();
            for ((_, _, old), (checkout, dir, new)) in before.into_iter().zip(Box::pin(files.heads()).await) {
                let is_named = new.is_some_and(|id| content.trim_ascii() == id.to_string().as_bytes());
                if old != new && (is_named || path.checkout_of("HEAD") == Some(&checkout)) {
                    self.with(|overlay| overlay.set_index_commit(dir, new));
                    let moved = readers
                        .iter_mut()
                        .filter(|((at, id), read)| *at == dir && (*id == process || *read == old));
                    moved.for_each(|(_, read)| *read = new);
                }
            }
        } else {
            return rename();
        }
        Ok(self.save_verdicts().await?)
    }

    /// Whether `git gc` is removing a branch's file, which has to stay. It does so under the branch's lock.
    pub(super) async fn is_pruning(self: &Arc<Self>, at: &Dentry) -> bool {
        let lock = Dentry { dir: at.dir, name: format!("{}.lock", at.name) };
        match self
            .with(|overlay| overlay.find(&lock).and(overlay.find(at)).and_then(|ino| overlay.git_place(ino)))
        {
            Some((dir, path)) => {
                git::is_only_packed(&MountedGit(self.clone(), dir), &path.inner).await == Ok(true)
            }
            None => false,
        }
    }

    /// See [`git::keep_tip`].
    pub(super) async fn keep_tip(
        self: &Arc<Self>,
        dir: Ino,
        name: &str,
        theirs: &[u8],
        device: &str,
    ) -> Result<()> {
        if let Some(kept) = git::keep_tip(&MountedGit(self.clone(), dir), name, theirs, device).await? {
            let dir = self.with(|overlay| overlay.describe(dir));
            tracing::warn!("{dir}/{name} was also moved elsewhere: the commit from here is kept as {kept}");
        }
        Ok(())
    }

    /// Finds the repositories with unsent changes whose refs must stay here. Only a configuration that is here is read.
    pub(super) async fn check_formats(self: &Arc<Self>) {
        let mut unknown = BTreeSet::new();
        for dir in self.with(|overlay| overlay.git_stages()).into_keys() {
            let files = MountedGit(self.clone(), dir);
            let has_config = self.with(|o| o.find_shown(&Dentry { dir, name: CONFIG.to_owned() })).is_some();
            if has_config && Box::pin(git::has_unknown_extension(&files)).await == Ok(true) {
                unknown.insert(dir);
            }
        }
        self.with(|overlay| overlay.set_unknown_formats(unknown));
    }

    /// Takes back this person's settings and hooks, which an earlier release has kept only in the cluster.
    pub(super) async fn take_back_settings(self: &Arc<Self>) -> Result<()> {
        while let Some((ino, stored)) = self.with(|overlay| overlay.next_inherited()) {
            let login = self.origin.connection().await?.0.login.clone();
            let namespace = self.origin.namespace(stored.namespace).await?;
            let is_own = match namespace.list_file_versions(&FileRef::Inode(stored.inode), None).await {
                Err(error) if error.is_transient() => return Err(error),
                page => page.ok().zip(login).is_some_and(|(page, login)| {
                    page.versions
                        .first()
                        .is_some_and(|last| git::is_written_by(&login, &page.versions, last.id))
                }),
            };
            self.change(|overlay| overlay.judge_inherited(ino, is_own));
        }
        if self.with(|overlay| overlay.may_part()) {
            self.save(true).await?;
            self.on_disk(|drive| drive.state.save_parted()).await?;
            self.with(|overlay| overlay.set_parted());
        }
        Ok(())
    }

    /// Keeps the branches checked out that have given way to another device's.
    pub(super) async fn follow_renamed_refs(self: &Arc<Self>) {
        while let Some((dir, from, name)) = self.with(|overlay| overlay.take_renamed_ref()) {
            if let Err(error) =
                Box::pin(git::follow_rename(&MountedGit(self.clone(), dir), &from, &name)).await
            {
                tracing::warn!("{}/{from} is now called {name}: {error}", self.with(|o| o.describe(dir)));
            }
        }
    }

    /// Gives the cluster an index for the refs that were sent, so that a plain copy of the repository works.
    pub(super) async fn publish_index(self: &Arc<Self>, dir: Ino) -> Result<()> {
        let Some((volume, path, known)) = self.with(|overlay| overlay.index_target(dir)) else {
            return Ok(());
        };
        let files = MountedGit(self.clone(), dir);
        let Some(bytes) = git::clean_index(&files, git::head(&files, "").await?).await? else {
            return Ok(());
        };
        let namespace = self.namespace(volume).await?;
        let stored = self.store_bytes(&namespace, bytes).await?;
        if known == Some(content_root(&stored.manifest)) {
            return Ok(());
        }
        let content = NewContent::File { manifest: stored.manifest, receipts: stored.receipts };
        let attributes = Attributes::at(self.env.clock.wall().into());
        let op = Op::CommitVersion { path, expect: Expect::Any, content, attributes };
        outcome(namespace.apply_all(Mode::Atomic, vec![op]).await?)
    }

    fn index_at(self: &Arc<Self>, at: &Dentry) -> Option<(MountedGit, GitPath)> {
        let (dir, path) = (at.name == INDEX).then(|| self.with(|overlay| overlay.git_place_at(at)))??;
        let is_followed = path.role != GitRole::Unsupported && path.checkout_of(INDEX).is_some();
        is_followed.then(|| (MountedGit(self.clone(), dir), path))
    }

    /// Makes the index that of the checked-out commit, and returns that.
    async fn align_index(
        self: &Arc<Self>,
        files: &MountedGit,
        path: &GitPath,
        at: &Dentry,
    ) -> Result<Option<ObjectId>> {
        let checkout = path.checkout_of(INDEX).unwrap_or_default();
        let commit = git::head(files, checkout).await?;
        let (known, is_own) = self.with(|overlay| {
            (
                overlay.index_commit(at.dir),
                overlay.find(at).and_then(|ino| overlay.get(ino)).map(|it| it.is_edited()),
            )
        });
        let bytes = match (is_own, known) {
            (None, _) if !path.has_work_tree() => return Ok(commit),
            // The cluster's may be for another commit.
            (Some(false), _) | (None, None) => git::clean_index(files, commit).await?,
            (_, Some(known)) if known != commit => Some(git::follow(files, checkout, [known, commit]).await?),
            _ => None,
        };
        let is_changed = bytes.is_some() || known != Some(commit);
        if let Some(bytes) = bytes {
            self.put_file(at.clone(), bytes).await?;
        }
        if is_changed {
            self.with(|overlay| overlay.set_index_commit(at.dir, commit));
            self.save_verdicts().await?;
        }
        Ok(commit)
    }
}

impl MountedGit {
    pub(super) async fn find(&self, path: &str) -> Result<Option<Ino>> {
        let mut ino = self.1;
        for name in path.split('/').filter(|name| !name.is_empty()) {
            if self.kind(ino) != Some(Kind::Dir) {
                return Ok(None);
            }
            self.0.list(ino).await?;
            let found =
                self.0.with(|overlay| overlay.find_shown(&Dentry { dir: ino, name: name.to_owned() }));
            let Some(next) = found else { return Ok(None) };
            ino = next;
        }
        Ok(Some(ino))
    }

    fn kind(&self, ino: Ino) -> Option<Kind> {
        self.0.with(|overlay| overlay.get(ino).map(|inode| inode.kind()))
    }

    /// Each working tree's prefix, directory and commit, as far as they can be read.
    async fn heads(&self) -> Vec<(String, Ino, Option<ObjectId>)> {
        let mut heads = Vec::new();
        for checkout in git::checkouts(self).await.unwrap_or_default() {
            if let (Ok(Some(dir)), Ok(commit)) =
                (self.find(&checkout).await, git::head(self, &checkout).await)
            {
                heads.push((checkout, dir, commit));
            }
        }
        heads
    }
}

#[async_trait]
impl GitFiles for MountedGit {
    async fn read_at(&self, path: &str, offset: u64, count: usize) -> Result<Option<Vec<u8>>> {
        loop {
            let Some(ino) = self.find(path).await? else { return Ok(None) };
            if self.kind(ino).is_some_and(|kind| kind != Kind::File) {
                return Ok(None);
            }
            match self.0.read(ino, offset, u32::try_from(count).unwrap_or(u32::MAX)).await {
                // Another device has just changed it.
                Err(_) if self.find(path).await? != Some(ino) => {}
                read => return Ok(Some(read?)),
            }
        }
    }

    async fn list(&self, dir: &str) -> Result<Vec<(String, bool)>> {
        let Some(dir) = self.find(dir).await?.filter(|ino| self.kind(*ino) == Some(Kind::Dir)) else {
            return Ok(Vec::new());
        };
        Ok(self
            .0
            .read_dir(dir)
            .await?
            .into_iter()
            .skip(2)
            .map(|(_, kind, name)| (name, kind == Kind::Dir))
            .collect())
    }

    async fn create(&self, path: &str, bytes: &[u8]) -> Result<bool> {
        if self.find(path).await?.is_some() {
            Ok(false)
        } else {
            self.write(path, bytes).await.map(|()| true)
        }
    }

    async fn write(&self, path: &str, bytes: &[u8]) -> Result<()> {
        let mut at = Dentry { dir: self.1, name: String::new() };
        for name in path.split('/').map(str::to_owned) {
            let dir = self.0.change(|overlay| match overlay.find(&at) {
                _ if at.name.is_empty() => Ok(at.dir),
                Some(dir) => Ok(dir),
                None => {
                    overlay.create(at.clone(), InodeBody::Dir, None).inspect(|dir| overlay.forget(*dir, 1))
                }
            })?;
            if self.kind(dir) != Some(Kind::Dir) {
                return Err(Error::conflict(format!("a part of {path} is not a directory")));
            }
            self.0.list(dir).await?;
            at = Dentry { dir, name };
        }
        Ok(self.0.put_file(at, bytes.to_vec()).await?)
    }

    async fn remove(&self, path: &str) -> Result<()> {
        let at = self.find(path).await?.and_then(|ino| self.0.with(|overlay| overlay.get(ino)?.at.clone()));
        Ok(at.map_or(Ok(()), |at| self.0.change(|overlay| overlay.unlink(&at, false)))?)
    }
}
