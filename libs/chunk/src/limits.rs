//! Limits that only this crate uses, each with its reason (I-BOUND). Shared limits are in `types::limits`.

use types::limits::{KIB, MIB};

/// Maximum number of entries per manifest node.
pub const MANIFEST_NODE_COUNT_MAX: usize = 1024;

/// Smallest block of a patch. Its signature is a twentieth of the base.
pub const BLOCK_SIZE_MIN: usize = 256;
/// Largest block of a patch, several times the best size for the largest chunk.
pub const BLOCK_SIZE_MAX: usize = 64 * KIB;
/// Maximum size of a signature: several chunks at the smallest block size.
pub const SIGNATURE_SIZE_MAX: usize = MIB;
/// A search for blocks stops after hashing this many bytes for false matches. Chance alone causes a few
/// blocks' worth.
pub const FALSE_MATCH_SIZE_MAX: usize = 4 * MIB;
