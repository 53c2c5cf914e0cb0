//! Keys and values of the index (docs/internals/formats/disk-index.md).
//!
//! Owns: their encoding, and rejecting impossible values, since the index can be corrupt too (I-DISK).
//! Knows nothing of: batches.

use proto::block::{Layout, ShardKey, ShardMeta};
use types::limits::SEALED_SIZE_MAX;
use types::{ChunkKey, DiskUuid, Error, Generation, KeyId, Millis, Profile, Result};

use crate::progress::ScrubProgress;
use crate::record::{ALIGNMENT, Content, Header, Replaced, record_size};
use crate::segment::SEGMENT_HEADER_SIZE;

const VERSION: u8 = 3;
/// Table, chunk, generation, slot.
const KEY_SIZE: usize = 1 + ChunkKey::SIZE + 8 + 1;
const META_SIZE: usize = 16;
const ENTRY_SIZE: usize = 16 + META_SIZE;
const LOSS_SIZE: usize = META_SIZE + 4;
const USAGE_SIZE: usize = 16;
const CHECKPOINT_SIZE: usize = 53;
const SCRUB_SIZE: usize = 44;

/// A record's location and metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) segment: u32,
    pub(crate) offset: u32,
    pub(crate) payload_size: u32,
    pub(crate) payload_crc: u32,
    pub(crate) meta: ShardMeta,
}

/// A lost shard that must be written again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    pub(crate) meta: ShardMeta,
    /// The segment with its tombstone or its damaged record.
    pub(crate) segment: u32,
    /// The damaged record, which stays until it is replaced, since it may read well again.
    pub(crate) kept: Option<Entry>,
}

impl Loss {
    /// A record that could not be read.
    pub(crate) fn keeping(entry: Entry) -> Loss {
        Loss { meta: entry.meta, segment: entry.segment, kept: Some(entry) }
    }

    /// A shard whose bytes are known to be wrong or gone.
    pub(crate) fn certain(meta: ShardMeta, segment: u32) -> Loss {
        Loss { meta, segment, kept: None }
    }
}

/// A shard's state in the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShardState {
    /// Stored at this location.
    Stored(Entry),
    Lost(Loss),
    /// Neither stored nor lost.
    Absent,
    /// Unknown, because the index is being rebuilt.
    Unknown,
}

impl ShardState {
    /// The state that a record implies; `None` if it depends on other records.
    pub(crate) fn of(header: &Header, segment: u32) -> Option<ShardState> {
        Some(match header.content {
            Content::Shard(_) => ShardState::Stored(Entry::of(header, segment)?),
            Content::Lost(meta) => ShardState::Lost(Loss::certain(meta, segment)),
            Content::Deleted => ShardState::Absent,
            Content::Outdated => return None,
        })
    }

    /// The record with its bytes, readable or not.
    pub(crate) fn record(&self) -> Option<Entry> {
        match self {
            ShardState::Stored(entry) => Some(*entry),
            ShardState::Lost(loss) => loss.kept,
            ShardState::Absent | ShardState::Unknown => None,
        }
    }

    /// Segment and size of the record behind this state.
    pub(crate) fn location(&self) -> Option<(u32, u64)> {
        match self {
            ShardState::Stored(entry) | ShardState::Lost(Loss { kept: Some(entry), .. }) => {
                Some((entry.segment, record_size(entry.payload_size as usize)))
            }
            ShardState::Lost(loss) => Some((loss.segment, record_size(0))),
            ShardState::Absent | ShardState::Unknown => None,
        }
    }

    /// Whether the record behind this state has been superseded.
    pub(crate) fn is_replaced(&self, replaced: Replaced) -> bool {
        self.location().is_some_and(|(segment, _)| replaced.covers(segment))
    }
}

/// A stretch of a segment that could not be read when it was indexed, so that its records are unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gap {
    pub(crate) segment: u32,
    pub(crate) start: u64,
    pub(crate) end: u64,
}

