//! Sizes and counts for the block layer benchmarks. Pure.

use std::time::Duration;

use types::limits::{GIB, MIB};

/// Sizes and counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockPlan {
    /// Number of bytes to erasure-code.
    pub code_size: usize,
    /// Concurrent writer counts, one measurement each.
    pub append_writers: Vec<usize>,
    /// How long they append.
    pub append_time: Duration,
    /// Total bytes read for each shard size.
    pub read_size: usize,
    /// Maximum number of shards read.
    pub read_count_max: usize,
    /// Number of records in the rebuilt index. Writing ten million takes minutes, so that is opt-in.
    pub record_count: usize,
    /// Number of chunks in the Bloom filter.
    pub filter_count: u64,
    /// Number of chunks per existence check.
    pub have_count: usize,
    /// Number of existence checks.
    pub have_times: usize,
    /// Size in bytes of the file whose chunks are read and repaired.
    pub file_size: u64,
    /// Number of chunks written per round. As many are read.
    pub chunk_count: usize,
}

/// Disk space for a record with a negligible payload: the record, its index row, and a second copy of that
/// row during a rebuild.
const RECORD_SPACE: u64 = 600;
/// Upper bound on the bytes that a disk writes per second.
const APPEND_SPACE: u64 = 2 * GIB;

impl BlockPlan {
    /// The plan of `make bench`.
    pub fn full() -> Self {
        Self {
            code_size: 64 * MIB,
            append_writers: vec![1, 16, 256],
            append_time: Duration::from_secs(2),
            read_size: 256 * MIB,
            read_count_max: 2_000,
            record_count: 2_000_000,
            filter_count: 10_000_000,
            have_count: 4_096,
            have_times: 200,
            file_size: GIB,
            chunk_count: 400,
        }
    }

    /// A plan that runs everything once, in a few seconds.
    pub fn smoke() -> Self {
        Self {
            code_size: 4 * MIB,
            append_writers: vec![1, 8],
            append_time: Duration::from_millis(50),
            read_size: 4 * MIB,
            read_count_max: 20,
            record_count: 5_000,
            filter_count: 10_000,
            have_count: 64,
            have_times: 3,
            file_size: 8 * MIB as u64,
            chunk_count: 5,
        }
    }

    /// Peak disk usage for this many runs. The parts run sequentially.
    pub fn space_needed(&self, runs: usize) -> u64 {
        let append = APPEND_SPACE * self.append_time.as_secs().max(1);
        let records = RECORD_SPACE * self.record_count as u64;
        // Each run puts two rounds of chunks, and twice repairs or refills a quarter of the data.
        let (chunks, runs) = ((3 * self.chunk_count * MIB) as u64, runs as u64);
        append.max(records).max(3 * self.file_size + runs * (chunks + self.file_size)) + GIB
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_part_decides() {
        let plan = BlockPlan::full();
        assert_eq!(plan.space_needed(1), (4 * GIB + 1200 * MIB as u64) + GIB);
        let many = BlockPlan { record_count: 10_000_000, ..plan.clone() };
        assert_eq!(many.space_needed(1), 6_000_000_000 + GIB);
        assert!(plan.space_needed(9) > plan.space_needed(3));
    }
}
