//! Chunk operations: existence checks, writes and reads.

mod readable;
mod stats;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use net::Request;
use proto::block::{ChunkKind, GetChunk, PutChunk, PutHashed};
use proto::edge::{EdgeTicket, ExchangeTickets};
use proto::index::Pin;
use proto::lookalikes::FileLook;
use proto::namespace::{Freshness, RenewTickets, View};
use proto::pictures::IndexedFile;
use proto::replication::{Copies, PinLocal, PutLocal};
use proto::seal::{Receipt, Ticket};
use types::limits::{
    CHUNK_ATTEMPT_TIMEOUT, DISK_FULL_RETRY_MS, LEADER_ATTEMPT_TIMEOUT, PIN_COUNT_MAX, TICKET_RENEW_COUNT_MAX,
};
use types::{
    Advice, ChunkId, ChunkKey, Error, ErrorKind, NamespaceId, NodeId, PartitionId, Possession, Result, Scope,
};

use crate::batch::{BatchLimits, Batcher};
use crate::cluster::Cluster;
use crate::edge::EdgeLink;
use crate::lan::LanPeers;
use crate::limits::REGION_HOLDER_COUNT;
use crate::regions::PolicyCache;
use crate::route::is_elsewhere;
use crate::single_flight::SingleFlight;

/// A chunk that may already be stored, with its proof of possession.
type PinCandidate = (ChunkKey, Possession);

type PinBatcher = Batcher<PinCandidate, Option<Receipt>>;

const PIN_LIMITS: BatchLimits =
    BatchLimits { count_max: PIN_COUNT_MAX, size_max: usize::MAX, in_flight_max: 2 };

/// The kind of chunk read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// A whole data chunk.
    Data,
    /// A byte range of a data chunk. The server authenticates the frames that it decrypts; the client cannot
    /// verify a range against the chunk id.
    Excerpt((u32, u32)),
    /// A manifest node, and tickets for its entries.
    Node,
}

/// A ticket, and the chunk that it is for.
type HeldTicket = (ChunkId, Ticket);

/// A file, and the namespace that it is going to.
type Upload = (NamespaceId, FileLook);

/// The chunk client. Batches pins across files.
#[derive(Debug)]
pub struct Blocks {
    pub(crate) cluster: Arc<Cluster>,
    pins: Mutex<BTreeMap<(PartitionId, Copies), Arc<PinBatcher>>>,
    renewals: Mutex<BTreeMap<PartitionId, Arc<Batcher<HeldTicket, Ticket>>>>,
    lookalikes: OnceLock<Batcher<Upload, Vec<IndexedFile>>>,
    referrals: OnceLock<Batcher<HeldTicket, Option<Receipt>>>,
    home: Option<NamespaceId>,
    pub(crate) single_flight: SingleFlight,
    pub(crate) policies: PolicyCache,
    pub(crate) edge: Option<Arc<EdgeLink>>,
    pub(crate) lan: Option<Arc<LanPeers>>,
}

