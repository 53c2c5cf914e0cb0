//! Exchanges a download's ticket for proof of read access that LAN peers accept.

use std::sync::{Arc, Weak};

use proto::edge::{Challenge, EdgeTicket, ExchangeTickets};
use proto::seal::Ticket;
use types::{ChunkId, Error, ErrorKind, Result};

use crate::blocks::Blocks;
use crate::lan::ChunkAccess;

pub(super) fn access_to(blocks: &Arc<Blocks>, id: ChunkId, ticket: Ticket) -> ChunkAccess {
    // The peers belong to `blocks` and hold on to this value, so a strong reference would form a cycle.
    let blocks = Arc::downgrade(blocks);
    ChunkAccess {
        id,
        namespace: ticket.namespace,
        exchange: Arc::new(move |challenge| Box::pin(exchange(blocks.clone(), (id, ticket), challenge))),
    }
}

async fn exchange(
    blocks: Weak<Blocks>,
    (id, ticket): (ChunkId, Ticket),
    challenge: Challenge,
) -> Result<EdgeTicket> {
    let blocks =
        blocks.upgrade().ok_or_else(|| Error::unavailable("the connection to the cluster is closed"))?;
    let mut request = ExchangeTickets { challenge, tickets: vec![(id, ticket)] };
    let exchanged = match blocks.exchange_tickets(&request).await {
        // Expired, or older than a change of permissions. If access was revoked, the renewal reports that.
        Err(e) if e.kind() == ErrorKind::Denied => {
            request.tickets = vec![(id, blocks.renew(id, ticket).await?)];
            blocks.exchange_tickets(&request).await
        }
        exchanged => exchanged,
    };
    exchanged?.pop().ok_or_else(|| Error::internal("a ticket was not exchanged"))
}
