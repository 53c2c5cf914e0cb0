//! Reads of a tree partition: plain functions over any state, live or snapshot.

use kv::{Order, Overlay, Read};
use proto::files::FileRef;
use proto::namespace::{
    Attributes, Contents, Entry, JournalPage, Kind, NamespaceStats, Record, Removed, TrashPage, Version,
    Versions,
};
use types::limits::{HISTORY_PAGE_COUNT_MAX, JOURNAL_PAGE_COUNT_MAX, TRASH_PAGE_COUNT_MAX};
use types::{Error, InodeId, Millis, Name, NamespaceId, Path, Result, Scope, Seq, Slot, TenantId, VersionId};

use super::key;
use super::objects::key::of_bucket;
use super::objects::row::BucketRow;
use super::row::{Below, DirentRow, InodeRow, NamespaceRow, RemovedRow, VersionContent, VersionRow, bad_key};
use super::sharing::key::of_trashed;
use super::sharing::row::TrashedRow;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::table::Table;
use crate::row::{damaged, decode, first_key, load, scan_page};

/// The namespace fields checked before serving any request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    /// The owner's identity in text form.
    pub owner: String,
    /// The owning tenant.
    pub tenant: TenantId,
    /// Newest position of its journal.
    pub seq: Seq,
    /// Creation time.
    pub created: Millis,
}

/// The head of a namespace; `NotFound` when it does not exist.
pub fn head(state: &dyn Read, namespace: NamespaceId) -> Result<Head> {
    client_read(|| {
        let NamespaceRow { owner, tenant, seq, created, .. } = namespace_row(state, namespace)?;
        Ok(Head { owner, tenant, seq, created })
    })
}

/// The namespaces affected by changes, including permission changes, so that their waiters wake and are
/// reauthorized.
pub fn changed(changes: &Overlay<'_>) -> Vec<NamespaceId> {
    let touched = |key: &[u8]| key::namespace_of(key).or_else(|| key::shared_of(key));
    changes.changed_keys().filter_map(touched).collect()
}

/// Newest position and totals of a namespace.
pub fn fetch_namespace(state: &dyn Read, namespace: NamespaceId) -> Result<NamespaceStats> {
    client_read(|| {
        let row = namespace_row(state, namespace)?;
        let (floor, NamespaceRow { seq, root, tenant, .. }) = (journal_floor(state, namespace, &row)?, row);
        Ok(NamespaceStats {
            seq,
            floor,
            root,
            scope: Scope::of(tenant),
            totals: if is_hidden(state, namespace)? {
                Default::default()
            } else {
                below(state, root)?.contents.totals
            },
        })
    })
}

/// The entry at a path, with totals for a directory; `NotFound` if it does not exist.
pub fn stat(state: &dyn Read, namespace: NamespaceId, path: &Path) -> Result<(Entry, Option<Contents>)> {
    client_read(|| {
        let name = path.names().last().map_or("", Name::as_str);
        describe_entry(state, resolve(state, namespace, path)?, name)
    })
}

/// Stats an entry identified by id or by path.
pub fn stat_file(
    state: &dyn Read,
    namespace: NamespaceId,
    file: &FileRef,
) -> Result<(Entry, Option<Contents>)> {
    match file {
        FileRef::Path(path) => stat(state, namespace, path),
        FileRef::Inode(inode) => client_read(|| {
            let (row, name) = entry_of(state, namespace, *inode)?;
            describe_entry(state, row, &name)
        }),
    }
}

/// An entry's current path and metadata; `NotFound` if it is not in the namespace.
pub fn locate(state: &dyn Read, namespace: NamespaceId, inode: InodeId) -> Result<(Path, Entry)> {
    client_read(|| {
        let (row, name) = entry_of(state, namespace, inode)?;
        let (mut names, mut at) = (Vec::new(), inode);
        while let Some(row) = load::<InodeRow>(state, &key::of_inode(at))?.filter(|row| row.parent != at) {
            names.push(row.name);
            at = row.parent;
        }
        // A move can take an entry beyond the longest path.
        match names.iter().rev().try_fold(Path::root(), |path, name| path.join(Name::parse(name)?)) {
            Ok(path) => Ok((path, row.entry(&name))),
            Err(e) => refuse(Error::not_found(e.message())),
        }
    })
}

fn describe_entry(
    state: &dyn Read,
    found: DirentRow,
    name: &str,
) -> Result<(Entry, Option<Contents>), Failure> {
    let contents = match found.kind {
        Kind::Dir => Some(below(state, found.inode)?.contents),
        Kind::File | Kind::Symlink => None,
    };
    Ok((found.entry(name), contents))
}

