//! Chunks and uploads a byte stream.
//!
//! Owns: bounding memory to the upload window, however fast data arrives.
//! Knows nothing of: what will reference the chunks.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::{Bytes, BytesMut};
use chunk::manifest::{ChunkRef, Content, Manifest};
use chunk::split::{SplitRule, Splitter};
use futures::future::{BoxFuture, FutureExt};
use futures::stream::{FuturesOrdered, Stream, StreamExt};
use proto::namespace::{Attributes, Op};
use proto::seal::Receipt;
use tokio::sync::{Mutex, Semaphore, mpsc};
use types::limits::{INLINE_SIZE_MAX, MANIFEST_INLINE_COUNT_MAX, UPLOAD_QUEUE_COUNT_MAX};
use types::{ChunkId, Error, ErrorCode, Path, Result};

use super::Uploader;
use super::chunks::ChunkList;
use super::cut::{Piece, Room};
use super::ends::{FileState, Uploaded};
use super::plan::{commit_op, expect, is_content_of};
use super::quota::Reserved;
use super::store::StorePlan;
use super::tree_plan::TreePlan;
use crate::limits::OWN_CHUNK_COUNT;

impl Uploader {
    /// Stores a stream as the newest version at `target`, whose observed state is `state`. The size is
    /// unknown, so quota is reserved incrementally. A stream error leaves the target unchanged.
    pub async fn upload_stream(
        &self,
        source: impl Stream<Item = Result<Bytes>> + Send,
        target: &Path,
        state: &FileState,
        attributes: Attributes,
    ) -> Result<Uploaded> {
        let existing = state.entry();
        // Assume the previous version's size, so that the same chunking rule applies.
        let size = existing.map_or(0, |entry| entry.size);
        let taken = Mutex::new((0, self.reserve(0, 0).await?));
        let source = source.then(|bytes| self.admit(bytes, size, &taken));
        let (manifest, receipts) = self.store_stream(size, source.boxed()).await?;
        let size = manifest.size;
        self.progress.files_done.fetch_add(1, Ordering::Relaxed);
        if let Some(existing) = existing.filter(|existing| is_content_of(&manifest, existing)) {
            self.progress.files_unchanged.fetch_add(1, Ordering::Relaxed);
            if existing.attributes != attributes {
                let (path, expect) = (target.clone(), expect(state));
                let set = Op::SetAttributes { path, expect, attributes };
                self.namespace.apply(set, target.to_string().len()).await?;
            }
            return Ok(Uploaded { version: existing.version, size, seq: None });
        }
        let (op, weight) = commit_op(target, state, manifest, receipts, attributes);
        let done = self.namespace.apply(op, weight).await.map_err(|e| match e.code() {
            Some(ErrorCode::ReceiptIsOld) => Error::conflict(
                "the stream outlasted a garbage collection cycle or a restore: write it to a file, and store that",
            ),
            _ => e,
        })?;
        let version = done.version.ok_or_else(|| Error::internal("a commit answered without a version"))?;
        Ok(Uploaded { version, size, seq: Some(done.seq) })
    }

    /// Passes the next bytes through once quota is reserved, crediting the `free` bytes of the replaced file.
    async fn admit<'a>(
        &'a self,
        bytes: Result<Bytes>,
        free: u64,
        taken: &Mutex<(u64, Reserved<'a>)>,
    ) -> Result<Bytes> {
        let (bytes, mut taken) = (bytes?, taken.lock().await);
        let (found, reserved) = &mut *taken;
        *found += bytes.len() as u64;
        if *found > INLINE_SIZE_MAX as u64 {
            let own = reserved.bytes();
            reserved.absorb(self.reserve(found.saturating_sub(free.saturating_add(own)), own).await?);
        }
        for count in [&self.progress.bytes_found, &self.progress.bytes_done] {
            count.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        }
        Ok(bytes)
    }

    /// Uploads a stream of about `size` bytes and returns its manifest and receipts, uncommitted. After a
    /// stream error, the uploaded chunks are left to garbage collection.
    pub async fn store_stream(
        &self,
        size: u64,
        mut source: impl Stream<Item = Result<Bytes>> + Send + Unpin,
    ) -> Result<(Manifest, Vec<Receipt>)> {
        let mut first = BytesMut::new();
        while first.len() <= INLINE_SIZE_MAX {
            match source.next().await.transpose()? {
                Some(bytes) if first.is_empty() && bytes.len() > INLINE_SIZE_MAX => first = bytes.into(),
                Some(bytes) => first.extend_from_slice(&bytes),
                None => return Ok((Manifest::inline(first.freeze()), Vec::new())),
            }
        }
        let rule = SplitRule::for_size(size);
        let (sender, pieces) = mpsc::channel(UPLOAD_QUEUE_COUNT_MAX);
        let cut = cut(rule, first.freeze(), source, &self.window, sender);
        let (cut, stored) = futures::join!(cut, self.store_pieces(rule, pieces));
        cut.and(stored)
    }

