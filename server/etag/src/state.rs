//! The MD5 of one message, and advancing several of them in step.

use crate::limits::LANE_COUNT;

/// MD5 takes its input in blocks of this size.
pub(crate) const BLOCK_SIZE: usize = 64;

/// A message's hash so far.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) words: [u32; 4],
    size: u64,
}

impl Default for State {
    fn default() -> Self {
        Self { words: [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476], size: 0 }
    }
}

impl State {
    /// The digest of the message that ends with `rest`.
    pub(crate) fn finalize(&mut self, rest: &[u8]) -> [u8; 16] {
        let bit_count = (self.size + rest.len() as u64).wrapping_mul(8);
        let mut end = [rest, &[0x80]].concat();
        end.resize((end.len() + 8).next_multiple_of(BLOCK_SIZE) - 8, 0);
        end.extend(bit_count.to_le_bytes());
        advance(&mut [(self, &end)]);
        std::array::from_fn(|at| self.words[at / 4].to_le_bytes()[at % 4])
    }
}

/// Advances each hash by its bytes. All have the same number of whole blocks.
pub(crate) fn advance(lanes: &mut [(&mut State, &[u8])]) {
    let size = lanes.first().map_or(0, |(_, bytes)| bytes.len());
    assert!(size.is_multiple_of(BLOCK_SIZE) && lanes.len() <= LANE_COUNT, "whole blocks, a lane for each");
    for (state, bytes) in lanes.iter_mut() {
        assert_eq!(bytes.len(), size, "the lanes advance in step");
        state.size += size as u64;
    }
    // The vector costs as much as two single hashes, however few of its lanes are used.
    #[cfg(target_arch = "x86_64")]
    if lanes.len() > 2 && crate::vector::advance(lanes) {
        return;
    }
    for (state, bytes) in lanes {
        bytes.as_chunks().0.iter().for_each(|block| fast_md5::transform(&mut state.words, block));
    }
}
