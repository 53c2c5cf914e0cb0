//! Goal: nobody reads what they were not given, an end is an end, nothing is lost, and the list of routes is true
//! (I-READERS). Method: people take random steps on one node, and after each everybody reads all that they can.

mod cast;
mod rules;
mod scene;
mod steps;
mod tester;

use env::{Env, Random};
use proto::shares::AccessRole::{Editor, Viewer};

use rules::{Judged, Violation};
use scene::{KEEPER, Who};
use steps::{Act, Faults, How, Step, draw};
use tester::Tester;

const GATE_STEP_COUNT: usize = 40;
/// Later steps cost more, since there is more to read.
const LONG_STEP_COUNT: usize = 100;

#[derive(Default)]
struct Run {
    steps: Vec<Step>,
    /// The refused steps' positions and errors.
    refusals: Vec<(usize, String)>,
    violation: Option<Violation>,
}

impl Run {
    /// Takes the steps of `script`, and then random ones up to `count`.
    fn of(seed: u64, script: &[Step], count: usize) -> Self {
        let mut run = Self::default();
        run.violation = env::task::run_simulated(seed, run.play(seed, script, count)).err();
        run
    }

    async fn play(&mut self, seed: u64, script: &[Step], count: usize) -> Judged {
        let (mut tester, random) = (Box::pin(Tester::new(seed)).await?, Random::seeded(!seed));
        let faults = match (seed % 2, variable("READERS_CLOCK_BACK")) {
            (0, _) => Faults::None,
            (_, None) => Faults::Some,
            (_, Some(_)) => Faults::All,
        };
        for at in 0..count.max(script.len()) {
            let drawn = || draw(&random, &tester.cast.scene, self.steps.last(), faults);
            let step = script.get(at).cloned().unwrap_or_else(drawn);
            self.steps.push(step);
            let refusal = Box::pin(tester.take(&self.steps[at])).await?;
            self.refusals.extend(refusal.map(|e| (at, e.to_string())));
        }
        Box::pin(tester.finish()).await
    }

    /// Drops the steps without which the same rule still breaks.
    fn shrunk(mut self, seed: u64) -> Self {
        let rule = |run: &Self| run.violation.as_ref().map(|violation| violation.0);
        for at in (0..self.steps.len()).rev() {
            let mut fewer = self.steps.clone();
            if at < fewer.len() {
                fewer.remove(at);
                let run = Self::of(seed, &fewer, 0);
                if rule(&run) == rule(&self) {
                    self = run;
                }
            }
        }
        self
    }