impl Blocks {
    /// Creates a chunk client that uses this cluster view.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self {
            cluster,
            pins: Mutex::default(),
            renewals: Mutex::default(),
            lookalikes: OnceLock::new(),
            referrals: OnceLock::new(),
            home: None,
            single_flight: SingleFlight::default(),
            policies: PolicyCache::default(),
            edge: None,
            lan: None,
        }
    }

    /// Downloads file content from this edge while it works, and otherwise from the cluster.
    #[must_use]
    pub fn with_edge(self, edge: Option<Arc<EdgeLink>>) -> Self {
        Self { edge, ..self }
    }

    /// Asks these peers for file content first, and offers them what is downloaded.
    #[must_use]
    pub fn with_lan(self, lan: Option<Arc<LanPeers>>) -> Self {
        Self { lan, ..self }
    }

    /// Sends no copy of a large file that is in this namespace, or in a folder that is mounted there.
    #[must_use]
    pub fn with_home(self, home: Option<NamespaceId>) -> Self {
        Self { home, ..self }
    }

    /// Any node can exchange tickets; the first chunk picks one nearby.
    pub(crate) async fn exchange_tickets(&self, request: &ExchangeTickets) -> Result<Vec<EdgeTicket>> {
        let Some((first, _)) = request.tickets.first() else { return Ok(Vec::new()) };
        self.call_holders(first, Request::of(request, Bytes::new()), |_, reply| {
            reply.answer::<ExchangeTickets>()
        })
        .await
    }

    /// The local file system and random source.
    pub(crate) fn env(&self) -> &env::Env {
        &self.cluster.env
    }

    /// Renews a ticket. Returns `Denied` if the caller has lost read access.
    pub async fn renew(&self, chunk: ChunkId, ticket: Ticket) -> Result<Ticket> {
        let partition = self.cluster.map().namespace_partition(ticket.namespace);
        let start = || {
            let cluster = self.cluster.clone();
            let limits = BatchLimits { count_max: TICKET_RENEW_COUNT_MAX, ..PIN_LIMITS };
            Arc::new(Batcher::start(limits, move |held| renew(cluster.clone(), held)))
        };
        let batcher =
            self.renewals.lock().expect("lock poisoned").entry(partition).or_insert_with(start).clone();
        batcher.call((chunk, ticket), size_of::<HeldTicket>()).await
    }

    /// A receipt if the caller has lately sent the chunk; it cannot be collected before the receipt is too old for a commit.
    pub async fn pin(&self, chunk: ChunkKey, possession: Possession) -> Result<Option<Receipt>> {
        self.pin_copies(chunk, possession, Copies::Two).await
    }

    /// Like [`Blocks::pin`], but for this many regions if the cluster has them.
    pub async fn pin_copies(
        &self,
        chunk: ChunkKey,
        possession: Possession,
        copies: Copies,
    ) -> Result<Option<Receipt>> {
        self.cluster.ask_index(|| self.pin_once(chunk, possession, copies)).await
    }

    async fn pin_once(
        &self,
        chunk: ChunkKey,
        possession: Possession,
        copies: Copies,
    ) -> Result<Option<Receipt>> {
        let partition = self.cluster.map().stores_near(self.cluster.region())[0].partition(&chunk.id);
        let start = || {
            let cluster = self.cluster.clone();
            Arc::new(Batcher::start(PIN_LIMITS, move |chunks| {
                pin(cluster.clone(), (partition, copies), chunks)
            }))
        };
        let batcher =
            self.pins.lock().expect("lock poisoned").entry((partition, copies)).or_insert_with(start).clone();
        batcher.call((chunk, possession), size_of::<PinCandidate>()).await
    }

    /// Stores a chunk: durable and registered on return.
    pub async fn put_chunk(
        &self,
        chunk: ChunkKey,
        kind: ChunkKind,
        receipts: Vec<Receipt>,
        bytes: Bytes,
    ) -> Result<Receipt> {
        self.put_copies(chunk, kind, receipts, bytes, Copies::Two).await
    }

    /// Like [`Blocks::put_chunk`], but in this many regions if the cluster has them.
    pub async fn put_copies(
        &self,
        chunk: ChunkKey,
        kind: ChunkKind,
        receipts: Vec<Receipt>,
        bytes: Bytes,
        copies: Copies,
    ) -> Result<Receipt> {
        let ChunkKey { id, scope } = chunk;
        self.put(PutChunk { scope, id, kind, receipts, namespace: None }, bytes, copies, None).await
    }

    /// `possession` says that the caller has just computed it and the id from these bytes.
    pub(crate) async fn put(
        &self,
        put: PutChunk,
        bytes: Bytes,
        copies: Copies,
        possession: Option<Possession>,
    ) -> Result<Receipt> {
        let request = |node| match (possession.filter(|_| self.is_own(node)), copies) {
            (Some(possession), _) => {
                Request::of(&PutHashed { put: put.clone(), possession, copies }, bytes.clone())
            }
            (None, Copies::One) => Request::of(&PutLocal(put.clone()), bytes.clone()),
            (None, Copies::Two) => Request::of(&put, bytes.clone()),
        };
        let reply = self.call_holders_with(&put.id, request, |_, reply| reply.answer::<PutChunk>()).await;
        Ok(reply.map_err(|e| e.context(format!("storing chunk {}", put.id)))?.receipt)
    }

    /// Whether this is a node's front end, which has its users' bytes already.
    pub(crate) fn is_in_node(&self) -> bool {
        self.cluster.dial.own_node().is_some()
    }

    fn is_own(&self, node: NodeId) -> bool {
        self.cluster.dial.own_node() == Some(node)
    }

    /// Reads a chunk, or a part of it, and checks that it is the one asked for (I-READ). A manifest node comes with its
    /// entries' tickets.
    pub async fn get_chunk(
        &self,
        id: ChunkId,
        wanted: Wanted,
        ticket: Ticket,
    ) -> Result<(Bytes, Vec<Ticket>)> {
        let (kind, range) = match wanted {
            Wanted::Data => (ChunkKind::Data, None),
            Wanted::Excerpt(range) => (ChunkKind::Data, Some(range)),
            Wanted::Node => (ChunkKind::ManifestNode, None),
        };
        let request = Request::of(&GetChunk { id, ticket, kind, range }, Bytes::new());
        let checked = |node, reply: net::Reply| {
            let found = match wanted {
                // This process has just decrypted it with a key that is derived from the id.
                Wanted::Data if self.is_own(node) => id,
                Wanted::Data => chunk::chunk_id(&reply.body),
                Wanted::Excerpt(_) => id,
                Wanted::Node => chunk::manifest::node_id(&reply.body),
            };
            if found != id {
                return Err(Error::unavailable(format!("a node answered with {found}")));
            }
            let tickets = reply.answer::<GetChunk>()?.tickets;
            Ok((reply.body, tickets))
        };
        let read = self.call_holders(&id, request, checked).await;
        read.map_err(|e| e.context(format!("reading chunk {id}")))
    }

    /// Tries the holders of the chunk's slots in turn, starting with the first live one, until the deadline.
    pub(crate) async fn call_holders<T>(
        &self,
        id: &ChunkId,
        request: Request,
        accept: impl Fn(NodeId, net::Reply) -> Result<T>,
    ) -> Result<T> {
        self.call_holders_with(id, |_| request.clone(), accept).await
    }

    async fn call_holders_with<T>(
        &self,
        id: &ChunkId,
        request: impl Fn(NodeId) -> Request,
        accept: impl Fn(NodeId, net::Reply) -> Result<T>,
    ) -> Result<T> {
        let mut deadline = self.cluster.deadline();
        for attempt in 0.. {
            let mut holder_count = 0;
            let outcome = match self.holders(id) {
                Ok(holders) => {
                    holder_count = holders.len();
                    let node = holders[attempt % holders.len()];
                    let started = env::time::now();
                    let timeout = CHUNK_ATTEMPT_TIMEOUT.min(deadline.saturating_duration_since(started));
                    let reply = self.cluster.call_node(node, request(node), timeout).await;
                    // The timeout leaves out the time that a slow link takes, and so must the deadline.
                    deadline += started.elapsed().saturating_sub(timeout);
                    if reply.is_ok() {
                        self.cluster.retries.note_success();
                    }
                    reply.and_then(|reply| accept(node, reply))
                }
                Err(e) => Err(e),
            };
            match outcome {
                Ok(done) => return Ok(done),
                // Retrying will not free disk space, but another region may have some.
                Err(e) if e.advice() == Advice::Retry(DISK_FULL_RETRY_MS.into()) => {
                    if !self.cluster.map().has_regions() || attempt + 1 >= holder_count {
                        return Err(e);
                    }
                }
                // Try another node: this one's clock may be wrong.
                Err(e) if e.kind() == ErrorKind::Denied && attempt + 1 < holder_count => {}
                Err(e) => self.cluster.recover(e, attempt, deadline).await?,
            }
        }
        unreachable!("the loop ends by returning")
    }

    /// The chunk's coordinators in the nearest live region, then those in the others; never empty.
    pub(crate) fn holders(&self, id: &ChunkId) -> Result<Vec<NodeId>> {
        let map = self.cluster.map();
        let count = if map.has_regions() { REGION_HOLDER_COUNT } else { usize::MAX };
        let mut holders = Vec::new();
        for store in map.stores_near(self.cluster.region()) {
            if store.table.is_some() || !map.has_regions() {
                holders.extend(store.coordinators(id)?.into_iter().take(count));
            }
        }
        if holders.is_empty() {
            return Err(Error::unavailable(format!("no node that holds chunk {id} is up")));
        }
        // A node with disks coordinates its own front ends' chunks, which saves them a trip over the network.
        if let Some(own) = self.cluster.dial.own_node().filter(|own| *own != holders[0])
            && map.region_of(own) == map.region_of(holders[0])
            && map.disks.iter().any(|(id, disk)| disk.node == own && map.is_live(*id))
        {
            holders.retain(|node| *node != own);
            holders.insert(0, own);
        }
        Ok(holders)
    }
}

