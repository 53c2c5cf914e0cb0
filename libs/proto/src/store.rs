//! The chunk stores in a map. Each region has its own placement table and chunk index; a cluster without regions has one
//! of each.

use std::collections::BTreeSet;

use placement::{PgSlot, Table};
use types::{ChunkId, Error, NodeId, PartitionId, PgId, RegionId, Result};

use crate::location::Location;
use crate::map::{ClusterMap, PartitionKind};
use crate::regions::{FIRST_REGION, Regions};
use crate::replication::Copies;
use crate::slots::SlotMap;

/// The chunk store of one region.
#[derive(Clone, Copy, Debug)]
pub struct ChunkStore<'a> {
    map: &'a ClusterMap,
    /// The region that it is in.
    pub region: RegionId,
    /// Its placement table; `None` until it has enough disks.
    pub table: Option<&'a Table>,
    /// The partitions of its chunk index.
    pub index: &'a SlotMap,
    /// Whether it takes new content.
    pub is_writable: bool,
}

impl<'a> ChunkStore<'a> {
    /// The partition that holds a chunk's index row.
    pub fn partition(&self, chunk: &ChunkId) -> PartitionId {
        self.index.partition(chunk.slot())
    }

    /// All partitions of its index.
    pub fn partitions(&self) -> BTreeSet<PartitionId> {
        self.index.ranges.iter().map(|range| range.partition).collect()
    }

    /// The slots of a placement group, in order; `Unavailable` while there are too few disks for the profile.
    pub fn slots(&self, pg: PgId) -> Result<&'a [PgSlot]> {
        let ClusterMap { disks, profile, pg_count, .. } = self.map;
        // A restore can undo a split.
        if pg.0 >= *pg_count {
            return Err(Error::stale_epoch(format!("there is no placement group {pg} among {pg_count}")));
        }
        self.table.map(|table| table.slots(pg)).ok_or_else(|| {
            let count = disks.values().filter(|disk| self.map.region_of(disk.node) == self.region).count();
            Error::unavailable(format!(
                "the cluster has {count} disks, its profile {profile} needs {}: add disks or nodes",
                profile.n()
            ))
        })
    }

    /// Live nodes that hold slots of the chunk's placement group, in slot order. Nodes whose disk rejects writes come
    /// last: they can still read, or report why a write fails.
    pub fn coordinators(&self, chunk: &ChunkId) -> Result<Vec<NodeId>> {
        let map = self.map;
        let mut slots =
            Vec::from_iter(self.slots(map.pg(chunk))?.iter().filter(|slot| map.is_readable(slot.disk)));
        slots.sort_by_key(|slot| !map.is_live(slot.disk));
        let mut nodes = Vec::new();
        for (node, _) in slots.into_iter().filter_map(|slot| map.node_of(slot.disk)) {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        Ok(nodes)
    }

    /// Whether its index and some of its disks respond. After a restore, a lost region's index may be served
    /// elsewhere.
    pub fn is_up(&self) -> bool {
        let has_disks =
            |table: &Table| table.pgs.iter().flatten().any(|slot| self.map.is_readable(slot.disk));
        self.has_quorum() && self.table.is_none_or(has_disks)
    }

    /// Whether every partition of its index has a quorum.
    pub fn has_quorum(&self) -> bool {
        self.index.ranges.iter().all(|range| self.map.has_quorum(range.partition))
    }
}

impl ClusterMap {
    /// Whether a region was ever added.
    pub fn has_regions(&self) -> bool {
        !self.regions.all.is_empty()
    }

    /// Whether most voters of a partition are up.
    pub fn has_quorum(&self, partition: PartitionId) -> bool {
        let is_up = |id: &&NodeId| self.nodes.get(id).is_some_and(|node| node.up);
        let voters = self.voters(partition);
        voters.iter().filter(is_up).count() * 2 > voters.len()
    }

    /// The placement tables of all regions.
    pub fn tables_mut(&mut self) -> impl Iterator<Item = &mut Table> {
        let regional = self.regions.all.values_mut().flat_map(|region| &mut region.table);
        self.table.iter_mut().chain(regional)
    }

