//! Decides when a cluster has outgrown its partitions or placement groups. Pure.

use proto::growth::{Growth, GrowthChange, PLACED_SLOT_COUNT_MAX};
use proto::map::{ClusterMap, PartitionKind, Role};
use proto::slot_moves::SlotLoad;
use proto::store::ChunkStore;
use proto::upkeep::PartitionSizes;
use tree::root::split_room;
use types::limits::PG_COUNT_MAX;

use crate::limits::{
    GROWTH_DISK_COUNT_MIN, GROWTH_NODE_COUNT_MIN, GROWTH_PARTITIONS_PER_NODE_MAX, PARTITION_SIZE_MAX,
    SLOTS_PER_DISK_MIN,
};

/// Whether the tree partitions average more than `threshold` commits a second. A slot cannot split, so it counts as one busy
/// partition at most.
pub fn is_busy(map: &ClusterMap, load: &SlotLoad, threshold: u32) -> bool {
    let divisible: u64 = load.values().map(|rate| u64::from(threshold.min(*rate))).sum();
    divisible > u64::from(threshold) * map.of_kind(PartitionKind::Tree).count() as u64
}

/// Whether `count` partitions of a kind double, in a cluster whose largest region has this many meta nodes.
pub fn is_short_of_partitions(count: usize, nodes: usize, stays_busy: bool) -> bool {
    // The commits of files bring the work of the index with them.
    (nodes >= GROWTH_NODE_COUNT_MIN && count < nodes)
        || (stays_busy && 2 * count <= nodes * GROWTH_PARTITIONS_PER_NODE_MAX)
}

/// Whether partitions of a kind double because `count` of them take `size` bytes. Splitting cannot help one large slot, so
/// it is the average that counts.
pub fn are_too_large(count: usize, size: u64) -> bool {
    size > count as u64 * PARTITION_SIZE_MAX
}

/// Whether the placement groups double, given a region's slots and the largest region's disks.
pub fn is_short_of_slots(slots: usize, disks: usize) -> bool {
    disks >= GROWTH_DISK_COUNT_MIN && slots < disks * SLOTS_PER_DISK_MIN
}

/// The changes that the largest region calls for, a load that stays high, or the partitions' sizes. Each at most doubles a count.
pub fn due_changes(
    map: &ClusterMap,
    growth: &Growth,
    stays_busy: bool,
    sizes: &PartitionSizes,
) -> Vec<GrowthChange> {
    let most = |count: &dyn Fn(ChunkStore<'_>) -> usize| map.stores().map(count).max().unwrap_or_default();
    let is_in = |store: ChunkStore<'_>, node| map.region_of(node) == store.region;
    let metas = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Meta));
    let nodes = most(&|store| metas.clone().filter(|(id, _)| is_in(store, **id)).count());
    let disks = most(&|store| map.disks.values().filter(|disk| is_in(store, disk.node)).count());
    let (mut due, regions) = (Vec::new(), map.stores().count());

    let indexes = map.stores().map(|store| store.partitions().len()).min().unwrap_or_default();
    let kinds = [
        (PartitionKind::Tree, map.of_kind(PartitionKind::Tree).count(), 1),
        (PartitionKind::Index, indexes, regions),
    ];
    for (kind, count, copies) in kinds {
        let added = count.min(usize::try_from(split_room(map, kind)).unwrap_or(0) / copies);
        let size = map.of_kind(kind).filter_map(|id| sizes.get(&id)).sum();
        let is_due = is_short_of_partitions(count, nodes, stays_busy) || are_too_large(count * copies, size);
        if is_due && added > 0 && growth.splits.is_empty() {
            due.push(GrowthChange::Partitions(kind, (count + added) as u32));
        }
    }
    let slots = usize::from(map.pg_count) * map.profile.n();
    let has_room = map.pg_count < PG_COUNT_MAX && 2 * slots * regions <= PLACED_SLOT_COUNT_MAX;
    if is_short_of_slots(slots, disks) && has_room {
        due.push(GrowthChange::PgCount(2 * map.pg_count));
    }
    due
}

#[cfg(test)]
mod tests {
    use proto::map::DiskInfo;
    use types::{DiskId, NodeId, Slot};

    use super::*;

    /// For four partitions of each kind, and two placement groups.
    fn due(nodes: u64, disks: u32, rates: &[u32]) -> String {
        let mut map = crate::balancer::tests::map_of(&[[1, 2, 3]; 4]);
        map.nodes.retain(|id, _| id.0 <= nodes);
        map.disks =
            (1..=disks).map(|id| (DiskId(id), DiskInfo { node: NodeId(1), ..DiskInfo::default() })).collect();
        let load = (0..).map(|number| Slot::new(number).unwrap()).zip(rates.iter().copied()).collect();
        Vec::from_iter(
            due_changes(&map, &Growth::default(), is_busy(&map, &load, 1000), &PartitionSizes::new())
                .iter()
                .map(ToString::to_string),
        )
        .join(", ")
    }

    #[test]
    fn a_small_cluster_keeps_its_shape() {
        assert_eq!(due(7, 63, &[]), "");
        assert_eq!(due(8, 63, &[]), "8 tree partitions, 8 index partitions");
        assert_eq!(due(3, 64, &[]), "4 placement groups");
    }

    #[test]
    fn partitions_that_have_grown_too_large_double() {
        let mut map = crate::balancer::tests::map_of(&[[1, 2, 3]; 4]);
        map.nodes.retain(|id, _| id.0 <= 3);
        let due = |size| {
            let sizes = map.of_kind(PartitionKind::Tree).map(|id| (id, size)).collect();
            due_changes(&map, &Growth::default(), false, &sizes)
        };
        assert_eq!(due(PARTITION_SIZE_MAX), []);
        assert_eq!(due(PARTITION_SIZE_MAX + 1), [GrowthChange::Partitions(PartitionKind::Tree, 8)]);
    }

    #[test]
    fn load_splits_partitions_only_where_that_helps() {
        assert_eq!(due(3, 6, &[100; 40]), "");
        assert_eq!(due(3, 6, &[100; 41]), "8 tree partitions, 8 index partitions");
        assert_eq!(due(3, 6, &[50_000, 9_000, 500]), "", "a slot stays whole");
        assert_eq!(due(1, 6, &[100; 400]), "", "the node has enough of them");
    }
}
