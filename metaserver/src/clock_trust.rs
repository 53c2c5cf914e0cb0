//! Decides whether the wall clock can be trusted for time-based deletion.
//!
//! Owns: how long to distrust the clock after a jump, including a suspected one before startup.
//! Knows nothing of: the data being deleted. Pure.

use std::time::Duration;

use types::Millis;
use types::limits::CLOCK_SKEW_WARNING_MS;

/// Simultaneous readings of the boot-time clock, which runs during suspend, and the cluster's wall clock.
pub type Clocks = (Duration, Millis);

/// The time since a stored date; `None` if it is further in the future than clocks differ. A wrong clock
/// wrote such a date, so nothing may wait for it.
pub fn age_ms(date: Millis, now: Millis) -> Option<u64> {
    (date.since(now) <= CLOCK_SKEW_WARNING_MS.unsigned_abs()).then(|| now.since(date))
}

/// Observations of the clock so far.
#[derive(Clone, Copy, Debug)]
pub struct ClockTrust {
    /// A jump larger than this is not an ordinary correction.
    day: Duration,
    last: Clocks,
    /// On the boot-time clock.
    distrusted_until: Duration,
}

impl ClockTrust {
    /// Called at startup. `last_used` is when the store was last in use. A gap of more than a day means either
    /// downtime or a wrong clock, and only waiting can tell which.
    pub fn new(now: Clocks, last_used: Option<Millis>, day: Duration) -> Self {
        let is_distrusted =
            last_used.is_some_and(|last_used| u128::from(now.1.since(last_used)) >= day.as_millis());
        let distrusted_until = if is_distrusted { now.0 + day } else { Duration::ZERO };
        Self { day, last: now, distrusted_until }
    }

    /// Samples the clocks, at least `period` after the previous sample. Returns false if the wall clock has
    /// jumped by that much since, and for a day after a jump of more than a day.
    pub fn sample(&mut self, now: Clocks, period: Duration) -> bool {
        let (before, wall_before) = std::mem::replace(&mut self.last, now);
        let passed = now.0.saturating_sub(before);
        let jump = Duration::from_millis(now.1.0.abs_diff(wall_before.plus(passed.as_millis() as u64).0));
        if jump >= self.day {
            self.distrusted_until = now.0 + self.day;
        }
        jump < period && now.0 >= self.distrusted_until
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const DAY: Duration = Duration::from_secs(24 * 3600);
    const START_MS: u64 = 1_000_000_000_000;

    /// Samples hourly for two days a clock with the given offset in hours, and returns the hours in which it
    /// is trusted. `off` is the preceding downtime in hours, by that clock.
    fn trusted_hours(off: Option<u64>, ahead: impl Fn(u32) -> i64) -> Vec<u32> {
        let at = |hour: u32| {
            let ms = START_MS + (HOUR * hour).as_millis() as u64;
            (HOUR * (hour + 5), Millis(ms.saturating_add_signed(ahead(hour) * 3_600_000)))
        };
        let first = at(0);
        let last_used = off.map(|hours| Millis(first.1.0 - hours * 3_600_000));
        let mut clock_trust = ClockTrust::new(first, last_used, DAY);
        (1..=48).filter(|hour| clock_trust.sample(at(*hour), HOUR)).collect()
    }

    #[test]
    fn a_clock_is_trusted_once_it_has_been_stable_for_long_enough() {
        let all: Vec<u32> = (1..=48).collect();
        let all_except = |gone: std::ops::Range<u32>| -> Vec<u32> {
            (1..=48).filter(|hour| !gone.contains(hour)).collect()
        };
        assert_eq!(trusted_hours(None, |_| 0), all, "a new node");
        assert_eq!(trusted_hours(Some(20), |_| 0), all, "the node was off overnight");
        // Long downtime, or wrong from the start.
        assert_eq!(trusted_hours(Some(24 * 30), |_| 0), all_except(1..24));
        // A small and a large jump while running.
        assert_eq!(trusted_hours(Some(0), |hour| if hour < 7 { 0 } else { 3 }), all_except(7..8));
        assert_eq!(trusted_hours(Some(0), |hour| if hour < 7 { 0 } else { 400 * 24 }), all_except(7..31));
        // Wrong for three hours from the start, then right.
        let wrong_at_first = |hour| if hour < 3 { 30 * 24 } else { 0 };
        assert_eq!(trusted_hours(Some(30 * 24), wrong_at_first), all_except(1..27));
    }
}
