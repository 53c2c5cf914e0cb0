//! Rows of an index partition. Format: `docs/internals/formats/metadata-rows.md`.

use kv::Read;
use proto::block::ChunkKind;
use proto::index::{
    ChunkState, Exception, Holder, KnownChunk, Locator, SentMark, Sizes, StoredChunk, holder,
};
use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, Epoch, FeatureLevel, GcEpoch, Generation, Possession, Result, Slot};

use crate::draft::Draft;
use crate::failure::Halt;
use crate::moving::custody;
use crate::replica::unknown_table;
use crate::row::{PARTITION, canonical, load, rows};

/// Follows the slot prefix.
const CHUNK: u8 = b'h';
/// Partition-wide; sorts after all slots.
pub const FLAG: u8 = b'f';
/// Partition-wide; sorts after all slots.
pub const TOTALS: u8 = b's';
/// Partition-wide; sorts after all slots.
const EPOCH: u8 = b'g';
/// Partition-wide; sorts after all slots.
const FENCE: u8 = b'm';
/// Partition-wide; sorts after all slots. Marks stay behind in a split, which costs their senders an upload.
const SENT: u8 = b'u';

/// The contents of a receipt: a chunk exists and was touched, which protects it from GC for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Touch {
    /// Its live generation.
    pub generation: Generation,
    /// The epoch it was touched in.
    pub epoch: GcEpoch,
    /// File bytes that it covers.
    pub size: u64,
}

/// A chunk's index row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkRow {
    /// Its newest generation.
    pub generation: Generation,
    /// Last GC epoch in which it was pinned or written.
    pub touch: GcEpoch,
    /// The chunk's availability.
    pub state: ChunkState,
    /// Data or manifest node.
    pub kind: ChunkKind,
    /// Storage location.
    pub locator: Locator,
    /// The proof of possession that a pin must present.
    pub possession: Possession,
    /// The chunk's sizes.
    pub sizes: Sizes,
    /// Shards that are not on their slot's disk, in slot order.
    pub exceptions: Vec<Exception>,
}

/// Marks a chunk that needs repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlagRow;

/// The GC epoch in which a sender last sent or pinned a chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentRow(pub GcEpoch);

/// Sums over all chunks of a slot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotalsRow {
    /// Number of chunks.
    pub chunks: u64,
    /// Sum of their sizes.
    pub plain_bytes: u64,
    /// Their total size on disk.
    pub disk_bytes: u64,
    /// Chunks with exceptions.
    pub displaced: u64,
    /// Of these, chunks that lack a shard.
    pub thin: u64,
    /// Chunks that are lost.
    pub lost: u64,
}

rows! {
    "chunks" = ChunkRow;
    "totals" = TotalsRow;
    "GC epoch" = GcEpoch;
    "flags" = FlagRow;
    "fence" = Epoch;
    "sent marks" = SentRow;
}

impl ChunkRow {
    /// Creates the row of a stored chunk, touched in `epoch`.
    pub fn new(stored: &StoredChunk, exceptions: Vec<Exception>, epoch: GcEpoch) -> Self {
        Self {
            generation: stored.generation,
            touch: epoch,
            state: ChunkState::Live,
            kind: stored.kind,
            locator: stored.locator,
            possession: stored.possession,
            sizes: stored.sizes,
            exceptions,
        }
    }

    /// Converts to the form sent to nodes.
    pub fn known(self, chunk: ChunkKey) -> KnownChunk {
        let Self { generation, touch: _, state, kind, locator, possession, sizes, exceptions } = self;
        let stored = StoredChunk { chunk, generation, kind, locator, possession, sizes };
        KnownChunk { stored, state, exceptions }
    }

    /// Whether the chunk needs repair.
    pub fn is_flagged(&self) -> bool {
        self.state == ChunkState::Lost || !self.exceptions.is_empty()
    }

    /// Records a shard's new location. Returns false if the previous one does not match.
    pub fn move_part(&mut self, slot: u8, was: Holder, now: Holder) -> bool {
        if holder(&self.exceptions, slot) != was {
            return false;
        }
        self.exceptions.retain(|exception| exception.slot != slot);
        let disk = match now {
            Holder::Home => return true,
            Holder::Disk(disk) => Some(disk),
            Holder::Missing => None,
        };
        self.exceptions.push(Exception { slot, disk });
        self.exceptions.sort_by_key(|exception| exception.slot);
        true
    }

    /// Whether this proof of possession can pin the chunk. Never true for a manifest node: its receipt covers
    /// its descendants, so it requires their receipts (I-GC).
    pub fn accepts_proof(&self, proof: &Possession) -> bool {
        self.state != ChunkState::Lost && self.kind == ChunkKind::Data && self.possession == *proof
    }

    /// The chunk's receipt data.
    pub fn touch(&self) -> Touch {
        Touch { generation: self.generation, epoch: self.touch, size: self.sizes.content }
    }
}

impl TotalsRow {
    /// Counts a chunk.
    pub fn add(&mut self, row: &ChunkRow) {
        self.change(row, u64::checked_add);
    }

    /// Removes a chunk from the totals.
    pub fn remove(&mut self, row: &ChunkRow) {
        self.change(row, u64::checked_sub);
    }

    fn change(&mut self, row: &ChunkRow, by: impl Fn(u64, u64) -> Option<u64>) {
        let is_thin = row.exceptions.iter().any(|exception| exception.disk.is_none());
        for (sum, part) in [
            (&mut self.chunks, 1),
            (&mut self.plain_bytes, row.sizes.plain.into()),
            (&mut self.disk_bytes, row.sizes.disk.into()),
            (&mut self.displaced, (!row.exceptions.is_empty()).into()),
            (&mut self.thin, is_thin.into()),
            (&mut self.lost, (row.state == ChunkState::Lost).into()),
        ] {
            *sum = by(*sum, part).expect("a removed chunk was counted");
        }
    }
}

