//! Load shedding: a server that is full responds with `Busy` before it reads a request.
//!
//! Each lane has its own capacity, so clients cannot starve consensus. Within a lane, no caller may hold more
//! than remains free: a lone caller gets half, and there is always capacity for another.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{self, Duration, Instant};
use proto::Method;
use proto::map::Role;
use proto::overload::Shortage;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::limits::NODE_REQUEST_COUNT_MAX;
use types::{Error, Identity, Result};

use crate::Transport;
use crate::counters::{BusyReason, Counters};
use crate::fair_queue::{FairQueue, Party};
use crate::lane::Lane;
use crate::limits::{
    CONNECTION_READ_COUNT_MAX, CONNECTION_REQUEST_COUNT_MAX, CONNECTION_STREAM_COUNT_MAX,
    CONSENSUS_REQUEST_BYTES_MAX, CONSENSUS_REQUEST_COUNT_MAX, CONTENT_PACE, CONTROL_REQUEST_BYTES_MAX,
    CONTROL_REQUEST_COUNT_MAX, HELD_REFUSAL_COUNT_MAX, METADATA_PACE, NODE_REQUEST_BYTES_MAX,
    QUIC_CLIENT_COUNT_DEFAULT, REFUSAL_HOLD_MAX, REFUSED_STREAM_COUNT, REFUSED_TIME, REQUEST_RETRY_MS,
    RUNNING_COUNT_MIN, TCP_CLIENT_COUNT_DEFAULT, TIGHT_READ_COUNT_MAX,
};

/// A number of in-flight requests and their total size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Allowance {
    /// Number of requests.
    pub requests: usize,
    /// Total frame bytes.
    pub bytes: usize,
}

/// The limits beyond which a server responds with `Busy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// Maximum number of in-flight requests per connection. Consensus is not counted: a node has many groups.
    pub connection_requests: usize,
    /// Maximum number of client connections over TCP. Listeners reserve further slots for nodes.
    pub client_connections: usize,
    /// The same over QUIC.
    pub quic_connections: usize,
    /// Number of clients' requests for metadata, and for content, that always may run at once.
    pub running_requests: usize,
    /// Capacity of each lane, in the order of [`Lane::ALL`].
    pub lanes: [Allowance; Lane::ALL.len()],
}

impl Load {
    /// Gives every lane the same capacity.
    pub fn even(connection_requests: usize, allowance: Allowance) -> Self {
        Self { connection_requests, lanes: [allowance; Lane::ALL.len()], ..Self::default() }
    }
}

impl Default for Load {
    fn default() -> Self {
        let allowance = |requests, bytes| Allowance { requests, bytes };
        Self {
            connection_requests: CONNECTION_REQUEST_COUNT_MAX as usize,
            client_connections: TCP_CLIENT_COUNT_DEFAULT,
            running_requests: RUNNING_COUNT_MIN,
            quic_connections: QUIC_CLIENT_COUNT_DEFAULT,
            lanes: [
                allowance(CONSENSUS_REQUEST_COUNT_MAX, CONSENSUS_REQUEST_BYTES_MAX),
                allowance(CONTROL_REQUEST_COUNT_MAX, CONTROL_REQUEST_BYTES_MAX),
                allowance(NODE_REQUEST_COUNT_MAX, NODE_REQUEST_BYTES_MAX),
                allowance(NODE_REQUEST_COUNT_MAX, NODE_REQUEST_BYTES_MAX),
            ],
        }
    }
}

/// Tracks a server's in-flight requests.
#[derive(Debug)]
pub(crate) struct Admission {
    load: Load,
    counters: Arc<Counters>,
    held: Mutex<InFlight>,
    metadata: Arc<FairQueue>,
    content: Arc<FairQueue>,
    /// Each refusal that is held back has a clone.
    held_refusals: Arc<()>,
}

