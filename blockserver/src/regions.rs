//! Moves whole chunks between regions: the second copy of a write, and chunks that this region lacks (I-REGION).
//!
//! Shards never leave their region. The receiver verifies, encodes and registers a chunk like any other.

use access::{Action, authorize};
use bytes::Bytes;
use chunk::manifest::node_id;
use env::mutant::Mutant;
use futures::FutureExt;
use net::{Caller, Reply, Request};
use proto::block::{ChunkKind, PutChunk};
use proto::map::ClusterMap;
use proto::replication::{GetLocal, ImportChunk, PutLocal};
use proto::seal::Receipt;
use proto::store::ChunkStore;
use types::{ChunkId, ChunkKey, Error, ErrorKind, GcEpoch, NodeId, RegionId, Result};

use crate::limits::{REGION_ATTEMPT_COUNT, REGION_CALL_TIMEOUT, REGION_SUSPECT_TIME};
use crate::put::Incoming;
use crate::server::Blockserver;
use crate::single_flight::Outcome;

impl Blockserver {
    /// Stores a chunk in the nearest other region that takes it. Returns that region and the copy's GC epoch.
    pub(crate) async fn export(
        &self,
        map: &ClusterMap,
        put: PutChunk,
        body: Bytes,
    ) -> Result<(RegionId, GcEpoch)> {
        let targets = self.peers(map, &put.id, |store| store.is_writable && store.is_up());
        let request = Request::of(&PutLocal(put), body);
        let mut error = Error::unavailable("none is up");
        for (region, node) in targets {
            if Mutant::SingleRegionAck.is_planted() {
                return Ok((region, map.gc_epoch));
            }
            match self.call_region((region, node), request.clone()).await {
                Ok(reply) => return Ok((region, reply.answer::<PutLocal>()?.receipt.epoch)),
                Err(e) => error = e.context(map.regions.name(region)),
            }
        }
        Err(error.context("the policy region-safe needs a second region"))
    }

    /// Fetches a chunk from another region or the archive, and stores it here. Returns its bytes, and a future that completes
    /// with the write. Readers share the bytes until then, so a chunk is transferred to a region only once.
    pub(crate) fn import(
        &self,
        chunk: ChunkKey,
        kind: ChunkKind,
    ) -> Result<(Outcome<Bytes>, Outcome<Receipt>)> {
        let (reader, writer) = (self.handle()?, self.handle()?);
        Ok(self.imports.join(chunk, || {
            let fetched = async move { reader.fetch_elsewhere(chunk, kind).await }.boxed().shared();
            let body = fetched.clone();
            let write = async move { writer.store_once(Incoming::of(chunk, kind, body.await?)?)?.1.await };
            (fetched, write)
        }))
    }

    pub(crate) async fn import_chunk(
        &self,
        caller: &Caller,
        ImportChunk(chunk, kind): ImportChunk,
    ) -> Result<()> {
        authorize(&caller.identity, Action::ActAsNode)?;
        // The disks may have what a restored index lacks.
        if self.cluster_map().epoch.is_restored() && self.store_again(chunk, kind).await.is_ok() {
            return Ok(());
        }
        self.import(chunk, kind)?.1.await.map(drop)
    }

    pub(crate) async fn get_local(&self, caller: &Caller, GetLocal(chunk): GetLocal) -> Result<((), Bytes)> {
        authorize(&caller.identity, Action::ActAsNode)?;
        Ok(((), self.read_chunk(chunk, None).await?))
    }

    /// A region that does not answer may have the chunk, so its error outranks the archive's `NotFound`.
    pub(crate) async fn fetch_elsewhere(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<Bytes> {
        let remote = match self.fetch_remote(chunk, kind).await {
            Ok(bytes) => return Ok(bytes),
            Err(e) => e,
        };
        match self.links.fetch_archived(chunk).await {
            Ok(bytes) if id_of(kind, &bytes) == chunk.id => Ok(bytes),
            Err(e) if self.cluster_map().epoch.is_restored() && e.kind() != ErrorKind::NotFound => Err(e),
            _ => Err(remote),
        }
    }

    /// `NotFound` only if every other region says that it has no readable copy.
    pub(crate) async fn fetch_remote(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<Bytes> {
        let map = self.cluster_map();
        let mut lacking = vec![map.region_of(self.node)];
        for (region, node) in self.peers(&map, &chunk.id, |_| true) {
            if lacking.contains(&region) {
                continue;
            }
            match self.call_region((region, node), Request::of(&GetLocal(chunk), Bytes::new())).await {
                Ok(reply) if id_of(kind, &reply.body) == chunk.id => return Ok(reply.body),
                Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Corrupt) => {
                    lacking.push(region)
                }
                _ => {}
            }
        }
        let unresponsive =
            map.stores().filter(|store| store.table.is_some() && !lacking.contains(&store.region));
        match Vec::from_iter(unresponsive.map(|store| map.regions.name(store.region))).join(" or ") {
            names if names.is_empty() => Err(Error::not_found(format!("chunk {chunk} is in no region"))),
            names => Err(Error::unavailable(format!(
                "chunk {chunk} may be in region {names}, which does not answer"
            ))),
        }
    }

    /// The chunk's coordinators in other regions: the first of each region, nearest first, then the second of each.
    fn peers(
        &self,
        map: &ClusterMap,
        id: &ChunkId,
        is_wanted: impl Fn(&ChunkStore<'_>) -> bool,
    ) -> Vec<(RegionId, NodeId)> {
        let (own, suspects) = (map.region_of(self.node), self.suspect_regions.current());
        let mut peers = Vec::new();
        for store in map.stores_near(own).into_iter().filter(|store| store.region != own && is_wanted(store))
        {
            let nodes = store.coordinators(id).unwrap_or_default().into_iter().take(REGION_ATTEMPT_COUNT);
            peers.extend(nodes.enumerate().map(|(rank, node)| (rank, store.region, node)));
        }
        peers.sort_by_key(|(rank, region, _)| (*rank, suspects.contains_key(region)));
        peers.into_iter().map(|(_, region, node)| (region, node)).collect()
    }

    async fn call_region(&self, (region, node): (RegionId, NodeId), request: Request) -> Result<Reply> {
        let reply = self.links.call_node(node, request, REGION_CALL_TIMEOUT).await;
        if reply.as_ref().is_err_and(Error::is_transient) {
            self.suspect_regions.current().insert(region, env::time::now() + REGION_SUSPECT_TIME);
        }
        reply
    }
}

fn id_of(kind: ChunkKind, body: &[u8]) -> ChunkId {
    if kind == ChunkKind::Data { chunk::chunk_id(body) } else { node_id(body) }
}
