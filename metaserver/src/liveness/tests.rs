//! Goal: the leader's decisions from heartbeats. Method: a map, a list of heartbeats and a time; one string
//! per changed node.

use proto::cluster::{DiskReport, PartitionReport};
use proto::command::{Bootstrap, NewNode};
use proto::keys::UnlockKey;
use proto::map::{DiskInfo, Role};
use types::{ClusterId, DiskUuid, Epoch, FeatureLevel, Millis, Profile, ReplicaId, Stamp, Start, StoreUuid};

use super::*;

/// When the leader began to listen.
const SINCE_MS: u64 = 10_000;

fn address(port: u64) -> std::net::SocketAddr {
    format!("127.0.0.1:{port}").parse().unwrap()
}

/// Nodes 1 and 2 are up, node 3 is down. Node 1 has a healthy disk 1 and an unhealthy disk 2.
pub(super) fn map() -> ClusterMap {
    let node = NewNode {
        zone: "z".into(),
        roles: vec![Role::Block],
        native: address(1),
        control: address(101),
        store: None,
    };
    let mut map = tree::root::bootstrap_map(&Bootstrap {
        cluster: ClusterId([1; 16]),
        profile: Profile { k: 1, m: 1 },
        pg_count: 1,
        tree_partitions: 1,
        index_partitions: 1,
        secrets: Default::default(),
        keys: tree::root::initial_key_ring(&UnlockKey([0; 32]), &mut || [0; 32], Millis(0)),
        node,
        certificates: Vec::new(),
    });
    for id in [2, 3] {
        let mut node = map.nodes[&NodeId(1)].clone();
        (node.native, node.control, node.up) = (address(id), address(100 + id), id == 2);
        map.nodes.insert(NodeId(id), node);
    }
    for (id, state) in [(1, DiskState::Healthy), (2, DiskState::ReadOnly)] {
        let uuid = DiskUuid([id as u8; 16]);
        let disk = DiskInfo { node: NodeId(1), uuid, capacity: 1, state, is_out: false };
        map.disks.insert(DiskId(id), disk);
    }
    map
}

/// A heartbeat that reports the given disks.
fn reporting(node: u64, disks: &[(u32, DiskState)]) -> Heartbeat {
    let report = |state| DiskReport { state, ..DiskReport::default() };
    Heartbeat {
        node: NodeId(node),
        native: address(node),
        control: address(100 + node),
        release: String::new(),
        epoch: Epoch(1),
        disk_problems: Vec::new(),
        disks: disks.iter().map(|(id, state)| (DiskId(*id), report(*state))).collect(),
        stamp: None,
        store_problem: String::new(),
        store_notes: Vec::new(),
        partitions: Vec::new(),
        revoked_version: 0,
        syncing_slots: 0,
        wall: Millis(0),
        bytes_received: 0,
        bytes_sent: 0,
    }
}

/// A heartbeat that agrees with the map.
fn unchanged(node: u64) -> Heartbeat {
    reporting(node, if node == 1 { &[(1, DiskState::Healthy), (2, DiskState::ReadOnly)] } else { &[] })
}

/// The same heartbeat from the `count`-th process to open the node's store.
fn started(count: u64, heartbeat: Heartbeat) -> Heartbeat {
    let start = Start { store: StoreUuid([1; 16]), count, nonce: count };
    let replica = ReplicaId::new(heartbeat.node, 1);
    Heartbeat { stamp: Some(Stamp { replica, start, mark: 0 }), ..heartbeat }
}

/// One string per change: node, up or down, address, failed disks. Times are relative to when the leader
/// began listening.
#[track_caller]
fn check(heard: Vec<(u64, Heartbeat)>, now_ms: u64, want: &[&str]) {
    let mut liveness = Liveness::new(SINCE_MS);
    heard.into_iter().for_each(|(ms, heartbeat)| {
        liveness.heard(SINCE_MS + ms, heartbeat, &map());
    });
    let line = |change: NodeChange| {
        let up = if change.up { "up" } else { "down" };
        let broken = change.disks.iter().filter(|(_, state)| !state.is_writable());
        let broken: Vec<u32> = broken.map(|(disk, _)| disk.0).collect();
        format!("{} {up} {}/{} {broken:?}", change.node, change.native.port(), change.control.port())
    };
    let changes = liveness.changes(SINCE_MS + now_ms, &map());
    assert_eq!(changes.into_iter().map(line).collect::<Vec<_>>(), want);
}

