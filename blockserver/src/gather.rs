//! Reads shards from candidate disks and reconstructs missing ones.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunk::erasure::shard_size;
use env::time::Duration;
use futures::stream::{FuturesUnordered, StreamExt};
use net::Request;
use proto::block::{GetShard, Layout, ShardKey, ShardMeta, ShardRead};
use proto::map::{ClusterMap, DiskState};
use types::limits::SHARD_READ_TIMEOUT;
use types::{ChunkKey, DiskId, Error, ErrorKind, Generation, Profile, Result};

use crate::limits::{SHARD_HEDGE_AFTER, SHARD_HEDGE_MIN};
use crate::server::Blockserver;
use crate::sources::Sources;

/// A shard or replica that was read.
pub(crate) type FoundShard = (ShardKey, ShardMeta, Bytes);

/// Shards of one stripe by slot.
pub(crate) type Shards = BTreeMap<u8, Bytes>;

impl Blockserver {
    /// Finds any shard or replica of the given or newest generation, preferring a local disk and otherwise
    /// the first to respond.
    pub(crate) async fn find_any(
        &self,
        map: &ClusterMap,
        sources: &Sources,
        chunk: ChunkKey,
        generation: Option<Generation>,
    ) -> Result<FoundShard> {
        let mut waiting = self.by_preference(map, sources.all(), |disk| *disk);
        let mut error = None;
        let mut reads = FuturesUnordered::new();
        let mut absent = 0;
        loop {
            if let Some(disk) = waiting.pop() {
                reads.push(
                    self.get_shard_from(map, GetShard { disk, chunk, slot: None, generation, range: None }),
                );
            }
            match env::time::timeout(self.read_hedge_delay(), reads.next()).await {
                Ok(Some(Ok(found))) => return Ok(found),
                Ok(Some(Err(e))) if is_gone(&e) => absent += 1,
                Ok(Some(Err(e))) => error = Some(e),
                Ok(None) => break,
                // Hedge with one more disk.
                Err(_) => {}
            }
        }
        // The chunk is not found only if every disk says so.
        let Some(error) = error else {
            return Err(Error::not_found(format!("chunk {chunk} is on none of its disks")));
        };
        Err(Error::unavailable(format!(
            "no disk that may hold chunk {chunk} answers ({absent} do not have it): {error}"
        )))
    }

    /// Collects at least `k` compatible shards: data shards first, parity if one fails or is slow. On
    /// failure, also returns the shards of other generations that it found.
    pub(crate) async fn gather(
        &self,
        map: &ClusterMap,
        sources: &Sources,
        (key, meta): (ShardKey, ShardMeta),
        profile: Profile,
        first: Bytes,
    ) -> Result<Shards, (Error, Vec<FoundShard>)> {
        let k = usize::from(profile.k);
        let mut shards = Shards::from([(key.slot, first)]);
        let slots: Vec<u8> = (0..profile.n() as u8).filter(|slot| *slot != key.slot).collect();
        // Data shards come first: with all of them nothing needs to be computed.
        let holder = |slot: &u8| sources.of_slot(*slot).first().copied().unwrap_or_default();
        let mut waiting = self.by_preference(map, slots, holder);
        let mut reads = FuturesUnordered::new();
        let (mut error, mut others) = (None, Vec::new());
        let read = |slot: u8| async move {
            (slot, self.read_slot(map, sources, ShardKey { slot, ..key }, meta).await)
        };
        for _ in 1..k {
            reads.extend(waiting.pop().map(read));
        }
        while shards.len() < k {
            match env::time::timeout(self.read_hedge_delay(), reads.next()).await {
                Ok(Some((slot, Ok(found)))) => {
                    shards.insert(slot, found);
                }
                Ok(Some((_, Err((e, other))))) => {
                    error = Some(e);
                    others.extend(other);
                    reads.extend(waiting.pop().map(read));
                }
                Ok(None) => match waiting.pop() {
                    Some(slot) => reads.push(read(slot)),
                    None => break,
                },
                Err(_) => reads.extend(waiting.pop().map(read)),
            }
        }
        if shards.len() < k {
            let why = error.map_or_else(String::new, |e| format!(": {e}"));
            let found = shards.len();
            let chunk = key.chunk;
            let error = format!("{found} shards of chunk {chunk} can be read, {k} are needed{why}");
            return Err((Error::unavailable(error), others));
        }
        Ok(shards)
    }

