//! The blockserver requests behind patches and pacing.

use bytes::Bytes;
use chunk::delta;
use chunk::manifest::node_id;
use net::Request;
use proto::Call;
use proto::block::ChunkKind;
use proto::transfer::{GetDelta, TicketedChunk};
use types::{ChunkId, Error, Result};

use crate::blocks::Blocks;

/// Local bytes that a chunk probably resembles, with their signature.
#[derive(Clone, Debug)]
pub(super) struct SignedBase {
    bytes: Bytes,
    block_size: u32,
    signature: Bytes,
}

impl SignedBase {
    pub(super) fn new(bytes: Bytes) -> Result<Self> {
        let block_size = delta::block_size_for(bytes.len());
        Ok(Self { signature: delta::sign(&bytes, block_size)?, bytes, block_size })
    }
}

impl Blocks {
    /// Asks the coordinators of a chunk in turn. Returns the answer and the reply's body.
    pub(super) async fn ask_holders<Q: Call>(
        &self,
        id: ChunkId,
        question: &Q,
        body: Bytes,
    ) -> Result<(Q::Answer, Bytes)> {
        let accept = |_, reply: net::Reply| Ok((reply.answer::<Q>()?, reply.body));
        self.call_holders(&id, Request::of(question, body), accept).await
    }

    /// Reads and verifies a whole chunk, through the servers' cache.
    pub(super) async fn get_cached(&self, chunk: TicketedChunk, kind: ChunkKind) -> Result<Bytes> {
        let request = Request::of(&GetDelta { chunk, kind, block_size: None }, Bytes::new());
        let accept = |_, reply: net::Reply| match id_of(kind, &reply.body) {
            found if found == chunk.id => Ok(reply.body),
            found => Err(Error::unavailable(format!("a node answered with {found}"))),
        };
        let read = self.call_holders(&chunk.id, request, accept).await;
        read.map_err(|e| e.context(format!("reading chunk {}", chunk.id)))
    }

    /// Reads a chunk as a patch against `base`, and verifies it. Also returns the size of the patch.
    pub(super) async fn get_patched(
        &self,
        chunk: TicketedChunk,
        kind: ChunkKind,
        base: SignedBase,
    ) -> Result<(Bytes, usize)> {
        let SignedBase { bytes, block_size, signature } = base;
        let question = GetDelta { chunk, kind, block_size: Some(block_size) };
        let ((), patch) = self.ask_holders(chunk.id, &question, signature).await?;
        let apply = move || match delta::apply(&patch, block_size, &[bytes])? {
            patched if id_of(kind, &patched) == chunk.id => Ok((patched, patch.len())),
            _ => Err(Error::corrupt(format!("the patch for chunk {} yields other bytes", chunk.id))),
        };
        env::task::blocking(apply).await
    }
}

fn id_of(kind: ChunkKind, bytes: &[u8]) -> ChunkId {
    match kind {
        ChunkKind::Data => chunk::chunk_id(bytes),
        ChunkKind::ManifestNode => node_id(bytes),
    }
}
