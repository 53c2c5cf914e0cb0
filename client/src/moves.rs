//! Moves a file or folder between namespaces without moving data.
//!
//! Owns: the order of steps where one command cannot do it: copy to a temporary name beside the target, rename atomically, then remove the
//! source. After an interruption at any point, at least one location holds a complete copy.
//! Knows nothing of: the caller's identity.

mod cargo;
mod comments;

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::drive::{CheckMove, Leaving};
use proto::forwards::{CheckPlaces, ForwardItems};
use proto::links::LinkScope;
use proto::namespace::{Done, Entry, Expect, Kind, Mode, Op};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorCode, ErrorKind, InodeId, Name, NamespaceId, Path, Result, VersionId};

use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::limits::COPY_FILE_COUNT_MAX;
use crate::namespace::Namespace;
use cargo::{Cargo, or_none};
use comments::FileComments;

/// Name prefix of an incomplete copy.
pub(crate) const MOVING: &str = ".moving-";

/// Whether a move ends links or memberships.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SharingLoss {
    /// They all follow.
    None,
    /// Any that exist end, and only the managers of its present folder can see them.
    Unknown,
    /// Some end, since the mover or a link's creator may not share in the new folder.
    Certain,
}

/// The links and members of an entry, as they were before it left for another owner.
#[derive(Debug)]
pub struct LeavingShares(Cargo);

impl Namespace {
    /// Moves an entry from `source` to `target`, provided that the target matches `replace`. Files keep their versions,
    /// pins and comments.
    ///
    /// Between namespaces of different owners or slots, the entry is copied and the original goes to the trash of
    /// `source`. A concurrent change then returns `Conflict` and leaves the original in place; if it came at the last
    /// step, the copy remains too.
    pub async fn move_from(
        &self,
        blocks: &Blocks,
        (source, path): (&Self, &Path),
        (target, replace): (&Path, Expect),
    ) -> Result<Done> {
        if !self.can_take_from(source).await? {
            return self.move_by_copy(blocks, (source, path), (target, replace)).await;
        }
        let (leaving, target) = (Leaving::Entry(path.clone(), Expect::Any), target.clone());
        let done =
            self.apply_one(Op::MoveFrom { from: source.id(), source: leaving, target, replace }).await?;
        source.catch_up().await;
        Ok(done)
    }

    /// Whether entries can move here from `source` in one command.
    pub async fn can_take_from(&self, source: &Self) -> Result<bool> {
        let (source, target) = (source.id(), self.id());
        if source.slot() != target.slot() {
            return Ok(false);
        }
        match self.cluster().ask(source.slot(), &CheckMove { source, target }).await {
            Err(e) if e.kind() == ErrorKind::Denied => Ok(false),
            answer => answer,
        }
    }

    /// What moving an entry here does to its links and members.
    pub async fn sharing_loss(&self, source: &Self, path: &Path) -> Result<SharingLoss> {
        if source.id() == self.id() || self.can_take_from(source).await? {
            return Ok(SharingLoss::None);
        }
        if !source.is_managed().await? {
            return Ok(SharingLoss::Unknown);
        }
        self.loss_of(&Cargo::survey(source, path).await?).await
    }

    async fn loss_of(&self, cargo: &Cargo) -> Result<SharingLoss> {
        let ends = cargo.is_shared() && !(self.is_managed().await? && cargo.do_links_follow(self).await?);
        Ok(if ends { SharingLoss::Certain } else { SharingLoss::None })
    }

    /// Whether the caller manages this namespace.
    async fn is_managed(&self) -> Result<bool> {
        or_none(self.cluster().list_access(self.id()).await.map(|_| true))
    }

    /// Whether a device's copies of what was at some paths would reach new readers, if it sent them again.
    pub async fn are_vacated(&self, paths: &[Path]) -> Result<Vec<bool>> {
        let mut answers = Vec::new();
        for batch in paths.chunks(BATCH_OP_COUNT_MAX) {
            let request = CheckPlaces { namespace: self.id(), paths: batch.to_vec() };
            match self.cluster().ask(self.id().slot(), &request).await {
                Err(e) if e.kind() == ErrorKind::Denied => {
                    return Ok(vec![false; paths.len()]);
                }
                found => answers.extend(found?),
            }
        }
        Ok(answers)
    }

