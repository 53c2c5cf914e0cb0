//! Computes the voters for a map. Pure. Runs in the proposer and never in `apply` (I-DET).

use std::collections::{BTreeMap, BTreeSet};

use placement::{Availability, RegionalSet, VoterCandidate, VoterSet};
use proto::map::{ClusterMap, NodeInfo, Partition, PartitionKind, Role};
use types::{NodeId, PartitionId};

use crate::limits::SEPARATE_SPREAD_COUNT_MIN;

/// The target voters according to `placement`. Leaves `frozen` partitions alone, starts at most
/// `change_count_max` changes, and replaces nodes that are `away`.
pub fn desired_voters(
    map: &ClusterMap,
    away: &BTreeSet<NodeId>,
    frozen: &BTreeSet<PartitionId>,
    change_count_max: usize,
) -> Vec<(PartitionId, Vec<NodeId>)> {
    let nodes = candidates(map, away);
    spread(map, change_count_max, |family, count_max| {
        let partitions = Vec::from_iter(family.iter().map(|partition| voter_set(partition, frozen)));
        placement::change_voters(&partitions, &nodes, count_max)
    })
}

/// Like [`desired_voters`], for a map with regions and the partitions' current leaders.
pub fn desired_regional_voters(
    map: &ClusterMap,
    away: &BTreeSet<NodeId>,
    frozen: &BTreeSet<PartitionId>,
    leaders: &BTreeMap<PartitionId, NodeId>,
    change_count_max: usize,
) -> Vec<(PartitionId, Vec<NodeId>)> {
    let nodes = Vec::from_iter(candidates(map, away).into_iter().map(|node| (map.region_of(node.id), node)));
    spread(map, change_count_max, |family, count_max| {
        let partitions = Vec::from_iter(family.iter().map(|partition| RegionalSet {
            set: voter_set(partition, frozen),
            regions: map.voting_regions(partition),
            leader: leaders.get(&partition.id).copied(),
        }));
        placement::change_regional_voters(&partitions, &nodes, count_max)
    })
}

/// Spreads all partitions together while one kind has few. Otherwise each kind is spread by itself, or some nodes would get
/// all the trees and others all of the index.
fn spread(
    map: &ClusterMap,
    change_count_max: usize,
    change: impl Fn(&[&Partition], usize) -> Vec<(usize, Vec<NodeId>)>,
) -> Vec<(PartitionId, Vec<NodeId>)> {
    let is_many = |kind| map.of_kind(kind).count() >= SEPARATE_SPREAD_COUNT_MIN;
    let has_many = is_many(PartitionKind::Tree) && is_many(PartitionKind::Index);
    let (index, others): (Vec<_>, Vec<_>) =
        map.partitions.iter().partition(|partition| has_many && partition.kind == PartitionKind::Index);
    let mut changes = Vec::new();
    for family in [others, index].into_iter().filter(|family| !family.is_empty()) {
        let found = change(&family, change_count_max.saturating_sub(changes.len()));
        changes.extend(found.into_iter().map(|(at, voters)| (family[at].id, voters)));
    }
    changes
}

fn candidates(map: &ClusterMap, away: &BTreeSet<NodeId>) -> Vec<VoterCandidate> {
    let candidate = |(id, node): (&NodeId, &NodeInfo)| {
        let presence = match () {
            () if away.contains(id) => Availability::Away,
            () if node.up => Availability::Up,
            () => Availability::Down,
        };
        VoterCandidate { id: *id, zone: node.location().zone.to_owned(), presence }
    };
    map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta)).map(candidate).collect()
}

fn voter_set(partition: &Partition, frozen: &BTreeSet<PartitionId>) -> VoterSet {
    VoterSet {
        voters: partition.voters.clone(),
        is_frozen: frozen.contains(&partition.id),
        // The root leader also tracks all heartbeats.
        is_heavy: partition.kind == PartitionKind::Root,
    }
}
