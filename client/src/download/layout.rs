//! Maps byte ranges of a file to chunks.
//!
//! Owns: the ordered extents of a file, range slicing, and checking sizes against the manifest.
//! Knows nothing of: manifest traversal, connections, file I/O. Pure.

#[cfg(test)]
mod tests;

use std::ops::Range;

use bytes::Bytes;
use chunk::manifest::ChunkRef;
use proto::seal::Ticket;
use types::limits::CHUNK_SIZE_MAX;
use types::{ChunkId, Error, Result};

use super::hole::is_zeros;

/// A whole chunk is verified by its id, a partial read only by the node that decrypts it. Partial reads are
/// used only when the chunk is this many times larger than the range.
const EXCERPT_SHARE: usize = 4;

/// A file's content as contiguous extents. Only a prefix or a suffix may be omitted.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct FileLayout {
    parts: Vec<FilePart>,
    size: u64,
}

/// A non-empty extent of the file.
#[derive(Debug, PartialEq, Eq)]
struct FilePart {
    offset: u64,
    size: u64,
    source: PartSource,
}

#[derive(Debug, PartialEq, Eq)]
enum PartSource {
    /// The bytes came with the manifest.
    Inline(Bytes),
    /// A chunk and its read ticket.
    Chunk(ChunkId, Ticket),
    /// The bytes are zeros.
    Zeros,
}

/// How to obtain the next bytes of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ReadStep {
    /// The bytes are already available and start at `offset` in the file.
    Take { offset: u64, bytes: Bytes },
    /// Read this chunk and give its bytes to [`PartRead::take`].
    Fetch(PartRead),
    /// A run of zeros starting at `offset` in the file.
    Zeros { offset: u64, count: usize },
}

/// The bytes of a chunk that a range needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartRead {
    /// The chunk that holds the bytes.
    pub chunk: ChunkId,
    /// The chunk's read ticket.
    pub ticket: Ticket,
    /// File offset of the first needed byte.
    pub offset: u64,
    /// Chunk size according to the manifest.
    pub size: usize,
    /// The needed range within the chunk.
    pub needed: Range<usize>,
}

impl FileLayout {
    /// Appends bytes that came with the manifest.
    pub(super) fn push_inline(&mut self, bytes: Bytes) {
        if !bytes.is_empty() {
            self.push(bytes.len() as u64, PartSource::Inline(bytes));
        }
    }

    /// Appends a chunk; `Corrupt` if its size is impossible.
    pub(super) fn push_chunk(&mut self, chunk: ChunkRef, ticket: Ticket) -> Result<()> {
        if !(1..=CHUNK_SIZE_MAX).contains(&(chunk.size as usize)) {
            return Err(Error::corrupt(format!(
                "the manifest has a chunk of an impossible size: {} of {} bytes",
                chunk.id, chunk.size
            )));
        }
        let is_hole = is_zeros(&chunk.id, chunk.size as usize);
        let source = if is_hole { PartSource::Zeros } else { PartSource::Chunk(chunk.id, ticket) };
        self.push(chunk.size.into(), source);
        Ok(())
    }

    /// Skips unneeded content up to an offset.
    pub(super) fn skip_to(&mut self, offset: u64) {
        assert!(self.size <= offset, "parts come in order");
        self.size = offset;
    }

    fn push(&mut self, size: u64, source: PartSource) {
        let end = self.size.checked_add(size).expect("parts that fit in memory total less than 2^64 bytes");
        self.parts.push(FilePart { offset: self.size, size, source });
        self.size = end;
    }

    /// File size in bytes.
    pub(super) fn size(&self) -> u64 {
        self.size
    }

    /// Upper bound on the disk space needed.
    pub(super) fn data_size(&self) -> u64 {
        let data = self.parts.iter().filter(|part| part.source != PartSource::Zeros);
        data.map(|part| part.size).sum()
    }

