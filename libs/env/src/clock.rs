//! The wall clock, and the boot-time clock, which runs during suspend.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use types::Millis;

/// Provides the wall-clock time, which is never used to measure durations or to order events, and the
/// boot-time clock. Clones share state.
#[derive(Clone, Debug)]
pub struct Clock {
    source: ClockSource,
    /// Offset of the cluster's reference clock from this one, in milliseconds.
    ahead: Arc<AtomicI64>,
}

#[derive(Clone, Debug)]
enum ClockSource {
    Real,
    /// Follows tokio's pausable clock from a fixed start, plus an injected skew in milliseconds.
    Simulated(tokio::time::Instant, Arc<AtomicI64>),
}

/// Where simulated time begins: 2026-01-01 UTC.
const SIMULATED_START: Millis = Millis(1_767_225_600_000);

impl Clock {
    pub(crate) fn real() -> Self {
        Self { source: ClockSource::Real, ahead: Arc::default() }
    }

    pub(crate) fn simulated() -> Self {
        let source = ClockSource::Simulated(tokio::time::Instant::now(), Arc::default());
        Self { source, ahead: Arc::default() }
    }

    /// The time now.
    pub fn wall(&self) -> Millis {
        match &self.source {
            ClockSource::Real => {
                let since =
                    SystemTime::now().duration_since(UNIX_EPOCH).expect("the clock is set after 1970");
                Millis(since.as_millis() as u64)
            }
            ClockSource::Simulated(start, skew) => {
                let accurate = SIMULATED_START.plus(start.elapsed().as_millis() as u64);
                Millis(accurate.0.saturating_add_signed(skew.load(Ordering::Relaxed)))
            }
        }
    }

    /// The cluster's reference time as last synchronized, so that machines agree on expiry times however
    /// wrong their own clocks are.
    pub fn agreed(&self) -> Millis {
        Millis(self.wall().0.saturating_add_signed(self.ahead.load(Ordering::Relaxed)))
    }

    /// Synchronizes with the cluster's reference time.
    pub fn hear(&self, now: Millis) {
        let own = self.wall();
        let ms = |by: u64| i64::try_from(by).unwrap_or(i64::MAX);
        let ahead = if now >= own { ms(now.since(own)) } else { -ms(own.since(now)) };
        self.ahead.store(ahead, Ordering::Relaxed);
    }

    /// Time since an arbitrary origin. Unlike [`crate::time::now`], it runs during suspend, so their
    /// difference reveals one.
    pub fn boot(&self) -> Duration {
        match &self.source {
            ClockSource::Real => crate::process::boot_time(),
            ClockSource::Simulated(start, _) => start.elapsed(),
        }
    }

    /// Shifts this machine's simulated clock by `ms` milliseconds. Has no effect on a real clock.
    pub fn jump(&self, ms: i64) {
        if let ClockSource::Simulated(_, skew) = &self.source {
            skew.fetch_add(ms, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::Owner;

    #[tokio::test(start_paused = true)]
    async fn machines_whose_clocks_are_wrong_agree_on_a_time() {
        let [accurate, fast, slow] = [(); 3].map(|()| Clock::simulated());
        fast.jump(10_800_000);
        slow.jump(-10_800_000);
        let check = || {
            for clock in [&accurate, &fast.clone(), &slow] {
                clock.hear(fast.wall());
                assert_eq!(clock.agreed(), fast.wall());
            }
        };
        check();
        fast.jump(-20_000_000);
        check();
        assert_ne!(accurate.wall(), accurate.agreed());
    }

    /// Checks how a suspension appears on real and simulated clocks.
    #[tokio::test(start_paused = true)]
    async fn the_boot_time_clock_runs_during_suspend() {
        let real = Clock::real();
        let (first, second) = (real.boot(), real.boot());
        assert!(Duration::ZERO < first && first <= second);
        let (clock, machine) = (Clock::simulated(), Owner::new("machine", crate::Random::seeded(1)));
        let sample = || {
            let clock = clock.clone();
            let read = async move { (clock.boot(), crate::time::now()) };
            machine.spawn(read)
        };
        let (boot, now) = sample().await.unwrap();
        machine.suspend();
        let waiting = sample();
        crate::time::sleep(Duration::from_secs(5)).await;
        machine.resume();
        let (boot_after, now_after) = waiting.await.unwrap();
        assert_eq!((boot_after - boot, now_after - now), (Duration::from_secs(5), Duration::ZERO));
        let nap = async { (crate::time::sleep_until(crate::time::now() + Duration::from_secs(1))).await };
        machine.spawn(nap).await.unwrap();
        let (boot_after, now_after) = sample().await.unwrap();
        assert_eq!((boot_after - boot, now_after - now), (Duration::from_secs(6), Duration::from_secs(1)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_clock_keeps_running_after_a_jump() {
        let (clock, other) = (Clock::simulated(), Clock::simulated());
        clock.jump(-5_000);
        crate::time::sleep(std::time::Duration::from_secs(1)).await;
        assert_eq!(clock.wall(), Millis(SIMULATED_START.0 - 4_000));
        assert_eq!(other.wall(), SIMULATED_START.plus(1_000));
    }
}
