//! The rules for map changes, excluding placement computation. Pure and deterministic (I-DET).

use proto::cluster::{FilledSlot, NodeRemoved};
use proto::command::{MapChange, MapChanged, NewNode, NodeChange};
use proto::growth::Growth;
use proto::layout::{ClusterLayout, LayoutChange};
use proto::map::{ClusterMap, DiskInfo, NodeInfo, Role, StoreInfo};
use types::limits::{NODE_COUNT_MAX, NODE_DISK_COUNT_MAX};
use types::{DiskId, DiskUuid, Error, NodeId, PartitionId, Result, StoreUuid};

use super::growth;
use super::regions::change_regions;
use super::row::UnclaimedRow;

/// The map and its id counters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Registry {
    /// The map before or after a change.
    pub map: ClusterMap,
    /// Number of node ids ever assigned.
    pub node_count: u64,
    /// Number of disk ids ever assigned.
    pub disk_count: u64,
    /// The operator's layout.
    pub layout: ClusterLayout,
    /// The growth in progress.
    pub growth: Growth,
    /// The ids that nodes and disks may claim; `None` unless the cluster was restored.
    pub unclaimed: Option<UnclaimedRow>,
}

impl Registry {
    /// Applies a change, except for the epoch and the placement table. Discard the registry after an error.
    pub fn change(&mut self, change: &MapChange) -> Result<MapChanged> {
        let mut changed = MapChanged { epoch: self.map.epoch, ..MapChanged::default() };
        match change {
            MapChange::AddNode { node, .. } => changed.node = Some(self.add_node(node)?),
            MapChange::SetNodes { changes } => changes.iter().for_each(|change| self.set_node(change)),
            MapChange::RegisterDisks { node, disks } => changed.disks = self.register_disks(*node, disks)?,
            MapChange::FinishSync { slots } => {
                let mut tables = Vec::from_iter(self.map.tables_mut());
                if tables.is_empty() {
                    return Err(Error::invalid("there is no placement table yet"));
                }
                for filled in slots {
                    // Ignore a slot that has been reassigned meanwhile.
                    let FilledSlot { pg, slot, disk, since } = *filled;
                    for table in &mut tables {
                        let _ = table.finish_sync(pg, usize::from(slot), disk, since);
                    }
                }
            }
            MapChange::Regions(change) => change_regions(&mut self.map, change)?,
            MapChange::Layout(version, change) => self.change_layout(*version, change)?,
            MapChange::Grow(change) => growth::grow(&mut self.map, &mut self.growth, *change)?,
            MapChange::Readmit(request) => self.readmit(request)?,
            MapChange::SetVoters { partitions } => self.set_voters(partitions)?,
            MapChange::ConfirmNode { node } => self.node_mut(*node)?.confirmed = true,
            MapChange::RegisterStore { node, store } => self.register_store(*node, *store)?,
            MapChange::RemoveNode { node, force } => self.remove_node(*node, *force)?,
            MapChange::SetOut { disks } => {
                for (id, is_out) in disks {
                    self.map.disks.get_mut(id).into_iter().for_each(|disk| disk.is_out = *is_out);
                }
            }
            MapChange::RemoveDisk { disk, force } => {
                check_disk_removal(&self.map, *disk, *force)?;
                self.map.disks.remove(disk);
            }
        }
        // The tables of a new profile are not in the map yet.
        if !matches!(change, MapChange::Grow(_)) {
            growth::tidy(&self.map, &mut self.growth);
        }
        Ok(changed)
    }

    fn change_layout(&mut self, version: u64, change: &LayoutChange) -> Result<()> {
        let layout = &mut self.layout;
        let (target, wanted) = match change {
            LayoutChange::Stage(staged) => (&mut layout.staged, staged.clone()),
            LayoutChange::Apply { .. } => (&mut layout.applied, layout.staged.clone()),
        };
        if *target == wanted {
            return Ok(());
        }
        if version != layout.version {
            return Err(Error::conflict("the layout has changed meanwhile: look at it again"));
        }
        *target = wanted;
        layout.version += 1;
        Ok(())
    }

    fn add_node(&mut self, new: &NewNode) -> Result<NodeId> {
        self.check_room_for_node()?;
        self.node_count += 1;
        let id = NodeId(self.node_count);
        self.map.nodes.insert(id, node(new));
        Ok(id)
    }

