//! The one policy for repeating a request (decision 0074).
//!
//! Owns: how long to pause, how many requests an overloaded cluster gets, and when to give up.
//! Knows nothing of: which errors are worth another attempt, or where that goes.

use std::sync::Mutex;

use env::Random;
use env::time::{Duration, Instant, now, timeout};
use tokio::sync::{Semaphore, SemaphorePermit};
use types::{Advice, Error, ErrorKind, Result};

use crate::limits::{
    BUSY_PAUSE_DOUBLING_COUNT, CLIENT_BACKOFF_MS, ELECTION_RETRY_COUNT, OVERLOAD_CALL_COUNT_MAX,
    OVERLOAD_TIME, RETRY_BUDGET_MAX, RETRY_BUDGET_PER_SUCCESS, RETRY_PAUSE_SLOW,
};

/// Retries are quick while an election may be under way, and after that while they have a budget. Successes refill it,
/// and so does time, by one retry for each slow pause.
#[derive(Debug)]
pub(crate) struct RetryPolicy {
    /// `None` for a node's own work, which clients must not be able to slow down.
    budget: Option<Mutex<Budget>>,
    /// When a request last found both the cluster busy and the budget spent.
    overloaded: Mutex<Option<Instant>>,
    /// Limits the requests that are sent at once for a while after that.
    calls: Semaphore,
}

#[derive(Debug)]
struct Budget {
    left: f64,
    filled: Instant,
}

impl Budget {
    fn draw(&mut self, now: Instant) -> bool {
        let earned = now.saturating_duration_since(self.filled).div_duration_f64(RETRY_PAUSE_SLOW);
        (self.left, self.filled) = ((self.left + earned).min(RETRY_BUDGET_MAX), now);
        let has_budget = self.left >= 1.0;
        self.left = (self.left - 1.0).max(0.0);
        has_budget
    }
}

impl RetryPolicy {
    pub(crate) fn of_node() -> Self {
        Self { budget: None, overloaded: Mutex::default(), calls: Semaphore::new(OVERLOAD_CALL_COUNT_MAX) }
    }

    pub(crate) fn of_client() -> Self {
        Self { budget: Some(Mutex::new(Budget { left: RETRY_BUDGET_MAX, filled: now() })), ..Self::of_node() }
    }

    /// Waits until an attempt may be sent. `Busy` if that takes half of its time: a refusal here costs the node nothing.
    pub(crate) async fn admit(&self, deadline: Instant) -> Result<Option<SemaphorePermit<'_>>> {
        if !self.overloaded.lock().expect("lock poisoned").is_some_and(|at| at.elapsed() < OVERLOAD_TIME) {
            return Ok(None);
        }
        let turn = Box::pin(timeout(deadline.saturating_duration_since(now()) / 2, self.calls.acquire()));
        turn.await.map(|turn| turn.ok()).map_err(|_| {
            Error::busy(
                "earlier requests are still waiting; try again shortly",
                RETRY_PAUSE_SLOW.as_millis() as u32,
            )
        })
    }

    pub(crate) fn note_success(&self) {
        if let Some(budget) = &self.budget {
            let left = &mut budget.lock().expect("lock poisoned").left;
            *left = (*left + RETRY_BUDGET_PER_SUCCESS).min(RETRY_BUDGET_MAX);
        }
    }

    /// The pause after a request's failure number `attempt`, counted from 0. `None` if it would outlast the deadline.
    pub(crate) fn pause(
        &self,
        error: &Error,
        attempt: usize,
        deadline: Instant,
        random: &Random,
    ) -> Option<Duration> {
        let told = delay_of(error);
        let quick = Duration::from_millis(CLIENT_BACKOFF_MS[attempt.min(CLIENT_BACKOFF_MS.len() - 1)]);
        let (least, left) = (quick.max(told.unwrap_or_default()), deadline.saturating_duration_since(now()));
        let is_free = told.is_none() && attempt < ELECTION_RETRY_COUNT;
        let draw = |budget: &Mutex<Budget>| budget.lock().expect("lock poisoned").draw(now());
        let pause = match is_free || self.budget.as_ref().is_none_or(draw) {
            true if told.is_none() => least,
            true => with_jitter(least, random),
            false if told.is_none() => with_jitter(least.max(RETRY_PAUSE_SLOW), random),
            false => {
                *self.overloaded.lock().expect("lock poisoned") = Some(now());
                let grown = RETRY_PAUSE_SLOW * (1 << attempt.min(BUSY_PAUSE_DOUBLING_COUNT));
                with_jitter(least.max(grown), random)
            }
        };
        (least < left).then(|| pause.min(least.max(left / 2)))
    }
}

