//! Resolves a conflict. Both sides survive every resolution, as a file, a version or a trash entry.

use chunk::manifest::Manifest;
use proto::namespace::{Attributes, Entry, Expect, Kind, Mode, NewContent, Op};
use proto::seal::Receipt;
use types::{Error, ErrorKind, Name, Nanos, Path, Result};

use super::list::or_empty;
use super::record::{SyncConflict, copy_name};
use crate::limits::CONFLICT_COPY_COUNT_MAX;
use crate::namespace::Namespace;

/// How to resolve a conflict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// The losing content becomes the file's newest version. A removed file is created again.
    Mine,
    /// The file stays as it is, and the losing content goes to the trash as a conflicted copy.
    Theirs,
    /// The losing content becomes a conflicted copy beside the file.
    Both,
    /// This uploaded content becomes the file's newest version, and the losing content goes to the trash.
    Merged(Manifest, Vec<Receipt>),
}

/// Resolves a conflict. Returns the path that was written, or the file's for `Theirs`. Fails with `Conflict` if either side
/// has changed since it was listed.
///
/// `namespace` is any handle to the cluster.
pub async fn resolve_conflict(
    namespace: &Namespace,
    conflict: &SyncConflict,
    resolution: Resolution,
) -> Result<Path> {
    let (files, path) = (namespace.for_namespace(conflict.theirs_at.0), conflict.theirs_at.1.clone());
    let (mine, expect, dir) = (&conflict.mine, unchanged(conflict.theirs.as_ref()), split(&path)?.0);
    let is_replaced = matches!(resolution, Resolution::Mine | Resolution::Merged(..));
    if is_replaced && conflict.theirs.as_ref().is_some_and(|entry| entry.kind != Kind::File) {
        return Err(Error::exists(format!("{} is not a file now: keep both instead", conflict.path)));
    }
    let end = |path, commit| Op::ResolveConflict { holder: mine.inode, conflict: mine.version, path, commit };
    let mkdir =
        Op::Mkdir { path: dir.clone(), parents: true, attributes: Attributes::at(mine.attributes.modified) };
    let mut shown = conflict.path.clone();
    let ops = match resolution {
        Resolution::Mine => vec![mkdir, end(path, Some(expect))],
        Resolution::Both => {
            let copy = free_copy_path(&files, &dir, conflict).await?;
            shown = split(&conflict.path)?.0.join(split(&copy)?.1.clone())?;
            vec![mkdir, end(copy, Some(Expect::Absent))]
        }
        // Unlike the file's, the holder's directory always exists.
        Resolution::Theirs => {
            let holder = &conflict.mine_at.1;
            let dir = if *holder == path { &dir } else { holder };
            vec![end(free_copy_path(&files, dir, conflict).await?, None)]
        }
        Resolution::Merged(manifest, receipts) => {
            let modified = Nanos::from(namespace.env().clock.wall());
            let attributes = Attributes { modified, ..mine.attributes.clone() };
            let (content, copy) =
                (NewContent::File { manifest, receipts }, free_copy_path(&files, &dir, conflict).await?);
            vec![mkdir, Op::CommitVersion { path, expect, content, attributes }, end(copy, None)]
        }
    };
    apply(&files, ops).await.map(|()| shown)
}

/// A free path for a conflicted copy. Copies from one device in the same minute are numbered.
async fn free_copy_path(files: &Namespace, dir: &Path, conflict: &SyncConflict) -> Result<Path> {
    let (_, name) = split(&conflict.theirs_at.1)?;
    for number in 1..=CONFLICT_COPY_COUNT_MAX {
        let device =
            if number == 1 { conflict.device.clone() } else { format!("{} {number}", conflict.device) };
        let path = dir.join(Name::parse(&copy_name(name.as_str(), &device, conflict.mine.changed))?)?;
        if or_empty(files.stat(&path).await)?.is_none() {
            return Ok(path);
        }
    }
    Err(Error::exists(format!("{} has too many conflicted copies: remove some first", conflict.path)))
}

fn unchanged(entry: Option<&Entry>) -> Expect {
    entry.map_or(Expect::Absent, |entry| Expect::Version(entry.inode, entry.version))
}

fn split(path: &Path) -> Result<(Path, &Name)> {
    path.split_last().ok_or_else(|| Error::invalid("the root cannot be in conflict"))
}

async fn apply(namespace: &Namespace, ops: Vec<Op>) -> Result<()> {
    // The changes that a refusal has undone only point to it, with a plain `Conflict`.
    let errors = namespace.apply_all(Mode::Atomic, ops).await?.into_iter().filter_map(Result::err);
    errors
        .rev()
        .min_by_key(|error| (error.kind(), error.code()) == (ErrorKind::Conflict, None))
        .map_or(Ok(()), Err)
}
