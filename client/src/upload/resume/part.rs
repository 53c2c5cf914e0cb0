//! The open, not yet full part of an upload. Pure.

use chunk::manifest::{ChunkRef, Content, Manifest};
use chunk::split::SplitRule;
use proto::seal::Receipt;
use types::limits::MANIFEST_INLINE_COUNT_MAX;

/// A stored chunk and its receipt.
pub(super) type Stored = (ChunkRef, Receipt);

/// Collects chunks up to the size limit of an inline list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OpenPart {
    /// Part number, from 1.
    pub number: u32,
    /// In file order.
    pub chunks: Vec<Stored>,
}

impl OpenPart {
    /// The first part of an upload.
    pub(super) fn first() -> Self {
        Self { number: 1, chunks: Vec::new() }
    }

    /// True when the next chunk belongs to the next part.
    pub(super) fn is_full(&self) -> bool {
        self.chunks.len() >= MANIFEST_INLINE_COUNT_MAX
    }

    /// The following part.
    pub(super) fn next(&self) -> Self {
        Self { number: self.number + 1, chunks: Vec::new() }
    }

    /// Total size of its chunks in bytes.
    pub(super) fn size(&self) -> u64 {
        self.chunks.iter().map(|(chunk, _)| u64::from(chunk.size)).sum()
    }

    /// The part's manifest and receipts.
    pub(super) fn content(&self, rule: SplitRule) -> (Manifest, Vec<Receipt>) {
        let (chunks, receipts) = self.chunks.iter().copied().unzip();
        (Manifest { size: self.size(), rule: rule.id, content: Content::Chunks(chunks) }, receipts)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;
    use types::limits::MIB;

    use super::*;

    fn noise(size: usize) -> Bytes {
        let mut bytes = vec![0; size];
        blake3::Hasher::new().update(b"resume test").finalize_xof().fill(&mut bytes);
        bytes.into()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        /// Only the last chunk received can have a different boundary than in the whole file.
        #[test]
        fn a_file_that_came_in_pieces_has_the_same_chunks(
            size in 0..4 * MIB,
            ends in prop::collection::vec(0..4 * MIB, 0..20),
        ) {
            let (rule, bytes) = (SplitRule::for_size(size as u64), noise(size));
            let mut ends: Vec<usize> = ends.into_iter().map(|end| end.min(size)).chain([size]).collect();
            ends.sort_unstable();
            let mut chunks: Vec<Bytes> = Vec::new();
            for end in ends {
                chunks.pop();
                let kept: usize = chunks.iter().map(Bytes::len).sum();
                chunks.extend(rule.split(bytes.slice(kept..end)));
            }
            prop_assert_eq!(chunks, rule.split(bytes).collect::<Vec<_>>());
        }
    }
}
