//! Reads conflicts, and keeps their rows with their files. Format: `docs/internals/formats/conflict.md`.
//!
//! A row names no namespace, so it is wherever the entry that holds it is now.

use std::collections::BTreeSet;

use chunk::manifest::{Manifest, content_root};
use kv::{Order, Read};
use proto::command::LEVEL_NEWEST;
use proto::conflicts::{OpenConflict, conflict_id};
use proto::files::FileRef;
use proto::namespace::{Entry, Kind, Place, Version};
use types::limits::CONFLICT_LIST_COUNT_MAX;
use types::{Error, ErrorKind, InodeId, NamespaceId, Path, Result, VersionId};

use super::key;
use super::protection::gate;
use super::read::{client_read, locate, stat, stat_file, tree_row};
use super::row::{ConflictRow, DirentRow, InodeRow, bad_key};
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Halt, refuse};
use crate::row::{decode, first_key, load, scan_page};

/// The conflicts in a namespace, or those of one `file`. With an `author`, only those that hold that identity's text.
pub fn list_conflicts(
    state: &dyn Read,
    namespace: NamespaceId,
    file: Option<InodeId>,
    author: Option<&str>,
) -> Result<Vec<OpenConflict>> {
    let rows = client_read(|| {
        tree_row(state, namespace)?;
        let ((start, end), mut rows) = (key::table_range(namespace.slot(), Table::Conflict), Vec::new());
        scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
            rows.push(key::file_of(key).zip(key::version_of(key)).ok_or_else(bad_key::<ConflictRow>)?);
            Ok(())
        })?;
        Ok(rows)
    })?;
    let mut found = Vec::new();
    for (inode, number) in rows {
        let Some((holder, _)) = if_present(locate(state, namespace, inode))? else { continue };
        let Some(row) = find(state, inode, number, author).map_err(Halt::into_error)? else { continue };
        let path = holder.concat(&row.below).unwrap_or_else(|_| row.below.clone());
        let theirs = if_present(stat(state, namespace, &path))?.map(|(entry, _)| entry);
        if file.is_some() && file != theirs.as_ref().map(|entry| entry.inode) {
            continue;
        }
        let mine = Entry {
            size: row.manifest.size,
            changed: row.created,
            version: number,
            content_root: content_root(&row.manifest),
            attributes: row.attributes,
            ..Entry::new(&conflict_id(row.file, number), inode, Kind::File)
        };
        found.push(OpenConflict { path, holder, device: row.device, mine, theirs });
        if found.len() == CONFLICT_LIST_COUNT_MAX {
            break;
        }
    }
    Ok(found)
}

/// The losing content of a conflict. With an `author`, only if it holds that identity's text.
pub fn open_conflict(
    state: &dyn Read,
    namespace: NamespaceId,
    (holder, number): (&FileRef, VersionId),
    author: Option<&str>,
) -> Result<(Version, Manifest)> {
    let inode = stat_file(state, namespace, holder)?.0.inode;
    client_read(|| {
        let Some(row) = find(state, inode, number, author)? else {
            return refuse(Error::not_found("there is no such conflict: it may be resolved already"));
        };
        let manifest = row.manifest.clone();
        Ok((row.into_version().describe(inode, number), manifest))
    })
}

fn find(
    state: &dyn Read,
    holder: InodeId,
    number: VersionId,
    author: Option<&str>,
) -> Result<Option<ConflictRow>, Halt> {
    let row = load::<ConflictRow>(state, &key::of_conflict(holder, number))?;
    Ok(row.filter(|row| author.is_none_or(|author| row.authors.iter().any(|one| one == author))))
}

fn if_present<T>(found: Result<T>) -> Result<Option<T>> {
    match found {
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Invalid) => Ok(None),
        found => found.map(Some),
    }
}

