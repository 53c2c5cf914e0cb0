//! The FastCDC 2020 boundary search, run in four parallel lanes.
//!
//! Owns: finding the same boundary as the library's `cut`, faster and incrementally. A test compares the two.
//! Knows nothing of: input sources.
//!
//! The hash is a dependency chain: each byte waits for the previous one, at three cycles per two bytes,
//! although the processor could do four times as much. But the hash shifts by one bit per byte, so it depends
//! only on the last 64 bytes, and a second chain can start anywhere with 64 bytes of warm-up. Four chains on
//! one core: 1.4 -> 3.4 GB/s.

use std::borrow::Cow;

use fastcdc::v2020::{self, Normalization};
use types::limits::KIB;

use super::rule::SplitRule;

/// Level 2 keeps sizes close to the average: fewer tiny chunks to index, fewer cuts forced at the maximum.
pub(super) const NORMALIZATION: Normalization = Normalization::Level2;

/// The hash depends on this many preceding bytes: one per bit.
const WINDOW_SIZE: usize = u64::BITS as usize;
/// Number of parallel chains. With more, their hashes do not fit in registers.
const LANES: usize = 4;
/// Bytes per lane: much larger than [`WINDOW_SIZE`], but cheap to search again when a lane contains a cut.
const LANE_SIZE: usize = 2 * KIB;

/// The search for the end of one chunk. It resumes where it stopped when more of the chunk has arrived.
#[derive(Debug)]
pub(super) struct Scan {
    gear: &'static [u64; 256],
    hash: u64,
    /// Bytes of the chunk that have been searched; those below the smallest size are skipped.
    done: usize,
}

impl Scan {
    pub(super) fn new() -> Self {
        let (Cow::Borrowed(gear), _) = v2020::get_gear_with_seed(0) else {
            unreachable!("without a seed the library returns its static table");
        };
        Self { gear: gear.try_into().expect("one number per value of a byte"), hash: 0, done: 0 }
    }

    /// Length of the chunk that `bytes` begin with, or `None` when more are needed. After `None`, call again
    /// with the same bytes and more. `is_last` means that no input follows.
    pub(super) fn cut(&mut self, rule: &SplitRule, bytes: &[u8], is_last: bool) -> Option<usize> {
        let bytes = &bytes[..bytes.len().min(rule.max)];
        // FastCDC takes two bytes at a time: a final odd byte is never a cut point.
        let end = bytes.len() & !1;
        self.done = self.done.max(rule.min);
        let (strict, relaxed) = v2020::select_masks(rule.avg, NORMALIZATION);
        let is_complete = bytes.len() == rule.max || is_last;
        for (limit, mask) in [(rule.avg.min(end), strict), (end, relaxed)] {
            if self.done < limit {
                // Less than a block is slow to search, so it waits for the bytes that follow.
                let is_open = !is_complete && limit == end;
                let size = limit - self.done;
                let size = if is_open { size - size % (LANES * LANE_SIZE) } else { size };
                if let Some(index) = self.find(&bytes[self.done..][..size], mask) {
                    return Some(self.done + index);
                }
                self.done += size;
                if is_open {
                    break;
                }
            }
        }
        is_complete.then_some(bytes.len())
    }

    /// Index of the first byte of `piece` at which the hash, after that byte, has no bit of `mask`.
    fn find(&mut self, piece: &[u8], mask: u64) -> Option<usize> {
        let mut start = 0;
        while let Some(block) = piece[start..].first_chunk() {
            let Some(hash) = self.scan_block(block, mask) else { break };
            self.hash = hash;
            start += block.len();
        }
        let found = piece[start..].iter().position(|byte| {
            self.hash = self.next(self.hash, *byte);
            self.hash & mask == 0
        });
        found.map(|index| start + index)
    }

    /// The hash after a block that holds no cut, or `None` if it holds one. Not inlined: its loop needs all registers.
    #[inline(never)]
    fn scan_block(&self, block: &[u8; LANES * LANE_SIZE], mask: u64) -> Option<u64> {
        let (lanes, _) = block.as_chunks::<LANE_SIZE>();
        let mut hashes = [self.hash; LANES];
        for (lane, hash) in hashes.iter_mut().enumerate().skip(1) {
            let before = &lanes[lane - 1][LANE_SIZE - WINDOW_SIZE..];
            *hash = before.iter().fold(0, |hash, byte| self.next(hash, *byte));
        }
        let [a, b, c, d] = lanes else { unreachable!("the block is as long as its lanes") };
        // Without `zip`, which only a build with one codegen unit is sure to inline.
        for at in 0..LANE_SIZE {
            let [w, x, y, z] = hashes;
            hashes = [self.next(w, a[at]), self.next(x, b[at]), self.next(y, c[at]), self.next(z, d[at])];
            if hashes.iter().any(|hash| hash & mask == 0) {
                return None;
            }
        }
        Some(hashes[LANES - 1])
    }

    #[inline]
    fn next(&self, hash: u64, byte: u8) -> u64 {
        (hash << 1).wrapping_add(self.gear[usize::from(byte)])
    }
}
