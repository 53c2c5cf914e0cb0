//! The record format: a shard, replica or tombstone in a segment (docs/internals/formats/segment.md).
//!
//! Owns: record encoding and validation. A header includes its own location, so a misdirected or stale write
//! fails to parse.
//! Knows nothing of: files, batches, the index.

use chunk::erasure::CodeId;
use proto::block::{Layout, ShardKey, ShardMeta};
use types::limits::SEALED_SIZE_MAX;
use types::{ChunkId, ChunkKey, Generation, KeyId, Profile, Scope};

use crate::limits::{RECORD_BLOCK_SIZE, SEGMENT_SIZE_MAX};

pub(crate) const HEADER_SIZE: usize = 104;
const TRAILER_SIZE: usize = 16;
/// Records begin at multiples of this, so that a search for the next record need not look at every byte.
pub(crate) const ALIGNMENT: usize = 8;

const MAGIC: [u8; 4] = *b"CSRC";
const TRAILER_MAGIC: [u8; 8] = *b"CSRECEND";
const VERSION: u8 = 1;
const KIND_SHARD: u8 = 1;
const KIND_REPLICA: u8 = 2;
const KIND_TOMBSTONE: u8 = 3;
const KIND_LOST: u8 = 4;
const KIND_OUTDATED: u8 = 5;
const FLAG_COMPRESSED: u8 = 1;
const FLAG_UP_TO: u8 = 2;

/// Offsets take 32 bits: a group commit may exceed the size at which a segment is sealed, but not by this much.
const _: () = assert!(SEGMENT_SIZE_MAX <= 1 << 31);

/// The segment a record belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentId {
    /// First bytes of the disk's uuid.
    pub(crate) disk: [u8; 8],
    pub(crate) segment: u32,
}

/// A record header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) key: ShardKey,
    pub(crate) content: Content,
    pub(crate) payload_size: u32,
    pub(crate) payload_crc: u32,
    /// Where the record is in its segment.
    pub(crate) offset: u32,
    /// Start of its group commit. Everything earlier was durable when this was written, so a bad record
    /// before a good record's batch is corrupt, not torn.
    pub(crate) batch_offset: u32,
    pub(crate) replaces: Replaced,
}

/// Location of the record that another supersedes. While that segment exists, a superseding record must too,
/// or an index rebuild would resurrect the old one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Replaced {
    /// There was none.
    Nothing,
    /// In this segment.
    In(u32),
    /// Unknown: in this segment or an earlier one, if it exists at all.
    UpTo(u32),
}

impl Replaced {
    /// Whether the superseded record may be in that segment.
    pub(crate) fn covers(self, segment: u32) -> bool {
        match self {
            Replaced::Nothing => false,
            Replaced::In(own) => own == segment,
            Replaced::UpTo(last) => segment <= last,
        }
    }

    /// Whether it may be in any of these sorted segments.
    pub(crate) fn is_in(self, segments: &[u32]) -> bool {
        match self {
            Replaced::Nothing => false,
            Replaced::In(own) => segments.binary_search(&own).is_ok(),
            Replaced::UpTo(last) => segments.first().is_some_and(|first| *first <= last),
        }
    }
}

/// A record's type. Among the records of a key, the last one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    /// A shard; the payload follows.
    Shard(ShardMeta),
    /// A deletion tombstone.
    Deleted,
    /// The stored shard was corrupt and must be written again.
    Lost(ShardMeta),
    /// Invalidates only the record that it supersedes. Compaction writes this in place of a record that it
    /// drops.
    Outdated,
}

impl Content {
    pub(crate) fn meta(&self) -> Option<&ShardMeta> {
        match self {
            Content::Shard(meta) | Content::Lost(meta) => Some(meta),
            Content::Deleted | Content::Outdated => None,
        }
    }
}

/// Why a record is invalid.
pub(crate) type Flaw = &'static str;