/// How long a busy node has asked its caller to stay away. A full log is no such case: another voter takes over.
pub(crate) fn delay_of(error: &Error) -> Option<Duration> {
    match error.advice() {
        Advice::Retry(ms) if error.kind() == ErrorKind::Busy && !error.is_log_full() => {
            Some(Duration::from_millis(ms))
        }
        _ => None,
    }
}

/// Up to half as long again, so that those who failed together do not return together.
fn with_jitter(pause: Duration, random: &Random) -> Duration {
    pause + Duration::from_millis(random.below(pause.as_millis() as u64 / 2 + 1))
}

#[cfg(test)]
mod tests {
    //! All times are those of a paused clock.

    use super::*;

    /// The pauses of a request that fails for a minute, in milliseconds.
    async fn pauses(policy: &RetryPolicy, error: &Error) -> Vec<u128> {
        let (deadline, random, mut found) = (now() + Duration::from_secs(60), Random::seeded(1), Vec::new());
        while let Some(pause) = policy.pause(error, found.len(), deadline, &random) {
            env::time::sleep(pause).await;
            found.push(pause.as_millis());
        }
        found
    }

    #[tokio::test(start_paused = true)]
    async fn an_election_gets_quick_retries_and_an_outage_few() {
        let (policy, error) = (RetryPolicy::of_client(), Error::stale_epoch("not the leader"));
        for _ in 0..2 {
            let found = pauses(&policy, &error).await;
            assert_eq!(found[..6], [10, 30, 60, 100, 150, 150]);
            assert!(found.len() < 130, "{found:?}");
        }
        assert!(pauses(&RetryPolicy::of_node(), &error).await.len() > 390);
    }

    #[tokio::test(start_paused = true)]
    async fn a_busy_node_is_left_alone_for_as_long_as_it_asks() {
        let found = pauses(&RetryPolicy::of_client(), &Error::busy("overloaded", 700)).await;
        assert!(found.iter().all(|pause| *pause >= 700) && found.iter().any(|pause| *pause != found[0]));
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_budget_each_refusal_doubles_the_pause() {
        let (policy, error) = (RetryPolicy::of_client(), Error::busy("overloaded", 700));
        let pause =
            |attempt| policy.pause(&error, attempt, now() + Duration::from_secs(60), &Random::seeded(1));
        (0..RETRY_BUDGET_MAX as usize).for_each(|_| assert!(pause(9).unwrap().as_millis() <= 1050));
        for (attempt, least) in [(0, 1000), (1, 2000), (2, 4000), (9, 4000)] {
            assert!((least..=least * 3 / 2).contains(&pause(attempt).unwrap().as_millis()));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn successes_refill_the_budget() {
        let (policy, error) = (RetryPolicy::of_client(), Error::busy("full", 20));
        let is_quick = || {
            policy.pause(&error, 0, now() + Duration::from_secs(60), &Random::seeded(1))
                < Some(RETRY_PAUSE_SLOW)
        };
        assert_eq!((0..100).filter(|_| is_quick()).count(), RETRY_BUDGET_MAX as usize);
        (0..25).for_each(|_| policy.note_success());
        assert_eq!([is_quick(), is_quick(), is_quick()], [true, true, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn an_overloaded_cluster_gets_few_requests_at_once() {
        let (policy, error) = (RetryPolicy::of_client(), Error::busy("overloaded", 700));
        let deadline = || now() + Duration::from_secs(4);
        let admitted = async || {
            let turns = futures::future::join_all((0..100).map(|_| policy.admit(deadline()))).await;
            assert!(turns.iter().filter_map(|turn| turn.as_ref().err()).all(|e| delay_of(e).is_some()));
            turns.iter().flatten().count()
        };
        for (refusal_count, want) in [(20, 100), (1, OVERLOAD_CALL_COUNT_MAX)] {
            for _ in 0..refusal_count {
                policy.pause(&error, 0, deadline(), &Random::seeded(1));
            }
            assert_eq!(admitted().await, want);
        }
        env::time::sleep(OVERLOAD_TIME).await;
        assert_eq!(admitted().await, 100);
    }
}
