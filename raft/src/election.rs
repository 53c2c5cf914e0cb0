//! The election timer of a host with multi-region (WAN) timing. It replaces openraft's, which cannot
//! change while a group runs.
//!
//! Voters campaign one after another, nearest to the home region first. Each waits until the vote request of
//! the one before would have arrived, so votes rarely split however long the round trip is. Safety does not
//! depend on this timer.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use env::Random;
use env::time::{Instant, now};
use types::NodeId;

use crate::limits::{WAN_PROMISE, WAN_VOTE_TIMEOUT};
use crate::span::GroupSpan;

/// Decides when one replica stands for election.
#[derive(Debug)]
pub struct ElectionTimer {
    node: NodeId,
    span: GroupSpan,
    /// The heartbeat interval, at which the timer is polled.
    period: Duration,
    random: Random,
    wait: Mutex<Wait>,
}

#[derive(Clone, Copy, Debug)]
enum Wait {
    /// A leader or candidate was last accepted at this time.
    Heard(Instant),
    /// This replica has campaigned, and will retry at this time.
    Retry(Instant),
}

impl ElectionTimer {
    pub(crate) fn new(node: NodeId, span: GroupSpan, period: Duration, random: Random) -> Self {
        Self { node, span, period, random, wait: Mutex::new(Wait::Heard(now())) }
    }

    /// Restarts the timer.
    pub fn reset(&self) {
        *self.lock() = Wait::Heard(now());
    }

    /// Whether to campaign now. The silent `leader` is skipped in the order.
    pub fn poll(&self, leader: Option<NodeId>) -> bool {
        let mut wait = self.lock();
        if matches!(*wait, Wait::Heard(at) if at.elapsed() < WAN_PROMISE) {
            return false;
        }
        let span = self.span.get();
        let one_way = span.round_trip.unwrap_or_default() / 2;
        // A round trip for the pre-vote, plus one way for the vote request.
        let turn = one_way * 3 + self.period;
        let ahead = span.voters.iter().take_while(|id| **id != self.node).filter(|id| Some(**id) != leader);
        let due = match *wait {
            // Other followers may have heard from the leader later.
            Wait::Heard(at) => at + WAN_PROMISE + one_way + self.period + turn * ahead.count() as u32,
            Wait::Retry(at) => at,
        };
        if now() < due {
            return false;
        }
        let pause = WAN_VOTE_TIMEOUT.max(turn * 2);
        *wait =
            Wait::Retry(now() + pause + Duration::from_millis(self.random.below(pause.as_millis() as u64)));
        true
    }

    fn lock(&self) -> MutexGuard<'_, Wait> {
        self.wait.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use types::PartitionId;

    use super::*;
    use crate::{Spans, VoterSpan};

    #[tokio::test(start_paused = true)]
    async fn voters_campaign_in_turns_that_follow_the_round_trip() {
        let (ms, spans, group) = (Duration::from_millis, Spans::default(), PartitionId(1));
        for (round_trip, node, want) in
            [(0, 2, 1300), (0, 3, 1400), (140, 2, 1370), (140, 3, 1680), (300, 3, 2000), (140, 9, 1990)]
        {
            let span = VoterSpan { round_trip: Some(ms(round_trip)), voters: [1, 2, 3].map(NodeId).into() };
            spans.set([(group, span)].into());
            let (timer, started) =
                (ElectionTimer::new(NodeId(node), spans.of(group), ms(100), Random::seeded(1)), now());
            while !timer.poll(Some(NodeId(1))) {
                env::time::sleep(ms(10)).await;
            }
            assert_eq!(started.elapsed(), ms(want), "node {node} at {round_trip} ms");
            assert!(!timer.poll(None), "a campaign gets time to finish");
        }
    }
}