#[derive(Debug, Default)]
struct InFlight {
    lanes: [Allowance; Lane::ALL.len()],
    /// Usage per caller; idle callers are omitted.
    callers: BTreeMap<Identity, [Allowance; Lane::ALL.len()]>,
    client_connections: usize,
    quic_connections: usize,
}

impl InFlight {
    fn connections(&mut self, transport: Transport) -> &mut usize {
        if transport == Transport::Quic { &mut self.quic_connections } else { &mut self.client_connections }
    }
}

/// One connection's share of the server's capacity.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionQuota(Arc<ConnectionState>);

#[derive(Debug)]
struct ConnectionState {
    admission: Arc<Admission>,
    identity: Identity,
    transport: Transport,
    requests: AtomicUsize,
    /// See [`Permit::read_turn`].
    reads: Arc<Semaphore>,
    /// When a refusal was last held back, or a line seen after one. Each that still is held has a clone.
    refused: Mutex<Option<(Instant, Arc<()>)>>,
}

/// A request's connection, lane and size, whether or not it is currently admitted.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    quota: ConnectionQuota,
    lane: Lane,
    bytes: usize,
}

/// A permit for one in-flight request.
#[derive(Debug)]
pub(crate) struct Permit(Claim);

impl Admission {
    pub(crate) fn new(load: Load, counters: Arc<Counters>) -> Arc<Self> {
        let [metadata, content] =
            [METADATA_PACE, CONTENT_PACE].map(|pace| FairQueue::new(pace, load.running_requests));
        Arc::new(Self {
            load,
            counters,
            held: Mutex::default(),
            metadata,
            content,
            held_refusals: Arc::default(),
        })
    }

    /// Admits a connection. `Busy` if there are too many client connections; the remaining slots are for
    /// nodes.
    pub(crate) fn connect(
        self: &Arc<Self>,
        identity: &Identity,
        transport: Transport,
    ) -> Result<ConnectionQuota> {
        if !identity.is_node() {
            let Load { client_connections, quic_connections, .. } = self.load;
            let mut held = self.lock();
            let count = held.connections(transport);
            if *count >= if transport == Transport::Quic { quic_connections } else { client_connections } {
                self.counters.count_refusal(Lane::Clients, BusyReason::Connections);
                self.counters.slowdowns().count(Shortage::Connections, Party::Person(identity.clone()));
                let full = format!("the node has {count} client connections; try again shortly");
                return Err(Error::busy(full, REQUEST_RETRY_MS));
            }
            *count += 1;
        }
        let (admission, identity) = (self.clone(), identity.clone());
        let (requests, reads) = (AtomicUsize::new(0), Arc::new(Semaphore::new(CONNECTION_READ_COUNT_MAX)));
        let refused = Mutex::default();
        Ok(ConnectionQuota(Arc::new(ConnectionState {
            admission,
            identity,
            transport,
            requests,
            reads,
            refused,
        })))
    }

    fn lock(&self) -> MutexGuard<'_, InFlight> {
        self.held.lock().expect("lock poisoned")
    }
}

impl ConnectionState {
    fn refused(&self) -> MutexGuard<'_, Option<(Instant, Arc<()>)>> {
        self.refused.lock().expect("lock poisoned")
    }
}

impl Drop for ConnectionState {
    fn drop(&mut self) {
        if !self.identity.is_node() {
            *self.admission.lock().connections(self.transport) -= 1;
        }
    }
}

impl ConnectionQuota {
    /// While requests are waiting for their turn, the pause before a client hears that one was refused. It has `left`
    /// of its `timeout`.
    pub(crate) fn hold_refusal(
        &self,
        timeout: Duration,
        left: Duration,
    ) -> Option<impl Future<Output = ()> + use<>> {
        let Admission { metadata, held_refusals, .. } = &*self.0.admission;
        let pause = (timeout * 3 / 4).min(REFUSAL_HOLD_MAX).checked_sub(timeout.saturating_sub(left))?;
        let has_room = Arc::strong_count(held_refusals) <= HELD_REFUSAL_COUNT_MAX;
        let place = (has_room && metadata.has_line()).then(|| held_refusals.clone())?;
        let mut refused = self.0.refused();
        let own_place = refused.take().map(|(_, held)| held).unwrap_or_default();
        *refused = Some((time::now(), own_place.clone()));
        Some(async move {
            time::sleep(pause).await;
            drop((place, own_place));
        })
    }

