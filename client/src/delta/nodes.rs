//! Builds and stores the manifest of an upload whose new chunks are stored.
//!
//! Owns: getting every chunk touched in the current GC epoch, including the unchanged ones (I-GC).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::{Content, ManifestNode, parse_node};
use env::File;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::block::ChunkKind;
use proto::seal::Receipt;
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, MANIFEST_INLINE_COUNT_MAX};
use types::{ChunkId, Result};

use super::chunk_map::ChunkMap;
use super::reading::{changed, read_chunk};
use super::remote::build_tree;
use super::send::ChunkSender;
use crate::limits::NODE_PUT_COUNT_MAX;
use crate::upload::unreadable;

pub(super) struct ManifestWriter<'a> {
    pub sender: &'a Arc<ChunkSender>,
    pub file: &'a Arc<dyn File>,
    /// The file's chunks.
    pub map: &'a ChunkMap,
    /// Unchanged chunks have none.
    pub receipts: BTreeMap<ChunkId, Receipt>,
}

impl ManifestWriter<'_> {
    /// The manifest's content, and the receipts that its commit needs.
    pub(super) async fn finish(mut self) -> Result<(Content, Vec<Receipt>)> {
        let chunks = self.map.chunks();
        if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
            let receipts = self.receipts_of(chunks.iter().map(|chunk| chunk.id).collect()).await?;
            return Ok((Content::Chunks(chunks.to_vec()), receipts));
        }
        let (content, nodes) = build_tree(chunks);
        let mut levels: BTreeMap<u8, BTreeMap<ChunkId, (ManifestNode, Bytes)>> = BTreeMap::new();
        for (id, bytes) in nodes {
            let node = parse_node(&bytes)?;
            levels.entry(node.level).or_default().insert(id, (node, bytes));
        }
        for level in levels.into_values() {
            let this = &self;
            let store = |(id, (node, bytes))| async move {
                this.store_node(id, node, bytes).await.map(|receipt| (id, receipt))
            };
            let stores = stream::iter(level).map(store).buffer_unordered(NODE_PUT_COUNT_MAX);
            let stored: Vec<(ChunkId, Receipt)> = stores.boxed().try_collect().await?;
            self.receipts.extend(stored);
        }
        let Content::Tree { root, .. } = content else { unreachable!("a tree builder builds a tree") };
        Ok((content, vec![self.receipts[&root]]))
    }

    async fn store_node(&self, id: ChunkId, node: ManifestNode, bytes: Bytes) -> Result<Receipt> {
        let receipts = self.receipts_of(node.entries.iter().map(|entry| entry.id).collect()).await?;
        self.sender.put(id.within(self.sender.scope), ChunkKind::ManifestNode, receipts, bytes).await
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
        let _room = self.sender.context.upload_window.take(chunk.size).await;
        let read = move || {
            let bytes = read_chunk(&*file, chunk, offset).map_err(unreadable)?.ok_or_else(changed)?;
            Ok((id, chunk::possession(&bytes), bytes))
        };
        self.sender.store(env::task::blocking(read).await?, None).await
    }
}
