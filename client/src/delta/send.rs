//! Stores the data chunks of one upload, each in the cheapest way that works.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures::FutureExt;
use proto::block::ChunkKind;
use proto::replication::Copies;
use proto::seal::Receipt;
use types::{ChunkKey, Result, Scope};

use super::context::TransferContext;
use super::remote::RemoteContent;
use crate::upload::CutChunk;

#[derive(Debug)]
pub(super) struct ChunkSender {
    pub context: Arc<TransferContext>,
    pub scope: Scope,
    pub copies: Copies,
    /// The version that the upload replaces.
    pub previous: Option<RemoteContent>,
}

impl ChunkSender {
    /// Stores a chunk unless the cluster has it. `near` is where the previous version may have similar bytes.
    pub(super) async fn store(self: &Arc<Self>, cut: CutChunk, _near: Option<Range<u64>>) -> Result<Receipt> {
        let (id, possession, bytes) = cut;
        let (this, chunk) = (self.clone(), id.within(self.scope));
        let store = async move {
            if let Some(receipt) = this.context.blocks.pin_copies(chunk, possession, this.copies).await? {
                return Ok(receipt);
            }
            this.put(chunk, ChunkKind::Data, Vec::new(), bytes).await
        };
        self.context.blocks.single_flight.once(chunk, || store.boxed()).await
    }

    /// Sends a whole chunk or node.
    pub(super) async fn put(
        &self,
        chunk: ChunkKey,
        kind: ChunkKind,
        receipts: Vec<Receipt>,
        bytes: Bytes,
    ) -> Result<Receipt> {
        self.context.upload_throttle.take(bytes.len()).await;
        self.context.blocks.put_copies(chunk, kind, receipts, bytes, self.copies).await
    }
}