    /// A node's location; empty for an unknown one.
    pub fn location(&self, node: NodeId) -> Location<'_> {
        self.nodes.get(&node).map(|info| info.location()).unwrap_or_default()
    }

    /// The region that a node is in.
    pub fn region_of(&self, node: NodeId) -> RegionId {
        self.regions.find(self.location(node).region).unwrap_or(FIRST_REGION)
    }

    /// The chunk stores of all regions that have an index; at least one.
    pub fn stores(&self) -> impl Iterator<Item = ChunkStore<'_>> {
        let regions = self
            .regions
            .all
            .iter()
            .map(|(id, region)| (*id, &region.table, &region.index, region.is_evacuating));
        let all = std::iter::once((FIRST_REGION, &self.table, &self.index, false)).chain(regions);
        all.filter(|(_, _, index, _)| !index.ranges.is_empty()).map(
            |(region, table, index, is_evacuating)| {
                let is_writable = table.is_some() && !is_evacuating;
                ChunkStore { map: self, region, table: table.as_ref(), index, is_writable }
            },
        )
    }

    /// A region's chunk store; `Unavailable` until it has an index.
    pub fn store(&self, region: RegionId) -> Result<ChunkStore<'_>> {
        self.stores().find(|store| store.region == region).ok_or_else(|| {
            Error::unavailable(format!(
                "region {} has no chunk index yet: start a meta node there",
                self.regions.name(region)
            ))
        })
    }

    /// The chunk store that an index partition belongs to.
    pub fn store_of(&self, partition: PartitionId) -> Result<ChunkStore<'_>> {
        let found =
            self.stores().find(|store| store.index.ranges.iter().any(|range| range.partition == partition));
        // The result of a split has no slots at first.
        let adopting = || {
            self.partition(partition).ok().filter(|known| known.kind == PartitionKind::Index)?;
            self.store(self.regions.homes.get(&partition).copied().unwrap_or(FIRST_REGION)).ok()
        };
        found.or_else(adopting).ok_or_else(|| {
            Error::stale_epoch(format!("partition {partition} is not part of an index: refresh the map"))
        })
    }

    /// The partitions of a region's index, including those that have no slots yet.
    pub fn index_of(&self, region: RegionId) -> Vec<PartitionId> {
        let is_there = |id: &PartitionId| self.store_of(*id).is_ok_and(|store| store.region == region);
        self.of_kind(PartitionKind::Index).filter(is_there).collect()
    }

    /// The assignment of the slots that a partition can have.
    pub fn slots_mut(&mut self, partition: PartitionId) -> &mut SlotMap {
        match self.store_of(partition).map(|store| store.region) {
            Ok(id) => self.regions.all.get_mut(&id).map_or(&mut self.index, |region| &mut region.index),
            Err(_) => &mut self.tree,
        }
    }

    /// All chunk stores in the order to try them from a region: live before down, writable before others, then nearest.
    pub fn stores_near(&self, region: RegionId) -> Vec<ChunkStore<'_>> {
        let mut stores = Vec::from_iter(self.stores());
        let distance = |to| self.regions.round_trip_ms(region, to).unwrap_or(u32::MAX);
        stores.sort_by_cached_key(|store| {
            (!store.is_up(), !store.is_writable, store.region != region, distance(store.region))
        });
        stores
    }

    /// The index partitions, except those of regions that are down.
    pub fn live_index_partitions(&self) -> Vec<PartitionId> {
        self.stores()
            .filter(|store| !self.has_regions() || store.has_quorum())
            .flat_map(|store| store.partitions())
            .collect()
    }

    /// The regions that take new content, reachable or not.
    pub fn writable_regions(&self) -> BTreeSet<RegionId> {
        self.stores().filter(|store| store.is_writable).map(|store| store.region).collect()
    }

    /// The number of regional copies that the cluster is built for. An outage does not lower it.
    pub fn copies_max(&self) -> Copies {
        if self.stores().filter(|store| store.is_writable).count() > 1 { Copies::Two } else { Copies::One }
    }

    /// Whether all content has been copied to the regions that are writable now.
    pub fn is_audited(&self) -> bool {
        !self.has_regions() || self.regions.audit.regions == self.writable_regions()
    }

    /// Whether even region-safe content may be missing from the live regions.
    pub fn may_lack_copies(&self) -> bool {
        !self.is_audited() || self.regions.audit.missing > 0
    }

    /// Whether files may need shards that no index knows. A backup from a region's outage has an earlier index of it, which
    /// the audit completes.
    pub fn may_have_unregistered_chunks(&self) -> bool {
        self.epoch.is_restored() && self.may_lack_copies()
    }

    /// Whether every region has enough disks for a placement table.
    pub fn has_tables(&self) -> bool {
        self.stores().filter(|store| store.table.is_some()).count() == self.regions.all.len().max(1)
    }

    /// The slots of every placement group in every region.
    pub fn placement_groups(&self) -> impl Iterator<Item = &Vec<PgSlot>> {
        self.stores().filter_map(|store| store.table).flat_map(|table| &table.pgs)
    }

    /// A map of one region's nodes, disks and chunk store, as if there were no others. Placement, repair and scrubbing use
    /// it, so they cannot cross regions. It is never sent or stored.
    pub fn within(&self, id: RegionId) -> ClusterMap {
        if !self.has_regions() {
            return self.clone();
        }
        let region = self.regions.all.get(&id).cloned().unwrap_or_default();
        let (mut nodes, mut disks) = (self.nodes.clone(), self.disks.clone());
        nodes.retain(|node, _| self.region_of(*node) == id);
        disks.retain(|_, disk| nodes.contains_key(&disk.node));
        ClusterMap {
            nodes,
            disks,
            table: region.table,
            relaxed_count: region.relaxed_count,
            index: region.index,
            partitions: self.partitions.clone(),
            tree: self.tree.clone(),
            regions: Regions::default(),
            ..*self
        }
    }
}
