//! Judges how shards are spread over nodes and zones: which of them may fail without losing a file.

use std::collections::{BTreeMap, BTreeSet};

use placement::PgSlot;
use proto::map::ClusterMap;
use types::NodeId;

/// Adds findings about the map of one region. A single node or zone is a choice and gets a note; with several,
/// it is a problem if one holds more shards of a chunk than may be lost.
pub(super) fn judge(map: &ClusterMap, problems: &mut Vec<String>, notes: &mut Vec<String>) {
    let m = usize::from(map.profile.m);
    let nodes = BTreeSet::from_iter(map.disks.values().map(|disk| disk.node));
    let zone_of = |node| map.location(node).zone;
    let zones = BTreeSet::from_iter(nodes.iter().copied().map(zone_of));
    // A disk that is away has used up a part of what may fail.
    let is_whole = map.placement_groups().flatten().all(|slot| !map.will_not_write(slot.disk));
    if nodes.len() == 1 && map.relaxed_count > 0 && is_whole {
        notes.push(format!("one node holds all data: any {m} of its disks may fail, but not the node"));
    }
    if nodes.len() < 2 || map.table.is_none() {
        return;
    }
    let on_node = |slots: &[PgSlot]| most_in_one(map, slots, |node| node);
    let is_exposed =
        |slots: &&Vec<PgSlot>| on_node(slots) > m || zones.len() > 1 && most_in_one(map, slots, zone_of) > m;
    // Only groups that break a placement rule can be exposed.
    let groups = || map.placement_groups().filter(|_| map.relaxed_count > 0);
    let exposed = groups().filter(is_exposed).count();
    if exposed > 0 {
        problems.push(format!(
            "{exposed} of {} placement groups have too many shards on one node or in one zone: add nodes or zones",
            map.pg_count
        ));
        return;
    }
    if let Some(most) = groups().map(|slots| on_node(slots)).max().filter(|most| *most > 1 && is_whole) {
        notes.push(format!(
            "a node holds up to {most} shards of a chunk: any {} of the nodes may fail",
            m / most
        ));
    }
    // Fewer than three nodes have no majority without one anyway.
    let (left, needed) = (map.disks_without_a_node(), map.profile.write_quorum());
    if nodes.len() >= 3 && left < needed {
        notes.push(format!(
            "uploads can stop while a node is down: they need {needed} disks, and {left} would be left; add disks"
        ));
    }
    if zones.len() == 1 {
        notes.push("one zone holds all data: it is unreachable while that zone is down".to_owned());
    }
}

/// The largest number of a group's slots in one failure domain.
fn most_in_one<T: Ord>(map: &ClusterMap, slots: &[PgSlot], domain_of: impl Fn(NodeId) -> T) -> usize {
    let mut counts = BTreeMap::new();
    for disk in slots.iter().filter_map(|slot| map.disks.get(&slot.disk)) {
        *counts.entry(domain_of(disk.node)).or_default() += 1;
    }
    counts.into_values().max().unwrap_or_default()
}
