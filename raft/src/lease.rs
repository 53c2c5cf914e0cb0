//! Leader leases: a leader may serve reads locally if a majority has responded recently by every clock.
//!
//! The lease uses the monotonic clock, which stops during suspend while peers may elect a new leader. It is
//! therefore valid only while the boot-time clock has not gained on the monotonic clock.

use std::sync::Mutex;
use std::time::Duration;

use env::Clock;
use env::mutant::Mutant;
use env::time::{Instant, now};

use crate::limits::{CLOCK_JUMP_MS_MAX, WAN_LEASE_MAX};
use crate::span::GroupSpan;

/// The group leader's lease.
#[derive(Debug)]
pub struct Lease {
    /// The duration at a single site.
    base: Duration,
    span: GroupSpan,
    clock: Clock,
    start: Instant,
    suspends: Mutex<Suspends>,
}

/// Tracks machine suspensions. All times are relative to process start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Suspends {
    /// How far the boot-time clock is ahead of the monotonic one.
    ahead: Duration,
    /// When the last suspension was noticed, on the monotonic clock.
    noticed: Option<Duration>,
    /// Number of suspensions detected.
    count: u64,
}

impl Suspends {
    /// Samples both clocks.
    fn sample(&mut self, boot: Duration, now: Duration) {
        let ahead = boot.saturating_sub(now);
        if ahead > self.ahead + Duration::from_millis(CLOCK_JUMP_MS_MAX) {
            *self = Self { ahead, noticed: Some(now), count: self.count + 1 };
        }
    }

    /// Whether the majority that acknowledged a message sent at `acked` still cannot have another leader.
    fn is_valid(&self, lease: Duration, acked: Duration, now: Duration) -> bool {
        // A message sent before the suspension was detected may predate it.
        now < acked + lease && self.noticed.is_none_or(|noticed| acked > noticed)
    }
}

impl Lease {
    pub(crate) fn new(base: Duration, span: GroupSpan, clock: Clock) -> Self {
        let (ahead, start) = (clock.boot(), now());
        let suspends = Suspends { ahead, ..Suspends::default() };
        Self { base, span, clock, start, suspends: Mutex::new(suspends) }
    }

    /// A majority that responded this recently cannot have elected another leader. A heartbeat is two round
    /// trips old when the next one is answered.
    pub fn duration(&self) -> Duration {
        let most = if Mutant::LeaseOverPromise.is_planted() { Duration::MAX } else { WAN_LEASE_MAX };
        self.span.round_trip().map_or(self.base, |round_trip| most.min(self.base + round_trip * 2))
    }

    /// Whether the majority that acknowledged a message sent at `acked` still cannot have another leader.
    pub fn is_valid(&self, acked: Option<Instant>) -> bool {
        // Order matters: a suspension between the two reads falls after the first one.
        let boot = self.clock.boot();
        let now = now().saturating_duration_since(self.start);
        let mut suspends = self.suspends.lock().expect("lock poisoned");
        if !Mutant::LeaseOverSuspend.is_planted() {
            suspends.sample(boot, now);
        }
        acked.is_some_and(|acked| {
            suspends.is_valid(self.duration(), acked.saturating_duration_since(self.start), now)
        })
    }

    /// How many suspensions were noticed.
    pub fn suspend_count(&self) -> u64 {
        self.suspends.lock().expect("lock poisoned").count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    /// Feeds (boot, monotonic) samples, then checks a 100 ms lease that starts at `acked`.
    #[track_caller]
    fn check(samples: &[(u64, u64)], acked: u64, want: bool) {
        let mut suspends = Suspends { ahead: ms(1000), ..Suspends::default() };
        samples.iter().for_each(|(boot, now)| suspends.sample(ms(*boot), ms(*now)));
        let now = samples.last().expect("there is at least one sample").1;
        assert_eq!(suspends.is_valid(ms(100), ms(acked), ms(now)), want, "{samples:?} {acked}");
    }

    #[test]
    fn a_lease_expires() {
        check(&[(1500, 500)], 500, true);
        check(&[(1500, 500)], 401, true);
        check(&[(1500, 500)], 400, false);
        check(&[(1500, 500)], 0, false);
    }

    #[test]
    fn a_lease_ends_with_a_suspension() {
        check(&[(1500, 500), (7510, 510)], 500, false);
        // Messages sent after detection count again, even if detection was late.
        check(&[(7510, 510)], 510, false);
        check(&[(7510, 510), (7530, 530)], 520, true);
        check(&[(7510, 510), (7530, 530), (7540, 540)], 530, true);
        check(&[(7510, 510), (9510, 520)], 515, false);
    }

    #[test]
    fn clocks_that_are_read_one_after_the_other_differ_a_little() {
        let little = CLOCK_JUMP_MS_MAX;
        check(&[(1500 + little, 500)], 500, true);
        check(&[(1501 + little, 500)], 500, false);
        // Small jumps accumulate and are eventually detected.
        check(&[(1500 + little, 500), (1511 + little, 510)], 505, false);
        check(&[(1400, 500)], 500, true);
    }
}
