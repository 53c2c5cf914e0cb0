//! Failure detection on the root leader.
//!
//! Owns: the heartbeats that this node has heard, and what they say about nodes and disks.
//! Knows nothing of: changing the map, which `upkeep` does with its findings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::{Action, authorize};
use bytes::Bytes;
use net::Caller;
use proto::cluster::{ClusterStatus, FetchStatus, Heartbeat, HeartbeatSeen, NodeStatus};
use proto::command::NodeChange;
use proto::map::{ClusterMap, Role};
use tree::root;
use types::{DiskId, Error, Millis, NodeId, PartitionId, ReplicaId, Result};

use super::core::{Metaserver, not_initialised};
use super::{restore, status};
use crate::encoded_map::EncodedMap;
use crate::limits::OTHER_PROTOCOL_MS_MAX;
use crate::liveness::Liveness;

/// The result of one look at the heartbeats.
pub(super) struct Findings {
    /// Nodes that have been down for so long that their voters are replaced.
    pub away: BTreeSet<NodeId>,
    /// Disks to mark out (true) or to take back (false).
    pub out: Vec<(DiskId, bool)>,
    /// Nodes that differ from their entry in the map.
    pub changes: Vec<NodeChange>,
    /// Nodes that never completed their join.
    pub abandoned_joins: Vec<NodeId>,
}

/// The partitions that have a leader, as the heartbeats report them.
#[derive(Default)]
pub(super) struct ReportedGroups {
    pub voters: BTreeMap<PartitionId, BTreeSet<ReplicaId>>,
    pub leaders: BTreeMap<PartitionId, NodeId>,
}

/// Receives heartbeats and reports the state of the nodes.
#[derive(Debug)]
pub(super) struct FailureDetector {
    server: Arc<Metaserver>,
    /// Present while leading the root partition.
    liveness: Mutex<Option<Liveness>>,
    /// When each node was last refused for its protocol.
    refusals_ms: Mutex<BTreeMap<NodeId, u64>>,
    down_out_ms: u64,
    encoded_map: EncodedMap,
}

impl FailureDetector {
    pub(super) fn new(server: Arc<Metaserver>, down_out: Duration) -> Self {
        Self {
            server,
            liveness: Mutex::new(None),
            refusals_ms: Mutex::default(),
            down_out_ms: down_out.as_millis() as u64,
            encoded_map: EncodedMap::default(),
        }
    }

    pub(super) fn note_other_protocol(&self, node: NodeId) {
        self.refusals_ms.lock().expect("lock poisoned").insert(node, self.server.now_ms());
    }

    /// Whether a node has been refused for its protocol lately, and since its last heartbeat.
    fn has_other_protocol(&self, node: NodeId, now_ms: u64, silent_ms: Option<u64>) -> bool {
        let refused_ms = self.refusals_ms.lock().expect("lock poisoned").get(&node).copied();
        refused_ms.is_some_and(|ms| {
            now_ms.saturating_sub(ms) < silent_ms.unwrap_or(u64::MAX).min(OTHER_PROTOCOL_MS_MAX)
        })
    }

    pub(super) async fn heartbeat(
        &self,
        caller: &Caller,
        heartbeat: Heartbeat,
    ) -> Result<(HeartbeatSeen, Bytes)> {
        let (have, seen, map) = (heartbeat.epoch, self.hear(caller, heartbeat)?, self.server.map());
        Ok((seen, if map.epoch > have { self.encoded_map.since(have, &map) } else { Bytes::new() }))
    }

    /// Records a heartbeat, and returns its answer without the map.
    fn hear(&self, caller: &Caller, mut heartbeat: Heartbeat) -> Result<HeartbeatSeen> {
        authorize(&caller.identity, Action::ActFor(heartbeat.node))?;
        self.server.require_root_leader()?;
        let roles = self.roles_of(heartbeat.node)?;
        let root = self.server.root()?;
        let holds_metadata = heartbeat.stamp.is_some();
        if holds_metadata && !roles.contains(&Role::Meta) {
            return Err(Error::denied(format!(
                "node {} has joined without metadata: it cannot report a store",
                heartbeat.node
            )));
        }
        let keys = holds_metadata.then(|| root.read(|state| root::key_ring(state))).transpose()?;
        let revoked = root.read(|state| root::revoked(state, heartbeat.revoked_version))?;
        let refused = match &heartbeat.stamp {
            Some(stamp) if stamp.replica.node() == heartbeat.node => {
                restore::meet_store(&self.server, stamp)?
            }
            Some(stamp) => {
                Some(format!("node {} reported the stamp of replica {}", heartbeat.node, stamp.replica))
            }
            None => None,
        };
        if refused.is_some() {
            // The node will close its store and stop participating.
            heartbeat.stamp = None;
        }
        let mut liveness = self.liveness();
        // Read the time under the lock, so that no heartbeat is newer than a later check.
        let now_ms = self.server.now_ms();
        let map = self.server.map();
        let liveness = liveness.get_or_insert_with(|| Liveness::new(now_ms));
        let (node, has_stamp) = (heartbeat.node, holds_metadata);
        // A cloned metadata store is detected by its stamp.
        if !liveness.heard(now_ms, heartbeat, &map) && !has_stamp {
            let other = liveness.address_of(node).map(|address| format!(" at {address}")).unwrap_or_default();
            return Err(Error::conflict(format!(
                "another process{other} is running as node {node}: stop it, or this one. Copying a data directory does not create a new node"
            )));
        }
        Ok(HeartbeatSeen { keys, revoked, wall: self.server.env.clock.wall(), refused })
    }

