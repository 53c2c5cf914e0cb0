//! Background work: following the map, assigning voters and detecting silent nodes.

use std::collections::BTreeSet;

use proto::catalog::CreateNamespace;
use proto::cluster::{DiskReport, FetchStatus, Heartbeat, RegisterDisks};
use proto::command::MapChange;
use proto::map::{DiskState, ROOT, Role};
use proto::namespace::{FetchNamespace, Mode};
use types::{DiskId, DiskUuid, ErrorKind, NamespaceName, NodeId, Stamp, Start};

use super::fixtures::{
    admin, ann, eventually, heartbeat, mkdir, newest, node, replica, sleep_ms, with_roles,
};
use super::world::World;

async fn seconds(count: u64) {
    sleep_ms(1000 * count).await;
}

/// The nodes that are up in the newest map.
fn up(world: &World) -> Vec<u64> {
    world.committed_map().nodes.iter().filter(|(_, node)| node.up).map(|(id, _)| id.0).collect()
}

#[tokio::test(start_paused = true)]
async fn with_the_third_meta_node_all_three_vote() {
    let mut world = World::one().await;
    world.join(2, &[Role::Block]).await;
    let joined = world.join(3, &[Role::Meta]).await;
    world.add(3, joined.map).await;
    seconds(10).await;
    assert!(world.has_voters(&[1], &[1]), "two voters tolerate no more failures than one");
    let joined = world.join(4, &[Role::Meta, Role::Block]).await;
    world.add(4, joined.map).await;
    world.until("three voters", || world.has_voters(&[1, 3, 4], &[1, 3, 4])).await;
}

#[tokio::test(start_paused = true)]
async fn every_node_follows_the_map() {
    let world = World::three().await;
    let disks = vec![(DiskUuid([1; 16]), 100)];
    world.ask(1, &node(1), &RegisterDisks { node: NodeId(1), disks }).await.unwrap();
    let committed_map = world.committed_map();
    world.until("the map everywhere", || (1..=3).all(|id| *world.map(id) == committed_map)).await;
}

