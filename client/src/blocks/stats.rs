//! The figures of the chunk index.

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::index::{FetchFilter, FetchIndexStats, FilterStats, IndexStats};
use types::{PartitionId, Result};

use super::Blocks;
use crate::limits::INDEX_QUERY_COUNT_MAX;

impl Blocks {
    /// Sums over all partitions of the index. A chunk counts once per live region that holds it.
    pub async fn stats(&self) -> Result<IndexStats> {
        let partitions = self.cluster.map().live_index_partitions();
        let ask = async |partition| self.cluster.ask(partition, &FetchIndexStats { partition }).await;
        let parts = stream::iter(partitions).map(ask).buffer_unordered(INDEX_QUERY_COUNT_MAX);
        parts.try_fold(IndexStats::default(), async |sum, part| Ok(add(sum, part))).await
    }

    /// Bloom filter statistics of all index partitions. Administrators only.
    pub async fn filters(&self) -> Result<Vec<(PartitionId, FilterStats)>> {
        let partitions = self.cluster.map().live_index_partitions();
        let ask =
            async |partition| Ok((partition, self.cluster.ask(partition, &FetchFilter { partition }).await?));
        stream::iter(partitions).map(ask).buffered(INDEX_QUERY_COUNT_MAX).try_collect().await
    }
}

/// Adds two sets of index statistics. Saturates, since the values come from servers.
fn add(a: IndexStats, b: IndexStats) -> IndexStats {
    IndexStats {
        chunks: a.chunks.saturating_add(b.chunks),
        plain_bytes: a.plain_bytes.saturating_add(b.plain_bytes),
        disk_bytes: a.disk_bytes.saturating_add(b.disk_bytes),
        epoch: a.epoch.max(b.epoch),
        displaced: a.displaced.saturating_add(b.displaced),
        thin: a.thin.saturating_add(b.thin),
        lost: a.lost.saturating_add(b.lost),
        filter_negatives: a.filter_negatives.saturating_add(b.filter_negatives),
        filter_positives: a.filter_positives.saturating_add(b.filter_positives),
        is_withheld: a.is_withheld || b.is_withheld,
    }
}

#[cfg(test)]
mod tests {
    use types::GcEpoch;

    use super::*;

    fn stats(n: u64) -> IndexStats {
        IndexStats {
            chunks: n,
            plain_bytes: n,
            disk_bytes: n,
            epoch: GcEpoch(n as u32),
            displaced: n,
            thin: n,
            lost: n,
            filter_negatives: n,
            filter_positives: n,
            is_withheld: false,
        }
    }

    #[test]
    fn figures_add_up_and_do_not_overflow() {
        assert_eq!(add(stats(0), stats(0)), stats(0));
        assert_eq!(add(stats(2), stats(3)), IndexStats { epoch: GcEpoch(3), ..stats(5) });
        assert_eq!(add(stats(3), stats(2)), IndexStats { epoch: GcEpoch(3), ..stats(5) });
        assert_eq!(add(stats(u64::MAX), stats(u64::MAX)), stats(u64::MAX));
    }
}
