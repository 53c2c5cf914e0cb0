//! Random cuts of a cluster whose slots move, whose garbage is collected, and whose clocks and nodes fail.
//!
//! `ARCHIVE_SEEDS=40` makes 1,000 cuts.

use env::Random;
use tokio::sync::watch;

use super::*;
use crate::slots::Mover;

const CUTS_PER_SEED: u64 = 25;
const RUN_MS: u64 = 60_000;
const SKEW_MS: u64 = 150;

/// The files after each change, with the times at which that began and was acknowledged.
type History = Vec<(Millis, Millis, Files)>;

/// Writes and destroys files, one at a time.
async fn work(session: Session, random: Random, stopped: watch::Receiver<bool>) -> History {
    let (clock, mut history) =
        (session.cluster.env.clock.clone(), vec![(Millis(0), Millis(0), Files::new())]);
    while !*stopped.borrow() {
        let (began, mut next) = (clock.wall(), history.last().unwrap().2.clone());
        let name = random.below(4).to_string();
        if random.below(3) == 0 && next.remove(&name).is_some() {
            destroy(&session, &format!("/{name}")).await;
        } else {
            // Few texts, so that collected chunks come back.
            let text = format!("text {}", random.below(30));
            put(&session, &format!("/{name}"), &text).await;
            next.extend(files(&[(&name, &text)]));
        }
        history.push((began, clock.wall(), next));
        pause(random.below(900)).await;
    }
    history
}

async fn disturb(site: &mut Site, random: &Random) {
    let (end, mut skews) = (time::now() + Duration::from_millis(RUN_MS), [0; 3]);
    while time::now() < end {
        let at = random.below(3) as usize;
        let id = NodeId(at as u64 + 1);
        match random.below(4) {
            0 => {
                site.world.crash(id);
                pause(random.below(3000)).await;
                site.world.start(id).await.unwrap();
            }
            1 => {
                site.share.fail(Some(ARCHIVE));
                pause(random.below(3000)).await;
                site.share.fail(None);
            }
            _ => {
                let skew = random.below(2 * SKEW_MS) as i64 - SKEW_MS as i64;
                site.world.jump_clock(id, skew - std::mem::replace(&mut skews[at], skew));
            }
        }
        pause(4000 + random.below(6000)).await;
    }
}

/// Returns how many cuts were at the second that was asked for. The others fell into an election.
async fn cut(seed: u64) -> u64 {
    let (mut site, random) = (Site::new(seed, Duration::from_secs(20)).await, Random::seeded(seed));
    let ((stop, stopped), mut writers) = (watch::channel(false), Vec::new());
    for name in ["one", "two", "three"] {
        let id = site.admin.create_namespace(&NamespaceName::parse(name).unwrap(), None).await.unwrap();
        writers.push((
            id,
            env::task::spawn(work(site.session(id), Random::seeded(random.u64()), stopped.clone())),
        ));
    }
    let start = site.mark().await;
    let mover = Mover::start(&site.admin, 2 * seed, writers[0].0.slot(), stopped).await.unwrap();
    disturb(&mut site, &random).await;
    stop.send_replace(true);
    assert!(mover.judge(&site.admin).await.unwrap().exercised > 0, "slots have moved");
    let mut histories = Vec::new();
    for (id, writer) in writers {
        histories.push((id, writer.await.unwrap()));
    }
    // A change of the root's leader would cut the drill short.
    site.world.settle().await.unwrap();
    site.catch_up().await;
    assert_eq!(site.drill().await.problem, None, "seed {seed}");
    assert!(site.admin.control_gc(None).await.unwrap().ledger.cycles.len() > 1, "garbage was collected");
    site.burn();
    let (mut exact, desk) = (0, site.desk());
    for _ in 0..CUTS_PER_SEED {
        let second = (start.0 + random.below(RUN_MS)) / 1000 * 1000;
        let goal = RecoveryGoal { time: Some(Millis(second)), ..RecoveryGoal::default() };
        compare_restores(&desk, goal, 2).await.unwrap();
        let (mut new, time) = site.restored(goal, false).await.unwrap();
        exact += u64::from(time.0 >= second);
        for (id, history) in &histories {
            let first =
                history.iter().rposition(|(_, acknowledged, _)| acknowledged.plus(SKEW_MS) < time).unwrap();
            let last = history.iter().rposition(|(began, ..)| began.0 < second + 1000 + SKEW_MS).unwrap();
            let found = read_all(&new.session(*id), "/").await.unwrap();
            assert!(
                history[first..=last].iter().any(|(.., files)| *files == found),
                "seed {seed}, second {second}, {time}, namespace {id}"
            );
        }
        new.burn();
    }
    exact
}

#[test]
fn any_second_is_restored_as_it_was() {
    let seeds: u64 = std::env::var("ARCHIVE_SEEDS").map_or(1, |count| count.parse().unwrap());
    let exact: u64 = (1..=seeds).map(|seed| env::task::run_simulated(seed, cut(seed))).sum();
    println!("{} cuts, {exact} of them at the very second", seeds * CUTS_PER_SEED);
    assert!(exact * 2 > seeds * CUTS_PER_SEED);
}
