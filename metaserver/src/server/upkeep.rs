//! A metaserver's background tasks: following the map, detecting failures and maintaining voter sets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use env::mutant::Mutant;
use proto::command::{Bootstrap, MapChange, RootCommand};
use proto::map::{ClusterMap, Partition, ROOT};
use raft::Group;
use tracing::{info, warn};
use tree::root;
use types::limits::DAY_MS;
use types::{ClusterId, ErrorKind, FeatureLevel, NamespaceName, NodeId, ReplicaId, Result};

use super::Metaserver;
use super::groups::replicas_of;
use crate::limits::{
    BOOTSTRAP_TIMEOUT, EXPIRED_CHECK_PERIOD, MEMBERSHIP_CHANGE_COUNT_MAX, NODE_WATCH_PERIOD,
    REGIONAL_CHANGE_COUNT_MAX, VOTERS_CHECK_PERIOD,
};
use crate::liveness::Liveness;

/// The namespace that every cluster has, and that the command line uses unless told otherwise.
const FIRST_NAMESPACE: &str = "home";
/// Owner of the first namespace: the administrator that `init` creates.
const FIRST_OWNER: &str = "admin/admin";

impl Metaserver {
    /// Creates the cluster on its first node. If the process is killed midway, the next start resumes.
    pub(super) async fn bootstrap(&self, bootstrap: Bootstrap) -> Result<()> {
        for group in self.host.groups() {
            match group.initialize(BTreeSet::from([self.host.replica()])).await {
                Err(e) if e.kind() != ErrorKind::Exists => return Err(e),
                _ => {}
            }
        }
        // Other voters exist only after bootstrap, so this is a restart and another node may lead.
        if self.host.groups().iter().any(|group| group.voters().len() > 1) {
            return Ok(());
        }
        let deadline = env::time::now() + BOOTSTRAP_TIMEOUT;
        loop {
            match self.propose_bootstrap(&bootstrap).await {
                Err(e) if e.is_transient() && env::time::now() < deadline => {
                    env::time::sleep(NODE_WATCH_PERIOD / 4).await
                }
                done => return done,
            }
        }
    }

    async fn propose_bootstrap(&self, bootstrap: &Bootstrap) -> Result<()> {
        let cluster: ClusterId =
            self.propose(ROOT, RootCommand::Bootstrap(Box::new(bootstrap.clone()))).await?;
        let name = NamespaceName::parse(FIRST_NAMESPACE).expect("a valid name");
        self.put_namespace(name, FIRST_OWNER.to_owned()).await?;
        info!(%cluster, "the cluster is initialised");
        Ok(())
    }

    pub(super) fn start_upkeep(self: Arc<Self>) {
        env::task::spawn(self.clone().follow_map());
        env::task::spawn(self.clone().watch_nodes());
        env::task::spawn(self.clone().run_expiry());
        env::task::spawn(self.clone().keep_groups());
        env::task::spawn(self.clone().leave_groups());
        env::task::spawn(self.clone().recover_groups());
        env::task::spawn(self.clone().keep_filters());
        env::task::spawn(self.keep_voters());
    }

    /// Publishes every map that the root partition decides on.
    async fn follow_map(self: Arc<Self>) {
        while !self.is_retired() {
            // Ends when the group stops. The group may be restarted later.
            if let Some(group) = self.host.group(ROOT) {
                self.follow_map_of(&group).await;
            }
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
    }

    async fn follow_map_of(&self, group: &Group) {
        let mut applied = group.watch_applied();
        loop {
            match group.read(|state| root::map(state)) {
                Ok(Some(map)) => {
                    self.map.send_if_modified(|current| {
                        let newer = map.epoch > current.epoch;
                        if newer {
                            *current = Arc::new(map);
                        }
                        newer
                    });
                }
                Ok(None) => {}
                Err(e) => warn!("the cluster map cannot be read: {e}"),
            }
            if applied.changed().await.is_err() {
                return; // The group was shut down.
            }
        }
    }

    /// On the root leader, deletes expired tokens and certificates. Requires a trusted clock: otherwise
    /// revoked certificates would become valid again once the clock is corrected.
    async fn run_expiry(self: Arc<Self>) {
        let (mut clock_trust, mut last_check) =
            (self.clock_trust(Duration::from_millis(DAY_MS)), env::time::now());
        while !self.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last_check.elapsed() < EXPIRED_CHECK_PERIOD {
                continue;
            }
            last_check = env::time::now();
            if clock_trust.sample(self.clocks(), EXPIRED_CHECK_PERIOD)
                && self.require_root_leader().is_ok()
                && let Err(e) = self.forget_expired().await
            {
                warn!("could not delete expired tokens and certificates, trying again: {e}");
            }
        }
    }

