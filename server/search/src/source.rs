//! A file whose text or thumbnail is derived, and the ids under which the results are kept. Pure.

use proto::namespace::{Entry, Kind};
use types::{ChunkId, InodeId, NamespaceId, TenantId, VersionId};

/// Raise it when decoders or the splitting of words improve. Files that an earlier one has indexed are then read again.
pub const REVISION: u64 = 4;

/// One version of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceFile {
    pub tenant: TenantId,
    pub namespace: NamespaceId,
    pub inode: InodeId,
    pub version: VersionId,
    pub name: String,
    pub size: u64,
    pub content_root: ChunkId,
}

/// Identifies content within a tenant, and how it is read. Copies in any namespace share it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ContentId(pub [u8; 16]);

/// Names what is derived from one file's content. If copies shared it, a quick answer would tell that somebody else
/// has the content. It begins with [`ContentId::short`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CacheKey(pub u64, pub u64);

impl ContentId {
    pub fn new(tenant: TenantId, name: &str, content_root: &ChunkId) -> Self {
        // The extension chooses the decoder.
        let extension = name.rsplit('.').next().unwrap_or_default().to_lowercase();
        let hash =
            blake3::hash(&[&tenant.0.to_le_bytes()[..], &content_root.0, extension.as_bytes()].concat());
        Self(hash.as_bytes()[..16].try_into().expect("16 of 32 bytes"))
    }

    /// A prefix that is enough to tell whether a cached file is still needed.
    pub fn short(self) -> u64 {
        u64::from_be_bytes(self.0[..8].try_into().expect("8 of 16 bytes"))
    }

    /// Joins a namespace's names to their text. Never 0, which stands for no content.
    pub fn within(self, namespace: NamespaceId) -> u64 {
        let hash = blake3::hash(&[&self.0[..], &namespace.0.to_le_bytes()].concat());
        u64::from_le_bytes(hash.as_bytes()[..8].try_into().expect("8 of 32 bytes")) | 1
    }
}

/// Whether anything is derived from this entry's content.
pub fn is_derivable(entry: &Entry) -> bool {
    let name = &entry.name;
    entry.kind == Kind::File && entry.size > 0 && (extract::has_text(name) || extract::has_thumbnail(name))
}

impl SourceFile {
    pub fn new(tenant: TenantId, namespace: NamespaceId, entry: Entry) -> Self {
        let Entry { inode, version, name, size, content_root, .. } = entry;
        Self { tenant, namespace, inode, version, name, size, content_root }
    }

    pub fn content(&self) -> ContentId {
        ContentId::new(self.tenant, &self.name, &self.content_root)
    }

    /// A file keeps it when it is renamed, moved or shared.
    pub fn cache_key(&self) -> CacheKey {
        let content = self.content();
        let hash = blake3::hash(&[&b"file"[..], &content.0, &self.inode.0.to_le_bytes()].concat());
        CacheKey(content.short(), u64::from_be_bytes(*hash.as_bytes().first_chunk().expect("8 of 32 bytes")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_keeps_its_cache_when_it_is_shared_but_a_copy_has_its_own() {
        let file = |namespace, inode, name| {
            SourceFile::new(
                TenantId::FIRST,
                NamespaceId(namespace),
                Entry::new(name, InodeId(inode), Kind::File),
            )
        };
        let (own, shared, copy) = (file(1, 7, "a.jpg"), file(2, 7, "b.JPG"), file(1, 8, "a.jpg"));
        assert_eq!(own.cache_key(), shared.cache_key());
        assert_ne!(own.cache_key(), copy.cache_key());
        assert_eq!(copy.cache_key().0, own.content().short(), "a sweep keeps both");
    }
}
