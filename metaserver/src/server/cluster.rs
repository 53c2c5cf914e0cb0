//! Requests about the cluster: heartbeats, stores, slots.

use std::collections::BTreeMap;

use access::{Action, acting_node, authorize};
use env::mutant::Mutant;
use net::Caller;
use proto::cluster::{
    ClusterStatus, ConfirmJoin, FetchStatus, FilledSlot, FinishSync, Heartbeat, HeartbeatSeen, NodeRemoved,
    NodeStatus, RegisterStore, RemoveNode, StoreRegistered,
};
use proto::command::MapChange;
use proto::map::{ClusterMap, Role};
use tree::root;
use types::{DiskId, Epoch, Error, Millis, NodeId, PartitionId, Result};

use super::Metaserver;
use crate::liveness::Liveness;

impl Metaserver {
    pub(super) async fn heartbeat(&self, caller: &Caller, mut heartbeat: Heartbeat) -> Result<HeartbeatSeen> {
        authorize(&caller.identity, Action::ActFor(heartbeat.node))?;
        self.require_root_leader()?;
        let roles = self.roles_of(heartbeat.node)?;
        let root = self.root()?;
        root.read(|state| root::check_build(state, heartbeat.level))?;
        let level = root.read(|state| tree::level(state))?;
        let holds_metadata = heartbeat.stamp.is_some();
        if holds_metadata && !roles.contains(&Role::Meta) {
            return Err(Error::denied(format!(
                "node {} has joined without metadata: it cannot report a store",
                heartbeat.node
            )));
        }
        let keys = holds_metadata.then(|| root.read(|state| root::key_ring(state))).transpose()?;
        let have = heartbeat.epoch;
        let revoked = root.read(|state| root::revoked(state, heartbeat.revoked_version))?;
        let refused = match &heartbeat.stamp {
            Some(stamp) if stamp.replica.node() == heartbeat.node => self.meet_store(stamp)?,
            Some(stamp) => {
                Some(format!("node {} reported the stamp of replica {}", heartbeat.node, stamp.replica))
            }
            None => None,
        };
        if refused.is_some() {
            // The node will close its store and stop participating.
            heartbeat.stamp = None;
        }
        let mut liveness = self.liveness.lock().expect("lock poisoned");
        // Read the time under the lock, so that no heartbeat is newer than a later check.
        let now_ms = self.now_ms();
        let map = self.map.borrow();
        let liveness = liveness.get_or_insert_with(|| Liveness::new(now_ms));
        let (node, has_stamp) = (heartbeat.node, holds_metadata);
        // A cloned metadata store is detected by its stamp.
        if !liveness.heard(now_ms, heartbeat, &map) && !has_stamp {
            let other = liveness.address_of(node).map(|address| format!(" at {address}")).unwrap_or_default();
            return Err(Error::conflict(format!(
                "another process{other} is running as node {node}: stop it, or this one. Copying a data directory does not create a new node"
            )));
        }
        let map = (map.epoch > have).then(|| ClusterMap::clone(&map));
        Ok(HeartbeatSeen { map, level, keys, revoked, wall: self.env.clock.wall(), refused })
    }

    pub(super) async fn confirm_join(&self, caller: &Caller, request: ConfirmJoin) -> Result<()> {
        authorize(&caller.identity, Action::ActFor(request.node))?;
        self.change_map(MapChange::ConfirmNode { node: request.node }).await.map(|_| ())
    }

    pub(super) async fn register_store(
        &self,
        caller: &Caller,
        request: RegisterStore,
    ) -> Result<StoreRegistered> {
        let RegisterStore { node, store } = request;
        authorize(&caller.identity, Action::ActFor(node))?;
        self.require_root_leader()?;
        self.refuse_second_store(node)?;
        self.change_map(MapChange::RegisterStore { node, store }).await?;
        let map = self.current_map()?;
        let known = map.nodes.get(&node).and_then(|info| info.store).filter(|info| info.uuid == store);
        let number =
            known.ok_or_else(|| Error::conflict("the node has registered another store since"))?.number;
        Ok(StoreRegistered { number, map })
    }

    /// Two processes that run as one node would replace each other's stores forever.
    fn refuse_second_store(&self, node: NodeId) -> Result<()> {
        let now_ms = self.now_ms();
        let liveness = self.liveness.lock().expect("lock poisoned");
        match liveness.as_ref().and_then(|liveness| liveness.holder(node, now_ms)) {
            None => Ok(()),
            Some(address) => Err(Error::conflict(format!(
                "a process at {address} is running as node {node}: stop it, or this one"
            ))),
        }
    }

