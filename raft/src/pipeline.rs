//! Sends appends to a distant follower without waiting for earlier ones, so that each commit takes one round trip.

use std::collections::VecDeque;
use std::time::Duration;

use env::mutant::Mutant;
use env::time::{Instant, now};
use futures::stream::{self, Fuse, FuturesOrdered, Stream, StreamExt};
use openraft::raft::{AppendEntriesRequest, AppendResult};
use types::{Error, Result};

use crate::append_answer::AppendAnswer;
use crate::engine::{LogId, TypeConfig};
use crate::limits::{ACK_SLACK, APPEND_TIMEOUT, PIPELINE_COUNT_MAX, PIPELINE_RATE_MIN, PIPELINE_SIZE_MAX};
use crate::message::{Append, Message};

type Request = AppendEntriesRequest<TypeConfig>;
type Outcome = Result<AppendResult<TypeConfig>>;

/// Passes each request to `send` with a timeout, and yields the outcomes in order up to the first failure.
pub fn pipelined<F: Future<Output = Result<AppendAnswer>>>(
    requests: impl Stream<Item = Request> + Unpin,
    send: impl Fn(Message, Duration) -> F,
) -> impl Stream<Item = Outcome> {
    let pipeline =
        Pipeline { requests: requests.fuse(), send, sent: VecDeque::new(), responses: FuturesOrdered::new() };
    stream::unfold(Some(pipeline), |pipeline| async move {
        let mut pipeline = pipeline?;
        let outcome = pipeline.next().await?;
        let rest = matches!(outcome, Ok(Ok(_))).then_some(pipeline);
        Some((outcome, rest))
    })
}

struct Pipeline<S, C, F: Future> {
    requests: Fuse<S>,
    send: C,
    sent: VecDeque<Sent>,
    responses: FuturesOrdered<F>,
}

/// A request in flight.
struct Sent {
    at: Instant,
    prev: Option<LogId>,
    last: Option<LogId>,
    size: usize,
    /// Sent before its predecessor was acknowledged.
    is_early: bool,
}

impl<S, C, F> Pipeline<S, C, F>
where
    S: Stream<Item = Request> + Unpin,
    C: Fn(Message, Duration) -> F,
    F: Future<Output = Result<AppendAnswer>>,
{
    async fn next(&mut self) -> Option<Outcome> {
        loop {
            let has_capacity = self.sent.len() < PIPELINE_COUNT_MAX && self.size() < PIPELINE_SIZE_MAX;
            tokio::select! {
                biased;
                Some(response) = self.responses.next() => {
                    if let Some(outcome) = self.finish(response) {
                        return Some(outcome);
                    }
                }
                Some(request) = self.requests.next(), if has_capacity => self.start(request),
                else => return None,
            }
        }
    }

    fn start(&mut self, request: Request) {
        let (prev, is_early) = (request.prev_log_id, !self.sent.is_empty());
        let last = request.last_log_id();
        let append = Append::new(request);
        self.sent.push_back(Sent { at: now(), prev, last, size: append.size(), is_early });
        let message = if is_early { Message::EarlyAppend(append) } else { Message::Append(append) };
        let timeout = APPEND_TIMEOUT + Duration::from_secs(self.size() as u64 / PIPELINE_RATE_MIN);
        self.responses.push_back((self.send)(message, timeout));
    }

    /// The outcome of the oldest request; `None` if it is deferred to a later request's outcome.
    fn finish(&mut self, response: Result<AppendAnswer>) -> Option<Outcome> {
        let sent = self.sent.pop_front().expect("each response has its request");
        // openraft dates an acknowledgement by the newest request that ends at the same entry, such as a commit notice that
        // may never arrive. The lease allows for a small error only (I-LIN).
        let is_overstated =
            self.sent.iter().any(|later| later.last == sent.last && later.at > sent.at + ACK_SLACK);
        match response {
            Ok(AppendAnswer::Success) if is_overstated && !Mutant::AckOverstated.is_planted() => None,
            // openraft would conclude that the follower has lost acknowledged entries.
            Ok(AppendAnswer::Conflict) if sent.is_early => {
                Some(Err(Error::unavailable("an append overtook its predecessor")))
            }
            response => Some(response.and_then(|response| response.into_result(sent.prev, sent.last))),
        }
    }

    fn size(&self) -> usize {
        self.sent.iter().map(|sent| sent.size).sum()
    }
}

#[cfg(test)]
mod tests {
    use env::time::sleep;

    use super::*;
    use crate::engine::Vote;

    /// Sends two requests that end at the same entry, `gap_ms` apart, with a round trip of a second. The
    /// second one gets a conflict. Returns the time of each outcome, and whether openraft sees a response.
    async fn outcomes(gap_ms: u64) -> Vec<(u128, bool)> {
        let requests = stream::iter([0, gap_ms]).then(|ms| async move {
            sleep(Duration::from_millis(ms)).await;
            let prev_log_id = Some(LogId::new_term_index(1, 5));
            Request { vote: Vote::new_committed(1, 1), prev_log_id, leader_commit: None, entries: Vec::new() }
        });
        let send = |message, _| async move {
            sleep(Duration::from_secs(1)).await;
            Ok(if matches!(message, Message::Append(_)) {
                AppendAnswer::Success
            } else {
                AppendAnswer::Conflict
            })
        };
        let started = now();
        pipelined(requests.boxed(), send)
            .map(|outcome| (started.elapsed().as_millis(), outcome.is_ok()))
            .collect()
            .await
    }

    #[tokio::test(start_paused = true)]
    async fn requests_overlap_and_reordering_is_no_conflict() {
        assert_eq!(outcomes(10).await, [(1000, true), (1010, false)]);
    }

    #[tokio::test(start_paused = true)]
    async fn an_acknowledgement_does_not_vouch_for_a_much_later_request() {
        assert_eq!(outcomes(900).await, [(1900, false)]);
    }
}
