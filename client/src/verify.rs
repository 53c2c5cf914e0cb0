//! Has the cluster read the files of all namespaces, and collects those that it cannot. Administrators only.
//!
//! Owns: which versions are checked, and descending manifest trees. No content reaches this process.
//! Knows nothing of: why a chunk is unreadable, output formatting.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures::stream::{self, StreamExt, TryStreamExt};
use net::Request;
use proto::block::ChunkKind;
use proto::catalog::NamespaceInfo;
use proto::gc::ExplainChunk;
use proto::verify::{ListStored, StoredVersion, VerifyChunk};
use tokio::sync::Semaphore;
use types::limits::CHUNK_ATTEMPT_TIMEOUT;
use types::{ChunkId, ChunkKey, Error, ErrorKind, NamespaceId, Result, Slot};

use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::limits::{VERIFY_MEMORY_COUNT_MAX, VERIFY_READ_COUNT_MAX, VERIFY_ROUND_COUNT};

/// The result of a verification.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verified {
    /// All namespaces but the deleted ones.
    pub namespaces: BTreeMap<NamespaceId, NamespaceInfo>,
    /// Number of versions of files and objects, also in the trash.
    pub total: u64,
    /// Number of them that were read.
    pub checked: u64,
    /// Their size in bytes.
    pub bytes: u64,
    /// Those that could not be read, each with its `problem`.
    pub unreadable: Vec<StoredVersion>,
}

/// Reads every version, or `sample` of them chosen at random.
pub async fn verify(cluster: &Arc<Cluster>, sample: Option<usize>) -> Result<Verified> {
    check_versions(cluster, sample, Reader::new(cluster)).await
}

/// Like [`verify`], but reads no data chunk: it takes the index's word that all but the `lost` ones are there.
pub async fn verify_by_index(cluster: &Arc<Cluster>, lost: BTreeSet<ChunkKey>) -> Result<Verified> {
    check_versions(cluster, None, Reader { lost: Some(lost), ..Reader::new(cluster) }).await
}

async fn check_versions(cluster: &Arc<Cluster>, sample: Option<usize>, reader: Reader) -> Result<Verified> {
    let namespaces = cluster.list_namespaces().await?;
    let slots = BTreeSet::from_iter(cluster.namespace_slots().await?);
    let namespaces = namespaces.into_iter().map(|info| (info.id, info)).collect();
    let mut verified = Verified { namespaces, ..Verified::default() };
    let mut chosen = Vec::new();
    for slot in slots {
        let mut listing = Listing::new(slot);
        while let Some(versions) = listing.next(cluster).await? {
            for version in versions {
                verified.total += 1;
                // Reservoir sampling.
                if sample.is_none_or(|size| chosen.len() < size) {
                    chosen.push(version);
                } else if let Some(old) = chosen.get_mut((cluster.env.random.u64() % verified.total) as usize)
                {
                    *old = version;
                }
            }
            if sample.is_none() {
                reader.check(std::mem::take(&mut chosen), &mut verified).await?;
            }
        }
    }
    reader.check(chosen, &mut verified).await?;
    Ok(verified)
}

/// The whole versions of a slot, a page at a time.
struct Listing {
    request: Option<ListStored>,
    /// An object whose parts continue on the next page.
    unfinished: Option<StoredVersion>,
}

impl Listing {
    fn new(slot: Slot) -> Self {
        Self { request: Some(ListStored { slot, from: None }), unfinished: None }
    }

    async fn next(&mut self, cluster: &Cluster) -> Result<Option<Vec<StoredVersion>>> {
        let Some(request) = self.request.take() else { return Ok(None) };
        let mut page = cluster.ask(request.slot, &request).await?;
        if page.next.is_some() && page.next <= request.from {
            return Err(Error::corrupt("the server lists the same files again"));
        }
        if let Some((before, rest)) = self.unfinished.take().zip(page.versions.first_mut())
            && (before.namespace, before.version) == (rest.namespace, rest.version)
        {
            rest.chunks.extend(before.chunks);
            rest.problem = before.problem.or(rest.problem.take());
        }
        if page.next.as_ref().is_some_and(|next| next.part > 0) {
            self.unfinished = page.versions.pop();
        }
        self.request = page.next.map(|from| ListStored { from: Some(from), ..request });
        Ok(Some(page.versions))
    }
}

