//! The Bloom filter in front of the index rows, and its online rebuild.
//!
//! False positives are harmless, so a rebuild can be slow: it scans the rows page by page, while new
//! registrations go into both the old and the new filter. Without a filter, every lookup reads the rows. No
//! lock is held while rows are read.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, RwLock};

use chunk::filter::{BloomFilter, MembershipFilter};
use proto::index::FilterStats;
use types::ChunkId;

/// Minimum filter capacity, in chunks.
pub const CAPACITY_MIN: u64 = 1 << 16;
/// Seed of the filters. Chunk ids are hashes already; the seed only has to stay the same forever.
const SEED: [u8; 32] = *b"CloudSync chunk existence filter";

/// The filters of a partition on this node.
#[derive(Debug, Default)]
pub struct Filters {
    /// The active filter; `None` until it has been built.
    serving: RwLock<Option<BloomFilter>>,
    rebuild: Mutex<Rebuild>,
    negatives: AtomicU64,
    positives: AtomicU64,
    /// Positives for chunks without a row.
    false_positives: AtomicU64,
    /// Many of its chunks have been deleted.
    is_outdated: AtomicBool,
}

/// The filter being built.
#[derive(Debug, Default)]
struct Rebuild {
    next: Option<BloomFilter>,
    /// Incremented when the state is replaced, which invalidates a rebuild in progress.
    round: u64,
    /// Chunks of applied commands that may not be visible to a scan yet.
    fresh: Vec<ChunkId>,
}

/// Identifies one rebuild.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Round(u64);

impl Filters {
    /// Tests which chunks may have a row, and updates the counters.
    pub fn may_contain<'a>(&self, chunks: impl Iterator<Item = &'a ChunkId>) -> Vec<bool> {
        let found: Vec<bool> = {
            let serving = self.serving.read().expect("lock poisoned");
            let may = |chunk| serving.as_ref().is_none_or(|filter| filter.may_contain(chunk));
            chunks.map(may).collect()
        };
        let positives = found.iter().filter(|may| **may).count() as u64;
        self.positives.fetch_add(positives, Ordering::Relaxed);
        self.negatives.fetch_add(found.len() as u64 - positives, Ordering::Relaxed);
        found
    }

    /// Counts a false positive.
    pub fn note_false_positive(&self) {
        self.false_positives.fetch_add(1, Ordering::Relaxed);
    }

    /// Size and accuracy statistics.
    pub fn stats(&self) -> FilterStats {
        let serving = self.serving.read().expect("lock poisoned");
        let size_of = |filter: &BloomFilter| (filter.len(), filter.capacity(), filter.size() as u64);
        let (chunks, capacity, size) = serving.as_ref().map(size_of).unwrap_or_default();
        let (negatives, positives) = self.counts();
        FilterStats {
            chunks,
            capacity,
            size,
            negatives,
            positives,
            false_positives: self.false_positives.load(Ordering::Relaxed),
        }
    }

    /// Negative and positive lookups since the process started.
    pub fn counts(&self) -> (u64, u64) {
        (self.negatives.load(Ordering::Relaxed), self.positives.load(Ordering::Relaxed))
    }

    /// Adds chunks that are about to have a row.
    pub fn insert(&self, chunks: &[ChunkId]) {
        let mut rebuild = self.rebuild();
        add(&mut rebuild.next, chunks);
        rebuild.fresh.extend_from_slice(chunks);
        let mut serving = self.serving.write().expect("lock poisoned");
        add(&mut serving, chunks);
        debug_assert!(
            serving.iter().all(|filter| chunks.iter().all(|chunk| filter.may_contain(chunk))),
            "a newly registered chunk is never reported absent"
        );
    }

    /// Notes that all inserted chunks are now visible in the rows.
    pub fn committed(&self) {
        self.rebuild().fresh.clear();
    }

    /// Resets the filter after the state was replaced by an empty or unknown one.
    pub fn restart(&self, is_empty: bool) {
        let mut rebuild = self.rebuild();
        *rebuild = Rebuild { round: rebuild.round + 1, ..Rebuild::default() };
        *self.serving.write().expect("lock poisoned") = is_empty.then(|| filter_for(0));
    }

    /// Requests a rebuild after rows were deleted.
    pub fn outdate(&self) {
        self.is_outdated.store(true, Ordering::Relaxed);
    }

    /// Whether a rebuild is needed and none is running.
    pub fn is_wanted(&self) -> bool {
        let is_missing =
            || self.serving.read().expect("lock poisoned").as_ref().is_none_or(MembershipFilter::is_full);
        self.rebuild().next.is_none() && (self.is_outdated.load(Ordering::Relaxed) || is_missing())
    }

    /// Starts a rebuild with capacity for twice `count`. Feed it the rows read after this call.
    pub fn begin(&self, count: u64) -> Round {
        self.is_outdated.store(false, Ordering::Relaxed);
        let mut rebuild = self.rebuild();
        let mut next = Some(filter_for(count.saturating_mul(2)));
        add(&mut next, &rebuild.fresh);
        rebuild.next = next;
        rebuild.round += 1;
        Round(rebuild.round)
    }

    /// Adds scanned chunks. Returns false if the rebuild was cancelled.
    pub fn feed(&self, round: Round, chunks: &[ChunkId]) -> bool {
        let mut rebuild = self.rebuild();
        let is_active = rebuild.round == round.0 && rebuild.next.is_some();
        if is_active {
            add(&mut rebuild.next, chunks);
        }
        is_active
    }

    /// Activates the new filter once all rows have been fed.
    pub fn finish(&self, round: Round) {
        let mut rebuild = self.rebuild();
        if rebuild.round == round.0 {
            *self.serving.write().expect("lock poisoned") = rebuild.next.take();
        }
    }

    /// Cancels a rebuild.
    pub fn abandon(&self, round: Round) {
        let mut rebuild = self.rebuild();
        if rebuild.round == round.0 {
            rebuild.next = None;
        }
    }

    fn rebuild(&self) -> MutexGuard<'_, Rebuild> {
        self.rebuild.lock().expect("lock poisoned")
    }
}

