//! The root leader's failure detector: decides from heartbeats which nodes are up. Pure.

mod out;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use proto::cluster::{Heartbeat, PartitionReport};
use proto::command::NodeChange;
use proto::map::{ClusterMap, DiskState};
use types::limits::NODE_SILENCE_MS_MAX;
use types::{DiskId, NodeId, PartitionId, ReplicaId};

use crate::limits::SILENCE_ROUND_TRIP_COUNT;
use out::Absences;

/// The leader's heartbeat history. Times are milliseconds on its monotonic clock.
#[derive(Debug)]
pub struct Liveness {
    /// When this node started listening. Silence is never measured from earlier.
    since_ms: u64,
    last: BTreeMap<NodeId, (u64, Heartbeat)>,
    /// The highest applied count reported for each partition.
    newest: BTreeMap<PartitionId, u64>,
    /// Each replica's catch-up target, and when it was set.
    targets: BTreeMap<(NodeId, PartitionId), (u64, u64)>,
    /// When each node's replicas last participated, and at which address.
    participated: BTreeMap<NodeId, (u64, SocketAddr)>,
    /// When each unconfirmed node was first seen in the map.
    joined_ms: BTreeMap<NodeId, u64>,
    /// The last heartbeat from a process claiming a node's identity at another address.
    copies: BTreeMap<NodeId, (u64, SocketAddr)>,
    /// The missing disks.
    pub absences: Absences,
}

impl Liveness {
    /// A detector that starts listening at `now_ms`.
    pub fn new(now_ms: u64) -> Self {
        let (last, newest, targets, participated, joined_ms, copies, absences) = Default::default();
        Self { since_ms: now_ms, last, newest, targets, participated, joined_ms, copies, absences }
    }

    /// Records a heartbeat. One from a new address counts only if the known process is silent or started
    /// earlier, so only one of a node and its clone is accepted. Returns false for the other.
    pub fn heard(&mut self, now_ms: u64, heartbeat: Heartbeat, map: &ClusterMap) -> bool {
        let before = self.heard_ms(heartbeat.node);
        assert!(before <= now_ms, "heartbeat times never decrease: {before} ms, now {now_ms} ms");
        if !self.is_genuine(now_ms, &heartbeat, map) {
            self.copies.insert(heartbeat.node, (now_ms, heartbeat.native));
            return false;
        }
        self.update_targets(now_ms, &heartbeat);
        if heartbeat.stamp.is_some() && heartbeat.partitions.iter().all(|p| p.problem.is_empty()) {
            self.participated.insert(heartbeat.node, (now_ms, heartbeat.native));
        }
        self.last.insert(heartbeat.node, (now_ms, heartbeat));
        true
    }

    /// Address of another process that recently claimed to be this node.
    pub fn copy_of(&self, node: NodeId, now_ms: u64) -> Option<SocketAddr> {
        let (ms, native) = self.copies.get(&node)?;
        (now_ms.saturating_sub(*ms) <= NODE_SILENCE_MS_MAX).then_some(*native)
    }

    /// Address of the process accepted as this node.
    pub fn address_of(&self, node: NodeId) -> Option<SocketAddr> {
        self.last.get(&node).map(|(_, last)| last.native)
    }

    fn is_genuine(&self, now_ms: u64, heartbeat: &Heartbeat, map: &ClusterMap) -> bool {
        let node = heartbeat.node;
        let known = self.last.get(&node).map(|(_, last)| last);
        let in_map = || map.nodes.get(&node).map(|info| (info.native, info.control));
        let address = known.map(|last| (last.native, last.control)).or_else(in_map);
        let is_elsewhere = address.is_some_and(|known| known != (heartbeat.native, heartbeat.control));
        // A later start has a newer store or a higher start count.
        let started = |heartbeat: &Heartbeat| heartbeat.stamp.map(|stamp| (stamp.replica, stamp.start.count));
        !is_elsewhere
            || self.silence(node, now_ms) > silence_ms_max(map)
            || started(heartbeat) > known.and_then(started)
    }

    /// Sets new catch-up targets for the replicas that have reached theirs.
    fn update_targets(&mut self, now_ms: u64, heartbeat: &Heartbeat) {
        for report in &heartbeat.partitions {
            let newest = self.newest.entry(report.id).or_default();
            *newest = report.applied.max(*newest);
            let target = self.targets.entry((heartbeat.node, report.id)).or_insert((*newest, now_ms));
            if report.applied >= target.0 {
                *target = (*newest, now_ms);
            }
        }
    }

    /// How long each of a node's replicas has been behind its catch-up target.
    pub fn behind_ms(&self, node: NodeId, now_ms: u64) -> BTreeMap<PartitionId, u64> {
        let targets = self.targets.range((node, PartitionId(0))..=(node, PartitionId(u32::MAX)));
        targets
            .map(|((_, partition), (_, since_ms))| (*partition, now_ms.saturating_sub(*since_ms)))
            .collect()
    }

    /// The last heartbeat of a node and how many milliseconds ago it came; `None` if there was none.
    pub fn last(&self, node: NodeId, now_ms: u64) -> Option<(u64, &Heartbeat)> {
        let (heard_ms, heartbeat) = self.last.get(&node)?;
        Some((now_ms.saturating_sub(*heard_ms), heartbeat))
    }

