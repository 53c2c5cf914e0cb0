//! Connects a node's services to other nodes through the client library.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use client::{BatchLimits, Batcher, Blocks, Cluster, Wanted};
use env::time::Instant;
use net::{Dial, Reply, Request, Target};
use proto::Method;
use proto::archive::FetchArchived;
use proto::cluster::{FilledSlot, FinishSync};
use proto::index::{
    Amend, Amendment, ChunkList, FetchIndexStats, KnownChunk, ListChunks, LookUp, Pin, PinArrived, Recode,
    Register, Registration, SentChunk,
};
use proto::keys::{FetchKeys, Keys};
use proto::map::ROOT;
use proto::quotas::CountChunk;
use proto::replication::{Copies, PinLocal};
use proto::seal::{Receipt, Ticket};
use tracing::{info, warn};
use types::limits::{
    BATCH_OP_COUNT_MAX, CHUNK_ATTEMPT_TIMEOUT, LEADER_ATTEMPT_TIMEOUT, LEADER_WAIT_TIMEOUT,
    LOG_REMINDER_PERIOD,
};
use types::{
    ChunkId, ChunkKey, Epoch, Error, ErrorKind, GcEpoch, Generation, NodeId, PartitionId, Possession, Result,
    Scope, Slot,
};

/// Sends Raft messages to other nodes over dedicated connections, so that heartbeats do not wait behind
/// shards.
#[derive(Debug)]
pub struct RaftLinks {
    cluster: Arc<Cluster>,
    /// Reachability of each peer.
    contacts: Mutex<BTreeMap<NodeId, Contact>>,
}

/// Tracks a peer's reachability for logging: on each change, and periodically while it is down.
#[derive(Debug, Default)]
struct Contact {
    silent: Option<Silence>,
}

#[derive(Debug)]
struct Silence {
    since: Instant,
    logged: Instant,
}

impl Contact {
    /// Records a success. Returns the length of the outage that it ends, if any.
    fn answered(&mut self, now: Instant) -> Option<Duration> {
        self.silent.take().map(|silence| now.saturating_duration_since(silence.since))
    }

    /// Records a failure. Returns the outage's length if it is time to log it.
    fn failed(&mut self, now: Instant) -> Option<Duration> {
        let is_new = self.silent.is_none();
        let silence = self.silent.get_or_insert(Silence { since: now, logged: now });
        if !is_new && now < silence.logged + LOG_REMINDER_PERIOD {
            return None;
        }
        silence.logged = now;
        Some(now.saturating_duration_since(silence.since))
    }
}

impl RaftLinks {
    /// Links through `cluster`.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, contacts: Mutex::default() }
    }

    /// Logs reachability once per peer, since every group sends several messages a second.
    fn note(&self, target: NodeId, answer: &Result<Reply>) {
        let now = env::time::now();
        let mut contacts = self.contacts.lock().expect("lock poisoned");
        let contact = contacts.entry(target).or_default();
        match answer {
            Err(e) if e.kind() == ErrorKind::Unavailable => {
                if let Some(silent) = contact.failed(now) {
                    warn!(node = %target, silent_s = silent.as_secs(), "a node is not responding to Raft messages: {e}");
                }
            }
            _ => {
                if let Some(silent) = contact.answered(now) {
                    info!(node = %target, silent_s = silent.as_secs(), "a node is responding to Raft messages again");
                }
            }
        }
    }
}

#[async_trait]
impl raft::Network for RaftLinks {
    async fn send(&self, target: NodeId, message: Bytes, timeout: Duration) -> Result<Bytes> {
        let request = Request { method: Method::Raft as u16, header: Bytes::new(), body: message };
        let answer = self.cluster.call_node(target, request, timeout).await;
        self.note(target, &answer);
        Ok(answer?.body)
    }
}

/// Rewrites a peer's rejection of this node, so that the caller does not mistake it for a rejection of
/// itself.
fn mask_node_rejection(e: Error) -> Error {
    match net::is_certificate_rejection(&e) {
        true => {
            Error::unavailable(format!("this node is rejected by its peers, ask another ({})", e.message()))
        }
        false => e,
    }
}

/// A node's connections, used for requests on behalf of users.
pub struct OnBehalf(pub Arc<dyn Dial>);

#[async_trait]
impl Dial for OnBehalf {
    async fn call(&self, target: &Target, request: Request, timeout: Duration) -> Result<Reply> {
        self.0.call(target, request, timeout).await.map_err(mask_node_rejection)
    }