#[test]
fn a_node_is_down_after_a_silence() {
    let both = |one, two| vec![(one, unchanged(1)), (two, unchanged(2))];
    check(both(5000, 5000), 5000, &[]);
    check(both(5000, 3500), 5000, &[]);
    check(both(5000, 3499), 5000, &["2 down 2/102 []"]);
    check(both(0, 0), 5000, &["1 down 1/101 []", "2 down 2/102 []"]);
    // The last heartbeat counts.
    check([both(5000, 100), both(5000, 4000)].concat(), 5000, &[]);
}

#[test]
fn a_new_leader_does_not_mistake_missing_heartbeats_for_silence() {
    check(vec![], 0, &[]);
    check(vec![], 1500, &[]);
    check(vec![(1400, unchanged(1))], 1501, &["2 down 2/102 []"]);
    check(vec![], 1501, &["1 down 1/101 []", "2 down 2/102 []"]);
}

#[test]
fn a_node_is_up_again_after_a_heartbeat() {
    check(vec![(0, unchanged(1)), (0, unchanged(2)), (0, unchanged(3))], 1500, &["3 up 3/103 []"]);
    check(
        vec![(0, unchanged(1)), (0, unchanged(2)), (0, unchanged(3))],
        1501,
        &["1 down 1/101 []", "2 down 2/102 []"],
    );
}

#[test]
fn the_map_follows_addresses() {
    let native = started(1, Heartbeat { native: address(9), ..unchanged(1) });
    let control = started(1, Heartbeat { control: address(9), ..unchanged(2) });
    check(vec![(0, native.clone()), (0, control)], 100, &["1 up 9/101 [2]", "2 up 2/9 []"]);
    // An address from a stale heartbeat is ignored.
    check(vec![(0, native), (5000, unchanged(2))], 5000, &["1 down 1/101 []"]);
}

/// Node 2 and a running clone send heartbeats alternately.
#[test]
fn a_copy_of_a_node_does_not_move_it() {
    let node = unchanged(2);
    let copy = || Heartbeat { native: address(9), ..unchanged(2) };
    let turns = |first: Heartbeat, second: Heartbeat| -> Vec<(u64, Heartbeat)> {
        (0..20).map(|turn| (turn * 300, if turn % 2 == 0 { first.clone() } else { second.clone() })).collect()
    };
    let rest = |heard: Vec<(u64, Heartbeat)>| {
        [heard, (0..20).map(|turn| (turn * 300, unchanged(1))).collect()].concat()
    };
    let check = |heard: Vec<(u64, Heartbeat)>, want: &[&str]| {
        let mut heard = rest(heard);
        heard.sort_by_key(|(ms, _)| *ms);
        check(heard, 5800, want);
    };
    check(turns(node.clone(), copy()), &[]);
    check(turns(copy(), node.clone()), &[]);
    check(turns(started(4, node.clone()), copy()), &[]);
    check(turns(started(4, node.clone()), started(4, copy())), &[]);
    check(turns(started(4, node.clone()), started(3, copy())), &[]);
    // The most recently started process owns the store, regardless of the map.
    check(turns(started(4, node.clone()), started(5, copy())), &["2 up 9/102 []"]);
    check(turns(node.clone(), started(5, copy())), &["2 up 9/102 []"]);
    check(turns(started(5, copy()), node.clone()), &["2 up 9/102 []"]);
    // A node without metadata has moved once its old address goes silent.
    check(vec![(0, node.clone()), (300, copy()), (1500, copy())], &["2 down 2/102 []"]);
    let later = vec![(0, node), (1501, copy()), (3000, copy()), (4400, copy())];
    check(later, &["2 up 9/102 []"]);
}

