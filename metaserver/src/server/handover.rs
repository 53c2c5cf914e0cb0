//! Leadership transfer: before a node stops, to avoid an election timeout, and whenever the map prefers
//! another leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use env::time::Instant;
use futures::future::join_all;
use proto::map::ClusterMap;
use raft::Group;
use tracing::{info, warn};
use types::limits::HAND_OVER_TIMEOUT;
use types::{NodeId, PartitionId};

use super::Metaserver;
use super::groups::replicas_of;
use crate::limits::{HAND_OVER_POLL_COUNT, HAND_OVER_POLL_PERIOD};

impl Metaserver {
    /// Transfers groups to their preferred leaders, if those are up and caught up. `since` holds when this
    /// node began leading each group or last attempted a transfer.
    pub(super) async fn prefer_leaders(
        &self,
        map: &ClusterMap,
        groups: &[Arc<Group>],
        since: &mut BTreeMap<PartitionId, Instant>,
    ) {
        since.retain(|id, _| groups.iter().any(|group| group.id() == *id && group.is_leader()));
        for group in groups.iter().filter(|group| group.is_leader()) {
            let since = since.entry(group.id()).or_insert_with(env::time::now);
            let Some(preferred) = map.voters(group.id()).first().filter(|id| **id != self.node) else {
                continue;
            };
            let replica = map.replica(*preferred).filter(|_| map.nodes[preferred].up);
            // Membership changes take priority.
            let is_settled = group.voters() == replicas_of(map, group.id());
            let Some(replica) = replica.filter(|replica| is_settled && group.is_caught_up(*replica)) else {
                continue;
            };
            if since.elapsed() < self.leader_stay {
                continue;
            }
            *since = env::time::now();
            match group.transfer_leader(replica).await {
                Ok(()) => {
                    info!(partition = %group.id(), node = %preferred, "transferring leadership to the preferred leader")
                }
                Err(e) => warn!(partition = %group.id(), "leadership transfer failed: {e}"),
            }
        }
    }

    /// Transfers leadership of all partitions. After `HAND_OVER_TIMEOUT`, leaves the rest to normal
    /// elections.
    pub async fn hand_over(&self) {
        let map = self.map.borrow().clone();
        let groups = self.host.groups();
        let led: Vec<_> = groups.iter().filter(|group| group.is_leader()).collect();
        let count = led.len();
        let handed = join_all(led.into_iter().map(|group| hand_over(group, self.node, &map)));
        match env::time::timeout(HAND_OVER_TIMEOUT, handed).await {
            Ok(_) => {
                let kept = groups.iter().filter(|group| group.is_leader()).count();
                info!(led = count, kept, "transferred leadership where another voter was available");
            }
            Err(_) => warn!("leadership of some partitions could not be transferred in time"),
        }
    }
}

/// Tries each voter until leadership has moved. A lagging voter ignores the request but soon catches up,
/// since nothing is appended meanwhile.
async fn hand_over(group: &Group, node: NodeId, map: &ClusterMap) {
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
