//! Reports the journal heads of all namespaces, with one long poll per partition.

use std::pin::pin;

use client::Cluster;
use futures::future::{join_all, select};
use proto::indexing::ListHeads;
use proto::map::PartitionKind;
use tracing::debug;
use types::{NamespaceId, PartitionId, Result, Seq};

use crate::limits::{FEED_PAUSE, FEED_RETRY_PAUSE, FEED_WAIT};

/// Receives a namespace and its journal head.
type OnHead<'a> = &'a (dyn Fn(NamespaceId, Seq) + Sync);

/// Reports every namespace once, then each one that changes. Never returns. Heads may be repeated.
pub async fn follow_heads(cluster: &Cluster, on_head: OnHead<'_>) {
    let mut maps = cluster.watch_map();
    loop {
        let partitions = tree_partitions(cluster);
        let polls = join_all(partitions.iter().map(|partition| follow(cluster, *partition, on_head)));
        let changed = async {
            let found = maps.wait_for(|map| !map.of_kind(PartitionKind::Tree).eq(partitions.iter().copied()));
            found.await.is_ok()
        };
        select(pin!(polls), pin!(changed)).await;
        env::time::sleep(FEED_RETRY_PAUSE).await;
    }
}

/// Reports every namespace once. One that is moving between partitions may be missed.
pub async fn list_heads(cluster: &Cluster, on_head: OnHead<'_>) -> Result<()> {
    for partition in tree_partitions(cluster) {
        list(cluster, partition, on_head).await?;
    }
    Ok(())
}

fn tree_partitions(cluster: &Cluster) -> Vec<PartitionId> {
    cluster.map().of_kind(PartitionKind::Tree).collect()
}

async fn follow(cluster: &Cluster, partition: PartitionId, on_head: OnHead<'_>) {
    let mut after = None;
    loop {
        match poll(cluster, partition, after, on_head).await {
            Ok(index) => {
                after = Some(index);
                env::time::sleep(FEED_PAUSE).await;
            }
            Err(e) => {
                debug!("cannot follow partition {partition}: {e}");
                env::time::sleep(FEED_RETRY_PAUSE).await;
            }
        }
    }
}

/// Returns the position to poll from next.
async fn poll(
    cluster: &Cluster,
    partition: PartitionId,
    after: Option<u64>,
    on_head: OnHead<'_>,
) -> Result<u64> {
    let wait = after.map(|_| FEED_WAIT).unwrap_or_default();
    let changed = cluster.follow_partition(partition, after.unwrap_or(0), wait).await?;
    changed.heads.into_iter().for_each(|(namespace, head)| on_head(namespace, head));
    if changed.has_gap || after.is_none() {
        list(cluster, partition, on_head).await?;
    }
    Ok(changed.index)
}

async fn list(cluster: &Cluster, partition: PartitionId, on_head: OnHead<'_>) -> Result<()> {
    let mut after = None;
    loop {
        let page = cluster.ask(partition, &ListHeads { partition, after }).await?;
        page.heads.into_iter().for_each(|(namespace, head)| on_head(namespace, head));
        after = page.next;
        if after.is_none() {
            return Ok(());
        }
    }
}
