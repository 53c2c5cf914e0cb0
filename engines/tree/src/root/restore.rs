//! Rewrites the root partition for a restore from backup onto a single node.
//!
//! Ids assigned after the backup still exist on disks, in certificates and on nodes. Every counter therefore
//! jumps past any value it could have reached, which also makes all state cached by nodes outdated.

use std::collections::BTreeSet;

use kv::{Order, Read};
use placement::SlotState;
use proto::command::{LEVEL_GROWTH, LEVEL_RESTORE};
use proto::keys::KeyRing;
use proto::map::{ClusterMap, StoreInfo};
use proto::regions::CopyAudit;
use types::limits::CLOCK_MIN;
use types::{Epoch, Error, Millis, NodeId, Result, RevocationId, StoreUuid};

use super::change::Registry;
use super::growth::growth;
use super::readmit::{claim, skip};
use super::row::{self, RevocationsRow};
use crate::draft::{At, Draft};
use crate::failure::{Failure, Halt};
use crate::limits::{
    RESTORE_ID_FLOOR_MAX, RESTORE_KEY_GAP, RESTORE_RANDOM_COUNT, RESTORE_STORE_GAP, RESTORE_VERSION_GAP,
    id_floor,
};
use crate::restore::{Rewrites, rewrites_of};
use crate::row::{load, scan_page};

/// The node that receives all restored metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restorer {
    /// A node of the original cluster.
    pub node: NodeId,
    /// Its new store.
    pub store: StoreUuid,
    /// Epoch of the restored map; see [`restored_epoch`].
    pub epoch: Epoch,
    /// The time of the restore.
    pub now: Millis,
}

/// The epoch for a restore at `now` of a map that may have reached `newest`. It exceeds all earlier epochs,
/// even those unknown to the backup. `random` breaks ties between simultaneous restores, so that only one
/// continues.
pub fn restored_epoch(newest: Epoch, now: Millis, random: u64) -> Epoch {
    let random = random % RESTORE_RANDOM_COUNT;
    let by_time = now.since(CLOCK_MIN) / 1000 * RESTORE_RANDOM_COUNT + random;
    let by_map = (newest.0 + RESTORE_VERSION_GAP) / Epoch::HISTORY_SPAN + 1 + random;
    Epoch(by_time.max(by_map) * Epoch::HISTORY_SPAN)
}

/// Whether one map evolved into the other without a restore in between.
pub fn is_same_history(one: Epoch, other: Epoch) -> bool {
    one.history() == other.history()
}

/// The restored cluster's map, and the changes to the root's rows. `saved` is the last map that the restoring node saw.
/// `Invalid` if that node is unknown or was not a meta node.
pub fn restored_root(
    backup: &dyn Read,
    restorer: &Restorer,
    saved: Option<&ClusterMap>,
) -> Result<(ClusterMap, Rewrites)> {
    check_epoch(restorer.epoch)?;
    let mut registry = super::registry(backup).map_err(Failure::into_error)?;
    // The index of a region that was down is from an earlier backup, and lacks the copies made since.
    if registry.map.has_regions() && registry.map.stores().any(|store| !store.has_quorum()) {
        registry.map.regions.audit = CopyAudit::default();
    }
    skip_ids(&mut registry, saved.filter(|saved| saved.nodes.contains_key(&restorer.node)));
    hand_over(&mut registry.map, restorer)?;
    distrust_slots(&mut registry.map);
    registry.map.check()?;

    let level = crate::level(backup)?.max(LEVEL_RESTORE);
    let mut draft = Draft::new(backup, At { index: 0, time: restorer.now, level });
    draft.put(row::MAP, &registry.map);
    super::lineage::record_start(&mut draft).map_err(Halt::into_error)?;
    if registry.growth != growth(backup)? && level >= LEVEL_GROWTH {
        draft.put(row::GROWTH, &registry.growth);
    }
    draft.put(row::NODE_COUNT, &registry.node_count);
    draft.put(row::DISK_COUNT, &registry.disk_count);
    draft.put(row::UNCLAIMED, &registry.unclaimed.unwrap_or_default());
    skip_versions(&mut draft, id_floor(restorer.epoch)).map_err(Halt::into_error)?;
    Ok((registry.map, rewrites_of(&draft)?))
}

pub(super) fn check_epoch(epoch: Epoch) -> Result<()> {
    if id_floor(epoch) > RESTORE_ID_FLOOR_MAX {
        return Err(Error::invalid("the clock of this machine is decades ahead: set it first"));
    }
    Ok(())
}

