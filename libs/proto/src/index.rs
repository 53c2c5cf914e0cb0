//! Messages to the partitions of the chunk index.

use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, DiskId, Epoch, GcEpoch, Generation, PartitionId, Possession, Profile, Scope};

use crate::block::{ChunkKind, Layout};
use crate::seal::Receipt;

/// Asks which chunks the caller has sent lately, and touches those, so that they cannot be collected before they are
/// committed. Only a node learns of chunks that others have sent. All ids belong to one partition
/// ([`crate::map::ClusterMap::chunk_partition`]).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The partition that all of them belong to.
    pub partition: PartitionId,
    /// The scope to search.
    pub scope: Scope,
    /// At most `PIN_COUNT_MAX`. A chunk with a wrong proof of possession is reported absent, so a leaked id
    /// is useless.
    pub chunks: Vec<(ChunkId, Possession)>,
}

/// Stands for "this sender has sent this chunk" ([`crate::seal::ClusterSecret::sent_mark`]).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentMark(#[serde(with = "serde_bytes")] pub [u8; 16]);

/// A chunk to pin, and its sender's mark if it needs one.
pub type SentChunk = (ChunkKey, Possession, Option<SentMark>);

/// Pins the stored ones among chunks whose bytes have just arrived, and records their marks. Coordinators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinArrived {
    /// The partition that all of them belong to.
    pub partition: PartitionId,
    /// At most `PIN_COUNT_MAX`.
    pub chunks: Vec<SentChunk>,
}

/// Response to [`Pin`]: a receipt per chunk, or `None` if the chunk must be uploaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pinned {
    /// In request order.
    pub receipts: Vec<Option<Receipt>>,
}

/// Metadata of a chunk whose shards are durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredChunk {
    /// The chunk concerned.
    pub chunk: ChunkKey,
    /// The generation that was written.
    pub generation: Generation,
    /// Data or manifest node.
    pub kind: ChunkKind,
    /// Storage location.
    pub locator: Locator,
    /// The proof of possession that a pin must present.
    pub possession: Possession,
    /// The chunk's sizes.
    pub sizes: Sizes,
}

impl StoredChunk {
    /// Whether it is kept as copies, or as a stripe of this profile.
    pub fn suits(&self, Profile { k, m }: Profile) -> bool {
        [Layout::Replica, Layout::Shard { k, m }].map(Locator::Slots).contains(&self.locator)
    }
}

/// A durable chunk and the locations of its shards.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    /// The chunk's metadata.
    pub stored: StoredChunk,
    /// The slot and disk of each durable shard, in slot order.
    pub parts: Vec<(u8, DiskId)>,
    /// Lets the sender pin the chunk for a while.
    pub mark: Option<SentMark>,
}

/// A shard that is not on its slot's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exception {
    /// The shard's slot.
    pub slot: u8,
    /// The disk that holds it instead; `None` if it must be rebuilt.
    pub disk: Option<DiskId>,
}

/// The location of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Holder {
    /// The disk assigned to its slot.
    Home,
    /// Another disk.
    Disk(DiskId),
    /// Missing; it must be rebuilt.
    Missing,
}

/// The chunk's availability.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChunkState {
    /// Stored with all guarantees.
    Live,
    /// Too few shards remain. Uploading the chunk again repairs it.
    Lost,
    /// Found unreferenced in this GC epoch. Swept later unless pinned or stored again.
    Condemned(GcEpoch),
}

/// A chunk's index entry, which defines the shards that disks should hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownChunk {
    /// The chunk's metadata.
    pub stored: StoredChunk,
    /// The chunk's availability.
    pub state: ChunkState,
    /// Displaced or missing shards, in slot order.
    pub exceptions: Vec<Exception>,
}

impl KnownChunk {
    /// The location of a shard.
    pub fn holder(&self, slot: u8) -> Holder {
        holder(&self.exceptions, slot)
    }

    /// Number of shards; they occupy consecutive slots from 0.
    pub fn part_count(&self, profile: Profile) -> u8 {
        match self.stored.locator {
            Locator::Slots(Layout::Shard { k, m }) => k + m,
            Locator::Slots(Layout::Replica) => profile.replicas() as u8,
        }
    }
}

/// The location of a shard, given these exceptions.
pub fn holder(exceptions: &[Exception], slot: u8) -> Holder {
    match exceptions.iter().find(|exception| exception.slot == slot) {
        None => Holder::Home,
        Some(Exception { disk: Some(disk), .. }) => Holder::Disk(*disk),
        Some(Exception { disk: None, .. }) => Holder::Missing,
    }
}