    pub(super) async fn remove_node(&self, caller: &Caller, request: RemoveNode) -> Result<NodeRemoved> {
        let RemoveNode { node, force, dry_run } = request;
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.root()?.linearize().await?;
        let planned = root::check_removal(&self.current_map()?, node, force)?;
        if dry_run {
            return Ok(planned);
        }
        self.change_map(MapChange::RemoveNode { node, force }).await?;
        self.note(caller, "node.remove", &format!("node {node}"));
        Ok(planned)
    }

    fn roles_of(&self, node: NodeId) -> Result<Vec<Role>> {
        let roles = |map: &ClusterMap| map.nodes.get(&node).map(|info| info.roles.clone());
        let mut found = roles(&self.map.borrow());
        if found.is_none() {
            found = roles(&self.current_map()?); // The published map may lack a node that has just joined.
        }
        found.ok_or_else(|| {
            Error::denied(format!(
                "node {node} was removed from the cluster: join again with a new data directory"
            ))
        })
    }

    pub(super) async fn fetch_status(&self, caller: &Caller, _: FetchStatus) -> Result<ClusterStatus> {
        authorize(&caller.identity, Action::ViewCluster)?;
        let map =
            self.read_newest(&self.root()?, |state| root::map(state)).await?.ok_or_else(not_initialised)?;
        let (now_ms, wall) = (self.now_ms(), self.env.clock.wall());
        let liveness = self.liveness.lock().expect("lock poisoned");
        let status = |id: &NodeId| {
            let last = liveness.as_ref().and_then(|l| l.last(*id, now_ms));
            let (silent_ms, mut last) = last.map(|(ms, heartbeat)| (ms, heartbeat.clone())).unzip();
            if *id == self.node {
                last.iter_mut().for_each(|own| self.refresh(own));
            }
            let copy = liveness.as_ref().and_then(|liveness| liveness.copy_of(*id, now_ms));
            if let (Some(last), Some(copy)) = (&mut last, copy) {
                last.disk_problems
                    .push(format!("another process claims to be this node, at {copy}: stop it"));
            }
            let behind_ms = liveness.as_ref().map(|l| l.behind_ms(*id, now_ms)).unwrap_or_default();
            let ahead_ms =
                last.as_ref().zip(silent_ms).map_or(0, |(last, ms)| ahead(last.wall.plus(ms), wall));
            (*id, NodeStatus { silent_ms, last, ahead_ms, behind_ms })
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
        heartbeat.partitions = self.partition_reports();
        for report in &mut heartbeat.partitions {
            report.applied = reported.get(&report.id).copied().unwrap_or(report.applied);
        }
    }

    pub(super) async fn finish_sync(&self, caller: &Caller, request: FinishSync) -> Result<()> {
        let node = acting_node(&caller.identity)?;
        let map = self.current_map()?;
        // A disk absent from the map has no slots, so ignore it.
        let is_foreign = |disk: &DiskId| map.disks.get(disk).is_some_and(|info| info.node != node);
        if let Some(filled) = request.slots.iter().find(|filled| is_foreign(&filled.disk)) {
            return Err(Error::denied(format!(
                "node {node} may not report on disk {}: only its own node may",
                filled.disk
            )));
        }
        let mut slots = request.slots;
        if Mutant::UnfencedCompletion.is_planted() {
            slots.iter_mut().for_each(|filled| filled.since = since_of(&map, filled).unwrap_or(filled.since));
        }
        self.change_map(MapChange::FinishSync { slots }).await.map(drop)
    }

    pub(super) fn require_root_leader(&self) -> Result<()> {
        if self.root()?.is_leader() {
            return Ok(());
        }
        Err(Error::stale_epoch(format!("node {} does not lead the root partition", self.node)))
    }

    pub(super) fn require_leader(&self, partition: PartitionId) -> Result<()> {
        if self.group(partition)?.is_leader() {
            return Ok(());
        }
        Err(Error::stale_epoch(format!("node {} does not lead partition {partition}", self.node)))
    }

    pub(super) fn current_map(&self) -> Result<ClusterMap> {
        self.root()?.read(|state| root::map(state))?.ok_or_else(not_initialised)
    }
}

/// The epoch in which the slot was assigned to its disk.
fn since_of(map: &ClusterMap, filled: &FilledSlot) -> Option<Epoch> {
    map.slots(filled.pg).ok()?.get(usize::from(filled.slot)).map(|slot| slot.since)
}

/// Signed difference between two times, in milliseconds.
fn ahead(time: Millis, of: Millis) -> i64 {
    let ms = |by: u64| i64::try_from(by).unwrap_or(i64::MAX);
    if time >= of { ms(time.since(of)) } else { -ms(of.since(time)) }
}

pub(super) fn not_initialised() -> Error {
    Error::unavailable("the cluster is still being initialised")
}
