//! Enforces a namespace's content policy on the write path (I-REGION).
//!
//! Receipts normally prove the copies that a policy requires, and a commit costs nothing extra. They fall short when the
//! policy or the regions changed during an upload, or content comes from a namespace with a weaker policy. The leader then
//! has the content copied before it commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Action, Privilege, acting_node, authorize};
use bytes::Bytes;
use chunk::manifest::Manifest;
use env::mutant::Mutant;
use futures::stream::{FuturesUnordered, StreamExt};
use net::{Caller, Request};
use proto::buckets::Refer;
use proto::command::IndexCommand;
use proto::index::{ChunkState, Pin, Pinned};
use proto::namespace::{Freshness, View};
use proto::replication::{
    ChunksLocated, ContentPolicy, Copies, Coverage, FetchContentPolicy, LocateChunks, PinCopies, PinLocal,
};
use proto::seal::Receipt;
use raft::{Group, State};
use tree::index::{self, PinGround, Pinning, Touched};
use tree::namespace::{self, References};
use types::limits::PIN_COUNT_MAX;
use types::{ChunkKey, Error, NamespaceId, PartitionId, Possession, RegionId, Result, Scope};

use super::core::Metaserver;
use super::index::{Indexes, check_count};
use crate::copier::Copier;
use crate::limits::REMOTE_PIN_TIMEOUT;

/// Pins chunks across regions, and has content copied when its receipts fall short.
#[derive(Debug)]
pub(super) struct RegionCopies {
    server: Arc<Metaserver>,
    indexes: Arc<Indexes>,
    copier: Copier,
}

impl RegionCopies {
    pub(super) fn new(server: Arc<Metaserver>, indexes: Arc<Indexes>, copier: Copier) -> Self {
        Self { server, indexes, copier }
    }

    /// Pins chunks in two regions. A chunk that only this region has is reported absent, and uploading it adds the other.
    pub(super) async fn pin(&self, caller: &Caller, request: Pin) -> Result<Pinned> {
        let local = self.indexes.pin_local(caller, request.clone()).await?;
        Ok(Pinned { receipts: self.pin_remote(&request, &local.receipts).await? })
    }

    /// Issues receipts for chunks that the caller can read. A ticket is as good as having sent them.
    pub(super) async fn refer(&self, caller: &Caller, request: Refer) -> Result<Pinned> {
        authorize(caller.who(), Action::ViewCluster)?;
        let Refer { partition, chunks } = request;
        let Some((_, ticket)) = chunks.first() else { return Ok(Pinned { receipts: Vec::new() }) };
        let scope = ticket.scope;
        authorize(caller.who(), Action::StoreChunks(scope))?;
        if chunks.len() > PIN_COUNT_MAX || chunks.iter().any(|(_, ticket)| ticket.scope != scope) {
            return Err(Error::invalid(format!(
                "more than {PIN_COUNT_MAX} chunks in one request, or of several scopes: send it in parts"
            )));
        }
        let (reader, now) = (caller.reader(), self.server.env.clock.agreed());
        let keys: Arc<[ChunkKey]> = chunks.iter().map(|(id, _)| ChunkKey { id: *id, scope }).collect();
        for (key, (_, ticket)) in keys.iter().zip(&chunks) {
            self.server.secret.check_ticket(&reader, key, ticket, now)?;
        }
        let (group, rows, wanted) =
            (self.server.group(partition)?, self.indexes.index(partition)?, keys.clone());
        let query = move |state: &State| rows.machine().possessions(state, &wanted);
        let proofs = self.server.read_newest(&group, query).await?;
        // A placeholder proof for chunks that do not exist.
        let none = Possession([0; 16]);
        let chunks = keys.iter().zip(proofs).map(|(key, proofs)| (key.id, proofs.unwrap_or(none))).collect();
        let pin = Pin { partition, scope, chunks };
        let unmarked = pin.chunks.iter().map(|(id, proof)| (id.within(scope), *proof, None));
        let local = self.indexes.pin(partition, unmarked.collect(), PinGround::Given).await?.receipts;
        // The caller has no bytes to upload, so a missing second copy is left to the commit.
        let both = self.pin_remote(&pin, &local).await?;
        Ok(Pinned { receipts: both.into_iter().zip(local).map(|(both, local)| both.or(local)).collect() })
    }

