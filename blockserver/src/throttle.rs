//! Throttles repair. Its byte budget shrinks while user latency is above normal.

use std::sync::{Mutex, MutexGuard};

use env::time::{Duration, Instant};

use crate::limits::{REPAIR_IDLE_TIME, REPAIR_RATE_MAX, REPAIR_RATE_MIN, REPAIR_RATE_STEP, REPAIR_YIELD_MAX};

/// Window of the short-term latency average, in requests.
const SHORT_WINDOW: f64 = 16.0;
/// Window of the baseline latency average.
const BASELINE_WINDOW: f64 = 1024.0;
/// Latency above this multiple of the baseline slows repair.
const SLOWDOWN_RATIO: f64 = 1.5;

/// Tracks user requests and the remaining repair budget.
#[derive(Debug, Default)]
pub(crate) struct RepairThrottle(Mutex<Budget>);

/// Guard for an in-flight user request.
pub(crate) struct RequestGuard<'a> {
    throttle: &'a RepairThrottle,
    started: Instant,
}

impl RepairThrottle {
    /// Records the start of a user request.
    pub(crate) fn begin_request(&self) -> RequestGuard<'_> {
        let started = env::time::now();
        self.budget().begin();
        RequestGuard { throttle: self, started }
    }

    /// Waits for the budget to move these bytes. The wait is capped, so that repair never starves (I-HEAL).
    pub(crate) async fn wait_for_budget(&self, bytes: u64) -> Duration {
        let wait = self.budget().spend(env::time::now(), bytes);
        if !wait.is_zero() {
            env::time::sleep(wait).await;
        }
        wait
    }

    fn budget(&self) -> MutexGuard<'_, Budget> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Drop for RequestGuard<'_> {
    fn drop(&mut self) {
        let now = env::time::now();
        self.throttle.budget().end(now, now.saturating_duration_since(self.started));
    }
}

/// The repair rate allowed under user load. Pure.
#[derive(Debug)]
struct Budget {
    in_flight: usize,
    /// Time of the last user request.
    last: Option<Instant>,
    /// Short-term and baseline latency, in seconds.
    recent: f64,
    baseline: f64,
    /// Bytes per second.
    rate: u64,
    /// When the bytes spent so far are paid off.
    paid_until: Option<Instant>,
}

impl Default for Budget {
    fn default() -> Self {
        let (in_flight, last, paid_until) = (0, None, None);
        Self { in_flight, last, recent: 0.0, baseline: 0.0, rate: REPAIR_RATE_MAX, paid_until }
    }
}

impl Budget {
    fn begin(&mut self) {
        self.in_flight += 1;
    }

    fn end(&mut self, now: Instant, took: Duration) {
        self.in_flight = self.in_flight.checked_sub(1).expect("the request was counted when it started");
        self.last = Some(now);
        let took = took.as_secs_f64();
        if self.baseline == 0.0 {
            (self.recent, self.baseline) = (took, took);
        }
        self.recent += (took - self.recent) / SHORT_WINDOW;
        self.baseline += (took - self.baseline) / BASELINE_WINDOW;
        self.rate = match self.recent > SLOWDOWN_RATIO * self.baseline {
            true => (self.rate - self.rate / 8).max(REPAIR_RATE_MIN),
            false => (self.rate + REPAIR_RATE_STEP).min(REPAIR_RATE_MAX),
        };
    }

    /// Spends bytes and returns the delay to observe first; zero without user load.
    fn spend(&mut self, now: Instant, bytes: u64) -> Duration {
        let is_idle = self.last.is_none_or(|last| now.saturating_duration_since(last) > REPAIR_IDLE_TIME);
        if self.in_flight == 0 && is_idle {
            self.paid_until = None;
            return Duration::ZERO;
        }
        let from = self.paid_until.map_or(now, |paid_until| paid_until.max(now));
        let paid_until = from + Duration::from_secs_f64(bytes as f64 / self.rate as f64);
        let wait = from.saturating_duration_since(now).min(REPAIR_YIELD_MAX);
        self.paid_until = Some(paid_until.min(now + REPAIR_YIELD_MAX));
        wait
    }
}

#[cfg(test)]
mod tests {
    use types::limits::MIB;

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// The budget after the given request counts and latencies in milliseconds.
    fn after(served: &[(u32, u64)]) -> (Budget, Instant) {
        let (mut budget, now) = (Budget::default(), env::time::now());
        for (count, ms) in served {
            for _ in 0..*count {
                budget.begin();
                budget.end(now, Duration::from_millis(*ms));
            }
        }
        (budget, now)
    }

    #[test]
    fn the_rate_follows_user_latency() {
        assert_eq!(after(&[(2000, 10)]).0.rate, REPAIR_RATE_MAX, "latency is normal");
        assert_eq!(after(&[(2000, 10), (200, 40)]).0.rate, REPAIR_RATE_MIN, "latency is elevated");
        let (budget, _) = after(&[(2000, 10), (200, 40), (64, 10)]);
        assert!((REPAIR_RATE_MIN + 1..REPAIR_RATE_MAX).contains(&budget.rate), "the rate recovers gradually");
        assert_eq!(
            after(&[(2000, 10), (20_000, 40)]).0.rate,
            REPAIR_RATE_MAX,
            "that latency is now the baseline"
        );
    }

    #[test]
    fn there_is_no_limit_without_users() {
        let (mut budget, now) = after(&[(2000, 10), (200, 40)]);
        let later = now + REPAIR_IDLE_TIME + MS;
        assert_eq!((0..100).map(|_| budget.spend(later, MIB as u64)).max(), Some(Duration::ZERO));
        budget.begin();
        budget.spend(later, REPAIR_RATE_MIN / 4);
        assert_eq!(budget.spend(later, 1), 250 * MS, "the first bytes are paid for");
    }

    #[test]
    fn every_wait_is_bounded() {
        let (mut budget, now) = after(&[(2000, 10), (200, 40)]);
        assert_eq!((0..100).map(|_| budget.spend(now, u64::from(u32::MAX))).max(), Some(REPAIR_YIELD_MAX));
    }
}
