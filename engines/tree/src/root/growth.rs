//! The rules for adding partitions and placement groups, and for changing the profile. Pure and deterministic (I-DET).

use std::cmp::Reverse;
use std::collections::BTreeSet;

use kv::Read;
use proto::growth::{Growth, GrowthChange, PLACED_SLOT_COUNT_MAX, Split};
use proto::map::{ClusterMap, Partition, PartitionKind};
use types::limits::{PARTITION_COUNT_MAX, PG_COUNT_MAX};
use types::{Error, NodeId, PartitionId, Profile, Result};

use super::row;
use crate::failure::Halt;
use crate::row::load;

/// The growth in progress.
pub fn growth(state: &dyn Read) -> Result<Growth> {
    Ok(load(state, row::GROWTH).map_err(Halt::into_error)?.unwrap_or_default())
}

/// Applies a change, except for the epoch and the placement tables. Discard both after an error.
pub fn grow(map: &mut ClusterMap, growth: &mut Growth, change: GrowthChange) -> Result<()> {
    match change {
        GrowthChange::PgCount(count) if count == map.pg_count => Ok(()),
        GrowthChange::PgCount(count) => split_groups(map, count),
        GrowthChange::Profile(profile) if profile == map.profile => Ok(()),
        GrowthChange::Profile(profile) => change_profile(map, growth, profile),
        GrowthChange::Partitions(kind, count) => split_partitions(map, growth, kind, count as usize),
    }
}

/// Forgets what is complete.
pub fn tidy(map: &ClusterMap, growth: &mut Growth) {
    growth.splits.retain(|split| split.owed(map) > 0);
    growth.former.take_if(|_| unfilled_count(map) == 0);
}

fn unfilled_count(map: &ClusterMap) -> usize {
    map.placement_groups().flatten().filter(|slot| !slot.is_serving()).count()
}

fn split_groups(map: &mut ClusterMap, count: u16) -> Result<()> {
    if !count.is_power_of_two() || !(map.pg_count..=PG_COUNT_MAX).contains(&count) {
        return Err(Error::invalid(format!(
            "the number of placement groups must be a power of two, from the present {} to {PG_COUNT_MAX}",
            map.pg_count
        )));
    }
    map.pg_count = count;
    check_tables(map)
}

fn change_profile(map: &mut ClusterMap, growth: &mut Growth, profile: Profile) -> Result<()> {
    let former = std::mem::replace(&mut map.profile, profile);
    if profile.n() < former.n() || profile.m < former.m {
        return Err(Error::invalid(format!(
            "{profile} has fewer shards or less parity than {former}: a profile can only widen"
        )));
    }
    growth.former = Some(former);
    check_tables(map)
}

/// Refuses to reshape tables that would be too large, or while a backfill could report on the old shape.
fn check_tables(map: &ClusterMap) -> Result<()> {
    let count = usize::from(map.pg_count) * map.profile.n() * map.stores().count();
    if count > PLACED_SLOT_COUNT_MAX {
        return Err(Error::invalid(format!(
            "{} placement groups of {} would make {count} slots in all, and the limit is {PLACED_SLOT_COUNT_MAX}",
            map.pg_count, map.profile
        )));
    }
    match unfilled_count(map) {
        0 => Ok(()),
        _ => Err(Error::conflict(
            "shards are still being moved or recoded: wait until `cloudsync admin cluster status` says healthy",
        )),
    }
}

fn split_partitions(
    map: &mut ClusterMap,
    growth: &mut Growth,
    kind: PartitionKind,
    count: usize,
) -> Result<()> {
    let families = match kind {
        PartitionKind::Root => return Err(Error::invalid("there is only one root partition")),
        PartitionKind::Tree => vec![Vec::from_iter(map.of_kind(kind))],
        PartitionKind::Index => map.stores().map(|store| map.index_of(store.region)).collect(),
    };
    let present = families.iter().map(Vec::len).min().unwrap_or_default();
    if !(present..=2 * present).contains(&count) {
        return Err(Error::invalid(format!(
            "there are {present} such partitions, and one step can at most double them: choose {present} to {}",
            2 * present
        )));
    }
    for mut family in families.into_iter().filter(|family| family.len() < count) {
        if growth.splits.iter().any(|split| family.contains(&split.child)) {
            return Err(Error::conflict(
                "these partitions are still splitting: see `cloudsync admin cluster grow`",
            ));
        }
        family.sort_by_cached_key(|id| Reverse(map.slot_count(*id)));
        for parent in &family[..count - family.len()] {
            growth.splits.push(add_child(map, *parent)?);
        }
    }
    if count > present && split_room(map, kind) < 0 {
        return Err(Error::invalid(format!(
            "a cluster can have {PARTITION_COUNT_MAX} tree partitions, and as many index partitions in all regions"
        )));
    }
    Ok(())
}

/// How many more partitions of a kind fit. A cluster that is rebuilt from its archive has one region, and makes an
/// index partition of every id below its last tree's, so the ids of removed regions count too.
pub fn split_room(map: &ClusterMap, kind: PartitionKind) -> i64 {
    let trees = map.of_kind(PartitionKind::Tree).count() as i64;
    let (most, others) = (i64::from(PARTITION_COUNT_MAX), i64::from(next_id(map).0) - 1 - trees);
    if kind == PartitionKind::Tree && others <= most { most - trees } else { most - others }
}

fn next_id(map: &ClusterMap) -> PartitionId {
    PartitionId(if map.has_regions() { map.regions.partition_count } else { map.partitions.len() as u32 })
}

/// Adds a partition without slots, with its parent's voters and region.
fn add_child(map: &mut ClusterMap, parent: PartitionId) -> Result<Split> {
    let (child, old) = (next_id(map), map.partition(parent)?.clone());
    if map.slot_count(parent) < 2 {
        return Err(Error::invalid(format!(
            "partition {parent} has too few slots to split: choose a lower number"
        )));
    }
    let founder = |node: &NodeId| {
        let down =
            || Error::conflict(format!("node {node} is down: split partitions once it is back or replaced"));
        map.replica(*node).filter(|_| map.nodes[node].up).ok_or_else(down)
    };
    let founders = old.voters.iter().map(founder).collect::<Result<BTreeSet<_>>>()?;
    if map.has_regions() {
        let home = map.store_of(parent).map_or_else(|_| map.home_of(&old), |store| store.region);
        map.regions.homes.insert(child, home);
        map.regions.partition_count += 1;
    }
    map.partitions.push(Partition { id: child, ..old });
    Ok(Split { parent, child, founders })
}

/// Gives each tree partition without slots a parent, the largest first.
pub fn adopt_empty(map: &ClusterMap) -> Vec<Split> {
    let mut trees = Vec::from_iter(map.of_kind(PartitionKind::Tree));
    trees.sort_by_cached_key(|id| Reverse(map.slot_count(*id)));
    let (full, empty) = trees.split_at(trees.partition_point(|id| map.slot_count(*id) > 0));
    let pairs = full.iter().zip(empty);
    pairs.map(|(parent, child)| Split { parent: *parent, child: *child, founders: BTreeSet::new() }).collect()
}