/// Finds an entry and its name anywhere in a namespace.
fn entry_of(
    state: &dyn Read,
    namespace: NamespaceId,
    inode: InodeId,
) -> Result<(DirentRow, String), Failure> {
    let root = tree_row(state, namespace)?.root;
    if inode != root && is_hidden(state, namespace)? {
        return refuse(
            Error::not_found("this shared folder was deleted").because(types::reason::folder_deleted()),
        );
    }
    if inode == root {
        return Ok((entry_of_root(root), String::new()));
    }
    let row: Option<InodeRow> =
        if inode.slot() == root.slot() { load(state, &key::of_inode(inode))? } else { None };
    let row = row.filter(|row| row.parent != inode);
    if let Some(InodeRow { parent, name, .. }) = row
        && root_above(state, parent)? == Some(root)
        && let Some(found) = load::<DirentRow>(state, &key::of_dirent(parent, &name))?
    {
        return Ok((found, name));
    }
    refuse(Error::not_found(format!("there is no file {inode} in this namespace")))
}

/// A version of a file or link (the newest by default) with its content. A link has no bytes.
pub fn open_version(
    state: &dyn Read,
    namespace: NamespaceId,
    path: &Path,
    version: Option<VersionId>,
) -> Result<(Version, chunk::manifest::Manifest)> {
    open_file(state, namespace, &FileRef::Path(path.clone()), version)
}

/// Opens a version of a file identified by id or by path.
pub fn open_file(
    state: &dyn Read,
    namespace: NamespaceId,
    file: &FileRef,
    version: Option<VersionId>,
) -> Result<(Version, chunk::manifest::Manifest)> {
    client_read(|| {
        let (file, path) = file_at(state, namespace, file)?;
        let id = version.unwrap_or(file.version);
        let row: VersionRow =
            load(state, &key::of_version(file.inode, id))?.ok_or_else(|| missing_version(&path, id))?;
        let row = row.with_mode_of(id, &file);
        let described = row.describe(file.inode, id);
        let manifest = match row.content {
            VersionContent::File(manifest) => manifest,
            VersionContent::Symlink(_) => chunk::manifest::Manifest::inline(bytes::Bytes::new()),
        };
        Ok((described, manifest))
    })
}

/// A page of a file's versions, newest first, starting with those older than `before`.
pub fn list_versions(
    state: &dyn Read,
    namespace: NamespaceId,
    path: &Path,
    before: Option<VersionId>,
    limit: u32,
) -> Result<Versions> {
    list_file_versions(state, namespace, &FileRef::Path(path.clone()), before, limit)
}

/// Lists the versions of a file identified by id or by path.
pub fn list_file_versions(
    state: &dyn Read,
    namespace: NamespaceId,
    file: &FileRef,
    before: Option<VersionId>,
    limit: u32,
) -> Result<Versions> {
    client_read(|| {
        let seq = tree_row(state, namespace)?.seq;
        let (file, _) = file_at(state, namespace, file)?;
        let limit = page(limit, HISTORY_PAGE_COUNT_MAX);
        let (start, end) = key::versions(file.inode, before);
        let mut versions: Vec<Version> = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), limit, |key, value| {
            let id = key::version_of(key).ok_or_else(bad_key::<VersionRow>)?;
            let newer = versions.last().map(|version| version.id).or(before);
            assert!(newer.is_none_or(|newer| newer > id), "a history goes from newer versions to older ones");
            versions.push(decode::<VersionRow>(value)?.describe(file.inode, id));
            Ok(())
        })?;
        Ok(Versions { seq, versions, more })
    })
}

/// Up to `limit` records after a position, or none if some have been trimmed. `Invalid` for a position beyond
/// the journal's end.
pub fn pull_journal(state: &dyn Read, namespace: NamespaceId, after: Seq, limit: u32) -> Result<JournalPage> {
    client_read(|| {
        let row = namespace_row(state, namespace)?;
        let (head, floor) = (row.seq, journal_floor(state, namespace, &row)?);
        if after > head {
            return refuse(Error::invalid(format!(
                "position {after} is ahead of the journal of namespace {namespace}, which ends at {head}: \
                 list the tree again"
            )));
        }
        let mut records: Vec<Record> = Vec::new();
        if after < floor {
            return Ok(JournalPage { records, head, floor });
        }
        let mut last = after;
        let (start, end) = (key::of_record(namespace, after.next()), key::of_record(namespace, head.next()));
        let limit = page(limit, JOURNAL_PAGE_COUNT_MAX);
        let more = scan_page(state, (&start, &end, Order::Forward), limit, |_, value| {
            let record: Record = decode(value)?;
            if record.seq != last.next() {
                return Err(gap(namespace, last));
            }
            last = record.seq;
            records.push(record);
            Ok(())
        })?;
        if !more && last != head {
            return Err(gap(namespace, last).into());
        }
        Ok(JournalPage { records, head, floor })
    })
}

