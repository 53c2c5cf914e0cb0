//! Messages to blockservers.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use types::limits::{CHUNK_SIZE_MAX, SEALED_SIZE_MAX, SHARD_COUNT_MAX};
use types::{ChunkId, ChunkKey, DiskId, Error, Generation, KeyId, NamespaceId, PgId, Profile, Result, Scope};

use crate::seal::{Receipt, Ticket};

/// The kind of a chunk's content.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChunkKind {
    /// A run of file bytes.
    Data,
    /// A node of a manifest tree (`chunk::manifest`). Its receipt is derived from its children's.
    ManifestNode,
}

/// Stores a chunk; the body is its plaintext. Any blockserver can coordinate, but using the holder of
/// the first live slot saves a hop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutChunk {
    /// The scope to store it in.
    pub scope: Scope,
    /// Hash of the body: `chunk::chunk_id`, or `chunk::manifest::node_id` for a manifest node.
    pub id: ChunkId,
    /// Selects the hash function for the id.
    pub kind: ChunkKind,
    /// For a manifest node: the receipts of its entries, in order. Otherwise empty.
    pub receipts: Vec<Receipt>,
    /// Where it is to be committed, which decides whose quota bounds it until then. `None` for the sender's own.
    pub namespace: Option<NamespaceId>,
}

/// Like [`PutChunk`], from a front end that has just hashed the body. Only the node of its own process believes it
/// (decision 0057).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutHashed {
    /// Its `id` is the hash that the front end has computed.
    pub put: PutChunk,
    /// The body's proof of possession.
    pub possession: types::Possession,
    /// The number of regions to store it in.
    pub copies: crate::replication::Copies,
}

/// Response to [`PutChunk`]: the chunk is as durable as I-ACK promises, and registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkStored {
    /// The receipt needed to commit the chunk.
    pub receipt: Receipt,
}

/// From a front end to the node of its own process: reads the first of these data chunks that can be had without
/// waiting. The answer is their sizes, and its body their plaintexts (decision 0058).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetCached(pub Vec<(ChunkId, Ticket)>);

/// Reads a chunk; the reply's body is its plaintext, cut to the requested range. `NotFound` when no disk
/// has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetChunk {
    /// The chunk's id.
    pub id: ChunkId,
    /// Gives the scope and authorizes the read. For nodes, only the scope is used.
    pub ticket: Ticket,
    /// The expected kind. For a manifest node, the response includes tickets for its children.
    pub kind: ChunkKind,
    /// Offset and length, clamped to the chunk; `None` for all of it.
    pub range: Option<(u32, u32)>,
}

/// Response to [`GetChunk`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkRead {
    /// For a manifest node: tickets for its entries, in order. Otherwise empty.
    pub tickets: Vec<Ticket>,
}

/// How a chunk's stored payload is laid out over the slots of its placement group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Layout {
    /// One of `k + m` shards.
    Shard {
        /// Number of data shards.
        k: u8,
        /// Number of parity shards.
        m: u8,
    },
    /// A whole copy.
    Replica,
}

/// Shard metadata, stored in the shard's record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardMeta {
    /// Shape of the stripe.
    pub layout: Layout,
    /// Plaintext size of the chunk.
    pub plain_size: u32,
    /// Size of the erasure-coded payload: the chunk after compression (if `compressed`) and encryption.
    pub stored_size: u32,
    /// The plaintext is a zstd frame.
    pub compressed: bool,
    /// The encryption key.
    pub key: KeyId,
}

impl ShardMeta {
    /// Validates untrusted metadata from a peer or disk; `Invalid` if such a shard is impossible at `slot`.
    pub fn check(&self, slot: u8) -> Result<()> {
        let count = match self.layout {
            Layout::Shard { k, m } => Profile::new(k, m)?.n(),
            Layout::Replica => SHARD_COUNT_MAX,
        };
        if usize::from(slot) >= count
            || !(1..=CHUNK_SIZE_MAX).contains(&(self.plain_size as usize))
            || !(1..=SEALED_SIZE_MAX).contains(&(self.stored_size as usize))
        {
            return Err(Error::invalid(format!("slot {slot} of {count}, as {self:?}, is not a valid shard")));
        }
        Ok(())
    }
}

