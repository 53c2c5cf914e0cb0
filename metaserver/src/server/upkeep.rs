//! The root leader's upkeep of the map: records what the failure detector finds, and chooses the voters.

use std::collections::BTreeSet;
use std::sync::Arc;

use env::mutant::Mutant;
use proto::command::MapChange;
use proto::map::Partition;
use tracing::{info, warn};
use tree::root;
use types::{NodeId, ReplicaId, Result};

use super::change::MapChanges;
use super::core::Metaserver;
use super::detector::{FailureDetector, Findings, ReportedGroups};
use super::regions::Regions;
use crate::limits::{
    MEMBERSHIP_CHANGE_COUNT_MAX, NODE_WATCH_PERIOD, REGIONAL_CHANGE_COUNT_MAX, VOTERS_CHECK_PERIOD,
};

/// Keeps the map in step with the nodes that are alive.
#[derive(Debug)]
pub(super) struct NodeWatcher {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    detector: Arc<FailureDetector>,
    regions: Arc<Regions>,
}

impl NodeWatcher {
    pub(super) fn new(
        server: Arc<Metaserver>,
        map_changes: Arc<MapChanges>,
        detector: Arc<FailureDetector>,
        regions: Arc<Regions>,
    ) -> Self {
        Self { server, map_changes, detector, regions }
    }

    /// While this node leads the root partition, it declares silent nodes down and returning ones up.
    pub(super) async fn watch_nodes(self: Arc<Self>) {
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if self.server.is_retired() {
                return;
            }
            if let Err(e) = self.watch_nodes_once().await {
                warn!("could not commit node changes, trying again: {e}");
            }
        }
    }

    async fn watch_nodes_once(&self) -> Result<()> {
        let Some(Findings { away, out, changes, abandoned_joins }) = self.detector.findings() else {
            return Ok(());
        };
        if !changes.is_empty() {
            for change in &changes {
                info!(node = %change.node, up = change.up, disks = ?change.disks, "node changed");
            }
            self.map_changes.change_map(MapChange::SetNodes { changes }).await?;
        }
        if !out.is_empty() {
            for (disk, is_out) in &out {
                match is_out {
                    true => warn!(%disk, "marked a disk out: its slots move to other disks"),
                    false => info!(%disk, "a disk is back"),
                }
            }
            self.map_changes.change_map(MapChange::SetOut { disks: out }).await?;
        }
        for node in abandoned_joins {
            info!(%node, "removed a node that never completed its join");
            self.map_changes.change_map(MapChange::RemoveNode { node, force: false }).await?;
        }
        self.regions.create_indexes().await?;
        let drained = self.server.root()?.read(|state| root::cluster_layout(state))?.applied.nodes;
        self.choose_voters(&(&away | &drained)).await
    }

    /// Chooses each partition's voters, with few changes in flight. A change that waits on an absent node
    /// does not count towards the limit.
    async fn choose_voters(&self, away: &BTreeSet<NodeId>) -> Result<()> {
        let (map, mut maps) = (self.server.map(), self.server.watch_map());
        let ReportedGroups { voters, leaders } = self.detector.reported_groups();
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
        let epoch = self.map_changes.change_map(MapChange::SetVoters { partitions }).await?.epoch;
        // Wait for the new map, so that the next round sees this decision.
        let _ = env::time::timeout(VOTERS_CHECK_PERIOD, maps.wait_for(|map| map.epoch >= epoch)).await;
        Ok(())
    }
}