impl Gap {
    pub(crate) fn parse(key: &[u8], value: &[u8]) -> Result<Gap> {
        let (segment, start) = key[1..].split_first_chunk().ok_or_else(damaged)?;
        Ok(Gap {
            segment: u32::from_be_bytes(*segment),
            start: u64::from_be_bytes(start.try_into().map_err(|_| damaged())?),
            end: u64::from_le_bytes(value.try_into().map_err(|_| damaged())?),
        })
    }
}

/// Totals for a disk's live records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Totals {
    pub(crate) records: u64,
    /// Total payload size in bytes.
    pub(crate) bytes: u64,
    /// Total size of dead records, including tombstones.
    pub(crate) garbage: u64,
}

/// Usage of an expected segment. Live records are shards, also damaged ones, and loss markers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Usage {
    /// End offset of its records; 0 if it is dead and being deleted.
    pub(crate) end: u32,
    pub(crate) records: u32,
    /// Live bytes, counting whole records.
    pub(crate) bytes: u64,
}

impl Usage {
    pub(crate) const EMPTY: Usage = Usage { end: SEGMENT_HEADER_SIZE as u32, records: 0, bytes: 0 };
    pub(crate) const RETIRED: Usage = Usage { end: 0, ..Usage::EMPTY };

    /// Total size of its records in bytes.
    pub(crate) fn size(&self) -> u64 {
        u64::from(self.end).saturating_sub(SEGMENT_HEADER_SIZE)
    }

    pub(crate) fn garbage(&self) -> u64 {
        self.size().saturating_sub(self.bytes)
    }

    /// Adds or removes a live record; `Corrupt` on underflow.
    pub(crate) fn count(&mut self, size: u64, is_needed: bool) -> Result<()> {
        let changed = match is_needed {
            true => self.records.checked_add(1).zip(self.bytes.checked_add(size)),
            false => self.records.checked_sub(1).zip(self.bytes.checked_sub(size)),
        };
        (self.records, self.bytes) = changed.ok_or_else(damaged)?;
        Ok(())
    }

    pub(crate) fn to_bytes(self) -> [u8; USAGE_SIZE] {
        let mut bytes = [0; USAGE_SIZE];
        bytes[..4].copy_from_slice(&self.end.to_le_bytes());
        bytes[4..8].copy_from_slice(&self.records.to_le_bytes());
        bytes[8..].copy_from_slice(&self.bytes.to_le_bytes());
        bytes
    }

    pub(crate) fn parse(bytes: &[u8]) -> Result<Usage> {
        let bytes: &[u8; USAGE_SIZE] = bytes.try_into().map_err(|_| damaged())?;
        let needed = u64::from_le_bytes(bytes[8..].try_into().expect("eight bytes"));
        Ok(Usage { end: word(bytes, 0), records: word(bytes, 4), bytes: needed })
    }
}

/// The index knows every record before this position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Checkpoint {
    pub(crate) uuid: DiskUuid,
    pub(crate) segment: u32,
    pub(crate) offset: u64,
    pub(crate) totals: Totals,
}

/// Encodes a shard key. Shards are listed in this byte order.
pub(crate) fn key_bytes(table: u8, key: &ShardKey) -> [u8; KEY_SIZE] {
    let mut bytes = [0; KEY_SIZE];
    let (start, end) = bytes.split_at_mut(1 + ChunkKey::SIZE);
    start[0] = table;
    start[1..].copy_from_slice(&key.chunk.to_bytes());
    end[..8].copy_from_slice(&key.generation.0.to_be_bytes());
    end[8] = key.slot;
    bytes
}

