//! Downloads through an edge: exchanges the reader's tickets for the edge's, a page at a time.

use std::ops::Range;

use bytes::Bytes;
use futures::future::try_join_all;
use proto::edge::{Challenge, EdgeTicket, ExchangeTickets, PlanStep};
use proto::seal::Ticket;
use types::{ChunkId, Error, ErrorKind, Result};

use super::Download;
use super::layout::{PartRead, ReadStep};
use crate::edge::EdgeLink;
use crate::limits::{EDGE_ATTEMPT_COUNT, PLAN_STEP_COUNT_MAX};

impl Download {
    /// The first page of steps for `range`, with tickets for an edge. `Denied` if the reader has lost access.
    pub async fn plan_for_edge(&self, challenge: &Challenge, range: Range<u64>) -> Result<Vec<PlanStep>> {
        let range = range.start.max(self.range.start)..range.end.min(self.range.end);
        let steps: Vec<ReadStep> = self.layout.read(range).take(PLAN_STEP_COUNT_MAX).collect();
        let mut held = Vec::new();
        for step in &steps {
            if let ReadStep::Fetch(part) = step {
                held.push((part.chunk, part.ticket));
            }
        }
        let mut tickets = self.exchange(challenge, held).await?.into_iter();
        let convert = |step| match step {
            ReadStep::Take { bytes, .. } => Ok(PlanStep::Inline(bytes)),
            ReadStep::Zeros { count, .. } => Ok(PlanStep::Zeros(count as u32)),
            ReadStep::Fetch(part) => {
                let ticket = tickets.next().ok_or_else(|| Error::internal("a ticket was not exchanged"))?;
                Ok(PlanStep::Chunk(ticket, part.needed.start as u32, part.needed.len() as u32))
            }
        };
        steps.into_iter().map(convert).collect()
    }

    async fn exchange(
        &self,
        challenge: &Challenge,
        tickets: Vec<(ChunkId, Ticket)>,
    ) -> Result<Vec<EdgeTicket>> {
        let mut request = ExchangeTickets { challenge: challenge.clone(), tickets };
        match self.blocks.exchange_tickets(&request).await {
            // Expired, or older than a change of permissions. If access was revoked, the renewal reports that.
            Err(e) if e.kind() == ErrorKind::Denied => {
                let renew =
                    |(id, ticket)| async move { Ok::<_, Error>((id, self.blocks.renew(id, ticket).await?)) };
                request.tickets = try_join_all(request.tickets.into_iter().map(renew)).await?;
                self.blocks.exchange_tickets(&request).await
            }
            exchanged => exchanged,
        }
    }

    /// The whole chunk, or `None` if it must be read from the cluster.
    pub(super) async fn read_at_edge(&self, edge: &EdgeLink, part: &PartRead) -> Option<Bytes> {
        let mut expired = None;
        for attempt in 1..=EDGE_ATTEMPT_COUNT {
            let ticket = self.edge_ticket(edge, part, expired).await?;
            match edge.get_chunk(ticket).await {
                Ok(bytes) => return Some(bytes),
                Err(e) if e.kind() == ErrorKind::Denied && attempt < EDGE_ATTEMPT_COUNT => {
                    expired = Some(ticket)
                }
                Err(e) => edge.bypass(&e),
            }
        }
        None
    }

    /// Takes the ticket from the current page, or fetches the page that starts at this part.
    async fn edge_ticket(
        &self,
        edge: &EdgeLink,
        part: &PartRead,
        expired: Option<EdgeTicket>,
    ) -> Option<EdgeTicket> {
        let mut page = self.edge_tickets.lock().await;
        if !edge.is_usable() {
            return None;
        }
        if page.get(&part.chunk).is_none_or(|ticket| Some(*ticket) == expired) {
            let challenge = edge.fetch_challenge().await.inspect_err(|e| edge.bypass(e)).ok()?;
            let steps = self.plan_for_edge(&challenge, part.offset..u64::MAX).await;
            page.clear();
            for step in steps.inspect_err(|e| edge.bypass(e)).ok()? {
                if let PlanStep::Chunk(ticket, ..) = step {
                    page.insert(ticket.id, ticket);
                }
            }
        }
        page.get(&part.chunk).copied()
    }
}