    fn roles_of(&self, node: NodeId) -> Result<Vec<Role>> {
        let roles = |map: &ClusterMap| map.nodes.get(&node).map(|info| info.roles.clone());
        let mut found = roles(&self.server.map());
        if found.is_none() {
            found = roles(&self.server.current_map()?); // The published map may lack a node that has just joined.
        }
        found.ok_or_else(|| {
            Error::denied(format!(
                "node {node} was removed from the cluster: join again with a new data directory"
            ))
        })
    }

    pub(super) async fn fetch_status(&self, caller: &Caller, _: FetchStatus) -> Result<ClusterStatus> {
        authorize(&caller.identity, Action::ViewCluster)?;
        let map = self
            .server
            .read_newest(&self.server.root()?, |state| root::map(state))
            .await?
            .ok_or_else(not_initialised)?;
        let (now_ms, wall) = (self.server.now_ms(), self.server.env.clock.wall());
        let liveness = self.liveness();
        let status = |id: &NodeId| {
            let last = liveness.as_ref().and_then(|l| l.last(*id, now_ms));
            let (silent_ms, mut last) = last.map(|(ms, heartbeat)| (ms, heartbeat.clone())).unzip();
            if *id == self.server.node {
                last.iter_mut().for_each(|own| self.refresh(own));
            }
            if authorize(caller.who(), Action::ViewTotals).is_err() {
                last.iter_mut().for_each(|last| last.store_notes.clear());
                for disk in last.iter_mut().flat_map(|last| last.disks.values_mut()) {
                    (disk.used_bytes, disk.free_bytes, disk.records) = (0, 0, 0);
                }
            }
            let copy = liveness.as_ref().and_then(|liveness| liveness.copy_of(*id, now_ms));
            if let (Some(last), Some(copy)) = (&mut last, copy) {
                last.disk_problems
                    .push(format!("another process claims to be this node, at {copy}: stop it"));
            }
            let behind_ms = liveness.as_ref().map(|l| l.behind_ms(*id, now_ms)).unwrap_or_default();
            let ahead_ms =
                last.as_ref().zip(silent_ms).map_or(0, |(last, ms)| ahead(last.wall.plus(ms), wall));
            let has_other_protocol = self.has_other_protocol(*id, now_ms, silent_ms);
            (*id, NodeStatus { silent_ms, last, ahead_ms, behind_ms, has_other_protocol })
        };
        let nodes: BTreeMap<NodeId, NodeStatus> = map.nodes.keys().map(status).collect();
        let waits_ms = liveness.as_ref().map(|l| l.absences.left_ms(now_ms, self.down_out_ms));
        Ok(ClusterStatus { nodes, map, waits_ms: waits_ms.unwrap_or_default() })
    }

    /// Refreshes the group state in this node's last heartbeat. Applied counts are kept, since they are
    /// compared with other heartbeats.
    fn refresh(&self, heartbeat: &mut Heartbeat) {
        let reported: BTreeMap<_, _> =
            heartbeat.partitions.iter().map(|report| (report.id, report.applied)).collect();
        heartbeat.partitions = status::partition_reports(&self.server);
        for report in &mut heartbeat.partitions {
            report.applied = reported.get(&report.id).copied().unwrap_or(report.applied);
        }
    }

    /// Two processes that run as one node would replace each other's stores forever.
    pub(super) fn refuse_second_store(&self, node: NodeId) -> Result<()> {
        let now_ms = self.server.now_ms();
        let liveness = self.liveness();
        match liveness.as_ref().and_then(|liveness| liveness.holder(node, now_ms)) {
            None => Ok(()),
            Some(address) => Err(Error::conflict(format!(
                "a process at {address} is running as node {node}: stop it, or this one"
            ))),
        }
    }

    /// What the heartbeats call for; `None` unless this node leads the root partition.
    pub(super) fn findings(&self) -> Option<Findings> {
        let mut liveness = self.liveness();
        if self.server.require_root_leader().is_err() {
            *liveness = None;
            return None;
        }
        let now_ms = self.server.now_ms();
        let map = self.server.map();
        let liveness = liveness.get_or_insert_with(|| Liveness::new(now_ms));
        Some(Findings {
            away: liveness.away(now_ms, self.down_out_ms, &map),
            out: liveness.absences.decide(now_ms, self.down_out_ms, &map),
            changes: liveness.changes(now_ms, &map),
            abandoned_joins: liveness.abandoned_joins(now_ms, self.down_out_ms, &map),
        })
    }

    pub(super) fn reported_groups(&self) -> ReportedGroups {
        let liveness = self.liveness();
        let now_ms = self.server.now_ms();
        let report = |liveness: &Liveness| ReportedGroups {
            voters: liveness.voters(now_ms),
            leaders: liveness.leaders(now_ms),
        };
        liveness.as_ref().map(report).unwrap_or_default()
    }

    fn liveness(&self) -> MutexGuard<'_, Option<Liveness>> {
        self.liveness.lock().expect("lock poisoned")
    }
}

/// Signed difference between two times, in milliseconds.
fn ahead(time: Millis, of: Millis) -> i64 {
    let ms = |by: u64| i64::try_from(by).unwrap_or(i64::MAX);
    if time >= of { ms(time.since(of)) } else { -ms(of.since(time)) }
}
