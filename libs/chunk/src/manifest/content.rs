//! The forms of file content.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkId, KeyId};

/// One chunk of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ChunkRef {
    /// BLAKE3-256 of its plaintext.
    pub id: ChunkId,
    /// Plaintext size in bytes.
    pub size: u32,
}

/// The bytes of a file, or where they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Content {
    /// The bytes themselves, at most `INLINE_SIZE_MAX`.
    Inline(Bytes),
    /// The chunks in order, at most `MANIFEST_INLINE_COUNT_MAX`.
    Chunks(Vec<ChunkRef>),
    /// For larger files: a tree whose nodes are stored as chunks.
    Tree {
        /// Chunk that holds the root node.
        root: ChunkId,
        /// Number of node levels; the root of a tree of height 1 is a leaf.
        height: u8,
        /// Number of chunks in the file.
        count: u64,
    },
    /// Encrypted inline content. Metaservers convert to and from [`Content::Inline`].
    Sealed {
        /// BLAKE3-256 of the plaintext.
        root: ChunkId,
        /// The ciphertext. The same plaintext can have many forms.
        form: SealedContent,
    },
}

/// File content, compressed if worthwhile, and encrypted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedContent {
    /// The encryption key.
    pub key: KeyId,
    /// The plaintext is a zstd frame.
    pub compressed: bool,
    /// The encrypted payload.
    pub bytes: Bytes,
}
