//! Judges whether a chunk survives the failures that the cluster's status says it does (I-ACK). Pure.
//!
//! A group's table promises `m` disks, as many nodes as hold `m` shards between them, and a zone that holds no more
//! than that. A disk that is away has used up its part of this, for older chunks too. A full one has not.

use std::collections::{BTreeMap, BTreeSet};

use proto::map::ClusterMap;
use types::{DiskId, counted};

/// The promised loss that a chunk on these `holders` would not survive, such as "1 node". A read takes `read_count` of
/// them. `slots` are the disks of its group, and `silent` those that the map does not yet show to be away.
pub(crate) fn fatal_loss(
    map: &ClusterMap,
    (slots, silent): (&[DiskId], &BTreeSet<DiskId>),
    holders: &[DiskId],
    read_count: usize,
) -> Option<String> {
    let is_present = |disk: &DiskId| !map.will_not_write(*disk) && !silent.contains(disk);
    let present = Vec::from_iter(slots.iter().copied().filter(is_present));
    let margin = present.len().saturating_sub(map.profile.k.into());
    let promises =
        [(Domain::Disk, "disk", margin), (Domain::Node, "node", margin), (Domain::Zone, "zone", 1)];
    promises.into_iter().find_map(|(domain, name, count_max)| {
        let count = (margin / *shares(map, &present, domain).first()?).min(count_max);
        let left: usize = shares(map, holders, domain).into_iter().skip(count).sum();
        (count > 0 && left < read_count).then(|| counted(count as u64, name))
    })
}

/// What fails as one.
#[derive(Clone, Copy)]
enum Domain {
    Disk,
    Node,
    Zone,
}

/// How many of the disks each domain has, the most first.
fn shares(map: &ClusterMap, disks: &[DiskId], domain: Domain) -> Vec<usize> {
    let mut counts = BTreeMap::<_, usize>::new();
    for (disk, (node, info)) in disks.iter().filter_map(|disk| Some((*disk, map.node_of(*disk)?))) {
        let zone = info.location().zone;
        let key = match domain {
            Domain::Disk => (zone, Some(node), Some(disk)),
            Domain::Node => (zone, Some(node), None),
            Domain::Zone => (zone, None, None),
        };
        *counts.entry(key).or_default() += 1;
    }
    let mut shares = Vec::from_iter(counts.into_values());
    shares.sort_by_key(|share| std::cmp::Reverse(*share));
    shares
}
