//! Prevents split brain after a restore. Restoring on several nodes, or keeping older metadata on some, would
//! create separate clusters with one id.
//!
//! Owns: deciding which node yields. That node abandons its store, keeping the files, and is filled by the
//! other.

use std::sync::Arc;

use bytes::Bytes;
use client::{Cluster, Endpoints};
use env::Env;
use futures::future::join_all;
use net::{Request, Transport};
use proto::cluster::{FetchMap, FetchStatus};
use proto::map::{ClusterMap, ROOT};
use tokio::sync::watch;
use tracing::warn;
use tree::root::is_same_history;
use types::limits::NODE_REQUEST_DEADLINE;
use types::{Epoch, Error, NodeId, Result, StoreUuid};

use crate::home::Home;
use crate::limits::RIVAL_CHECK_TIME;
use crate::platform::Presence;
use crate::store::StoreRecord;

/// Whether this sole voter may have been restored concurrently with another node.
pub fn may_have_rival(map: &ClusterMap, node: NodeId) -> bool {
    !is_same_history(map.epoch, Epoch(0)) && others(map, node).next().is_some()
}

fn others(map: &ClusterMap, node: NodeId) -> impl Iterator<Item = NodeId> + '_ {
    map.nodes.keys().copied().filter(move |id| *id != node && map.replica(*id).is_some())
}

/// Before a restored node first serves, abandons its still unused store if another node already serves the
/// cluster. A working cluster is never rolled back.
pub async fn yield_to_running_cluster(
    env: &Env,
    home: &Home,
    node: NodeId,
    presence: &dyn Presence,
) -> Result<()> {
    let own = home.map()?;
    if own.voters(ROOT) != [node] || !may_have_rival(&own, node) {
        return Ok(());
    }
    let record = StoreRecord::load(home)?;
    if record.starts > 0 {
        return Ok(());
    }
    let endpoints = Endpoints { addresses: Vec::new(), transport: Transport::Tcp };
    let (map, _) = watch::channel(Arc::new(own));
    let cluster = Cluster::new(env.clone(), presence.dial()?, endpoints, map, NODE_REQUEST_DEADLINE);
    if let Some(map) = served_map(&cluster, node).await {
        warn!(
            "this node was restored from a backup, but another node is already serving the cluster: discarding the \
             restored metadata and rebuilding from peers"
        );
        home.save_map(&map)?;
        record.replaced_by(StoreUuid(env.random.bytes())).save(home)?;
    }
    Ok(())
}

/// A map served by another node that does not descend from ours.
async fn served_map(cluster: &Cluster, node: NodeId) -> Option<ClusterMap> {
    let own = cluster.map();
    let requests = others(&own, node).map(async |id| {
        let question = Request::of(&FetchStatus {}, Bytes::new());
        let answer = cluster.call_node(id, question, RIVAL_CHECK_TIME).await.ok()?;
        Some(answer.answer::<FetchStatus>().ok()?.map)
    });
    let maps = join_all(requests).await.into_iter().flatten();
    maps.filter(|map| !is_same_history(map.epoch, own.epoch)).max_by_key(|map| map.epoch)
}

/// Why this node, as the root's only actual voter, must yield to another restore of the same cluster,
/// whichever voters the map lists. The higher epoch wins, so all nodes converge. `history` is the epoch at
/// which its store was opened. Adopts newer maps from peers.
pub async fn rival(cluster: &Cluster, node: NodeId, history: Epoch) -> Option<Error> {
    let own = cluster.map();
    if !may_have_rival(&own, node) {
        return None;
    }
    let requests = others(&own, node).map(async |id| {
        let question = Request::of(&FetchMap { have: own.epoch }, Bytes::new());
        let answer = cluster.call_node(id, question, RIVAL_CHECK_TIME).await.ok()?;
        answer.answer::<FetchMap>().ok()?.map
    });
    join_all(requests).await.into_iter().flatten().for_each(|map| cluster.offer_map(map));
    let why = "the cluster was also restored from a backup on another node, which takes precedence";
    is_rival(history, cluster.map().epoch).then(|| Error::conflict(why))
}

fn is_rival(own: Epoch, other: Epoch) -> bool {
    other > own && !is_same_history(other, own)
}

#[cfg(test)]
mod tests {
    use proto::map::StoreInfo;
    use tree::root::restored_epoch;
    use types::limits::CLOCK_MIN;

    use super::*;

    /// Three meta nodes, with the cluster restored on `voter`.
    fn restored_on(voter: u64, second: u64) -> ClusterMap {
        let mut map = client::testing::status(3).map;
        for (id, node) in &mut map.nodes {
            node.store = Some(StoreInfo { uuid: StoreUuid([id.0 as u8; 16]), number: 1 });
        }
        map.partitions.iter_mut().for_each(|partition| partition.voters = vec![NodeId(voter)]);
        map.epoch = restored_epoch(map.epoch, CLOCK_MIN.plus(second * 1000), 0);
        map
    }

    #[test]
    fn one_of_two_restored_nodes_yields() {
        let (one, two) = (restored_on(1, 500), restored_on(2, 900));
        assert!(may_have_rival(&one, NodeId(1)) && may_have_rival(&two, NodeId(2)));
        assert!(is_rival(one.epoch, two.epoch));
        assert!(!is_rival(two.epoch, one.epoch), "the later restore wins");
        assert!(!is_rival(one.epoch, Epoch(one.epoch.0 + 1)), "both epochs come from the same restore");
    }

    #[test]
    fn unrestored_and_single_meta_node_clusters_have_no_rivals() {
        let map = ClusterMap { epoch: Epoch(9), ..restored_on(1, 500) };
        assert!(!may_have_rival(&map, NodeId(1)));
        let mut alone = restored_on(1, 500);
        for id in [2, 3] {
            alone.nodes.get_mut(&NodeId(id)).unwrap().store = None;
        }
        assert!(!may_have_rival(&alone, NodeId(1)));
    }
}
