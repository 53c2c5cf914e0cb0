//! Where items went that were moved to another owner. A row holds only ids, gives no access, and outlasts the trash.

use kv::Read;
use types::{InodeId, NamespaceId, Result};

use super::key;
use super::read::{client_read, namespace_row, root_above};
use super::sharing::key::of_root;
use super::sharing::row::{ForwardRow, RootRow};
use super::sharing::trashed;
use super::table::Table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::row::load;

fn key_of(item: InodeId) -> Vec<u8> {
    key::inode(item, Table::Forward, &[])
}

/// Leaves out the items that are not in the namespace, since only that was authorized.
pub fn add(draft: &mut Draft<'_>, id: NamespaceId, pairs: Vec<(InodeId, InodeId)>) -> Result<(), Failure> {
    let root = namespace_row(draft, id)?.root;
    for (item, copy) in pairs {
        if item.slot() == id.slot() && root_above(draft, item)? == Some(root) {
            draft.put(key_of(item), &ForwardRow(copy));
        }
    }
    Ok(())
}

/// An item's copy, unless the item itself is still there or back from the trash.
pub fn forward_of(state: &dyn Read, item: InodeId) -> Result<Option<InodeId>> {
    client_read(|| match load(state, &key_of(item))? {
        Some(ForwardRow(copy)) if !is_live(state, item)? => Ok(Some(copy)),
        _ => Ok(None),
    })
}

/// Whether a shared folder in the trash has gone to another owner.
pub fn has_moved(state: &dyn Read, id: NamespaceId) -> Result<bool> {
    Ok(forward_of(state, client_read(|| namespace_row(state, id))?.root)?.is_some())
}

fn is_live(state: &dyn Read, item: InodeId) -> Result<bool, Halt> {
    let Some(root) = root_above(state, item)? else { return Ok(false) };
    match load(state, &of_root(root))? {
        Some(RootRow { namespace, .. }) => Ok(trashed::row_of(state, namespace)?.is_none()),
        None => Ok(true),
    }
}
