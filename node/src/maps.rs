//! Saves each new cluster map, and tells Raft how far apart its voters are.

use std::sync::Arc;

use proto::map::{ClusterMap, Partition, PartitionKind};
use raft::{Spans, VoterSpan};
use tokio::sync::watch;
use tracing::warn;

use crate::home::Home;

/// Saves every map after the current one, which came from disk. The spans follow only saved maps, so a node that has used
/// WAN timing starts with it after a crash (I-LIN).
pub fn keep(home: Arc<Home>, mut maps: watch::Receiver<Arc<ClusterMap>>) -> Spans {
    let spans = Spans::default();
    publish(&spans, &maps.borrow());
    let kept = spans.clone();
    env::task::spawn(async move {
        while maps.changed().await.is_ok() {
            let (home, map) = (home.clone(), maps.borrow_and_update().clone());
            match env::task::blocking(move || home.save_map(&map).map(|()| map)).await {
                Ok(map) => publish(&kept, &map),
                Err(e) => warn!("the cluster map could not be saved: {e}"),
            }
        }
    });
    spans
}

fn publish(spans: &Spans, map: &ClusterMap) {
    let span = |Partition { id, kind, voters }: &Partition| {
        let round_trip = (*kind != PartitionKind::Index).then(|| map.round_trip_among_voters(*id));
        (*id, VoterSpan { round_trip, voters: voters.clone() })
    };
    if map.has_regions() {
        spans.set(map.partitions.iter().map(span).collect());
    }
}
