//! Benchmarks the chunk Bloom filter.

use chunk::filter::{BloomFilter, MembershipFilter};
use types::{ChunkId, Result};

use super::table::Row;
use crate::context::{Bench, log_progress};

/// Number of lookups, chosen to exceed the CPU cache.
const LOOKUP_COUNT: u64 = 1_000_000;

/// Looks up absent chunks in a full filter.
pub async fn measure(bench: &Bench) -> Result<Row> {
    let (runs, count) = (bench.plan.runs, bench.plan.block.filter_count);
    log_progress(format_args!("blocks: a filter of {count} chunks"));
    let samples = env::task::blocking(move || misses(runs, count)).await?;
    let what = format!("miss in a filter of {count} chunks");
    Ok(Row::new(what, "ns", samples))
}

/// Nanoseconds per miss, for each run.
fn misses(runs: usize, count: u64) -> Result<Vec<f64>> {
    let mut filter = BloomFilter::new(count, &[7; 32])?;
    (0..count).for_each(|n| filter.insert(&id(n)));
    let others: Vec<ChunkId> =
        (count..count + count.min(LOOKUP_COUNT)).map(id).filter(|id| !filter.may_contain(id)).collect();
    let one = |_| {
        let start = env::process::cpu_seconds_of_thread();
        let found = others.iter().filter(|id| filter.may_contain(id)).count();
        assert_eq!(found, 0, "a filter is deterministic");
        (env::process::cpu_seconds_of_thread() - start) * 1e9 / others.len() as f64
    };
    Ok((0..runs).map(one).collect())
}

fn id(n: u64) -> ChunkId {
    chunk::chunk_id(&n.to_le_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_run_has_a_sample() {
        let samples = misses(3, 1000).unwrap();
        assert!(samples.len() == 3 && samples.iter().all(|ns| *ns > 0.0));
    }
}
