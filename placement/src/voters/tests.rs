//! Goal: voter placement. Method: rebalance clusters of many shapes to a fixed point, checking each step.

use super::*;

/// Nodes 1, 2 … in these zones, all up.
fn nodes(zones: &str) -> Vec<VoterCandidate> {
    let node = |(id, zone): (u64, char)| VoterCandidate {
        id: NodeId(id),
        zone: zone.into(),
        presence: Availability::Up,
    };
    (1..).zip(zones.chars()).map(node).collect()
}

/// A new cluster, in which one node votes in every partition. The first partition is the heavy one.
fn bootstrapped(count: usize) -> Vec<VoterSet> {
    let partition = |at| VoterSet { voters: vec![NodeId(1)], is_frozen: false, is_heavy: at == 0 };
    (0..count).map(partition).collect()
}

fn ids(partition: &VoterSet) -> Vec<u64> {
    partition.voters.iter().map(|id| id.0).collect()
}

/// Applies changes two at a time until none remain. Returns the number of voters added.
#[track_caller]
fn settle(partitions: &mut [VoterSet], nodes: &[VoterCandidate]) -> usize {
    let mut moved = 0;
    for _ in 0..1000 {
        let changes = change_voters(partitions, nodes, 2);
        if changes.is_empty() {
            return moved;
        }
        let new = |(at, voters): &(usize, Vec<NodeId>)| {
            voters.iter().filter(|id| !partitions[*at].voters.contains(id)).count()
        };
        let new: Vec<usize> = changes.iter().map(new).collect();
        assert!(new.iter().filter(|count| **count > 0).count() <= 2, "two at a time: {changes:?}");
        moved += new.iter().sum::<usize>();
        changes.into_iter().for_each(|(at, voters)| partitions[at].voters = voters);
    }
    panic!("the changes do not converge: {partitions:?}");
}

/// The extremes of the per-node counts.
fn range(counts: impl Iterator<Item = usize>) -> (usize, usize) {
    let counts: Vec<usize> = counts.collect();
    (*counts.iter().max().unwrap(), *counts.iter().min().unwrap())
}

fn votes(partitions: &[VoterSet], id: NodeId) -> usize {
    partitions.iter().filter(|partition| partition.voters.contains(&id)).count()
}

fn leads(partitions: &[VoterSet], id: NodeId) -> usize {
    partitions.iter().filter(|partition| partition.voters.first() == Some(&id)).count()
}

/// Lets a cluster of these zones settle: every partition has `count` voters in as many zones as possible.
#[track_caller]
fn settled(zones: &str, partition_count: usize, count: usize) -> (Vec<VoterSet>, Vec<VoterCandidate>) {
    let (mut partitions, nodes) = (bootstrapped(partition_count), nodes(zones));
    settle(&mut partitions, &nodes);
    let zone_count = BTreeSet::from_iter(zones.chars()).len();
    for partition in &partitions {
        assert_eq!(BTreeSet::from_iter(&partition.voters).len(), count, "{zones}: {partition:?}");
        let found: BTreeSet<&str> =
            partition.voters.iter().map(|id| nodes[id.0 as usize - 1].zone.as_str()).collect();
        assert_eq!(found.len(), count.min(zone_count), "{zones}: {partition:?}");
    }
    (partitions, nodes)
}

#[test]
fn votes_are_spread_over_zones_and_nodes() {
    for (zones, count) in [("a", 1), ("ab", 1), ("aa", 1), ("abc", 3), ("aaa", 3), ("aabb", 3), ("abcd", 3)] {
        settled(zones, 9, count);
    }
    // Equal zones give nodes equal shares.
    for zones in ["aaaaa", "abcde", "abcabc", "abcabcabc", "aabb", "abababab", "aabbccddee", "aaaaaaaaaaaa"] {
        for partition_count in [9, 17, 64] {
            let (partitions, nodes) = settled(zones, partition_count, 3);
            let (most, least) = range(nodes.iter().map(|node| votes(&partitions, node.id)));
            let share = partition_count * 3 / nodes.len();
            assert!(most - least <= 1 && most <= share + 1, "{zones} {partition_count}: {least} to {most}");
            let (most, least) = range(nodes.iter().map(|node| leads(&partitions, node.id)));
            assert!(most - least <= 2, "{zones} {partition_count}: {least} to {most} leaderships");
        }
    }
    // A zone's only node votes in every partition; the others share the remaining votes.
    for zones in ["abccc", "abbccc", "aabbbcccc", "aaaab"] {
        let (partitions, nodes) = settled(zones, 17, 3);
        for zone in BTreeSet::from_iter(zones.chars()) {
            let of_zone = nodes.iter().filter(|node| node.zone == zone.to_string());
            let (most, least) = range(of_zone.map(|node| votes(&partitions, node.id)));
            assert!(most - least <= 1, "{zones} {zone}: {least} to {most}");
        }
    }
}

