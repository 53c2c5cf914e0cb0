//! Saves each new cluster map, and tells Raft how far apart its voters are.

use std::sync::Arc;

use client::entry_points;
use env::Env;
use proto::map::{ClusterMap, Partition, PartitionKind};
use raft::{Spans, VoterSpan};
use tokio::sync::watch;
use tracing::warn;

use crate::home::Home;
use crate::setup::update_admin_nodes;

/// Saves every map after the current one, which came from disk. The spans follow only saved maps, so a node that has used
/// WAN timing starts with it after a crash (I-LIN).
pub fn keep(env: Env, home: Arc<Home>, mut maps: watch::Receiver<Arc<ClusterMap>>) -> Spans {
    let spans = Spans::default();
    publish(&spans, &maps.borrow());
    let kept = spans.clone();
    let mut nodes = entry_points(&maps.borrow());
    env::task::spawn(async move {
        while maps.changed().await.is_ok() {
            let (env, home, map) = (env.clone(), home.clone(), maps.borrow_and_update().clone());
            let before = std::mem::replace(&mut nodes, entry_points(&map));
            let save = move || {
                let now = entry_points(&map);
                if now != before {
                    update_admin_nodes(&env, &home, &before, &now);
                }
                home.save_map(&map).map(|()| map)
            };
            match env::task::blocking(save).await {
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