pub(crate) fn parse_key(bytes: &[u8]) -> Result<ShardKey> {
    let bytes: &[u8; KEY_SIZE] = bytes.try_into().map_err(|_| damaged())?;
    let (chunk, rest) = bytes[1..].split_first_chunk().expect("the key is long enough");
    let (generation, slot) = rest.split_first_chunk().expect("the key is long enough");
    Ok(ShardKey {
        chunk: ChunkKey::from_bytes(chunk),
        generation: Generation(u64::from_be_bytes(*generation)),
        slot: slot[0],
    })
}

pub(crate) fn damaged() -> Error {
    Error::corrupt("the disk's index is damaged; it is thrown away and rebuilt")
}

/// Encodes the row of a lost shard.
pub(crate) fn loss_bytes(loss: &Loss) -> Vec<u8> {
    match loss.kept {
        Some(entry) => entry.to_bytes().to_vec(),
        None => [&meta_bytes(&loss.meta)[..], &loss.segment.to_le_bytes()].concat(),
    }
}

pub(crate) fn parse_loss(bytes: &[u8]) -> Result<Loss> {
    match bytes.len() {
        LOSS_SIZE => Ok(Loss::certain(parse_meta(&bytes[..META_SIZE])?, word(bytes, META_SIZE))),
        _ => Entry::parse(bytes).map(Loss::keeping),
    }
}

fn meta_bytes(meta: &ShardMeta) -> [u8; META_SIZE] {
    let mut bytes = [0; META_SIZE];
    if let Layout::Shard { k, m } = meta.layout {
        bytes[..3].copy_from_slice(&[1, k, m]);
    }
    bytes[3] = meta.compressed.into();
    bytes[4..8].copy_from_slice(&meta.plain_size.to_le_bytes());
    bytes[8..12].copy_from_slice(&meta.stored_size.to_le_bytes());
    bytes[12..].copy_from_slice(&meta.key.0.to_le_bytes());
    bytes
}

fn parse_meta(bytes: &[u8]) -> Result<ShardMeta> {
    let bytes: &[u8; META_SIZE] = bytes.try_into().map_err(|_| damaged())?;
    let layout = match bytes[..3] {
        [0, 0, 0] => Layout::Replica,
        [1, k, m] if Profile::new(k, m).is_ok() => Layout::Shard { k, m },
        _ => return Err(damaged()),
    };
    Ok(ShardMeta {
        layout,
        plain_size: word(bytes, 4),
        stored_size: word(bytes, 8),
        compressed: bytes[3] != 0,
        key: KeyId(word(bytes, 12)),
    })
}

/// Encodes the row of a shard that changed during a rebuild.
pub(crate) fn fresh_bytes(known: &ShardState) -> Vec<u8> {
    match known {
        ShardState::Stored(entry) => [&[1], &entry.to_bytes()[..]].concat(),
        ShardState::Lost(loss) => [&[2], &loss_bytes(loss)[..]].concat(),
        ShardState::Absent | ShardState::Unknown => vec![0],
    }
}

pub(crate) fn parse_fresh(bytes: &[u8]) -> Result<ShardState> {
    match bytes.split_first() {
        Some((0, [])) => Ok(ShardState::Absent),
        Some((1, rest)) => Ok(ShardState::Stored(Entry::parse(rest)?)),
        Some((2, rest)) => Ok(ShardState::Lost(parse_loss(rest)?)),
        _ => Err(damaged()),
    }
}

pub(crate) fn scrub_bytes(progress: &ScrubProgress) -> Vec<u8> {
    let ScrubProgress { segment, offset, checked, found, passes, last_pass } = *progress;
    let mut bytes = segment.to_le_bytes().to_vec();
    for number in [offset, checked, found, passes, last_pass.map_or(0, |time| time.0)] {
        bytes.extend_from_slice(&number.to_le_bytes());
    }
    bytes
}