    /// While this node leads the root partition, it declares silent nodes down and returning ones up.
    async fn watch_nodes(self: Arc<Self>) {
        while !self.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if self.is_retired() {
                return;
            }
            if let Err(e) = self.watch_nodes_once().await {
                warn!("could not commit node changes, trying again: {e}");
            }
        }
    }

    pub(super) fn is_retired(&self) -> bool {
        self.retired.load(Ordering::Relaxed)
    }

    async fn watch_nodes_once(&self) -> Result<()> {
        let (changes, away, abandoned_joins, out) = {
            let mut liveness = self.liveness.lock().expect("lock poisoned");
            if self.require_root_leader().is_err() {
                *liveness = None;
                return Ok(());
            }
            let now_ms = self.now_ms();
            let map = self.map.borrow();
            let liveness = liveness.get_or_insert_with(|| Liveness::new(now_ms));
            let away = liveness.away(now_ms, self.down_out_ms, &map);
            let out = liveness.absences.decide(now_ms, self.down_out_ms, &map);
            (
                liveness.changes(now_ms, &map),
                away,
                liveness.abandoned_joins(now_ms, self.down_out_ms, &map),
                out,
            )
        };
        if !changes.is_empty() {
            for change in &changes {
                info!(node = %change.node, up = change.up, disks = ?change.disks, "node changed");
            }
            self.change_map(MapChange::SetNodes { changes }).await?;
        }
        if !out.is_empty() {
            for (disk, is_out) in &out {
                match is_out {
                    true => warn!(%disk, "marked a disk out: its slots move to other disks"),
                    false => info!(%disk, "a disk is back"),
                }
            }
            self.change_map(MapChange::SetOut { disks: out }).await?;
        }
        for node in abandoned_joins {
            info!(%node, "removed a node that never completed its join");
            self.change_map(MapChange::RemoveNode { node, force: false }).await?;
        }
        self.create_indexes().await?;
        let drained = self.root()?.read(|state| root::cluster_layout(state))?.applied.nodes;
        self.choose_voters(&(&away | &drained)).await
    }

    /// Chooses each partition's voters, with few changes in flight. A change that waits on an absent node
    /// does not count towards the limit.
    async fn choose_voters(&self, away: &BTreeSet<NodeId>) -> Result<()> {
        let (map, mut maps) = (self.map.borrow().clone(), self.map.subscribe());
        let (voters, leaders) = {
            let liveness = self.liveness.lock().expect("lock poisoned");
            let now_ms = self.now_ms();
            liveness
                .as_ref()
                .map(|liveness| (liveness.voters(now_ms), liveness.leaders(now_ms)))
                .unwrap_or_default()
        };
        // After a recovery, the map lists voters that are gone. Those of an evacuated region are not waited for.
        let is_given_up = |id: &NodeId| {
            map.nodes.get(id).is_some_and(|node| !node.up)
                && map.regions.all.get(&map.region_of(*id)).is_some_and(|region| region.is_evacuating)
        };
        let is_changing = |partition: &Partition, voters: &BTreeSet<ReplicaId>| {
            let lacks = |id: &NodeId| map.replica(*id).is_some_and(|replica| !voters.contains(&replica));
            partition.voters.iter().any(|id| lacks(id) && !away.contains(id) && !is_given_up(id))
        };
        let (mut frozen, mut in_flight) = (BTreeSet::new(), 0);
        for partition in &map.partitions {
            // A partition without a leader cannot change.
            let voters = voters.get(&partition.id);
            let is_in_flight = voters.is_some_and(|voters| is_changing(partition, voters));
            in_flight += usize::from(is_in_flight);
            if is_in_flight || voters.is_none() {
                frozen.insert(partition.id);
            }
        }
        let left = |count_max: usize| count_max.saturating_sub(in_flight);
        let partitions = match map.has_regions() && !Mutant::RegionBlindVoters.is_planted() {
            true => {
                root::desired_regional_voters(&map, away, &frozen, &leaders, left(REGIONAL_CHANGE_COUNT_MAX))
            }
            false => root::desired_voters(&map, away, &frozen, left(MEMBERSHIP_CHANGE_COUNT_MAX)),
        };
        if partitions.is_empty() {
            return Ok(());
        }
        for (partition, voters) in &partitions {
            info!(%partition, ?voters, "changing the voters");
        }
        let epoch = self.change_map(MapChange::SetVoters { partitions }).await?.epoch;
        // Wait for the new map, so that the next round sees this decision.
        let _ = env::time::timeout(VOTERS_CHECK_PERIOD, maps.wait_for(|map| map.epoch >= epoch)).await;
        Ok(())
    }

    /// Applies the map's voters and preferred leader to every group that this node leads. A stuck group does
    /// not delay the others.
    async fn keep_voters(self: Arc<Self>) {
        let mut since = BTreeMap::new();
        while !self.is_retired() {
            env::time::sleep(VOTERS_CHECK_PERIOD).await;
            if let Err(e) = self.raise_levels().await {
                warn!("the feature level could not be raised, trying again: {e}");
            }
            let (map, mut maps) = (self.map.borrow().clone(), self.map.subscribe());
            let groups = self.host.groups();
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

    /// What this node's heartbeats report about its partitions.
    pub fn partition_reports(&self) -> Vec<proto::cluster::PartitionReport> {
        let ids = self.host.groups().into_iter().map(|group| group.id());
        let report = |id| {
            let (status, group) = (self.host.status(id)?, self.host.group(id)?);
            Some(proto::cluster::PartitionReport {
                id,
                leading: status.role == raft::Role::Leader,
                term: status.term,
                applied: status.applied,
                problem: match status.problem {
                    Some(e) => e.message().to_owned(),
                    None if status.role == raft::Role::Stopped => "its Raft core has exited".to_owned(),
                    None => String::new(),
                },
                restarts: status.restarts,
                // A read error halts the group and is reported there.
                level: group.read(|state| tree::level(state)).unwrap_or(FeatureLevel::FIRST),
                voters: status.voters,
                learners: status.learners,
            })
        };
        ids.filter_map(report).collect()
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
