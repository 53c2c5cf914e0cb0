//! How many QUIC streams a connection may open, and when it gets none for a while (decision 0074).
//!
//! Owns: the limit, and the pauses that end a client's backlog.
//! Knows nothing of: quinn, why a request was refused.

use std::sync::Arc;

use env::time::{Duration, Instant};

use crate::limits::{
    BACKLOG_GAP_MAX, BACKLOG_PAUSE, BACKLOG_STREAM_COUNT, BACKLOG_TIME, CONNECTION_STREAM_COUNT_MAX,
    REFUSED_STREAM_COUNT,
};

/// Number of streams that a new connection may open. quinn keeps state for each allowed stream, and most clients use
/// few.
pub(super) const INITIAL_STREAM_COUNT: u32 = 64;

/// Counts a server's connections. Each that is throttled, or paused as well, holds a clone.
#[derive(Debug, Default)]
pub(super) struct Census {
    throttled: Arc<()>,
    paused: Arc<()>,
}

impl Census {
    /// Half of them always go on, so that the node has work.
    fn try_pause(&self) -> Option<Arc<()>> {
        let [throttled, paused] = [&self.throttled, &self.paused].map(|it| Arc::strong_count(it) - 1);
        (paused < throttled / 2).then(|| self.paused.clone())
    }
}

/// The streams of one connection.
#[derive(Debug)]
pub(super) struct Streams {
    census: Arc<Census>,
    limit: usize,
    /// Boxed, so that an idle device does not hold its memory.
    throttle: Option<Box<Throttle>>,
}

#[derive(Debug)]
struct Throttle {
    _counted: Arc<()>,
    /// Since when it has used nearly all of its streams, and when it last did.
    backlog: Option<(Instant, Instant)>,
    pause: Option<(Instant, Arc<()>)>,
}

impl Streams {
    pub(super) fn new(census: Arc<Census>) -> Self {
        Self { census, limit: INITIAL_STREAM_COUNT as usize, throttle: None }
    }

    pub(super) fn is_throttled(&self) -> bool {
        self.throttle.is_some()
    }

    /// How much longer no stream is accepted.
    pub(super) fn pause_left(&self, now: Instant) -> Option<Duration> {
        let (end, _) = self.throttle.as_ref()?.pause.as_ref()?;
        end.checked_duration_since(now)
    }

    /// Returns the limit if it has changed. Of the `open` streams, a client that is being refused has a `demand`, and the
    /// others are long waits.
    pub(super) fn observe(&mut self, now: Instant, open: usize, demand: Option<usize>) -> Option<u32> {
        match demand {
            None => self.throttle = None,
            Some(demand) => {
                let new = || Throttle { _counted: self.census.throttled.clone(), backlog: None, pause: None };
                self.throttle.get_or_insert_with(|| new().into()).observe(now, demand, &self.census);
            }
        }
        let next = stream_limit(self.limit, open, demand);
        (std::mem::replace(&mut self.limit, next) != next).then_some(next as u32)
    }
}

impl Throttle {
    fn observe(&mut self, now: Instant, demand: usize, census: &Census) {
        self.pause = self.pause.take().filter(|(end, _)| now < *end);
        self.backlog = self.backlog.filter(|(_, last)| now <= *last + BACKLOG_GAP_MAX);
        if demand < BACKLOG_STREAM_COUNT || self.pause.is_some() {
            return;
        }
        let since = self.backlog.map_or(now, |(since, _)| since);
        self.backlog = Some((since, now));
        if now >= since + BACKLOG_TIME {
            self.pause = census.try_pause().map(|counted| (now + BACKLOG_PAUSE, counted));
        }
    }
}

fn stream_limit(present: usize, open: usize, demand: Option<usize>) -> usize {
    let wanted = match demand {
        Some(demand) => open.saturating_sub(demand) + REFUSED_STREAM_COUNT,
        // As many again are on their way, or not yet known to be free.
        None => (3 * open).next_power_of_two().max(present).max(INITIAL_STREAM_COUNT as usize),
    };
    wanted.min(CONNECTION_STREAM_COUNT_MAX as usize)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::THROTTLE_PERIOD;

    #[test]
    fn streams_grow_with_their_use_and_shrink_only_for_refusals() {
        for (present, open, demand, want) in [
            (64, 21, None, 64),
            (64, 22, None, 128),
            (512, 2, None, 512),
            (2048, 2000, None, 2048),
            (512, 300, Some(300), 32),
            (512, 300, Some(100), 232),
            (32, 1, None, 64),
        ] {
            assert_eq!(stream_limit(present, open, demand), want, "{present} {open} {demand:?}");
        }
    }

    /// Ten seconds of each connection, four letters to a second: `p` while it is paused.
    fn timelines<const N: usize>(demands: [fn(u32) -> Option<usize>; N]) -> [String; N] {
        let (census, began) = (Arc::<Census>::default(), env::time::now());
        let mut connections = demands.map(|demand| (demand, Streams::new(census.clone()), String::new()));
        for tick in 0..40 {
            let now = began + THROTTLE_PERIOD * tick;
            for (demand, streams, timeline) in &mut connections {
                streams.observe(now, REFUSED_STREAM_COUNT, demand(tick));
                timeline.push(if streams.pause_left(now).is_some() { 'p' } else { '.' });
            }
        }
        connections.map(|(.., timeline)| timeline)
    }

    #[test]
    fn only_a_lasting_backlog_is_paused() {
        let [piling, uneven, modest, bursts, served] = timelines([
            |_| Some(32),
            |tick| Some(if tick % 4 == 0 { 32 } else { 0 }),
            |_| Some(16),
            |tick| Some(if tick % 12 < 6 { 32 } else { 0 }),
            |_| None,
        ]);
        assert_eq!([&piling, &uneven], ["........pppppppppppppppp........pppppppp"; 2]);
        assert_eq!([&modest, &bursts, &served], [&".".repeat(40); 3]);
    }

    #[test]
    fn backlogs_are_paused_in_turns() {
        let [first, second] = timelines([|_| Some(32), |_| Some(32)]);
        assert_eq!(first, "........pppppppppppppppp................");
        assert_eq!(second, "........................pppppppppppppppp");
        assert_eq!(timelines([|_| Some(32)]), [".".repeat(40)]);
    }
}
