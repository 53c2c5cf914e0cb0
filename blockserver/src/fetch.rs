//! Reads a chunk from its data shards if they are available, and otherwise from any `k` shards.

use std::collections::BTreeSet;

use access::{Action, authorize};
use bytes::Bytes;
use chunk::compress::decompress;
use chunk::manifest::parse_node;
use chunk::sealed::{SealKey, open_parts};
use futures::FutureExt;
use net::Caller;
use placement::SlotState;
use proto::block::{ChunkKind, ChunkRead, GetChunk, Layout, ShardKey, ShardMeta};
use proto::index::{ChunkState, KnownChunk};
use proto::map::ClusterMap;
use proto::seal::inspector;
use tracing::{debug, warn};
use types::limits::STRIPE_SIZE_MIN;
use types::{ChunkKey, Error, ErrorKind, Profile, Result};

use crate::server::Blockserver;
use crate::sources::Sources;

/// A chunk's encrypted payload as read from disk.
pub(crate) struct Sealed {
    /// The first shard found.
    pub(crate) key: ShardKey,
    pub(crate) meta: ShardMeta,
    /// In order, and never none.
    pub(crate) parts: Vec<Bytes>,
    /// The disks that were searched.
    pub(crate) sources: Sources,
}

impl Blockserver {
    pub(crate) async fn get_chunk(&self, caller: &Caller, request: GetChunk) -> Result<(ChunkRead, Bytes)> {
        let _request_guard = self.throttle.begin_request();
        let (now, mut reader) = (self.env.clock.agreed(), caller.reader());
        let scope = request.ticket.scope;
        let chunk = ChunkKey { id: request.id, scope };
        if authorize(caller.who(), Action::ReadAnyChunk).is_err() {
            let check = |reader: &str| self.secret.check_ticket(reader, &chunk, &request.ticket, now);
            if let Err(denied) = check(&reader) {
                let inspector = inspector(&reader);
                if request.kind != ChunkKind::ManifestNode || check(&inspector).is_err() {
                    return Err(denied);
                }
                reader = inspector;
            }
        }
        // A manifest node must be read whole to verify its id.
        let range = request.range.filter(|_| request.kind == ChunkKind::Data);
        let bytes = match range {
            Some(_) => self.read_through(chunk, request.kind, range).await?,
            None => self.read_whole(chunk, request.kind).await?,
        };
        let tickets = match request.kind {
            ChunkKind::Data => Vec::new(),
            ChunkKind::ManifestNode => {
                // Issue child tickets only if the id proves that this is a manifest node.
                if chunk::manifest::node_id(&bytes) != request.id {
                    return Err(Error::invalid(format!("chunk {} is not a manifest node", request.id)));
                }
                let node = parse_node(&bytes)?;
                let ticket =
                    |id| self.secret.ticket(&reader, request.ticket.namespace, &ChunkKey { id, scope }, now);
                node.entries.iter().map(|entry| ticket(entry.id)).collect()
            }
        };
        let bytes = match request.range {
            Some(wanted) if range.is_none() => slice_range(&bytes, wanted),
            _ => bytes,
        };
        Ok((ChunkRead { tickets }, bytes))
    }

    /// Reads a whole chunk, sharing the read with concurrent readers.
    async fn read_whole(&self, chunk: ChunkKey, kind: ChunkKind) -> Result<Bytes> {
        if let Some(bytes) = self.read_cached(&self.current_map(), chunk).await {
            return Ok(bytes);
        }
        let server = self.handle()?;
        let start = || {
            let server = server.clone();
            async move { server.read_through(chunk, kind, None).await }.boxed()
        };
        self.reads_in_flight.join(chunk, start).await
    }

