//! Row keys for shared folders.

use types::{InodeId, NamespaceId};

use crate::namespace::key::{inode, namespace, rows_of, split, table};

/// Key of a [`RootRow`](super::row::RootRow), by the root directory.
pub fn of_root(root: InodeId) -> Vec<u8> {
    inode(root, table::ROOT, &[])
}

/// Index key for a mount of `target` in a namespace.
pub fn of_mount(id: NamespaceId, target: NamespaceId, mount: InodeId) -> Vec<u8> {
    namespace(id, table::MOUNT, &[&target.0.to_be_bytes(), &mount.0.to_be_bytes()])
}

/// Index key range for a namespace's mounts.
pub fn mounts(id: NamespaceId) -> (Vec<u8>, Vec<u8>) {
    rows_of(id, table::MOUNT)
}

/// Decodes an index key into the mounted namespace and the mount's inode.
pub fn mount_of(key: &[u8]) -> Option<(NamespaceId, InodeId)> {
    let number = |bytes: &[u8]| bytes.try_into().ok().map(u64::from_be_bytes);
    let (_, _, rest) = split(key)?;
    let (target, mount) = rest.get(6..)?.split_at_checked(8)?;
    Some((NamespaceId(number(target)?), InodeId(number(mount)?)))
}