    /// Orders disks for popping from the end: local ones first, slow and unreachable ones last, otherwise
    /// stable.
    pub(crate) fn by_preference<T>(
        &self,
        map: &ClusterMap,
        mut items: Vec<T>,
        disk: impl Fn(&T) -> DiskId,
    ) -> Vec<T> {
        let rank = |disk: DiskId| match map.state(disk) {
            Some(DiskState::Slow) => 2,
            Some(state) if !state.is_readable() => 3,
            None => 3,
            Some(_) => u8::from(self.disks.get(&disk).is_none()),
        };
        items.sort_by_key(|item| rank(disk(item)));
        items.reverse();
        items
    }

    /// The delay before a shard read is hedged.
    pub(crate) fn read_hedge_delay(&self) -> Duration {
        self.reads.lock().expect("lock poisoned").limit(SHARD_HEDGE_MIN, SHARD_HEDGE_AFTER)
    }

    /// A payload in consecutive parts.
    pub(crate) async fn payload_parts(
        &self,
        profile: Profile,
        meta: ShardMeta,
        found: Shards,
    ) -> Result<Vec<Bytes>> {
        let shards = by_slot(profile, found);
        match self.stripes.get(profile)?.data(&shards, meta.stored_size as usize) {
            Some(parts) => Ok(parts),
            None => Ok(vec![self.join_parts(profile, meta, shards).await?]),
        }
    }

    /// Reassembles a payload from shards indexed by slot.
    pub(crate) async fn join_parts(
        &self,
        profile: Profile,
        meta: ShardMeta,
        shards: Vec<Option<Bytes>>,
    ) -> Result<Bytes> {
        let stripe = self.stripes.get(profile)?;
        let decode = move || {
            let payload = stripe.decode(&shards, meta.stored_size as usize)?;
            assert_eq!(payload.len(), meta.stored_size as usize, "the padding of a stripe is cut off");
            Ok(payload)
        };
        env::task::blocking(decode).await
    }

    /// Reads shard `key.slot` from its current or previous holder, in any generation with the same bytes. An
    /// error includes any incompatible shard found.
    #[expect(clippy::result_large_err, reason = "returned once per shard read from a disk")]
    pub(crate) async fn read_slot(
        &self,
        map: &ClusterMap,
        sources: &Sources,
        key: ShardKey,
        meta: ShardMeta,
    ) -> Result<Bytes, (Error, Option<FoundShard>)> {
        let (mut error, mut other) = (None::<Error>, None);
        for &disk in sources.of_slot(key.slot) {
            for generation in [Some(key.generation), None] {
                let (chunk, slot) = (key.chunk, Some(key.slot));
                let wanted = GetShard { disk, chunk, slot, generation, range: None };
                match self.get_shard_from(map, wanted).await {
                    Ok((found, other_meta, bytes))
                        if is_interchangeable((key, meta), (found, other_meta)) =>
                    {
                        return Ok(bytes);
                    }
                    Ok(part) => other = Some(part),
                    // Corruption is more informative than another disk's "not found".
                    Err(e) if e.kind() == ErrorKind::Corrupt => error = Some(e),
                    Err(e) if e.kind() == ErrorKind::NotFound => {
                        if error.as_ref().is_none_or(|error| error.kind() == ErrorKind::NotFound) {
                            error = Some(e);
                        }
                    }
                    Err(e) => {
                        error = Some(e);
                        break;
                    }
                }
            }
        }
        let absent = || Error::not_found(format!("no disk has slot {} of chunk {}", key.slot, key.chunk));
        Err((error.unwrap_or_else(absent), other))
    }

    /// Reads and verifies a shard from a local or remote disk.
    pub(crate) async fn get_shard_from(&self, map: &ClusterMap, wanted: GetShard) -> Result<FoundShard> {
        let GetShard { disk, chunk, slot, generation, .. } = wanted;
        let started = env::time::now();
        let record = || {
            let took = env::time::now().saturating_duration_since(started);
            self.reads.lock().expect("lock poisoned").record(took);
        };
        if let Some(local) = self.disks.get(&disk) {
            let found = local.get_shard(chunk, slot, generation, wanted.bytes()).await?;
            record();
            check_response(&found.key, &found.meta, chunk, slot, generation)?;
            return Ok((found.key, found.meta, found.bytes));
        }
        if !map.is_readable(disk) {
            return Err(Error::unavailable(format!("disk {disk} cannot be read at the moment")));
        }
        let request = Request::of(&wanted, Bytes::new());
        let reply = self.call_disk(map, disk, request, SHARD_READ_TIMEOUT).await?;
        let read: ShardRead = reply.answer::<GetShard>()?;
        record();
        if crc32fast::hash(&reply.body) != read.crc {
            return Err(Error::unavailable(format!("a shard of chunk {chunk} was damaged in transit")));
        }
        check_response(&read.key, &read.meta, chunk, slot, generation)
            .map_err(|e| e.context(format!("disk {disk}")))?;
        Ok((read.key, read.meta, reply.body))
    }