/// An entry that goes to the trash leaves the conflicts in it at its place, where they still wait for a decision.
pub(super) fn leave(draft: &mut Draft<'_>, entry: &DirentRow, at: &Place) -> Result<(), Halt> {
    if !has_any(draft, entry)? {
        return Ok(());
    }
    let (start, end) = match entry.kind {
        Kind::Dir => key::table_range(entry.inode.slot(), Table::Conflict),
        _ => key::rows_of_inode(entry.inode, Table::Conflict),
    };
    let mut holders = BTreeSet::new();
    scan_page(draft, (&start, &end, Order::Forward), usize::MAX, |key, _| {
        holders.insert(key::file_of(key).ok_or_else(bad_key::<ConflictRow>)?);
        Ok(())
    })?;
    for holder in holders {
        let way = way_up(draft, holder)?;
        let Some((_, inner)) = way.iter().find(|(above, _)| *above == entry.inode) else { continue };
        hand_on(draft, (holder, at.dir), |row| {
            let below = path_of(at).concat(inner).and_then(|path| path.concat(&row.below));
            Some(ConflictRow { below: below.unwrap_or_else(|_| path_of(at)), ..row })
        })?;
    }
    Ok(())
}

/// An entry that leaves its place takes along what was left at or below that path. So a program that saves by replacing a
/// file parts it from no conflict.
pub(super) fn take_along(draft: &mut Draft<'_>, entry: &DirentRow, at: &Place) -> Result<(), Halt> {
    if !has_any(draft, entry)? {
        return Ok(());
    }
    for (dir, inner) in way_up(draft, at.dir)? {
        let Ok(path) = inner.concat(&path_of(at)) else { break };
        hand_on(draft, (dir, entry.inode), |row| {
            let below = row.below.below(&path).filter(|rest| rest.is_root() == (entry.kind == Kind::File))?;
            let file = if below.is_root() { entry.inode } else { row.file };
            Some(ConflictRow { file, below, ..row })
        })?;
    }
    Ok(())
}

/// A restored file takes back what it has left in its directory, wherever it goes.
pub(super) fn take_back(draft: &mut Draft<'_>, entry: &DirentRow, dir: InodeId) -> Result<(), Halt> {
    if !has_any(draft, entry)? {
        return Ok(());
    }
    hand_on(draft, (dir, entry.inode), |row| {
        (row.file == entry.inode).then(|| ConflictRow { below: Path::root(), ..row })
    })
}

/// False if no conflict can concern the entry. Most slots have none, so their changes pay only for this.
fn has_any(draft: &Draft<'_>, entry: &DirentRow) -> Result<bool, Halt> {
    let (start, end) = key::table_range(entry.inode.slot(), Table::Conflict);
    Ok(draft.at.level >= LEVEL_NEWEST
        && entry.kind != Kind::Symlink
        && first_key(draft, &start, &end)?.is_some())
}

/// An entry and the directories above it in its namespace, each with the path from there to the entry.
fn way_up(state: &dyn Read, entry: InodeId) -> Result<Vec<(InodeId, Path)>, Halt> {
    let (mut way, mut at, mut path) = (vec![(entry, Path::root())], entry, Path::root());
    while let Some(row) = load::<InodeRow>(state, &key::of_inode(at))?.filter(|row| row.parent != at) {
        let Ok(longer) = Path::parse(&format!("/{}", row.name)).and_then(|name| name.concat(&path)) else {
            break;
        };
        (at, path) = (row.parent, longer);
        way.push((at, path.clone()));
    }
    Ok(way)
}

fn path_of(at: &Place) -> Path {
    Path::root().join(at.name.clone()).expect("one name is a path")
}

/// Moves the rows that `rewrite` returns from one entry to another.
fn hand_on(
    draft: &mut Draft<'_>,
    (from, to): (InodeId, InodeId),
    rewrite: impl Fn(ConflictRow) -> Option<ConflictRow>,
) -> Result<(), Halt> {
    let ((start, end), mut moved) = (key::rows_of_inode(from, Table::Conflict), Vec::new());
    scan_page(draft, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let number = key::version_of(key).ok_or_else(bad_key::<ConflictRow>)?;
        moved.extend(rewrite(decode(value)?).map(|row| (number, row)));
        Ok(())
    })?;
    for (number, row) in moved {
        draft.put(key::of_conflict(to, number), &row);
        if from != to {
            gate::delete_moved(draft, &key::of_conflict(from, number), &key::of_conflict(to, number))?;
        }
    }
    Ok(())
}
