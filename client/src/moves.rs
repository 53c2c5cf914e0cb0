//! Moves a file or folder between namespaces without moving data.
//!
//! Owns: the order of steps: copy to a temporary name beside the target, rename atomically, then remove the
//! source. After an interruption at any point, at least one location holds a complete copy.
//! Knows nothing of: the caller's identity.

use std::collections::BTreeMap;

use env::mutant::Mutant;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::namespace::{Done, Entry, Expect, Kind, Mode, Op};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorKind, Name, Path, Result};

use crate::blocks::Blocks;
use crate::listing::list_tree;
use crate::mounts::mount_of;
use crate::namespace::Namespace;

/// Number of files copied concurrently.
const FILES_IN_FLIGHT: usize = 16;
/// Name prefix of an incomplete copy.
const MOVING: &str = ".moving-";

impl Namespace {
    /// Moves an entry from `source` to `target`, provided that the target matches `replace`. The original
    /// goes to the trash of `source`. A concurrent change returns `Conflict` and leaves the original in
    /// place; if it came at the last step, the copy remains too.
    pub async fn move_from(
        &self,
        blocks: &Blocks,
        (source, path): (&Self, &Path),
        (target, replace): (&Path, Expect),
    ) -> Result<Done> {
        let missing = || Error::not_found(format!("{path} does not exist"));
        let before = source.describe(path).await?.ok_or_else(missing)?;
        let moved = list_tree(source, path).await?;
        let top = &before.entry;
        if let Some((shared, _)) = moved.iter().find(|(_, entry)| mount_of(entry).is_some()) {
            return Err(Error::invalid(format!(
                "{shared} is a shared folder and cannot be moved there: move the other entries separately"
            )));
        }
        let remove_original = || self.remove_original((source, path), top, (target, replace));
        if top.kind != Kind::Dir && replace == Expect::Absent {
            let from = (source, path, Some(top.version));
            let done = self.copy_from(blocks, from, (target, replace)).await?;
            return remove_original().await.map(|()| done);
        }
        let temporary = self.copy_to_temporary(blocks, (source, path), &moved, (target, replace)).await?;
        if source.describe(path).await?.and_then(|now| now.contents) != before.contents {
            self.discard(temporary).await;
            return Err(Error::conflict(format!(
                "{path} changed during the copy and was not moved: move it again"
            )));
        }
        if Mutant::MoveRemovesFirst.is_planted() {
            remove_original().await?;
            return self.rename_into_place(&temporary, target, replace).await;
        }
        let done = self.rename_into_place(&temporary, target, replace).await?;
        remove_original().await.map(|()| done)
    }

    /// Removes the original after the copy is in place.
    async fn remove_original(
        &self,
        (source, path): (&Self, &Path),
        top: &Entry,
        (target, replace): (&Path, Expect),
    ) -> Result<()> {
        let op = Op::Remove { path: path.clone(), expect: expect(top), recursive: true };
        match source.apply_one(op).await {
            // The caller can only read the source, so the move must not take effect.
            Err(e) if e.kind() == ErrorKind::Denied && replace == Expect::Absent => {
                self.discard(target.clone()).await;
                Err(e)
            }
            Err(e) => {
                Err(e.context(format!("{path} was copied to {target}, but the original was not removed")))
            }
            Ok(_) => Ok(()),
        }
    }

    /// Copies the entry recursively to a temporary name in the target directory.
    async fn copy_to_temporary(
        &self,
        blocks: &Blocks,
        (source, top): (&Self, &Path),
        moved: &BTreeMap<Path, Entry>,
        (target, replace): (&Path, Expect),
    ) -> Result<Path> {
        if replace == Expect::Absent && self.stat(target).await?.is_some() {
            return Err(Error::exists(format!("{target} exists: choose another name")));
        }
        let (parent, _) = target.split_last().ok_or_else(|| Error::exists("/ is there already"))?;
        let name = format!("{MOVING}{:016x}", self.env().random.u64());
        let temporary = parent.join(Name::parse(&name)?)?;
        match self.copy_all(blocks, (source, top), moved, &temporary).await {
            Ok(()) => Ok(temporary),
            Err(e) => {
                self.discard(temporary).await;
                Err(e)
            }
        }
    }

    /// Atomically renames the copy to its final name.
    async fn rename_into_place(&self, temporary: &Path, target: &Path, replace: Expect) -> Result<Done> {
        let (source, target) = (temporary.clone(), target.clone());
        let op = Op::Rename { source, expect: Expect::Any, target, replace };
        match self.apply_one(op).await {
            Err(e) if !e.is_transient() => {
                self.discard(temporary.clone()).await;
                Err(e)
            }
            done => done,
        }
    }

    /// Removes an abandoned copy, best effort.
    async fn discard(&self, temporary: Path) {
        let _ = self.apply_one(Op::Remove { path: temporary, expect: Expect::Any, recursive: true }).await;
    }

    async fn copy_all(
        &self,
        blocks: &Blocks,
        (source, top): (&Self, &Path),
        moved: &BTreeMap<Path, Entry>,
        temporary: &Path,
    ) -> Result<()> {
        let destination = |path: &Path| {
            let below = &path.names()[top.names().len()..];
            Path::try_from(temporary.names().iter().chain(below).cloned().collect::<Vec<_>>())
        };
        let (mut dirs, mut files) = (Vec::new(), Vec::new());
        for (path, entry) in moved {
            match entry.kind {
                Kind::Dir => {
                    let attributes = entry.attributes.clone();
                    dirs.push(Op::Mkdir { path: destination(path)?, parents: false, attributes });
                }
                Kind::File | Kind::Symlink => files.push((path.clone(), entry.version, destination(path)?)),
            }
        }
        // Parents sort before their children.
        for batch in dirs.chunks(BATCH_OP_COUNT_MAX) {
            self.apply_all(Mode::PerItem, batch.to_vec()).await?.into_iter().collect::<Result<Vec<_>>>()?;
        }
        let copies = stream::iter(files).map(|(path, version, destination)| async move {
            self.copy_from(blocks, (source, &path, Some(version)), (&destination, Expect::Absent))
                .await
                .map(drop)
        });
        copies.buffer_unordered(FILES_IN_FLIGHT).try_collect().await
    }

    async fn apply_one(&self, op: Op) -> Result<Done> {
        self.apply_all(Mode::Atomic, vec![op]).await?.remove(0)
    }
}

/// A precondition that matches exactly the entry that was copied.
fn expect(entry: &Entry) -> Expect {
    match entry.kind {
        Kind::Dir => Expect::Inode(entry.inode),
        Kind::File | Kind::Symlink => Expect::Version(entry.inode, entry.version),
    }
}