    /// For a caller that moves an entry to another owner by itself. `Invalid` if it holds a shared folder that must not go there.
    pub async fn check_leaving(&self, path: &Path) -> Result<LeavingShares> {
        Cargo::survey(self, path).await.map(LeavingShares)
    }

    /// Gives that caller's copy the links and members, once the original is in the trash.
    pub async fn take_shares(
        &self,
        LeavingShares(cargo): &LeavingShares,
        copy: &Path,
    ) -> Result<SharingLoss> {
        let loss = self.loss_of(cargo).await?;
        cargo.share_again(self, copy).await.map(|()| loss)
    }

    /// The entries that have a link which the caller may see, and whether those are all links.
    pub async fn list_linked(&self) -> Result<(BTreeSet<InodeId>, bool)> {
        let links = or_none(self.cluster().find_links(LinkScope::Namespace(self.id())).await)?;
        Ok((links.into_iter().map(|link| link.info.inode).collect(), self.is_managed().await?))
    }

    pub(crate) async fn move_by_copy(
        &self,
        blocks: &Blocks,
        (source, path): (&Self, &Path),
        (target, replace): (&Path, Expect),
    ) -> Result<Done> {
        source.check_removable(path).await?;
        let cargo = Cargo::survey(source, path).await?;
        let interrupted = |e: Error| match e.is_transient() {
            true => e
                .context(format!("the move may have left a copy at {target}, or beside it as {MOVING}*"))
                .because(types::reason::move_interrupted()),
            false => e,
        };
        let done =
            self.carry(blocks, (source, path), &cargo, (target, replace)).await.map_err(interrupted)?;
        let left = "it was moved, but not all of its links and members followed";
        let shared = cargo.share_again(self, target).await;
        shared.map(|()| done).map_err(|e| e.context(left).because(types::reason::moved_without_shares()))
    }

    /// Fails if rights or locks would keep the caller from removing an entry. It changes nothing, since its batch ends
    /// with a change that is always refused.
    pub async fn check_removable(&self, path: &Path) -> Result<()> {
        let remove = Op::Remove { path: path.clone(), expect: Expect::Any, recursive: true };
        match self.apply_together(vec![remove.clone(), remove]).await {
            Err(e) if e.kind() != ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        }
    }

