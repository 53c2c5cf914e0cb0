//! Gives the groups that this node leads the voters and the leader that the map names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use env::time::Instant;
use proto::map::ClusterMap;
use raft::Group;
use tracing::{info, warn};
use types::{PartitionId, ReplicaId, Result};

use super::core::Metaserver;
use super::groups::replicas_of;
use crate::limits::VOTERS_CHECK_PERIOD;

/// Applies the map to the groups that this node leads.
#[derive(Debug)]
pub(super) struct VoterKeeper {
    server: Arc<Metaserver>,
    /// Minimum tenure before transferring leadership to the preferred leader.
    leader_stay: Duration,
}

impl VoterKeeper {
    pub(super) fn new(server: Arc<Metaserver>, leader_stay: Duration) -> Self {
        Self { server, leader_stay }
    }

    /// Applies the map's voters and preferred leader to every group that this node leads. A stuck group does
    /// not delay the others.
    pub(super) async fn keep_voters(self: Arc<Self>) {
        let mut since = BTreeMap::new();
        while !self.server.is_retired() {
            env::time::sleep(VOTERS_CHECK_PERIOD).await;
            let (map, mut maps) = (self.server.map(), self.server.watch_map());
            let groups = self.server.host.groups();
            self.prefer_leaders(&map, &groups, &mut since).await;
            let wanted = |map: &ClusterMap| {
                let is_up = |id: &ReplicaId| map.nodes.get(&id.node()).is_some_and(|node| node.up);
                let wanted = groups.iter().map(|group| replicas_of(map, group.id()));
                Vec::from_iter(
                    wanted.map(|all| (BTreeSet::from_iter(all.iter().copied().filter(is_up)), all)),
                )
            };
            let now_wanted = wanted(&map);
            let kept = groups.iter().zip(&now_wanted).map(async |(group, (up, wanted))| {
                if let Err(e) = keep_voters_of(group, wanted, up).await {
                    warn!(partition = %group.id(), "could not change the voters, trying again: {e}");
                }
            });
            // Stop waiting for a store that is down or no longer wanted; it may never respond.
            tokio::select! {
                _ = futures::future::join_all(kept) => {}
                _ = maps.wait_for(|map| wanted(map) != now_wanted) => {}
            }
        }
    }

    /// Transfers groups to their preferred leaders, if those are up and caught up. `since` holds when this
    /// node began leading each group or last attempted a transfer.
    async fn prefer_leaders(
        &self,
        map: &ClusterMap,
        groups: &[Arc<Group>],
        since: &mut BTreeMap<PartitionId, Instant>,
    ) {
        since.retain(|id, _| groups.iter().any(|group| group.id() == *id && group.is_leader()));
        for group in groups.iter().filter(|group| group.is_leader()) {
            let since = since.entry(group.id()).or_insert_with(env::time::now);
            let Some(preferred) = map.voters(group.id()).first().filter(|id| **id != self.server.node) else {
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
}

/// `up` are those of the `wanted` voters whose nodes are up.
async fn keep_voters_of(group: &Group, wanted: &BTreeSet<ReplicaId>, up: &BTreeSet<ReplicaId>) -> Result<()> {
    let status = group.status();
    if !group.is_leader() || status.voters.is_empty() || wanted.is_empty() {
        return Ok(());
    }
    // A new voter that is down must not keep the others out: after a recovery, only one replica may be left.
    let reachable = &status.voters | up;
    if reachable != status.voters && !wanted.is_subset(&reachable) {
        return group.set_voters(reachable).await;
    }
    // An interrupted change that only adds voters already lists them all.
    if status.voters != *wanted || group.is_joint() {
        for replica in wanted.difference(&status.voters) {
            group.add_learner(*replica).await?;
        }
        group.set_voters(wanted.clone()).await?;
    }
    // Remove learners that are no longer meant to become voters.
    for replica in status.learners.difference(wanted) {
        group.remove_learner(*replica).await?;
    }
    Ok(())
}
