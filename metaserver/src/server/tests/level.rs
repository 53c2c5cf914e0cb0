//! Rolling upgrades: the feature level rises once every meta node supports it, and older builds are told to
//! upgrade.

use proto::Call;
use proto::cluster::{Heartbeat, Join};
use proto::command::Command;
#[cfg(feature = "next-level")]
use proto::command::LEVEL_NEWEST;
use proto::map::Role;
use serde::{Deserialize, Serialize};
use types::{ErrorKind, FeatureLevel, Identity, PartitionId};

use super::fixtures::{ANN_HOME, admin, heartbeat, join_with, node, refused, sleep_ms, token_for};
use super::world::World;

const NEXT: FeatureLevel = FeatureLevel(FeatureLevel::FIRST.0 + 1);

/// The distinct levels across all partitions and nodes.
fn levels(world: &World) -> Vec<FeatureLevel> {
    let partitions: Vec<PartitionId> = world.map(1).partitions.iter().map(|partition| partition.id).collect();
    let nodes = world.net.serving();
    let at = |node: u64| partitions.iter().map(move |partition| (node, *partition));
    let level = |(node, partition)| world.group(node, partition).read(|state| tree::level(state)).unwrap();
    let mut levels: Vec<FeatureLevel> = nodes.into_iter().flat_map(at).map(level).collect();
    levels.dedup();
    levels
}

#[tokio::test(start_paused = true)]
async fn the_level_goes_up_when_the_last_meta_node_is_updated() {
    let mut world = World::three().await;
    for id in [1, 2] {
        world.update(id, NEXT).await;
        sleep_ms(20_000).await;
        assert_eq!(levels(&world), [FeatureLevel::FIRST], "node 3 could not follow");
    }
    // A silent node could be running any build.
    world.net.silence(3);
    sleep_ms(20_000).await;
    assert_eq!(levels(&world), [FeatureLevel::FIRST]);
    world.update(3, NEXT).await;
    world.until("the next level everywhere", || levels(&world) == [NEXT]).await;
}

async fn ask_leader<Q: Call>(world: &World, who: &Identity, question: &Q) -> types::Result<Q::Answer> {
    let leader = world.leader(proto::map::ROOT).await;
    world.ask(leader, who, question).await
}

#[tokio::test(start_paused = true)]
async fn builds_below_the_level_are_asked_to_update() {
    let mut world = World::one().await;
    world.update(1, NEXT).await;
    world.until("the next level", || levels(&world) == [NEXT]).await;
    let token = world.ask(1, &admin(), &token_for(1)).await.unwrap();
    let request = net::KeyPair::create().unwrap().request().unwrap();
    let join = |level| Join { level, ..join_with(token.secret, request.clone(), 2, &[Role::Meta]) };
    let before = world.committed_map();
    let answer = ask_leader(&world, &Identity::Anonymous, &join(FeatureLevel::FIRST)).await;
    refused(answer, ErrorKind::Invalid, "update the node");
    refused(ask_leader(&world, &node(1), &heartbeat(1)).await, ErrorKind::Invalid, "update the node");
    assert_eq!(world.committed_map(), before);
    assert!(ask_leader(&world, &Identity::Anonymous, &join(NEXT)).await.is_ok());
    assert!(ask_leader(&world, &node(1), &Heartbeat { level: NEXT, ..heartbeat(1) }).await.is_ok());
    // An older build cannot open a newer build's store either.
    let error = world.try_update(1, FeatureLevel::FIRST).await.unwrap_err();
    assert!(error.message().contains("update this node"), "{error}");
}

/// A command from a future build.
#[derive(Debug, Serialize, Deserialize)]
struct Late;

impl Command for Late {
    fn level(&self) -> FeatureLevel {
        NEXT
    }
}

#[tokio::test(start_paused = true)]
async fn commands_above_the_level_are_not_proposed() {
    let world = World::one().await;
    let partition = world.map(1).namespace_partition(ANN_HOME);
    let before = world.group(1, partition).applied();
    let answer = world.core(1).propose::<_, ()>(partition, Late).await;
    refused(answer, ErrorKind::Invalid, "needs feature level 2");
    assert_eq!(world.group(1, partition).applied(), before);
}

#[cfg(feature = "next-level")]
#[tokio::test(start_paused = true)]
async fn next_level_commands_are_proposed_once_it_is_reached() {
    use proto::command::NamespaceCommand;

    let mut world = World::one().await;
    let partition = world.map(1).namespace_partition(ANN_HOME);
    let mark = || NamespaceCommand::Mark { namespace: ANN_HOME };
    let answer = world.core(1).propose::<_, ()>(partition, mark()).await;
    refused(answer, ErrorKind::Invalid, "needs feature level 3");
    world.update(1, LEVEL_NEWEST).await;
    world.until("the newest level", || levels(&world) == [LEVEL_NEWEST]).await;
    assert_eq!(world.core(1).propose(partition, mark()).await, Ok(()));
}

#[cfg(feature = "next-level")]
#[tokio::test(start_paused = true)]
async fn a_write_is_marked_once_the_level_allows_it() {
    use super::fixtures::mkdir;

    let mut world = World::one().await;
    let partition = world.map(1).namespace_partition(ANN_HOME);
    let commands = async |world: &World, path| {
        let before = world.group(1, partition).applied();
        world.write(vec![mkdir(path)]).await;
        world.group(1, partition).applied() - before
    };
    assert_eq!(commands(&world, "/before").await, 1);
    world.update(1, LEVEL_NEWEST).await;
    world.until("the newest level", || levels(&world) == [LEVEL_NEWEST]).await;
    assert_eq!(commands(&world, "/after").await, 2, "the write and its mark");
}
