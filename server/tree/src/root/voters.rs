//! Computes the voters for a map. Pure. Runs in the proposer and never in `apply` (I-DET).

use std::collections::{BTreeMap, BTreeSet};

use placement::{Availability, RegionalSet, VoterCandidate, VoterSet};
use proto::map::{ClusterMap, NodeInfo, Partition, PartitionKind, Role};
use types::{NodeId, PartitionId};

/// The target voters according to `placement`. Leaves `frozen` partitions alone, starts at most
/// `change_count_max` changes, and replaces nodes that are `away`.
pub fn desired_voters(
    map: &ClusterMap,
    away: &BTreeSet<NodeId>,
    frozen: &BTreeSet<PartitionId>,
    change_count_max: usize,
) -> Vec<(PartitionId, Vec<NodeId>)> {
    let partitions = Vec::from_iter(map.partitions.iter().map(|partition| voter_set(partition, frozen)));
    let changes = placement::change_voters(&partitions, &candidates(map, away), change_count_max);
    changes.into_iter().map(|(at, voters)| (map.partitions[at].id, voters)).collect()
}

/// Like [`desired_voters`], for a map with regions and the partitions' current leaders.
pub fn desired_regional_voters(
    map: &ClusterMap,
    away: &BTreeSet<NodeId>,
    frozen: &BTreeSet<PartitionId>,
    leaders: &BTreeMap<PartitionId, NodeId>,
    change_count_max: usize,
) -> Vec<(PartitionId, Vec<NodeId>)> {
    let partitions = Vec::from_iter(map.partitions.iter().map(|partition| RegionalSet {
        set: voter_set(partition, frozen),
        regions: map.voting_regions(partition),
        leader: leaders.get(&partition.id).copied(),
    }));
    let nodes = Vec::from_iter(candidates(map, away).into_iter().map(|node| (map.region_of(node.id), node)));
    let changes = placement::change_regional_voters(&partitions, &nodes, change_count_max);
    changes.into_iter().map(|(at, voters)| (map.partitions[at].id, voters)).collect()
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
