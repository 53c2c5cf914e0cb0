//! The manifest tree that a chunk list implies. Pure.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use chunk::manifest::{ChunkRef, Content, ManifestNode, TreeBuilder, parse_node};
use proto::transfer::PATCH_BASE_COUNT_MAX;
use types::limits::MANIFEST_INLINE_COUNT_MAX;
use types::{ChunkId, Result};

/// The nodes of a manifest tree; none for a list that needs no tree.
#[derive(Debug)]
pub(super) struct TreeNodes {
    /// The manifest's content.
    pub content: Content,
    /// The distinct nodes of each level, leaves first.
    pub levels: Vec<BTreeMap<ChunkId, (ManifestNode, Bytes)>>,
    /// The nodes by level and by the file offset at which they end.
    ends: BTreeMap<(u8, u64), ChunkId>,
}

impl TreeNodes {
    pub(super) fn build(chunks: &[ChunkRef]) -> Result<Self> {
        let (mut levels, mut ends) = (Vec::new(), BTreeMap::new());
        if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
            return Ok(Self { content: Content::Chunks(chunks.to_vec()), levels, ends });
        }
        let mut builder = TreeBuilder::new();
        chunks.iter().for_each(|chunk| builder.push(*chunk));
        let (content, mut level_ends) = (builder.finish(), BTreeMap::<u8, u64>::new());
        while let Some((id, bytes)) = builder.next_node() {
            let node = parse_node(&bytes)?;
            let end = level_ends.entry(node.level).or_default();
            *end += node.size();
            ends.insert((node.level, *end), id);
            levels.resize_with(levels.len().max(usize::from(node.level) + 1), BTreeMap::new);
            levels[usize::from(node.level)].insert(id, (node, bytes));
        }
        Ok(Self { content, levels, ends })
    }

    pub(super) fn get(&self, level: u8, id: ChunkId) -> Option<&Bytes> {
        self.levels.get(usize::from(level))?.get(&id).map(|(_, bytes)| bytes)
    }

    /// The concatenated bytes of the first few nodes of a level that cover these bytes of the file.
    pub(super) fn covering(&self, level: u8, range: Range<u64>) -> Bytes {
        let mut bytes = Vec::new();
        let following = self.ends.range((level, range.start + 1)..=(level, u64::MAX));
        for ((_, end), id) in following.take(PATCH_BASE_COUNT_MAX) {
            bytes.extend_from_slice(&self.levels[usize::from(level)][id].1);
            if *end >= range.end {
                break;
            }
        }
        bytes.into()
    }
}