    /// From a refusal that is held back until the node has caught up: how many of the connection's requests are running, in
    /// line or being refused.
    pub(crate) fn demand_if_refused(&self) -> Option<usize> {
        let mut refused = self.0.refused();
        let (last, held) = refused.as_mut()?;
        let held_count = Arc::strong_count(held) - 1;
        if self.0.admission.metadata.has_line() {
            *last = time::now();
        } else if held_count == 0 && last.elapsed() >= REFUSED_TIME {
            *refused = None;
            return None;
        }
        Some(self.0.requests.load(Relaxed) + held_count)
    }

    /// Refuses a client's request for which QUIC would have no stream, beside `open` unanswered ones.
    pub(crate) fn check_streams(&self, lane: Lane, open: usize) -> Result<()> {
        let ConnectionState { admission, identity, requests, .. } = &*self.0;
        let is_throttled = lane == Lane::Clients
            && requests.load(Relaxed) >= REFUSED_STREAM_COUNT
            && self.0.refused().as_ref().is_some_and(|(last, _)| last.elapsed() < REFUSED_TIME);
        if open < CONNECTION_STREAM_COUNT_MAX as usize && !(is_throttled && admission.metadata.has_line()) {
            return Ok(());
        }
        admission.counters.count_refusal(lane, BusyReason::Connection);
        admission.counters.slowdowns().count(Shortage::Requests, Party::Person(identity.clone()));
        let full = format!("this connection has {open} unanswered requests; try again shortly");
        Err(Error::busy(full, REQUEST_RETRY_MS))
    }

    /// Admits a request of `bytes` before it is read, or reports the limit reached.
    pub(crate) fn admit(&self, method: u16, bytes: usize) -> Result<Permit> {
        Claim { quota: self.clone(), lane: Lane::of(&self.0.identity, method), bytes }.take()
    }
}

impl Claim {
    /// Admits or readmits the request.
    pub(crate) fn take(self) -> Result<Permit> {
        let connection = &*self.quota.0;
        let Admission { load, counters, .. } = &*connection.admission;
        let lane = self.lane as usize;
        let mut held = connection.admission.lock();
        let own = held.callers.get(&connection.identity).map_or(Allowance::default(), |own| own[lane]);
        let on_connection = connection.requests.load(Relaxed);
        let refused = if on_connection >= load.connection_requests && self.lane != Lane::Consensus {
            let full = format!("this connection has {on_connection} requests in progress");
            Some((BusyReason::Connection, full))
        } else {
            rejection_reason(load.lanes[lane], held.lanes[lane], own, self.bytes)
        };
        if let Some((reason, full)) = refused {
            counters.count_refusal(self.lane, reason);
            counters.slowdowns().count(Shortage::Requests, Party::Person(connection.identity.clone()));
            return Err(Error::busy(format!("{full}; try again shortly"), REQUEST_RETRY_MS));
        }
        let own = match held.callers.get_mut(&connection.identity) {
            Some(own) => own,
            None => held.callers.entry(connection.identity.clone()).or_default(),
        };
        own[lane].add(self.bytes);
        held.lanes[lane].add(self.bytes);
        connection.requests.fetch_add(1, Relaxed);
        drop(held);
        Ok(Permit(self))
    }
}

