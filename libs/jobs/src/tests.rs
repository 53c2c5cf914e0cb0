//! Goal: a job's time stays flat as partitions and nodes grow together, and a failure costs only its own task. Method:
//! stand-in tasks on a paused clock.

use std::cell::{Cell, RefCell};

use env::time::{Duration, now, sleep};
use proto::upkeep::JobKind;
use types::{Error, NodeId, Result};

use super::*;

const MINUTE: Duration = Duration::from_secs(60);

/// Tasks of five steps, four on each node.
fn tasks(count: u64) -> Vec<(NodeId, (u64, u32))> {
    (0..count).map(|number| (NodeId(number / 4), (number, 0))).collect()
}

async fn step((number, done): (u64, u32)) -> Result<Advance<(u64, u32), u64>> {
    sleep(MINUTE).await;
    Ok(if done == 4 { Advance::Done(number) } else { Advance::Next((number, done + 1)) })
}

#[tokio::test(start_paused = true)]
async fn more_partitions_on_more_nodes_take_no_longer() {
    for count in [4, 40, 400] {
        let (job, began) = (JobBoard::default().begin(JobKind::Backup), now());
        assert_eq!(job.run("copying", tasks(count), step).await, Ok(Vec::from_iter(0..count)));
        assert_eq!(began.elapsed(), 10 * MINUTE, "two tasks at a time on each node");
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_step_is_repeated_alone() {
    let (board, steps, failure_count) = (JobBoard::default(), RefCell::new(Vec::new()), Cell::new(3));
    let flaky = |state| {
        steps.borrow_mut().push(state);
        let fails = state == (5, 3) && failure_count.get() > 0;
        if state == (5, 3) {
            assert_eq!(board.list()[0].problem.is_some(), failure_count.replace(failure_count.get() - 1) < 3);
        }
        async move { if fails { Err(Error::unavailable("no leader")) } else { step(state).await } }
    };
    assert!(board.begin(JobKind::Backup).run("copying", tasks(8), flaky).await.is_ok());
    assert_eq!(steps.borrow().len(), 8 * 5 + 3);
    assert_eq!(board.list(), []);
}

#[tokio::test(start_paused = true)]
async fn a_job_waits_for_a_task_as_long_as_it_is_worth() {
    let (down, lost) = (Error::unavailable("down"), Error::conflict("lost"));
    for (age, error, minutes) in [(0, &down, 0), (5, &down, 3), (600, &down, 10), (600, &lost, 0)] {
        let job = JobBoard::default().begin(JobKind::Backup);
        sleep(age * MINUTE).await;
        let began = now();
        let fail = |_| async { Err::<Advance<_, ()>, _>(error.clone()) };
        assert_eq!(job.run("copying", tasks(1), fail).await.as_ref(), Err(error));
        assert_eq!(began.elapsed().as_secs() / 60, minutes, "{age} {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_time_left_follows_from_the_last_run_or_else_from_the_tasks() {
    let board = JobBoard::default();
    for want in [[None, Some(6)], [Some(8), Some(4)]] {
        let job = board.begin(JobKind::Backup);
        let look = async |minutes: u32| {
            sleep(minutes * MINUTE).await;
            board.list()[0].left_ms.map(|ms| ms / 60_000)
        };
        let (_, early, late) = tokio::join!(job.run("copying", tasks(4), step), look(2), look(6));
        assert_eq!([early, late], want);
    }
}

#[tokio::test(start_paused = true)]
async fn a_scan_keeps_to_its_share() {
    let began = now();
    sleep(MINUTE).await;
    rest(began).await;
    assert_eq!(began.elapsed(), SCAN_SHARE_DIVISOR * MINUTE);
}
