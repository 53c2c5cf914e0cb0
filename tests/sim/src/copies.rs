//! I-REGION: the content of every acknowledged file in a region-safe namespace is on the disks of two regions.

use std::collections::{BTreeMap, BTreeSet};

use oracle::{CheckResult, Invariant};
use proto::block::Layout;
use proto::map::ClusterMap;
use proto::replication::LocateChunks;
use types::{ChunkId, PgId, RegionId, Result};

use crate::parts;
use crate::world::World;

/// The regions that have each chunk in their index, and enough shards to read it.
pub struct Holders(pub BTreeMap<ChunkId, BTreeSet<RegionId>>);

impl Holders {
    /// Lists all disks. Do it before reading the files, since a read copies a chunk into the reader's region.
    pub async fn find(world: &World, map: &ClusterMap) -> Result<Self> {
        let (mut holders, mut shards) = (Self(BTreeMap::new()), BTreeMap::<_, BTreeSet<u8>>::new());
        for (disk, info) in &map.disks {
            let region = map.region_of(info.node);
            for group in (0..map.pg_count).map(PgId) {
                for (key, meta) in parts::list(world, map, *disk, group).await? {
                    let slots = shards.entry((region, key.chunk, key.generation)).or_default();
                    slots.insert(key.slot);
                    if !matches!(meta.layout, Layout::Shard { k, .. } if slots.len() < k.into()) {
                        holders.0.entry(key.chunk.id).or_default().insert(region);
                    }
                }
            }
        }
        // An interrupted write leaves shards that are readable until they are collected.
        for region in BTreeSet::from_iter(map.disks.values().map(|disk| map.region_of(disk.node))) {
            let known = registered(world, map, region, &holders.0.keys().copied().collect()).await?;
            for (_, regions) in holders.0.iter_mut().filter(|(chunk, _)| !known.contains(chunk)) {
                regions.remove(&region);
            }
        }
        Ok(holders)
    }

    /// Checks the chunks of acknowledged files.
    pub fn judge(&self, chunks: &BTreeSet<ChunkId>) -> CheckResult {
        let mut verdict = CheckResult::new(Invariant::Region, "every acknowledged chunk is in two regions");
        for chunk in chunks {
            verdict.judge(match self.0.get(chunk) {
                Some(regions) if regions.len() >= 2 => Ok(()),
                regions => Err(format!("chunk {chunk} is only in {regions:?}")),
            });
        }
        verdict
    }
}

/// The subset of these chunks that is live in a region's index.
pub async fn registered(
    world: &World,
    map: &ClusterMap,
    region: RegionId,
    chunks: &BTreeSet<ChunkId>,
) -> Result<BTreeSet<ChunkId>> {
    let member = map.nodes.keys().next().expect("a cluster has a node");
    let node = world.front_end(region.0.into(), *member).await?;
    let mut found = BTreeSet::new();
    for chunk in chunks {
        let partition = node.map().store(region)?.partition(chunk);
        let located = node.ask(partition, &LocateChunks { partition, chunks: vec![*chunk] }).await?;
        found.extend(located.0.iter().any(|scopes| !scopes.is_empty()).then_some(*chunk));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The I-REGION checker finds a planted violation.
    #[test]
    fn fewer_than_two_regions_are_a_violation() {
        let id = |count| ChunkId([count; 32]);
        let holders = Holders((1..=3).map(|count| (id(count), (0..count).map(RegionId).collect())).collect());
        let verdict = holders.judge(&(0..=3).map(id).collect());
        assert_eq!((verdict.exercised, verdict.violations.len()), (4, 2));
    }
}
