//! Leadership transfer before a node stops, which avoids an election timeout.

use futures::future::join_all;
use proto::map::ClusterMap;
use raft::Group;
use tracing::{info, warn};
use types::NodeId;
use types::limits::HAND_OVER_TIMEOUT;

use super::core::Metaserver;
use crate::limits::{HAND_OVER_POLL_COUNT, HAND_OVER_POLL_PERIOD};

/// Transfers leadership of all partitions. After `HAND_OVER_TIMEOUT`, leaves the rest to normal
/// elections.
pub(super) async fn hand_over(server: &Metaserver) {
    let map = server.map();
    let groups = server.host.groups();
    let led: Vec<_> = groups.iter().filter(|group| group.is_leader()).collect();
    let count = led.len();
    let handed = join_all(led.into_iter().map(|group| hand_over_group(group, server.node, &map)));
    match env::time::timeout(HAND_OVER_TIMEOUT, handed).await {
        Ok(_) => {
            let kept = groups.iter().filter(|group| group.is_leader()).count();
            info!(led = count, kept, "transferred leadership where another voter was available");
        }
        Err(_) => warn!("leadership of some partitions could not be transferred in time"),
    }
}

/// Tries each voter until leadership has moved. A lagging voter ignores the request but soon catches up,
/// since nothing is appended meanwhile.
async fn hand_over_group(group: &Group, node: NodeId, map: &ClusterMap) {
    let mut others: Vec<_> = group.voters().into_iter().filter(|voter| voter.node() != node).collect();
    if map.has_regions() {
        // The map lists the home region first.
        let listed = map.voters(group.id());
        others.sort_by_key(|voter| listed.iter().take_while(|id| **id != voter.node()).count());
    }
    let poll_period =
        HAND_OVER_POLL_PERIOD + map.round_trip_among_voters(group.id()) * 2 / HAND_OVER_POLL_COUNT as u32;
    let (up, silent): (Vec<_>, Vec<_>) =
        others.into_iter().partition(|voter| map.nodes.get(&voter.node()).is_none_or(|node| node.up));
    let candidates = if up.is_empty() { silent } else { up };
    for candidate in candidates.iter().cycle() {
        if let Err(e) = group.transfer_leader(*candidate).await {
            warn!(partition = %group.id(), "leadership transfer failed: {e}");
            return;
        }
        for _ in 0..HAND_OVER_POLL_COUNT {
            env::time::sleep(poll_period).await;
            if !group.is_leader() {
                return;
            }
        }
    }
}