#[tokio::test(start_paused = true)]
async fn a_silent_node_is_down_until_it_is_heard_again() {
    let world = World::one().await;
    world.join(2, &[Role::Block]).await;
    seconds(10).await;
    assert_eq!(up(&world), [1, 2]);
    world.net.silence(2);
    world.until("node 2 is down", || up(&world) == [1]).await;
    let epoch = world.committed_map().epoch;
    seconds(10).await;
    assert_eq!((up(&world), world.committed_map().epoch), (vec![1], epoch), "decided once");
    world.net.set_heartbeat(with_roles(heartbeat(2), &[Role::Block]));
    world.until("node 2 is up", || up(&world) == [1, 2]).await;
    assert_eq!(world.committed_map().epoch, epoch.next());
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_is_down_keeps_its_vote() {
    let world = World::three().await;
    world.net.silence(3);
    world.until("node 3 is down", || up(&world) == [1, 2]).await;
    seconds(10).await;
    assert!(world.has_voters(&[1, 2, 3], &[1, 2]));
    world.net.set_heartbeat(heartbeat(3));
    world.until("node 3 is up", || up(&world) == [1, 2, 3]).await;
}

/// A newer voter change supersedes the stuck one well within a minute.
#[tokio::test(start_paused = true)]
async fn no_change_waits_for_a_node_that_is_not_wanted_any_more() {
    let mut world = World::three().await;
    for id in [4, 5] {
        let joined = world.join(id, &[Role::Meta]).await;
        world.net.silence(id);
        world.add(id, joined.map).await;
        world.net.silence(id);
    }
    let decide = async |third| {
        let voters: Vec<NodeId> = [1, 2, third].map(NodeId).into();
        let partitions = world.committed_map().partitions.iter().map(|p| (p.id, voters.clone())).collect();
        world
            .server(1)
            .services
            .base
            .map_changes
            .change_map(MapChange::SetVoters { partitions })
            .await
            .unwrap();
        world.net.publish_map(third, world.committed_map());
    };
    world.net.cut(4);
    decide(4).await;
    seconds(2).await;
    assert!(!world.has_voters(&[1, 2, 4], &[1]), "it does not answer");
    decide(5).await;
    world.until("node 5 votes", || world.has_voters(&[1, 2, 5], &[1, 2, 5])).await;
}

#[tokio::test(start_paused = true)]
async fn the_map_follows_node_reports() {
    let world = World::one().await;
    let disks = vec![(DiskUuid([1; 16]), 100), (DiskUuid([2; 16]), 100)];
    world.ask(1, &node(1), &RegisterDisks { node: NodeId(1), disks }).await.unwrap();
    let report = |state| DiskReport { state, ..DiskReport::default() };
    let set_heartbeat = |states: [DiskState; 2]| {
        let disks = [1, 2].map(DiskId).into_iter().zip(states.map(report)).collect();
        world.net.set_heartbeat(Heartbeat {
            disks,
            native: "127.0.0.1:9000".parse().unwrap(),
            ..heartbeat(1)
        });
    };
    let states = || world.committed_map().disks.values().map(|disk| disk.state).collect::<Vec<_>>();
    use DiskState::{Healthy, Missing, ReadOnly, Slow};
    for disks in [[Healthy, ReadOnly], [Missing, Healthy], [Slow, Healthy]] {
        set_heartbeat(disks);
        world.until("the reported disk states", || states() == disks).await;
        assert_eq!(world.committed_map().nodes[&NodeId(1)].native.port(), 9000, "it listens elsewhere");
    }
}

/// A stopping node must not mark others down.
#[tokio::test(start_paused = true)]
async fn a_retired_leader_marks_no_node_down() {
    let world = World::one().await;
    world.join(2, &[Role::Block]).await;
    world.server(1).retire();
    let before = world.committed_map();
    world.net.silence(2);
    seconds(10).await;
    assert_eq!(world.committed_map(), before);
}

/// A new leader gives every node a grace period, then marks the old leader down.
#[tokio::test(start_paused = true)]
async fn the_next_leader_takes_over_failure_detection() {
    let world = World::three().await;
    seconds(3).await;
    let before = world.map(2).epoch;
    world.net.cut(1);
    let down = || !world.map(2).nodes[&NodeId(1)].up;
    world.until("node 1 is down", down).await;
    let map = world.map(2);
    assert!(map.nodes[&NodeId(2)].up && map.nodes[&NodeId(3)].up);
    assert_eq!(map.epoch, before.next(), "no other node was marked down meanwhile");
    let leader = world.leader(ROOT).await;
    let status = world.ask(leader, &ann(), &FetchStatus {}).await.unwrap();
    let heard: Vec<u64> = status.nodes.iter().filter(|(_, n)| n.last.is_some()).map(|(id, _)| id.0).collect();
    assert_eq!(heard, [2, 3], "the old leader is cut off");
    world.net.reconnect(1);
    let is_up = |id| world.map(id).nodes.values().all(|node| node.up);
    let same = || is_up(2) && (1..=3).all(|id| world.map(id) == world.map(2));
    world.until("node 1 is up, and knows it", same).await;
    assert_eq!(world.map(1).epoch, before.next().next(), "its decisions without a majority are void");
}

/// Heartbeats from its previous term do not count.
#[tokio::test(start_paused = true)]
async fn a_reelected_leader_waits_for_heartbeats_before_marking_nodes_down() {
    let world = World::three().await;
    seconds(3).await;
    let before = world.map(1);
    world.transfer(ROOT, 2).await;
    seconds(10).await;
    // All nodes go silent, but for less than the timeout.
    (1..=3).for_each(|id| world.net.silence(id));
    world.transfer(ROOT, 1).await;
    seconds(1).await;
    (1..=3).for_each(|id| world.net.set_heartbeat(heartbeat(id)));
    seconds(1).await;
    assert_eq!(world.map(1), before);
}

/// Bootstrap runs once, however often the first node restarts.
#[tokio::test(start_paused = true)]
async fn a_restarted_single_node_cluster_resumes() {
    let world = World::one().await;
    world.write(vec![mkdir("/a")]).await;
    let name = NamespaceName::parse("team").unwrap();
    let create = CreateNamespace { name, owner: None };
    let namespace = world.ask(1, &admin(), &create).await.unwrap();
    let (map, totals) = (world.committed_map(), FetchNamespace { view: newest() });
    let before = world.ask(1, &ann(), &totals).await.unwrap();
    for _ in 0..2 {
        world.stop(1).await;
        world.start(1).await;
        assert_eq!(world.committed_map(), map);
        assert_eq!(world.ask(1, &ann(), &totals).await, Ok(before));
        assert_eq!(world.ask(1, &admin(), &create).await, Ok(namespace));
    }
    assert_eq!(world.write(vec![mkdir("/b")]).await.seq, before.seq.next());
}

#[tokio::test(start_paused = true)]
async fn a_restarted_first_node_is_one_of_three() {
    let world = World::three().await;
    let old = world.write(vec![mkdir("/a")]).await.seq;
    world.stop(1).await;
    let partition = world.map(2).namespace_partition(newest().namespace);
    let leader = world.leader(partition).await;
    let batch = world.batch(Mode::Atomic, vec![mkdir("/b")]);
    assert_eq!(world.ask(leader, &ann(), &batch).await.unwrap().seq, old.next());
    world.start(1).await;
    eventually("node 1 to catch up", async || {
        let leader = world.leader(partition).await;
        let totals = world.ask(leader, &ann(), &FetchNamespace { view: newest() }).await.ok()?;
        let caught_up = world.group(1, partition).applied() == world.group(leader, partition).applied();
        (totals.seq == old.next() && caught_up).then_some(())
    })
    .await;
    assert!(world.has_voters(&[1, 2, 3], &[1, 2, 3]));
}

#[tokio::test(start_paused = true)]
async fn leaders_report_who_votes_and_at_which_level() {
    let mut world = World::three().await;
    let voters = BTreeSet::from([1, 2, 3].map(replica));
    let reports = world.server(1).partition_reports();
    assert_eq!(reports.len(), world.map(1).partitions.len());
    for report in reports {
        assert!(report.leading && report.voters == voters && report.learners.is_empty(), "{report:?}");
        assert_eq!(report.level, proto::command::LEVEL_NEWEST);
    }
    // The fourth node is not a member of any partition.
    let joined = world.join(4, &[Role::Meta]).await;
    world.add(4, joined.map).await;
    assert!(world.server(4).partition_reports().iter().all(|report| report.voters.is_empty()));
}

/// A process running from a copy of a node's data, before its store opens and after it is rejected.
#[tokio::test(start_paused = true)]
async fn a_running_clone_of_a_node_changes_no_map() {
    let world = World::three().await;
    seconds(3).await;
    let before = world.committed_map();
    let older = heartbeat(2).stamp.map(|stamp| Stamp { start: Start { count: 0, ..stamp.start }, ..stamp });
    for stamp in [None, older] {
        let copy = Heartbeat { native: heartbeat(9).native, stamp, ..heartbeat(2) };
        for _ in 0..30 {
            // A process without a store is identified by its address.
            match world.ask(1, &node(2), &copy).await {
                Ok(seen) => assert!(stamp.is_some() && seen.refused.is_some()),
                Err(e) => assert_eq!((stamp, e.kind()), (None, ErrorKind::Conflict)),
            }
            sleep_ms(100).await;
        }
        assert_eq!(world.committed_map(), before);
    }
}