    /// All bytes of the file, if they came with the manifest.
    pub(super) fn inline(&self) -> Option<Bytes> {
        match &self.parts[..] {
            [] if self.size == 0 => Some(Bytes::new()),
            [FilePart { source: PartSource::Inline(bytes), .. }] => Some(bytes.clone()),
            _ => None,
        }
    }

    /// The read steps for `range`, in order and clamped to the file.
    pub(super) fn read(&self, range: Range<u64>) -> impl Iterator<Item = ReadStep> + '_ {
        let first = self.parts.partition_point(|part| part.end() <= range.start);
        let end = if range.is_empty() { 0 } else { range.end };
        let touched = self.parts[first..].iter().take_while(move |part| part.offset < end);
        touched.map(move |part| part.read(&range))
    }
}

impl FilePart {
    fn end(&self) -> u64 {
        self.offset + self.size
    }

    /// The read step for this extent's overlap with `range`, which must not be empty.
    fn read(&self, range: &Range<u64>) -> ReadStep {
        let (offset, end) = (range.start.max(self.offset), range.end.min(self.end()));
        assert!(offset < end, "a part that the range does not touch is not read");
        let needed = (offset - self.offset) as usize..(end - self.offset) as usize;
        match &self.source {
            PartSource::Inline(bytes) => ReadStep::Take { offset, bytes: bytes.slice(needed) },
            PartSource::Zeros => ReadStep::Zeros { offset, count: needed.len() },
            PartSource::Chunk(chunk, ticket) => {
                let (chunk, ticket, size) = (*chunk, *ticket, self.size as usize);
                ReadStep::Fetch(PartRead { chunk, ticket, offset, size, needed })
            }
        }
    }
}

impl ReadStep {
    /// File offset of the first byte.
    pub(crate) fn offset(&self) -> u64 {
        match self {
            ReadStep::Take { offset, .. } | ReadStep::Zeros { offset, .. } => *offset,
            ReadStep::Fetch(part) => part.offset,
        }
    }

    /// Length in bytes.
    pub(crate) fn size(&self) -> usize {
        match self {
            ReadStep::Take { bytes, .. } => bytes.len(),
            ReadStep::Fetch(part) => part.needed.len(),
            ReadStep::Zeros { count, .. } => *count,
        }
    }

    /// Whether the bytes match. Always false for a partial chunk, which has no hash.
    pub(super) fn matches_bytes(&self, bytes: &[u8]) -> bool {
        match self {
            ReadStep::Take { bytes: wanted, .. } => wanted == bytes,
            ReadStep::Fetch(part) => part.size == bytes.len() && chunk::chunk_id(bytes) == part.chunk,
            ReadStep::Zeros { .. } => bytes.iter().all(|byte| *byte == 0),
        }
    }
}

impl PartRead {
    /// Offset and length within the chunk, if a partial read is worthwhile.
    pub(super) fn excerpt(&self) -> Option<(u32, u32)> {
        let (start, count) = (self.needed.start, self.needed.len());
        (count * EXCERPT_SHARE <= self.size).then_some((start as u32, count as u32))
    }

    /// Accepts the result of a [`PartRead::excerpt`] read; `Corrupt` if the length is wrong.
    pub(super) fn take_excerpt(&self, bytes: Bytes) -> Result<Bytes> {
        if bytes.len() != self.needed.len() {
            return Err(Error::corrupt(format!("chunk {} is not as long as its manifest says", self.chunk)));
        }
        Ok(bytes)
    }

    /// Slices the needed bytes from a whole chunk without copying; `Corrupt` if its size differs from the
    /// manifest.
    pub(super) fn take(&self, bytes: Bytes) -> Result<Bytes> {
        if bytes.len() != self.size {
            return Err(Error::corrupt(format!("chunk {} is not as long as its manifest says", self.chunk)));
        }
        Ok(bytes.slice(self.needed.clone()))
    }
}
