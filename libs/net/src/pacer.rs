//! Lets a crowd in as fast as the node can serve it (decision 0069).
//!
//! Owns: the line, and a rate that follows the node's lag: how long a task that is due waits for a thread.
//! Knows nothing of: what is a crowd, or what a turn allows.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use env::time::{self, Duration, Instant};
use tokio::sync::Mutex;

use crate::limits::{
    PACER_BURST_COUNT, PACER_CALM_DOUBLING_TIME, PACER_CALM_TIME, PACER_DOUBLING_TIME, PACER_HALVING_TIME,
    PACER_LAG_MAX, PACER_RATE_MIN, PACER_RATE_START, PACER_TICK,
};

/// Hands out turns in the order in which they are asked for.
#[derive(Debug)]
pub struct Pacer {
    /// The lock is fair, and so is the line.
    bucket: Mutex<TokenBucket>,
    /// Everyone in the line holds a clone.
    line: Arc<()>,
    /// The bucket's rate, for those who must not wait for its lock.
    rate: AtomicU32,
}

impl Default for Pacer {
    fn default() -> Self {
        let bucket = TokenBucket::new(time::now());
        Self { rate: AtomicU32::new(bucket.rate as u32), bucket: Mutex::new(bucket), line: Arc::default() }
    }
}

impl Pacer {
    /// Waits for a turn that counts as `weight` of them. Dropping the future leaves the line.
    pub async fn turn(&self, weight: u32) {
        let _place = self.line.clone();
        let mut bucket = self.bucket.lock().await;
        while !bucket.take(time::now(), weight.into()) {
            let due = time::now() + PACER_TICK;
            time::sleep(PACER_TICK).await;
            let now = time::now();
            bucket.adapt(now, now.saturating_duration_since(due));
        }
        self.rate.store(bucket.rate as u32, Relaxed);
    }

    /// The time from one turn to the next, as of the last.
    pub fn gap(&self) -> Duration {
        Duration::from_secs_f64(f64::from(self.rate.load(Relaxed)).recip())
    }

    /// Number of those who wait.
    pub fn line_length(&self) -> usize {
        Arc::strong_count(&self.line) - 1
    }
}

/// A token bucket with an adaptive rate. Pure.
#[derive(Debug)]
struct TokenBucket {
    /// Per second.
    rate: f64,
    /// Negative after a heavy turn.
    tokens: f64,
    filled: Instant,
    /// From when the node counts as calm, unless it lags again.
    calm_from: Instant,
}

impl TokenBucket {
    fn new(now: Instant) -> Self {
        Self { rate: PACER_RATE_START, tokens: PACER_BURST_COUNT, filled: now, calm_from: now }
    }

    fn take(&mut self, now: Instant, weight: f64) -> bool {
        let elapsed = now.saturating_duration_since(std::mem::replace(&mut self.filled, now));
        let tokens = self.tokens + self.rate * elapsed.as_secs_f64();
        // A rate that goes unused says nothing about the next crowd, whose work may be heavier.
        let unused_seconds = (tokens - self.capacity()).max(0.0) / self.rate;
        let kept = (-unused_seconds / PACER_DOUBLING_TIME.as_secs_f64()).exp2();
        self.rate = PACER_RATE_START + (self.rate - PACER_RATE_START) * kept;
        self.tokens = tokens.min(self.capacity());
        let has_token = self.tokens >= 1.0;
        self.tokens -= if has_token { weight } else { 0.0 };
        has_token
    }

    fn capacity(&self) -> f64 {
        PACER_BURST_COUNT.max(2.0 * self.rate * PACER_TICK.as_secs_f64())
    }

