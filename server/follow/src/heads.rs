//! Reports the journal heads of all namespaces in some slots.

use std::collections::BTreeSet;

use client::Cluster;
use futures::stream::{FuturesUnordered, StreamExt};
use proto::indexing::ListHeads;
use proto::map::PartitionKind;
use tracing::debug;
use types::{NamespaceId, PartitionId, Result, Seq, Slot};

use crate::follower::{Follower, slots};
use crate::limits::FEED_RETRY_PAUSE;
use crate::watchers::{Backlog, Source};

/// Receives a namespace and its journal head.
type OnHead<'a> = &'a (dyn Fn(NamespaceId, Seq) + Sync);
/// Selects the slots to list.
type Wanted<'a> = &'a (dyn Fn(Slot) -> bool + Sync);

/// Ends the backlog when it is dropped.
struct Tap<'a>(&'a Follower);

impl Drop for Tap<'_> {
    fn drop(&mut self) {
        self.0.watchers().backlog = None;
    }
}

impl Follower {
    /// Reports every namespace of the wanted slots once, then each one that changes. Never returns. Heads may be repeated, and
    /// those of other slots included. A node has one such caller.
    pub async fn follow_heads(&self, wanted: Wanted<'_>, on_head: OnHead<'_>) {
        let _tap = {
            let mut watchers = self.watchers();
            let begun = watchers.sources.iter().filter(|(_, source)| **source != Source::Starting);
            watchers.backlog =
                Some(Backlog { gaps: begun.map(|(id, _)| *id).collect(), ..Backlog::default() });
            Tap(self)
        };
        self.0.wanted.notify_one();
        let (mut listings, mut listing, mut gaps) =
            (FuturesUnordered::new(), BTreeSet::new(), BTreeSet::new());
        loop {
            let mut backlog = self.watchers().backlog.replace(Backlog::default()).unwrap_or_default();
            backlog.heads.into_iter().for_each(|(namespace, head)| on_head(namespace, head));
            gaps.append(&mut backlog.gaps);
            for partition in &gaps - &listing {
                gaps.remove(&partition);
                listing.insert(partition);
                listings.push(async move {
                    while let Err(e) = list(&self.0.node, partition, wanted, on_head).await {
                        debug!("cannot list the namespaces of partition {partition}: {e}");
                        env::time::sleep(FEED_RETRY_PAUSE).await;
                    }
                    partition
                });
            }
            tokio::select! {
                biased;
                Some(partition) = listings.next() => drop(listing.remove(&partition)),
                () = self.0.has_backlog.notified() => {}
            }
        }
    }
}

/// Reports every namespace of the wanted slots once. One that is moving between partitions may be missed.
pub async fn list_heads(cluster: &Cluster, wanted: Wanted<'_>, on_head: OnHead<'_>) -> Result<()> {
    for partition in Vec::from_iter(cluster.map().of_kind(PartitionKind::Tree)) {
        list(cluster, partition, wanted, on_head).await?;
    }
    Ok(())
}

async fn list(
    cluster: &Cluster,
    partition: PartitionId,
    wanted: Wanted<'_>,
    on_head: OnHead<'_>,
) -> Result<()> {
    let mut after = None;
    loop {
        let page = cluster.ask(partition, &ListHeads { partition, after }).await?;
        page.heads.into_iter().for_each(|(namespace, head)| on_head(namespace, head));
        let Some(last) = page.next else { return Ok(()) };
        let Some(slot) = slots().skip(last.slot().number().into()).find(|slot| wanted(*slot)) else {
            return Ok(());
        };
        after = Some(last.max(NamespaceId(NamespaceId::new(slot, 0).0.saturating_sub(1))));
    }
}