/// Why a caller with `own` of a lane's `held` usage cannot have `bytes` more, if it cannot.
fn rejection_reason(
    lane: Allowance,
    held: Allowance,
    own: Allowance,
    bytes: usize,
) -> Option<(BusyReason, String)> {
    let free = Allowance { requests: lane.requests - held.requests, bytes: lane.bytes - held.bytes };
    if free.requests == 0 {
        return Some((BusyReason::Requests, format!("the node has {} requests in progress", held.requests)));
    }
    if bytes > free.bytes {
        return Some((
            BusyReason::Bytes,
            format!("the node has {} bytes of requests in progress", held.bytes),
        ));
    }
    // An idle caller may take whatever is free, since one request can exceed half the capacity.
    let has_share = own.requests < free.requests && own.bytes + bytes <= free.bytes;
    if own.requests == 0 || has_share {
        return None;
    }
    let what = format!("this caller has {} requests with {} bytes in progress", own.requests, own.bytes);
    Some((BusyReason::Share, format!("{what}, and the rest is reserved for others")))
}

impl Allowance {
    fn add(&mut self, bytes: usize) {
        self.requests += 1;
        self.bytes += bytes;
    }

    fn remove(&mut self, bytes: usize) {
        self.requests -= 1;
        self.bytes -= bytes;
    }
}

impl Permit {
    pub(crate) fn lane(&self) -> Lane {
        self.0.lane
    }

    pub(crate) fn quota(&self) -> ConnectionQuota {
        self.0.quota.clone()
    }

    /// A request's size says nothing about its answer's. So a client's chunk reads take turns, each until its answer has
    /// been sent, and fewer of them near the memory budget.
    pub(crate) async fn read_turn(&self, method: u16) -> Option<OwnedSemaphorePermit> {
        let is_read = method == Method::GetChunk as u16 || method == Method::GetDelta as u16;
        if !is_read || self.lane() != Lane::Clients {
            return None;
        }
        let weight =
            if env::budget::is_tight() { CONNECTION_READ_COUNT_MAX / TIGHT_READ_COUNT_MAX } else { 1 };
        self.0.quota.0.reads.clone().acquire_many_owned(weight as u32).await.ok()
    }

    /// The queue in which a client's request takes its turn, what it shares out, and where refusals are counted. Search
    /// and the waits of devices have limits of their own.
    pub(crate) fn queue_for(&self, method: u16) -> Option<(Arc<FairQueue>, Shortage, Arc<Counters>)> {
        let Admission { metadata, content, counters, .. } = &*self.0.quota.0.admission;
        let method = Method::from_number(method).filter(|_| self.lane() == Lane::Clients)?;
        let (queue, shortage) = match method.role() {
            Some(Role::Block) => (content, Shortage::Content),
            Some(Role::Meta) => (metadata, Shortage::Metadata),
            None if method == Method::FetchMap => (metadata, Shortage::Metadata),
            None => return None,
        };
        Some((queue.clone(), shortage, counters.clone()))
    }

