//! Serves syncing devices: signatures, patches in both directions, tickets by the page and download grants.
//!
//! Owns: requiring a ticket for every chunk that is read or inherited (I-AUTH), and pinning the inherited ones (I-GC).
//! A patched chunk is then verified and stored like any other.

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, authorize};
use bytes::Bytes;
use chunk::delta;
use chunk::manifest::{ManifestNode, node_id, parse_node};
use futures::FutureExt;
use futures::future::try_join_all;
use net::{Caller, Request};
use proto::block::{ChunkKind, ChunkStored, PutChunk};
use proto::replication::Copies;
use proto::seal::{Receipt, Ticket};
use proto::transfer::{
    DOWNLOAD_GRANT_SIZE_MAX, DownloadGrant, GetDelta, IssueTickets, PATCH_BASE_COUNT_MAX, PatchChunk,
    ScheduleDownload, SignChunk, TicketedChunk,
};
use types::{ChunkId, ChunkKey, Error, Result, Scope};

use crate::limits::{
    CHUNK_RELAY_TIMEOUT, DOWNLOAD_LINE_COUNT_MAX, DOWNLOAD_LINE_TIME_MAX, DOWNLOAD_TURN_SIZE,
};
use crate::server::Blockserver;

impl Blockserver {
    pub(crate) async fn sign_chunk(&self, caller: &Caller, request: SignChunk) -> Result<((), Bytes)> {
        let bytes = self.read_recent(caller, request.chunk, ChunkKind::Data).await?;
        Ok(((), env::task::blocking(move || delta::sign(&bytes, request.block_size)).await?))
    }

    pub(crate) async fn get_delta(
        &self,
        caller: &Caller,
        request: GetDelta,
        signature: Bytes,
    ) -> Result<((), Bytes)> {
        let bytes = self.read_recent(caller, request.chunk, request.kind).await?;
        let Some(block_size) = request.block_size else { return Ok(((), bytes)) };
        Ok(((), env::task::blocking(move || delta::diff(&signature, block_size, &bytes)).await?))
    }

    pub(crate) async fn issue_tickets(&self, caller: &Caller, request: IssueTickets) -> Result<Vec<Ticket>> {
        let IssueTickets { node, first, count } = request;
        let bytes = self.read_recent(caller, node, ChunkKind::ManifestNode).await?;
        let entries = parse_verified_node(node.id, &bytes)?.entries.into_iter().skip(first as usize);
        let (reader, now, Ticket { namespace, scope, .. }) =
            (caller.reader(), self.env.clock.agreed(), node.ticket);
        let ticket = |id: ChunkId| self.secret.ticket(&reader, namespace, &id.within(scope), now);
        Ok(entries.take(count as usize).map(|entry| ticket(entry.id)).collect())
    }

    pub(crate) async fn schedule_download(
        &self,
        caller: &Caller,
        request: ScheduleDownload,
    ) -> Result<DownloadGrant> {
        let ScheduleDownload { chunk, size, is_in_use } = request;
        self.may_read(caller, chunk)?;
        if size > DOWNLOAD_GRANT_SIZE_MAX {
            return Err(Error::invalid(format!(
                "a grant covers at most {DOWNLOAD_GRANT_SIZE_MAX} bytes, not {size}: ask in parts"
            )));
        }
        let crowd = || self.download_crowd.lock().expect("lock poisoned");
        let is_crowded = crowd().joins(env::time::now(), caller.address);
        if is_crowded && !self.gets_turn(size, is_in_use).await? {
            return Ok(crowd().defer(env::time::now(), is_in_use, self.download_pacer.gap()));
        }
        Ok(self.downloads.lock().expect("lock poisoned").grant(env::time::now(), size, is_in_use))
    }

    /// Waits briefly until the node has time for a download, unless too many wait already.
    async fn gets_turn(&self, size: u32, is_in_use: bool) -> Result<bool> {
        if self.download_pacer.line_length() >= DOWNLOAD_LINE_COUNT_MAX * if is_in_use { 2 } else { 1 } {
            return Ok(false);
        }
        let turn = self.download_pacer.turn(size.div_ceil(DOWNLOAD_TURN_SIZE));
        Ok(net::without_permit(env::time::timeout(DOWNLOAD_LINE_TIME_MAX, turn)).await?.is_ok())
    }

    pub(crate) async fn patch_chunk(
        &self,
        caller: &Caller,
        request: PatchChunk,
        patch: Bytes,
    ) -> Result<ChunkStored> {
        let PatchChunk { scope, id, kind, is_local, bases, block_size, receipts, namespace } = request;
        authorize(caller.who(), Action::StoreChunks(scope))?;
        if bases.len() > PATCH_BASE_COUNT_MAX || bases.iter().any(|base| base.ticket.scope != scope) {
            return Err(Error::invalid(format!(
                "a patch has at most {PATCH_BASE_COUNT_MAX} bases, all in the scope of its result"
            )));
        }
        let old = try_join_all(bases.iter().map(|base| self.read_recent(caller, *base, kind))).await?;
        let blocks = old.clone();
        let body = env::task::blocking(move || delta::apply(&patch, block_size, &blocks)).await?;
        let copies = if is_local { Copies::One } else { Copies::Two };
        let receipts = match kind {
            ChunkKind::Data => Vec::new(),
            ChunkKind::ManifestNode => {
                let parse = |(base, bytes): (&TicketedChunk, &Bytes)| parse_verified_node(base.id, bytes);
                let bases: Vec<ManifestNode> = bases.iter().zip(&old).map(parse).collect::<Result<_>>()?;
                let entries = inherited(&parse_verified_node(id, &body)?, &bases, receipts)?;
                self.complete_receipts(scope, entries, copies).await?
            }
        };
        self.put_chunk(caller, PutChunk { scope, id, kind, receipts, namespace }, body, copies).await
    }

