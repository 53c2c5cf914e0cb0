//! Stores a chunk: verify, compress, encrypt, erasure-code, distribute, register, and only then acknowledge
//! (I-ACK).
//!
//! A chunk is acknowledged once all its shards are durable on distinct disks: `n` shards, or `m + 1` replicas
//! starting at slot 0. If too many disks are away, fewer suffice, but never fewer than `k + 1` shards or
//! two replicas, and the index records the missing ones.

use access::{Action, authorize};
use bytes::Bytes;
use chunk::compress::{Stored, compress, is_promising};
use chunk::erasure::{CodeId, Stripe, shard_size};
use chunk::manifest::{node_id, parse_node};
use chunk::sealed::{SealKey, fingerprint, seal};
use env::mutant::Mutant;
use futures::future::try_join3;
use net::Caller;
use proto::block::{ChunkKind, ChunkStored, Layout, PutChunk, PutHashed, ShardKey, ShardMeta};
use proto::index::{Locator, Registration, SentMark, Sizes, StoredChunk};
use proto::map::ClusterMap;
use proto::replication::{Copies, Coverage};
use proto::seal::Receipt;
use types::limits::{CHUNK_SIZE_MAX, STRIPE_SIZE_MIN};
use types::{ChunkKey, DiskId, Error, Generation, Possession, Result};

use crate::scatter::Part;
use crate::server::Blockserver;
use crate::single_flight::Outcome;

/// A chunk as received.
pub(crate) struct Incoming {
    pub(crate) chunk: ChunkKey,
    pub(crate) kind: ChunkKind,
    /// Number of file bytes that it covers.
    pub(crate) content_size: u64,
    pub(crate) body: Bytes,
    /// `None` until it is computed.
    pub(crate) possession: Option<Possession>,
    /// Lets its sender pin it afterwards.
    pub(crate) mark: Option<SentMark>,
}

/// Verified facts about a chunk's content.
struct VerifiedContent {
    /// For a manifest node, each child's receipt and its coverage.
    children: Vec<(Receipt, Coverage)>,
    /// Number of file bytes that it covers.
    content_size: u64,
}

/// The writes needed for a chunk.
pub(crate) struct Plan {
    pub(crate) meta: ShardMeta,
    pub(crate) stored: StoredChunk,
    pub(crate) parts: Vec<Part>,
}

impl Incoming {
    /// A chunk that the cluster already stores somewhere.
    pub(crate) fn of(chunk: ChunkKey, kind: ChunkKind, body: Bytes) -> Result<Self> {
        let content_size = match kind {
            ChunkKind::Data => body.len() as u64,
            ChunkKind::ManifestNode => parse_node(&body)?.size(),
        };
        Ok(Self { chunk, kind, content_size, body, possession: None, mark: None })
    }
}

impl Blockserver {
    pub(crate) async fn put_chunk(
        &self,
        caller: &Caller,
        request: PutChunk,
        body: Bytes,
        copies: Copies,
    ) -> Result<ChunkStored> {
        self.put(caller, request, body, copies, None).await
    }

    pub(crate) async fn put_hashed(
        &self,
        caller: &Caller,
        request: PutHashed,
        body: Bytes,
    ) -> Result<ChunkStored> {
        let PutHashed { put, possession, copies } = request;
        self.put(caller, put, body, copies, caller.is_in_process.then_some(possession)).await
    }

