//! What items leave behind when they go. A forwarding address holds only ids, gives no access, and outlasts the trash.

use kv::Read;
use types::{Error, ErrorKind, InodeId, Millis, NamespaceId, Path, Result};

use super::read::{client_read, namespace_row, root_above, stat};
use super::sharing::key::of_root;
use super::sharing::row::{ForwardRow, RootRow};
use super::sharing::trashed;
use super::table::Table;
use super::{key, withdrawn};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::FOLDER_COPY_COUNT_MAX;
use crate::row::load;

fn key_of(item: InodeId) -> Vec<u8> {
    key::inode(item, Table::Forward, &[])
}

/// Leaves out the items that are not in the namespace, since only that was authorized.
pub fn add(draft: &mut Draft<'_>, id: NamespaceId, pairs: Vec<(InodeId, InodeId)>) -> Result<(), Failure> {
    let root = namespace_row(draft, id)?.root;
    for (item, copy) in pairs {
        if item.slot() == id.slot() && root_above(draft, item)? == Some(root) {
            // Each copy of a shared folder has its members, so none may be forgotten.
            let ForwardRow(mut copies) =
                load(draft, &key_of(item))?.filter(|_| item == root).unwrap_or_default();
            copies.retain(|known| *known != copy);
            if copies.len() >= FOLDER_COPY_COUNT_MAX {
                draft.clear();
                return refuse(Error::invalid(format!(
                    "this shared folder has been moved to other owners {FOLDER_COPY_COUNT_MAX} times: copy it instead"
                )));
            }
            copies.push(copy);
            draft.put(key_of(item), &ForwardRow(copies));
        }
    }
    Ok(())
}

/// An item's latest copy, unless the item itself is still there or back from the trash.
pub fn forward_of(state: &dyn Read, item: InodeId) -> Result<Option<InodeId>> {
    client_read(|| match load(state, &key_of(item))? {
        Some(ForwardRow(mut copies)) if !is_live(state, item)? => Ok(copies.pop()),
        _ => Ok(None),
    })
}

/// The copy of a shared folder in the trash that has gone to another owner.
pub fn forward_of_folder(state: &dyn Read, id: NamespaceId) -> Result<Option<InodeId>> {
    forward_of(state, client_read(|| namespace_row(state, id))?.root)
}

/// The shared folder with this root, and the root's copies.
pub fn trace_folder(state: &dyn Read, root: InodeId) -> Result<(Option<NamespaceId>, Vec<InodeId>)> {
    client_read(|| {
        let folder = load::<RootRow>(state, &of_root(root))?.map(|row| row.namespace);
        Ok((folder, load::<ForwardRow>(state, &key_of(root))?.unwrap_or_default().0))
    })
}

/// Whether a path is in a place that a restore has cleared or a closed folder has left, and that is still empty.
pub fn is_vacated(state: &dyn Read, id: NamespaceId, path: &Path, now: Millis) -> Result<bool> {
    let marks = client_read(|| Ok(withdrawn::Marks::of(state, id, namespace_row(state, id)?.root)?))?;
    for at in std::iter::successors(Some(path.clone()), |at| Some(at.split_last()?.0)) {
        if client_read(|| Ok(marks.has_place(state, &at, now)? || marks.has_name(state, &at, now)?))?
            && stat(state, id, &at).is_err_and(|e| e.kind() == ErrorKind::NotFound)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_live(state: &dyn Read, item: InodeId) -> Result<bool, Halt> {
    let Some(root) = root_above(state, item)? else { return Ok(false) };
    match load(state, &of_root(root))? {
        Some(RootRow { namespace, .. }) => Ok(trashed::row_of(state, namespace)?.is_none()),
        None => Ok(true),
    }
}
