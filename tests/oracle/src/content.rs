//! Seeded file contents: all distinct, but with prefixes shared between files and clients to exercise
//! deduplication.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use chunk::manifest::{self, ChunkRef, Manifest, TreeBuilder};
use chunk::split::SplitRule;
use env::Random;
use serde::{Deserialize, Serialize};
use types::ChunkId;
use types::limits::{
    INLINE_SIZE_MAX, KIB, MANIFEST_INLINE_COUNT_MAX, MIB, STRIPE_SIZE_MIN, UPLOAD_WINDOW_SIZE,
};

use crate::mix::{SizeClass, SizeWeights};

/// Number of shared prefixes.
const PREFIX_COUNT: u64 = 4;
/// Content up to this size shares nothing: it is a single chunk, which includes its unique tail.
const UNSHARED_SIZE: u64 = 128 * KIB as u64;
/// Size of the unique tail after a shared prefix.
const TAIL_SIZE: u64 = 16 * KIB as u64;
/// Period of compressible content, in bytes.
const PERIOD: u64 = 64 * KIB as u64;
/// Large enough to need a manifest tree, yet small enough that the reader never blocks on
/// `UPLOAD_WINDOW_SIZE`, which racing uploads share. It would block on its own thread, stalling the paused
/// clock.
const TREE_SIZES: Range<usize> = 22 * MIB..26 * MIB;
const _: () = assert!(TREE_SIZES.end + 4 * MIB <= UPLOAD_WINDOW_SIZE);
/// The minimum size at which all contents are distinct.
const SIZE_MIN: u64 = 16;

/// BLAKE3 hash of the requested bytes.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Hash(pub [u8; 32]);

impl Hash {
    /// The hash of these bytes.
    pub fn of(bytes: &[u8]) -> Self {
        Self(*blake3::hash(bytes).as_bytes())
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0[..6].iter().try_for_each(|b| write!(f, "{b:02x}"))
    }
}

/// Describes the content of a version written by the workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownContent {
    /// Regenerates the bytes.
    pub recipe: Recipe,
    /// Hash of the whole content.
    pub hash: Hash,
    /// The content id expected in the journal and listings.
    pub root: ChunkId,
}

impl KnownContent {
    /// Generates a recipe's bytes and their description.
    pub fn make(recipe: Recipe) -> (Bytes, Self) {
        let bytes = Bytes::from(recipe.bytes(0..recipe.size));
        let content = Self { recipe, hash: Hash::of(&bytes), root: root_of(&bytes) };
        (bytes, content)
    }

    /// Hash of the content's bytes in `range`.
    pub fn hash_of(&self, range: &Range<u64>) -> Hash {
        Hash::of(&self.recipe.bytes(range.clone()))
    }
}

/// The parameters from which a file's bytes are generated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Recipe {
    /// The same for all contents in a run.
    pub seed: u64,
    /// The writing client.
    pub client: usize,
    /// Sequence number within that client.
    pub number: u64,
    /// Length of the shared prefix.
    pub prefix_size: u64,
    /// Total size in bytes.
    pub size: u64,
}

impl Recipe {
    /// The bytes in `range`, truncated at the end of the content.
    pub fn bytes(&self, range: Range<u64>) -> Vec<u8> {
        let (start, end) = (range.start.min(self.size), range.end.min(self.size));
        let mut bytes = Vec::with_capacity(end.saturating_sub(start) as usize);
        let shared = self.number % PREFIX_COUNT;
        let prefix = Stream::new(&[self.seed, shared], shared == 0);
        prefix.append(start.min(self.prefix_size)..end.min(self.prefix_size), &mut bytes);
        let own = Stream::new(&[self.seed, self.client as u64, self.number], self.number.is_multiple_of(3));
        own.append(start.max(self.prefix_size)..end.max(self.prefix_size), &mut bytes);
        bytes
    }
}

/// An endless deterministic byte stream.
struct Stream {
    hasher: blake3::Hasher,
    period: u64,
}

impl Stream {
    fn new(numbers: &[u64], is_compressible: bool) -> Self {
        let mut hasher = blake3::Hasher::new();
        for number in numbers {
            hasher.update(&number.to_le_bytes());
        }
        Self { hasher, period: if is_compressible { PERIOD } else { u64::MAX } }
    }

    fn append(&self, range: Range<u64>, bytes: &mut Vec<u8>) {
        let mut reader = self.hasher.finalize_xof();
        let mut at = range.start;
        while at < range.end {
            let within = at % self.period;
            let count = (range.end - at).min(self.period - within);
            let filled = bytes.len();
            bytes.resize(filled + count as usize, 0);
            reader.set_position(within);
            reader.fill(&mut bytes[filled..]);
            at += count;
        }
    }
}