/// Identifies one shard of one generation of a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ShardKey {
    /// The chunk it belongs to.
    pub chunk: ChunkKey,
    /// The chunk's generation.
    pub generation: Generation,
    /// Position in the placement group, and in the stripe.
    pub slot: u8,
}

/// Node to node: durably stores the shard in the body. Idempotent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutShard {
    /// The target disk.
    pub disk: DiskId,
    /// The shard's key.
    pub key: ShardKey,
    /// How it is laid out and coded.
    pub meta: ShardMeta,
    /// CRC-32 of the body, checked before the disk is touched.
    pub crc: u32,
}

/// Node to node: reads a shard. The reply's body is its bytes. `Corrupt` if it exists but is damaged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetShard {
    /// The disk to read from.
    pub disk: DiskId,
    /// The chunk whose shard is wanted.
    pub chunk: ChunkKey,
    /// Only this slot; `None` for whatever shard or replica the disk has.
    pub slot: Option<u8>,
    /// Only this generation; `None` for the newest.
    pub generation: Option<Generation>,
    /// Offset and length; `None` for all. A zero length returns only the metadata.
    pub range: Option<(u32, u32)>,
}

impl GetShard {
    /// The requested byte range; `None` for all.
    pub fn bytes(&self) -> Option<Range<u32>> {
        self.range.map(|(start, count)| start..start.saturating_add(count))
    }
}

/// Node to node: deletes a shard that has moved elsewhere. Succeeds if it is already gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeleteShard {
    /// The disk that has it.
    pub disk: DiskId,
    /// The shard's key.
    pub key: ShardKey,
}

/// Node to node: reports a shard that passes its checksum but fails the chunk's authenticated decryption. The
/// disk marks it lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DistrustShard {
    /// The disk that has it.
    pub disk: DiskId,
    /// The shard's key.
    pub key: ShardKey,
}

/// Response to [`GetShard`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardRead {
    /// The shard that was found.
    pub key: ShardKey,
    /// How it is laid out and coded.
    pub meta: ShardMeta,
    /// CRC-32 of the body.
    pub crc: u32,
}

/// Node to node: lists a disk's shards in a placement group, in order. Used for verification.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListShards {
    /// The disk to list.
    pub disk: DiskId,
    /// The placement group to list.
    pub pg: PgId,
    /// Exclusive start of the page; `None` for the first page.
    pub after: Option<ShardKey>,
}

/// Response to [`ListShards`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardList {
    /// In key order.
    pub shards: Vec<(ShardKey, ShardMeta)>,
    /// More results follow.
    pub more: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(layout: Layout, plain_size: u32, stored_size: u32, slot: u8, want: bool) {
        let meta = ShardMeta { layout, plain_size, stored_size, compressed: false, key: KeyId(1) };
        assert_eq!(meta.check(slot).is_ok(), want, "slot {slot} of {meta:?}");
    }

    #[test]
    fn impossible_shards_are_refused() {
        let shard = |k, m| Layout::Shard { k, m };
        let max = CHUNK_SIZE_MAX as u32;
        check(shard(4, 2), 100, 90, 0, true);
        check(shard(4, 2), max, SEALED_SIZE_MAX as u32, 5, true);
        check(shard(4, 2), max, SEALED_SIZE_MAX as u32 + 1, 5, false);
        check(shard(4, 2), 100, 90, 6, false);
        for (k, m) in [(0, 0), (0, 2), (4, 0), (255, 255), (30, 3)] {
            check(shard(k, m), 100, 90, 0, false);
        }
        check(shard(4, 2), 0, 90, 0, false);
        check(shard(4, 2), 100, 0, 0, false);
        check(shard(4, 2), max + 1, 90, 0, false);
        check(shard(4, 2), 100, u32::MAX, 0, false);
        check(Layout::Replica, 1, 1, 31, true);
        check(Layout::Replica, 1, 1, 32, false);
        check(Layout::Replica, 1, 0, 0, false);
    }
}
