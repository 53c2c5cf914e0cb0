//! A blockserver's dependencies on the cluster: the client library in production, direct calls in tests.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use net::{Reply, Request};
use proto::cluster::FilledSlot;
use proto::index::{Amendment, ChunkList, KnownChunk, Registration, SentChunk};
use proto::keys::Keys;
use proto::quotas::CountChunk;
use proto::replication::Copies;
use proto::seal::Receipt;
use types::{ChunkId, ChunkKey, Epoch, GcEpoch, Generation, NodeId, Possession, Result, Scope};

/// The rest of the cluster.
#[async_trait]
pub trait ClusterLinks: Send + Sync + 'static {
    /// Sends one request to another node, once.
    async fn call_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply>;
    /// Registers a durable chunk with the index. `None` means that its generation or profile is outdated, and it
    /// must be written again.
    async fn register(&self, chunk: Registration) -> Result<Option<Receipt>>;
    /// Pins a chunk whose bytes have arrived, if this region has it already.
    async fn pin_arrived(&self, chunk: SentChunk) -> Result<Option<Receipt>>;
    /// Counts a chunk as uncommitted, and returns how many bytes may follow it; `None` without a quota.
    async fn count_chunk(&self, question: &CountChunk) -> Result<Option<u64>>;
    /// Replaces a generation's shards with durable ones of the current profile. False if the chunk has changed.
    async fn recode(&self, from: Generation, to: Registration) -> Result<bool>;
    /// Pins chunks, and returns the receipts of those that are stored in this many regions.
    async fn pin(
        &self,
        scope: Scope,
        chunks: Vec<(ChunkId, Possession)>,
        copies: Copies,
    ) -> Result<BTreeMap<ChunkId, Receipt>>;
    /// Fetches the cluster's keys from the best available source.
    async fn fetch_keys(&self) -> Result<Keys>;
    /// Looks up chunks in the index, in order; `None` for unknown ones.
    async fn look_up_all(&self, chunks: Vec<ChunkKey>) -> Result<Vec<Option<KnownChunk>>>;
    /// Looks up one chunk.
    async fn look_up(&self, chunk: ChunkKey) -> Result<Option<KnownChunk>> {
        Ok(self.look_up_all(vec![chunk]).await?.into_iter().next().flatten())
    }
    /// The GC epoch that all of this region's index has reached, up to `newest`.
    async fn index_epoch(&self, newest: GcEpoch) -> Result<GcEpoch>;
    /// A sorted page of the chunks in an inclusive id range, after `after`, optionally only degraded ones.
    /// Later registrations must use a map at least as new as `fence`.
    async fn list_chunks(
        &self,
        range: (ChunkId, ChunkId),
        after: Option<ChunkKey>,
        flagged: bool,
        fence: Epoch,
    ) -> Result<ChunkList>;
    /// Reports a chunk's change to the index. Returns false if it is outdated.
    async fn amend(&self, amendment: Amendment) -> Result<bool>;
    /// Tells the root partition that slots have all their shards.
    async fn finish_sync(&self, slots: Vec<FilledSlot>) -> Result<()>;
    /// Reads a chunk from the cluster's archive; `NotFound` without one.
    async fn fetch_archived(&self, chunk: ChunkKey) -> Result<bytes::Bytes> {
        Err(types::Error::not_found(format!("chunk {chunk} is in no archive")))
    }
    /// Requests a newer map; it arrives through the watch.
    async fn refresh_map(&self);
}
