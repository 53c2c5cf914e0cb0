//! Finds shards that are corrupt despite valid checksums, using the chunk's authenticated encryption
//! (I-READ).
//!
//! A disk or node may return arbitrary bytes. Decryption then fails without showing which shard is wrong.
//! Since any `k` shards suffice, decoding is retried without each shard, then without each pair.

use bytes::Bytes;
use chunk::sealed::{SealKey, open};
use futures::stream::{FuturesUnordered, StreamExt};
use net::Request;
use proto::block::{DistrustShard, GetShard, Layout, ShardKey, ShardMeta};
use proto::map::ClusterMap;
use tracing::{error, warn};
use types::limits::SHARD_READ_TIMEOUT;
use types::{ChunkId, DiskId, Error, Profile, Result};

use crate::fetch::Sealed;
use crate::gather::is_interchangeable;
use crate::server::Blockserver;

/// A shard and the disk that returned it.
struct ReturnedShard {
    disk: DiskId,
    key: ShardKey,
    bytes: Bytes,
}

impl Blockserver {
    /// Recovers a payload and its key despite corrupt shards, and notifies the disks that hold those.
    /// `Corrupt` if too many are wrong.
    pub(crate) async fn find_corrupt(&self, map: &ClusterMap, found: Sealed) -> Result<(SealKey, Bytes)> {
        let Sealed { key, meta, sources, .. } = &found;
        let mut reads = FuturesUnordered::new();
        for slot in 0..map.profile.n().max(usize::from(key.slot) + 1) as u8 {
            for &disk in sources.of_slot(slot) {
                reads.push(async move {
                    let (chunk, slot) = (key.chunk, Some(slot));
                    let wanted = GetShard { disk, chunk, slot, generation: None, range: None };
                    let (read_key, other_meta, bytes) = self.get_shard_from(map, wanted).await.ok()?;
                    let is_interchangeable = is_interchangeable((*key, *meta), (read_key, other_meta));
                    is_interchangeable.then_some(ReturnedShard { disk, key: read_key, bytes })
                });
            }
        }
        let mut returned: Vec<ReturnedShard> = Vec::new();
        while let Some(read) = reads.next().await {
            returned.extend(read);
        }
        drop(reads);
        returned.sort_by_key(|returned| (returned.key.slot, returned.disk));
        let (key, bytes, corrupt_shards) = match meta.layout {
            Layout::Replica => self.find_corrupt_copies(key.chunk.id, &returned).await?,
            Layout::Shard { k, m } => {
                self.find_corrupt_shards(key.chunk.id, *meta, Profile { k, m }, &returned).await?
            }
        };
        for corrupt_shard in corrupt_shards {
            let ReturnedShard { disk, key, .. } = &returned[corrupt_shard];
            error!(chunk = %key.chunk, slot = key.slot, %disk, "a disk returned corrupt data with a valid checksum");
            if let Err(e) = self.distrust(map, *disk, *key).await {
                warn!(%disk, "could not report the corruption: {e}");
            }
        }
        Ok((key, bytes))
    }

    async fn find_corrupt_copies(
        &self,
        id: ChunkId,
        returned: &[ReturnedShard],
    ) -> Result<(SealKey, Bytes, Vec<usize>)> {
        let mut intact = None;
        let mut corrupt_shards = Vec::new();
        for (at, copy) in returned.iter().enumerate() {
            match self.try_decrypt(id, copy.bytes.clone()).await {
                Some(key) => intact = Some((key, copy.bytes.clone())),
                None => corrupt_shards.push(at),
            }
        }
        let (key, bytes) = intact.ok_or_else(|| Error::corrupt("every copy is corrupt"))?;
        Ok((key, bytes, corrupt_shards))
    }

    async fn find_corrupt_shards(
        &self,
        id: ChunkId,
        meta: ShardMeta,
        profile: Profile,
        returned: &[ReturnedShard],
    ) -> Result<(SealKey, Bytes, Vec<usize>)> {
        for excluded in exclusions(returned.len(), profile) {
            let mut shards = vec![None; profile.n()];
            let trusted = returned.iter().enumerate().filter(|(at, _)| !excluded.contains(at));
            trusted.for_each(|(_, returned)| {
                shards[usize::from(returned.key.slot)] = Some(returned.bytes.clone())
            });
            let Ok(bytes) = self.join_parts(profile, meta, shards).await else { continue };
            let Some(key) = self.try_decrypt(id, bytes.clone()).await else { continue };
            let (stripe, payload) = (self.stripes.get(profile)?, bytes.clone());
            let expected = env::task::blocking(move || stripe.encode(&payload)).await?;
            let is_wrong = |(_, returned): &(usize, &ReturnedShard)| {
                expected[usize::from(returned.key.slot)] != returned.bytes
            };
            let corrupt_shards = returned.iter().enumerate().filter(is_wrong).map(|(at, _)| at).collect();
            return Ok((key, bytes, corrupt_shards));
        }
        Err(Error::corrupt("too many of its shards are corrupt to identify them"))
    }

    /// The key that decrypts a payload; `None` if authentication fails.
    async fn try_decrypt(&self, id: ChunkId, bytes: Bytes) -> Option<SealKey> {
        let key = self.keys.of(&bytes).await.ok()?;
        let opened = env::task::blocking(move || open(&key, &id, &bytes).map(|_| key)).await;
        opened.ok()
    }

    async fn distrust(&self, map: &ClusterMap, disk: DiskId, key: ShardKey) -> Result<()> {
        if let Some(local) = self.disks.get(&disk) {
            return local.distrust(key).await;
        }
        let request = Request::of(&DistrustShard { disk, key }, Bytes::new());
        self.call_disk(map, disk, request, SHARD_READ_TIMEOUT).await.map(|_| ())
    }
}

/// The shard sets to exclude: singles, then pairs, as long as enough shards remain for a meaningful result.
fn exclusions(count: usize, profile: Profile) -> Vec<Vec<usize>> {
    let spare = count.saturating_sub(profile.k.into());
    let one = (0..count).map(|one| vec![one]);
    let two = (0..count).flat_map(|one| (one + 1..count).map(move |two| vec![one, two]));
    one.chain(two).filter(|excluded| excluded.len() <= spare).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exclusions_leave_enough_shards() {
        let check = |count: usize, want: usize| {
            let found = exclusions(count, Profile { k: 4, m: 2 });
            assert_eq!(found.len(), want, "{found:?}");
        };
        check(0, 0);
        check(4, 0);
        check(5, 5);
        check(6, 6 + 15);
    }
}
