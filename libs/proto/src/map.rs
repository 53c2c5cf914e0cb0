//! The cluster map: everything a client or node needs to find anything, under one epoch.
//!
//! Owns: the map's structure and invariants. Every map is validated on deserialization, whether from a peer,
//! a file or a row, so its users can rely on them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use placement::Table;
use serde::de::{Error as _, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use types::limits::{PARTITION_COUNT_MAX, PG_COUNT_MAX};
use types::{
    ChunkId, ClusterId, DiskId, DiskUuid, Epoch, Error, GcEpoch, NamespaceId, NodeId, PartitionId, PgId,
    Profile, RegionId, ReplicaId, Result, Slot, StoreUuid,
};

use crate::limits::{REGION_COUNT_MAX, VOTER_COUNT_MAX};
use crate::location::Location;
use crate::regions::{FIRST_REGION, Regions};
use crate::slots::SlotMap;

/// A node's role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// Holds metadata partitions.
    Meta,
    /// Holds disks.
    Block,
}

/// A cluster node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInfo {
    /// Its failure domains, as a path; see [`NodeInfo::location`].
    pub zone: String,
    /// Where it listens: QUIC and TLS/TCP on the same port.
    pub native: SocketAddr,
    /// Its gRPC address.
    pub control: SocketAddr,
    /// The node's roles.
    pub roles: Vec<Role>,
    /// It has sent a heartbeat recently.
    pub up: bool,
    /// It has confirmed its join. Nodes that never confirm are removed.
    pub confirmed: bool,
    /// Its metadata store, on a meta node.
    pub store: Option<StoreInfo>,
}

impl NodeInfo {
    /// Its region, zone and rack.
    pub fn location(&self) -> Location<'_> {
        Location::parse(&self.zone)
    }
}

/// A node's metadata store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreInfo {
    /// The store's UUID.
    pub uuid: StoreUuid,
    /// How many stores the node has had, this one included: the lower part of its [`ReplicaId`].
    pub number: u16,
}

/// A node's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskInfo {
    /// The containing node.
    pub node: NodeId,
    /// The physical disk's UUID.
    pub uuid: DiskUuid,
    /// Size of its file system in bytes.
    pub capacity: u64,
    /// Its state, as reported by its node.
    pub state: DiskState,
    /// Missing for longer than `down_out`, or permanently unwritable; its slots are reassigned.
    pub is_out: bool,
}

/// A disk's operational state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DiskState {
    /// Reads and writes normally.
    #[default]
    Healthy,
    /// Much slower than its peers, so it is tried last.
    Slow,
    /// Accepts writes to its current slots, but gets no new slots.
    BackfillFull,
    /// Too full for new shards. Reads, deletes and repairs of its existing shards continue.
    Full,
    /// Readable but not writable.
    ReadOnly,
    /// Completely unresponsive.
    Failed,
    /// Not found by its node.
    Missing,
}

impl DiskState {
    /// All states, the best first.
    pub const ALL: [DiskState; 7] = [
        Self::Healthy,
        Self::Slow,
        Self::BackfillFull,
        Self::Full,
        Self::ReadOnly,
        Self::Failed,
        Self::Missing,
    ];

    /// Whether the disk is almost out of space.
    pub fn is_nearly_full(self) -> bool {
        matches!(self, Self::BackfillFull | Self::Full)
    }

    /// Whether the disk accepts new shards.
    pub fn is_writable(self) -> bool {
        self <= Self::BackfillFull
    }

    /// Whether the disk can be read.
    pub fn is_readable(self) -> bool {
        self <= Self::ReadOnly
    }

    /// The state's display name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Slow => "slow",
            Self::BackfillFull => "backfill-full",
            Self::Full => "full",
            Self::ReadOnly => "read-only",
            Self::Failed => "failed",
            Self::Missing => "missing",
        }
    }
}