    /// A handle for readmitting the request after this permit is dropped.
    pub(crate) fn claim(&self) -> Claim {
        self.0.clone()
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let Claim { quota, lane, bytes } = &self.0;
        let (connection, lane) = (&*quota.0, *lane as usize);
        let mut held = connection.admission.lock();
        held.lanes[lane].remove(*bytes);
        let own = held.callers.get_mut(&connection.identity).expect("taken with the permit");
        own[lane].remove(*bytes);
        if own.iter().all(|allowance| allowance.requests == 0) {
            held.callers.remove(&connection.identity);
        }
        connection.requests.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use proto::Method;
    use types::{ErrorKind, NodeId};

    use super::*;

    fn user(name: &str) -> Identity {
        Identity::User(name.into())
    }

    fn admission(connection_requests: usize, requests: usize, bytes: usize) -> Arc<Admission> {
        Admission::new(Load::even(connection_requests, Allowance { requests, bytes }), Arc::default())
    }

    #[track_caller]
    fn refused<T: std::fmt::Debug>(got: Result<T>, part: &str) {
        let error = got.unwrap_err();
        assert!(error.kind() == ErrorKind::Busy && error.message().contains(part), "{error}");
    }

    /// I-BOUND: full means `Busy`.
    #[test]
    fn each_limit_refuses_and_recovers() {
        let admission = admission(2, 4, 100);
        let [a, b, c] =
            ["ann", "bob", "cyd"].map(|name| admission.connect(&user(name), Transport::Quic).unwrap());
        let read = Method::Stat as u16;
        let held = [a.admit(read, 20).unwrap(), a.admit(read, 20).unwrap()];
        refused(a.admit(read, 1), "this connection has 2");
        refused(b.admit(read, 61), "40 bytes");
        let more = [b.admit(read, 20).unwrap(), c.admit(read, 20).unwrap()];
        refused(c.admit(read, 0), "the node has 4 requests");
        drop((held, more));
        assert!(a.admit(read, 100).is_ok());
        assert!(admission.lock().callers.is_empty());
    }

    #[test]
    fn no_caller_holds_more_than_is_free() {
        // For a lane of 8 requests and 80 bytes: held by others, own 1-byte requests, new bytes -> admitted?
        for (others, own, bytes, want) in [
            (0, 0, 80, true),
            (0, 3, 1, true),
            (0, 4, 1, false),
            (2, 2, 1, true),
            (2, 3, 1, false),
            (7, 0, 1, true),
            (0, 1, 78, true),
            (0, 1, 79, false),
            (0, 1, 80, false),
        ] {
            let [lane, held, has] = [(8, 80), (others + own, others + own), (own, own)]
                .map(|(requests, bytes)| Allowance { requests, bytes });
            assert_eq!(rejection_reason(lane, held, has, bytes).is_none(), want, "{others} {own} {bytes}");
        }
    }

    #[test]
    fn lanes_have_separate_capacity() {
        let admission = admission(1, 2, 100);
        let node = admission.connect(&Identity::Node(NodeId(1)), Transport::Quic).unwrap();
        let quotas = ["ann", "bob"].map(|name| admission.connect(&user(name), Transport::Quic).unwrap());
        let _held = quotas.each_ref().map(|quota| quota.admit(Method::Stat as u16, 50).unwrap());
        refused(quotas[0].admit(Method::Stat as u16, 0), "in progress");
        let _raft = [(); 1].map(|()| node.admit(Method::Raft as u16, 100).unwrap());
        assert!(quotas[0].admit(Method::FetchStatus as u16, 0).is_err(), "the connection is full");
        assert!(
            admission
                .connect(&user("eve"), Transport::Quic)
                .unwrap()
                .admit(Method::FetchStatus as u16, 0)
                .is_ok()
        );
    }

    #[test]
    fn clients_leave_connections_to_nodes() {
        let load = Load { client_connections: 2, quic_connections: 3, ..Load::default() };
        let admission = Admission::new(load, Arc::default());
        let connect = |transport| admission.connect(&user("bob"), transport);
        let limits = [(Transport::Tcp, 2), (Transport::Quic, 3)];
        let held = limits.map(|(transport, count)| {
            let mut held = vec![admission.connect(&Identity::Anonymous, transport).unwrap()];
            held.extend((1..count).map(|_| connect(transport).unwrap()));
            refused(connect(transport), &format!("{count} client connections"));
            assert!(admission.connect(&Identity::Node(NodeId(1)), transport).is_ok());
            held
        });
        refused(connect(Transport::Grpc), "2 client connections");
        drop(held);
        assert!(connect(Transport::Tcp).is_ok() && connect(Transport::Quic).is_ok());
    }

    #[test]
    fn a_permit_can_be_released_and_reacquired() {
        let admission = admission(9, 1, 100);
        let [a, b] = ["ann", "bob"].map(|name| admission.connect(&user(name), Transport::Quic).unwrap());
        let permit = a.admit(Method::PullJournal as u16, 10).unwrap();
        let claim = permit.claim();
        drop(permit);
        let other = b.admit(Method::Stat as u16, 10).unwrap();
        refused(claim.clone().take(), "the node has 1 requests");
        drop(other);
        assert!(claim.take().is_ok());
    }
}
