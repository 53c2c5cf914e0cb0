//! The whole engine on simulated devices (I-SYNC): random runs, then the hard cases one by one.

mod accidents;
mod cases;
mod conformance;
mod guards;
mod one_way;
mod only_copies;
mod pair;
mod programs;
mod readers;
mod weak_disks;
mod windows;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use env::Random;
use types::{NamespaceId, Seq};

use super::cloud::Cloud;
use super::{SyncWorld, Writers};

/// Returns the violations and a summary.
fn run(seed: u64, writers: Writers) -> (Vec<String>, String) {
    env::task::run_simulated(seed, async move {
        let (cloud, random) = (Arc::new(Cloud::default()), Random::seeded(!seed));
        let links = [(); 3].map(|()| cloud.link(random.u64()));
        let remotes = links.iter().map(|link| link.connect()).collect();
        let mut world = SyncWorld::new(seed, writers, remotes, cloud.link(0), NamespaceId(1));
        for _ in 0..150 {
            let link = &links[random.below(3) as usize];
            match random.below(40) {
                0 => link.is_down.store(true, Ordering::Relaxed),
                1..5 => link.is_down.store(false, Ordering::Relaxed),
                5 => link.loss.store(random.below(3) * 3, Ordering::Relaxed),
                // A device that has to list again cannot recognise its own lost commits.
                6 if writers == Writers::All => {
                    let mut tree = cloud.tree();
                    tree.floor = Seq(tree.journal.len() as u64);
                }
                _ => {}
            }
            world.advance().await;
        }
        for link in &links {
            link.is_down.store(false, Ordering::Relaxed);
            link.loss.store(0, Ordering::Relaxed);
        }
        world.settle().await;
        world.check().await.unwrap()
    })
}

/// `SYNC_SEEDS=5000` is the nightly run, and `SYNC_SEED=7` replays one.
fn run_seeds(writers: Writers) {
    let variable = |name| std::env::var(name).ok().map(|value| value.parse::<u64>().unwrap());
    let seeds = variable("SYNC_SEED")
        .map_or(env::testing::seeds(0..variable("SYNC_SEEDS").unwrap_or(150)), |seed| seed..seed + 1);
    let failed: Vec<_> =
        seeds.map(|seed| (seed, run(seed, writers).0)).filter(|(_, found)| !found.is_empty()).collect();
    assert!(failed.is_empty(), "{} seeds fail: {:#?}", failed.len(), &failed[..failed.len().min(6)]);
}

#[test]
fn one_writer_is_copied_exactly() {
    run_seeds(Writers::One);
}

#[test]
fn concurrent_writers_converge_and_lose_nothing() {
    run_seeds(Writers::All);
}

#[test]
fn a_seed_replays_exactly() {
    (0..5).for_each(|seed| assert_eq!(run(seed, Writers::All), run(seed, Writers::All)));
}
