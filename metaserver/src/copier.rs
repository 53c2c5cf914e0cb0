//! Copies content until enough writable regions hold it (I-REGION).
//!
//! Owns: finding a chunk's regions, and choosing where to copy it. The bytes travel between blockservers.
//! Knows nothing of: policies, namespaces, copy scheduling.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use chunk::manifest::parse_node;
use env::Clock;
use futures::future::{BoxFuture, FutureExt, Shared, try_join_all};
use futures::stream::{self, StreamExt, TryStreamExt};
use net::Request;
use proto::block::ChunkKind;
use proto::map::ClusterMap;
use proto::replication::{ChunksLocated, Copies, GetLocal, ImportChunk, LocateChunks, PinCopies};
use proto::seal::ClusterSecret;
use proto::store::ChunkStore;
use tokio::sync::watch;
use tree::namespace::References;
use types::limits::{CHUNK_ATTEMPT_TIMEOUT, LEADER_ATTEMPT_TIMEOUT, PIN_COUNT_MAX};
use types::{
    ChunkId, ChunkKey, Error, ErrorKind, GcEpoch, Identity, NamespaceId, NodeId, PartitionId, RegionId,
    Result, Scope,
};

use crate::limits::{COPIES_IN_FLIGHT, COPY_JOB_COUNT_MAX, COPY_RESULT_KEEP, GC_NODES_IN_FLIGHT};
use crate::links::Links;

/// The regions that hold each chunk.
type Locations = BTreeMap<ChunkKey, BTreeSet<RegionId>>;

/// What requests must agree on to share a job.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CopyKey {
    chunks: Vec<ChunkId>,
    nodes: Vec<ChunkId>,
    scopes: BTreeSet<Scope>,
    copies: Copies,
    regions_revision: u64,
    /// A job's pins are too old for the receipts of a later epoch.
    gc_epoch: GcEpoch,
}

type CopyJob = Shared<BoxFuture<'static, Result<u64>>>;

/// Copies that requests wait for. They outlive a caller's attempt, and its retry joins them.
#[derive(Clone, Debug, Default)]
pub struct CopyJobs(Arc<Mutex<BTreeMap<CopyKey, CopyJob>>>);

/// Copies content between regions.
#[derive(Clone, Debug)]
pub struct Copier {
    /// The node whose identity is used to read manifest nodes.
    pub node: NodeId,
    /// Signs the tickets for reading manifest nodes.
    pub secret: ClusterSecret,
    /// Timestamps those tickets.
    pub clock: Clock,
    /// The node's cluster map.
    pub map: watch::Receiver<Arc<ClusterMap>>,
    /// Access to other nodes.
    pub links: Arc<dyn Links>,
    /// Running and just finished jobs; empty at first.
    pub jobs: CopyJobs,
}