    /// Step `n` stores write `n`.
    fn history(&self) -> String {
        let line = |(at, Step(actor, act, path)): (usize, &Step)| {
            let refusal = self.refusals.iter().find(|(other, _)| *other == at);
            let refusal = refusal.map_or(String::new(), |(_, error)| format!(" ({error})"));
            format!("{:3} {actor} {act:?} {path}{refusal}\n", at + 1)
        };
        format!("{}{:?}", String::from_iter(self.steps.iter().enumerate().map(line)), self.violation)
    }
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

/// `READERS_SECONDS=60` runs fresh seeds for that long, `READERS_SEED=7` replays one, and `READERS_SHRINK=1` shortens
/// a history that breaks a rule.
#[test]
fn random_steps_give_nobody_more_than_was_meant() {
    let (env, seconds, replayed) = (Env::real(), variable("READERS_SECONDS"), variable("READERS_SEED"));
    let began = env.clock.wall();
    let (seeds, count) = match (replayed, seconds) {
        (Some(seed), _) => (seed..seed + 1, LONG_STEP_COUNT),
        (None, Some(_)) => (env.random.below(1 << 40)..u64::MAX, LONG_STEP_COUNT),
        (None, None) => (env::testing::seeds(0..2), GATE_STEP_COUNT),
    };
    let (mut taken, mut refused, mut broken) = (0, 0, Vec::new());
    for seed in
        seeds.take_while(|_| seconds.is_none_or(|seconds| env.clock.wall().since(began) < seconds * 1000))
    {
        let run = Run::of(seed, &[], count);
        (taken, refused) = (taken + run.steps.len(), refused + run.refusals.len());
        if let Some(violation) = &run.violation {
            println!("READERS_SEED={seed}, step {}: {violation:?}", run.steps.len());
            // Shrinking takes a run for each step.
            let run = if variable("READERS_SHRINK").is_some() { run.shrunk(seed) } else { run };
            println!("{}", run.history());
            broken.push(seed);
        }
    }
    println!("{taken} steps in {} ms, of which {refused} were refused", env.clock.wall().since(began));
    assert_eq!(broken, [0u64; 0], "these seeds break I-READERS");
}

/// Takes the steps, of which exactly the last `refused_count` must be refused.
#[track_caller]
fn check(steps: &[(Who, Act, &str)], refused_count: usize) {
    let script =
        Vec::from_iter(steps.iter().map(|(who, act, path)| Step(who, act.clone(), (*path).to_owned())));
    let run = Run::of(0, &script, 0);
    let refused = run.refusals.iter().map(|(at, _)| *at);
    assert!(
        run.violation.is_none() && refused.eq(steps.len() - refused_count..steps.len()),
        "{}",
        run.history()
    );
}

const SHARE_WITH_BOB: Act = Act::Share("bob", Viewer, How::Plain);

#[test]
fn a_route_on_a_folder_above_is_listed() {
    check(&[("ann", Act::Write, "/ann/a/b/c"), ("ann", SHARE_WITH_BOB, "/ann/a")], 0);
}

#[test]
fn unsharing_ends_the_routes_below() {
    let steps = [
        ("ann", Act::Write, "/ann/a/b/c"),
        ("ann", SHARE_WITH_BOB, "/ann/a"),
        ("ann", SHARE_WITH_BOB, "/ann/a/b"),
        ("ann", Act::Unshare(Some("bob")), "/ann/a"),
    ];
    check(&steps, 0);
}

#[test]
fn a_new_member_reads_no_earlier_version() {
    let steps = [
        ("ann", Act::Write, "/ann/a/b"),
        ("ann", Act::Write, "/ann/a/b"),
        ("ann", SHARE_WITH_BOB, "/ann/a"),
        ("ann", Act::Share("cy", Viewer, How::History), "/ann/a"),
    ];
    check(&steps, 0);
}

#[test]
fn the_trash_of_a_folder_is_closed_with_it() {
    let steps =
        [("ann", Act::Write, "/red/a/b"), ("ann", Act::Delete, "/red/a/b"), ("ann", Act::Close, "/red/a")];
    check(&steps, 0);
}

#[test]
fn a_restore_takes_no_file_out_of_its_closed_folder() {
    let steps = [
        ("ann", Act::Write, "/ann/a/b/c"),
        ("ann", Act::Close, "/ann/a/b"),
        ("ann", SHARE_WITH_BOB, "/ann/a"),
        ("ann", Act::Delete, "/ann/a/b"),
        ("ann", Act::Restore, "/ann/a/b/c"),
    ];
    check(&steps, 1);
}

#[test]
fn a_copy_opens_no_closed_folder() {
    let steps = [
        ("ann", Act::Write, "/ann/a/b/c"),
        ("ann", Act::Close, "/ann/a/b"),
        ("ann", SHARE_WITH_BOB, "/ann/a"),
        ("ann", Act::Duplicate("/ann/a/d".to_owned()), "/ann/a/b"),
    ];
    check(&steps, 0);
}

#[test]
fn a_rewind_takes_no_file_out_of_its_closed_folder() {
    let steps = [
        ("ann", Act::Write, "/ann/a/b/c"),
        ("ann", Act::Close, "/ann/a/b"),
        ("ann", SHARE_WITH_BOB, "/ann/a"),
        ("ann", Act::Write, "/ann/a/d"),
        ("ann", Act::Move("/ann/a/b/d".to_owned()), "/ann/a/d"),
        ("ann", Act::Rewind(1), "/ann/a"),
    ];
    check(&steps, 0);
}

#[test]
fn leaving_a_team_ends_the_grants_inside_it() {
    let steps = [
        ("ann", Act::Write, "/red/a/b"),
        ("ann", Act::Share("cy", Editor, How::Only), "/red/a"),
        (KEEPER, Act::Revoke("cy"), "/red"),
    ];
    check(&steps, 0);
}

#[test]
fn a_manager_who_lowers_his_own_role_still_closes() {
    check(&[("bob", Act::Write, "/blue/a"), ("bob", Act::Share("bob", Viewer, How::Only), "/blue")], 0);
}

#[test]
fn a_refused_copy_gives_no_file_away() {
    let steps = [
        ("ann", Act::Write, "/ann/a/d"),
        ("ann", Act::Write, "/ann/a/b/c"),
        ("ann", Act::Close, "/ann/a/b"),
        ("bob", Act::Write, "/bob/a/b"),
        ("bob", Act::Share("ann", Editor, How::Plain), "/bob/a"),
        ("ann", Act::Duplicate("/bob/a/c".to_owned()), "/ann/a"),
    ];
    check(&steps, 1);
}

#[test]
fn a_files_share_is_listed_after_it_has_left_a_deleted_folder() {
    let steps = [
        ("ann", Act::Write, "/ann/a/d/a"),
        ("ann", Act::Open, "/ann/a/d"),
        ("ann", SHARE_WITH_BOB, "/ann/a/d/a"),
        ("ann", Act::Delete, "/ann/a/d"),
        ("ann", Act::Restore, "/ann/a/d/a"),
    ];
    check(&steps, 0);
}

#[test]
fn a_session_from_while_a_file_was_deleted_ends_with_its_share() {
    let steps = [
        ("bob", Act::Write, "/blue/b/a/b"),
        ("bob", Act::Share("dee", Viewer, How::Plain), "/blue/b/a/b"),
        ("bob", Act::Share("cy", Editor, How::Only), "/blue/b"),
        ("bob", Act::Delete, "/blue/b/a/b"),
        ("bob", Act::Restore, "/blue/b/a/b"),
    ];
    check(&steps, 0);
}

#[test]
fn a_move_that_ends_a_link_ends_its_sessions() {
    let steps = [
        ("bob", Act::Write, "/blue/a"),
        ("bob", Act::Write, "/blue/b/d"),
        ("bob", Act::Write, "/blue/c/d"),
        ("bob", Act::Open, "/blue/c"),
        ("bob", Act::Link, "/blue/a"),
        ("bob", Act::Link, "/blue/c"),
        ("bob", Act::Close, "/blue/b"),
        ("bob", Act::Move("/blue/b/a".to_owned()), "/blue/a"),
        ("bob", Act::Move("/blue/b/c".to_owned()), "/blue/c"),
    ];
    check(&steps, 0);
}

#[test]
fn a_replica_sends_nothing_from_before_a_gap_in_its_access() {
    let steps = [
        ("cy", Act::GoOffline, "/red"),
        ("cy", Act::GoOnline("a"), "/red"),
        (KEEPER, Act::Revoke("cy"), "/red"),
        (KEEPER, Act::Share("cy", Editor, How::Plain), "/red"),
        ("cy", Act::GoOnline("b"), "/red"),
    ];
    check(&steps, 1);
}
