//! Shared folders in the trash. Their members and links have no access, and their bytes count against no quota.

use kv::{Order, Read};
use proto::namespace::Kind;
use types::{Error, NamespaceId, Result, Seq};

use super::key::{of_root, of_trashed, of_trashed_by, trashed_by, trashed_of};
use super::row::{RootRow, TrashedRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key::{of_inode, of_namespace, removed_before};
use crate::namespace::new::next_inode;
use crate::namespace::read::{below, client_read};
use crate::namespace::row::{Below, InodeRow, NamespaceRow, Pointer, bad_key};
use crate::row::{first_key, load, scan_page};

/// Where a shared folder is in the trash; `None` if it is not.
pub fn trashed(state: &dyn Read, id: NamespaceId) -> Result<Option<TrashedRow>> {
    client_read(|| Ok(row_of(state, id)?))
}

pub fn row_of(state: &dyn Read, id: NamespaceId) -> Result<Option<TrashedRow>, Halt> {
    load(state, &of_trashed(id))
}

/// Refuses to change a shared folder in the trash.
pub fn must_be_live(state: &dyn Read, id: NamespaceId) -> Result<(), Failure> {
    match row_of(state, id)? {
        Some(_) => refuse(Error::not_found("this shared folder is in the trash: restore it first")),
        None => Ok(()),
    }
}

/// The bytes of a namespace that count against its owner's quota.
pub fn counted_bytes(state: &dyn Read, id: NamespaceId, row: &NamespaceRow) -> Result<u64, Halt> {
    Ok(if row_of(state, id)?.is_some() { 0 } else { below(state, row.root)?.contents.totals.bytes })
}

/// The shared folders in a namespace's trash, or in one entry of it.
pub fn held_by(
    state: &dyn Read,
    holder: NamespaceId,
    removed: Option<Seq>,
) -> Result<Vec<(NamespaceId, NamespaceRow, TrashedRow)>, Halt> {
    let (start, end) = trashed_by(holder, removed);
    let mut ids = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
        ids.push(trashed_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    let mut found = Vec::new();
    for id in ids {
        let row = load::<NamespaceRow>(state, &of_namespace(id))?.filter(|row| row.deleted.is_none());
        found.extend(row.zip(row_of(state, id)?).map(|(row, trashed)| (id, row, trashed)));
    }
    Ok(found)
}

pub fn mark(draft: &mut Draft<'_>, id: NamespaceId, row: &TrashedRow) {
    draft.put(of_trashed(id), row);
    draft.put(of_trashed_by(row.holder, row.removed, id), &Pointer);
}

pub fn unmark(draft: &mut Draft<'_>, id: NamespaceId, row: &TrashedRow) {
    draft.delete(of_trashed(id));
    draft.delete(of_trashed_by(row.holder, row.removed, id));
}

/// Gives a purged shared folder an empty root; the caller erases the old one. What was deleted from the folder earlier
/// stays in its trash, as it would for any folder.
pub fn purge(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    row: NamespaceRow,
    trashed: TrashedRow,
) -> Result<(), Halt> {
    let root = next_inode(draft, id.slot())?;
    let empty =
        InodeRow { parent: root, name: String::new(), kind: Kind::Dir, below: Some(Below::default()) };
    draft.put(of_inode(root), &empty);
    draft.delete(of_root(row.root));
    draft.put(of_root(root), &RootRow::of(id));
    draft.put(of_namespace(id), &NamespaceRow { root, ..row });
    mark(draft, id, &TrashedRow { is_purged: true, ..trashed });
    Ok(())
}

/// Whether nothing of a shared folder in the trash can be restored any more.
pub fn is_spent(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    let Some(row) = row_of(state, id)? else { return Ok(false) };
    let is_empty =
        |(start, end): (Vec<u8>, Vec<u8>)| Ok::<_, Halt>(first_key(state, &start, &end)?.is_none());
    Ok(load::<NamespaceRow>(state, &of_namespace(row.holder))?.is_none()
        || (row.is_purged && is_empty(removed_before(id, None))? && is_empty(trashed_by(id, None))?))
}