/// Lists a page of one partition's chunks from `first` to `last`, in order. Nodes only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListChunks {
    /// The target partition.
    pub partition: PartitionId,
    /// The first id of the range.
    pub first: ChunkId,
    /// The last id of the range.
    pub last: ChunkId,
    /// Cursor from the previous page.
    pub after: Option<ChunkKey>,
    /// List only chunks that are lost or have exceptions.
    pub flagged: bool,
    /// Reject later registrations that are based on a map older than this.
    pub fence: Epoch,
}

/// Response to [`ListChunks`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkList {
    /// In key order, at most `CHUNK_PAGE_COUNT`.
    pub chunks: Vec<KnownChunk>,
    /// More results follow.
    pub more: bool,
}

/// Looks up chunks in one index partition. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LookUp {
    /// The target partition.
    pub partition: PartitionId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub chunks: Vec<ChunkKey>,
}

/// Response to [`LookUp`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LookedUp {
    /// In request order; `None` for a chunk that is not in the index.
    pub chunks: Vec<Option<KnownChunk>>,
}

/// Reports shard and chunk state changes to one index partition. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amend {
    /// The target partition.
    pub partition: PartitionId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub amendments: Vec<Amendment>,
}

/// Response to [`Amend`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amended {
    /// In request order; false if the chunk or shard is no longer in the expected state.
    pub done: Vec<bool>,
}

/// An update to one chunk's index entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Amendment {
    /// The chunk concerned.
    pub chunk: ChunkKey,
    /// Applies only to this generation.
    pub generation: Generation,
    /// The reported change.
    pub event: ChunkEvent,
}

/// A change that a node reports about a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChunkEvent {
    /// A shard's location changed.
    Moved {
        /// The shard's slot.
        slot: u8,
        /// The previous location according to the index.
        was: Holder,
        /// The new location.
        now: Holder,
    },
    /// Too few shards remain to read the chunk.
    Lost,
    /// A lost chunk is readable again.
    Found,
}

/// Where the bytes of a chunk are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Locator {
    /// In the slots of its placement group, with this layout.
    Slots(Layout),
}

/// How large a chunk is, in each of its forms.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sizes {
    /// File bytes it covers: its own or, for a manifest node, those of all chunks below it.
    pub content: u64,
    /// Plaintext size.
    pub plain: u32,
    /// Size after compression and encryption, before erasure coding.
    pub stored: u32,
    /// Bytes on all disks together, without headers.
    pub disk: u32,
}

/// Registers durable chunks in one index partition. Coordinators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Register {
    /// The partition that all of them belong to.
    pub partition: PartitionId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub chunks: Vec<Registration>,
}

/// Response to [`Register`]: a receipt per chunk, or `None` when its generation or profile is outdated (store it again).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registered {
    /// In request order.
    pub receipts: Vec<Option<Receipt>>,
}

/// Replaces a chunk's shards with durable ones of the current profile. The response is false if the chunk has changed
/// meanwhile. Nodes only. Level 15.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recode {
    /// The chunk's partition.
    pub partition: PartitionId,
    /// The generation to replace.
    pub from: Generation,
    /// The new shards.
    pub to: Registration,
}

/// Requests the totals of a partition. A user gets only `epoch` and `lost`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchIndexStats {
    /// An index partition; `Invalid` for any other.
    pub partition: PartitionId,
}

/// Statistics of an index partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexStats {
    /// Live chunks.
    pub chunks: u64,
    /// Their total plaintext size, each chunk counted once.
    pub plain_bytes: u64,
    /// Their total size on disk, including redundancy.
    pub disk_bytes: u64,
    /// The current GC cycle.
    pub epoch: GcEpoch,
    /// Chunks with shards that are not on their slot's disk.
    pub displaced: u64,
    /// Of these, chunks that lack a shard.
    pub thin: u64,
    /// Chunks that cannot be read.
    pub lost: u64,
    /// Lookups answered by the responding node's Bloom filter alone since it started.
    pub filter_negatives: u64,
    /// Lookups that passed the filter and read the index.
    pub filter_positives: u64,
    /// The caller may not see the totals, which would tell it whether its upload was stored already.
    pub is_withheld: bool,
}

/// Requests Bloom filter statistics from a partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchFilter {
    /// An index partition; `Invalid` for any other.
    pub partition: PartitionId,
}

/// Statistics of an index partition's Bloom filter on the responding node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterStats {
    /// Chunks in the filter; 0 while no filter exists and all lookups read the index.
    pub chunks: u64,
    /// Capacity in chunks.
    pub capacity: u64,
    /// Memory use in bytes.
    pub size: u64,
    /// Negative lookups, answered without the index, since the node started.
    pub negatives: u64,
    /// Lookups that passed the filter.
    pub positives: u64,
    /// Of these, lookups of chunks that did not exist.
    pub false_positives: u64,
}
