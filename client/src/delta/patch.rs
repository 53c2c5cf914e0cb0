//! Sends the changed chunks of one upload as patches against the previous version, where that pays.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunk::delta;
use futures::FutureExt;
use futures::future::try_join_all;
use proto::block::ChunkKind;
use proto::replication::Copies;
use proto::seal::Receipt;
use proto::transfer::{PATCH_BASE_COUNT_MAX, PatchChunk, SignChunk};
use tracing::debug;
use types::{ChunkId, Result};

use super::context::TransferContext;
use super::odds::PatchOdds;
use super::remote::RemoteContent;
use crate::limits::PATCH_SIZE_MIN;
use crate::upload::{Announcer, ChunkSender, CutChunk, StorePlan};

#[derive(Debug)]
pub(super) struct PatchSender {
    pub context: Arc<TransferContext>,
    pub chunks: ChunkSender,
    /// The version that the upload replaces.
    pub previous: Option<Arc<RemoteContent>>,
    pub odds: PatchOdds,
}

/// A chunk or node, described in terms of chunks or nodes of the previous version.
pub(super) struct ChunkPatch {
    pub id: ChunkId,
    pub kind: ChunkKind,
    pub bases: Vec<ChunkId>,
    pub block_size: u32,
    pub bytes: Bytes,
    /// For a node, one per entry.
    pub receipts: Vec<Option<Receipt>>,
}

impl PatchSender {
    /// Stores a chunk. `near` is where the previous version may have similar bytes.
    pub(super) async fn store(
        self: &Arc<Self>,
        cut: CutChunk,
        near: Option<Range<u64>>,
        announcer: Option<Announcer>,
    ) -> Result<Receipt> {
        let (id, possession, bytes) = cut;
        let patch = near.map(|near| {
            let (this, bytes) = (self.clone(), bytes.clone());
            let attempt = async move {
                let patched = this.try_patch(this.previous.as_ref()?, near, id, bytes).await;
                patched
                    .inspect_err(|e| debug!(%id, "sending the whole chunk instead of a patch: {e}"))
                    .ok()?
            };
            attempt.boxed()
        });
        ChunkSender { announcer, ..self.chunks.clone() }
            .store(StorePlan::chunk(id), possession, bytes, patch)
            .await
    }

    /// Sends a data chunk as a patch if that is worthwhile. The old bytes are gone from the disk, so the
    /// servers compute their signature.
    async fn try_patch(
        &self,
        previous: &RemoteContent,
        near: Range<u64>,
        id: ChunkId,
        bytes: Bytes,
    ) -> Result<Option<Receipt>> {
        let overlapping = previous.map.overlapping(near, PATCH_SIZE_MIN);
        let bases: Vec<ChunkId> = overlapping.take(PATCH_BASE_COUNT_MAX).collect();
        if bases.is_empty() {
            return Ok(None);
        }
        let Some(attempt) = self.odds.attempt().await else { return Ok(None) };
        let (size, block_size) = (bytes.len(), delta::block_size_for(bytes.len()));
        let sign = |chunk| async move {
            let question = SignChunk { chunk, block_size };
            Ok(self.context.blocks.ask_holders(question.chunk.id, &question, Bytes::new()).await?.1)
        };
        let signature =
            try_join_all(bases.iter().map(|base| previous.with_ticket(*base, sign))).await?.concat();
        let bytes = env::task::blocking(move || delta::diff(&signature, block_size, &bytes)).await?;
        if !self.odds.record(bytes.len(), size) {
            return Ok(None);
        }
        drop(attempt);
        let patch = ChunkPatch { id, kind: ChunkKind::Data, bases, block_size, bytes, receipts: Vec::new() };
        self.send_patch(previous, patch).await.map(Some)
    }

    pub(super) async fn send_patch(&self, previous: &RemoteContent, patch: ChunkPatch) -> Result<Receipt> {
        let ChunkPatch { id, kind, bases, block_size, bytes, receipts } = patch;
        self.context.upload_throttle.take(bytes.len()).await;
        let bases = try_join_all(bases.into_iter().map(|base| previous.ticketed(base))).await?;
        let (scope, is_local) = (self.chunks.scope, self.chunks.copies == Copies::One);
        let namespace = Some(self.chunks.namespace);
        let question = PatchChunk { scope, id, kind, is_local, bases, block_size, receipts, namespace };
        Ok(self.context.blocks.ask_holders(id, &question, bytes).await?.0.receipt)
    }
}
