//! Requests that change which nodes, stores and disks the map lists.

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use env::mutant::Mutant;
use net::Caller;
use proto::cluster::{
    ConfirmJoin, DisksRegistered, FilledSlot, FinishSync, NodeRemoved, RegisterDisks, RegisterStore,
    RemoveNode, StoreRegistered,
};
use proto::command::MapChange;
use proto::disks::{DiskRemoved, RemoveDisk};
use proto::map::ClusterMap;
use proto::restore::Readmit;
use raft::State;
use tracing::info;
use tree::root;
use types::{DiskId, Epoch, Error, Result};

use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::Metaserver;
use super::detector::FailureDetector;

/// Registers and removes nodes, stores and disks.
#[derive(Debug)]
pub(super) struct Membership {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    detector: Arc<FailureDetector>,
}

impl Membership {
    pub(super) fn new(
        server: Arc<Metaserver>,
        map_changes: Arc<MapChanges>,
        detector: Arc<FailureDetector>,
    ) -> Self {
        Self { server, map_changes, detector }
    }

    pub(super) async fn confirm_join(&self, caller: &Caller, request: ConfirmJoin) -> Result<()> {
        authorize(&caller.identity, Action::ActFor(request.node))?;
        self.map_changes.change_map(MapChange::ConfirmNode { node: request.node }).await.map(|_| ())
    }

    pub(super) async fn register_store(
        &self,
        caller: &Caller,
        request: RegisterStore,
    ) -> Result<StoreRegistered> {
        let RegisterStore { node, store } = request;
        authorize(&caller.identity, Action::ActFor(node))?;
        self.server.require_root_leader()?;
        self.detector.refuse_second_store(node)?;
        self.map_changes.change_map(MapChange::RegisterStore { node, store }).await?;
        let map = self.server.current_map()?;
        let known = map.nodes.get(&node).and_then(|info| info.store).filter(|info| info.uuid == store);
        let number =
            known.ok_or_else(|| Error::conflict("the node has registered another store since"))?.number;
        Ok(StoreRegistered { number, map })
    }

    pub(super) async fn readmit(&self, caller: &Caller, request: Readmit) -> Result<ClusterMap> {
        authorize(&caller.identity, Action::ActFor(request.node))?;
        self.server.require_root_leader()?;
        let (node, asked) = (request.node, request.clone());
        let is_new = move |state: &State| root::would_readmit(state, &asked);
        if self.server.read_newest(&self.server.root()?, is_new).await? {
            self.map_changes.change_map(MapChange::Readmit(request)).await?;
            info!(%node, "took in a node or disks that joined after the backup");
        }
        self.server.current_map()
    }

    pub(super) async fn remove_node(&self, caller: &Caller, request: RemoveNode) -> Result<NodeRemoved> {
        let RemoveNode { node, force, dry_run } = request;
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.server.root()?.linearize().await?;
        let planned = root::check_removal(&self.server.current_map()?, node, force)?;
        if dry_run {
            return Ok(planned);
        }
        let entry = RootEntry::of(caller, ("node.remove", format!("node {node}")));
        self.map_changes.change_audited(MapChange::RemoveNode { node, force }, entry).await?;
        Ok(planned)
    }

    pub(super) async fn register_disks(
        &self,
        caller: &Caller,
        request: RegisterDisks,
    ) -> Result<DisksRegistered> {
        authorize(&caller.identity, Action::ActFor(request.node))?;
        let RegisterDisks { node, disks } = request;
        let registered = self.map_changes.change_map(MapChange::RegisterDisks { node, disks }).await?;
        Ok(DisksRegistered { ids: registered.disks, epoch: self.server.current_map()?.epoch })
    }

    pub(super) async fn remove_disk(&self, caller: &Caller, request: RemoveDisk) -> Result<DiskRemoved> {
        let RemoveDisk { disk, force, dry_run } = request;
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.server.root()?.linearize().await?;
        let map = self.server.current_map()?;
        let group_count = root::check_disk_removal(&map, disk, force)?;
        let planned = DiskRemoved { node: map.disks[&disk].node, group_count };
        if dry_run {
            return Ok(planned);
        }
        let entry = RootEntry::of(caller, ("disk.remove", format!("disk {disk}")));
        self.map_changes.change_audited(MapChange::RemoveDisk { disk, force }, entry).await?;
        Ok(planned)
    }

    pub(super) async fn finish_sync(&self, caller: &Caller, request: FinishSync) -> Result<()> {
        let node = acting_node(&caller.identity)?;
        let map = self.server.current_map()?;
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
        self.map_changes.change_map(MapChange::FinishSync { slots }).await.map(drop)
    }
}

/// The epoch in which the slot was assigned to its disk.
fn since_of(map: &ClusterMap, filled: &FilledSlot) -> Option<Epoch> {
    map.slots(filled.pg).ok()?.get(usize::from(filled.slot)).map(|slot| slot.since)
}
