//! Goal: voters across regions. Method: apply changes to a fixed point, with leadership following each step.

use super::*;

type Nodes = Vec<(RegionId, VoterCandidate)>;

/// For each region, a zone letter per node. Nodes 10, 11 … are in region 1.
fn nodes(regions: &[&str]) -> Nodes {
    let mut nodes = Vec::new();
    for (region, zones) in (0u8..).zip(regions) {
        for (id, zone) in (u64::from(region) * 10..).zip(zones.chars()) {
            let node = VoterCandidate { id: NodeId(id), zone: zone.into(), presence: Availability::Up };
            nodes.push((RegionId(region), node));
        }
    }
    nodes
}

fn bootstrapped(regions: &[u8]) -> RegionalSet {
    let set = VoterSet { voters: vec![NodeId(0)], is_frozen: false, is_heavy: false };
    RegionalSet { set, regions: regions.iter().copied().map(RegionId).collect(), leader: Some(NodeId(0)) }
}

/// Returns the number of rounds.
#[track_caller]
fn settle(partitions: &mut [RegionalSet], nodes: &Nodes) -> usize {
    for round in 0..50 {
        let changes = change_regional_voters(partitions, nodes, 8);
        if changes.is_empty() {
            return round;
        }
        for (at, voters) in changes {
            assert!(voters.len() <= 5 && voters.contains(&partitions[at].leader.unwrap()), "{voters:?}");
            partitions[at].leader = Some(voters[0]);
            partitions[at].set.voters = voters;
        }
    }
    panic!("the changes do not converge: {partitions:?}");
}

fn regions(partition: &RegionalSet) -> Vec<u64> {
    partition.set.voters.iter().map(|id| id.0 / 10).collect()
}

#[test]
fn a_partition_reaches_its_regions_in_two_steps() {
    for (zones, order, want) in [
        (&["abc", "abc", "abc"][..], &[0, 1, 2][..], &[0, 0, 1, 1, 2][..]),
        (&["abc", "abc", "abc"], &[2, 1, 0], &[2, 2, 1, 1, 0]),
        (&["a", "ab", "ab"], &[0, 1, 2], &[0, 1, 1, 2, 2]),
        (&["abc", "a", "a"], &[1, 0, 2], &[1, 0, 2]),
        (&["abc", "abc"], &[1, 0], &[1, 1, 0, 0]),
        (&["abc", "", ""], &[1, 2, 0], &[0, 0, 0]),
        (&["ab", "ab", "ab", "ab"], &[3, 2, 1, 0], &[3, 3, 2, 2, 1]),
        (&["a", "a", "a", "a"], &[0, 1, 2, 3], &[0, 1, 2]),
        (&["a", "a", "a", "a", "a"], &[0, 1, 2, 3, 4], &[0, 1, 2, 3, 4]),
        // An index after a restore in another region.
        (&["abc", "abc"], &[1], &[1, 1, 1]),
        (&["abc", "ab"], &[1], &[1]),
        (&["abc", ""], &[1], &[0]),
    ] {
        let mut partitions = [bootstrapped(order)];
        assert!(settle(&mut partitions, &nodes(zones)) <= 2);
        assert_eq!(regions(&partitions[0]), want, "{zones:?} {order:?}");
    }
}

#[test]
fn zones_differ_and_load_is_even() {
    let mut partitions = vec![bootstrapped(&[0, 1, 2]); 12];
    settle(&mut partitions, &nodes(&["abc", "aab", "abc"]));
    let votes = |id| partitions.iter().filter(|partition| partition.set.voters.contains(&NodeId(id))).count();
    assert_eq!([0, 1, 2, 10, 11, 12, 20, 21, 22].map(votes), [8, 8, 8, 6, 6, 12, 4, 4, 4]);
    let leads = |id| partitions.iter().filter(|partition| partition.leader == Some(NodeId(id))).count();
    assert!([0, 1, 2].map(leads).iter().all(|count| (3..=5).contains(count)));
}

#[test]
fn a_region_loses_its_votes_only_while_it_is_away_and_replaceable() {
    for (zones, with_all, without) in
        [("abc", &[0, 0, 1, 1, 2][..], &[0, 0, 2, 2][..]), ("a", &[0, 1, 2], &[0, 2, 1])]
    {
        let (mut nodes, mut partitions) = (nodes(&[zones; 3]), [bootstrapped(&[0, 1, 2])]);
        for (presence, want) in [
            (Availability::Up, with_all),
            (Availability::Down, with_all),
            (Availability::Away, without),
            (Availability::Up, with_all),
        ] {
            nodes
                .iter_mut()
                .filter(|(region, _)| region.0 == 1)
                .for_each(|(_, node)| node.presence = presence);
            settle(&mut partitions, &nodes);
            assert_eq!(regions(&partitions[0]), want, "{presence:?}");
        }
    }
}

#[test]
fn frozen_partitions_and_the_limit_are_respected() {
    let mut partitions = vec![bootstrapped(&[0]); 4];
    partitions[0].set.is_frozen = true;
    let changes = change_regional_voters(&partitions, &nodes(&["abc"]), 2);
    assert_eq!(Vec::from_iter(changes.iter().map(|(at, _)| *at)), [1, 2]);
}