    /// Finds a replica in any generation with the same bytes.
    async fn find_copy(
        &self,
        map: &ClusterMap,
        sources: &Sources,
        key: ShardKey,
        meta: ShardMeta,
    ) -> Result<Bytes> {
        let mut error = Error::not_found(format!("no replica of chunk {} is left", key.chunk));
        for generation in [Some(key.generation), None] {
            match self.find_any(map, sources, key.chunk, generation).await {
                Ok((found, other_meta, bytes)) if is_interchangeable((key, meta), (found, other_meta)) => {
                    return Ok(bytes);
                }
                Ok(_) => {}
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                Err(e) => error = e,
            }
        }
        Err(error)
    }

    /// Rebuilds shard `key.slot` from the others. `NotFound` if all disks responded and too few shards exist;
    /// `Unavailable` if too few responded.
    pub(crate) async fn rebuild_shard(
        &self,
        map: &ClusterMap,
        sources: &Sources,
        key: ShardKey,
        meta: ShardMeta,
    ) -> Result<Bytes> {
        let Layout::Shard { k, m } = meta.layout else {
            return self.find_copy(map, sources, key, meta).await;
        };
        let profile = Profile { k, m };
        let others = (0..profile.n() as u8).filter(|slot| *slot != key.slot);
        let mut reads: FuturesUnordered<_> =
            others
                .map(|slot| async move {
                    (slot, self.read_slot(map, sources, ShardKey { slot, ..key }, meta).await)
                })
                .collect();
        let mut found = Shards::new();
        let mut unreachable = None;
        while found.len() < usize::from(k) {
            match reads.next().await {
                Some((slot, Ok(shard))) => {
                    found.insert(slot, shard);
                }
                Some((_, Err((e, _)))) if is_gone(&e) => {}
                Some((_, Err((e, _)))) => unreachable = Some(e),
                None => {
                    let chunk = key.chunk;
                    let error = |what: &str| format!("too few shards of chunk {chunk} {what} to rebuild one");
                    return Err(match unreachable {
                        Some(e) => Error::unavailable(format!("{}: {e}", error("can be read"))),
                        None => Error::not_found(error("exist")),
                    });
                }
            }
        }
        let stripe = self.stripes.get(profile)?;
        let shards = by_slot(profile, found);
        let rebuild = move || {
            let shard = stripe.rebuild(&shards, usize::from(key.slot))?;
            if shard.len() != shard_size(profile, meta.stored_size as usize) {
                return Err(Error::corrupt(format!("the shards of chunk {} have the wrong size", key.chunk)));
            }
            Ok(shard)
        };
        env::task::blocking(rebuild).await
    }
}

/// Whether the error proves that the disk lacks the shard.
pub(crate) fn is_gone(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Corrupt)
}

/// Whether two shards have the same stored bytes and coding, so that they fit one stripe.
pub(crate) fn is_interchangeable(
    (key, meta): (ShardKey, ShardMeta),
    (other, other_meta): (ShardKey, ShardMeta),
) -> bool {
    key.generation.is_interchangeable(other.generation) && meta == other_meta
}

/// Shards by slot, with `None` for those that were not found.
fn by_slot(profile: Profile, mut found: Shards) -> Vec<Option<Bytes>> {
    let shards = (0..profile.n() as u8).map(|slot| found.remove(&slot)).collect();
    assert!(found.is_empty(), "check_response() refuses slots beyond the stripe");
    shards
}

/// `Corrupt` unless an untrusted shard is plausible and matches the request.
fn check_response(
    key: &ShardKey,
    meta: &ShardMeta,
    chunk: ChunkKey,
    slot: Option<u8>,
    generation: Option<Generation>,
) -> Result<()> {
    let is_requested = key.chunk == chunk
        && slot.is_none_or(|slot| key.slot == slot)
        && generation.is_none_or(|generation| key.generation == generation);
    if !is_requested {
        return Err(Error::corrupt(format!("the answer {key:?} is about another shard of chunk {chunk}")));
    }
    meta.check(key.slot)
        .map_err(|e| Error::corrupt(format!("the response is not a shard of chunk {chunk}: {e}")))
}