    /// Uploads chunks concurrently within the memory window.
    async fn store_pieces(
        &self,
        rule: SplitRule,
        mut pieces: mpsc::Receiver<Piece>,
    ) -> Result<(Manifest, Vec<Receipt>)> {
        let mut in_flight: FuturesOrdered<BoxFuture<'_, Result<(ChunkId, Receipt)>>> = FuturesOrdered::new();
        let (mut list, mut has_ended) = (ChunkList::default(), false);
        while !list.is_complete() {
            tokio::select! {
                piece = pieces.recv(), if !has_ended => match piece {
                    Some(piece) => {
                        let Piece { id, possession, bytes, permit } = piece;
                        if list.cut(ChunkRef { id, size: bytes.len() as u32 }) {
                            let store = self.store(StorePlan::chunk(id), possession, bytes);
                            in_flight.push_back(store.inspect(move |_| drop(permit)).boxed());
                        }
                    }
                    None => {
                        list.end();
                        has_ended = true;
                    }
                },
                Some(stored) = in_flight.next() => {
                    let (id, receipt) = stored?;
                    list.stored(id, receipt);
                }
            }
        }
        let (chunks, receipts) = list.into_parts();
        self.list(rule, chunks, receipts).await
    }

    /// Stores one chunk of a file.
    pub(crate) async fn store_chunk(&self, bytes: Bytes) -> Result<(ChunkRef, Receipt)> {
        let chunk = ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 };
        let (_, receipt) = self.store(StorePlan::chunk(chunk.id), chunk::possession(&bytes), bytes).await?;
        Ok((chunk, receipt))
    }

    /// Builds the manifest and receipts for stored chunks. A long list becomes a tree.
    pub(crate) async fn list(
        &self,
        rule: SplitRule,
        chunks: Vec<ChunkRef>,
        receipts: Vec<Receipt>,
    ) -> Result<(Manifest, Vec<Receipt>)> {
        let size = chunks.iter().map(|chunk| u64::from(chunk.size)).sum();
        if chunks.len() <= MANIFEST_INLINE_COUNT_MAX {
            return Ok((Manifest { size, rule: rule.id, content: Content::Chunks(chunks) }, receipts));
        }
        let mut tree = TreePlan::new(&chunks, receipts);
        while let Some((node, bytes)) = tree.next_node()? {
            let (id, receipt) = self.store(node, chunk::possession(&bytes), bytes).await?;
            tree.stored(id, receipt);
        }
        let (content, receipt) = tree.into_root();
        Ok((Manifest { size, rule: rule.id, content }, vec![receipt]))
    }
}

/// Chunks the stream, and hashes each chunk while it is in the processor's cache.
pub(super) async fn cut(
    rule: SplitRule,
    first: Bytes,
    mut source: impl Stream<Item = Result<Bytes>> + Unpin,
    window: &Arc<Semaphore>,
    pieces: mpsc::Sender<Piece>,
) -> Result<()> {
    let (mut splitter, mut next) = (Splitter::new(rule), Some(first));
    let own_chunk = Arc::new(Semaphore::new(OWN_CHUNK_COUNT));
    loop {
        match &next {
            Some(bytes) => splitter.push(bytes),
            None => splitter.finish(),
        }
        while let Some(bytes) = splitter.next_chunk() {
            let (id, possession) = (chunk::chunk_id(&bytes), chunk::possession(&bytes));
            let budget = match env::budget::borrow(bytes.len()) {
                Some(loan) => Ok(loan),
                None => Err(own_chunk.clone().acquire_owned().await.expect("never closed")),
            };
            let permit = window.clone().acquire_many_owned(bytes.len() as u32).await;
            let permit = Room { _window: permit.expect("the window is never closed"), _budget: Some(budget) };
            if pieces.send(Piece { id, possession, bytes, permit }).await.is_err() {
                return Ok(()); // The upload side has failed and reports the error.
            }
        }
        if next.is_none() {
            return Ok(());
        }
        next = source.next().await.transpose()?;
    }
}