    fn own_node(&self) -> Option<NodeId> {
        self.0.own_node()
    }
}

/// The metaserver's access to other nodes.
#[derive(Debug)]
pub struct MetaLinks {
    cluster: Arc<Cluster>,
    blocks: Blocks,
}

impl MetaLinks {
    /// Links through `cluster`.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { blocks: Blocks::new(cluster.clone()), cluster }
    }
}

#[async_trait]
impl metaserver::Links for MetaLinks {
    async fn ask_slot(&self, slot: Slot, request: Request, attempt: Duration) -> Result<Reply> {
        self.cluster
            .send_until(slot, request, attempt, self.cluster.deadline())
            .await
            .map_err(mask_node_rejection)
    }

    async fn ask(&self, partition: PartitionId, request: Request, attempt: Duration) -> Result<Reply> {
        let answer = self.cluster.send_until(partition, request, attempt, self.cluster.deadline()).await;
        answer.map_err(mask_node_rejection)
    }

    async fn call_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply> {
        self.cluster.call_node(node, request, timeout).await.map_err(mask_node_rejection)
    }

    async fn read_node(&self, id: ChunkId, ticket: Ticket) -> Result<Bytes> {
        self.blocks
            .get_chunk(id, Wanted::Node, ticket)
            .await
            .map(|(bytes, _)| bytes)
            .map_err(mask_node_rejection)
    }

    async fn read_head(&self, id: ChunkId, ticket: Ticket, size: u32) -> Result<Bytes> {
        let read = self.blocks.get_chunk(id, Wanted::Excerpt((0, size)), ticket).await;
        read.map(|(bytes, _)| bytes).map_err(mask_node_rejection)
    }
}

/// The queues in front of one index partition.
#[derive(Debug)]
struct IndexQueues {
    registrations: Batcher<Registration, Option<Receipt>>,
    arrivals: Batcher<SentChunk, Option<Receipt>>,
}

/// The blockserver's access to other nodes and to its region's index. Batches what each written chunk needs.
#[derive(Debug)]
pub struct BlockLinks {
    cluster: Arc<Cluster>,
    registers: Mutex<BTreeMap<PartitionId, Arc<IndexQueues>>>,
}

impl BlockLinks {
    /// Links through `cluster`.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        let known = cluster.map().store(cluster.region()).map(|store| store.partitions()).unwrap_or_default();
        let links = Self { cluster, registers: Mutex::default() };
        // Start them now, so that an idle node has the same tasks before and after its first write.
        known.into_iter().for_each(|partition| drop(links.batcher(partition)));
        links
    }

    fn batcher(&self, partition: PartitionId) -> Arc<IndexQueues> {
        let start = || {
            let limits =
                BatchLimits { count_max: BATCH_OP_COUNT_MAX, size_max: usize::MAX, in_flight_max: 2 };
            let (cluster, other) = (self.cluster.clone(), self.cluster.clone());
            Arc::new(IndexQueues {
                registrations: Batcher::start(limits, move |chunks| {
                    register(cluster.clone(), partition, chunks)
                }),
                arrivals: Batcher::start(limits, move |chunks| pin_arrived(other.clone(), partition, chunks)),
            })
        };
        self.registers.lock().expect("lock poisoned").entry(partition).or_insert_with(start).clone()
    }

    async fn pin_once(
        &self,
        scope: Scope,
        chunks: &[(ChunkId, Possession)],
        copies: Copies,
    ) -> Result<BTreeMap<ChunkId, Receipt>> {
        let mut batches: BTreeMap<PartitionId, Vec<_>> = BTreeMap::new();
        for chunk in chunks {
            batches.entry(self.partition(&chunk.0)?).or_default().push(*chunk);
        }
        let mut receipts = BTreeMap::new();
        for (partition, chunks) in batches {
            let pin = Pin { partition, scope, chunks: chunks.clone() };
            let pinned = match copies {
                Copies::One => self.cluster.ask(partition, &PinLocal(pin)).await,
                Copies::Two => self.cluster.ask(partition, &pin).await,
            };
            let answers = chunks.into_iter().zip(pinned.map_err(mask_node_rejection)?.receipts);
            receipts.extend(answers.filter_map(|((id, _), receipt)| Some((id, receipt?))));
        }
        Ok(receipts)
    }

    async fn look_up_once(&self, chunks: &[ChunkKey]) -> Result<Vec<Option<KnownChunk>>> {
        let (map, mut found) = (self.cluster.map(), Vec::with_capacity(chunks.len()));
        let store = map.store(self.cluster.region())?;
        let partition_of = |chunk: &ChunkKey| store.partition(&chunk.id);
        for chunks in chunks.chunk_by(|a, b| partition_of(a) == partition_of(b)) {
            for chunks in chunks.chunks(BATCH_OP_COUNT_MAX) {
                let (partition, chunks) = (partition_of(&chunks[0]), chunks.to_vec());
                let count = chunks.len();
                let answer = self.cluster.ask(partition, &LookUp { partition, chunks }).await?;
                if answer.chunks.len() != count {
                    return Err(Error::unavailable("the index's response omits some chunks"));
                }
                found.extend(answer.chunks);
            }
        }
        Ok(found)
    }

    async fn list_once(
        &self,
        (first, last): (ChunkId, ChunkId),
        after: Option<ChunkKey>,
        flagged: bool,
        fence: Epoch,
    ) -> Result<ChunkList> {
        // The range may span partitions; each page comes from one.
        let map = self.cluster.map();
        let mut from = after.map_or(first, |after| after.id).slot();
        for (partition, end) in map.store(self.cluster.region())?.index.from(from) {
            let is_last = end >= last.slot();
            let (first, last) = (first.max(ChunkId::first_of(from)), last.min(ChunkId::last_of(end)));
            from = Slot::new(end.number() + 1).unwrap_or(end);
            let question = ListChunks { partition, first, last, after, flagged, fence };
            let page = self.cluster.ask(partition, &question).await?;
            check_page(&page, (first, last), after)?;
            if !page.chunks.is_empty() || is_last {
                return Ok(ChunkList { more: page.more || !is_last, ..page });
            }
        }
        unreachable!("the last range has the last slot")
    }

    fn partition(&self, chunk: &ChunkId) -> Result<PartitionId> {
        Ok(self.cluster.map().store(self.cluster.region())?.partition(chunk))
    }
}

