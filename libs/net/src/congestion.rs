//! Congestion control for QUIC: CUBIC, with a floor under its window (decision 0059).
//!
//! CUBIC takes every loss for congestion, so a long path that loses 1% of its packets stays almost empty. The floor is
//! what the path has just delivered in its shortest round trip, and half as much again. It rises until a queue forms.

use std::any::Any;
use std::sync::Arc;

use env::time::{Duration, ForeignInstant as Instant};
use quinn::congestion::{Controller, ControllerFactory, CubicConfig};
use quinn_proto::RttEstimator;

use crate::limits::{RANDOM_LOSS_PERCENT_MAX, RANDOM_LOSS_SAMPLE_SIZE};

pub(crate) struct FlooredCubicConfig;

impl ControllerFactory for FlooredCubicConfig {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        Box::new(FlooredCubic {
            cubic: Arc::new(CubicConfig::default()).build(now, mtu),
            floor: Floor::new(now),
        })
    }
}

struct FlooredCubic {
    cubic: Box<dyn Controller>,
    floor: Floor,
}

#[derive(Clone, Copy, Debug)]
struct Floor {
    size: u64,
    /// A round ends when a packet that was sent in it is acknowledged.
    round_start: Instant,
    round_size: u64,
    /// The sender had too little to send in this round.
    was_idle: bool,
    /// Bytes, of which older ones count less.
    delivered: u64,
    lost: u64,
}

impl Floor {
    fn new(now: Instant) -> Self {
        Self { size: 0, round_start: now, round_size: 0, was_idle: false, delivered: 0, lost: 0 }
    }

    fn deliver(&mut self, (sent, now): (Instant, Instant), size: u64, is_idle: bool, shortest: Duration) {
        (self.round_size, self.delivered) = (self.round_size + size, self.delivered + size);
        self.was_idle |= is_idle;
        if self.delivered > 2 * RANDOM_LOSS_SAMPLE_SIZE {
            (self.delivered, self.lost) = (self.delivered / 2, self.lost / 2);
        }
        let took = now.saturating_duration_since(self.round_start);
        if sent < self.round_start || took.is_zero() {
            return;
        }
        let carried = (self.round_size as f64 * shortest.div_duration_f64(took).min(1.0)) as u64;
        // A short queue or a policer shows only in the share that is lost.
        let is_congested =
            self.lost * 100 > self.delivered.max(RANDOM_LOSS_SAMPLE_SIZE / 4) * RANDOM_LOSS_PERCENT_MAX;
        self.size = match (is_congested, self.was_idle) {
            (true, _) => carried,
            (false, true) => self.size.max(carried + carried / 2),
            (false, false) => carried + carried / 2,
        };
        (self.round_start, self.round_size, self.was_idle) = (now, 0, false);
    }
}

impl Controller for FlooredCubic {
    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, rtt: &RttEstimator) {
        self.floor.deliver((sent, now), bytes, app_limited, rtt.min());
        self.cubic.on_ack(now, sent, bytes, app_limited, rtt);
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, is_persistent: bool, lost_bytes: u64) {
        self.floor.lost += lost_bytes;
        // Without a loss, a router has reported congestion (ECN).
        if is_persistent || lost_bytes == 0 {
            self.floor = Floor::new(now);
        }
        self.cubic.on_congestion_event(now, sent, is_persistent, lost_bytes);
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.cubic.on_mtu_update(mtu);
    }

    fn window(&self) -> u64 {
        self.cubic.window().max(self.floor.size)
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(Self { cubic: self.cubic.clone_box(), floor: self.floor })
    }

    fn initial_window(&self) -> u64 {
        self.cubic.initial_window()
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORTEST: Duration = Duration::from_millis(80);
    /// What the link carries in that time.
    const CAPACITY: u64 = 2_000_000;

    /// The floor in percent of the capacity, after 40 rounds in which it is the window.
    fn settled(loss_percent: u64, others_queue: Duration) -> u64 {
        let mut now = env::time::now().into_std();
        let mut floor = Floor::new(now);
        for _ in 0..40 {
            let (window, sent) = (floor.size.max(12_000), now);
            now += SHORTEST.mul_f64((window as f64 / CAPACITY as f64).max(1.0)) + others_queue;
            floor.lost += window * loss_percent / 100;
            floor.deliver((sent, now), window - window * loss_percent / 100, false, SHORTEST);
        }
        floor.size * 100 / CAPACITY
    }

    #[test]
    fn the_floor_fills_a_lossy_link_and_yields_to_congestion() {
        assert_eq!(settled(1, Duration::ZERO), 148);
        assert_eq!(settled(1, SHORTEST), 0, "others have filled the queue");
        assert!(settled(6, Duration::ZERO) < 5, "too much is lost");
    }
}
