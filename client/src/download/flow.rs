//! Executes the reads that the download plan specifies.
//!
//! Owns: read concurrency and timely ticket renewal.
//! Knows nothing of: manifest traversal, byte layout, file I/O.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::Manifest;
use env::time::Instant;
use futures::FutureExt;
use futures::stream::{self, FuturesOrdered, StreamExt};
use proto::namespace::Opened;
use proto::seal::Ticket;
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, NODE_HEARTBEAT_PERIOD, TICKET_RENEW_AFTER};
use types::{ChunkId, ErrorKind, Result};

use super::Download;
use super::lan::access_to;
use super::layout::{PartRead, ReadStep};
use super::plan::{DownloadFact, DownloadPlan, DownloadStep};
use crate::blocks::{Blocks, Wanted};
use crate::limits::TICKET_ATTEMPT_COUNT;

impl Download {
    /// Prepares to read a range of a version. For large files, this reads the manifest tree nodes that cover the range,
    /// level by level.
    ///
    /// `Corrupt` when the manifest contradicts itself, `Internal` when it came without the tickets it needs.
    pub async fn open(blocks: Arc<Blocks>, opened: Opened, range: Range<u64>) -> Result<Self> {
        let Opened { manifest, tickets, .. } = opened;
        Self::of(blocks, (manifest, tickets), range).await
    }

    /// Opens content that is not a file version.
    pub async fn of(
        blocks: Arc<Blocks>,
        (manifest, tickets): (Manifest, Vec<Ticket>),
        range: Range<u64>,
    ) -> Result<Self> {
        let since = env::time::now();
        let mut plan = DownloadPlan::new(range.clone());
        let mut step = plan.step(DownloadFact::Opened { manifest, tickets })?;
        loop {
            step = match step {
                DownloadStep::Ready(layout) => {
                    return Ok(Self { blocks, layout, range, since, edge_tickets: Default::default() });
                }
                DownloadStep::ReadNodes(nodes) => {
                    let nodes = stream::iter(nodes).map(|(id, ticket)| read_node(&blocks, id, ticket, since));
                    let mut nodes = nodes.buffered(DOWNLOAD_CHUNK_COUNT_MAX);
                    let mut next = DownloadStep::Wait;
                    while let Some(node) = nodes.next().await {
                        next = plan.step(node?)?;
                    }
                    next
                }
                DownloadStep::Wait => unreachable!("the last node of a level leads to the next step"),
            }
        }
    }

    /// Streams the bytes of `range` in order, clamped to the file and to the opened range. An empty range yields no
    /// items. If most of a chunk is needed, it is read whole and verified against its id; otherwise only the needed
    /// bytes are read.
    pub fn read(&self, range: Range<u64>) -> impl futures::Stream<Item = Result<Bytes>> + '_ {
        let range = range.start.max(self.range.start)..range.end.min(self.range.end);
        let first = stream::unfold(Some(range), move |range| async move {
            let range = range?;
            Some(match self.read_cached(range.clone()).await {
                Some(bytes) => {
                    let rest = range.start + bytes.len() as u64..range.end;
                    (stream::iter([Ok(bytes)]).left_stream(), Some(rest))
                }
                None => (self.read_ahead(range).right_stream(), None),
            })
        });
        Box::pin(first.flatten())
    }

    /// Reads as many steps at once as the memory budget allows.
    fn read_ahead(&self, range: Range<u64>) -> impl futures::Stream<Item = Result<Bytes>> + '_ {
        let (mut steps, mut reads) = (self.layout.read(range).peekable(), FuturesOrdered::new());
        stream::poll_fn(move |context| {
            while reads.len() < DOWNLOAD_CHUNK_COUNT_MAX
                && let Some(step) = steps.peek()
            {
                let loan = env::budget::borrow(step.size());
                let Some(step) = steps.next_if(|_| loan.is_some() || reads.is_empty()) else { break };
                reads.push_back(self.perform(step).map(|read| (read, loan)));
            }
            reads.poll_next_unpin(context).map(|next| next.map(|(read, _)| read))
        })
    }

    /// The steps that read all of the opened range.
    pub(crate) fn steps(&self) -> Vec<ReadStep> {
        self.layout.read(self.range.clone()).collect()
    }

    /// Reads the bytes for one step.
    pub(crate) async fn perform(&self, step: ReadStep) -> Result<Bytes> {
        match step {
            ReadStep::Take { bytes, .. } => Ok(bytes),
            ReadStep::Zeros { count, .. } => Ok(vec![0; count].into()),
            ReadStep::Fetch(part) => {
                if let Some(lan) = self.blocks.lan.as_ref().filter(|_| part.excerpt().is_none()) {
                    let access = access_to(&self.blocks, part.chunk, part.ticket);
                    return part
                        .take(Box::pin(lan.read(access, self.read_from_edge_or_cluster(&part))).await?);
                }
                if let Some(edge) = &self.blocks.edge
                    && let Some(bytes) = Box::pin(self.read_at_edge(edge, &part)).await
                {
                    return part.take(bytes);
                }
                if let Some(range) = part.excerpt() {
                    let what = Wanted::Excerpt(range);
                    let (bytes, _) =
                        get_chunk(&self.blocks, part.chunk, what, part.ticket, self.since).await?;
                    return part.take_excerpt(bytes);
                }
                let (bytes, _) =
                    get_chunk(&self.blocks, part.chunk, Wanted::Data, part.ticket, self.since).await?;
                part.take(bytes)
            }
        }
    }

    /// A whole chunk that no LAN peer has.
    async fn read_from_edge_or_cluster(&self, part: &PartRead) -> Result<Bytes> {
        if let Some(edge) = &self.blocks.edge
            && let Some(bytes) = self.read_at_edge(edge, part).await
        {
            return Ok(bytes);
        }
        Ok(get_chunk(&self.blocks, part.chunk, Wanted::Data, part.ticket, self.since).await?.0)
    }
}

/// Reads a chunk with a ticket issued at or after `since`, renewing the ticket if it is old.
async fn get_chunk(
    blocks: &Blocks,
    id: ChunkId,
    what: Wanted,
    ticket: Ticket,
    since: Instant,
) -> Result<(Bytes, Vec<Ticket>)> {
    // Use elapsed time: the local wall clock may be wrong.
    let is_old = env::time::now().saturating_duration_since(since) > TICKET_RENEW_AFTER;
    let mut ticket = if is_old { blocks.renew(id, ticket).await? } else { ticket };
    for _ in 0..TICKET_ATTEMPT_COUNT {
        match blocks.get_chunk(id, what, ticket).await {
            // The ticket may have expired while queued, or a clock change may not have reached the node yet.
            // If access was revoked, the renewal reports that.
            Err(e) if e.kind() == ErrorKind::Denied => {
                env::time::sleep(NODE_HEARTBEAT_PERIOD).await;
                ticket = blocks.renew(id, ticket).await?;
            }
            read => return read,
        }
    }
    blocks.get_chunk(id, what, ticket).await
}

async fn read_node(blocks: &Blocks, id: ChunkId, ticket: Ticket, since: Instant) -> Result<DownloadFact> {
    let (bytes, tickets) = get_chunk(blocks, id, Wanted::Node, ticket, since).await?;
    Ok(DownloadFact::NodeRead { id, bytes, tickets })
}