/// A follower's report on a partition.
fn report(partition: u32) -> PartitionReport {
    PartitionReport {
        id: PartitionId(partition),
        leading: false,
        term: 1,
        applied: 0,
        problem: String::new(),
        restarts: 0,
        level: FeatureLevel(1),
        voters: Default::default(),
        learners: Default::default(),
    }
}

/// An isolated leader may still report stale state.
#[test]
fn the_newest_leader_determines_the_voters() {
    let mut liveness = Liveness::new(SINCE_MS);
    let mut reporting = |ms, node, term, leading, voters: &[u64]| {
        let voters = voters.iter().map(|id| ReplicaId::new(NodeId(*id), 1)).collect();
        let report = PartitionReport { term, leading, voters, ..report(3) };
        liveness.heard(SINCE_MS + ms, Heartbeat { partitions: vec![report], ..unchanged(node) }, &map());
        let found = liveness.voters(SINCE_MS + ms).remove(&PartitionId(3))?;
        Some(found.into_iter().map(|replica| replica.node().0).collect::<Vec<_>>())
    };
    assert_eq!(reporting(0, 1, 7, false, &[1, 2, 3]), None, "a follower's report does not count");
    assert_eq!(reporting(100, 2, 5, true, &[1, 2]), Some(vec![1, 2]));
    assert_eq!(reporting(200, 1, 7, true, &[1, 3]), Some(vec![1, 3]));
    assert_eq!(reporting(300, 2, 5, true, &[1, 2]), Some(vec![1, 3]));
    assert_eq!(reporting(1800, 2, 5, true, &[1, 2]), Some(vec![1, 2]), "the other is silent");
}

#[test]
fn a_replica_is_behind_until_it_reaches_its_catch_up_target() {
    let mut liveness = Liveness::new(SINCE_MS);
    let map = map();
    let mut behind = |ms, node, applied| {
        let report = PartitionReport { applied, ..report(3) };
        liveness.heard(SINCE_MS + ms, Heartbeat { partitions: vec![report], ..unchanged(node) }, &map);
        liveness.behind_ms(NodeId(node), SINCE_MS + ms).get(&PartitionId(3)).copied()
    };
    // However fast the newest replica advances, the comparison uses its earlier position.
    let reports = [
        (0, 1, 100, 0),
        (0, 2, 40, 0),
        (300, 1, 200, 0),
        (300, 2, 90, 300),
        (600, 2, 100, 0),
        (900, 2, 150, 300),
        (1200, 2, 200, 0),
        (9000, 2, 200, 0),
        (9000, 1, 201, 0),
        (9300, 2, 200, 0),
        (9600, 2, 200, 300),
    ];
    for (ms, node, applied, want) in reports {
        assert_eq!(behind(ms, node, applied), Some(want), "node {node} at {ms} ms");
    }
    assert_eq!(liveness.behind_ms(NodeId(7), SINCE_MS), Default::default());
}

#[test]
fn the_map_follows_disks() {
    let one = |disks: &[(u32, DiskState)], want: &[&str]| check(vec![(0, reporting(1, disks))], 100, want);
    one(&[(1, DiskState::Healthy), (2, DiskState::ReadOnly)], &[]);
    one(&[(1, DiskState::ReadOnly), (2, DiskState::ReadOnly)], &["1 up 1/101 [1, 2]"]);
    one(&[(1, DiskState::ReadOnly), (2, DiskState::Healthy)], &["1 up 1/101 [1]"]);
    one(&[(1, DiskState::Healthy), (2, DiskState::Healthy)], &["1 up 1/101 []"]);
}

/// Disks that a node omits stay unchanged, and its reports on other nodes' disks are ignored.
#[test]
fn unreported_and_foreign_disks_are_left_unchanged() {
    let one = |disks: &[(u32, DiskState)], want: &[&str]| check(vec![(0, reporting(1, disks))], 100, want);
    one(&[(2, DiskState::ReadOnly)], &[]);
    one(&[], &[]);
    one(&[(1, DiskState::Healthy), (2, DiskState::ReadOnly), (7, DiskState::Healthy)], &[]);
    one(&[(1, DiskState::Healthy), (2, DiskState::ReadOnly), (7, DiskState::ReadOnly)], &[]);
    check(vec![(0, reporting(2, &[(1, DiskState::ReadOnly)]))], 100, &[]);
}

