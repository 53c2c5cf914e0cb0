//! Allocates ids and creates empty namespaces.

use kv::Read;
use proto::namespace::Kind;
use types::{InodeId, NamespaceId, Slot, TenantId, VersionId};

use super::key;
use super::people::access::add_reach;
use super::row::{Below, InodeRow, NamespaceRow};
use super::table::Table;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::RESTORE_IDS_PER_STEP;
use crate::row::load;

/// Assigns the next inode id of a slot.
pub fn next_inode(state: &mut Draft<'_>, slot: Slot) -> Result<InodeId, Halt> {
    Ok(InodeId::new(slot, next(state, key::of_inode_count(slot))?))
}

/// Assigns the next namespace id of a slot.
pub fn next_namespace(state: &mut Draft<'_>, slot: Slot) -> Result<NamespaceId, Halt> {
    Ok(NamespaceId::new(slot, next(state, key::of_namespace_count(slot))?))
}

/// Above the ids that come from journal positions.
pub const UNJOURNALED_UPLOAD_ID_MIN: u64 = 1 << 52;

/// Assigns the id of an upload into a namespace of files.
pub fn next_upload(state: &mut Draft<'_>, slot: Slot) -> Result<VersionId, Halt> {
    Ok(VersionId(UNJOURNALED_UPLOAD_ID_MIN + next(state, key::start_of(slot, Table::UploadCount))?))
}

/// Advances an id counter.
pub(super) fn next(state: &mut Draft<'_>, key: Vec<u8>) -> Result<u64, Halt> {
    let count = load(state, &key)?.unwrap_or(0).max(id_floor(state)?) + 1;
    state.put(key, &count);
    Ok(count)
}

/// The id of the version that follows `old` in a file.
pub fn next_version(state: &dyn Read, file: InodeId, old: VersionId) -> Result<VersionId, Halt> {
    let floor = id_floor(state)?;
    // People read these numbers, so they jump less far, and only in files that are older than the restore.
    let is_older = file <= InodeId::new(file.slot(), floor);
    Ok(old.max(VersionId(if is_older { floor / RESTORE_IDS_PER_STEP } else { 0 })).next())
}

/// The number above which ids are assigned; 0 unless the cluster was restored from a backup.
pub fn id_floor(state: &dyn Read) -> Result<u64, Halt> {
    Ok(load(state, &key::of_id_floor())?.unwrap_or(0))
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
