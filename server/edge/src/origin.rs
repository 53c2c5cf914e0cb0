//! The part of a node that serves edges: leases, ticket exchange, and read plans for downloads in progress.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_edge, authorize};
use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use client::PlanSource;
use env::Env;
use env::time::{Instant, now};
use http::{HeaderMap, HeaderValue};
use net::Caller;
use proto::edge::{
    Challenge, ClosePlan, ContinuePlan, EdgeKeyId, EdgeLease, EdgeTicket, EdgeToken, ExchangeTickets,
    PlanStep, ReadPlan, RenewEdgeLease,
};
use proto::seal::{ClusterSecret, Ticket};
use types::limits::TICKET_RENEW_COUNT_MAX;
use types::{ChunkId, Error, Identity, NodeId, Result};

use crate::limits::{PLAN_COUNT_MAX, PLAN_IDLE_TIMEOUT, TOKEN_VALIDITY};

/// The request header with an edge's token.
pub const TOKEN_HEADER: &str = "cloudsync-edge";
/// Marks a response whose body is a read plan. Its value is the length of the real body.
pub const PLAN_HEADER: &str = "cloudsync-plan";

pub fn token_text(token: &EdgeToken) -> HeaderValue {
    BASE64_STANDARD.encode(proto::encode_plain(token)).try_into().expect("base64 is ASCII")
}

/// Shared by a node's RPC service and its HTTP front ends.
#[derive(Debug)]
pub struct EdgeOrigin {
    env: Env,
    node: NodeId,
    secret: ClusterSecret,
    /// By edge name and id.
    plans: Mutex<BTreeMap<(String, u64), OpenPlan>>,
}

#[derive(Clone, Debug)]
struct OpenPlan {
    challenge: Challenge,
    source: Arc<tokio::sync::Mutex<PlanSource>>,
    used: Instant,
}

impl EdgeOrigin {
    /// `node` is the hosting node, which edges call to continue its plans.
    pub fn new(env: Env, node: NodeId, secret: ClusterSecret) -> Self {
        Self { env, node, secret, plans: Mutex::default() }
    }

    /// `Some` if a download comes from an edge and should be answered with [`EdgeOrigin::open_plan`].
    pub fn wants_plan(&self, headers: &HeaderMap) -> Option<Challenge> {
        let token = proto::decode_plain(&BASE64_STANDARD.decode(headers.get(TOKEN_HEADER)?).ok()?).ok()?;
        let key = self.secret.open_edge_token(token, self.env.clock.agreed()).ok()?;
        let (mut plans, now) = (self.plans(), now());
        plans.retain(|_, plan| now < plan.used + PLAN_IDLE_TIMEOUT);
        (plans.len() < PLAN_COUNT_MAX).then_some(Challenge { key, nonce: None })
    }

    /// Returns the response body for an authorized download, and marks it in `headers`.
    pub async fn open_plan(
        &self,
        challenge: Challenge,
        mut source: PlanSource,
        headers: &mut HeaderMap,
    ) -> Result<Bytes> {
        let (length, steps) = (source.length(), Box::pin(source.page(&challenge, 0)).await?);
        let session = (steps.len() > 1).then(|| {
            let (edge, id) = (challenge.key.edge.clone(), self.env.random.u64());
            self.plans()
                .insert((edge, id), OpenPlan { challenge, source: Arc::new(source.into()), used: now() });
            (self.node, id)
        });
        headers.insert(PLAN_HEADER, length.into());
        Ok(proto::encode_uncompressed(&ReadPlan { length, steps, session }))
    }

    /// `NotFound` if the plan was idle for too long or the node has restarted.
    pub async fn continue_plan(&self, caller: &Caller, request: ContinuePlan) -> Result<Vec<PlanStep>> {
        let key = (acting_edge(&caller.identity)?.to_owned(), request.id);
        let plan = self.plans().get_mut(&key).map(|plan| {
            plan.used = now();
            plan.clone()
        });
        let plan =
            plan.ok_or_else(|| Error::not_found("the download has expired: request the rest again"))?;
        plan.source.lock().await.page(&plan.challenge, request.offset).await
    }

    /// Succeeds for an unknown id.
    pub async fn close_plan(&self, caller: &Caller, request: ClosePlan) -> Result<()> {
        self.plans().remove(&(acting_edge(&caller.identity)?.to_owned(), request.0));
        Ok(())
    }