/// `Corrupt` unless the page continues after `after`, is sorted and in range, and has a plausible `more`.
/// Otherwise pagination might never end.
fn check_page(page: &ChunkList, (first, last): (ChunkId, ChunkId), after: Option<ChunkKey>) -> Result<()> {
    let mut before = after;
    for known in &page.chunks {
        let chunk = known.stored.chunk;
        if before >= Some(chunk) || !(first..=last).contains(&chunk.id) {
            return Err(Error::corrupt(format!("a page of the index has {chunk} after {before:?}")));
        }
        before = Some(chunk);
    }
    if page.more && page.chunks.is_empty() {
        return Err(Error::corrupt("the index returned an empty page but reported more entries"));
    }
    Ok(())
}

async fn register(
    cluster: Arc<Cluster>,
    partition: PartitionId,
    chunks: Vec<Registration>,
) -> Result<Vec<Result<Option<Receipt>>>> {
    let registered = cluster.ask(partition, &Register { partition, chunks }).await?;
    Ok(registered.receipts.into_iter().map(Ok).collect())
}

async fn pin_arrived(
    cluster: Arc<Cluster>,
    partition: PartitionId,
    chunks: Vec<SentChunk>,
) -> Result<Vec<Result<Option<Receipt>>>> {
    let pinned =
        cluster.ask(partition, &PinArrived { partition, chunks }).await.map_err(mask_node_rejection)?;
    Ok(pinned.receipts.into_iter().map(Ok).collect())
}

#[async_trait]
impl blockserver::ClusterLinks for BlockLinks {
    async fn call_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply> {
        self.cluster.call_live_node(node, request, timeout).await.map_err(mask_node_rejection)
    }

    async fn register(&self, chunk: Registration) -> Result<Option<Receipt>> {
        let attempt = || async {
            let partition = self.partition(&chunk.stored.chunk.id)?;
            self.batcher(partition).registrations.call(chunk.clone(), size_of::<Registration>()).await
        };
        self.cluster.ask_index(attempt).await
    }

    async fn pin_arrived(&self, chunk: SentChunk) -> Result<Option<Receipt>> {
        let attempt = || async {
            self.batcher(self.partition(&chunk.0.id)?).arrivals.call(chunk, size_of::<SentChunk>()).await
        };
        self.cluster.ask_index(attempt).await
    }

    async fn count_chunk(&self, question: &CountChunk) -> Result<Option<u64>> {
        self.cluster.ask(question.holder.slot(), question).await.map_err(mask_node_rejection)
    }

