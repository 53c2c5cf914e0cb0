//! Returns a node to a cluster that was restored from a backup made before the node joined.

use client::Cluster;
use proto::restore::{Claim, Readmit};
use tracing::info;
use types::{NodeId, Result};

use crate::config::NodeConfig;
use crate::home::Home;
use crate::setup::new_node;
use crate::store::StoreRecord;

/// Asks a restored cluster that has turned this node away to take it in. Returns false if the node was removed on
/// purpose, or was turned away for another reason.
pub async fn readmit(cluster: &Cluster, home: &Home, config: &NodeConfig, node: NodeId) -> Result<bool> {
    cluster.refresh_map(cluster.map().epoch).await;
    let map = cluster.map();
    if !map.epoch.is_restored() || map.nodes.contains_key(&node) {
        return Ok(false);
    }
    let store = StoreRecord::load(home).ok();
    let store_count = store.and_then(|store| store.number).unwrap_or(0);
    let claim = Claim::Node { node: new_node(config, store.as_ref()), store_count };
    let map = cluster.ask_root(&Readmit { node, claim }).await?;
    let is_taken = map.nodes.contains_key(&node);
    if is_taken {
        info!(
            "the cluster was restored from a backup that is older than this node, and has taken it in again"
        );
    }
    cluster.offer_map(map);
    Ok(is_taken)
}