    /// Extends local receipts to a second region, if the cluster has one; `None` where no other has the chunk.
    async fn pin_remote(&self, request: &Pin, local: &[Option<Receipt>]) -> Result<Vec<Option<Receipt>>> {
        let map = self.server.map();
        if map.copies_max() == Copies::One {
            return Ok(local.to_vec());
        }
        let (own, scope) = (map.store_of(request.partition)?.region, request.scope);
        let mut batches: BTreeMap<(RegionId, PartitionId), Vec<usize>> = BTreeMap::new();
        for store in map.stores().filter(|store| store.region != own && store.is_writable && store.is_up()) {
            for at in (0..local.len()).filter(|at| local[*at].is_some()) {
                batches.entry((store.region, store.partition(&request.chunks[at].0))).or_default().push(at);
            }
        }
        let mut pending = FuturesUnordered::from_iter(batches.into_iter().map(
            |((region, partition), positions)| async move {
                let chunks = positions.iter().map(|at| request.chunks[*at]).collect();
                let question = Request::of(&PinLocal(Pin { partition, scope, chunks }), Bytes::new());
                let reply = self.server.links.ask(partition, question, REMOTE_PIN_TIMEOUT).await;
                (region, positions, reply.and_then(|reply| reply.answer::<PinLocal>()))
            },
        ));
        let (mut both, deadline) = (vec![None; local.len()], env::time::now() + REMOTE_PIN_TIMEOUT);
        while both.iter().flatten().count() < local.iter().flatten().count()
            && let Ok(Some((region, positions, pinned))) =
                env::time::timeout_at(deadline, pending.next()).await
        {
            for (at, remote) in
                positions.into_iter().zip(pinned.map(|pinned| pinned.receipts).unwrap_or_default())
            {
                let remote = if Mutant::PinInOneRegion.is_planted() { local[at] } else { remote };
                let Some((mut receipt, remote)) = local[at].zip(remote) else { continue };
                receipt.epoch = receipt.epoch.min(remote.epoch);
                let chunk = request.chunks[at].0.within(scope);
                both[at] =
                    Some(self.server.secret.cover(&chunk, receipt, Coverage::of(own).with_copy(region)));
            }
        }
        Ok(both)
    }

    /// Returns once the content has the copies that the namespace requires at a commit.
    pub(super) async fn ensure_copies(
        &self,
        group: &Group,
        id: NamespaceId,
        content: Vec<(&Manifest, Coverage)>,
    ) -> Result<()> {
        if content.is_empty() || !self.server.map().has_regions() {
            return Ok(());
        }
        // A new leader may not have applied the latest policy yet.
        group.linearize().await?;
        let (map, policy) = (self.server.map(), group.read(|state| namespace::content_policy(state, id))?);
        let (copies, writable) = (policy.copies_at_commit().min(map.copies_max()), map.writable_regions());
        let mut under_replicated = References::default();
        for (manifest, coverage) in content {
            if coverage.copies() < copies || !coverage.regions().all(|region| writable.contains(&region)) {
                under_replicated.add(manifest);
            }
        }
        if under_replicated == References::default() {
            return Ok(());
        }
        let scope = Scope::of(group.read(|state| namespace::head(state, id))?.tenant);
        if self.copier.job(under_replicated, [scope].into(), copies)?.await? == 0 {
            return Ok(());
        }
        Err(Error::unavailable("the content is in a region that does not answer: upload it again"))
    }

    pub(super) async fn fetch_content_policy(
        &self,
        caller: &Caller,
        FetchContentPolicy(id): FetchContentPolicy,
    ) -> Result<ContentPolicy> {
        // The result is only a hint, since the leader checks each commit.
        let view = View { namespace: id, freshness: Freshness::Stale };
        self.server
            .ask_namespace(caller, Privilege::Add, view, move |state, _| namespace::content_policy(state, id))
            .await
    }

    /// Pins the chunks in every scope, then locates them. Without a receipt from this region, nothing else keeps
    /// a cycle that missed their new reference from condemning the copies that the caller counts (I-GC).
    pub(super) async fn pin_copies(
        &self,
        caller: &Caller,
        PinCopies(request): PinCopies,
    ) -> Result<ChunksLocated> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        check_count(request.chunks.len(), PIN_COUNT_MAX)?;
        let (partition, ids) = (request.partition, request.chunks.clone());
        let (group, rows) = (self.server.group(partition)?, self.indexes.index(partition)?);
        self.indexes.catch_up(partition).await?;
        let find_stale = move |state: &State| {
            let mut keys: Vec<ChunkKey> = Vec::new();
            for id in ids {
                keys.extend(index::explain(state, id)?.into_iter().map(|(known, _)| known.stored.chunk));
            }
            let proofs = rows.machine().possessions(state, &keys)?;
            let held =
                Vec::from_iter(keys.into_iter().zip(proofs).filter_map(|(key, proof)| Some((key, proof?))));
            let found = rows.machine().look_up(state, &held)?;
            let stale = held.into_iter().zip(found).filter(|(_, pinning)| *pinning == Pinning::Stale);
            Ok(Vec::from_iter(stale.map(|(chunk, _)| chunk)))
        };
        for stale in self.server.read_newest(&group, find_stale).await?.chunks(PIN_COUNT_MAX) {
            let _: Vec<Touched> = self.server.propose(partition, IndexCommand::Pin(stale.to_vec())).await?;
        }
        self.locate_chunks(caller, request).await
    }

    pub(super) async fn locate_chunks(
        &self,
        caller: &Caller,
        request: LocateChunks,
    ) -> Result<ChunksLocated> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let LocateChunks { partition, chunks } = request;
        check_count(chunks.len(), PIN_COUNT_MAX)?;
        let group = self.server.group(partition)?;
        self.indexes.index(partition)?;
        // A condemned copy may be swept at any moment, so it does not count.
        let scopes = |state: &State, id| {
            let live =
                index::explain(state, id)?.into_iter().filter(|(known, _)| known.state == ChunkState::Live);
            Ok(live.map(|(known, _)| known.stored.chunk.scope).collect())
        };
        let locate = move |state: &State| chunks.into_iter().map(|id| scopes(state, id)).collect();
        self.server.read_newest(&group, locate).await.map(ChunksLocated)
    }
}