    async fn carry(
        &self,
        blocks: &Blocks,
        (source, path): (&Self, &Path),
        cargo: &Cargo,
        (target, replace): (&Path, Expect),
    ) -> Result<Done> {
        let top = &cargo.top;
        let remove_original = || self.remove_original((source, path), top, (target, replace));
        if !top.is_folder() && replace == Expect::Absent {
            let comments = FileComments::read_unless_edited(source, path, top).await?;
            if !self.takes_history((source, path, top), &comments).await? {
                let from = (source, path, Some(top.version));
                let done = self.copy_from(blocks, from, (target, replace)).await?;
                cargo.forward(self.cluster(), &BTreeMap::from([(Path::root(), done.inode)])).await?;
                return remove_original().await.map(|()| done);
            }
        }
        let temporary = self.copy_to_temporary(blocks, cargo, (target, replace)).await?;
        if cargo.has_changed().await? {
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
            // The caller may not change the source, so the move must not take effect.
            Err(e)
                if (e.kind() == ErrorKind::Denied || e.code() == Some(ErrorCode::FileIsLocked))
                    && replace == Expect::Absent =>
            {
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
        cargo: &Cargo,
        (target, replace): (&Path, Expect),
    ) -> Result<Path> {
        if replace == Expect::Absent && self.stat(target).await?.is_some() {
            return Err(Error::exists(format!("{target} exists: choose another name"))
                .because(types::reason::name_taken(&target)));
        }
        let (parent, _) = target.split_last().ok_or_else(|| Error::exists("/ is there already"))?;
        let name = format!("{MOVING}{:016x}", self.env().random.u64());
        let temporary = parent.join(Name::parse(&name)?)?;
        match self.copy_all(blocks, cargo, &temporary).await {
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

    async fn copy_all(&self, blocks: &Blocks, cargo: &Cargo, temporary: &Path) -> Result<()> {
        let (mut dirs, mut files, mut ids) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (below, piece) in &cargo.pieces {
            let path = temporary.concat(below)?;
            match piece.entry.is_folder() {
                true => {
                    let attributes = piece.entry.attributes.clone();
                    dirs.push((below.clone(), Op::Mkdir { path, parents: false, attributes }))
                }
                false => files.push((below.clone(), piece.clone(), path)),
            }
        }
        // Parents sort before their children.
        for batch in dirs.chunks(BATCH_OP_COUNT_MAX) {
            let (places, ops): (Vec<Path>, Vec<Op>) = batch.iter().cloned().unzip();
            for (below, done) in places.into_iter().zip(self.apply_all(Mode::PerItem, ops).await?) {
                ids.insert(below, done?.inode);
            }
        }
        let copies = stream::iter(files).map(|(below, piece, destination)| async move {
            let copy =
                self.copy_versions(blocks, (&piece.volume, &piece.path, &piece.entry), &destination).await?;
            Ok::<_, Error>((below, piece, copy))
        });
        let copies: Vec<_> = copies.buffer_unordered(COPY_FILE_COUNT_MAX).try_collect().await?;
        if copies.iter().any(|(_, piece, _)| piece.entry.version > VersionId(1)) {
            or_none(self.apply_one(Op::Arrive { path: temporary.clone() }).await.map(drop))?;
        }
        ids.extend(copies.iter().map(|(below, _, copy)| (below.clone(), *copy)));
        cargo.forward(self.cluster(), &ids).await?;
        // Last, to notice typing that began during the copy.
        let comments = stream::iter(copies).map(|(_, piece, copy)| async move {
            let comments = FileComments::read_unless_edited(&piece.volume, &piece.path, &piece.entry).await?;
            let has_comments = !comments.is_empty();
            comments.add_to(self, copy).await.map(|()| has_comments)
        });
        let brought: Vec<bool> = comments.buffer_unordered(COPY_FILE_COUNT_MAX).try_collect().await?;
        // Their quotes are part of the past, also that of a file with one version.
        if brought.contains(&true) {
            or_none(self.apply_one(Op::Arrive { path: temporary.clone() }).await.map(drop))?;
        }
        Ok(())
    }

    /// Whether a file has old versions, pins or comments to bring along. A caller who may only add files brings none.
    async fn takes_history(
        &self,
        (source, path, file): (&Self, &Path, &Entry),
        comments: &FileComments,
    ) -> Result<bool> {
        let has_history = !comments.is_empty()
            || file.version > VersionId(1)
            || !or_none(source.list_pins(path).await)?.is_empty();
        Ok(has_history && or_none(self.stat(&Path::root()).await)?.is_some())
    }

    /// Copies a file's versions up to the one in `file`, oldest first, and pins them if the caller may. Returns the copy.
    async fn copy_versions(
        &self,
        blocks: &Blocks,
        (source, path, file): (&Self, &Path, &Entry),
        target: &Path,
    ) -> Result<InodeId> {
        let mut versions = vec![file.version];
        while let Some(before) = versions.last().copied().filter(|oldest| *oldest > VersionId(1)) {
            let older = or_none(source.list_versions(path, Some(before)).await.map(|page| page.versions))?;
            if older.is_empty() {
                break;
            }
            versions.extend(older.into_iter().map(|version| version.id));
        }
        let (pins, mut copy) = (or_none(source.list_pins(path).await)?, None);
        for version in versions.into_iter().rev() {
            let expect = copy.map_or(Expect::Absent, Expect::Inode);
            let done = match self.copy_from(blocks, (source, path, Some(version)), (target, expect)).await {
                // Retention has just removed it.
                Err(e) if e.kind() == ErrorKind::NotFound && version != file.version => continue,
                done => done?,
            };
            copy = Some(done.inode);
            if let Some(pin) = pins.iter().find(|pin| pin.version == version) {
                let op = Op::PinVersion {
                    path: target.clone(),
                    version: done.version,
                    pin: Some(pin.name.clone()),
                };
                or_none(self.apply_one(op).await.map(drop))?;
            }
        }
        Ok(copy.expect("the newest version is never skipped"))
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

impl Cluster {
    /// Lets addresses, marks and mentions of a namespace's items lead to their copies once the originals are gone.
    pub async fn forward_items(&self, namespace: NamespaceId, pairs: Vec<(InodeId, InodeId)>) -> Result<()> {
        for batch in pairs.chunks(BATCH_OP_COUNT_MAX) {
            let request = ForwardItems { namespace, pairs: batch.to_vec() };
            or_none(self.ask(namespace.slot(), &request).await)?;
        }
        Ok(())
    }
}
