//! Resolves a conflict. Both sides survive every resolution, as a file, a version or a trash entry.

use chunk::manifest::Manifest;
use proto::namespace::{Attributes, Entry, Expect, Kind, Mode, NewContent, Op};
use proto::seal::Receipt;
use types::{Error, Name, Nanos, Path, Result};

use super::record::{SyncConflict, copy_name, unlabelled};
use crate::blocks::Blocks;
use crate::limits::CONFLICT_COPY_COUNT_MAX;
use crate::namespace::Namespace;

/// How to resolve a conflict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Resolution {
    /// The losing content becomes the file's newest version. A removed file is created again.
    Mine,
    /// The file stays as it is.
    Theirs,
    /// The losing content becomes a conflicted copy beside the file.
    Both,
    /// This uploaded content becomes the file's newest version.
    Merged(Manifest, Vec<Receipt>),
}

/// Resolves a conflict and moves its record to the trash. Returns the path that was written, or the file's
/// for `Theirs`. Fails with `Conflict` if either side has changed since it was listed.
///
/// `namespace` is any handle to the cluster.
pub async fn resolve_conflict(
    namespace: &Namespace,
    blocks: &Blocks,
    conflict: &SyncConflict,
    resolution: Resolution,
) -> Result<Path> {
    let (records, files) =
        (namespace.for_namespace(conflict.mine_at.0), namespace.for_namespace(conflict.theirs_at.0));
    let (record, mut target) = (conflict.mine_at.1.clone(), conflict.theirs_at.1.clone());
    let remove = Op::Remove { path: record, expect: unchanged(Some(&conflict.mine)), recursive: false };
    let mut expect = unchanged(conflict.theirs.as_ref());
    let mut attributes = unlabelled(conflict.mine.attributes.clone());
    let (manifest, receipts) = match resolution {
        Resolution::Theirs => return apply(&records, vec![remove]).await.map(|()| conflict.path.clone()),
        Resolution::Mine => losing_content(&records, blocks, conflict).await?,
        Resolution::Both => {
            (target, expect) = (free_copy_path(&files, conflict).await?, Expect::Absent);
            losing_content(&records, blocks, conflict).await?
        }
        Resolution::Merged(manifest, receipts) => {
            attributes.modified = Nanos::from(namespace.env().clock.wall());
            (manifest, receipts)
        }
    };
    if expect != Expect::Absent && conflict.theirs.as_ref().is_some_and(|entry| entry.kind != Kind::File) {
        return Err(Error::exists(format!("{} is not a file now: keep both instead", conflict.path)));
    }
    let (dir, name) = split(&target)?;
    let shown = split(&conflict.path)?.0.join(name.clone())?;
    let mkdir = Op::Mkdir { path: dir, parents: true, attributes: Attributes::at(attributes.modified) };
    let content = NewContent::File { manifest, receipts };
    let commit = Op::CommitVersion { path: target, expect, content, attributes };
    if records.id() == files.id() {
        // Removing first frees the quota that the commit needs.
        apply(&files, vec![remove, mkdir, commit]).await?;
    } else {
        // No batch spans namespaces. In this order, a crash leaves the conflict listed and loses nothing.
        apply(&files, vec![mkdir, commit]).await?;
        apply(&records, vec![remove]).await?;
    }
    Ok(shown)
}

async fn losing_content(
    records: &Namespace,
    blocks: &Blocks,
    conflict: &SyncConflict,
) -> Result<(Manifest, Vec<Receipt>)> {
    let opened = records.open_version(&conflict.mine_at.1, Some(conflict.mine.version)).await?;
    let receipts = blocks.refer(&[(&opened.manifest, &opened.tickets)]).await?.remove(0);
    Ok((opened.manifest, receipts))
}

/// A free path for a conflicted copy. Copies from one device in the same minute are numbered.
async fn free_copy_path(files: &Namespace, conflict: &SyncConflict) -> Result<Path> {
    let (dir, name) = split(&conflict.theirs_at.1)?;
    for number in 1..=CONFLICT_COPY_COUNT_MAX {
        let device =
            if number == 1 { conflict.device.clone() } else { format!("{} {number}", conflict.device) };
        let path = dir.join(Name::parse(&copy_name(name.as_str(), &device, conflict.mine.changed))?)?;
        if files.stat(&path).await?.is_none() {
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
    namespace.apply_all(Mode::Atomic, ops).await?.into_iter().try_for_each(|done| done.map(drop))
}