    /// With a `possession`, this process has already computed it and the id from the body.
    async fn put(
        &self,
        caller: &Caller,
        request: PutChunk,
        body: Bytes,
        copies: Copies,
        possession: Option<Possession>,
    ) -> Result<ChunkStored> {
        authorize(caller.who(), Action::StoreChunks(request.scope))?;
        let _request_guard = self.throttle.begin_request();
        if body.is_empty() || body.len() > CHUNK_SIZE_MAX {
            return Err(Error::invalid(format!(
                "a chunk has 1 to {CHUNK_SIZE_MAX} bytes, this one has {}",
                body.len()
            )));
        }
        let chunk = ChunkKey { id: request.id, scope: request.scope };
        if possession.is_none() {
            check_id(&request, &body)?;
        }
        let VerifiedContent { children, content_size } = self.check_content(&request, &body)?;
        let map = self.cluster_map();
        let region = map.region_of(self.node);
        if map.regions.all.get(&region).is_some_and(|region| region.is_evacuating) {
            return Err(Error::stale_epoch("this region is being evacuated: refresh the map"));
        }
        let counted = self.admit_upload(caller, &request, &body).await?;
        // Nobody pins a manifest node, and a front end pins nothing.
        let (kind, may_pin) = (request.kind, request.kind == ChunkKind::Data && !caller.is_in_process);
        let sender = access::sender(caller.who()).filter(|_| may_pin);
        let mark = sender.map(|sender| self.secret.sent_mark(&sender, &chunk));
        let incoming = Incoming { chunk, kind, content_size, body: body.clone(), possession, mark };
        let export = async {
            match copies.min(map.copies_max()) {
                Copies::One => Ok(None),
                Copies::Two => self.export(&map, request, body).await.map(Some),
            }
        };
        let (mut receipt, second, ()) = try_join3(self.store_unless_known(incoming), export, counted).await?;
        assert_eq!(receipt.size, content_size, "a chunk's bytes determine its size");
        // A receipt is no newer than those of the second copy and of a node's children, so a commit that needs newer ones
        // renews them all (I-GC).
        let mut coverage = Coverage::of(region);
        if let Some((region, epoch)) = second {
            (coverage, receipt.epoch) = (coverage.with_copy(region), receipt.epoch.min(epoch));
        }
        let current = receipt.secret;
        for (child, covered) in children {
            (coverage, receipt.epoch) = (coverage.and(covered), receipt.epoch.min(child.epoch));
            // It is from before a restore.
            if child.secret != current {
                receipt.secret = child.secret;
            }
        }
        Ok(ChunkStored { receipt: self.secret.cover(&chunk, receipt, coverage) })
    }

    /// Verifies the receipts and sizes of a manifest node's children.
    fn check_content(&self, request: &PutChunk, body: &Bytes) -> Result<VerifiedContent> {
        if request.kind == ChunkKind::Data {
            return Ok(VerifiedContent { children: Vec::new(), content_size: body.len() as u64 });
        }
        let node = parse_node(body)?;
        if node.entries.len() != request.receipts.len() {
            let (receipts, entries) = (request.receipts.len(), node.entries.len());
            return Err(Error::invalid(format!(
                "{receipts} receipts for a manifest node with {entries} entries"
            )));
        }
        let mut children = Vec::new();
        for (entry, receipt) in node.entries.iter().zip(&request.receipts) {
            let coverage =
                self.secret.check_receipt(&ChunkKey { id: entry.id, scope: request.scope }, receipt)?;
            children.push((*receipt, coverage));
            if entry.size != receipt.size {
                return Err(Error::invalid(format!(
                    "chunk {} holds {} bytes, the manifest node says {}",
                    entry.id, receipt.size, entry.size
                )));
            }
        }
        Ok(VerifiedContent { children, content_size: node.size() })
    }

    /// Starts to store a chunk, or joins its running write. Returns the mark that this write records, and its outcome.
    pub(crate) fn store_once(&self, incoming: Incoming) -> Result<(Option<SentMark>, Outcome<Receipt>)> {
        let server = self.handle()?;
        Ok(self.writes.join(incoming.chunk, || (incoming.mark, async move { server.store(incoming).await })))
    }