/// Computes the content id exactly as the client library does.
fn root_of(bytes: &Bytes) -> ChunkId {
    if bytes.len() <= INLINE_SIZE_MAX {
        return chunk::chunk_id(bytes);
    }
    let rule = SplitRule::for_size(bytes.len() as u64);
    let chunks = rule.split(bytes.clone());
    let chunks = chunks.map(|part| ChunkRef { id: chunk::chunk_id(&part), size: part.len() as u32 });
    let chunks: Vec<ChunkRef> = chunks.collect();
    let content = if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
        manifest::Content::Chunks(chunks)
    } else {
        let mut builder = TreeBuilder::new();
        chunks.iter().for_each(|chunk| builder.push(*chunk));
        builder.finish()
    };
    manifest::content_root(&Manifest { size: bytes.len() as u64, rule: rule.id, content })
}

/// Generates random contents for one client.
#[derive(Clone, Debug)]
pub(crate) struct ContentGenerator {
    seed: u64,
    client: usize,
    number: u64,
}

impl ContentGenerator {
    /// Creates the generator for `client`. Contents with one `seed` share prefixes.
    pub fn new(seed: u64, client: usize) -> Self {
        Self { seed, client, number: 0 }
    }

    /// Draws a recipe for new, unique content.
    pub fn draw(&mut self, sizes: &SizeWeights, random: &Random) -> Recipe {
        let between = |range: Range<usize>| range.start as u64 + random.below(range.len() as u64);
        let size = match sizes.draw(random) {
            SizeClass::Inline => between(0..INLINE_SIZE_MAX + 1).max(SIZE_MIN),
            SizeClass::Replica => between(INLINE_SIZE_MAX + 1..STRIPE_SIZE_MIN),
            SizeClass::Stripe => between(STRIPE_SIZE_MIN..512 * KIB),
            SizeClass::Chunks => between(512 * KIB..4 * MIB),
            SizeClass::Tree => between(TREE_SIZES),
        };
        self.number += 1;
        let prefix_size = if size <= UNSHARED_SIZE { 0 } else { size - TAIL_SIZE };
        Recipe { seed: self.seed, client: self.client, number: self.number, prefix_size, size }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::mix::Mix;

    fn recipe(client: usize, number: u64, size: u64) -> Recipe {
        let prefix_size = if size <= UNSHARED_SIZE { 0 } else { size - TAIL_SIZE };
        Recipe { seed: 7, client, number, prefix_size, size }
    }

    fn chunks(recipe: Recipe) -> BTreeSet<ChunkId> {
        let (bytes, _) = KnownContent::make(recipe);
        SplitRule::for_size(recipe.size).split(bytes).map(|part| chunk::chunk_id(&part)).collect()
    }

    #[test]
    fn contents_are_distinct_and_reproducible() {
        let sizes = SizeWeights { tree: 0, ..Mix::default().sizes };
        let make = |client| {
            let (mut generator, random) = (ContentGenerator::new(1, client), Random::seeded(client as u64));
            (0..30).map(|_| KnownContent::make(generator.draw(&sizes, &random)).1).collect::<Vec<_>>()
        };
        let hashes: BTreeSet<Hash> = make(0).into_iter().chain(make(1)).map(|content| content.hash).collect();
        assert_eq!(hashes.len(), 60);
        assert_eq!(make(0), make(0));
        assert_ne!(recipe(0, 1, SIZE_MIN).bytes(0..99), recipe(1, 1, SIZE_MIN).bytes(0..99));
    }

    #[test]
    fn a_range_matches_the_full_content() {
        for recipe in [recipe(0, 1, 300_000), recipe(0, 4, 300_000), recipe(0, 3, 100_000)] {
            let whole = recipe.bytes(0..u64::MAX);
            assert_eq!(whole.len() as u64, recipe.size);
            for range in [0..10, 65_530..65_540, 99_999..200_001, 299_000..400_000, 400_000..500_000, 5..5] {
                let end = range.end.min(recipe.size) as usize;
                let want = whole.get(range.start as usize..end).unwrap_or_default();
                assert!(recipe.bytes(range.clone()) == want, "{recipe:?} {range:?}");
            }
        }
    }

    #[test]
    fn chunks_repeat_between_clients() {
        // Both have the shared prefix of contents numbered 1 modulo 4.
        let (a, b) = (chunks(recipe(0, 1, 3_000_000)), chunks(recipe(1, 5, 2_000_000)));
        assert!(a.intersection(&b).count() + 3 >= b.len() && b.len() >= 5, "{} of {}", a.len(), b.len());
        assert!(chunks(recipe(0, 2, 2_000_000)).is_disjoint(&a));
    }

    #[test]
    fn the_largest_contents_need_a_manifest_tree() {
        let sizes = SizeWeights { inline: 0, replica: 0, stripe: 0, chunks: 0, tree: 1 };
        for client in 0..2 {
            let recipe = ContentGenerator::new(1, client).draw(&sizes, &Random::seeded(1));
            assert!(TREE_SIZES.contains(&(recipe.size as usize)));
            for number in 1..=PREFIX_COUNT {
                let size = TREE_SIZES.start as u64;
                let chunks = chunks(Recipe { number, size, prefix_size: size - TAIL_SIZE, ..recipe });
                // Compressible content is periodic, so its chunks are long and identical.
                let is_tree = chunks.len() > MANIFEST_INLINE_COUNT_MAX;
                assert!(is_tree || number == PREFIX_COUNT, "{number}: {}", chunks.len());
            }
        }
    }
}