    /// Address of the process whose replicas recently participated as those of `node`. Other processes may
    /// claim the same identity.
    pub fn holder(&self, node: NodeId, now_ms: u64) -> Option<SocketAddr> {
        let (ms, native) = self.participated.get(&node)?;
        (now_ms.saturating_sub(*ms) <= NODE_SILENCE_MS_MAX).then_some(*native)
    }

    /// Nodes whose replicas have not participated for longer than `away_ms`: silent nodes, and those
    /// reporting a closed store or a stopped replica.
    pub fn away(&self, now_ms: u64, away_ms: u64, map: &ClusterMap) -> BTreeSet<NodeId> {
        let since = |id: &NodeId| self.participated.get(id).map_or(self.since_ms, |(ms, _)| *ms);
        map.nodes.keys().copied().filter(|id| now_ms - since(id) > away_ms).collect()
    }

    /// Nodes that joined more than `away_ms` ago, never confirmed, and have been silent as long.
    pub fn abandoned_joins(&mut self, now_ms: u64, away_ms: u64, map: &ClusterMap) -> Vec<NodeId> {
        let is_unconfirmed = |id: &NodeId| map.nodes.get(id).is_some_and(|node| !node.confirmed);
        self.joined_ms.retain(|id, _| is_unconfirmed(id));
        for id in map.nodes.keys().filter(|id| is_unconfirmed(id)) {
            self.joined_ms.entry(*id).or_insert(now_ms);
        }
        let joined_before = self.joined_ms.iter().filter(|(_, since_ms)| now_ms - **since_ms > away_ms);
        joined_before.map(|(id, _)| *id).filter(|id| self.silence(*id, now_ms) > away_ms).collect()
    }

    /// Each partition's voters according to its leader with the highest term. Omits partitions without a
    /// recent leader.
    pub fn voters(&self, now_ms: u64) -> BTreeMap<PartitionId, BTreeSet<ReplicaId>> {
        self.leading(now_ms).into_iter().map(|(id, (_, report))| (id, report.voters.clone())).collect()
    }

    /// Each partition's recent leader with the highest term.
    pub fn leaders(&self, now_ms: u64) -> BTreeMap<PartitionId, NodeId> {
        self.leading(now_ms).into_iter().map(|(id, (node, _))| (id, node)).collect()
    }

    fn leading(&self, now_ms: u64) -> BTreeMap<PartitionId, (NodeId, &PartitionReport)> {
        let mut found: BTreeMap<PartitionId, (NodeId, &PartitionReport)> = BTreeMap::new();
        let heard = self.last.values().filter(|(ms, _)| now_ms.saturating_sub(*ms) <= NODE_SILENCE_MS_MAX);
        let reports = heard.flat_map(|(_, last)| last.partitions.iter().map(|report| (last.node, report)));
        for (node, report) in reports.filter(|(_, report)| report.leading) {
            if found.get(&report.id).is_none_or(|(_, known)| report.term > known.term) {
                found.insert(report.id, (node, report));
            }
        }
        found
    }

    fn silence(&self, node: NodeId, now_ms: u64) -> u64 {
        let heard_ms = self.heard_ms(node);
        assert!(heard_ms <= now_ms, "last contact is in the future: at {heard_ms} ms, now {now_ms} ms");
        now_ms - heard_ms
    }

    fn heard_ms(&self, node: NodeId) -> u64 {
        self.last.get(&node).map_or(self.since_ms, |(heard_ms, _)| *heard_ms)
    }

    /// The changes needed to bring the map in line with the heartbeats.
    pub fn changes(&self, now_ms: u64, map: &ClusterMap) -> Vec<NodeChange> {
        let silence_ms_max = silence_ms_max(map);
        map.nodes
            .iter()
            .filter_map(|(id, node)| {
                let down = self.silence(*id, now_ms) > silence_ms_max;
                let change = match self.last.get(id) {
                    Some((_, h)) if !down => NodeChange {
                        node: *id,
                        up: true,
                        native: h.native,
                        control: h.control,
                        disks: reported_disks(map, h),
                    },
                    _ if down => NodeChange {
                        node: *id,
                        up: false,
                        native: node.native,
                        control: node.control,
                        disks: BTreeMap::new(),
                    },
                    // No heartbeat yet, but we have not listened for long either.
                    _ => return None,
                };
                let same = change.up == node.up
                    && change.native == node.native
                    && change.control == node.control
                    && change.disks.iter().all(|(id, state)| map.disks[id].state == *state);
                (!same).then_some(change)
            })
            .collect()
    }
}

/// How long a node may be silent before it counts as down.
fn silence_ms_max(map: &ClusterMap) -> u64 {
    NODE_SILENCE_MS_MAX + SILENCE_ROUND_TRIP_COUNT * map.round_trip_max().as_millis() as u64
}

/// The reported states of the disks that the map assigns to this node.
fn reported_disks(map: &ClusterMap, heartbeat: &Heartbeat) -> BTreeMap<DiskId, DiskState> {
    let is_owned = |id: &DiskId| map.disks.get(id).is_some_and(|disk| disk.node == heartbeat.node);
    let reported = heartbeat.disks.iter().filter(|(id, _)| is_owned(id));
    reported.map(|(id, report)| (*id, report.state)).collect()
}

#[cfg(test)]
mod tests;