    /// Stores a chunk again from shards that were written after a restored index was saved. They would otherwise be deleted
    /// as orphans.
    pub(crate) async fn store_again(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<()> {
        let body = self.read_chunk(chunk, None).await?;
        self.store_once(Incoming::of(chunk, kind, body)?)?.1.await.map(drop)
    }

    async fn store(&self, incoming: Incoming) -> Result<Receipt> {
        let map = self.current_map();
        let (chunk, mark) = (incoming.chunk, incoming.mark);
        let key = self.keys.current(chunk.scope.tenant()).await?;
        let Plan { meta, stored, parts } = self.plan(&map, incoming, &key, STRIPE_SIZE_MIN).await?;
        let homes: Vec<(u8, DiskId)> = parts.iter().map(|part| (part.key.slot, part.home)).collect();
        let mut durable = self.scatter(&map, meta, parts).await?;
        if Mutant::LostException.is_planted() {
            durable = homes;
        }
        self.links.register(Registration { stored, parts: durable, mark }).await?.ok_or_else(|| {
            Error::stale_epoch(format!(
                "chunk {chunk} was overtaken by garbage collection or a change of profile: send it again"
            ))
        })
    }

    /// Compresses and encrypts the chunk, and encodes it as a stripe if it then has `stripe_size_min` bytes.
    pub(crate) async fn plan(
        &self,
        map: &ClusterMap,
        incoming: Incoming,
        key: &SealKey,
        stripe_size_min: usize,
    ) -> Result<Plan> {
        let Incoming { chunk, kind, content_size: content, body, possession, .. } = incoming;
        let profile = map.profile;
        let slots: Vec<DiskId> = map.slots(map.pg(&chunk.id))?.iter().map(|slot| slot.disk).collect();
        let stripe = self.stripes.get(profile)?;
        let plain_size = body.len() as u32;
        let possession = possession.unwrap_or_else(|| chunk::possession(&body));
        // Only compression is slow enough to be worth another thread, which would find the chunk outside its cache.
        let stored = match body.len() {
            ..STRIPE_SIZE_MIN => compress(&body),
            _ if is_promising(&body) => env::task::blocking(move || Ok(compress(&body))).await?,
            _ => Stored::as_is(body),
        };
        assert!(stored.bytes.len() <= plain_size as usize, "incompressible data is stored uncompressed");
        let bytes = seal(key, &chunk.id, &stored);
        let is_striped = bytes.len() >= stripe_size_min;
        let layout = if is_striped { Layout::Shard { k: profile.k, m: profile.m } } else { Layout::Replica };
        let (stored_size, compressed) = (bytes.len() as u32, stored.compressed);
        let meta = ShardMeta { layout, plain_size, stored_size, compressed, key: key.id };
        let fingerprint = fingerprint(&bytes, if is_striped { CodeId::new(profile).number() } else { 0 })?;
        // Equal bytes get the same generation, so a retry writes identical shards (decision 0007).
        let fingerprint =
            if Mutant::DrawnGeneration.is_planted() { self.env.random.u64() } else { fingerprint };
        let generation = Generation::new(map.gc_epoch, fingerprint);
        let part = |(slot, bytes): (usize, Bytes)| Part {
            home: slots[slot],
            key: ShardKey { chunk, generation, slot: slot as u8 },
            bytes,
        };
        let bytes = if is_striped { encode(&stripe, &bytes)? } else { vec![bytes; profile.replicas()] };
        let parts = Vec::from_iter(bytes.into_iter().enumerate().map(part));
        let disk = parts.iter().map(|part| part.bytes.len() as u32).sum();
        let stored = StoredChunk {
            chunk,
            generation,
            kind,
            locator: Locator::Slots(meta.layout),
            possession,
            sizes: Sizes { content, plain: meta.plain_size, stored: meta.stored_size, disk },
        };
        Ok(Plan { meta, stored, parts })
    }
}

fn check_id(request: &PutChunk, body: &[u8]) -> Result<()> {
    let found = match request.kind {
        ChunkKind::Data => chunk::chunk_id(body),
        ChunkKind::ManifestNode => node_id(body),
    };
    if found != request.id {
        return Err(Error::invalid(format!(
            "the bytes sent as chunk {} hash to {found}: send them again",
            request.id
        )));
    }
    Ok(())
}

fn encode(stripe: &Stripe, payload: &Bytes) -> Result<Vec<Bytes>> {
    let (shards, size) = (stripe.encode(payload)?, shard_size(stripe.profile(), payload.len()));
    assert_eq!(shards.len(), stripe.profile().n(), "a shard per slot");
    assert!(shards.iter().all(|shard| shard.len() == size), "shards are of one size");
    Ok(shards)
}