/// The batched request behind [`Blocks::renew`]. One request per namespace, so that losing access to one does
/// not fail the others.
async fn renew(cluster: Arc<Cluster>, held: Vec<HeldTicket>) -> Result<Vec<Result<Ticket>>> {
    let mut renewed: Vec<Result<Ticket>> = held.iter().map(|(_, ticket)| Ok(*ticket)).collect();
    let namespaces: BTreeSet<NamespaceId> = held.iter().map(|(_, ticket)| ticket.namespace).collect();
    for namespace in namespaces {
        let indices: Vec<usize> = (0..held.len()).filter(|at| held[*at].1.namespace == namespace).collect();
        let tickets = indices.iter().map(|at| held[*at]).collect();
        let view = View { namespace, freshness: Freshness::Linearizable };
        match cluster.ask(namespace.slot(), &RenewTickets { view, tickets }).await {
            Ok(answer) => {
                indices.into_iter().zip(answer.tickets).for_each(|(at, ticket)| renewed[at] = Ok(ticket));
            }
            Err(e) => indices.into_iter().for_each(|at| renewed[at] = Err(e.clone())),
        }
    }
    Ok(renewed)
}

/// The batched request behind [`Blocks::pin`]: one per scope.
async fn pin(
    cluster: Arc<Cluster>,
    (partition, copies): (PartitionId, Copies),
    wanted: Vec<PinCandidate>,
) -> Result<Vec<Result<Option<Receipt>>>> {
    let mut receipts = vec![Ok(None); wanted.len()];
    let scopes: BTreeSet<Scope> = wanted.iter().map(|(chunk, _)| chunk.scope).collect();
    for scope in scopes {
        let indices: Vec<usize> = (0..wanted.len()).filter(|at| wanted[*at].0.scope == scope).collect();
        let chunks = indices.iter().map(|at| (wanted[*at].0.id, wanted[*at].1)).collect();
        let pin = Pin { partition, scope, chunks };
        let request = match copies {
            Copies::One => Request::of(&PinLocal(pin), Bytes::new()),
            Copies::Two => Request::of(&pin, Bytes::new()),
        };
        // If this region's index is down, the chunks are uploaded, which any region can serve.
        let has_regions = cluster.map().has_regions();
        let deadline =
            if has_regions { env::time::now() + LEADER_ATTEMPT_TIMEOUT } else { cluster.deadline() };
        let pinned = match cluster.send_until(partition, request, LEADER_ATTEMPT_TIMEOUT, deadline).await {
            Err(e) if has_regions && e.is_transient() && !is_elsewhere(&e) => continue,
            reply => reply?.answer::<Pin>()?,
        };
        indices.into_iter().zip(pinned.receipts).for_each(|(at, receipt)| receipts[at] = Ok(receipt));
    }
    Ok(receipts)
}
