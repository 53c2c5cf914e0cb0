//! Manifests: the list of chunks that make up a file version.
//!
//! Owns: the content forms (inline plaintext or ciphertext, a short list, a tree of nodes in the block
//! store), the tree node format (docs/internals/formats/manifest-node.md) and the content hash.
//! Knows nothing of: names, versions, chunk and node storage.

mod content;
mod node;
mod tree;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::limits::{CHUNK_SIZE_MAX, FILE_SIZE_MAX, INLINE_SIZE_MAX, MANIFEST_INLINE_COUNT_MAX};
use types::{ChunkId, Error, Result};

pub use content::{ChunkRef, Content, SealedContent};
pub use node::{Entry, ManifestNode, TREE_HEIGHT_MAX, node_id, parse_node};
pub use tree::TreeBuilder;

use crate::chunk_id;
use crate::compress::{Stored, compress, decompress};
use crate::sealed::{SealKey, open, seal};
use crate::split::SplitRule;

/// Shorter inline content would save a few bytes at best, and the attempt costs more than encrypting it.
const COMPRESS_SIZE_MIN: usize = 256;

/// Describes a version's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// File size in bytes.
    pub size: u64,
    /// The id of the [`SplitRule`] used. The next version must use the same rule, or the two would share no
    /// chunks.
    pub rule: u8,
    /// The bytes, or where they are.
    pub content: Content,
}

impl Manifest {
    /// The manifest of a file that is small enough to need no chunk.
    pub fn inline(bytes: Bytes) -> Self {
        let size = bytes.len() as u64;
        Self { size, rule: SplitRule::for_size(size).id, content: Content::Inline(bytes) }
    }

    /// Encrypts inline content with `key`. Other forms are unchanged.
    #[must_use]
    pub fn sealed(mut self, key: &SealKey) -> Self {
        if let Content::Inline(bytes) = &self.content {
            let root = chunk_id(bytes);
            let stored = match bytes.len() < COMPRESS_SIZE_MIN {
                true => Stored { bytes: bytes.clone(), compressed: false },
                false => compress(bytes),
            };
            let bytes = seal(key, &root, &stored);
            let form = SealedContent { key: key.id, compressed: stored.compressed, bytes };
            self.content = Content::Sealed { root, form };
        }
        self
    }

    /// Inverse of [`Manifest::sealed`]; `Corrupt` if decryption fails.
    pub fn opened(mut self, key: &SealKey) -> Result<Self> {
        if let Content::Sealed { root, form } = &self.content {
            let payload = open(key, root, &form.bytes)?;
            let plain = if form.compressed { decompress(&payload, self.size as usize)? } else { payload };
            self.content = Content::Inline(plain);
        }
        Ok(self)
    }

    /// Checks a manifest from a client: limits hold and sizes add up, else `Invalid`. A tree's nodes are not read.
    pub fn check(&self) -> Result<()> {
        let invalid = |what: String| Err(Error::invalid(format!("manifest: {what}")));
        SplitRule::by_id(self.rule)?;
        if self.size > FILE_SIZE_MAX {
            return invalid(format!("{} bytes are over the limit of {FILE_SIZE_MAX}", self.size));
        }
        match &self.content {
            Content::Inline(bytes) if bytes.len() > INLINE_SIZE_MAX => {
                invalid(format!("{} inline bytes are over the limit of {INLINE_SIZE_MAX}", bytes.len()))
            }
            Content::Inline(bytes) if bytes.len() as u64 != self.size => {
                invalid(format!("{} inline bytes for a file of {}", bytes.len(), self.size))
            }
            Content::Inline(_) => Ok(()),
            Content::Sealed { .. } => invalid("the content is sealed: send it unencrypted".to_owned()),
            Content::Chunks(chunks) if chunks.len() > MANIFEST_INLINE_COUNT_MAX => invalid(format!(
                "{} chunks in the list, {MANIFEST_INLINE_COUNT_MAX} allowed; build a tree",
                chunks.len()
            )),
            Content::Chunks(chunks) => match check_chunks(chunks) {
                Some(size) if size == self.size => Ok(()),
                Some(size) => invalid(format!("chunks hold {size} bytes, the file {}", self.size)),
                None => invalid(format!("a chunk is empty or larger than {CHUNK_SIZE_MAX} bytes")),
            },
            Content::Tree { height, count, .. } => {
                let fits = u64::from(*height) >= 1
                    && *height <= TREE_HEIGHT_MAX
                    && *count > MANIFEST_INLINE_COUNT_MAX as u64
                    && (*count..=count.saturating_mul(CHUNK_SIZE_MAX as u64)).contains(&self.size);
                if fits {
                    Ok(())
                } else {
                    invalid(format!("a tree of {count} chunks and height {height} is impossible"))
                }
            }
        }
    }
}

/// Total size of the chunks; `None` when one has an impossible size.
fn check_chunks(chunks: &[ChunkRef]) -> Option<u64> {
    let possible = |chunk: &ChunkRef| (1..=CHUNK_SIZE_MAX as u64).contains(&u64::from(chunk.size));
    chunks.iter().all(possible).then(|| chunks.iter().map(|chunk| u64::from(chunk.size)).sum())
}

/// Identifies a file's content: equal for equal bytes chunked by the same rule. For up to one chunk it is the
/// BLAKE3 of the bytes, inline or not.
pub fn content_root(manifest: &Manifest) -> ChunkId {
    match &manifest.content {
        Content::Inline(bytes) => chunk_id(bytes),
        Content::Chunks(chunks) => match &chunks[..] {
            [] => chunk_id(b""),
            [only] => only.id,
            chunks => list_root(chunks),
        },
        Content::Tree { root, .. } | Content::Sealed { root, .. } => *root,
    }
}

/// The [`content_root`] of a file with these chunks.
pub fn root_of_chunks(chunks: &[ChunkRef]) -> ChunkId {
    let content = if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
        Content::Chunks(chunks.to_vec())
    } else {
        let mut builder = TreeBuilder::new();
        chunks.iter().for_each(|chunk| builder.push(*chunk));
        builder.finish()
    };
    let size = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
    content_root(&Manifest { size, rule: SplitRule::for_size(size).id, content })
}

/// Hashes a chunk list with domain separation, so that no list can be crafted to look like a chunk.
fn list_root(chunks: &[ChunkRef]) -> ChunkId {
    let mut hasher = blake3::Hasher::new_derive_key("cloudsync 1 content root of a list of chunks");
    for chunk in chunks {
        hasher.update(&chunk.id.0).update(&chunk.size.to_le_bytes());
    }
    ChunkId(*hasher.finalize().as_bytes())
}

#[cfg(test)]
mod tests;