/// The canonical encoding of a row at this feature level.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
    let canonical = match key {
        [0xff, 0xff, TOTALS, ..] => canonical::<TotalsRow>,
        [0xff, 0xff, EPOCH] => canonical::<GcEpoch>,
        [0xff, 0xff, FENCE] => canonical::<Epoch>,
        key if chunk_of_key(key).is_some() => canonical::<ChunkRow>,
        key if mark_of_key(key).is_some() => canonical::<SentRow>,
        key if chunk_of_flag(key).is_some() => canonical::<FlagRow>,
        _ => return custody::canonical_of(key, value, level).unwrap_or_else(|| Err(unknown_table(key))),
    };
    canonical(value, level)
}

/// Key of a [`ChunkRow`].
pub fn chunk_key(chunk: &ChunkKey) -> Vec<u8> {
    [&chunk.id.slot().to_bytes()[..], &[CHUNK], &chunk.to_bytes()].concat()
}

/// Chunk in the key of a [`ChunkRow`]; `None` for any other key.
pub fn chunk_of_key(key: &[u8]) -> Option<ChunkKey> {
    let (slot, rest) = key.split_first_chunk::<2>()?;
    let chunk = ChunkKey::from_bytes(rest.strip_prefix(&[CHUNK])?.try_into().ok()?);
    (chunk.id.slot().to_bytes() == *slot).then_some(chunk)
}

/// Key of a chunk's [`FlagRow`]. Flags sort after all slots, so a repair scan ends at once when there are
/// none.
pub fn flag_key(chunk: &ChunkKey) -> Vec<u8> {
    [&PARTITION[..], &[FLAG], &chunk.to_bytes()].concat()
}

/// Chunk in the key of a [`FlagRow`].
pub fn chunk_of_flag(key: &[u8]) -> Option<ChunkKey> {
    let chunk = key.strip_prefix(&PARTITION)?.strip_prefix(&[FLAG])?;
    Some(ChunkKey::from_bytes(chunk.try_into().ok()?))
}

/// Key range of the [`FlagRow`]s between two chunks, inclusive.
pub fn flag_range(first: &ChunkId, last: &ChunkId) -> (Vec<u8>, Vec<u8>) {
    let key = |id: &ChunkId| [&PARTITION[..], &[FLAG], &id.0].concat();
    (key(first), kv::prefix_end(&key(last)))
}

/// Key range of the chunks between two ids, inclusive.
pub fn chunk_range_of(first: &ChunkId, last: &ChunkId) -> (Vec<u8>, Vec<u8>) {
    let key = |id: &ChunkId| [&id.slot().to_bytes()[..], &[CHUNK], &id.0].concat();
    (key(first), kv::prefix_end(&key(last)))
}

/// Key range of all chunks, or of those after a given one.
pub fn chunk_range(after: Option<ChunkKey>) -> (Vec<u8>, Vec<u8>) {
    let start = after.map_or_else(Vec::new, |after| [&chunk_key(&after)[..], &[0]].concat());
    (start, PARTITION.to_vec())
}

/// Key of a [`SentRow`].
pub fn sent_key(mark: SentMark) -> Vec<u8> {
    [&PARTITION[..], &[SENT], &mark.0].concat()
}

/// Mark in the key of a [`SentRow`].
pub fn mark_of_key(key: &[u8]) -> Option<SentMark> {
    key.strip_prefix(&PARTITION)?.strip_prefix(&[SENT])?.try_into().ok().map(SentMark)
}

/// Key range of all marks, or of those after a given one.
pub fn sent_range(after: Option<SentMark>) -> (Vec<u8>, Vec<u8>) {
    let table = [&PARTITION[..], &[SENT]].concat();
    let end = kv::prefix_end(&table);
    (after.map_or(table, |after| [&sent_key(after)[..], &[0]].concat()), end)
}

/// Key of a slot's [`TotalsRow`].
pub fn totals_key(slot: Slot) -> Vec<u8> {
    [&PARTITION[..], &[TOTALS], &slot.to_bytes()].concat()
}

/// Key range of all slots' totals.
pub fn totals_range() -> (Vec<u8>, Vec<u8>) {
    ([&PARTITION[..], &[TOTALS]].concat(), [&PARTITION[..], &[TOTALS + 1]].concat())
}

/// Key of the GC epoch.
pub fn epoch_key() -> Vec<u8> {
    [&PARTITION[..], &[EPOCH]].concat()
}

/// The current GC epoch.
pub fn epoch(state: &dyn Read) -> Result<GcEpoch, Halt> {
    Ok(load(state, &epoch_key())?.unwrap_or_default())
}

/// Key of the oldest map epoch accepted in registrations.
pub fn fence_key() -> Vec<u8> {
    [&PARTITION[..], &[FENCE]].concat()
}

/// The oldest map epoch accepted in registrations.
pub fn fence(state: &dyn Read) -> Result<Epoch, Halt> {
    Ok(load(state, &fence_key())?.unwrap_or(Epoch(0)))
}

/// Moves that epoch forward, never back.
pub fn raise_fence(state: &mut Draft<'_>, epoch: Epoch) -> Result<(), Halt> {
    let fence = fence(state)?.max(epoch);
    state.put(fence_key(), &fence);
    Ok(())
}