/// Returns `None` for an invalid value, which restarts the scrub.
pub(crate) fn parse_scrub(bytes: &[u8]) -> Option<ScrubProgress> {
    let bytes: &[u8; SCRUB_SIZE] = bytes.try_into().ok()?;
    let number = |index: usize| {
        let at = 4 + 8 * index;
        u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"))
    };
    let is_valid_offset = number(0).is_multiple_of(ALIGNMENT as u64) && number(0) <= u32::MAX.into();
    is_valid_offset.then(|| ScrubProgress {
        segment: word(bytes, 0),
        offset: number(0),
        checked: number(1),
        found: number(2),
        passes: number(3),
        last_pass: Some(Millis(number(4))).filter(|time| time.0 > 0),
    })
}

fn word(bytes: &[u8], at: usize) -> u32 {
    u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"))
}

impl Entry {
    /// Whether that record is a copy of this entry, so that this entry is still valid if the copy is damaged.
    pub(crate) fn is_copy(&self, header: &Header) -> bool {
        let Entry { payload_size, payload_crc, meta, .. } = *self;
        header.content == Content::Shard(meta)
            && header.replaces.covers(self.segment)
            && (header.payload_size, header.payload_crc) == (payload_size, payload_crc)
    }

    /// The index entry for a record; `None` if it has no payload.
    pub(crate) fn of(header: &Header, segment: u32) -> Option<Entry> {
        let Header { offset, payload_size, payload_crc, .. } = *header;
        match header.content {
            Content::Shard(meta) => Some(Entry { segment, offset, payload_size, payload_crc, meta }),
            Content::Deleted | Content::Lost(_) | Content::Outdated => None,
        }
    }

    pub(crate) fn to_bytes(self) -> [u8; ENTRY_SIZE] {
        let mut bytes = [0; ENTRY_SIZE];
        for (i, number) in
            [self.segment, self.offset, self.payload_size, self.payload_crc].into_iter().enumerate()
        {
            bytes[4 * i..4 * i + 4].copy_from_slice(&number.to_le_bytes());
        }
        bytes[16..].copy_from_slice(&meta_bytes(&self.meta));
        bytes
    }

    pub(crate) fn parse(bytes: &[u8]) -> Result<Entry> {
        let bytes: &[u8; ENTRY_SIZE] = bytes.try_into().map_err(|_| damaged())?;
        // Validate the size before it is used for a read.
        if !(1..=SEALED_SIZE_MAX).contains(&(word(bytes, 8) as usize)) {
            return Err(damaged());
        }
        Ok(Entry {
            segment: word(bytes, 0),
            offset: word(bytes, 4),
            payload_size: word(bytes, 8),
            payload_crc: word(bytes, 12),
            meta: parse_meta(&bytes[16..])?,
        })
    }
}

impl Checkpoint {
    pub(crate) fn to_bytes(self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(CHECKPOINT_SIZE);
        bytes.push(VERSION);
        bytes.extend_from_slice(&self.uuid.0);
        bytes.extend_from_slice(&self.segment.to_le_bytes());
        for number in [self.offset, self.totals.records, self.totals.bytes, self.totals.garbage] {
            bytes.extend_from_slice(&number.to_le_bytes());
        }
        bytes
    }

    pub(crate) fn parse(bytes: &[u8]) -> Option<Checkpoint> {
        let bytes: &[u8; CHECKPOINT_SIZE] = bytes.try_into().ok()?;
        let number = |at: usize| u64::from_le_bytes(bytes[at..at + 8].try_into().expect("eight bytes"));
        // Writing can resume only at a record boundary.
        let offset = number(21);
        let is_valid_offset = offset.is_multiple_of(ALIGNMENT as u64)
            && (SEGMENT_HEADER_SIZE..=u32::MAX.into()).contains(&offset);
        (bytes[0] == VERSION && is_valid_offset).then(|| Checkpoint {
            uuid: DiskUuid(bytes[1..17].try_into().expect("16 bytes")),
            segment: u32::from_le_bytes(bytes[17..21].try_into().expect("four bytes")),
            offset,
            totals: Totals { records: number(29), bytes: number(37), garbage: number(45) },
        })
    }
}