impl Copier {
    /// Copies the chunks, including those that manifest nodes refer to, into at most as many regions as the
    /// cluster has, and pins the copies that exist. Without `copies`, only locates them.
    /// Returns the number of chunks that no reachable region has in any of the scopes. Another tenant's copy is of no use.
    pub async fn ensure(
        &self,
        content: References,
        scopes: BTreeSet<Scope>,
        copies: Option<Copies>,
    ) -> Result<u64> {
        let References { mut chunks, mut nodes, .. } = content;
        let mut missing = 0;
        while !chunks.is_empty() || !nodes.is_empty() {
            // Data first, which keeps the backlog of a large file small.
            let (list, count, kind) = match chunks.is_empty() {
                false => (&mut chunks, PIN_COUNT_MAX, ChunkKind::Data),
                true => (&mut nodes, GC_NODES_IN_FLIGHT, ChunkKind::ManifestNode),
            };
            let ids = BTreeSet::from_iter(list.split_off(list.len().saturating_sub(count)));
            let map = self.map.borrow().clone();
            let mut found = self.locate(&map, &ids, copies.is_some()).await?;
            found.retain(|chunk, _| scopes.contains(&chunk.scope));
            let mut doubtful = BTreeSet::new();
            if copies.is_some() && map.may_have_unregistered_chunks() {
                for scope in &scopes {
                    let chunks = Vec::from_iter(ids.iter().map(|id| id.within(*scope)));
                    doubtful.extend(self.rescue(&map, chunks, kind, &mut found).await);
                }
            }
            let readable = BTreeMap::from_iter(found.keys().map(|chunk| (chunk.id, *chunk)));
            missing +=
                ids.iter().filter(|id| !readable.contains_key(id) || doubtful.contains(*id)).count() as u64;
            if let Some(copies) = copies {
                let all = Vec::from_iter(
                    found
                        .iter()
                        .map(|(chunk, held)| self.copy(&map, ImportChunk(*chunk, kind), held, copies)),
                );
                stream::iter(all).buffer_unordered(COPIES_IN_FLIGHT).try_collect::<()>().await?;
            }
            if kind == ChunkKind::ManifestNode {
                for bytes in try_join_all(readable.into_values().map(|node| self.read_node(node))).await? {
                    let node = parse_node(&bytes)?;
                    let children = if node.level == 0 { &mut chunks } else { &mut nodes };
                    children.extend(node.entries.iter().map(|entry| entry.id));
                }
            }
        }
        Ok(missing)
    }

    /// Starts or joins the copying of content. The job returns the number of chunks that no reachable region has.
    pub fn job(&self, content: References, scopes: BTreeSet<Scope>, copies: Copies) -> Result<CopyJob> {
        let map = self.map.borrow().clone();
        let key = CopyKey {
            chunks: content.chunks.clone(),
            nodes: content.nodes.clone(),
            scopes: scopes.clone(),
            copies,
            regions_revision: map.regions.revision,
            gc_epoch: map.gc_epoch,
        };
        let mut jobs = self.jobs.0.lock().expect("lock poisoned");
        if let Some(job) = jobs.get(&key) {
            return Ok(job.clone());
        }
        if jobs.len() >= COPY_JOB_COUNT_MAX {
            return Err(Error::busy(
                "too many commits are waiting for a second region",
                COPY_RESULT_KEEP.as_millis() as u32,
            ));
        }
        let (copier, all) = (self.clone(), self.jobs.clone());
        let job = async move { copier.ensure(content, scopes, Some(copies)).await }.boxed().shared();
        jobs.insert(key.clone(), job.clone());
        let running = job.clone();
        env::task::spawn(async move {
            if running.await == Ok(0) {
                env::time::sleep(COPY_RESULT_KEEP).await;
            }
            all.0.lock().expect("lock poisoned").remove(&key);
        });
        Ok(job)
    }

    /// Reads a manifest node with this node's rights.
    pub async fn read_node(&self, node: ChunkKey) -> Result<Bytes> {
        let reader = Identity::Node(self.node).to_string();
        let ticket = self.secret.ticket(&reader, NamespaceId(0), &node, self.clock.agreed());
        self.links.read_node(node.id, ticket).await
    }

    async fn locate(&self, map: &ClusterMap, ids: &BTreeSet<ChunkId>, should_pin: bool) -> Result<Locations> {
        let mut batches: BTreeMap<(RegionId, PartitionId), Vec<ChunkId>> = BTreeMap::new();
        for store in map.stores().filter(ChunkStore::is_up) {
            ids.iter()
                .for_each(|id| batches.entry((store.region, store.partition(id))).or_default().push(*id));
        }
        let pending = batches.into_iter().map(|((region, partition), chunks)| async move {
            let request = LocateChunks { partition, chunks };
            let located = self.ask_index(&request, should_pin).await?;
            Ok::<_, Error>((region, request.chunks, located.0))
        });
        let mut found = Locations::new();
        for (region, ids, scopes) in try_join_all(pending).await? {
            for (id, scopes) in ids.into_iter().zip(scopes) {
                for scope in scopes {
                    found.entry(id.within(scope)).or_default().insert(region);
                }
            }
        }
        Ok(found)
    }

