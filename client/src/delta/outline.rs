//! The serialized chunk list of a local file.
//!
//! Owns: the format: version (1 byte), split rule (1), per chunk its id (32) and size (4, little-endian), and the first
//! 8 bytes of the BLAKE3 of all that. An outline is only a hint, so an unreadable one counts as empty.

use std::io;

use bytes::Bytes;
use chunk::manifest::ChunkRef;
use env::File;
use types::ChunkId;
use types::limits::CHUNK_SIZE_MAX;

use super::reading::read_chunk;

const VERSION: u8 = 1;
const ENTRY_SIZE: usize = 36;
const CHECKSUM_SIZE: usize = 8;

/// An opaque description of one content on the local disk. Empty means unknown. A damaged or stale one costs time and
/// bandwidth, never correctness.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outline(pub Bytes);

impl Outline {
    /// Whether a file has exactly the described content. False if the outline is empty. Blocking.
    pub fn describes(&self, file: &dyn File) -> io::Result<bool> {
        let (chunks, mut offset) = (self.chunks(), 0);
        if chunks.is_empty() || chunks.iter().map(|chunk| u64::from(chunk.size)).sum::<u64>() != file.len()? {
            return Ok(false);
        }
        for chunk in chunks {
            if read_chunk(file, chunk, offset)?.is_none() {
                return Ok(false);
            }
            offset += u64::from(chunk.size);
        }
        Ok(true)
    }

    pub(super) fn of(rule: u8, chunks: &[ChunkRef]) -> Self {
        let mut bytes = vec![VERSION, rule];
        for chunk in chunks {
            bytes.extend_from_slice(&chunk.id.0);
            bytes.extend_from_slice(&chunk.size.to_le_bytes());
        }
        let checksum = blake3::hash(&bytes);
        bytes.extend_from_slice(&checksum.as_bytes()[..CHECKSUM_SIZE]);
        Self(bytes.into())
    }

    /// The id of the split rule, and the chunks in file order.
    pub(super) fn parse(&self) -> Option<(u8, Vec<ChunkRef>)> {
        let (checked, checksum) = self.0.split_last_chunk::<CHECKSUM_SIZE>()?;
        let [VERSION, rule, entries @ ..] = checked else { return None };
        let (entries, rest) = entries.as_chunks::<ENTRY_SIZE>();
        if !rest.is_empty() || !blake3::hash(checked).as_bytes().starts_with(checksum) {
            return None;
        }
        let parse = |entry: &[u8; ENTRY_SIZE]| {
            let (id, size) = (ChunkId(*entry.first_chunk()?), u32::from_le_bytes(*entry.last_chunk()?));
            (1..=CHUNK_SIZE_MAX).contains(&(size as usize)).then_some(ChunkRef { id, size })
        };
        Some((*rule, entries.iter().map(parse).collect::<Option<_>>()?))
    }

    /// The chunks in file order; none if unknown.
    pub(super) fn chunks(&self) -> Vec<ChunkRef> {
        self.parse().map(|(_, chunks)| chunks).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chunks(sizes: &[u32]) -> Vec<ChunkRef> {
        sizes.iter().map(|size| ChunkRef { id: ChunkId([*size as u8; 32]), size: *size }).collect()
    }

    #[test]
    fn any_damage_makes_an_outline_empty() {
        let outline = Outline::of(2, &chunks(&[5, 70_000]));
        assert_eq!(outline.parse(), Some((2, chunks(&[5, 70_000]))));
        for at in 0..outline.0.len() {
            let mut flipped = outline.0.to_vec();
            flipped[at] ^= 1;
            assert_eq!(Outline(flipped.into()).parse(), None, "byte {at} flipped");
            assert_eq!(Outline(outline.0.slice(..at)).parse(), None, "cut at {at}");
        }
    }

    #[test]
    fn impossible_sizes_are_refused() {
        for size in [0, CHUNK_SIZE_MAX as u32 + 1] {
            assert_eq!(Outline::of(1, &chunks(&[size])).parse(), None);
        }
    }
}
