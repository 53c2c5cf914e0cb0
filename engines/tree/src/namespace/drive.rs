//! Reads that span a namespace and the shared folders nested in it, from one state.

use std::collections::BTreeSet;

use kv::{Order, Read};
use proto::drive::{
    Discarded, DiscardedPage, DriveMount, ListDiscarded, ListVolumes, Located, VolumeHistory, VolumePage,
    VolumeStats,
};
use proto::namespace::{Entry, Record};
use types::limits::TRASH_PAGE_COUNT_MAX;
use types::{Error, InodeId, Millis, NamespaceId, Path, Result, Seq};

use super::key;
use super::read::{below, client_read, describe_removed, journal_floor, namespace_row, page, tree_row};
use super::row::{NamespaceRow, RemovedRow, bad_key};
use super::sharing::key::of_root;
use super::sharing::nesting::{enclosing, mounts_below, nested_at, origins, position};
use super::sharing::row::RootRow;
use super::sharing::{folder_name, trashed};
use crate::failure::{Failure, Halt, refuse};
use crate::limits::VOLUME_PAGE_SIZE_MAX;
use crate::row::{decode, first_key, load, scan_page};

/// Whether the caller may see a namespace.
pub type MaySee<'a> = &'a dyn Fn(NamespaceId) -> Result<bool>;

/// Lists the mounts of a drive. Nothing inside a shared folder that the caller may not see is listed.
pub fn list_volumes(state: &dyn Read, request: &ListVolumes, may_see: MaySee<'_>) -> Result<VolumePage> {
    let ListVolumes { view, under, with_history, after } = request;
    let id = view.namespace;
    let describe = |id, row: &NamespaceRow| client_read(|| Ok(volume(state, id, row, *with_history)?));
    let row = client_read(|| tree_row(state, id))?;
    let found =
        client_read(|| Ok(mounts_below(state, (id, row.root), under, &origins(state, id, row.root)?)?))?;
    let (mut mounts, mut visible, mut holders) = (Vec::new(), BTreeSet::from([id]), vec![(id, Path::root())]);
    for mount in found {
        // A path too long to address from here is still reachable from its own folder.
        let Some(path) = Path::try_from(mount.names).ok().filter(|_| visible.contains(&mount.holder)) else {
            continue;
        };
        let (mut volume, is_closed) = (None, mount.nested.as_ref().is_some_and(|nested| nested.is_closed));
        if let Some(nested) = mount.nested
            && may_see(mount.target)?
        {
            volume = Some(describe(mount.target, &nested.row)?);
            visible.insert(mount.target);
            holders.push((mount.target, path.clone()));
        }
        mounts.push(DriveMount {
            inode: mount.inode,
            target: mount.target,
            path,
            trashed: None,
            volume,
            is_closed,
        });
    }
    while let Some((holder, above)) = holders.pop().filter(|_| *with_history) {
        for (target, row, found) in client_read(|| Ok(trashed::held_by(state, holder, None)?))? {
            if let Ok(path) = above.concat(&found.path)
                && may_see(target)?
            {
                let (trashed, volume) = (Some((holder, found.removed)), Some(describe(target, &row)?));
                holders.push((target, path.clone()));
                mounts.push(DriveMount {
                    inode: found.mount,
                    target,
                    path,
                    trashed,
                    volume,
                    is_closed: found.is_closed,
                });
            }
        }
    }
    let next = cut_page(&mut mounts, *after);
    Ok(VolumePage { top: describe(id, &row)?, mounts, next })
}

/// Whether an entry is the mount of a closed folder at its own place.
pub fn is_closed_at(state: &dyn Read, entry: &Entry) -> Result<bool> {
    let Some(target) = entry.mount() else { return Ok(false) };
    client_read(|| Ok(nested_at(state, entry.inode, target)?.is_some_and(|nested| nested.is_closed)))
}