/// Moves the node and disk counters on, and takes the layout from a map that is newer than the backup's, since the disks
/// were not rolled back. Whatever neither map has can claim its id later.
fn skip_ids(registry: &mut Registry, saved: Option<&ClusterMap>) {
    let ids = |map: &ClusterMap| -> [BTreeSet<u64>; 2] {
        [map.nodes.keys().map(|id| id.0).collect(), map.disks.keys().map(|id| id.0.into()).collect()]
    };
    let Registry { map, node_count, disk_count, unclaimed, growth, .. } = registry;
    let before = ids(map);
    let seen = saved.map(ids).unwrap_or_default();
    if let Some(later) = saved.filter(|saved| saved.epoch > map.epoch && has_same_regions(saved, map)) {
        growth.former = growth.former.or((later.profile != map.profile).then_some(map.profile));
        take_layout(map, later);
    }
    let unclaimed = unclaimed.get_or_insert_default();
    let counters = [(&mut unclaimed.nodes, node_count), (&mut unclaimed.disks, disk_count)];
    for ((((ranges, count), before), seen), now) in counters.into_iter().zip(before).zip(seen).zip(ids(map)) {
        skip(ranges, count, seen.last().copied().unwrap_or(0));
        ranges.extend(before.difference(&now).map(|id| (*id, *id)));
        for id in now {
            claim(ranges, count, id);
        }
    }
}

/// A region's placement table is of use only together with its chunk index.
fn has_same_regions(one: &ClusterMap, other: &ClusterMap) -> bool {
    let indexes = |map: &ClusterMap| {
        Vec::from_iter(map.regions.all.iter().map(|(id, region)| (*id, region.name.clone(), region.founder)))
    };
    indexes(one) == indexes(other)
}

fn take_layout(map: &mut ClusterMap, later: &ClusterMap) {
    (map.profile, map.pg_count) = (later.profile, later.pg_count);
    (map.nodes, map.disks) = (later.nodes.clone(), later.disks.clone());
    (map.table, map.relaxed_count) = (later.table.clone(), later.relaxed_count);
    for (region, later) in map.regions.all.values_mut().zip(later.regions.all.values()) {
        (region.table, region.relaxed_count) = (later.table.clone(), later.relaxed_count);
    }
}

/// Makes the restoring node the only voter, and outdates all other stores.
fn hand_over(map: &mut ClusterMap, restorer: &Restorer) -> Result<()> {
    for (id, node) in &mut map.nodes {
        let Some(StoreInfo { uuid, number }) = node.store else { continue };
        let number = number.checked_add(RESTORE_STORE_GAP);
        let number = number.ok_or_else(|| Error::invalid(format!("node {id} has had too many stores")))?;
        let uuid = if *id == restorer.node { restorer.store } else { uuid };
        node.store = Some(StoreInfo { uuid, number });
    }
    if map.replica(restorer.node).is_none() {
        let known = map.nodes.keys().filter(|node| map.replica(**node).is_some());
        let known: Vec<String> = known.map(ToString::to_string).collect();
        return Err(Error::invalid(format!(
            "when the backup was made, node {} held no metadata: choose one of {}",
            restorer.node,
            known.join(", ")
        )));
    }
    map.partitions.iter_mut().for_each(|partition| partition.voters = vec![restorer.node]);
    map.epoch = restorer.epoch;
    Ok(())
}

/// Shards have moved or been deleted since the backup, so each disk has to compare its slots with the restored index and
/// fetch what it lacks. Until then nothing of those groups is deleted as a stray, and the cluster is not healthy.
fn distrust_slots(map: &mut ClusterMap) {
    let since = map.epoch;
    let slots = map.tables_mut().flat_map(|table| &mut table.pgs).flatten();
    for slot in slots.filter(|slot| slot.state != SlotState::Offline) {
        (slot.state, slot.since) = (SlotState::Syncing, since);
    }
}

/// Moves the counters that nodes and certificates remember on, at least to `floor`.
pub(super) fn skip_versions(draft: &mut Draft<'_>, floor: u64) -> Result<(), Halt> {
    let later = |count: u64| count.max(floor) + RESTORE_VERSION_GAP;
    for key in [row::CERTIFICATE_COUNT, row::REVOKED_VERSION] {
        let count = later(load(draft, key)?.unwrap_or(0));
        draft.put(key, &count);
    }
    if let Some(ring) = load::<KeyRing>(draft, row::KEY_RING)? {
        let (version, key_count) = (later(ring.version), ring.key_count + RESTORE_KEY_GAP);
        draft.put(row::KEY_RING, &KeyRing { version, key_count, ..ring });
    }
    // Nodes that saw later revocations find them pruned and revalidate everything.
    let bounds: RevocationsRow = load(draft, row::REVOCATION_BOUNDS)?.unwrap_or_default();
    let newest = RevocationId(later(bounds.newest.0));
    draft.put(row::REVOCATION_BOUNDS, &RevocationsRow { floor: newest, newest });
    let (mut keys, end) = (Vec::new(), kv::prefix_end(row::REVOCATIONS));
    scan_page(draft, (row::REVOCATIONS, &end, Order::Forward), usize::MAX, |key, _| {
        keys.push(key.to_vec());
        Ok(())
    })?;
    keys.into_iter().for_each(|key| draft.delete(key));
    Ok(())
}
