//! Stores a chunk or manifest node in the cheapest way that works: not at all, as a patch, or whole. Every upload
//! sends through here.

use std::sync::Arc;

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt};
use proto::block::PutChunk;
use proto::replication::Copies;
use proto::seal::Receipt;
use types::{ChunkKey, NamespaceId, Possession, Result, Scope};

use super::announce::Announcer;
use super::store::{StorePlan, StoreStep};
use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::delta::ReadableFiles;
use crate::namespace::Namespace;
use crate::throttle::Throttle;

/// Sends chunks for one namespace.
#[derive(Clone, Debug)]
pub(crate) struct ChunkSender {
    pub blocks: Arc<Blocks>,
    pub namespace: NamespaceId,
    pub scope: Scope,
    pub copies: Copies,
    pub throttle: Option<Arc<Throttle>>,
    /// Set in the sender of a single chunk.
    pub announcer: Option<Announcer>,
    /// Set in the sender of a file that others may share chunks with.
    pub readable: Option<ReadableFiles>,
}

/// Tries to store a chunk as a patch. It is polled only if the chunk has to be sent.
pub(crate) type PatchAttempt = BoxFuture<'static, Option<Receipt>>;

impl ChunkSender {
    /// A sender without a bandwidth limit.
    pub(crate) async fn new(
        cluster: &Arc<Cluster>,
        blocks: Arc<Blocks>,
        namespace: &Namespace,
    ) -> Result<Self> {
        let copies = blocks.policies.copies(cluster, namespace.id());
        let (scope, copies) = futures::future::join(namespace.scope(), copies).await;
        let (namespace, scope) = (namespace.id(), scope?);
        Ok(Self { blocks, namespace, scope, copies, throttle: None, announcer: None, readable: None })
    }

    /// Stores a chunk or node, unless the caller has lately sent it, can read it, or is sending it in another upload.
    pub(crate) async fn store(
        self,
        plan: StorePlan,
        possession: Possession,
        bytes: Bytes,
        patch: Option<PatchAttempt>,
    ) -> Result<Receipt> {
        let (blocks, chunk) = (self.blocks.clone(), plan.id().within(self.scope));
        let store = async move {
            match plan.pinned(self.pin(chunk, possession).await?) {
                StoreStep::Keep(receipt) => Ok(receipt),
                StoreStep::Put { kind, receipts } => {
                    if let Some(patch) = patch
                        && let Some(receipt) = patch.await
                    {
                        return Ok(receipt);
                    }
                    let (scope, namespace) = (self.scope, Some(self.namespace));
                    let put = PutChunk { scope, id: chunk.id, kind, receipts, namespace };
                    self.put(put, bytes, Some(possession)).await
                }
            }
        };
        blocks.single_flight.once(chunk, || store.boxed()).await
    }

    async fn pin(&self, chunk: ChunkKey, possession: Possession) -> Result<Option<Receipt>> {
        // The coordinator looks for the chunk anyway, and hides what it finds.
        if self.blocks.is_in_node() {
            return Ok(None);
        }
        Ok(match (self.blocks.pin_copies(chunk, possession, self.copies).await?, &self.readable) {
            (None, Some(readable)) => readable.refer(&self.blocks, chunk.id).await,
            (pinned, _) => pinned,
        })
    }

    /// Sends a whole chunk or node.
    pub(crate) async fn put(
        &self,
        put: PutChunk,
        bytes: Bytes,
        possession: Option<Possession>,
    ) -> Result<Receipt> {
        if let Some(throttle) = &self.throttle {
            throttle.take(bytes.len()).await;
        }
        let id = put.id;
        let receipt = self.blocks.put(put, bytes, self.copies, possession).await?;
        self.announcer.iter().for_each(|announcer| announcer.note_sent(id, receipt));
        Ok(receipt)
    }
}
