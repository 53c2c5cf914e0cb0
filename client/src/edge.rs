//! A native client's connection to an edge. The client shows it no credentials and trusts none of its bytes.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Mutex;

use bytes::Bytes;
use env::Env;
use env::time::{Instant, now};
use net::{Client, ClientConfig, ClientIdentity, Dial, Reply, Request, Target, Transport, Trust};
use proto::Call;
use proto::edge::{Challenge, EdgeTicket, FetchChallenge, GetEdgeChunk};
use types::limits::CHUNK_ATTEMPT_TIMEOUT;
use types::{Error, Result};

use crate::limits::EDGE_BYPASS_TIME;

/// An edge to download from; see [`crate::Blocks::with_edge`].
pub struct EdgeLink {
    client: Client,
    target: Target,
    failed: Mutex<Option<Instant>>,
}

impl fmt::Debug for EdgeLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EdgeLink({})", self.target)
    }
}

impl EdgeLink {
    /// Connects on first use, and only to an edge of the cluster that `trust` names.
    pub fn new(env: &Env, trust: &Trust, address: SocketAddr) -> Result<Self> {
        let client = Client::new(env, ClientIdentity::for_edges(trust), ClientConfig::default())?;
        Ok(Self {
            client,
            target: Target { transport: Transport::Tcp, address, node: None },
            failed: Mutex::default(),
        })
    }

    /// Number of bytes that the edge has sent, including framing.
    pub fn received_bytes(&self) -> u64 {
        self.client.counters().total().received
    }

    pub(crate) fn is_usable(&self) -> bool {
        let failed = *self.failed.lock().expect("lock poisoned");
        failed.is_none_or(|at| now().saturating_duration_since(at) > EDGE_BYPASS_TIME)
    }

    /// Sends reads to the cluster for a while.
    pub(crate) fn bypass(&self, why: &Error) {
        tracing::warn!(edge = %self.target.address, "reading from the cluster instead: {why}");
        *self.failed.lock().expect("lock poisoned") = Some(now());
    }

    pub(crate) async fn fetch_challenge(&self) -> Result<Challenge> {
        self.call(&FetchChallenge {}).await?.answer::<FetchChallenge>()
    }

    /// Reads a whole chunk and verifies it (I-READ).
    pub(crate) async fn get_chunk(&self, ticket: EdgeTicket) -> Result<Bytes> {
        let bytes = self.call(&GetEdgeChunk(ticket)).await?.body;
        if chunk::chunk_id(&bytes) != ticket.id {
            return Err(Error::corrupt(format!("the edge sent wrong bytes for chunk {}", ticket.id)));
        }
        Ok(bytes)
    }

    async fn call(&self, question: &impl Call) -> Result<Reply> {
        self.client.call(&self.target, Request::of(question, Bytes::new()), CHUNK_ATTEMPT_TIMEOUT).await
    }
}