    /// Takes the lag with which a tick has ended.
    fn adapt(&mut self, now: Instant, lag: Duration) {
        let doublings = if lag > PACER_LAG_MAX {
            self.calm_from = now + PACER_CALM_TIME;
            -(PACER_TICK + lag).div_duration_f64(PACER_HALVING_TIME)
        } else if now >= self.calm_from {
            PACER_TICK.div_duration_f64(PACER_CALM_DOUBLING_TIME)
        } else {
            PACER_TICK.div_duration_f64(PACER_DOUBLING_TIME)
        };
        self.rate = (self.rate * doublings.exp2()).max(PACER_RATE_MIN);
        tracing::trace!(rate = self.rate, ?lag, "paced a crowd");
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use futures::future::join_all;

    use super::*;

    /// Lets a crowd into a node that serves `capacity` turns a second, whose work arrives 200 ms after each turn. Returns
    /// the seconds that this takes, and the longest backlog in seconds.
    fn admit(bucket: &mut TokenBucket, start: Instant, count: u32, capacity: f64) -> (f64, f64) {
        let (mut now, mut busy_until, mut left, mut worst) = (start, start, count, Duration::ZERO);
        let mut arriving = VecDeque::new();
        while left > 0 || !arriving.is_empty() {
            while left > 0 && bucket.take(now, 1.0) {
                left -= 1;
                arriving.push_back(now + Duration::from_millis(200));
            }
            now += PACER_TICK;
            while arriving.front().is_some_and(|at| *at <= now) {
                busy_until =
                    busy_until.max(arriving.pop_front().unwrap()) + Duration::from_secs_f64(1.0 / capacity);
            }
            let lag = busy_until.saturating_duration_since(now);
            bucket.adapt(now + lag, lag);
            (now, worst) = (now + lag, worst.max(lag));
        }
        ((now - start).as_secs_f64(), worst.as_secs_f64())
    }

    #[test]
    fn the_rate_finds_what_the_node_can_serve() {
        for capacity in [100.0, 1000.0, 10_000.0] {
            let start = time::now();
            let (seconds, backlog) =
                admit(&mut TokenBucket::new(start), start, 60 * capacity as u32, capacity);
            assert!(seconds < 150.0 && backlog < 1.0, "{capacity}: {seconds} s, backlog {backlog} s");
        }
    }

    #[test]
    fn a_node_with_time_to_spare_soon_has_let_everybody_in() {
        for first_lag in [Duration::ZERO, 3 * PACER_LAG_MAX] {
            let start = time::now();
            let mut bucket = TokenBucket::new(start);
            bucket.adapt(start, first_lag);
            let (seconds, _) = admit(&mut bucket, start, 3000, 1e6);
            assert!(seconds < 3.0, "{first_lag:?}: {seconds} s");
        }
    }

    #[test]
    fn a_light_crowd_leaves_no_rate_to_a_heavy_one() {
        let start = time::now();
        let mut bucket = TokenBucket::new(start);
        admit(&mut bucket, start, 50_000, 10_000.0);
        let (_, backlog) = admit(&mut bucket, start + Duration::from_secs(40), 3000, 50.0);
        assert!(backlog < 1.0, "{backlog} s");
    }

    #[test]
    fn an_overloaded_node_still_gives_turns() {
        let start = time::now();
        let mut bucket = TokenBucket::new(start);
        assert!(bucket.take(start, PACER_BURST_COUNT));
        bucket.adapt(start, Duration::from_secs(3600));
        let later = start + Duration::from_secs(1);
        assert_eq!((0..100).filter(|_| bucket.take(later, 1.0)).count(), PACER_RATE_MIN as usize);
    }

    #[tokio::test(start_paused = true)]
    async fn turns_come_in_order_and_one_who_leaves_holds_up_nobody() {
        let pacer = &Pacer::default();
        let wait = |number| async move {
            let patience = Duration::from_millis(if number == 3 { 1 } else { 60_000 });
            time::timeout(patience, pacer.turn(16)).await.ok().map(|()| (time::now(), pacer.line_length()))
        };
        let served = Vec::from_iter(join_all((0..6).map(wait)).await.into_iter().flatten());
        assert_eq!(Vec::from_iter(served.iter().map(|(_, behind)| *behind)), [0, 0, 2, 1, 0]);
        assert!(served[1..].is_sorted_by(|one, next| one.0 < next.0));
    }
}
