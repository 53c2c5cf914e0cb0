//! Encryption at rest: payloads are split into independently decryptable frames (docs/internals/formats/sealed.md).
//!
//! Owns: a payload's header, key and nonces, and rejecting anything that fails authentication.
//! Knows nothing of: key storage, tenants' keys, permissions.
//!
//! Encryption is deterministic, so a retried write produces identical bytes. That is safe only because each
//! payload's key is derived from its content: no key ever encrypts two payloads.

mod frames;
mod header;
mod key;
mod secret;
#[cfg(test)]
mod tests;

use std::ops::Range;

use bytes::Bytes;
use types::limits::SEALED_HEADER_SIZE;
use types::{ChunkId, KeyId, Result, TenantId};

use crate::compress::Stored;
use frames::{Frames, Span};
use header::{Header, NO_SALT};
pub use key::SealKey;
pub use secret::{open_secret, seal_secret, sealed_by};

/// Encrypts a chunk's payload. The chunk id must be the hash of its plaintext.
pub fn seal(key: &SealKey, id: &ChunkId, stored: &Stored) -> Bytes {
    let salt = if stored.compressed { key.salt(&stored.bytes) } else { NO_SALT };
    let header = Header { tenant: key.tenant, key: key.id, salt };
    Frames::new(key, id, header).seal(&stored.bytes)
}

/// The tenant and key in a payload's header; `Corrupt` if it is malformed.
pub fn sealed_with(sealed: &[u8]) -> Result<(TenantId, KeyId)> {
    let (header, _) = Header::split(sealed)?;
    Ok((header.tenant, header.key))
}

/// Decrypts a payload. Returns `Corrupt` and no data unless every byte authenticates for this key and chunk.
pub fn open(key: &SealKey, id: &ChunkId, sealed: &[u8]) -> Result<Bytes> {
    open_parts(key, id, &[sealed], 0..usize::MAX)
}

/// Like [`open`], for the payload in `bytes` from `start` on, which becomes its plaintext. After an error, that part is
/// garbage.
pub fn open_in_place(key: &SealKey, id: &ChunkId, bytes: &mut Vec<u8>, start: usize) -> Result<()> {
    Frames::of(key, id, &bytes[start..])?.open_in_place(bytes, start)
}

/// Decrypts a range, clamped to the payload, touching only the frames needed. The payload is in consecutive parts, such
/// as its data shards. The first holds the header.
pub fn open_parts(
    key: &SealKey,
    id: &ChunkId,
    parts: &[impl AsRef<[u8]>],
    range: Range<usize>,
) -> Result<Bytes> {
    Frames::of(key, id, parts.first().map_or(&[], AsRef::as_ref))?.open(parts, range)
}

/// A range read that fetches only the frames covering the range.
#[derive(Debug)]
pub struct Excerpt {
    /// The chunk's size in bytes.
    size: usize,
    range: Range<usize>,
}

impl Excerpt {
    /// Bytes `offset..offset + count` of a chunk of `size` bytes, clamped to its end.
    pub fn new(size: usize, offset: usize, count: usize) -> Self {
        Self { size, range: offset..offset.saturating_add(count) }
    }

    /// The ciphertext range to read, for an uncompressed payload.
    pub fn sealed_range(&self) -> Range<usize> {
        let frames = Span::of(self.size, self.range.clone()).bytes();
        SEALED_HEADER_SIZE + frames.start..SEALED_HEADER_SIZE + frames.end
    }

    /// Decrypts the frames read. Returns `Corrupt` and no data unless they authenticate for this key and
    /// chunk.
    pub fn open(&self, key: &SealKey, id: &ChunkId, read: &[u8]) -> Result<Bytes> {
        let header = Header { tenant: key.tenant, key: key.id, salt: NO_SALT };
        Frames::new(key, id, header).open_span(read, &Span::of(self.size, self.range.clone()))
    }
}

/// A fingerprint that is equal for a chunk's identical ciphertexts with the same `code` (0 for replicas). The
/// header determines the ciphertext.
pub fn fingerprint(sealed: &[u8], code: u32) -> Result<u64> {
    let (header, _) = Header::split(sealed)?;
    let hash = blake3::hash(&[&header.to_bytes()[..], &code.to_le_bytes()].concat());
    Ok(u64::from_le_bytes(hash.as_bytes()[..8].try_into().expect("eight bytes")))
}
