//! After a restore, fetches the content that nobody has read yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use chunk::manifest::parse_node;
use client::Cluster;
use futures::stream::{self, StreamExt, TryStreamExt};
use jobs::Advance;
use proto::archive::{ListReferences, ReferencePage};
use proto::block::ChunkKind;
use proto::map::PartitionKind;
use proto::replication::LocateChunks;
use proto::upkeep::{JobKind, PartitionRefilled, RefillPartition};
use types::{ChunkId, ChunkKey, NodeId, PartitionId, Result, Scope};

use super::chunks::{import, read_stored};
use super::site::ArchiverSite;
use crate::crew::Crew;
use crate::limits::{OBJECTS_IN_FLIGHT, REFILL_BATCH_COUNT_MAX, REFILL_STEP_TIME};

/// Imports all referenced content, and counts the chunks. A file that moves meanwhile can evade a pass, so it ends only
/// with a pass that finds nothing to do. Returns the number of chunks that the archive lacks.
pub async fn refill(site: &ArchiverSite, count: &AtomicU64) -> Result<u64> {
    let (cluster, crew) = (&*site.cluster, &Crew::new(1));
    let step = |(node, order, missing): (NodeId, RefillPartition, u64)| async move {
        // A step that is taken here counts each chunk as it arrives.
        let here = async {
            let done = Pass { cluster, count }.step(order.clone()).await?;
            Ok(PartitionRefilled { fetched_count: 0, ..done })
        };
        let done = crew.take(cluster, Some((node, order.clone())), here).await?;
        count.fetch_add(done.fetched_count, Ordering::Relaxed);
        let missing = missing + done.missing_count;
        let next = |backlog| Advance::Next((node, RefillPartition { backlog, ..order }, missing));
        Ok(done.backlog.map_or(Advance::Done(missing), next))
    };
    loop {
        let (map, before, job) =
            (cluster.map(), count.load(Ordering::Relaxed), site.jobs.begin(JobKind::Refill));
        let mut tasks = Vec::new();
        for tree in map.partitions.iter().filter(|partition| partition.kind == PartitionKind::Tree) {
            let backlog = ReferencePage { next: Some(Bytes::new()), ..ReferencePage::default() };
            let order = RefillPartition { partition: tree.id, backlog };
            tasks.push((tree.preferred_leader(), (tree.preferred_leader(), order, 0)));
        }
        let missing = job.run("fetching the content", tasks, step).await?;
        if before == count.load(Ordering::Relaxed) && map.tree == cluster.map().tree {
            return Ok(missing.into_iter().sum());
        }
    }
}

/// Takes one step of a refill for the root leader.
pub async fn refill_partition(cluster: &Cluster, order: RefillPartition) -> Result<PartitionRefilled> {
    let count = AtomicU64::new(0);
    let done = Pass { cluster, count: &count }.step(order).await?;
    Ok(PartitionRefilled { fetched_count: count.into_inner(), ..done })
}

struct Pass<'a> {
    cluster: &'a Cluster,
    count: &'a AtomicU64,
}

impl Pass<'_> {
    async fn step(&self, order: RefillPartition) -> Result<PartitionRefilled> {
        let RefillPartition { partition, mut backlog, .. } = order;
        let (began, mut done, mut count) =
            (env::time::now(), PartitionRefilled::default(), 2 * OBJECTS_IN_FLIGHT);
        while began.elapsed() < REFILL_STEP_TIME {
            if !backlog.chunks.is_empty() || !backlog.nodes.is_empty() {
                done.missing_count += self.fill_some(&mut backlog, count).await? as u64;
                count = REFILL_BATCH_COUNT_MAX.min(2 * count);
                continue;
            }
            let Some(from) = backlog.next else { return Ok(done) };
            backlog = self.cluster.ask(partition, &ListReferences { partition, from }).await?;
        }
        Ok(PartitionRefilled { backlog: Some(backlog), ..done })
    }

    /// Imports a batch, and returns how many of its chunks the archive lacks.
    async fn fill_some(&self, backlog: &mut ReferencePage, count: usize) -> Result<usize> {
        let ReferencePage { tenants, chunks, nodes, .. } = backlog;
        let scopes = Vec::from_iter(tenants.iter().copied().map(Scope::of));
        // Data first, which keeps the backlog of a large file small.
        let (ids, kind) = match chunks.is_empty() {
            false => (chunks.split_off(chunks.len().saturating_sub(count)), ChunkKind::Data),
            true => (nodes.split_off(nodes.len().saturating_sub(OBJECTS_IN_FLIGHT)), ChunkKind::ManifestNode),
        };
        let ids = BTreeSet::from_iter(ids);
        let stored =
            BTreeMap::from_iter(self.ensure(&ids, &scopes, kind).await?.into_iter().map(|key| (key.id, key)));
        let missing = ids.len() - stored.len();
        for key in stored.into_values().filter(|_| kind == ChunkKind::ManifestNode) {
            let Some(bytes) = read_stored(self.cluster, key, kind).await? else { continue };
            let node = parse_node(&bytes)?;
            let children = if node.level == 0 { &mut *chunks } else { &mut *nodes };
            children.extend(node.entries.iter().map(|entry| entry.id));
        }
        Ok(missing)
    }

    /// Imports chunks into each of these scopes that the archive has them in. Returns all that the cluster then has.
    async fn ensure(
        &self,
        ids: &BTreeSet<ChunkId>,
        scopes: &[Scope],
        kind: ChunkKind,
    ) -> Result<BTreeSet<ChunkKey>> {
        let (map, mut stored) = (self.cluster.map(), BTreeSet::new());
        let mut batches = BTreeMap::<PartitionId, Vec<ChunkId>>::new();
        for store in map.stores().filter(|store| store.has_quorum()) {
            ids.iter().for_each(|id| batches.entry(store.partition(id)).or_default().push(*id));
        }
        for (partition, chunks) in batches {
            let request = LocateChunks { partition, chunks };
            let located = self.cluster.ask(partition, &request).await?.0;
            for (id, found) in request.chunks.into_iter().zip(located) {
                stored.extend(
                    found.into_iter().filter(|scope| scopes.contains(scope)).map(|scope| id.within(scope)),
                );
            }
        }
        let keys = ids.iter().flat_map(|id| scopes.iter().map(|scope| id.within(*scope)));
        let absent = Vec::from_iter(keys.filter(|key| !stored.contains(key)));
        let fetch = |key| async move {
            let is_imported = import(self.cluster, key, kind).await?;
            self.count.fetch_add(is_imported.into(), Ordering::Relaxed);
            Ok::<_, types::Error>(is_imported.then_some(key))
        };
        let imported: Vec<_> =
            stream::iter(absent).map(fetch).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await?;
        stored.extend(imported.into_iter().flatten());
        Ok(stored)
    }
}
