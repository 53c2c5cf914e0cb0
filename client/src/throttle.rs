//! Limits bandwidth with a token bucket.
//!
//! Owns: the average rate. A chunk waits for all of its tokens and then travels at full speed.

use env::time::{Duration, Instant};
use tokio::sync::{Mutex, watch};

use crate::limits::{THROTTLE_BURST_TIME, THROTTLE_SLICE_SIZE};

/// The bandwidth limit for one direction.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Bytes per second. Zero stops all transfers.
    rate: watch::Sender<Option<u64>>,
    /// All bandwidth before this time has been used.
    used_until: Mutex<Instant>,
    /// Lets one chunk at a time collect tokens. Otherwise all would get their last one together.
    turn: Mutex<()>,
}

impl Throttle {
    pub(crate) fn new() -> Self {
        Self {
            rate: watch::Sender::new(None),
            used_until: Mutex::new(env::time::now()),
            turn: Mutex::new(()),
        }
    }

    pub(crate) fn set(&self, rate: Option<u64>) {
        self.rate.send_if_modified(|current| std::mem::replace(current, rate) != rate);
    }

    /// Waits until `size` more bytes may be transferred.
    pub(crate) async fn take(&self, size: usize) {
        if self.rate.borrow().is_none() {
            return;
        }
        let mut left = size as u64;
        let _turn = if left > THROTTLE_SLICE_SIZE { Some(self.turn.lock().await) } else { None };
        while left > 0 {
            let slice = left.min(THROTTLE_SLICE_SIZE);
            self.take_slice(slice).await;
            left -= slice;
        }
    }

    async fn take_slice(&self, size: u64) {
        let mut used_until = self.used_until.lock().await;
        let mut rates = self.rate.subscribe();
        loop {
            let Some(rate) = *rates.borrow_and_update() else { return };
            let Some(cost_ns) = (size * 1_000_000_000).checked_div(rate) else {
                let _ = rates.changed().await; // The sender lives as long as `self`.
                continue;
            };
            let now = env::time::now();
            let start = now.checked_sub(THROTTLE_BURST_TIME).unwrap_or(now).max(*used_until);
            let end = start + Duration::from_nanos(cost_ns);
            if end <= now || env::time::timeout_at(end, rates.changed()).await.is_err() {
                *used_until = end;
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::future::{join, join_all};

    use super::*;

    fn limited(rate: u64) -> Throttle {
        let throttle = Throttle::new();
        throttle.set(Some(rate));
        throttle
    }

    /// The simulated seconds until `size` bytes may be transferred.
    async fn seconds(throttle: &Throttle, size: usize) -> u64 {
        let start = env::time::now();
        throttle.take(size).await;
        start.elapsed().as_secs_f64().round() as u64
    }

    #[tokio::test(start_paused = true)]
    async fn chunks_go_in_turn_and_small_files_pass_them() {
        let throttle = limited(100_000);
        let sizes = [1_000_000, 1_000_000, 1_000];
        assert_eq!(join_all(sizes.map(|size| seconds(&throttle, size))).await, [10, 20, 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn idle_time_saves_up_one_second() {
        let throttle = limited(100_000);
        env::time::sleep(Duration::from_secs(60)).await;
        assert_eq!(seconds(&throttle, 500_000).await, 4);
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_limit_applies_to_waiting_transfers() {
        for (before, after, want) in [(1, None, 5), (0, None, 5), (0, Some(100_000), 14)] {
            let throttle = limited(before);
            let change = async {
                env::time::sleep(Duration::from_secs(5)).await;
                throttle.set(after);
            };
            assert_eq!(join(seconds(&throttle, 1_000_000), change).await.0, want);
        }
    }
}
