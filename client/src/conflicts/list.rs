//! Lists conflicts and finds the files that they belong to.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::files::FileRef;
use proto::namespace::{Entry, Freshness, View};
use proto::shares::ListMounts;
use types::{ErrorKind, InodeId, Name, NamespaceId, Path, Result};

use super::record::{RecordLabel, SyncConflict, records_dir};
use crate::limits::{CONFLICT_LIST_COUNT_MAX, CONFLICT_READ_COUNT_MAX, CONFLICT_SEARCH_COUNT_MAX};
use crate::namespace::Namespace;

/// Lists the conflicts of a namespace and of the shared folders mounted in it, sorted by path. Returns at most
/// `CONFLICT_LIST_COUNT_MAX`; the rest appear as those are resolved.
pub async fn list_conflicts(namespace: &Arc<Namespace>) -> Result<Vec<SyncConflict>> {
    let mut seen = BTreeSet::from([namespace.id()]);
    let mut level = vec![(namespace.clone(), Path::root())];
    let mut conflicts = Vec::new();
    while !level.is_empty() && conflicts.len() < CONFLICT_LIST_COUNT_MAX {
        let visits = stream::iter(std::mem::take(&mut level)).map(|(namespace, top)| visit(namespace, top));
        let visited: Vec<_> = visits.buffered(CONFLICT_READ_COUNT_MAX).try_collect().await?;
        for (found, mounts) in visited {
            conflicts.extend(found);
            let new = mounts.into_iter().filter(|(id, _)| seen.insert(*id));
            level.extend(new.map(|(id, top)| (Arc::new(namespace.for_namespace(id)), top)));
        }
    }
    conflicts.sort_by(|a, b| (&a.path, a.mine.changed).cmp(&(&b.path, b.mine.changed)));
    conflicts.truncate(CONFLICT_LIST_COUNT_MAX);
    Ok(conflicts)
}

/// The number of conflicts that a namespace itself records for files below `top`, up to `CONFLICT_LIST_COUNT_MAX`.
pub async fn count_conflicts(namespace: &Namespace, top: &Path) -> Result<usize> {
    Ok(read_records(namespace).await?.iter().filter(|(label, _)| label.path.is_within(top)).count())
}

/// Whether the namespace that holds a file records a conflict for it.
pub async fn has_conflict(namespace: &Namespace, file: InodeId) -> Result<bool> {
    let records = or_empty(namespace.list_whole_dir(&records_dir()).await)?;
    Ok(records.iter().filter_map(RecordLabel::of).any(|label| label.inode == file))
}

/// The conflicts and mounts of one namespace, which is mounted at `top`.
async fn visit(
    namespace: Arc<Namespace>,
    top: Path,
) -> Result<(Vec<SyncConflict>, Vec<(NamespaceId, Path)>)> {
    let view = View { namespace: namespace.id(), freshness: Freshness::Linearizable };
    let mounts = namespace.cluster().ask(namespace.id().slot(), &ListMounts { view }).await;
    let mounts = or_empty(mounts.map(|list| list.mounts))?;
    let mounts =
        mounts.into_iter().filter_map(|(id, path)| Some((id, join_paths(&top, &path).ok()?))).collect();

    let conflicts = stream::iter(read_records(&namespace).await?)
        .map(|(label, record)| describe(&namespace, &top, label.path, label.device, record));
    Ok((conflicts.buffered(CONFLICT_READ_COUNT_MAX).try_collect().await?, mounts))
}

/// A namespace's records, labelled with the paths that their files have now.
async fn read_records(namespace: &Namespace) -> Result<Vec<(RecordLabel, Entry)>> {
    let records = or_empty(namespace.list_whole_dir(&records_dir()).await)?;
    let records = records.into_iter().filter_map(|record| Some((RecordLabel::of(&record)?, record)));
    let mut records: Vec<(RecordLabel, Entry)> = records.take(CONFLICT_LIST_COUNT_MAX).collect();
    let moved = find_moved(namespace, &records).await?;
    for (label, _) in &mut records {
        label.path = moved.get(&label.inode).unwrap_or(&label.path).clone();
    }
    Ok(records)
}

async fn describe(
    namespace: &Arc<Namespace>,
    top: &Path,
    path: Path,
    device: String,
    mine: Entry,
) -> Result<SyncConflict> {
    // The file's directory may have been shared since, which moves it to another namespace.
    let (holder, inner) = namespace.follow_to_entry(&path).await?;
    Ok(SyncConflict {
        path: join_paths(top, &path).unwrap_or(path),
        device,
        mine_at: (namespace.id(), records_dir().join(Name::parse(&mine.name)?)?),
        mine,
        theirs: or_empty(holder.stat(&inner).await)?,
        theirs_at: (holder.id(), inner),
    })
}

/// The current paths of the files that were renamed since their conflicts were recorded.
async fn find_moved(
    namespace: &Namespace,
    records: &[(RecordLabel, Entry)],
) -> Result<BTreeMap<InodeId, Path>> {
    let labels: Vec<_> = records.iter().map(|(label, _)| (label.inode, label.path.clone())).collect();
    let checks = stream::iter(labels).map(|(inode, path)| has_moved(namespace, inode, path));
    let checked: Vec<_> = checks.buffered(CONFLICT_READ_COUNT_MAX).try_collect().await?;
    let (mut wanted, mut dirs) = (BTreeSet::new(), VecDeque::new());
    for (inode, old_dir) in checked.into_iter().flatten() {
        wanted.insert(inode);
        dirs.push_back(old_dir);
    }
    // No request maps an inode to a path, so search: the old directories first, then the whole tree.
    dirs.push_back(Path::root());
    let (mut found, mut listed, mut entry_count) = (BTreeMap::new(), BTreeSet::new(), 0);
    while !wanted.is_empty() && entry_count < CONFLICT_SEARCH_COUNT_MAX {
        let Some(dir) = dirs.pop_front() else { break };
        if !listed.insert(dir.clone()) {
            continue;
        }
        for entry in or_empty(namespace.list_whole_dir(&dir).await)? {
            entry_count += 1;
            if wanted.remove(&entry.inode) {
                found.insert(entry.inode, dir.join(Name::parse(&entry.name)?)?);
            }
            if entry.is_dir() {
                dirs.push_back(dir.join(Name::parse(&entry.name)?)?);
            }
        }
    }
    Ok(found)
}

/// The inode and its old directory, if it still exists but not at `path`.
async fn has_moved(namespace: &Namespace, inode: InodeId, path: Path) -> Result<Option<(InodeId, Path)>> {
    if or_empty(namespace.stat(&path).await)?.is_some_and(|entry| entry.inode == inode) {
        return Ok(None);
    }
    let found = or_empty(namespace.find(&FileRef::Inode(inode)).await)?;
    Ok(found.and(path.split_last()).map(|(dir, _)| (inode, dir)))
}

/// Returns an empty result if the path is missing, hidden from the caller or not a directory.
fn or_empty<T: Default>(answer: Result<T>) -> Result<T> {
    match answer {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Denied | ErrorKind::Invalid) => {
            Ok(T::default())
        }
        answer => answer,
    }
}

fn join_paths(top: &Path, path: &Path) -> Result<Path> {
    Path::try_from(top.names().iter().chain(path.names()).cloned().collect::<Vec<Name>>())
}
