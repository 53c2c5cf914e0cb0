//! Exchanges read tickets for receipts, so that stored content can be copied without moving data.
//!
//! Owns: covering every chunk of a large file. Pinning only the manifest root is not enough, since garbage
//! collection may already have released its descendants.

use std::collections::BTreeMap;

use chunk::manifest::{Content, Manifest, parse_node};
use futures::future::{self, BoxFuture, FutureExt};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::ChunkKind;
use proto::buckets::Refer;
use proto::seal::{Receipt, Ticket};
use types::limits::PIN_COUNT_MAX;
use types::{ChunkId, Error, PartitionId, RegionId, Result};

use crate::blocks::{Blocks, Wanted};

/// Number of manifest nodes read concurrently per level.
const NODES_IN_FLIGHT: usize = 8;

/// A chunk and its read ticket.
type Readable = (ChunkId, Ticket);

impl Blocks {
    /// Obtains receipts for several manifests in one batch, given their tickets.
    pub async fn refer(&self, manifests: &[(&Manifest, &[Ticket])]) -> Result<Vec<Vec<Receipt>>> {
        let listed = |manifest: &Manifest| match &manifest.content {
            Content::Chunks(chunks) => chunks.iter().map(|chunk| chunk.id).collect(),
            Content::Inline(_) | Content::Sealed { .. } | Content::Tree { .. } => Vec::new(),
        };
        let chunks = manifests.iter().flat_map(|(manifest, tickets)| {
            listed(manifest).into_iter().zip(tickets.iter().copied()).collect::<Vec<_>>()
        });
        let known = self.receipts(chunks.collect()).await?;
        let mut receipts = Vec::with_capacity(manifests.len());
        for (manifest, tickets) in manifests {
            receipts.push(match (&manifest.content, tickets) {
                (Content::Tree { root, .. }, [ticket, ..]) => vec![self.refer_node((*root, *ticket)).await?],
                _ => listed(manifest).iter().map(|id| found(&known, id)).collect::<Result<_>>()?,
            });
        }
        Ok(receipts)
    }

    /// Stores a manifest node again, with fresh receipts for its descendants.
    fn refer_node(&self, (id, ticket): Readable) -> BoxFuture<'_, Result<Receipt>> {
        async move {
            let (bytes, tickets) = self.get_chunk(id, Wanted::Node, ticket).await?;
            let node = parse_node(&bytes)?;
            let ids: Vec<ChunkId> = node.entries.iter().map(|entry| entry.id).collect();
            let below: Vec<Readable> = ids.iter().copied().zip(tickets).collect();
            let receipts = if node.level == 0 {
                let known = self.receipts(below).await?;
                ids.iter().map(|id| found(&known, id)).collect::<Result<_>>()?
            } else {
                let nodes = stream::iter(below).map(|node| self.refer_node(node));
                nodes.buffered(NODES_IN_FLIGHT).try_collect().await?
            };
            self.put_chunk(id.within(ticket.scope), ChunkKind::ManifestNode, receipts, bytes).await
        }
        .boxed()
    }

    /// Gets each receipt from the nearest region that has the chunk.
    pub(crate) async fn receipts(
        &self,
        mut chunks: Vec<Readable>,
    ) -> Result<BTreeMap<ChunkId, Option<Receipt>>> {
        let (map, mut found, mut error) = (self.cluster.map(), BTreeMap::new(), None);
        for store in map.stores_near(self.cluster.region()) {
            match self.cluster.ask_index(|| self.receipts_in(store.region, chunks.clone())).await {
                Err(e) if e.is_transient() => error = Some(e),
                more => found.extend(more?),
            }
            chunks.retain(|(id, _)| found.get(id).is_none_or(Option::is_none));
        }
        error.filter(|_| !chunks.is_empty()).map_or(Ok(found), Err)
    }

    pub(crate) async fn receipts_in(
        &self,
        region: RegionId,
        chunks: Vec<Readable>,
    ) -> Result<BTreeMap<ChunkId, Option<Receipt>>> {
        let map = self.cluster.map();
        let store = map.store(region)?;
        let mut by_partition: BTreeMap<PartitionId, Vec<Readable>> = BTreeMap::new();
        for chunk in chunks {
            by_partition.entry(store.partition(&chunk.0)).or_default().push(chunk);
        }
        let parts = by_partition.into_iter().flat_map(|(partition, chunks)| {
            let parts: Vec<Vec<_>> = chunks.chunks(PIN_COUNT_MAX).map(<[_]>::to_vec).collect();
            parts.into_iter().map(move |chunks| (partition, chunks))
        });
        let ask = async |(partition, chunks): (PartitionId, Vec<Readable>)| {
            let ids: Vec<ChunkId> = chunks.iter().map(|(id, _)| *id).collect();
            let pinned = self.cluster.ask(partition, &Refer { partition, chunks }).await?;
            Ok::<_, Error>(ids.into_iter().zip(pinned.receipts).collect::<Vec<_>>())
        };
        let found = future::try_join_all(parts.map(ask)).await?;
        Ok(found.into_iter().flatten().collect())
    }
}

pub(crate) fn found(known: &BTreeMap<ChunkId, Option<Receipt>>, id: &ChunkId) -> Result<Receipt> {
    let receipt = known.get(id).copied().flatten();
    receipt.ok_or_else(|| Error::corrupt(format!("chunk {id} is lost: store the source again")))
}
