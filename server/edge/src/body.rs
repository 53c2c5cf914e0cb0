//! Assembles a response body from a read plan, reading ahead and renewing the reader's access as it goes.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use env::task::{self, JoinHandle};
use env::time::{self, Duration};
use futures::stream::{self, Stream, StreamExt};
use net::Request;
use proto::edge::{ClosePlan, ContinuePlan, EdgeKey, PlanStep, ReadPlan};
use types::limits::{CHUNK_SIZE_MAX, DOWNLOAD_CHUNK_COUNT_MAX, NODE_REQUEST_DEADLINE};
use types::{Error, NodeId, Result};

use crate::limits::{ACCESS_VALIDITY, PLAN_ATTEMPT_COUNT, PLAN_RETRY, READ_AHEAD_COUNT_MIN};
use crate::uplink::Uplink;

/// Streams a plan that was requested at `checked`. Reads the first step before it returns, so that an unreadable file
/// gives an error rather than a truncated body.
pub async fn assemble(
    uplink: Arc<Uplink>,
    key: EdgeKey,
    plan: ReadPlan,
    checked: Duration,
) -> Result<impl Stream<Item = Result<Bytes>> + Send> {
    let ReadPlan { length, steps, session } = plan;
    let (steps, reads, window) = (steps.into(), VecDeque::new(), READ_AHEAD_COUNT_MIN);
    let mut body = PlannedBody { uplink, key, session, length, steps, reads, window, sent: 0, checked };
    let first = body.read_step().await?;
    let rest =
        stream::try_unfold(body, |mut body| async move { Ok(body.next().await?.map(|bytes| (bytes, body))) });
    Ok(stream::iter(first.map(Ok)).chain(rest))
}

struct PlannedBody {
    uplink: Arc<Uplink>,
    key: EdgeKey,
    session: Option<(NodeId, u64)>,
    length: u64,
    sent: u64,
    /// The known steps from `sent` on.
    steps: VecDeque<PlanStep>,
    /// The reads in progress, for the first of those steps.
    reads: VecDeque<JoinHandle<Result<Bytes>>>,
    window: usize,
    /// The cluster has confirmed the reader's access since this time.
    checked: Duration,
}

impl PlannedBody {
    async fn next(&mut self) -> Result<Option<Bytes>> {
        if self.sent >= self.length {
            return Ok(None);
        }
        let known = self.sent + self.steps.iter().map(PlanStep::size).sum::<u64>();
        let is_short = known < self.length && self.steps.len() < self.window;
        if is_short || self.uplink.now() >= self.checked + ACCESS_VALIDITY {
            self.renew().await?;
        }
        self.read_step().await
    }

    /// Fetches the page at `sent`, so that the check also covers the chunks already read ahead (I-ACL).
    async fn renew(&mut self) -> Result<()> {
        let (node, id) = self.session.ok_or_else(|| Error::internal("the plan ends early"))?;
        let request = Request::of(&ContinuePlan { id, offset: self.sent }, Bytes::new());
        for attempt in 1.. {
            self.checked = self.uplink.now();
            match self.uplink.cluster.call_node(node, request.clone(), NODE_REQUEST_DEADLINE).await {
                Err(e) if e.is_transient() && attempt < PLAN_ATTEMPT_COUNT => time::sleep(PLAN_RETRY).await,
                reply => {
                    self.steps = reply?.answer::<ContinuePlan>()?.into();
                    break;
                }
            }
        }
        Ok(())
    }

    async fn read_step(&mut self) -> Result<Option<Bytes>> {
        for step in self.steps.iter().take(self.window).skip(self.reads.len()) {
            self.reads.push_back(task::spawn(read(self.uplink.clone(), self.key.clone(), step.clone())));
        }
        self.window = (self.window + 1).min(DOWNLOAD_CHUNK_COUNT_MAX);
        let Some((step, reading)) = self.steps.pop_front().zip(self.reads.pop_front()) else {
            return Ok(None);
        };
        let bytes = reading.await.map_err(|e| Error::internal(e.to_string()))??;
        if bytes.len() as u64 != step.size() {
            return Err(Error::corrupt("a chunk is not as long as its manifest says"));
        }
        self.sent += step.size();
        Ok(Some(bytes))
    }
}

impl Drop for PlannedBody {
    fn drop(&mut self) {
        if let Some((node, id)) = self.session {
            let (cluster, request) = (self.uplink.cluster.clone(), Request::of(&ClosePlan(id), Bytes::new()));
            // If this fails, the plan expires.
            task::spawn(async move { cluster.call_node(node, request, NODE_REQUEST_DEADLINE).await });
        }
    }
}

async fn read(uplink: Arc<Uplink>, key: EdgeKey, step: PlanStep) -> Result<Bytes> {
    match step {
        PlanStep::Inline(bytes) => Ok(bytes),
        PlanStep::Zeros(count) => Ok(vec![0; CHUNK_SIZE_MAX.min(count as usize)].into()),
        PlanStep::Chunk(ticket, start, count) => {
            uplink.read(&key, ticket, start..start.saturating_add(count)).await
        }
    }
}