/// A new node's grace period starts when it joins, however long the leader has been listening.
#[test]
fn a_joining_node_gets_time_to_confirm() {
    let (mut liveness, mut map) = (Liveness::new(SINCE_MS), map());
    map.nodes.values_mut().for_each(|node| node.confirmed = true);
    let mut abandoned_joins = |ms, map: &ClusterMap| liveness.abandoned_joins(SINCE_MS + ms, 5000, map);
    assert_eq!(abandoned_joins(9000, &map), []);
    map.nodes.get_mut(&NodeId(3)).unwrap().confirmed = false;
    assert_eq!(abandoned_joins(9200, &map), []);
    assert_eq!(abandoned_joins(14_200, &map), []);
    assert_eq!(abandoned_joins(14_201, &map), [NodeId(3)]);
    map.nodes.get_mut(&NodeId(3)).unwrap().confirmed = true;
    assert_eq!(abandoned_joins(14_300, &map), []);
}

/// Two processes claim to be node 1: one participates, and the other's store was rejected.
#[test]
fn a_store_is_held_by_the_participating_process() {
    let first = started(1, Heartbeat { native: address(7), ..unchanged(1) });
    let second = Heartbeat { native: address(8), ..unchanged(1) };
    let mut liveness = Liveness::new(SINCE_MS);
    liveness.heard(SINCE_MS, second.clone(), &map());
    assert_eq!(liveness.holder(NodeId(1), SINCE_MS), None);
    liveness.heard(SINCE_MS + 100, first, &map());
    liveness.heard(SINCE_MS + 200, second.clone(), &map());
    assert_eq!(liveness.holder(NodeId(1), SINCE_MS + 200), Some(address(7)));
    liveness.heard(SINCE_MS + 1700, second, &map());
    assert_eq!(liveness.holder(NodeId(1), SINCE_MS + 1600), Some(address(7)));
    assert_eq!(liveness.holder(NodeId(1), SINCE_MS + 1601), None, "it has stopped, or its store was lost");
}

/// With a storage node and its clone, one is accepted and the duplicate is reported.
#[test]
fn a_cloned_node_is_detected() {
    let at = |port| Heartbeat { native: address(port), ..unchanged(1) };
    let mut liveness = Liveness::new(SINCE_MS);
    assert!(liveness.heard(SINCE_MS, unchanged(1), &map()));
    assert_eq!(liveness.copy_of(NodeId(1), SINCE_MS), None);
    assert!(!liveness.heard(SINCE_MS + 100, at(8), &map()));
    assert!(liveness.heard(SINCE_MS + 200, unchanged(1), &map()));
    assert_eq!(liveness.copy_of(NodeId(1), SINCE_MS + 200), Some(address(8)));
    assert_eq!(liveness.address_of(NodeId(1)), Some(unchanged(1).native));
    assert_eq!(liveness.copy_of(NodeId(1), SINCE_MS + 101 + NODE_SILENCE_MS_MAX), None, "it was stopped");
}

#[test]
fn nodes_that_are_not_in_the_map_change_nothing() {
    check(vec![(0, unchanged(9))], 100, &[]);
}

#[test]
fn the_last_report_is_remembered_with_its_age() {
    let mut liveness = Liveness::new(SINCE_MS);
    assert_eq!(liveness.last(NodeId(1), SINCE_MS), None);
    liveness.heard(SINCE_MS, unchanged(1), &map());
    liveness.heard(SINCE_MS + 100, reporting(1, &[]), &map());
    assert_eq!(liveness.last(NodeId(1), SINCE_MS + 150), Some((50, &reporting(1, &[]))));
    assert_eq!(liveness.last(NodeId(2), SINCE_MS + 150), None);
}