    /// Reads from this region, or else from another or from the archive, and keeps a copy here.
    pub(crate) async fn read_through(
        &self,
        chunk: ChunkKey,
        kind: ChunkKind,
        range: Option<(u32, u32)>,
    ) -> Result<Bytes> {
        let is_absent =
            |e: &Error| matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Unavailable | ErrorKind::Corrupt);
        let local = match self.read_chunk(chunk, range).await {
            // Disks that are only away are waited for, unless another region can step in.
            Err(e) if is_absent(&e) && (!e.is_transient() || self.cluster_map().has_regions()) => e,
            read => return read,
        };
        match self.import(chunk, kind)?.0.await {
            Ok(bytes) => Ok(slice_range(&bytes, range.unwrap_or((0, u32::MAX)))),
            Err(e) if e.kind() == ErrorKind::NotFound => Err(local),
            Err(e) => Err(e),
        }
    }

    /// Reads a chunk's plaintext, or a range (offset and length) of it. Detects and bypasses corrupt shards
    /// even if their checksums match.
    pub(crate) async fn read_chunk(&self, chunk: ChunkKey, range: Option<(u32, u32)>) -> Result<Bytes> {
        let map = self.current_map();
        if let Some(range) = range
            && let Some(bytes) = self.read_excerpt(&map, chunk, range).await
        {
            return Ok(bytes);
        }
        let found = self.read_payload(&map, chunk).await?;
        let generation = found.key.generation;
        let error = match self.open_payload(&map, found, range).await {
            Ok((_, bytes)) => return Ok(bytes),
            Err(e) => e,
        };
        // Disks offer their newest shards, which may be left from before a restore, under a key that was lost with it.
        match self.links.look_up(chunk).await {
            Ok(Some(known)) if known.stored.generation != generation => {
                Ok(self.open_payload(&map, self.read_registered(&map, &known).await?, range).await?.1)
            }
            _ => Err(error),
        }
    }

    /// Decrypts a payload or a range of it, bypassing corrupt shards. Also returns its key.
    pub(crate) async fn open_payload(
        &self,
        map: &ClusterMap,
        found: Sealed,
        range: Option<(u32, u32)>,
    ) -> Result<(SealKey, Bytes)> {
        let (chunk, meta) = (found.key.chunk, found.meta);
        let error = match self.keys.of(&found.parts[0]).await {
            Ok(key) => match unseal(chunk, meta, &key, found.parts.clone(), range).await {
                Err(e) if e.kind() == ErrorKind::Corrupt => e,
                done => return Ok((key, done?)),
            },
            // Even the key id is unreadable.
            Err(e) if matches!(e.kind(), ErrorKind::Corrupt | ErrorKind::Invalid) => e,
            Err(e) => return Err(e),
        };
        warn!(%chunk, "its shards are inconsistent: {error}");
        let (key, bytes) = self.find_corrupt(map, found).await.map_err(|e| e.context(error.message()))?;
        unseal(chunk, meta, &key, vec![bytes], range).await.map(|plain| (key, plain))
    }

    /// Reassembles a chunk's encrypted payload. Consults the index if the shards are not where the table
    /// says.
    pub(crate) async fn read_payload(&self, map: &ClusterMap, chunk: ChunkKey) -> Result<Sealed> {
        let slots = map.slots(map.pg(&chunk.id))?;
        let error = match self.read_from(map, chunk, Sources::of(map, slots, None)).await {
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Unavailable) => e,
            done => return done,
        };
        let known = match self.links.look_up(chunk).await {
            Ok(Some(known)) => known,
            Ok(None) if error.kind() == ErrorKind::NotFound => return Err(error),
            Ok(None) => return Err(error.context("the index does not have it")),
            Err(e) => {
                debug!(%chunk, "could not look up the chunk in the index: {e}");
                return Err(error);
            }
        };
        self.read_registered(map, &known).await
    }

    /// Reassembles the payload of the generation that the index names, or of another if that one is gone.
    pub(crate) async fn read_registered(&self, map: &ClusterMap, known: &KnownChunk) -> Result<Sealed> {
        let chunk = known.stored.chunk;
        let slots = map.slots(map.pg(&chunk.id))?;
        let mut sources = Sources::of(map, slots, Some(known));
        // After a restore, the shards of a chunk that repair has not dealt with can be on any disk.
        let is_in_place = known.state != ChunkState::Lost
            && known.exceptions.is_empty()
            && slots.iter().all(|slot| slot.state == SlotState::Serving);
        if map.epoch.is_restored() && !is_in_place {
            sources = sources.and_readable(map);
        }
        let read = self.read_from(map, chunk, sources).await;
        match read {
            Err(_) if known.state == ChunkState::Lost => Err(Error::corrupt(format!(
                "chunk {chunk} is lost: too few of its shards are left. Put the file again, or bring back its disks"
            ))),
            // The chunk was acknowledged, so its absence is an outage.
            Err(e) if e.kind() == ErrorKind::NotFound => Err(Error::unavailable(e.message().to_owned())),
            read => read,
        }
    }

    /// Reassembles the payload from these disks only.
    pub(crate) async fn read_from(
        &self,
        map: &ClusterMap,
        chunk: ChunkKey,
        sources: Sources,
    ) -> Result<Sealed> {
        let (mut tried, mut error) = (BTreeSet::new(), None);
        // A disk offers its newest shard, so an unfinished write can hide every registered one.
        let mut part = match self.find_any(map, &sources, chunk, sources.registered).await {
            Err(_) if sources.registered.is_some() => self.find_any(map, &sources, chunk, None).await?,
            found => found?,
        };
        loop {
            let (key, meta, bytes) = part;
            let Layout::Shard { k, m } = meta.layout else {
                return Ok(Sealed { key, meta, parts: vec![bytes], sources });
            };
            tried.insert(key.generation);
            match self.gather(map, &sources, (key, meta), Profile { k, m }, bytes).await {
                Ok(shards) => {
                    let parts = self.payload_parts(Profile { k, m }, meta, shards).await?;
                    return Ok(Sealed { key, meta, parts, sources });
                }
                // The first shard found may be left over from an unfinished write.
                Err((e, others)) => {
                    let error = error.get_or_insert(e);
                    let next = others.into_iter().find(|(key, ..)| !tried.contains(&key.generation));
                    part = next.ok_or_else(|| error.clone())?;
                }
            }
        }
    }
}

/// Decrypts a payload, or a range (offset and length) of its plaintext.
async fn unseal(
    chunk: ChunkKey,
    meta: ShardMeta,
    key: &SealKey,
    parts: Vec<Bytes>,
    range: Option<(u32, u32)>,
) -> Result<Bytes> {
    let (offset, count) = range.unwrap_or((0, u32::MAX));
    if !meta.compressed {
        return open_parts(key, &chunk.id, &parts, offset as usize..offset as usize + count as usize);
    }
    let plain = expand(meta, open_parts(key, &chunk.id, &parts, 0..usize::MAX)?).await?;
    Ok(slice_range(&plain, (offset, count)))
}

/// Decompresses a payload if it is compressed, off the runtime's threads if it is large.
pub(crate) async fn expand(meta: ShardMeta, payload: Bytes) -> Result<Bytes> {
    match meta.plain_size as usize {
        _ if !meta.compressed => Ok(payload),
        size @ ..STRIPE_SIZE_MIN => decompress(&payload, size),
        size => env::task::blocking(move || decompress(&payload, size)).await,
    }
}

/// Slices a chunk by offset and length, clamped to its end.
fn slice_range(bytes: &Bytes, (offset, count): (u32, u32)) -> Bytes {
    let start = (offset as usize).min(bytes.len());
    bytes.slice(start..start.saturating_add(count as usize).min(bytes.len()))
}