impl Header {
    pub(crate) fn to_bytes(self, segment_id: SegmentId) -> [u8; HEADER_SIZE] {
        // Never write a header that `parse` would reject as corrupt.
        assert!(self.payload_size as usize <= SEALED_SIZE_MAX, "plan_put() refuses larger payloads");
        assert!(self.batch_offset <= self.offset, "a record lies in its batch");
        assert!(
            self.replaces != Replaced::Nothing || matches!(self.content, Content::Shard(_)),
            "a tombstone has a target"
        );
        let meta = self.content.meta();
        let code = match meta.map(|meta| meta.layout) {
            Some(Layout::Shard { k, m }) => CodeId::new(Profile { k, m }).number(),
            Some(Layout::Replica) | None => 0,
        };
        let kind = match self.content {
            Content::Shard(ShardMeta { layout: Layout::Shard { .. }, .. }) => KIND_SHARD,
            Content::Shard(_) => KIND_REPLICA,
            Content::Deleted => KIND_TOMBSTONE,
            Content::Lost(_) => KIND_LOST,
            Content::Outdated => KIND_OUTDATED,
        };
        let (replaces, up_to) = match self.replaces {
            Replaced::Nothing => (0, 0),
            Replaced::In(segment) => (segment, 0),
            Replaced::UpTo(segment) => (segment, FLAG_UP_TO),
        };
        let (plain, stored) = meta.map_or((0, 0), |meta| (meta.plain_size, meta.stored_size));
        let compressed = if meta.is_some_and(|meta| meta.compressed) { FLAG_COMPRESSED } else { 0 };
        let mut bytes = [0; HEADER_SIZE];
        let mut at = 0;
        let mut put = |part: &[u8]| {
            bytes[at..at + part.len()].copy_from_slice(part);
            at += part.len();
        };
        put(&MAGIC);
        put(&[0; 4]);
        put(&[kind, VERSION, compressed | up_to, self.key.slot]);
        put(&code.to_le_bytes());
        put(&self.key.chunk.id.0);
        put(&self.key.generation.0.to_le_bytes());
        for number in [
            plain,
            stored,
            self.payload_size,
            self.payload_crc,
            segment_id.segment,
            self.offset,
            self.batch_offset,
            meta.map_or(0, |meta| meta.key.0),
        ] {
            put(&number.to_le_bytes());
        }
        put(&segment_id.disk);
        put(&self.key.chunk.scope.0.to_le_bytes());
        put(&replaces.to_le_bytes());
        assert_eq!(at, HEADER_SIZE, "the fields fill the header");
        let crc = crc32fast::hash(&bytes);
        bytes[4..8].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    /// Reads the header of the record that should be at `offset` of `segment_id`.
    pub(crate) fn parse(
        bytes: &[u8; HEADER_SIZE],
        segment_id: SegmentId,
        offset: u32,
    ) -> Result<Header, Flaw> {
        if bytes[..4] != MAGIC {
            return Err("no record begins here");
        }
        let number = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"));
        let mut crc = crc32fast::Hasher::new();
        [&bytes[..4], &[0; 4], &bytes[8..]].into_iter().for_each(|part| crc.update(part));
        if number(4) != crc.finalize() {
            return Err("the header does not match its checksum");
        }
        if bytes[9] != VERSION {
            return Err("the record has another version");
        }
        if bytes[88..96] != segment_id.disk || number(72) != segment_id.segment || number(76) != offset {
            return Err("the record was written for another location");
        }
        let layout = match number(12) {
            0 => Layout::Replica,
            code => {
                let Profile { k, m } =
                    CodeId::parse(code).map_err(|_| "the erasure code is unknown")?.profile();
                Layout::Shard { k, m }
            }
        };
        let meta = ShardMeta {
            layout,
            plain_size: number(56),
            stored_size: number(60),
            compressed: bytes[10] & FLAG_COMPRESSED != 0,
            key: KeyId(number(84)),
        };
        let content = match (bytes[8], layout) {
            (KIND_SHARD, Layout::Shard { .. }) | (KIND_REPLICA, Layout::Replica) => Content::Shard(meta),
            (KIND_SHARD | KIND_REPLICA, _) => return Err("the header contradicts itself"),
            (KIND_TOMBSTONE, _) => Content::Deleted,
            (KIND_LOST, _) => Content::Lost(meta),
            (KIND_OUTDATED, _) => Content::Outdated,
            _ => return Err("the record is of an unknown kind"),
        };
        let replaces = match (number(100), bytes[10] & FLAG_UP_TO != 0) {
            // Older tombstones do not record what they supersede.
            (0, false) if matches!(content, Content::Deleted | Content::Lost(_)) => {
                Replaced::UpTo(segment_id.segment.saturating_sub(1))
            }
            (0, false) => Replaced::Nothing,
            (segment, false) => Replaced::In(segment),
            (segment, true) => Replaced::UpTo(segment),
        };
        let payload_size = number(64);
        let has_payload = matches!(content, Content::Shard(_));
        let has_no_target = content == Content::Outdated && replaces == Replaced::Nothing;
        if payload_size as usize > SEALED_SIZE_MAX
            || has_payload != (payload_size > 0)
            || number(80) > offset
            || has_no_target
        {
            return Err("the header contradicts itself");
        }
        Ok(Header {
            key: ShardKey {
                chunk: ChunkKey {
                    id: ChunkId(bytes[16..48].try_into().expect("32 bytes")),
                    scope: Scope(number(96)),
                },
                generation: Generation(u64::from_le_bytes(bytes[48..56].try_into().expect("eight bytes"))),
                slot: bytes[11],
            },
            content,
            payload_size,
            payload_crc: number(68),
            offset,
            batch_offset: number(80),
            replaces,
        })
    }

    /// Where the next record begins.
    pub(crate) fn end(&self) -> u64 {
        u64::from(self.offset) + record_size(self.payload_size as usize)
    }
}

/// The size in bytes of a record with a payload of this size: header, payload, one CRC per block, trailer, padding.
pub(crate) fn record_size(payload_size: usize) -> u64 {
    (HEADER_SIZE + payload_size + tail_size(payload_size)) as u64
}

fn tail_size(payload_size: usize) -> usize {
    let end = payload_size + 4 * payload_size.div_ceil(RECORD_BLOCK_SIZE) + TRAILER_SIZE;
    end.next_multiple_of(ALIGNMENT) - payload_size
}

/// The bytes that follow a payload, and the payload's CRC.
pub(crate) struct Tail {
    pub(crate) bytes: Vec<u8>,
    pub(crate) payload_crc: u32,
}

/// The tail of a payload; reads it once.
pub(crate) fn tail(payload: &[u8]) -> Tail {
    let mut bytes = Vec::with_capacity(tail_size(payload.len()));
    let mut combined = crc32fast::Hasher::new();
    for block in payload.chunks(RECORD_BLOCK_SIZE) {
        let mut crc = crc32fast::Hasher::new();
        crc.update(block);
        combined.combine(&crc);
        bytes.extend_from_slice(&crc.finalize().to_le_bytes());
    }
    let payload_crc = combined.finalize();
    let size = u32::try_from(payload.len()).expect("a payload is at most SEALED_SIZE_MAX");
    bytes.extend_from_slice(&payload_crc.to_le_bytes());
    bytes.extend_from_slice(&size.to_le_bytes());
    bytes.extend_from_slice(&TRAILER_MAGIC);
    assert!(bytes.len() <= tail_size(payload.len()), "the resize only pads and never truncates");
    bytes.resize(tail_size(payload.len()), 0);
    Tail { bytes, payload_crc }
}

/// Checks a payload, followed by its tail, against its header.
pub(crate) fn check_payload(header: &Header, payload_and_tail: &[u8]) -> Result<(), Flaw> {
    let size = header.payload_size as usize;
    if payload_and_tail.len() != size + tail_size(size) {
        return Err("the record is cut short");
    }
    let (payload, found) = payload_and_tail.split_at(size);
    let want = tail(payload);
    if want.payload_crc != header.payload_crc {
        return Err("the payload does not match its checksum");
    }
    // The payload is intact, but a damaged table would fail later range reads and indicates media decay.
    if found != want.bytes { Err("the checksum table is damaged") } else { Ok(()) }
}

/// The payload blocks that a range touches: their bytes in the payload, and their CRCs in the table.
pub(crate) struct Blocks {
    pub(crate) start: usize,
    pub(crate) end: usize,
    pub(crate) table_start: usize,
    pub(crate) table_end: usize,
}

impl Blocks {
    pub(crate) fn of(payload_size: usize, range: &std::ops::Range<usize>) -> Blocks {
        let (first, last) = (range.start / RECORD_BLOCK_SIZE, range.end.div_ceil(RECORD_BLOCK_SIZE));
        assert!(range.start <= range.end && range.end <= payload_size, "read_record() checked the range");
        let table = HEADER_SIZE + payload_size;
        let blocks = Blocks {
            start: first * RECORD_BLOCK_SIZE,
            end: payload_size.min(last * RECORD_BLOCK_SIZE),
            table_start: table + 4 * first,
            table_end: table + 4 * last,
        };
        assert!(blocks.start <= range.start && range.end <= blocks.end, "the blocks cover the range");
        blocks
    }

    /// Checks the blocks that were read against their part of the table.
    pub(crate) fn check(&self, blocks: &[u8], table: &[u8]) -> Result<(), Flaw> {
        let crcs = table.as_chunks::<4>().0;
        // `zip` would silently accept a block that has no checksum (I-READ).
        assert_eq!(blocks.len().div_ceil(RECORD_BLOCK_SIZE), crcs.len(), "one checksum per block");
        let mut pairs = blocks.chunks(RECORD_BLOCK_SIZE).zip(crcs);
        match pairs.all(|(block, crc)| crc32fast::hash(block).to_le_bytes() == *crc) {
            true => Ok(()),
            false => Err("a block does not match its checksum"),
        }
    }
}
