//! Recognises what is left of a shared folder that has gone, or of what a restore has moved out of one, so that unsent
//! files get no other readers (I-SYNC).

use std::collections::BTreeSet;

use proto::namespace::Entry;
use types::{ChunkId, NamespaceId, Path};

use super::Overlay;
use crate::inode::Ino;

const MARK: &[u8; 24] = b"departed shared folder: ";

/// What the cluster no longer has is based on no content, so its base names the shared folder that it was, or was in.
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

    /// The entries of a volume that have or hold unsent changes, and their paths in the cluster.
    pub fn changed_places(&self, volume: Ino) -> (Vec<Ino>, Vec<Path>) {
        let changed = BTreeSet::from_iter(self.pending.iter().flat_map(|ino| self.ancestors(*ino)));
        let place =
            |ino| Some((ino, self.path(&self.remote(ino).filter(|remote| remote.volume == volume)?.at)?));
        changed.into_iter().filter_map(place).unzip()
    }

    /// Records that an entry was moved out of a shared folder, whatever it is called here.
    pub fn withdraw(&mut self, ino: Ino, folder: NamespaceId) {
        if self.remote(ino).is_some() {
            self.remove(ino);
        }
        if self.get(ino).is_some() && !self.has_departed(ino) {
            self.edit(ino, |inode| inode.binding.base = Some(base_of(folder)));
        }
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
        let inode = self.get(ino).filter(|inode| inode.remote().is_none())?;
        inode.binding.base.filter(|base| base.0.starts_with(MARK))
    }
}