struct Reader {
    blocks: Blocks,
    permits: Semaphore,
    /// Data chunks that were read recently. Versions of a file share most of theirs.
    good: Mutex<BTreeSet<ChunkKey>>,
    /// If the index is believed, the chunks that it calls lost.
    lost: Option<BTreeSet<ChunkKey>>,
}

impl Reader {
    fn new(cluster: &Arc<Cluster>) -> Self {
        let permits = Semaphore::new(VERIFY_READ_COUNT_MAX);
        Self { blocks: Blocks::new(cluster.clone()), permits, good: Mutex::default(), lost: None }
    }

    async fn check(&self, versions: Vec<StoredVersion>, verified: &mut Verified) -> Result<()> {
        let read = |version| async move { (self.read(&version).await, version) };
        let mut reads = stream::iter(versions).map(read).buffered(VERIFY_READ_COUNT_MAX);
        while let Some((outcome, mut version)) = reads.next().await {
            match outcome {
                // These say nothing about the file.
                Err(e) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::Invalid) => return Err(e),
                Err(e) => version.problem = Some(e.message().to_owned()),
                Ok(()) => {}
            }
            verified.checked += 1;
            verified.bytes += version.size;
            verified.unreadable.extend(version.problem.is_some().then_some(version));
        }
        Ok(())
    }

    /// Reads a version's chunks, depth first, up to the first that fails.
    async fn read(&self, version: &StoredVersion) -> Result<()> {
        let mut waiting = version.chunks.clone();
        while !waiting.is_empty() {
            let batch = waiting.split_off(waiting.len().saturating_sub(4 * VERIFY_READ_COUNT_MAX));
            let reads = stream::iter(batch).map(|(id, kind)| self.read_chunk(id.within(version.scope), kind));
            waiting.extend(reads.buffer_unordered(VERIFY_READ_COUNT_MAX).try_concat().await?);
        }
        Ok(())
    }

    /// A restored index may never have heard of a chunk, which then has to be tried.
    async fn is_vouched_for(&self, chunk: ChunkKey, kind: ChunkKind) -> bool {
        let (Some(lost), map) = (&self.lost, self.blocks.cluster.map()) else { return false };
        if !map.epoch.is_restored() {
            return lost.is_empty() || kind == ChunkKind::Data;
        }
        let partitions = Vec::from_iter(
            map.stores().filter(|store| store.has_quorum()).map(|store| store.partition(&chunk.id)),
        );
        for partition in partitions.into_iter().filter(|_| kind == ChunkKind::Data) {
            let known = self.blocks.cluster.ask(partition, &ExplainChunk { partition, id: chunk.id }).await;
            if known.is_ok_and(|known| known.found.iter().any(|(one, _)| one.stored.chunk == chunk)) {
                return true;
            }
        }
        false
    }

    async fn read_chunk(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<Vec<(ChunkId, ChunkKind)>> {
        let good = || self.good.lock().expect("lock poisoned");
        let _permit = self.permits.acquire().await;
        if self.lost.as_ref().is_some_and(|lost| lost.contains(&chunk)) {
            return Err(Error::not_found(format!("chunk {chunk} is lost")));
        }
        let is_good = good().contains(&chunk);
        if is_good || self.is_vouched_for(chunk, kind).await {
            return Ok(Vec::new());
        }
        let entries = self.blocks.verify_chunk(chunk, kind).await?;
        let mut good = good();
        if good.len() >= VERIFY_MEMORY_COUNT_MAX {
            good.clear();
        }
        good.extend((kind == ChunkKind::Data).then_some(chunk));
        Ok(entries)
    }
}

impl Blocks {
    /// Has a node read a chunk; returns a manifest node's entries. Unlike a download, this does not wait for missing
    /// disks to return.
    async fn verify_chunk(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<Vec<(ChunkId, ChunkKind)>> {
        let request = Request::of(&VerifyChunk { chunk, kind }, Bytes::new());
        let holders = self.holders(&chunk.id)?;
        let (mut failures, deadline) = (0, self.cluster.deadline());
        for (attempt, node) in holders.iter().cycle().enumerate() {
            match self.cluster.call_node(*node, request.clone(), CHUNK_ATTEMPT_TIMEOUT).await {
                Ok(reply) => return reply.answer::<VerifyChunk>(),
                Err(e) => {
                    failures += usize::from(e.kind() != ErrorKind::Busy);
                    if failures >= VERIFY_ROUND_COUNT * holders.len() {
                        return Err(e);
                    }
                    self.cluster.recover(e, attempt, deadline).await?;
                }
            }
        }
        unreachable!("a chunk has at least one holder")
    }
}