/// The kind of data that a partition holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PartitionKind {
    /// The map, join tokens, namespaces by name, the cluster's secrets. Each cluster has exactly one.
    Root,
    /// Trees, versions and journals of the namespaces in its slots.
    Tree,
    /// The chunks in its slots.
    Index,
}

/// A Raft group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    /// The root is 0. Never reused.
    pub id: PartitionId,
    /// The kind of data that a partition holds.
    pub kind: PartitionKind,
    /// The voters, preferred leader first.
    pub voters: Vec<NodeId>,
}

impl Partition {
    /// The node that should lead whenever it is available.
    pub fn preferred_leader(&self) -> NodeId {
        *self.voters.first().expect("check() refuses a partition without voters")
    }

    fn check(&self) -> std::result::Result<(), String> {
        let distinct = BTreeSet::from_iter(&self.voters).len();
        let are_nodes = self.voters.iter().all(|node| *node <= ReplicaId::NODE_MAX);
        if !(1..=VOTER_COUNT_MAX).contains(&distinct) || distinct < self.voters.len() || !are_nodes {
            return Err(format!("{:?} as voters of partition {}", self.voters, self.id));
        }
        Ok(())
    }
}

/// The cluster at one epoch. Equal epochs mean equal maps (I-PLACE).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")] // Derives inherent functions, which the trait impls below call.
pub struct ClusterMap {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// Grows by one with every change.
    pub epoch: Epoch,
    /// Current garbage collection cycle.
    pub gc_epoch: GcEpoch,
    /// Redundancy of every chunk.
    pub profile: Profile,
    /// Number of placement groups, a power of two.
    pub pg_count: u16,
    /// All nodes.
    pub nodes: BTreeMap<NodeId, NodeInfo>,
    /// All disks.
    pub disks: BTreeMap<DiskId, DiskInfo>,
    /// Which disk holds which slot; `None` until there are enough disks for the profile, and with regions.
    pub table: Option<Table>,
    /// Placement groups that break a placement rule for lack of nodes or zones.
    pub relaxed_count: u32,
    /// All partitions; the first is the root.
    pub partitions: Vec<Partition>,
    /// Assignment of tree slots to partitions.
    pub tree: SlotMap,
    /// Assignment of chunk index slots to partitions. Empty with regions, which each have their own.
    pub index: SlotMap,
    /// The regions. Encoded only after an empty `index`, so a map without regions is readable by every release.
    #[serde(skip)]
    pub regions: Regions,
}

/// The root partition of every cluster.
pub const ROOT: PartitionId = PartitionId(0);