    /// Never returns the same key twice.
    pub async fn renew_edge_lease(&self, caller: &Caller, _: RenewEdgeLease) -> Result<EdgeLease> {
        let id = EdgeKeyId { edge: acting_edge(&caller.identity)?.to_owned(), salt: self.env.random.bytes() };
        Ok(self.secret.edge_lease(id, self.env.clock.agreed().plus(TOKEN_VALIDITY.as_millis() as u64)))
    }

    /// The node must have checked the caller's session token against its revocations.
    pub async fn exchange_tickets(
        &self,
        caller: &Caller,
        request: ExchangeTickets,
    ) -> Result<Vec<EdgeTicket>> {
        authorize(caller.who(), Action::ExchangeTickets)?;
        let ExchangeTickets { challenge, tickets } = request;
        Identity::Edge(challenge.key.edge.clone()).check()?;
        if tickets.len() > TICKET_RENEW_COUNT_MAX {
            return Err(Error::invalid(format!("exchange at most {TICKET_RENEW_COUNT_MAX} tickets at once")));
        }
        let (reader, now) = (caller.reader(), self.env.clock.agreed());
        let exchange = |(id, ticket): (ChunkId, Ticket)| {
            let chunk = id.within(ticket.scope);
            let checked = self.secret.check_ticket(&reader, &chunk, &ticket, now);
            checked.or_else(|e| authorize(caller.who(), Action::ReadAnyChunk).map_err(|_| e))?;
            Ok(self.secret.edge_ticket(&challenge, ticket.namespace, &chunk, now))
        };
        tickets.into_iter().map(exchange).collect()
    }

    fn plans(&self) -> MutexGuard<'_, BTreeMap<(String, u64), OpenPlan>> {
        self.plans.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use types::{NamespaceId, Scope};

    use super::*;

    fn origin() -> EdgeOrigin {
        EdgeOrigin::new(Env::simulated(1), NodeId(1), ClusterSecret::first([7; 32]))
    }

    fn caller(name: &str) -> Caller {
        let identity = Identity::parse(name).unwrap_or(Identity::Anonymous);
        Caller {
            identity,
            pass: None,
            acts_for: None,
            address: ([127, 0, 0, 1], 1).into(),
            transport: net::Transport::Tcp,
            is_in_process: false,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_edges_get_leases_and_plans() {
        let origin = origin();
        for name in ["anonymous", "user/ann", "admin/root", "node/1"] {
            assert!(origin.renew_edge_lease(&caller(name), RenewEdgeLease {}).await.is_err(), "{name}");
        }
        let renew = async || origin.renew_edge_lease(&caller("edge/paris"), RenewEdgeLease {}).await.unwrap();
        let (lease, mut headers) = (renew().await, HeaderMap::new());
        assert_ne!(lease.id, renew().await.id);
        headers.insert(TOKEN_HEADER, token_text(&lease.token));
        assert_eq!(origin.wants_plan(&headers), Some(Challenge { key: lease.id, nonce: None }));
        headers.insert(TOKEN_HEADER, HeaderValue::from_static("paris"));
        assert_eq!(origin.wants_plan(&headers), None);
    }

    /// I-AUTH: an edge can neither prolong its tickets nor pass them to another edge.
    #[tokio::test(start_paused = true)]
    async fn only_a_reader_exchanges_its_tickets() {
        let (origin, chunk) = (origin(), ChunkId([1; 32]).within(Scope::FIRST));
        for (name, reader, want) in [
            ("user/ann", "user/ann", true),
            ("user/bob", "user/ann", false),
            ("admin/root", "admin/root inspects", false),
            ("edge/paris", "edge/paris", false),
            ("anonymous", "anonymous", false),
        ] {
            let ticket = origin.secret.ticket(reader, NamespaceId(1), &chunk, origin.env.clock.agreed());
            let challenge = Challenge { key: EdgeKeyId { edge: "paris".into(), salt: [0; 16] }, nonce: None };
            let request = ExchangeTickets { challenge, tickets: vec![(chunk.id, ticket)] };
            assert_eq!(origin.exchange_tickets(&caller(name), request).await.is_ok(), want, "{name}");
        }
    }
}