    async fn recode(&self, from: Generation, to: Registration) -> Result<bool> {
        let attempt = || async {
            let partition = self.partition(&to.stored.chunk.id)?;
            self.cluster.ask(partition, &Recode { partition, from, to: to.clone() }).await
        };
        self.cluster.ask_index(attempt).await
    }

    async fn pin(
        &self,
        scope: Scope,
        chunks: Vec<(ChunkId, Possession)>,
        copies: Copies,
    ) -> Result<BTreeMap<ChunkId, Receipt>> {
        self.cluster.ask_index(|| self.pin_once(scope, &chunks, copies)).await
    }

    async fn fetch_keys(&self) -> Result<Keys> {
        let (newest, deadline) = (FetchKeys { stale_ok: false }, env::time::now() + LEADER_WAIT_TIMEOUT);
        match self.cluster.ask_until(ROOT, &newest, LEADER_ATTEMPT_TIMEOUT, deadline).await {
            // Without a quorum, writes fail but existing data stays readable.
            Err(e) if e.is_transient() => self.cluster.ask_root(&FetchKeys { stale_ok: true }).await,
            answer => answer,
        }
    }

    async fn look_up_all(&self, chunks: Vec<ChunkKey>) -> Result<Vec<Option<KnownChunk>>> {
        self.cluster.ask_index(|| self.look_up_once(&chunks)).await
    }

    async fn index_epoch(&self, newest: GcEpoch) -> Result<GcEpoch> {
        let (map, mut epoch) = (self.cluster.map(), newest);
        if map.has_regions() {
            for partition in map.store(self.cluster.region())?.partitions() {
                epoch = epoch.min(self.cluster.ask(partition, &FetchIndexStats { partition }).await?.epoch);
            }
        }
        Ok(epoch)
    }

    async fn list_chunks(
        &self,
        range: (ChunkId, ChunkId),
        after: Option<ChunkKey>,
        flagged: bool,
        fence: Epoch,
    ) -> Result<ChunkList> {
        self.cluster.ask_index(|| self.list_once(range, after, flagged, fence)).await
    }

    async fn amend(&self, amendment: Amendment) -> Result<bool> {
        let attempt = || async {
            let partition = self.partition(&amendment.chunk.id)?;
            self.cluster.ask(partition, &Amend { partition, amendments: vec![amendment] }).await
        };
        Ok(self.cluster.ask_index(attempt).await?.done == [true])
    }

    async fn finish_sync(&self, slots: Vec<FilledSlot>) -> Result<()> {
        self.cluster.ask_root(&FinishSync { slots }).await
    }

    async fn fetch_archived(&self, chunk: ChunkKey) -> Result<Bytes> {
        let (request, deadline) =
            (Request::of(&FetchArchived(chunk), Bytes::new()), env::time::now() + CHUNK_ATTEMPT_TIMEOUT);
        let reply = self.cluster.send_until(ROOT, request, CHUNK_ATTEMPT_TIMEOUT, deadline).await;
        Ok(reply.map_err(mask_node_rejection)?.body)
    }

    async fn refresh_map(&self) {
        self.cluster.refresh_map(self.cluster.map().epoch).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_of_the_node_is_not_passed_on_to_its_clients() {
        let node_error = Error::denied("tcp 10.0.0.2:7400: it was revoked")
            .with_code(types::ErrorCode::CertificateRefused);
        assert_eq!(mask_node_rejection(node_error).kind(), types::ErrorKind::Unavailable);
        let user_error = Error::denied("wrong name or password");
        assert_eq!(mask_node_rejection(user_error.clone()), user_error);
    }

    #[test]
    fn a_silence_is_reported_at_its_start_at_its_end_and_periodically() {
        let (start, mut contact) = (env::time::now(), Contact::default());
        let period = LOG_REMINDER_PERIOD.as_secs();
        let after = |s| Duration::from_secs(s);
        assert_eq!(contact.answered(start), None);
        for (s, want) in [
            (0, Some(0)),
            (1, None),
            (period - 1, None),
            (period, Some(period)),
            (period + 1, None),
            (2 * period + 1, Some(2 * period + 1)),
        ] {
            assert_eq!(contact.failed(start + after(s)), want.map(after), "{s}");
        }
        assert_eq!(contact.answered(start + after(200)), Some(after(200)));
        assert_eq!(contact.answered(start + after(201)), None);
        assert_eq!(contact.failed(start + after(202)), Some(Duration::ZERO));
    }
}