impl Serialize for ClusterMap {
    fn serialize<S: Serializer>(&self, serializer: S) -> std::result::Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Fields<'a>(#[serde(serialize_with = "ClusterMap::serialize")] &'a ClusterMap);

        match self.index.ranges.is_empty() {
            true => (Fields(self), &self.regions).serialize(serializer),
            false => (Fields(self),).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for ClusterMap {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> std::result::Result<Self, D::Error> {
        let map = deserializer.deserialize_tuple(2, MapVisitor)?;
        map.check().map_err(D::Error::custom)?;
        Ok(map)
    }
}

struct MapVisitor;

impl<'de> Visitor<'de> for MapVisitor {
    type Value = ClusterMap;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a cluster map")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> std::result::Result<ClusterMap, A::Error> {
        #[derive(Deserialize)]
        struct Fields(#[serde(deserialize_with = "ClusterMap::deserialize")] ClusterMap);

        let Fields(mut map) = parts.next_element()?.ok_or_else(|| A::Error::invalid_length(0, &self))?;
        if map.index.ranges.is_empty() {
            map.regions = parts.next_element()?.ok_or_else(|| A::Error::invalid_length(1, &self))?;
        }
        Ok(map)
    }
}

impl ClusterMap {
    /// Checks the invariants that the other methods rely on; `Invalid` names the violation. Called on
    /// deserialization.
    pub fn check(&self) -> Result<()> {
        let invalid = |what: String| Err(Error::invalid(format!("the cluster map has {what}")));
        Profile::new(self.profile.k, self.profile.m)?;
        if !self.pg_count.is_power_of_two() || self.pg_count > PG_COUNT_MAX {
            return invalid(format!("{} placement groups: a power of two is needed", self.pg_count));
        }
        let ids = self.partitions.iter().map(|partition| partition.id.0);
        // A removed region leaves a gap.
        let is_numbered = match self.has_regions() {
            true => ids.is_sorted_by(|a, b| a < b),
            false => ids.eq(0..self.partitions.len() as u32),
        };
        if !is_numbered {
            return invalid("partitions that are not numbered from 0".to_owned());
        }
        if self.partitions.first().is_none_or(|first| first.kind != PartitionKind::Root) {
            return invalid("no root partition in first position".to_owned());
        }
        if self.has_regions()
            && (!self.index.ranges.is_empty() || self.regions.all.keys().any(|id| id.0 >= REGION_COUNT_MAX))
        {
            return invalid("inconsistent regions".to_owned());
        }
        let mut indexes = Vec::from_iter(self.stores().map(|store| (PartitionKind::Index, store.index)));
        if indexes.is_empty() {
            indexes.push((PartitionKind::Index, &self.index));
        }
        let count_max = PARTITION_COUNT_MAX as usize * indexes.len();
        for (kind, slots) in [(PartitionKind::Tree, &self.tree)].into_iter().chain(indexes) {
            let ids = BTreeSet::from_iter(self.of_kind(kind));
            if !(1..=count_max).contains(&ids.len()) {
                return invalid(format!("{} partitions of the kind {kind:?}", ids.len()));
            }
            if let Err(e) = slots.check() {
                return invalid(format!("{} of the kind {kind:?}", e.message()));
            }
            if let Some(range) = slots.ranges.iter().find(|range| !ids.contains(&range.partition)) {
                return invalid(format!(
                    "slot {} of the kind {kind:?} in partition {}",
                    range.first, range.partition
                ));
            }
        }
        if let Some(what) = self.partitions.iter().find_map(|partition| partition.check().err()) {
            return invalid(what);
        }
        if let Some((id, _)) = self.nodes.range(ReplicaId::NODE_MAX.next()..).next() {
            return invalid(format!("node {id}, whose id is out of range"));
        }
        self.stores().filter_map(|store| store.table).try_for_each(|table| self.check_table(table))
    }

    fn check_table(&self, table: &Table) -> Result<()> {
        let invalid = |what: String| Err(Error::invalid(format!("the cluster map has {what}")));
        if table.pgs.len() != usize::from(self.pg_count) {
            let (want, found) = (self.pg_count, table.pgs.len());
            return invalid(format!("{want} placement groups, its table has {found}"));
        }
        for (pg, slots) in table.pgs.iter().enumerate() {
            if slots.len() != self.profile.n() {
                return invalid(format!(
                    "{} slots in group {pg}, its profile is {}",
                    slots.len(),
                    self.profile
                ));
            }
        }
        Ok(())
    }

    /// The partition that owns a tree slot.
    pub fn tree_partition(&self, slot: Slot) -> PartitionId {
        self.tree.partition(slot)
    }

    /// The partition that holds a namespace.
    pub fn namespace_partition(&self, namespace: NamespaceId) -> PartitionId {
        self.tree_partition(namespace.slot())
    }

    /// The partition that owns a chunk index slot, in the first region.
    pub fn index_partition(&self, slot: Slot) -> PartitionId {
        self.stores().next().expect("check() refuses a map without an index").index.partition(slot)
    }

    /// The partition that holds a chunk's index row, in the first region.
    pub fn chunk_partition(&self, chunk: &ChunkId) -> PartitionId {
        self.index_partition(chunk.slot())
    }

    /// A partition; `StaleEpoch` if the map has no such id.
    pub fn partition(&self, id: PartitionId) -> Result<&Partition> {
        let found = self.partitions.binary_search_by_key(&id, |partition| partition.id);
        found
            .map(|at| &self.partitions[at])
            .map_err(|_| Error::stale_epoch(format!("partition {id} is not in the map: refresh it")))
    }

    /// A partition's voters, preferred leader first; empty for an unknown partition.
    pub fn voters(&self, id: PartitionId) -> &[NodeId] {
        self.partition(id).map_or(&[], |partition| &partition.voters)
    }

    /// A partition's slots as inclusive ranges; empty for the root.
    pub fn slots_of(&self, id: PartitionId) -> Vec<(Slot, Slot)> {
        self.store_of(id).map_or(&self.tree, |store| store.index).of(id)
    }

    /// Number of slots in a partition.
    pub fn slot_count(&self, id: PartitionId) -> u16 {
        self.slots_of(id).iter().map(|(first, last)| last.number() - first.number() + 1).sum()
    }

    /// All partitions of a kind, in order.
    pub fn of_kind(&self, kind: PartitionKind) -> impl Iterator<Item = PartitionId> + '_ {
        self.partitions.iter().filter(move |p| p.kind == kind).map(|p| p.id)
    }

    /// A chunk's placement group.
    pub fn pg(&self, chunk: &ChunkId) -> PgId {
        chunk.pg(self.pg_count)
    }

    /// The slots of a placement group in the first region; see [`crate::store::ChunkStore::slots`].
    pub fn slots(&self, pg: PgId) -> Result<&[placement::PgSlot]> {
        self.store(FIRST_REGION)?.slots(pg)
    }

    /// The node that hosts a disk; `None` unless the map has both.
    pub fn node_of(&self, disk: DiskId) -> Option<(NodeId, &NodeInfo)> {
        let id = self.disks.get(&disk)?.node;
        Some((id, self.nodes.get(&id)?))
    }

    /// The replica of a node's metadata store; `None` when it has none.
    pub fn replica(&self, node: NodeId) -> Option<ReplicaId> {
        Some(ReplicaId::new(node, self.nodes.get(&node)?.store?.number))
    }

    /// True when the disk takes new shards, and its node is up.
    pub fn is_live(&self, disk: DiskId) -> bool {
        self.state(disk).is_some_and(DiskState::is_writable)
    }

    /// The number of disks that remain if the node with the most is down.
    pub fn disks_without_a_node(&self) -> usize {
        let mut counts = BTreeMap::<NodeId, usize>::new();
        for disk in self.disks.values().filter(|disk| !disk.is_out) {
            *counts.entry(disk.node).or_default() += 1;
        }
        counts.values().sum::<usize>() - counts.values().max().unwrap_or(&0)
    }

    /// Whether the disk is readable and its node is up.
    pub fn is_readable(&self, disk: DiskId) -> bool {
        self.state(disk).is_some_and(DiskState::is_readable)
    }

    /// Whether the disk is unreadable or permanently unwritable, so that its slots must move unless it
    /// recovers.
    pub fn will_not_write(&self, disk: DiskId) -> bool {
        !self.is_readable(disk) || self.state(disk) == Some(DiskState::ReadOnly)
    }

    /// Whether more disks are failing at once than independent failures explain: over a tenth of all disks,
    /// on more nodes than the profile tolerates. That suggests a common cause such as a cable, so moving
    /// their data would be a mistake. A single-node cluster may lose as many disks as the profile tolerates.
    pub fn is_storm(&self) -> bool {
        if self.has_regions() {
            return !self.storms().is_empty();
        }
        let failing_ids: Vec<DiskId> = self.failing_disks().collect();
        let nodes: BTreeSet<NodeId> =
            failing_ids.iter().filter_map(|id| Some(self.disks.get(id)?.node)).collect();
        let exceeds_tenth = failing_ids.len() * 10 > self.disks.len();
        match self.disks.values().map(|disk| disk.node).collect::<BTreeSet<_>>().len() {
            1 => failing_ids.len() > self.profile.m.into(),
            _ => nodes.len() > self.profile.m.into() && exceeds_tenth,
        }
    }

    /// The regions for which [`ClusterMap::is_storm`] holds.
    pub fn storms(&self) -> BTreeSet<RegionId> {
        let failing = self.disks.iter().filter(|(id, _)| self.will_not_write(**id));
        let mut regions = BTreeSet::from_iter(failing.map(|(_, disk)| self.region_of(disk.node)));
        regions.retain(|region| self.within(*region).is_storm());
        regions
    }

    /// Disks that are failing, or are out but whose data is still needed.
    fn failing_disks(&self) -> impl Iterator<Item = DiskId> + '_ {
        let slots = self.placement_groups().flatten();
        let needed: BTreeSet<DiskId> =
            slots.flat_map(|slot| [Some(slot.disk), slot.previous]).flatten().collect();
        let is_failing = move |id: &DiskId, disk: &DiskInfo| {
            self.will_not_write(*id) && (!disk.is_out || needed.contains(id))
        };
        self.disks.iter().filter(move |(id, disk)| is_failing(id, disk)).map(|(id, _)| *id)
    }

    /// A disk's state; `None` if its node is down or it is not in the map.
    pub fn state(&self, disk: DiskId) -> Option<DiskState> {
        let info = self.disks.get(&disk)?;
        self.nodes.get(&info.node)?.up.then_some(info.state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slots::SlotRange;
    use crate::{decode, encode};

    /// Two placement groups with profile 1+1, and a partition of each kind.
    fn map() -> ClusterMap {
        let group = vec![placement::PgSlot::serving(DiskId(1)), placement::PgSlot::serving(DiskId(2))];
        let kinds = [PartitionKind::Root, PartitionKind::Tree, PartitionKind::Index];
        let partition =
            |(id, kind)| Partition { id: PartitionId(id), kind, voters: vec![NodeId(1), NodeId(2)] };
        ClusterMap {
            cluster: ClusterId([1; 16]),
            epoch: Epoch(3),
            gc_epoch: GcEpoch(1),
            profile: Profile { k: 1, m: 1 },
            pg_count: 2,
            nodes: BTreeMap::new(),
            disks: BTreeMap::new(),
            table: Some(Table { pgs: vec![group.clone(), group] }),
            relaxed_count: 0,
            regions: Default::default(),
            partitions: (0..).zip(kinds).map(partition).collect(),
            tree: SlotMap::shared_out(&[PartitionId(1)]),
            index: SlotMap::shared_out(&[PartitionId(2)]),
        }
    }

    /// An invalid map from a peer or a corrupt file is rejected when decoded, not when used.
    #[track_caller]
    fn check(change: impl Fn(&mut ClusterMap), want: Result<(), &str>) {
        let mut map = map();
        change(&mut map);
        match (map.check(), want) {
            (Ok(()), Ok(())) => {}
            (Err(error), Err(part)) => assert!(error.message().contains(part), "{error}"),
            (got, want) => panic!("got {got:?}, want {want:?}"),
        }
        match decode::<ClusterMap>(&encode(&map)) {
            Ok(found) => assert_eq!((Ok(()), &found), (want, &map)),
            Err(error) => assert!(want.is_err(), "{error}"),
        }
    }

    #[test]
    fn maps_that_contradict_themselves_are_refused() {
        let group = |slots: usize| vec![placement::PgSlot::serving(DiskId(1)); slots];
        check(|_| {}, Ok(()));
        check(|map| map.table = None, Ok(()));
        check(|map| map.profile.m = 0, Err("profile 1+0"));
        check(|map| map.profile = Profile { k: 255, m: 255 }, Err("profile 255+255"));
        check(|map| map.pg_count = 0, Err("0 placement groups"));
        check(|map| map.pg_count = 3, Err("3 placement groups"));
        check(|map| map.pg_count = 1 << 15, Err("32768 placement groups"));
        check(|map| map.pg_count = 4, Err("4 placement groups, its table has 2"));
        check(|map| map.table = Some(Table::default()), Err("its table has 0"));
        check(|map| map.table = Some(Table { pgs: vec![group(2), group(1)] }), Err("1 slots in group 1"));
        check(|map| map.table = Some(Table { pgs: vec![group(3), group(2)] }), Err("3 slots in group 0"));
        check(|map| map.partitions.clear(), Err("no root"));
        check(|map| map.partitions[0].kind = PartitionKind::Index, Err("no root"));
        check(|map| map.partitions.reverse(), Err("are not numbered from 0"));
        check(|map| map.partitions[2].id = PartitionId(1), Err("are not numbered from 0"));
        check(|map| map.partitions[2].kind = PartitionKind::Tree, Err("0 partitions of the kind Index"));
        check(|map| map.partitions[1].kind = PartitionKind::Index, Err("0 partitions of the kind Tree"));
        check(|map| map.tree.ranges.clear(), Err("no partition for any slot of the kind Tree"));
        check(|map| map.index.ranges.clear(), Err("no partition for any slot of the kind Index"));
        check(|map| map.tree = map.index.clone(), Err("slot 0 of the kind Tree in partition 2"));
        check(
            |map| map.index.ranges[0].partition = PartitionId(9),
            Err("slot 0 of the kind Index in partition 9"),
        );
        check(|map| map.partitions[1].voters.clear(), Err("[] as voters of partition 1"));
        check(|map| map.partitions[2].voters.push(NodeId(1)), Err("as voters of partition 2"));
        check(
            |map| map.partitions[0].voters = (1..=6).map(NodeId).collect(),
            Err("as voters of partition 0"),
        );
        check(|map| map.partitions[0].voters = (1..=5).map(NodeId).collect(), Ok(()));
        check(|map| map.partitions[0].voters = vec![NodeId(1 << 48)], Err("as voters of partition 0"));
        let node = |map: &mut ClusterMap, id| {
            let address = SocketAddr::from(([0; 4], 1));
            let (native, control, roles) = (address, address, Vec::new());
            let node = NodeInfo {
                zone: String::new(),
                native,
                control,
                roles,
                up: false,
                confirmed: false,
                store: None,
            };
            map.nodes.insert(NodeId(id), node);
        };
        check(|map| node(map, (1 << 48) - 1), Ok(()));
        check(|map| node(map, 1 << 48), Err("node 281474976710656, whose id is out of range"));
    }

    #[test]
    fn a_partition_is_found_by_its_slot() {
        let slot = |number| Slot::new(number).unwrap();
        let mut map = map();
        let another = Partition { id: PartitionId(3), kind: PartitionKind::Tree, voters: vec![NodeId(7)] };
        map.partitions.push(another);
        map.tree.ranges.push(SlotRange { first: slot(100), partition: PartitionId(3) });
        map.check().unwrap();
        for (number, want) in [(0, 1), (99, 1), (100, 3), (16383, 3)] {
            let namespace = NamespaceId::new(slot(number), 7);
            assert_eq!(map.tree_partition(slot(number)), PartitionId(want));
            assert_eq!(map.namespace_partition(namespace), PartitionId(want));
            assert_eq!(map.index_partition(slot(number)), PartitionId(2));
        }
        assert_eq!(map.chunk_partition(&ChunkId([0xff; 32])), PartitionId(2));
        assert_eq!(
            (map.slots_of(ROOT), map.slots_of(PartitionId(3))),
            (vec![], vec![(slot(100), slot(16383))])
        );
        assert_eq!((map.voters(PartitionId(3)), map.voters(PartitionId(4))), (&[NodeId(7)][..], &[][..]));
        assert!(map.partition(PartitionId(4)).is_err());
    }
}
