//! Reads chunks whose data shards are all in this node's page cache: into one buffer, where they are decrypted
//! (decision 0058).
//!
//! Owns: recognising that case. Decryption authenticates every byte, so no checksum is computed (I-READ).
//! Knows nothing of: failures. It leaves them to the ordinary read, which finds their cause.

use std::sync::Arc;

use bytes::Bytes;
use chunk::sealed::open_in_place;
use net::Caller;
use proto::block::{GetCached, Layout};
use proto::map::ClusterMap;
use types::{ChunkKey, Error, Result};

use crate::fetch::expand;
use crate::locations::Located;
use crate::server::Blockserver;

impl Blockserver {
    /// A chunk's plaintext.
    pub(crate) async fn read_cached(&self, map: &ClusterMap, chunk: ChunkKey) -> Option<Bytes> {
        let located = self.locate(map, chunk)?;
        let mut payload = Vec::with_capacity(located.size());
        self.append(&located, &mut payload).await?;
        expand(located.meta, payload.into()).await.ok()
    }

    /// All lookups come first: between two chunks' bytes, they would find the processor's caches empty.
    pub(crate) async fn get_cached(&self, caller: &Caller, request: GetCached) -> Result<(Vec<u32>, Bytes)> {
        if !caller.is_in_process {
            return Err(Error::denied("only a node's own front ends read from its cache"));
        }
        let _request_guard = self.throttle.begin_request();
        let (map, reader, now) = (self.current_map(), caller.reader(), self.env.clock.agreed());
        let (mut run, mut size) = (Vec::new(), 0);
        for (id, ticket) in request.0 {
            let chunk = id.within(ticket.scope);
            let may_read = self.secret.check_ticket(&reader, &chunk, &ticket, now).is_ok();
            let located = may_read.then(|| self.locate(&map, chunk)).flatten();
            let Some(located) = located.filter(|it| !it.meta.compressed) else { break };
            size += located.size();
            run.push(located);
        }
        let (mut sizes, mut bytes) = (Vec::new(), Vec::with_capacity(size));
        for located in run {
            let start = bytes.len();
            if self.append(&located, &mut bytes).await.is_none() {
                bytes.truncate(start);
                break;
            }
            sizes.push((bytes.len() - start) as u32);
        }
        Ok((sizes, bytes.into()))
    }

    fn locate(&self, map: &ClusterMap, chunk: ChunkKey) -> Option<Arc<Located>> {
        let known = self.locations.get(chunk);
        known.or_else(|| self.look_up(map, chunk).map(Arc::new).inspect(|it| self.locations.keep(it.clone())))
    }

    fn look_up(&self, map: &ClusterMap, chunk: ChunkKey) -> Option<Located> {
        let slots = map.slots(map.pg(&chunk.id)).ok()?.iter().take(map.profile.k.into());
        let disks: Vec<_> = slots.map(|slot| self.disks.get(&slot.disk)).collect::<Option<_>>()?;
        let first = disks.first()?.find_cached(chunk, Some(0), None)?;
        let (meta, generation) = (first.meta(), Some(first.key.generation));
        let count = if let Layout::Shard { k, .. } = meta.layout { k } else { 1 };
        let others =
            (1..count).map(|slot| disks.get(usize::from(slot))?.find_cached(chunk, Some(slot), generation));
        Some(Located { chunk, meta, shards: [Some(first)].into_iter().chain(others).collect::<Option<_>>()? })
    }

    /// Appends the decrypted payload, or garbage if it fails.
    async fn append(&self, located: &Located, bytes: &mut Vec<u8>) -> Option<()> {
        let appended = self.decrypt(located, bytes).await;
        if appended.is_none() {
            self.locations.forget(located.chunk);
        }
        appended
    }

    async fn decrypt(&self, located: &Located, bytes: &mut Vec<u8>) -> Option<()> {
        let start = bytes.len();
        located.shards.iter().all(|shard| shard.append_unchecked(bytes)).then_some(())?;
        bytes.truncate(start + located.meta.stored_size as usize);
        let key = self.keys.of(&bytes[start..]).await.ok()?;
        open_in_place(&key, &located.chunk.id, bytes, start).ok()
    }
}
