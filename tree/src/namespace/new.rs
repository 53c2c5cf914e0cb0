//! Allocates ids and creates empty namespaces.

use proto::namespace::Kind;
use types::{InodeId, NamespaceId, Slot, TenantId};

use super::key;
use super::people::access::add_reach;
use super::row::{Below, InodeRow, NamespaceRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::row::load;

/// Assigns the next inode id of a slot.
pub fn next_inode(state: &mut Draft<'_>, slot: Slot) -> Result<InodeId, Halt> {
    Ok(InodeId::new(slot, next(state, key::of_inode_count(slot))?))
}

/// Assigns the next namespace id of a slot.
pub fn next_namespace(state: &mut Draft<'_>, slot: Slot) -> Result<NamespaceId, Halt> {
    Ok(NamespaceId::new(slot, next(state, key::of_namespace_count(slot))?))
}

fn next(state: &mut Draft<'_>, key: Vec<u8>) -> Result<u64, Halt> {
    let count: u64 = load(state, &key)?.unwrap_or(0) + 1;
    state.put(key, &count);
    Ok(count)
}

/// Creates an empty namespace without registering its name.
pub fn add_namespace(
    draft: &mut Draft<'_>,
    slot: Slot,
    name: String,
    owner: String,
    tenant: TenantId,
) -> Result<NamespaceId, Halt> {
    let (root, id) = (next_inode(draft, slot)?, next_namespace(draft, slot)?);
    let inode =
        InodeRow { parent: root, name: String::new(), kind: Kind::Dir, below: Some(Below::default()) };
    add_reach(draft, &owner, id);
    draft.put(key::of_inode(root), &inode);
    draft.put(key::of_namespace(id), &NamespaceRow::new(root, name, owner, tenant, draft.at.time));
    Ok(id)
}