fn add(filter: &mut Option<BloomFilter>, chunks: &[ChunkId]) {
    if let Some(filter) = filter {
        chunks.iter().for_each(|chunk| filter.insert(chunk));
    }
}

fn filter_for(count: u64) -> BloomFilter {
    BloomFilter::new(count.max(CAPACITY_MIN), &SEED).expect("the capacity is within its limits")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(numbers: std::ops::Range<u32>) -> Vec<ChunkId> {
        numbers.map(|n| chunk::chunk_id(&n.to_le_bytes())).collect()
    }

    fn may_contain_all(filters: &Filters, numbers: std::ops::Range<u32>) -> bool {
        filters.may_contain(ids(numbers).iter()).into_iter().all(|may| may)
    }

    #[test]
    fn without_a_filter_everything_may_exist() {
        let filters = Filters::default();
        assert!(may_contain_all(&filters, 0..3) && filters.is_wanted());
        filters.restart(true);
        assert!(!may_contain_all(&filters, 0..1) && !filters.is_wanted());
        assert_eq!(filters.counts(), (1, 3));
    }

    /// In any interleaving, the new filter contains the old one's chunks and those it was fed.
    #[test]
    fn concurrently_registered_chunks_are_in_the_next_filter() {
        let filters = Filters::default();
        filters.restart(true);
        filters.insert(&ids(0..10));
        filters.committed();
        // Applied, but not visible to a scan that starts now.
        filters.insert(&ids(10..20));
        let round = filters.begin(10);
        filters.committed();
        filters.insert(&ids(20..30));
        assert!(filters.feed(round, &ids(0..10)));
        filters.finish(round);
        assert!(may_contain_all(&filters, 0..30));
        assert!(!filters.feed(round, &ids(0..1)), "the rebuild has finished");
    }

    #[test]
    fn a_full_filter_triggers_a_single_larger_rebuild() {
        let filters = Filters::default();
        filters.restart(true);
        let count = CAPACITY_MIN as u32 + 2000;
        filters.insert(&ids(0..count));
        assert!(filters.is_wanted());
        let round = filters.begin(count.into());
        assert!(!filters.is_wanted());
        filters.abandon(round);
        assert!(filters.is_wanted() && !filters.feed(round, &[]));
        let round = filters.begin(count.into());
        assert!(filters.feed(round, &ids(0..count)));
        filters.finish(round);
        assert!(!filters.is_wanted() && may_contain_all(&filters, 0..count));
    }

    #[test]
    fn a_rebuild_from_replaced_rows_is_never_finished() {
        let filters = Filters::default();
        let round = filters.begin(5);
        filters.restart(false);
        assert!(!filters.feed(round, &ids(0..1)));
        filters.finish(round);
        filters.abandon(round);
        assert!(may_contain_all(&filters, 0..5) && filters.is_wanted(), "there is still no filter");
    }
}
