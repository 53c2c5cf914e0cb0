//! Goal: synced folders converge and lose nothing (I-SYNC) on a real cluster. Method: the devices, users and checkers
//! of `sync::testing`, while nodes crash and devices are cut off.

use client::{Blocks, FileTransfers};
use env::Random;
use sync::testing::{Connect, SyncWorld, Writers};
use sync::{ClusterRemote, Remote};

use super::*;

fn remote(cluster: &Arc<Cluster>) -> Arc<dyn Remote> {
    let transfers = FileTransfers::new(cluster.clone(), Arc::new(Blocks::new(cluster.clone())));
    Arc::new(ClusterRemote::new(cluster.clone(), Arc::new(transfers)))
}

async fn violations(seed: u64, writers: Writers) -> Vec<String> {
    let mut world = World::new(seed, SHAPE, &Trace::new(false));
    world.bootstrap().await.unwrap();
    wait_until_healthy(&world).await;
    let mut connections: Vec<Connect> = Vec::new();
    for number in 1..=3 {
        let cluster = world.client(number).await.unwrap();
        connections.push(Arc::new(move || remote(&cluster)));
    }
    let observer = world.client(4).await.unwrap();
    let home = session(&observer).await.namespace.id();
    let mut devices = SyncWorld::new(seed, writers, connections, remote(&observer), home);
    let random = Random::seeded(!seed);
    for _ in 0..6 {
        let node = world.ids()[random.below(7) as usize];
        for step in 0..25 {
            match step {
                5 => world.crash(node),
                10 => world.network.isolate(World::client_address(1 + random.below(3))),
                20 => world.network.heal_all(),
                _ => devices.advance().await,
            }
        }
        world.start(node).await.unwrap();
    }
    devices.settle().await;
    devices.check().await.unwrap().0
}

#[test]
fn folders_converge_while_nodes_and_devices_fail() {
    let variable = |name| std::env::var(name).ok().map(|value| value.parse::<u64>().unwrap());
    for seed in variable("SYNC_SEED")
        .map_or(env::testing::seeds(0..variable("SYNC_SEEDS").unwrap_or(2)), |seed| seed..seed + 1)
    {
        for writers in [Writers::One, Writers::All] {
            assert_eq!(
                env::task::run_simulated(seed, violations(seed, writers)),
                [""; 0],
                "seed {seed}, {writers:?}"
            );
        }
    }
}
