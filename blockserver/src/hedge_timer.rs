//! Decides when a coordinator hedges a shard read or write to another disk. Pure.

use std::collections::VecDeque;

use env::time::Duration;

use crate::limits::SHARD_HEDGE_PER_HUNDRED;

/// Number of latency samples kept.
const COUNT: usize = 64;
/// A write is slow at this multiple of the median latency.
const TIMES_MEDIAN: u32 = 4;

/// Recent latencies and the hedging budget.
#[derive(Debug, Default)]
pub(crate) struct HedgeTimer {
    recent: VecDeque<Duration>,
    /// The same, shortest first.
    sorted: Vec<Duration>,
    /// The hedging budget, in hundredths of a request.
    credit: u32,
}

impl HedgeTimer {
    /// Records a latency sample.
    pub(crate) fn record(&mut self, took: Duration) {
        if self.recent.len() == COUNT
            && let Some(oldest) = self.recent.pop_front()
        {
            self.sorted.remove(self.sorted.partition_point(|other| *other < oldest));
        }
        self.sorted.insert(self.sorted.partition_point(|other| *other < took), took);
        self.recent.push_back(took);
        self.credit = (self.credit + SHARD_HEDGE_PER_HUNDRED).min(100 * SHARD_HEDGE_PER_HUNDRED);
    }

    /// The hedge delay, clamped to these bounds.
    pub(crate) fn limit(&self, min: Duration, max: Duration) -> Duration {
        let median = self.sorted.get(self.sorted.len() / 2).copied().unwrap_or(max);
        (median * TIMES_MEDIAN).clamp(min, max)
    }

    /// Takes one hedge from the budget, if available. Hedging too often would slow everything down.
    pub(crate) fn spend(&mut self) -> bool {
        let is_enough = self.credit >= 100;
        self.credit -= if is_enough { 100 } else { 0 };
        is_enough
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the delay after writes with these latencies in milliseconds.
    #[track_caller]
    fn check(took: &[u64], want: u64) {
        const MIN: Duration = Duration::from_millis(50);
        const MAX: Duration = Duration::from_millis(1000);
        let mut hedge_timer = HedgeTimer::default();
        took.iter().for_each(|ms| hedge_timer.record(Duration::from_millis(*ms)));
        assert_eq!(hedge_timer.limit(MIN, MAX), Duration::from_millis(want));
    }

    #[test]
    fn a_read_is_slow_if_it_takes_far_longer_than_most() {
        check(&[], 1000);
        check(&[1], 50);
        check(&[20], 80);
        check(&[20, 20, 900], 80);
        check(&[20, 900, 900], 1000);
        check(&[&[900; COUNT][..], &[20; COUNT]].concat(), 80);
    }

    #[test]
    fn one_request_in_a_hundred_may_be_hedged() {
        let mut hedge_timer = HedgeTimer::default();
        assert!(!hedge_timer.spend(), "the budget starts empty");
        let second = (0..1000).filter(|_| {
            hedge_timer.record(Duration::from_millis(1));
            hedge_timer.spend()
        });
        assert_eq!(second.count(), 10);
        (0..10_000).for_each(|_| hedge_timer.record(Duration::from_millis(1)));
        assert!(hedge_timer.spend());
        assert!(!hedge_timer.spend(), "unused budget does not accumulate");
    }
}
