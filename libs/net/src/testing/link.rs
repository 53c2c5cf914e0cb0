//! Draws the faults that one message encounters.
//!
//! Knows nothing of: endpoints, tasks, waiting.

use std::num::NonZeroU64;

use env::Random;
use env::time::{Duration, Instant};

use super::event::LinkCounts;
use crate::limits::PEER_STALL_MAX;

const MILLION: u64 = 1_000_000;
const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// Faults for one direction of a link, drawn independently per message. The default is a perfect link.
///
/// Partitions are set with [`super::Switchboard::cut_one_way`]. Arrival times are rounded up to the
/// simulator's millisecond tick.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LinkFaults {
    /// Minimum latency.
    pub delay: Duration,
    /// Random extra latency per message.
    pub jitter: Jitter,
    /// Messages lost per million.
    pub loss_per_million: u32,
    /// Messages delayed per million, so that later ones overtake them.
    pub late_per_million: u32,
    /// The length of that delay.
    pub late_by: Duration,
    /// Requests duplicated per million. The duplicate travels independently, and its response is dropped.
    pub duplicate_per_million: u32,
    /// Bandwidth; `None` for unlimited. A message that would queue longer than [`PEER_STALL_MAX`] is lost.
    pub bytes_per_second: Option<NonZeroU64>,
}

/// Random extra latency per message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Jitter {
    /// Constant latency.
    #[default]
    None,
    /// Uniformly distributed up to this value.
    Uniform(Duration),
    /// Two of three messages take at most `usual`. Ten times as long is about ten times as rare, up to `most`.
    HeavyTail {
        /// Where the tail begins.
        usual: Duration,
        /// Where the tail ends.
        most: Duration,
    },
}

/// State of one direction of a link.
#[derive(Debug, Default)]
pub(super) struct Direction {
    /// When the last bytes have left.
    free_at: Option<Instant>,
    latest_arrival: Option<Instant>,
}

impl LinkFaults {
    /// When a message of `size` bytes that is sent `now` arrives; `None` when it is lost.
    pub(super) fn pass(
        &self,
        direction: &mut Direction,
        random: &Random,
        counts: &mut LinkCounts,
        now: Instant,
        size: usize,
    ) -> Option<Instant> {
        if strikes(random, self.loss_per_million) {
            counts.dropped += 1;
            return None;
        }
        let Some(wait) = self.transmit(direction, now, size) else {
            counts.crowded += 1;
            return None;
        };
        counts.slowed += u64::from(!wait.is_zero());
        let mut takes = wait + self.delay + self.jitter.draw(random);
        if strikes(random, self.late_per_million) {
            counts.late += 1;
            takes += self.late_by;
        }
        let arrival = now + whole_ms(takes);
        counts.overtaken += u64::from(direction.latest_arrival > Some(arrival));
        direction.latest_arrival = direction.latest_arrival.max(Some(arrival));
        Some(arrival)
    }

    /// True when a request arrives twice.
    pub(super) fn is_duplicated(&self, random: &Random) -> bool {
        strikes(random, self.duplicate_per_million)
    }

    /// Time from `now` until the message's last byte is sent; `None` if it would queue too long.
    fn transmit(&self, direction: &mut Direction, now: Instant, size: usize) -> Option<Duration> {
        let Some(speed) = self.bytes_per_second else { return Some(Duration::ZERO) };
        let begin = direction.free_at.map_or(now, |free_at| free_at.max(now));
        if begin - now > PEER_STALL_MAX {
            return None;
        }
        // A frame is far below the 16 GB at which this would overflow.
        let end = begin + Duration::from_nanos(size as u64 * NANOS_PER_SECOND / speed);
        direction.free_at = Some(end);
        Some(end - now)
    }
}

impl Jitter {
    fn draw(&self, random: &Random) -> Duration {
        match self {
            Jitter::None => Duration::ZERO,
            Jitter::Uniform(most) => below(random, *most),
            Jitter::HeavyTail { usual, most } => {
                let doublings = random.u64().trailing_zeros().min(u32::BITS - 1);
                below(random, *usual).saturating_mul(1 << doublings).min(*most)
            }
        }
    }
}

/// Draws only if the outcome is uncertain, so a deterministic link consumes no randomness.
fn strikes(random: &Random, per_million: u32) -> bool {
    per_million > 0 && random.below(MILLION) < u64::from(per_million)
}

/// A random duration up to `most`.
fn below(random: &Random, most: Duration) -> Duration {
    let nanos = u64::try_from(most.as_nanos()).unwrap_or(u64::MAX - 1);
    Duration::from_nanos(random.below(nanos + 1))
}

fn whole_ms(time: Duration) -> Duration {
    let nanos_per_ms = MILLION.into();
    Duration::from_millis(u64::try_from(time.as_nanos().div_ceil(nanos_per_ms)).unwrap_or(u64::MAX))
}
