//! Lists the chunks of a version.

use chunk::manifest::{ChunkRef, Content, Entry, parse_node};
use proto::namespace::Opened;
use proto::seal::Ticket;
use types::{Error, Result};

use crate::blocks::{Blocks, Wanted};

/// Consecutive chunks of a version.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pieces {
    /// File offset of the first chunk.
    pub start: u64,
    /// In file order.
    pub chunks: Vec<ChunkRef>,
}

impl Pieces {
    /// File offset of the end of the last chunk.
    pub fn end(&self) -> u64 {
        self.start + self.chunks.iter().map(|chunk| u64::from(chunk.size)).sum::<u64>()
    }

    /// Adds the next chunk of the file, unless it ends before a position.
    fn push(&mut self, chunk: ChunkRef, start: u64) {
        match self.chunks.is_empty() && self.start + u64::from(chunk.size) <= start {
            true => self.start += u64::from(chunk.size),
            false => self.chunks.push(chunk),
        }
    }
}

impl Blocks {
    /// Lists up to `count` chunks of a version, from the one that contains offset `start`.
    pub async fn list_pieces(&self, opened: &Opened, start: u64, count: usize) -> Result<Pieces> {
        let mut pieces = Pieces::default();
        match &opened.manifest.content {
            Content::Inline(bytes) if bytes.is_empty() => {}
            Content::Inline(bytes) => {
                pieces.push(ChunkRef { id: chunk::chunk_id(bytes), size: bytes.len() as u32 }, start);
            }
            Content::Chunks(chunks) => chunks.iter().for_each(|chunk| pieces.push(*chunk, start)),
            Content::Tree { root, count: all, .. } => {
                let ticket = opened
                    .tickets
                    .first()
                    .ok_or_else(|| Error::internal("no ticket for the root of the manifest tree"))?;
                let root = Entry { id: *root, size: opened.manifest.size, count: *all };
                self.walk((root, *ticket), &mut pieces, (start, count)).await?;
            }
            Content::Sealed { .. } => return Err(Error::corrupt("this version's content is still sealed")),
        }
        pieces.chunks.truncate(count);
        Ok(pieces)
    }

    /// Visits the manifest nodes that overlap the wanted range, in file order.
    async fn walk(
        &self,
        root: (Entry, Ticket),
        pieces: &mut Pieces,
        (start, count): (u64, usize),
    ) -> Result<()> {
        let mut ahead = vec![root];
        while let Some((entry, ticket)) = ahead.pop().filter(|_| pieces.chunks.len() < count) {
            if pieces.chunks.is_empty() && pieces.start + entry.size <= start {
                pieces.start += entry.size;
                continue;
            }
            let (bytes, tickets) = self.get_chunk(entry.id, Wanted::Node, ticket).await?;
            let node = parse_node(&bytes)?;
            if node.level > 0 {
                ahead.extend(node.entries.into_iter().zip(tickets).rev());
                continue;
            }
            for Entry { id, size, .. } in node.entries {
                pieces.push(ChunkRef { id, size: size as u32 }, start);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use types::ChunkId;

    use super::*;

    #[test]
    fn pieces_start_at_the_chunk_containing_the_offset() {
        for (start, want) in [(0, (0, 3)), (4, (0, 3)), (5, (5, 2)), (11, (10, 1)), (15, (15, 0))] {
            let mut pieces = Pieces::default();
            (0..3).for_each(|id| pieces.push(ChunkRef { id: ChunkId([id; 32]), size: 5 }, start));
            assert_eq!((pieces.start, pieces.chunks.len()), want, "{start}");
            assert_eq!(pieces.end(), 15);
        }
    }
}
