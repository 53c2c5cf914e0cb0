//! The erasure codec interface.

use types::Result;

/// Computes the shards of a stripe. The library's implementation and ours produce identical bytes.
pub trait Codec: Send + Sync {
    /// Fills the `m` parity shards from the `k` data shards; all have the same size.
    fn encode(&self, data: &[&[u8]], parity: &mut [&mut [u8]]) -> Result<()>;
    /// Fills every missing shard; at least `k` must be present (else `Unavailable`), all of the same size.
    fn reconstruct(&self, shards: &mut [Option<Vec<u8>>]) -> Result<()>;
}
