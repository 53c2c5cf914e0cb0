//! Patches between similar chunks, by the rsync algorithm (docs/internals/formats/patch.md).
//!
//! Owns: the signature and patch formats, and bounded work on untrusted ones. A patch is not proof of anything: the
//! receiver checks the result against its chunk id.
//! Knows nothing of: chunk similarity, chunk locations.

use bytes::Bytes;
use types::limits::CHUNK_SIZE_MAX;
use types::{Error, Result};

use crate::limits::{BLOCK_SIZE_MAX, BLOCK_SIZE_MIN, FALSE_MATCH_SIZE_MAX, SIGNATURE_SIZE_MAX};

/// Per block: the rolling hash (4 bytes) and the start of its BLAKE3 (8).
const ENTRY_SIZE: usize = 12;
/// The base of the polynomial rolling hash; part of the format.
const FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

type StrongHash = [u8; 8];

/// The block size that minimizes the signature plus one changed block, for a base of this size.
pub fn block_size_for(size: usize) -> u32 {
    size.saturating_mul(ENTRY_SIZE).isqrt().clamp(BLOCK_SIZE_MIN, BLOCK_SIZE_MAX) as u32
}

/// Hashes each whole block of `base`. The signature of several bases is the concatenation of theirs.
pub fn sign(base: &[u8], block_size: u32) -> Result<Bytes> {
    let mut signature = Vec::new();
    for block in base.chunks_exact(check_block_size(block_size)?) {
        signature.extend_from_slice(&weak(rolling(block)).to_le_bytes());
        signature.extend_from_slice(&strong(block));
    }
    Ok(signature.into())
}

/// Describes `target` as literal bytes and blocks of the signed bases. `Invalid` if the signature is malformed.
pub fn diff(signature: &[u8], block_size: u32, target: &[u8]) -> Result<Bytes> {
    let mut search = BlockSearch::new(signature, check_block_size(block_size)?)?;
    let (mut patch, mut done) = (Vec::new(), 0);
    while done < target.len() {
        let rest = &target[done..];
        let (literal_size, first) = search.find(rest).unwrap_or((rest.len(), 0));
        let count = search.run_length(first, &rest[literal_size..]);
        for number in [literal_size, first, count] {
            patch.extend_from_slice(&(number as u32).to_le_bytes());
        }
        patch.extend_from_slice(&rest[..literal_size]);
        done += literal_size + count * search.block_size;
    }
    Ok(patch.into())
}

/// Builds the target of a patch. `Invalid` if it is malformed, or the result would be larger than a chunk.
pub fn apply(mut patch: &[u8], block_size: u32, bases: &[Bytes]) -> Result<Bytes> {
    let block_size = check_block_size(block_size)?;
    let blocks: Vec<&[u8]> = bases.iter().flat_map(|base| base.chunks_exact(block_size)).collect();
    let invalid = |what: &str| Error::invalid(format!("the patch {what}"));
    let mut target = Vec::new();
    while !patch.is_empty() {
        let mut number = || {
            let (bytes, rest) = patch.split_first_chunk().ok_or_else(|| invalid("is truncated"))?;
            patch = rest;
            Ok::<_, Error>(u32::from_le_bytes(*bytes) as usize)
        };
        let (literal_size, first, count) = (number()?, number()?, number()?);
        let literal = patch.split_off(..literal_size).ok_or_else(|| invalid("is truncated"))?;
        let copied = blocks.get(first..).and_then(|rest| rest.get(..count));
        let copied = copied.ok_or_else(|| invalid("copies blocks that its bases do not have"))?;
        let size = literal_size + count * block_size;
        if target.len() + size > CHUNK_SIZE_MAX {
            return Err(invalid(&format!("produces more than the {CHUNK_SIZE_MAX} bytes of a chunk")));
        }
        target.reserve(size);
        target.extend_from_slice(literal);
        copied.iter().for_each(|block| target.extend_from_slice(block));
    }
    Ok(target.into())
}

