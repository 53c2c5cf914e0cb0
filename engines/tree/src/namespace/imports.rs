//! A home's notes of what imports have brought (I-IMPORT). They hold ids and hashes, and give no access.

use kv::{Order, Read};
use proto::import::{ImportKey, ImportNote, ImportedItem, NoteChange, NoteSelection, Whereabouts};
use proto::namespace::Kind;
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Path, Result, VersionId};

use super::key;
use super::read::{below, client_read, namespace_row};
use super::row::{DirentRow, InodeRow, bad_key};
use super::sharing::key::of_root;
use super::sharing::nesting::{enclosing, position};
use super::sharing::row::RootRow;
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{decode, load, rows, scan_page};

rows! { "imported items" = ImportNote; }

pub fn key_of(home: NamespaceId, item: ImportKey) -> Vec<u8> {
    key::namespace(home, Table::Imported, &[&item.0])
}

/// Refuses a change that was planned from another note.
pub fn check(state: &dyn Read, home: NamespaceId, change: &NoteChange) -> Result<(), Failure> {
    namespace_row(state, home)?;
    match load::<ImportNote>(state, &key_of(home, change.key))? == change.before {
        true => Ok(()),
        false => {
            refuse(Error::conflict("another import is working on it: run one at a time for each account"))
        }
    }
}

/// Changes a note, with the id and the version that its item's change has made.
pub fn record(
    draft: &mut Draft<'_>,
    home: NamespaceId,
    change: &NoteChange,
    (id, version): (u64, Option<VersionId>),
) {
    let Some(mut note) = change.after else { return draft.delete(key_of(home, change.key)) };
    if note.id == 0 {
        note.id = id;
    }
    note.version = version.filter(|_| change.provenance.is_some()).unwrap_or(note.version);
    draft.put(key_of(home, change.key), &note);
}

/// Changes a note whose item stays as it is.
pub fn note(draft: &mut Draft<'_>, home: NamespaceId, change: &NoteChange) -> Result<(), Failure> {
    check(draft, home, change)?;
    record(draft, home, change, (0, None));
    Ok(())
}

/// See [`proto::import::ListImported`].
pub fn list_imported(
    state: &dyn Read,
    home: NamespaceId,
    selection: &NoteSelection,
) -> Result<Vec<ImportedItem>> {
    client_read(|| {
        let (root, mut found) = (namespace_row(state, home)?.root, Vec::new());
        match selection {
            NoteSelection::Entries(keys) | NoteSelection::Keys(keys) => {
                if keys.len() > BATCH_OP_COUNT_MAX {
                    return refuse(Error::invalid(format!("ask for {BATCH_OP_COUNT_MAX} items at most")));
                }
                for key in keys {
                    found.extend(load::<ImportNote>(state, &key_of(home, *key))?.map(|note| (*key, note)));
                }
            }
            NoteSelection::Range(first, end) if first < end => {
                let (first, end) = (key_of(home, *first), key_of(home, *end));
                scan_page(state, (&first, &end, Order::Forward), BATCH_OP_COUNT_MAX, |key, value| {
                    let key = ImportKey(*key.last_chunk().ok_or_else(bad_key::<ImportNote>)?);
                    found.push((key, decode(value)?));
                    Ok(())
                })?;
            }
            NoteSelection::Range(..) => {}
        }
        let item = |(key, note): (ImportKey, ImportNote)| -> Result<ImportedItem, Failure> {
            let is_wanted =
                matches!(selection, NoteSelection::Entries(_)) && InodeId(note.id).slot() == home.slot();
            let here = if is_wanted { whereabouts(state, (home, root), InodeId(note.id))? } else { None };
            Ok(ImportedItem { key, note, here })
        };
        found.into_iter().map(item).collect()
    })
}

fn whereabouts(
    state: &dyn Read,
    (home, top): (NamespaceId, InodeId),
    item: InodeId,
) -> Result<Option<Whereabouts>, Halt> {
    let shared: Option<RootRow> = load(state, &of_root(item))?;
    let inode = shared.as_ref().and_then(|row| row.mount).unwrap_or(item);
    let Some((root, names)) = position(state, inode)? else { return Ok(None) };
    let namespace = match root == top {
        true => Some(home),
        false if enclosing(state, root)?.last().is_some_and(|(outer, _)| *outer == home) => {
            load::<RootRow>(state, &of_root(root))?.map(|row| row.namespace)
        }
        false => None,
    };
    let place = load::<InodeRow>(state, &key::of_inode(inode))?.zip(Path::try_from(names).ok());
    let Some((namespace, (InodeRow { parent, name, .. }, path))) = namespace.zip(place) else {
        return Ok(None);
    };
    let Some(row) = load::<DirentRow>(state, &key::of_dirent(parent, &name))? else { return Ok(None) };
    let is_folder = shared.is_some() || row.kind == Kind::Dir;
    Ok(Some(Whereabouts {
        namespace,
        path,
        inode,
        folder: if parent == top { InodeId(0) } else { parent },
        shared: shared.map(|row| row.namespace),
        version: row.version,
        content_root: row.content_root,
        is_empty: !is_folder || below(state, item)?.contents.entries == 0,
    }))
}
