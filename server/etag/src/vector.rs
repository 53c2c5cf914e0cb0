//! MD5's compression function (RFC 1321) with one message in each lane of a vector. A hot path.

use std::array::from_fn;

use fearless_simd::prelude::*;
use fearless_simd::{Level, u8x64, u32x16};

use crate::limits::LANE_COUNT;
use crate::state::{BLOCK_SIZE, State};

/// Advances up to [`LANE_COUNT`] hashes by as many blocks each. False if the processor lacks AVX2.
pub(crate) fn advance(lanes: &mut [(&mut State, &[u8])]) -> bool {
    let Some(simd) = Level::new().as_avx2() else { return false };
    simd.vectorize(
        #[inline(always)]
        || advance_with(simd, lanes),
    );
    true
}

/// Lanes without a message repeat the first. What is not inlined here cannot use the vector instructions.
#[inline(always)]
fn advance_with<S: Simd>(simd: S, lanes: &mut [(&mut State, &[u8])]) {
    let lane = |index: usize| lanes.get(index).unwrap_or(&lanes[0]);
    let messages: [&[[u8; BLOCK_SIZE]]; LANE_COUNT] = from_fn(|index| lane(index).1.as_chunks().0);
    let mut state: [u32x16<S>; 4] = from_fn(|word| u32x16::from_fn(simd, |index| lane(index).0.words[word]));
    let mut input = [state[0]; LANE_COUNT];
    for block in 0..messages[0].len() {
        for (row, message) in input.iter_mut().zip(&messages) {
            *row = u8x64::from_slice(simd, &message[block]).bitcast();
        }
        // Four perfect shuffles turn each lane's words into each word's lanes.
        input = shuffle(shuffle(shuffle(shuffle(input))));
        compress(&mut state, &input);
    }
    for (index, (hash, _)) in lanes.iter_mut().enumerate() {
        hash.words = state.map(|words| words[index]);
    }
}

#[inline(always)]
fn shuffle<S: Simd>(rows: [u32x16<S>; 16]) -> [u32x16<S>; 16] {
    let mut shuffled = rows;
    for at in 0..8 {
        (shuffled[2 * at], shuffled[2 * at + 1]) = rows[at].interleave(rows[at + 8]);
    }
    shuffled
}

#[inline(always)]
fn compress<S: Simd>(state: &mut [u32x16<S>; 4], input: &[u32x16<S>; 16]) {
    let mut chain = *state;
    macro_rules! steps {
        ($($step:literal)*) => {$(chain = step::<S, $step>(chain, input);)*};
    }
    steps!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31);
    steps!(32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 63);
    for (word, added) in state.iter_mut().zip(chain) {
        *word += added;
    }
}

#[inline(always)]
fn step<S: Simd, const STEP: usize>([a, b, c, d]: [u32x16<S>; 4], input: &[u32x16<S>; 16]) -> [u32x16<S>; 4] {
    let (mixed, word) = match STEP / 16 {
        0 => (d ^ (b & (c ^ d)), STEP),
        1 => ((c & !d) + (b & d), 5 * STEP + 1),
        2 => (c ^ d ^ b, 3 * STEP + 5),
        _ => (c ^ (b | !d), 7 * STEP),
    };
    let (sum, shift) = (a + (input[word % 16] + SINES[STEP]) + mixed, SHIFTS[STEP / 16][STEP % 4]);
    [d, ((sum << shift) | (sum >> (32 - shift))) + b, b, c]
}

const SHIFTS: [[u32; 4]; 4] = [[7, 12, 17, 22], [5, 9, 14, 20], [4, 11, 16, 23], [6, 10, 15, 21]];

/// `abs(sin(step + 1)) * 2^32`.
#[rustfmt::skip]
const SINES: [u32; 64] = [
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
];
