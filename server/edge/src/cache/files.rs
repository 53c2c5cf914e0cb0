//! The names and contents of cache files (docs/internals/formats/edge.md).

use bytes::Bytes;
use cache::FileName;
use chunk::compress::Stored;
use chunk::sealed::{self, SealKey};
use types::{ChunkKey, Error, KeyId, Result, TenantId};

/// A one-way hash of a chunk's id and scope, from which its encryption key cannot be derived.
pub fn name_of(chunk: &ChunkKey) -> FileName {
    blake3::derive_key("cloudsync 1 name of a cached chunk", &chunk.to_bytes())
}

fn key_of(chunk: &ChunkKey) -> SealKey {
    let secret = blake3::derive_key("cloudsync 1 key of a cached chunk", &chunk.to_bytes());
    SealKey { tenant: TenantId(0), id: KeyId(1), secret }
}

/// Encrypts a chunk into the content of its cache file.
pub fn encrypt(chunk: &ChunkKey, bytes: Bytes) -> Bytes {
    sealed::seal(&key_of(chunk), &chunk.id, &Stored { bytes, compressed: false })
}

/// Returns only bytes that hash to the id (I-READ).
pub fn decrypt(chunk: &ChunkKey, content: &[u8]) -> Result<Bytes> {
    let bytes = sealed::open(&key_of(chunk), &chunk.id, content)?;
    if chunk::chunk_id(&bytes) == chunk.id {
        Ok(bytes)
    } else {
        Err(Error::corrupt("it holds another chunk"))
    }
}