    pub(super) fn check_room_for_node(&self) -> Result<()> {
        if self.map.nodes.len() >= NODE_COUNT_MAX {
            return Err(Error::invalid(format!(
                "the cluster has {NODE_COUNT_MAX} nodes, which is the limit"
            )));
        }
        Ok(())
    }

    fn set_node(&mut self, change: &NodeChange) {
        let Some(node) = self.map.nodes.get_mut(&change.node) else { return };
        node.up = change.up;
        node.confirmed |= change.up;
        node.native = change.native;
        node.control = change.control;
        for (id, disk) in self.map.disks.iter_mut().filter(|(_, disk)| disk.node == change.node) {
            disk.state = change.disks.get(id).copied().unwrap_or(disk.state);
        }
    }

    fn register_disks(&mut self, node: NodeId, disks: &[(DiskUuid, u64)]) -> Result<Vec<DiskId>> {
        let mut ids = Vec::with_capacity(disks.len());
        for (uuid, capacity) in disks {
            let known = self.map.disks.iter().find(|(_, disk)| disk.uuid == *uuid);
            let id = match known {
                Some((id, disk))
                    if disk.node != node && self.map.nodes.get(&disk.node).is_some_and(|node| node.up) =>
                {
                    return Err(Error::invalid(format!(
                        "disk {id} belongs to node {}, which is up, but node {node} found it: put it back, or stop that \
                         node first",
                        disk.node
                    )));
                }
                Some((id, disk)) if self.map.region_of(disk.node) != self.map.region_of(node) => {
                    return Err(Error::invalid(format!(
                        "disk {id} belongs to another region: attach it to a node there"
                    )));
                }
                Some((id, disk)) if (disk.node, disk.capacity) == (node, *capacity) => *id,
                Some((id, _)) => self.set_disk(*id, node, *uuid, *capacity),
                None => {
                    self.disk_count += 1;
                    if self.layout.applied.holds_new_disks {
                        self.layout.applied.disks.insert(DiskId(self.disk_count as u32));
                        self.layout.staged.disks.insert(DiskId(self.disk_count as u32));
                        self.layout.version += 1;
                    }
                    self.set_disk(DiskId(self.disk_count as u32), node, *uuid, *capacity)
                }
            };
            ids.push(id);
        }
        self.check_disk_count(node)?;
        Ok(ids)
    }

    pub(super) fn check_disk_count(&self, node: NodeId) -> Result<()> {
        if self.map.disks.values().filter(|disk| disk.node == node).count() > NODE_DISK_COUNT_MAX {
            return Err(Error::invalid(format!("a node can have at most {NODE_DISK_COUNT_MAX} disks")));
        }
        Ok(())
    }

    pub(super) fn set_disk(&mut self, id: DiskId, node: NodeId, uuid: DiskUuid, capacity: u64) -> DiskId {
        let DiskInfo { state, is_out, .. } = self.map.disks.get(&id).cloned().unwrap_or_default();
        self.map.disks.insert(id, DiskInfo { node, uuid, capacity, state, is_out });
        id
    }

    fn set_voters(&mut self, partitions: &[(PartitionId, Vec<NodeId>)]) -> Result<()> {
        for (id, voters) in partitions {
            if voters.is_empty() || voters.iter().any(|voter| !self.map.nodes.contains_key(voter)) {
                return Err(Error::invalid(format!("voters {voters:?} are not all nodes of the cluster")));
            }
            let partition = self.map.partitions.iter_mut().find(|partition| partition.id == *id);
            let partition = partition.ok_or_else(|| Error::invalid(format!("there is no partition {id}")))?;
            partition.voters.clone_from(voters);
        }
        Ok(())
    }

    fn register_store(&mut self, id: NodeId, uuid: StoreUuid) -> Result<()> {
        let node = self.node_mut(id)?;
        if !node.roles.contains(&Role::Meta) {
            return Err(Error::denied(format!("node {id} did not join as a meta node")));
        }
        if node.store.is_some_and(|store| store.uuid == uuid) {
            return Ok(());
        }
        let number = node.store.map_or(0, |store| store.number).checked_add(1);
        let number =
            number.ok_or_else(|| Error::invalid(format!("node {id} has had too many stores: join again")))?;
        node.store = Some(StoreInfo { uuid, number });
        Ok(())
    }

