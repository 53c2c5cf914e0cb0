//! Goal: each partition has its own voters and leader, and nodes keep replicas only of partitions they vote
//! in. Method: five nodes in five zones with five partitions; nodes fail and return.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proto::map::{ROOT, Role};
use proto::namespace::Mode;
use types::{Epoch, NodeId, PartitionId};

use super::fixtures::{ANN_HOME, ann, eventually, heartbeat, mkdir, replica, sleep_ms};
use super::world::World;
use crate::limits::VOTERS_CHECK_PERIOD;

const DOWN_OUT: Duration = Duration::from_secs(60);

/// A converged five-node cluster.
async fn five(leader_stay: Duration) -> World {
    let mut world = World::one_with(DOWN_OUT, leader_stay).await;
    for id in 2..=5 {
        let joined = world.join(id, &[Role::Meta]).await;
        world.add(id, joined.map).await;
    }
    world.until("a share for each of five", || is_settled(&world, &[1, 2, 3, 4, 5])).await;
    world
}

/// The partitions for which each node has data.
fn copies(world: &World, ids: &[u64]) -> BTreeMap<u64, BTreeSet<PartitionId>> {
    ids.iter().map(|id| (*id, world.core(*id).host.copies().unwrap())).collect()
}

/// Which partitions each of these nodes should vote in.
fn named(world: &World, ids: &[u64]) -> BTreeMap<u64, BTreeSet<PartitionId>> {
    let map = world.map(ids[0]);
    let of = |id: u64| {
        let named = map.partitions.iter().filter(|partition| partition.voters.contains(&NodeId(id)));
        (id, named.map(|partition| partition.id).collect())
    };
    ids.iter().copied().map(of).collect()
}

/// True if the nodes hold equal, expected shares of replicas and every partition's voters match the map.
fn is_settled(world: &World, ids: &[u64]) -> bool {
    let map = world.map(ids[0]);
    let agreed = map.partitions.iter().all(|partition| {
        let wanted: BTreeSet<_> = partition.voters.iter().map(|id| replica(id.0)).collect();
        partition.voters.iter().all(|id| {
            let group = world.core(id.0).group(partition.id);
            wanted.len() == 3 && group.is_ok_and(|group| group.voters() == wanted)
        })
    });
    let counts: BTreeSet<usize> = named(world, ids).values().map(BTreeSet::len).collect();
    agreed && counts.last().unwrap() - counts.first().unwrap() <= 1 && copies(world, ids) == named(world, ids)
}