/// Keeps the page that follows a cursor, and returns the next cursor.
fn cut_page(mounts: &mut Vec<DriveMount>, after: Option<InodeId>) -> Option<InodeId> {
    mounts.retain(|mount| Some(mount.inode) > after);
    mounts.sort_by_key(|mount| mount.inode);
    let mut size = 0;
    let end = mounts.iter().position(|mount| {
        size += size_of::<DriveMount>() + mount.path.to_string().len();
        size > VOLUME_PAGE_SIZE_MAX
    })?;
    mounts.truncate(end);
    mounts.last().map(|last| last.inode)
}

fn volume(
    state: &dyn Read,
    id: NamespaceId,
    row: &NamespaceRow,
    with_history: bool,
) -> Result<VolumeStats, Halt> {
    let mut history = VolumeHistory::default();
    if with_history {
        let last: Option<Record> = load(state, &key::of_record(id, row.seq))?;
        let (start, end) = key::removed_before(id, None);
        let (changed, has_trash) =
            (last.map_or(row.created, |last| last.time), first_key(state, &start, &end)?.is_some());
        let floor = journal_floor(state, id, row)?;
        history =
            VolumeHistory { floor, begins_with_access: floor > row.floor, head: row.seq, changed, has_trash };
    }
    let contents = if super::read::is_hidden(state, id)? {
        Default::default()
    } else {
        below(state, row.root)?.contents
    };
    Ok(VolumeStats { root: row.root, contents, history })
}

/// A page of a volume's trash.
pub fn list_discarded(
    state: &dyn Read,
    request: &ListDiscarded,
    may_see: MaySee<'_>,
) -> Result<DiscardedPage> {
    let ListDiscarded { view, drive, before, until, limit } = *request;
    let id = view.namespace;
    let (rows, more) = client_read(|| {
        let end = before.unwrap_or(tree_row(state, id)?.seq.next());
        let end = until.map_or(Ok(end), |time| end_at(state, id, end, time))?;
        Ok(removed_before(state, id, end, page(limit, TRASH_PAGE_COUNT_MAX))?)
    })?;
    let next = rows.last().map(|(seq, _)| *seq).filter(|_| more);
    let (mut entries, mut visible) = (Vec::new(), BTreeSet::new());
    for (seq, mut row) in rows {
        let mut volume_path = None;
        for (outer, path) in std::mem::take(&mut row.above) {
            if !visible.contains(&outer) && !may_see(outer)? {
                break;
            }
            visible.insert(outer);
            volume_path = volume_path.or((outer == drive).then_some(path));
        }
        let dir = row.dir;
        entries.push(Discarded {
            removed: client_read(|| Ok(describe_removed(state, seq, row)?))?,
            dir,
            volume_path,
        });
    }
    Ok(DiscardedPage { entries, next })
}

/// Up to `limit` trash entries before a position, and whether more follow.
fn removed_before(
    state: &dyn Read,
    id: NamespaceId,
    end: Seq,
    limit: usize,
) -> Result<(Vec<(Seq, RemovedRow)>, bool), Halt> {
    let (start, end) = key::removed_before(id, Some(end));
    let mut rows = Vec::new();
    let more = scan_page(state, (&start, &end, Order::Forward), limit, |key, value| {
        rows.push((key::removed_of(key).ok_or_else(bad_key::<RemovedRow>)?, decode(value)?));
        Ok(())
    })?;
    Ok((rows, more))
}

/// The last position up to `end` before which nothing was removed after a time.
fn end_at(state: &dyn Read, id: NamespaceId, end: Seq, time: Millis) -> Result<Seq, Halt> {
    let (mut low, mut high) = (0, end.0);
    while low < high {
        let middle = low + (high - low).div_ceil(2);
        match removed_before(state, id, Seq(middle), 1)?.0.pop() {
            Some((seq, row)) if row.time > time => high = seq.0,
            _ => low = middle,
        }
    }
    Ok(Seq(high))
}

/// All namespaces of the drive that a namespace is part of, whoever may see them.
pub fn drive_around(state: &dyn Read, id: NamespaceId) -> Result<Vec<NamespaceId>> {
    client_read(|| {
        let top = enclosing(state, namespace_row(state, id)?.root)?.last().map_or(id, |(top, _)| *top);
        let mounts = mounts_below(state, (top, namespace_row(state, top)?.root), &Path::root(), &[top])?;
        let nested = mounts.into_iter().filter(|mount| mount.nested.is_some()).map(|mount| mount.target);
        Ok(nested.chain([top]).collect())
    })
}