    /// Pins the chunks that have no receipt. The caller's right to read them replaces its proof of
    /// possession.
    async fn complete_receipts(
        &self,
        scope: Scope,
        entries: Vec<(ChunkId, Option<Receipt>)>,
        copies: Copies,
    ) -> Result<Vec<Receipt>> {
        let lacking = entries.iter().filter(|(_, receipt)| receipt.is_none()).map(|(id, _)| id.within(scope));
        let known = self.links.look_up_all(Vec::from_iter(BTreeSet::from_iter(lacking))).await?;
        let possessions =
            known.iter().flatten().map(|known| (known.stored.chunk.id, known.stored.possession));
        let pinned: BTreeMap<ChunkId, Receipt> = self.links.pin(scope, possessions.collect(), copies).await?;
        let complete = |(id, receipt): (ChunkId, Option<Receipt>)| {
            let gone = || Error::not_found(format!("chunk {id} is not stored here: upload it"));
            receipt.or_else(|| pinned.get(&id).copied()).ok_or_else(gone)
        };
        entries.into_iter().map(complete).collect()
    }

    fn may_read(&self, caller: &Caller, TicketedChunk { id, ticket }: TicketedChunk) -> Result<ChunkKey> {
        let chunk = id.within(ticket.scope);
        if authorize(caller.who(), Action::ReadAnyChunk).is_err() {
            self.secret.check_ticket(&caller.reader(), &chunk, &ticket, self.env.clock.agreed())?;
        }
        Ok(chunk)
    }

    /// Reads a whole chunk through the cache.
    async fn read_recent(&self, caller: &Caller, wanted: TicketedChunk, kind: ChunkKind) -> Result<Bytes> {
        let chunk = self.may_read(caller, wanted)?;
        // Destroying a tenant's keys must also end reads from memory.
        if let Some(bytes) = self.recent.get(chunk)
            && self.keys.current(chunk.scope.tenant()).await.is_ok()
        {
            return Ok(bytes);
        }
        let _request_guard = self.throttle.begin_request();
        let (server, may_relay) = (self.handle()?, !caller.identity.is_node());
        let start = || {
            let server = server.clone();
            async move {
                let relayed = if may_relay { server.relay(wanted, kind).await } else { None };
                match relayed {
                    Some(bytes) => Ok(bytes),
                    None => server.read_through(chunk, kind, None).await,
                }
            }
            .boxed()
        };
        let bytes = self.reads_in_flight.join(chunk, start).await?;
        self.recent.keep(chunk, bytes.clone());
        Ok(bytes)
    }

    /// Gets a chunk from its first coordinator, unless that is this node. A device that lost a message comes here
    /// next, and must not cause a second read from the disks.
    async fn relay(&self, chunk: TicketedChunk, kind: ChunkKind) -> Option<Bytes> {
        let map = self.cluster_map();
        let coordinators = map.store(map.region_of(self.node)).ok()?.coordinators(&chunk.id).ok()?;
        let first = coordinators.first().copied().filter(|first| *first != self.node)?;
        let request = Request::of(&GetDelta { chunk, kind, block_size: None }, Bytes::new());
        Some(self.links.call_node(first, request, CHUNK_RELAY_TIMEOUT).await.ok()?.body)
    }
}

/// Parses a node whose id proves that it is one. File data must not pose as a node and unlock what it lists.
fn parse_verified_node(id: ChunkId, bytes: &[u8]) -> Result<ManifestNode> {
    if node_id(bytes) != id {
        return Err(Error::invalid(format!("chunk {id} is not a manifest node with these bytes")));
    }
    parse_node(bytes)
}

/// Pairs a node's entries with their receipts; `Invalid` unless every entry without a receipt is a data chunk
/// that a base lists.
fn inherited(
    node: &ManifestNode,
    bases: &[ManifestNode],
    receipts: Vec<Option<Receipt>>,
) -> Result<Vec<(ChunkId, Option<Receipt>)>> {
    if receipts.len() != node.entries.len() {
        let (receipts, entries) = (receipts.len(), node.entries.len());
        return Err(Error::invalid(format!(
            "{receipts} receipts for a manifest node with {entries} entries"
        )));
    }
    let leaves = bases.iter().filter(|base| base.level == 0 && node.level == 0);
    let listed: BTreeSet<ChunkId> = leaves.flat_map(|base| &base.entries).map(|entry| entry.id).collect();
    let entries: Vec<_> = node.entries.iter().map(|entry| entry.id).zip(receipts).collect();
    match entries.iter().find(|(id, receipt)| receipt.is_none() && !listed.contains(id)) {
        Some((id, _)) => Err(Error::invalid(format!("chunk {id} needs a receipt: no base lists it as data"))),
        None => Ok(entries),
    }
}