    fn remove_node(&mut self, id: NodeId, force: bool) -> Result<()> {
        check_removal(&self.map, id, force)?;
        self.map.nodes.remove(&id);
        self.map.disks.retain(|_, disk| disk.node != id);
        for partition in &mut self.map.partitions {
            partition.voters.retain(|voter| *voter != id);
        }
        Ok(())
    }

    fn node_mut(&mut self, id: NodeId) -> Result<&mut NodeInfo> {
        self.map.nodes.get_mut(&id).ok_or_else(|| unknown(id))
    }
}

/// Counts the placement groups that rely on a disk. `Conflict` if it cannot be removed.
pub fn check_disk_removal(map: &ClusterMap, id: DiskId, force: bool) -> Result<u32> {
    if !map.disks.contains_key(&id) {
        return Err(Error::not_found(format!("there is no disk {id} in the cluster")));
    }
    if map.is_readable(id) {
        return Err(Error::conflict(format!(
            "disk {id} is still present: take it out of its node's configuration first, or leave it"
        )));
    }
    let group_count = groups_with(map, &[id]);
    if group_count > 0 && !force {
        return Err(Error::conflict(format!(
            "{group_count} placement groups still depend on disk {id}: wait until they are rebuilt \
             elsewhere, or add disks; --force abandons data that only this disk has"
        )));
    }
    check_substitutes(map, map.disks[&id].node, 1, &format!("disk {id}"))?;
    Ok(group_count)
}

/// `Invalid` if a node's region would have too few disks for a placement table without `count` of them.
fn check_substitutes(map: &ClusterMap, node: NodeId, count: usize, what: &str) -> Result<()> {
    let region = map.region_of(node);
    let total = map.disks.values().filter(|disk| map.region_of(disk.node) == region).count();
    let has_table = map.store(region).is_ok_and(|store| store.table.is_some());
    if has_table && total < map.profile.n() + count { Err(no_substitute(map, what)) } else { Ok(()) }
}

/// The refusal to remove something whose slots no other disk can take.
pub(super) fn no_substitute(map: &ClusterMap, what: &str) -> Error {
    Error::invalid(format!(
        "no disk can take the place of {what}, since the profile {} needs {} working disks: add a disk first, with \
         `cloudsync admin disk adopt`",
        map.profile,
        map.profile.n()
    ))
}

/// Counts the placement groups with a slot on, or migrating from, one of these disks.
fn groups_with(map: &ClusterMap, disks: &[DiskId]) -> u32 {
    let uses = |slot: &placement::PgSlot| {
        disks.contains(&slot.disk) || slot.previous.is_some_and(|previous| disks.contains(&previous))
    };
    map.placement_groups().filter(|slots| slots.iter().any(uses)).count() as u32
}

/// The effect of removing a node. `Conflict` if it cannot be removed.
pub fn check_removal(map: &ClusterMap, id: NodeId, force: bool) -> Result<NodeRemoved> {
    if map.nodes.get(&id).ok_or_else(|| unknown(id))?.up {
        return Err(Error::conflict(format!("node {id} is up: stop it first")));
    }
    let disks = map.disks.iter().filter(|(_, disk)| disk.node == id);
    let disks: Vec<DiskId> = disks.map(|(id, _)| *id).collect();
    let group_count = groups_with(map, &disks);
    if group_count > 0 && !force {
        return Err(Error::conflict(format!(
            "{group_count} placement groups still depend on the disks of node {id}: wait until they are \
             rebuilt elsewhere, or add disks; --force abandons data that only this node has"
        )));
    }
    if let Some(partition) = map.partitions.iter().find(|partition| partition.voters == [id]) {
        return Err(Error::conflict(format!(
            "node {id} is the only voter of partition {}: its data would be lost",
            partition.id
        )));
    }
    check_substitutes(map, id, disks.len(), &format!("the disks of node {id}"))?;
    let is_voter = map.partitions.iter().any(|partition| partition.voters.contains(&id));
    Ok(NodeRemoved { disks, group_count, is_voter })
}

fn unknown(id: NodeId) -> Error {
    Error::not_found(format!("there is no node {id} in the cluster"))
}

/// A node that was just admitted.
pub fn node(new: &NewNode) -> NodeInfo {
    NodeInfo {
        zone: new.zone.clone(),
        native: new.native,
        control: new.control,
        roles: new.roles.clone(),
        up: false,
        confirmed: false,
        store: new
            .store
            .filter(|_| new.roles.contains(&Role::Meta))
            .map(|uuid| StoreInfo { uuid, number: 1 }),
    }
}