/// Starts with one node and adds the others one at a time.
#[test]
fn a_cluster_that_grows_moves_little() {
    let all = nodes("abcabcabc");
    let mut partitions = bootstrapped(17);
    for (count, at_most) in [(1, 0), (2, 0), (3, 34), (4, 13), (5, 11), (6, 9), (7, 9), (8, 8), (9, 7)] {
        let moved = settle(&mut partitions, &all[..count]);
        assert!(moved <= at_most, "{count} nodes: {moved} votes moved");
    }
    assert_eq!(settle(&mut partitions, &all), 0);
}

#[test]
fn a_partition_gets_all_of_its_voters_at_once() {
    let changes = change_voters(&bootstrapped(3), &nodes("abbc"), 2);
    assert_eq!(changes, [(0, [1, 2, 4].map(NodeId).into()), (1, [1, 3, 4].map(NodeId).into())]);
    assert_eq!(change_voters(&bootstrapped(3), &nodes("abbc"), 0), []);
    let mut partitions = bootstrapped(3);
    partitions[1].is_frozen = true;
    let changed: Vec<usize> =
        change_voters(&partitions, &nodes("abbc"), 9).iter().map(|(at, _)| *at).collect();
    assert_eq!(changed, [0, 2]);
}

/// The voters of one partition of five nodes after some were lost.
#[track_caller]
fn check_loss(voters: [u64; 3], down: &[u64], away: &[u64], want: &[u64]) {
    let mut nodes = nodes("abcab");
    for node in &mut nodes {
        match node.id.0 {
            id if away.contains(&id) => node.presence = Availability::Away,
            id if down.contains(&id) => node.presence = Availability::Down,
            _ => {}
        }
    }
    let partition = VoterSet { voters: voters.map(NodeId).into(), is_frozen: false, is_heavy: true };
    let changes = change_voters(std::slice::from_ref(&partition), &nodes, 2);
    let after = changes.into_iter().next().map_or(partition.voters, |(_, voters)| voters);
    assert_eq!(after, want.iter().copied().map(NodeId).collect::<Vec<_>>(), "{down:?} {away:?}");
}

#[test]
fn long_absent_voters_are_replaced_one_at_a_time() {
    check_loss([1, 2, 3], &[], &[], &[1, 2, 3]);
    check_loss([1, 2, 3], &[2], &[], &[1, 2, 3]);
    check_loss([1, 2, 3], &[], &[4], &[1, 2, 3]);
    // The replacement comes from the lost node's zone, and is never away or down.
    check_loss([1, 2, 3], &[], &[2], &[1, 3, 5]);
    check_loss([1, 2, 3], &[], &[2, 3], &[1, 3, 5]);
    check_loss([1, 2, 3], &[], &[2, 5], &[1, 3, 4]);
    check_loss([1, 2, 3], &[4], &[2, 5], &[1, 2, 3]);
    // The leader is replaced first. If there is no replacement, another voter leads.
    check_loss([1, 2, 3], &[], &[1], &[2, 3, 4]);
    check_loss([1, 2, 3], &[4, 5], &[1], &[2, 1, 3]);
    check_loss([1, 2, 3], &[1], &[], &[1, 2, 3]);
}

/// Removed nodes are replaced without waiting.
#[test]
fn a_removed_node_is_replaced() {
    let all = nodes("abca");
    let partition = VoterSet { voters: [1, 3].map(NodeId).into(), is_frozen: false, is_heavy: false };
    let partitions = [partition];
    assert_eq!(change_voters(&partitions, &all[..3], 1), [(0, [1, 3, 2].map(NodeId).into())]);
    assert_eq!(
        change_voters(&partitions, &[all[0].clone(), all[2].clone()], 1),
        [],
        "without a candidate, two voters stay unchanged"
    );
}

#[test]
fn a_node_that_is_lost_and_comes_back_costs_its_share() {
    let (mut partitions, mut nodes) = settled("abcab", 16, 3);
    let share = votes(&partitions, NodeId(4));
    nodes[3].presence = Availability::Down;
    assert_eq!(settle(&mut partitions, &nodes), 0, "it may come back any moment");
    nodes[3].presence = Availability::Away;
    assert_eq!(settle(&mut partitions, &nodes), share);
    assert_eq!(votes(&partitions, NodeId(4)), 0);
    nodes[3].presence = Availability::Up;
    let moved = settle(&mut partitions, &nodes);
    assert!(moved <= share + 1, "{moved} of {share}");
    assert!(votes(&partitions, NodeId(4)) + 1 >= share);
}

/// Moving it would discard its leader's in-memory state.
#[test]
fn a_heavy_partition_moves_for_zones_only() {
    let mut partitions = bootstrapped(9);
    settle(&mut partitions, &nodes("abc"));
    let before = partitions[0].clone();
    settle(&mut partitions, &nodes("abcabcabc"));
    assert_eq!(partitions[0], before);
    let mut partitions = bootstrapped(9);
    settle(&mut partitions, &nodes("aaa"));
    settle(&mut partitions, &nodes("aaabc"));
    assert_eq!(BTreeSet::from_iter(ids(&partitions[0])).range(4..).count(), 2, "{:?}", partitions[0]);
}