#[tokio::test(start_paused = true)]
async fn a_new_node_takes_a_share_and_donors_keep_no_copy() {
    let world = five(Duration::MAX).await;
    let shares: Vec<usize> = copies(&world, &[1, 2, 3, 4, 5]).values().map(BTreeSet::len).collect();
    assert_eq!(shares, [3; 5]);
    let before = world.committed_map();
    sleep_ms(10_000).await;
    assert_eq!(world.committed_map(), before, "nothing moves any more");
    for id in 1..=5 {
        let server = world.core(id);
        let has = server.host.copies().unwrap();
        for partition in before.partitions.iter().filter(|partition| !has.contains(&partition.id)) {
            assert_eq!(world.row_count(id, partition.id), 0, "partition {} on node {id}", partition.id);
        }
        assert_eq!(*world.map(id), before, "nodes without a root replica follow the map too");
    }
    assert_eq!(before.voters(ROOT), [1, 2, 3].map(NodeId));
    let partition = before.namespace_partition(ANN_HOME);
    let leader = world.leader(partition).await;
    let batch = world.batch(Mode::Atomic, vec![mkdir("/a")]);
    world.ask(leader, &ann(), &batch).await.unwrap();
    let other = (1..=5).find(|id| !before.voters(partition).contains(&NodeId(*id))).unwrap();
    let refusal = world.ask(other, &ann(), &batch).await.unwrap_err();
    assert!(refusal.is_transient() && refusal.message().contains("is not on node"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_lost_is_replaced_in_each_of_its_partitions() {
    let world = five(Duration::MAX).await;
    let lost = 5;
    let had = copies(&world, &[lost])[&lost].clone();
    assert!(!had.is_empty());
    world.net.cut(lost);
    world.net.silence(lost);
    sleep_ms(DOWN_OUT.as_millis() as u64 / 2).await;
    let named_lost = || named(&world, &[1, lost])[&lost].clone();
    assert_eq!(named_lost(), had, "it may come back");
    world
        .until("four nodes holding all replicas", || {
            named_lost().is_empty() && is_settled(&world, &[1, 2, 3, 4])
        })
        .await;
    assert_eq!(copies(&world, &[lost])[&lost], had, "no node can reach it");
    // The node returns, finds itself replaced, and gets new assignments.
    world.net.reconnect(lost);
    world.net.set_heartbeat(heartbeat(lost));
    world.until("a share for each of five", || is_settled(&world, &[1, 2, 3, 4, 5])).await;
    let batch = world.batch(Mode::Atomic, vec![mkdir("/a")]);
    let leader = world.leader(world.committed_map().namespace_partition(ANN_HOME)).await;
    world.ask(leader, &ann(), &batch).await.unwrap();
}

/// A stale map that omits a node must not make it drop replicas that others rely on.
#[tokio::test(start_paused = true)]
async fn an_old_map_closes_nothing() {
    let world = World::three().await;
    let mut old = world.committed_map();
    old.epoch = Epoch(old.epoch.0 + 100);
    old.partitions.iter_mut().for_each(|partition| partition.voters = vec![NodeId(1)]);
    // This map was never committed, and only node 3 has it.
    world.net.publish_map(3, old);
    sleep_ms(10 * VOTERS_CHECK_PERIOD.as_millis() as u64).await;
    assert_eq!(copies(&world, &[3])[&3].len(), 5, "it is a member, whatever its map says");
    assert!(world.has_voters(&[1, 2, 3], &[1, 2]));
}

/// Also those to which nobody has proposed anything.
#[tokio::test(start_paused = true)]
async fn all_partitions_reach_the_newest_level() {
    let world = five(Duration::MAX).await;
    let has_reached = |(id, partitions): (u64, BTreeSet<PartitionId>)| {
        let level = |id, partition| world.group(id, partition).read(|state| tree::level(state));
        partitions.into_iter().all(|partition| level(id, partition) == Ok(proto::command::LEVEL_NEWEST))
    };
    world.until("it is everywhere", || named(&world, &[1, 2, 3, 4, 5]).into_iter().all(has_reached)).await;
}

#[tokio::test(start_paused = true)]
async fn leaders_are_those_that_the_map_prefers() {
    let stay = Duration::from_secs(10);
    let world = five(stay).await;
    let preferred = |partition| world.committed_map().partition(partition).unwrap().preferred_leader().0;
    let ids: Vec<PartitionId> =
        world.committed_map().partitions.iter().map(|partition| partition.id).collect();
    let leads = async || {
        let mut leads = BTreeMap::new();
        for id in &ids {
            leads.insert(*id, world.leader(*id).await);
        }
        leads
    };
    eventually("the preferred leaders", async || {
        leads().await.iter().all(|(id, leader)| *leader == preferred(*id)).then_some(())
    })
    .await;
    let leaders: BTreeSet<u64> = leads().await.into_values().collect();
    assert!(leaders.len() >= 4, "five partitions, five nodes: {leaders:?}");
    // A node that lost leadership gets a grace period, whatever the cause.
    let (id, home) = (ids[1], preferred(ids[1]));
    let other = world.committed_map().voters(id).iter().find(|voter| voter.0 != home).unwrap().0;
    world.transfer(id, other).await;
    sleep_ms(stay.as_millis() as u64 - 2_000).await;
    assert_eq!(world.leader(id).await, other);
    eventually("the preferred leader again", async || (world.leader(id).await == home).then_some(())).await;
    // Leadership never moves to a down node.
    world.transfer(id, other).await;
    world.net.silence(home);
    sleep_ms(3 * stay.as_millis() as u64).await;
    assert_eq!(world.leader(id).await, other);
}
