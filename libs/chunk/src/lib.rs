//! Converts bytes to chunks and chunks to shards, and back.
//!
//! Owns: chunk boundaries, chunk ids, patches, compression, encryption, erasure coding, the Bloom filter and file
//! manifests. Pure and deterministic on every platform.
//! Knows nothing of: disks, the network, permissions.

pub mod cipher;
pub mod compress;
pub mod delta;
pub mod erasure;
pub mod filter;
mod limits;
pub mod manifest;
pub mod sealed;
pub mod split;

use types::{ChunkId, Possession};

/// A chunk's id: BLAKE3-256 of its plaintext.
pub fn chunk_id(plain: &[u8]) -> ChunkId {
    ChunkId(*blake3::hash(plain).as_bytes())
}

/// Domain of [`possession`]; never changed.
const POSSESSION_CONTEXT: &str = "CloudSync 2026 possession of a chunk";

/// The proof of possession: a second hash, independent of the chunk id, that requires the bytes.
pub fn possession(plain: &[u8]) -> Possession {
    let mut hasher = blake3::Hasher::new_derive_key(POSSESSION_CONTEXT);
    hasher.update(plain);
    let mut possession = Possession::default();
    hasher.finalize_xof().fill(&mut possession.0);
    possession
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn names_and_possessions_are_frozen() {
        expect!["6437b3ac38465133ffb63b75273a8db548c558465d79db03fd359c6cd5bd9d85 221a83c99a57be39afb3e8942ce5b43e"].assert_eq(&format!("{} {}", chunk_id(b"abc"), possession(b"abc")));
    }
}
