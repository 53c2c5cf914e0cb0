//! Builds and stores an upload's manifest, once its new chunks are stored.
//!
//! Owns: getting every chunk touched in the current GC epoch, including the unchanged ones (I-GC). A server
//! touches those when it receives the leaves of the previous version.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chunk::delta;
use chunk::manifest::{Content, ManifestNode};
use env::File;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::{ChunkKind, PutChunk};
use proto::seal::Receipt;
use proto::transfer::PATCH_BASE_COUNT_MAX;
use tracing::debug;
use types::limits::DOWNLOAD_CHUNK_COUNT_MAX;
use types::{ChunkId, Result};

use super::chunk_map::ChunkMap;
use super::patch::{ChunkPatch, PatchSender};
use super::reading::{changed, read_chunk};
use super::remote::RemoteContent;
use super::tree_nodes::TreeNodes;
use crate::limits::NODE_PUT_COUNT_MAX;
use crate::upload::unreadable;

pub(super) struct ManifestWriter<'a> {
    pub sender: &'a Arc<PatchSender>,
    pub file: &'a Arc<dyn File>,
    /// The file's chunks.
    pub map: &'a ChunkMap,
    /// Receipts of the stored chunks. Unchanged chunks have none.
    pub receipts: BTreeMap<ChunkId, Receipt>,
}

impl ManifestWriter<'_> {
    /// The manifest's content, and the receipts that its commit needs.
    pub(super) async fn finish(mut self) -> Result<(Content, Vec<Receipt>)> {
        let TreeNodes { content, levels, .. } = TreeNodes::build(self.map.chunks())?;
        for level in levels {
            let this = &self;
            let store = |(id, (node, bytes))| async move {
                this.store_node(id, node, bytes).await.map(|receipt| (id, receipt))
            };
            let stores = stream::iter(level).map(store).buffer_unordered(NODE_PUT_COUNT_MAX);
            let stored: Vec<(ChunkId, Receipt)> = stores.boxed().try_collect().await?;
            self.receipts.extend(stored);
        }
        let listed = match content {
            Content::Tree { root, .. } => vec![root],
            _ => self.map.chunks().iter().map(|chunk| chunk.id).collect(),
        };
        Ok((content, self.receipts_of(listed).await?))
    }

    async fn store_node(&self, id: ChunkId, node: ManifestNode, bytes: Bytes) -> Result<Receipt> {
        let ids: Vec<ChunkId> = node.entries.iter().map(|entry| entry.id).collect();
        if let Some(previous) = &self.sender.previous
            && let Some(patch) = self.patch_leaf(previous, id, &ids, &bytes)?
        {
            match self.sender.send_patch(previous, patch).await {
                Ok(receipt) => return Ok(receipt),
                Err(e) => debug!(%id, "sending the whole manifest node instead of a patch: {e}"),
            }
        }
        let (scope, receipts) = (self.sender.chunks.scope, self.receipts_of(ids).await?);
        let (kind, namespace) = (ChunkKind::ManifestNode, Some(self.sender.chunks.namespace));
        self.sender.chunks.put(PutChunk { scope, id, kind, receipts, namespace }, bytes, None).await
    }

    /// Describes a leaf in terms of the previous leaves that list its unchanged chunks, if there are only a
    /// few.
    fn patch_leaf(
        &self,
        previous: &RemoteContent,
        id: ChunkId,
        entries: &[ChunkId],
        bytes: &Bytes,
    ) -> Result<Option<ChunkPatch>> {
        let receipts: Vec<Option<Receipt>> =
            entries.iter().map(|id| self.receipts.get(id).copied()).collect();
        let unchanged = entries.iter().filter(|id| !self.receipts.contains_key(id));
        let bases: BTreeMap<ChunkId, &Bytes> = match previous.node(id) {
            Some(same) => BTreeMap::from([(id, same)]),
            None => unchanged.filter_map(|id| previous.parent(*id)).collect(),
        };
        if !receipts.contains(&None) || bases.len() > PATCH_BASE_COUNT_MAX {
            return Ok(None);
        }
        let block_size = delta::block_size_for(bytes.len());
        let signatures = bases.values().map(|base| delta::sign(base, block_size));
        let bytes = delta::diff(&signatures.collect::<Result<Vec<_>>>()?.concat(), block_size, bytes)?;
        let (kind, bases) = (ChunkKind::ManifestNode, bases.into_keys().collect());
        Ok(Some(ChunkPatch { id, kind, bases, block_size, bytes, receipts }))
    }

    /// A receipt for each id, in order. Chunks that have none yet are read again, to prove possession or to be sent.
    async fn receipts_of(&self, ids: Vec<ChunkId>) -> Result<Vec<Receipt>> {
        let lacking = BTreeSet::from_iter(ids.iter().copied().filter(|id| !self.receipts.contains_key(id)));
        let store = |id| async move { self.store_again(id).await.map(|receipt| (id, receipt)) };
        let stores = stream::iter(lacking).map(store).buffer_unordered(DOWNLOAD_CHUNK_COUNT_MAX);
        let more: BTreeMap<ChunkId, Receipt> = stores.boxed().try_collect().await?;
        Ok(ids.iter().map(|id| *self.receipts.get(id).unwrap_or_else(|| &more[id])).collect())
    }

    async fn store_again(&self, id: ChunkId) -> Result<Receipt> {
        let index = self.map.find(id, 0).expect("nodes are stored after their children");
        let (chunk, offset, file) =
            (self.map.chunks()[index], self.map.range(index).start, self.file.clone());
        let _permit = self.sender.context.upload_window.take(chunk.size).await;
        let read = move || {
            let bytes = read_chunk(&*file, chunk, offset).map_err(unreadable)?.ok_or_else(changed)?;
            Ok((id, chunk::possession(&bytes), bytes))
        };
        self.sender.store(env::task::blocking(read).await?, None, None).await
    }
}