/// The namespaces under which a link to a file of that drive may be indexed: also those in its trash.
pub fn link_origins(state: &dyn Read, id: NamespaceId) -> Result<Vec<NamespaceId>> {
    client_read(|| {
        let top = enclosing(state, namespace_row(state, id)?.root)?.last().map_or(id, |(top, _)| *top);
        volumes_within(state, top)
    })
}

/// A namespace, then the shared folders that are nested in it or lie in its trash, at any depth.
pub(super) fn volumes_within(state: &dyn Read, id: NamespaceId) -> Result<Vec<NamespaceId>, Failure> {
    let root = namespace_row(state, id)?.root;
    let mounts = mounts_below(state, (id, root), &Path::root(), &origins(state, id, root)?)?;
    let nested = mounts.into_iter().filter(|mount| mount.nested.is_some()).map(|mount| mount.target);
    let mut found = Vec::from_iter([id].into_iter().chain(nested));
    let (mut seen, mut next) = (BTreeSet::from_iter(found.clone()), 0);
    while let Some(holder) = found.get(next).copied() {
        found.extend(
            trashed::held_by(state, holder, None)?
                .into_iter()
                .map(|(id, ..)| id)
                .filter(|id| seen.insert(*id)),
        );
        next += 1;
    }
    Ok(found)
}

/// The number of files below a directory in its own namespace, also in the trash; `None` for any other entry.
pub fn file_count_below(state: &dyn Read, inode: InodeId) -> Result<Option<u64>> {
    let row = client_read(|| Ok(load::<super::row::InodeRow>(state, &key::of_inode(inode))?))?;
    Ok(row.and_then(|row| row.below).map(|below| below.contents.totals.files))
}

/// Whether a shared folder is nested in a namespace, at any depth.
pub fn is_nested_in(state: &dyn Read, inner: NamespaceId, outer: NamespaceId) -> Result<bool> {
    client_read(|| {
        let Some(row) = load::<NamespaceRow>(state, &key::of_namespace(inner))? else { return Ok(false) };
        Ok(enclosing(state, row.root)?.iter().any(|(id, _)| *id == outer))
    })
}

/// The namespace that holds an entry now; `None` if it is in the trash, or in one that has never had to do with sharing.
pub fn holder_of(state: &dyn Read, inode: InodeId) -> Result<Option<NamespaceId>> {
    client_read(|| {
        let Some((root, _)) = position(state, inode)? else { return Ok(None) };
        Ok(load::<RootRow>(state, &of_root(root))?.map(|row| row.namespace))
    })
}

/// Finds an entry in a drive, or elsewhere in its slot.
pub fn locate_in_drive(
    state: &dyn Read,
    drive: NamespaceId,
    inode: InodeId,
    may_see: MaySee<'_>,
) -> Result<Located> {
    let missing = || Error::not_found("it no longer exists, or you have no access to it");
    let (namespace, root, names) = client_read(|| -> Result<_, Failure> {
        let top = namespace_row(state, drive)?.root;
        let found = if inode.slot() == drive.slot() { position(state, inode)? } else { None };
        let Some((root, names)) = found else { return refuse(missing()) };
        let other = load::<RootRow>(state, &of_root(root))?.map(|row| row.namespace);
        let namespace = if root == top { Some(drive) } else { other };
        Ok((namespace.ok_or_else(|| Failure::Refused(missing()))?, root, names))
    })?;
    if !may_see(namespace)? || trashed::trashed(state, drive)?.is_some() {
        return Err(missing());
    }
    let mut above = (namespace == drive).then(Vec::new);
    for (outer, names) in client_read(|| Ok(enclosing(state, root)?))? {
        if above.is_some() || !may_see(outer)? {
            break;
        }
        above = (outer == drive).then_some(names);
    }
    let name = match names.last() {
        Some(name) => name.to_string(),
        None => folder_name(state, namespace)?.unwrap_or_default(),
    };
    let path = above.and_then(|above| Path::try_from([above, names].concat()).ok());
    Ok(Located { namespace, path, name })
}