fn check_block_size(block_size: u32) -> Result<usize> {
    let size = block_size as usize;
    if !(BLOCK_SIZE_MIN..=BLOCK_SIZE_MAX).contains(&size) {
        return Err(Error::invalid(format!(
            "a block has {BLOCK_SIZE_MIN} to {BLOCK_SIZE_MAX} bytes, not {block_size}"
        )));
    }
    Ok(size)
}

/// The blocks of a signature, searchable by hash.
struct BlockSearch {
    block_size: usize,
    /// By block index.
    strong: Vec<StrongHash>,
    /// Both hashes and the index of each block, sorted.
    sorted: Vec<(u32, StrongHash, usize)>,
    /// Whether any rolling hash has these upper 16 bits. Rejects most positions without a search.
    filter: Vec<bool>,
    /// Bytes that may still be hashed for false matches. A crafted signature could otherwise cost a block per
    /// byte.
    false_match_size_left: usize,
}

impl BlockSearch {
    fn new(signature: &[u8], block_size: usize) -> Result<Self> {
        let (entries, rest) = signature.as_chunks::<ENTRY_SIZE>();
        if !rest.is_empty() || signature.len() > SIGNATURE_SIZE_MAX {
            return Err(Error::invalid(format!(
                "a signature has {ENTRY_SIZE} bytes per block and at most {SIGNATURE_SIZE_MAX} in all, not {}",
                signature.len()
            )));
        }
        let (mut strong, mut sorted, mut filter) = (Vec::new(), Vec::new(), vec![false; 1 << 16]);
        for (index, &[a, b, c, d, ref hash @ ..]) in entries.iter().enumerate() {
            let weak = u32::from_le_bytes([a, b, c, d]);
            filter[weak as usize >> 16] = true;
            strong.push(*hash);
            sorted.push((weak, *hash, index));
        }
        sorted.sort_unstable();
        Ok(Self { block_size, strong, sorted, filter, false_match_size_left: FALSE_MATCH_SIZE_MAX })
    }

    /// The first position in `bytes` at which a block begins, and that block's index.
    fn find(&mut self, bytes: &[u8]) -> Option<(usize, usize)> {
        let size = self.block_size;
        let (mut hash, leaving_factor) = (rolling(bytes.get(..size)?), FACTOR.wrapping_pow(size as u32));
        for at in 0.. {
            let weak = weak(hash);
            if self.filter[weak as usize >> 16] && self.sorted.binary_search_by_key(&weak, |e| e.0).is_ok() {
                let wanted = (weak, strong(&bytes[at..at + size]));
                let found = self.sorted.get(self.sorted.partition_point(|e| (e.0, e.1) < wanted));
                match found.filter(|entry| (entry.0, entry.1) == wanted) {
                    Some((_, _, index)) => return Some((at, *index)),
                    None => self.false_match_size_left = self.false_match_size_left.checked_sub(size)?,
                }
            }
            let leaving = u64::from(bytes[at]).wrapping_mul(leaving_factor);
            hash = roll(hash.wrapping_sub(leaving), *bytes.get(at + size)?);
        }
        None
    }

    /// Number of consecutive blocks, starting at index `first`, that match the start of `bytes`.
    fn run_length(&self, first: usize, bytes: &[u8]) -> usize {
        let pairs = bytes.chunks_exact(self.block_size).zip(&self.strong[first..]);
        pairs.take_while(|(block, hash)| strong(block) == **hash).count()
    }
}

fn roll(hash: u64, byte: u8) -> u64 {
    hash.wrapping_add(byte.into()).wrapping_mul(FACTOR)
}

fn rolling(block: &[u8]) -> u64 {
    block.iter().fold(0, |hash, byte| roll(hash, *byte))
}

fn weak(rolling: u64) -> u32 {
    (rolling >> 32) as u32
}