/// The last record that is trimmed, or hidden from the reader.
pub(super) fn journal_floor(state: &dyn Read, id: NamespaceId, row: &NamespaceRow) -> Result<Seq, Halt> {
    Ok(row.floor.max(Seq(load(state, &key::of_hidden_floor(id))?.unwrap_or(0))))
}

/// The halt for a journal gap, which must never be hidden from clients (I-JRN).
fn gap(namespace: NamespaceId, last: Seq) -> Halt {
    Halt::new(Error::corrupt(format!(
        "the journal of namespace {namespace} has a gap after {last}: ask another replica, this one is \
         damaged"
    )))
}

/// A page of trash entries from below a path, most recent first, starting before `before`.
pub fn list_trash(
    state: &dyn Read,
    namespace: NamespaceId,
    under: &Path,
    before: Option<Seq>,
    limit: u32,
) -> Result<TrashPage> {
    client_read(|| {
        let seq = tree_row(state, namespace)?.seq;
        let (start, end) = key::removed_before(namespace, before);
        let mut removed = Vec::new();
        let mut last = None;
        let limit = page(limit, TRASH_PAGE_COUNT_MAX);
        let more = scan_page(state, (&start, &end, Order::Forward), limit, |key, value| {
            let seq = key::removed_of(key).ok_or_else(bad_key::<RemovedRow>)?;
            last = Some(seq);
            let row: RemovedRow = decode(value)?;
            let path = Path::parse(&row.path).map_err(|e| damaged::<RemovedRow>(e.message()))?;
            if path.is_within(under) {
                removed.push(describe_removed(state, seq, row)?);
            }
            Ok(())
        })?;
        Ok(TrashPage { seq, removed, next: last.filter(|_| more) })
    })
}

pub(super) fn describe_removed(state: &dyn Read, seq: Seq, row: RemovedRow) -> Result<Removed, Halt> {
    let contents = match row.dirent.kind {
        Kind::Dir => Some(below(state, row.dirent.inode)?.contents),
        Kind::File | Kind::Symlink => None,
    };
    let RemovedRow { path, dirent, time, author, .. } = row;
    let entry = dirent.entry(path.rsplit('/').next().unwrap_or_default());
    Ok(Removed { seq, path, entry, time, author, contents })
}

/// The row of the root directory, which no directory lists.
pub fn entry_of_root(root: InodeId) -> DirentRow {
    DirentRow::dir(root, Millis(0), Attributes::default())
}

/// Walks down from `top`. `None` when a component is missing; `Invalid` when an intermediate one is not a
/// directory.
pub fn resolve_below(state: &dyn Read, top: DirentRow, path: &Path) -> Result<Option<DirentRow>, Failure> {
    let mut at = top;
    for name in path.names() {
        if at.kind != Kind::Dir {
            return Err(not_a_directory(path));
        }
        match load(state, &key::of_dirent(at.inode, name.as_str()))? {
            Some(row) => at = row,
            None => return Ok(None),
        }
    }
    Ok(Some(at))
}

pub(super) fn resolve(state: &dyn Read, namespace: NamespaceId, path: &Path) -> Result<DirentRow, Failure> {
    let root = tree_row(state, namespace)?.root;
    let is_shown = path.is_root() || !is_hidden(state, namespace)?;
    resolve_below(state, entry_of_root(root), path)?
        .filter(|_| is_shown)
        .ok_or_else(|| Failure::Refused(Error::missing(&path)))
}

/// A file or link, with its path for error messages.
fn file_at(state: &dyn Read, namespace: NamespaceId, file: &FileRef) -> Result<(DirentRow, Path), Failure> {
    match file {
        FileRef::Path(path) => Ok((resolve_file(state, namespace, path)?, path.clone())),
        FileRef::Inode(inode) => {
            let (found, name) = entry_of(state, namespace, *inode)?;
            if found.kind == Kind::Dir {
                return refuse(Error::invalid(format!("{name} is a directory")));
            }
            let name = Name::parse(&name).and_then(|name| Path::root().join(name));
            Ok((found, name.map_err(|e| damaged::<InodeRow>(e.message()))?))
        }
    }
}