    async fn ask_index(&self, request: &LocateChunks, should_pin: bool) -> Result<ChunksLocated> {
        let ask = |question| self.links.ask(request.partition, question, LEADER_ATTEMPT_TIMEOUT);
        if should_pin {
            return ask(Request::of(&PinCopies(request.clone()), Bytes::new())).await?.answer::<PinCopies>();
        }
        ask(Request::of(request, Bytes::new())).await?.answer::<LocateChunks>()
    }

    /// Has regions register the chunks that are on their disks, but not in their index. A backup from a region's outage
    /// has an earlier index of it. Returns the chunks that may exist but cannot be read now, to be looked for again.
    async fn rescue(
        &self,
        map: &ClusterMap,
        mut chunks: Vec<ChunkKey>,
        kind: ChunkKind,
        found: &mut Locations,
    ) -> Vec<ChunkId> {
        chunks.retain(|chunk| !found.contains_key(chunk));
        let all = Vec::from_iter(chunks.iter().map(|chunk| self.rescue_chunk(map, *chunk, kind)));
        let outcomes: Vec<_> = stream::iter(all).buffered(COPIES_IN_FLIGHT).collect().await;
        let mut doubtful = Vec::new();
        for (chunk, outcome) in chunks.into_iter().zip(outcomes) {
            match outcome {
                Ok(region) => found.extend(region.map(|region| (chunk, [region].into()))),
                Err(_) => doubtful.push(chunk.id),
            }
        }
        doubtful
    }

    /// The region that now has the chunk; `None` if each one that is up says that its disks lack it.
    async fn rescue_chunk(
        &self,
        map: &ClusterMap,
        chunk: ChunkKey,
        kind: ChunkKind,
    ) -> Result<Option<RegionId>> {
        let mut outcome = Ok(None);
        for store in Vec::from_iter(map.stores().filter(ChunkStore::is_up)) {
            let Some(node) = store.coordinators(&chunk.id).unwrap_or_default().first().copied() else {
                outcome = Err(Error::unavailable("no node of its placement group is up"));
                continue;
            };
            let ask = |request| self.links.call_node(node, request, CHUNK_ATTEMPT_TIMEOUT);
            // An import alone would take it to the first region, whatever its policy.
            match ask(Request::of(&GetLocal(chunk), Bytes::new())).await {
                Ok(_) => {
                    return ask(Request::of(&ImportChunk(chunk, kind), Bytes::new()))
                        .await
                        .map(|_| Some(store.region));
                }
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                Err(e) => outcome = Err(e),
            }
        }
        outcome
    }

    /// Adds copies of a chunk in the regions nearest to one that holds it.
    async fn copy(
        &self,
        map: &ClusterMap,
        import: ImportChunk,
        held: &BTreeSet<RegionId>,
        copies: Copies,
    ) -> Result<()> {
        let wanted = copies.min(map.copies_max()) as usize;
        let mut count = held.intersection(&map.writable_regions()).count();
        let mut error = Error::unavailable("none is up");
        for store in map.stores_near(held.first().copied().unwrap_or_default()) {
            if count >= wanted || held.contains(&store.region) || !store.is_writable || !store.is_up() {
                continue;
            }
            let Some(node) = store.coordinators(&import.0.id)?.first().copied() else { continue };
            match self.links.call_node(node, Request::of(&import, Bytes::new()), CHUNK_ATTEMPT_TIMEOUT).await
            {
                Ok(_) => count += 1,
                Err(e) => error = e.context(map.regions.name(store.region)),
            }
        }
        if count < wanted { Err(error.context("cannot copy a chunk to another region")) } else { Ok(()) }
    }
}