fn strong(block: &[u8]) -> StrongHash {
    *blake3::hash(block).as_bytes().first_chunk().expect("BLAKE3 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proptest::prelude::*;

    use super::*;

    const BLOCK: u32 = 256;

    fn noise(size: usize) -> Vec<u8> {
        let mut bytes = vec![0; size];
        blake3::Hasher::new().update(b"delta test").finalize_xof().fill(&mut bytes);
        bytes
    }

    /// Makes a patch and checks that it yields the target.
    fn patch(bases: &[&[u8]], target: &[u8]) -> Bytes {
        let signature: Vec<u8> = bases.iter().flat_map(|base| sign(base, BLOCK).unwrap()).collect();
        let patch = diff(&signature, BLOCK, target).unwrap();
        let bases: Vec<Bytes> = bases.iter().map(|base| Bytes::copy_from_slice(base)).collect();
        assert!(apply(&patch, BLOCK, &bases).unwrap() == target);
        patch
    }

    #[test]
    fn an_edit_costs_one_block() {
        let old = noise(100 * 256);
        let edited = |range: std::ops::Range<usize>, with: &[u8]| {
            patch(&[&old], &[&old[..range.start], with, &old[range.end..]].concat()).len()
        };
        assert_eq!(edited(0..0, b""), 12);
        assert_eq!(edited(0..0, b"x"), 12 + 1);
        assert_eq!(edited(5000..5001, b"x"), 24 + 256);
        assert_eq!(edited(5000..5000, b"x"), 24 + 257);
        assert_eq!(edited(5000..5001, b""), 24 + 255);
        assert_eq!(patch(&[&old[12_800..], &old[..12_800]], &old).len(), 24);
        assert_eq!(patch(&[], &old).len(), 12 + old.len());
        assert_eq!(patch(&[&[0; 2560]], &[0; 2560]).len(), 12);
    }

    #[test]
    fn the_formats_are_frozen() {
        let (old, hex) =
            (noise(600), |bytes: Bytes| String::from_iter(bytes.iter().map(|b| format!("{b:02x}"))));
        expect!["cdc10dbb7c6ea8515e261caf2011773186d757f0d72afa3f"]
            .assert_eq(&hex(sign(&old, BLOCK).unwrap()));
        let new = [b"ab", &old[256..512], b"c"].concat();
        expect!["020000000100000001000000616201000000000000000000000063"]
            .assert_eq(&hex(patch(&[&old], &new)));
    }

    #[test]
    fn malformed_input_is_refused() {
        let bases = [Bytes::from(noise(1024 * 256))];
        let step = |numbers: [u32; 3]| numbers.map(u32::to_le_bytes).concat();
        for (patch, want) in [
            (vec![0; 11], "is truncated"),
            (step([1, 0, 0]), "is truncated"),
            (step([0, 1024, 1]), "do not have"),
            (step([0, u32::MAX, u32::MAX]), "do not have"),
            (step([0, 0, 1024]).repeat(17), "bytes of a chunk"),
        ] {
            let error = apply(&patch, BLOCK, &bases).unwrap_err();
            assert!(error.message().contains(want), "{error}");
        }
        for size in [0, 255, u32::MAX] {
            assert!(
                sign(b"", size).is_err() && diff(b"", size, b"").is_err() && apply(b"", size, &[]).is_err()
            );
        }
        assert!(diff(&[0; 13], BLOCK, b"").is_err());
        assert!(diff(&vec![0; (SIGNATURE_SIZE_MAX / 12 + 1) * 12], BLOCK, b"").is_err());
    }

    /// Unbounded, this search would hash 256 GiB.
    #[test]
    fn the_search_gives_up_on_a_signature_that_always_almost_matches() {
        let (zeros, size) = (vec![0; CHUNK_SIZE_MAX], BLOCK_SIZE_MAX as u32);
        let mut signature = sign(&zeros[..BLOCK_SIZE_MAX], size).unwrap().to_vec();
        signature[11] ^= 1;
        assert_eq!(diff(&signature, size, &zeros).unwrap().len(), 12 + zeros.len());
    }

    proptest! {
        #[test]
        fn any_arrangement_of_old_and_new_bytes_is_rebuilt(
            parts in proptest::collection::vec((0usize..9000, 0usize..1500), 0..8),
        ) {
            let all = noise(12_000);
            let target: Vec<u8> = parts.iter().flat_map(|(at, size)| all[*at..at + size].to_vec()).collect();
            patch(&[&all[..3000], &all[3000..6000]], &target);
        }
    }
}