pub(super) fn resolve_file(
    state: &dyn Read,
    namespace: NamespaceId,
    path: &Path,
) -> Result<DirentRow, Failure> {
    let found = resolve(state, namespace, path)?;
    if found.kind == Kind::Dir {
        return refuse(
            Error::invalid(format!("{path} is a directory")).because(types::reason::is_folder(&path)),
        );
    }
    Ok(found)
}

/// A namespace's row, if it exists.
pub fn namespace_row(state: &dyn Read, namespace: NamespaceId) -> Result<NamespaceRow, Failure> {
    let row: Option<NamespaceRow> = load(state, &key::of_namespace(namespace))?;
    match row {
        Some(row) if row.deleted.is_none() => Ok(row),
        Some(_) => refuse(Error::not_found(format!("namespace {namespace} was deleted"))),
        None => refuse(Error::not_found(format!("namespace {namespace} does not exist"))),
    }
}

/// The row of a namespace of files. Every read of entries starts here: an object bucket's root directory is
/// always empty, and a client that mirrored it would delete its own copies of the objects.
pub(super) fn tree_row(state: &dyn Read, namespace: NamespaceId) -> Result<NamespaceRow, Failure> {
    let row = namespace_row(state, namespace)?;
    if load::<BucketRow>(state, &of_bucket(namespace))?.is_some() {
        return refuse(Error::invalid(format!(
            "namespace {namespace} is a bucket of objects: it has keys, not files and directories; use an S3 client"
        )));
    }
    Ok(row)
}

/// A directory's recursive aggregates.
pub fn below(state: &dyn Read, dir: InodeId) -> Result<Below, Halt> {
    let row: Option<InodeRow> = load(state, &key::of_inode(dir))?;
    row.and_then(|row| row.below).ok_or_else(|| damaged::<InodeRow>("it is missing for a directory"))
}

/// The root above an inode; `None` if the inode is trashed or purged.
pub fn root_above(state: &dyn Read, inode: InodeId) -> Result<Option<InodeId>, Halt> {
    let mut at = inode;
    loop {
        match load::<InodeRow>(state, &key::of_inode(at))? {
            Some(row) if row.parent == at => return Ok(Some(at)),
            Some(row) => at = row.parent,
            None => return Ok(None),
        }
    }
}

/// The next key of a table in any slot, seeking past other tables and empty slots.
pub fn first_in_table(state: &dyn Read, mut start: Vec<u8>, table: Table) -> Result<Option<Vec<u8>>, Halt> {
    loop {
        let Some(found) = first_key(state, &start, b"")? else { return Ok(None) };
        // Partition-wide rows sort after all slots.
        let Some((slot, at)) = key::head_of(&found) else { return Ok(None) };
        if at == table.tag() {
            return Ok(Some(found));
        }
        let slot = if at < table.tag() { Some(slot) } else { Slot::new(slot.number() + 1) };
        let Some(slot) = slot else { return Ok(None) };
        start = key::start_of(slot, table);
    }
}

/// Whether this is a shared folder whose trash entry a purge has hidden. It then looks empty, like one that is purged.
pub(super) fn is_hidden(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    let Some(row) = load::<TrashedRow>(state, &of_trashed(id))?.filter(|row| !row.is_purged) else {
        return Ok(false);
    };
    Ok(load::<RemovedRow>(state, &key::of_removed(row.holder, row.removed))?.is_none())
}

/// Visits every row of a table, in all slots.
pub fn each_in_table(
    state: &dyn Read,
    table: Table,
    mut visit: impl FnMut(&[u8], &[u8]) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let mut start = key::start_of(Slot::default(), table);
    while let Some(first) = first_in_table(state, start, table)? {
        start = kv::prefix_end(&first[..key::HEAD]);
        scan_page(state, (&first, &start, Order::Forward), usize::MAX, &mut visit)?;
    }
    Ok(())
}

/// The error for a missing version.
pub fn missing_version(path: &Path, version: VersionId) -> Failure {
    Failure::Refused(Error::not_found(format!("{path} has no version {version}: see its history")))
}

/// The error for a path through a non-directory.
pub fn not_a_directory(path: &Path) -> Failure {
    Failure::Refused(Error::invalid(format!("a part of {path} is a file, not a directory")))
}

/// Runs a client read, reporting a halt as an ordinary error.
pub(super) fn client_read<T>(read: impl FnOnce() -> Result<T, Failure>) -> Result<T> {
    read().map_err(Failure::into_error)
}

pub(super) fn page(limit: u32, max: usize) -> usize {
    (limit as usize).clamp(1, max)
}
