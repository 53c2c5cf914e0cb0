//! Row keys for shared folders.

use types::{InodeId, Login, NamespaceId, Seq, Slot};

use crate::namespace::key::{inode, namespace, rows_of, split, start_of};
use crate::namespace::table::Table;

/// Key of a [`RootRow`](super::row::RootRow), by the root directory.
pub fn of_root(root: InodeId) -> Vec<u8> {
    inode(root, Table::Root, &[])
}

/// Index key for a mount of `target` in a namespace.
pub fn of_mount(id: NamespaceId, target: NamespaceId, mount: InodeId) -> Vec<u8> {
    namespace(id, Table::Mount, &[&target.0.to_be_bytes(), &mount.0.to_be_bytes()])
}

/// Index key range for a namespace's mounts.
pub fn mounts(id: NamespaceId) -> (Vec<u8>, Vec<u8>) {
    rows_of(id, Table::Mount)
}

/// Decodes an index key into the mounted namespace and the mount's inode.
pub fn mount_of(key: &[u8]) -> Option<(NamespaceId, InodeId)> {
    let number = |bytes: &[u8]| bytes.try_into().ok().map(u64::from_be_bytes);
    let (_, _, rest) = split(key)?;
    let (target, mount) = rest.get(6..)?.split_at_checked(8)?;
    Some((NamespaceId(number(target)?), InodeId(number(mount)?)))
}

/// Key of a [`TrashedRow`](super::row::TrashedRow).
pub fn of_trashed(id: NamespaceId) -> Vec<u8> {
    namespace(id, Table::Trashed, &[])
}

/// Index key for a shared folder that went to the trash of `holder` with the entry removed at a position.
pub fn of_trashed_by(holder: NamespaceId, removed: Seq, id: NamespaceId) -> Vec<u8> {
    namespace(holder, Table::TrashedBy, &[&removed.0.to_be_bytes(), &id.0.to_be_bytes()])
}

/// Index key range for the shared folders in a namespace's trash, or in one entry of it.
pub fn trashed_by(holder: NamespaceId, removed: Option<Seq>) -> (Vec<u8>, Vec<u8>) {
    let removed = removed.map(|seq| seq.0.to_be_bytes());
    let start = namespace(holder, Table::TrashedBy, &[removed.as_ref().map_or(&[], |seq| &seq[..])]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// The shared folder in such an index key.
pub fn trashed_of(key: &[u8]) -> Option<NamespaceId> {
    key.last_chunk().map(|bytes| NamespaceId(u64::from_be_bytes(*bytes)))
}

/// Key of a [`PastRow`](super::row::PastRow).
pub fn of_past(id: InodeId) -> Vec<u8> {
    inode(id, Table::Past, &[])
}

/// Key of a slot's [`ClockRow`](super::row::ClockRow).
pub fn of_clock(slot: Slot) -> Vec<u8> {
    start_of(slot, Table::Clock)
}

/// Key of a [`TeamRow`](super::row::TeamRow).
pub fn of_team(id: NamespaceId) -> Vec<u8> {
    namespace(id, Table::Team, &[])
}

/// Key of a [`TieRow`](super::row::TieRow), by the file or the shared folder's root.
pub fn of_tie(item: InodeId, login: &Login) -> Vec<u8> {
    inode(item, Table::Tie, &[login.as_str().as_bytes()])
}
