//! Recognises what is left of a shared folder that has gone, so that its unsent files get no other readers (I-SYNC).

use proto::namespace::Entry;
use types::{ChunkId, NamespaceId};

use super::Overlay;
use crate::inode::{Ino, InodeBody};

const MARK: &[u8; 24] = b"departed shared folder: ";

/// A directory has no content to be based on, so its base names the shared folder that it was.
pub(super) fn base_of(namespace: NamespaceId) -> ChunkId {
    let mut bytes = [0; 32];
    bytes[..MARK.len()].copy_from_slice(MARK);
    bytes[MARK.len()..].copy_from_slice(&namespace.0.to_be_bytes());
    ChunkId(bytes)
}

impl Overlay {
    pub fn has_departed(&self, ino: Ino) -> bool {
        self.former_share(ino).is_some()
    }

    /// Takes back a change that was planned but not sent.
    pub fn withhold(&mut self, ino: Ino) {
        if self.get(ino).is_some() {
            self.edit(ino, |inode| inode.binding.sent = None);
            self.settle(ino);
        }
    }

    /// Whether a local entry and a new one of the cluster are the same shared folder, or neither is one.
    pub(super) fn has_same_readers(&self, ino: Ino, entry: &Entry) -> bool {
        self.former_share(ino) == entry.mount().map(base_of)
    }

    fn former_share(&self, ino: Ino) -> Option<ChunkId> {
        let dir = self.get(ino).filter(|inode| inode.body == InodeBody::Dir && inode.remote().is_none())?;
        dir.binding.base.filter(|base| base.0.starts_with(MARK))
    }
}
