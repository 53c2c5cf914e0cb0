//! Executes the steps of an upload and reports their results to the plan.
//!
//! Owns: concurrency and progress counting.
//! Knows nothing of: the order of steps, which `plan` decides.

#[cfg(test)]
pub(super) mod tests;

use std::path::Path as LocalPath;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use env::Disk;
use futures::future::{BoxFuture, FutureExt};
use futures::stream::{FuturesOrdered, StreamExt};
use proto::namespace::Op;
use proto::seal::Receipt;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use types::{ChunkId, ErrorCode, Possession, Result};

use super::announce::Announcer;
use super::cut::{CutParams, Piece, read_pieces};
use super::plan::{UploadFact, UploadPlan, UploadStep};
use super::send::ChunkSender;
use super::source::{inspect, unreadable};
use super::store::StorePlan;
use super::{Uploaded, Uploader};
use crate::delta::ReadableFiles;

impl Uploader {
    /// Runs the plan to completion. Chunks upload concurrently within the memory window, and their results
    /// reach the plan in file order.
    pub(super) async fn perform(&self, source: &LocalPath, mut plan: UploadPlan<'_>) -> Result<Uploaded> {
        let mut in_flight: FuturesOrdered<BoxFuture<'_, Result<UploadFact>>> = FuturesOrdered::new();
        let mut pieces: Option<mpsc::Receiver<Result<Piece>>> = None;
        let mut cut: Option<Piece> = None;
        let (mut reserved, mut announcer, mut readable) = (None, None, None);
        let mut step = plan.begin();
        loop {
            match step {
                UploadStep::Wait => {}
                UploadStep::Inspect => in_flight.push_back(self.inspect(source).boxed()),
                UploadStep::Recheck => in_flight.push_back(self.recheck(source).boxed()),
                UploadStep::Cut(params) => {
                    drop(reserved.take()); // Release the previous attempt's reservation.
                    readable = match plan.replaced_chunks() {
                        Some(inode) => ReadableFiles::replaced(&self.blocks, &self.namespace, inode),
                        None => plan
                            .look()
                            .and_then(|look| ReadableFiles::like(&self.blocks, &self.namespace, look)),
                    };
                    reserved = Some(self.reserve(params.size.saturating_sub(plan.replaced_size()), 0).await?);
                    pieces = Some(self.read(source, params).await);
                    announcer =
                        plan.new_path().and_then(|path| Announcer::start(&self.namespace, path, params.size));
                }
                UploadStep::StoreChunk(chunk) => {
                    let piece = cut.take().expect("a chunk is stored right after it was cut");
                    let announcer = announcer.as_mut().map(|file| file.next_chunk(piece.bytes.len()));
                    in_flight.push_back(self.store_piece(chunk, piece, announcer, readable.clone()).boxed());
                }
                UploadStep::RepeatChunk => {
                    let piece = cut.take().expect("a repeat is reported right after the chunk is cut");
                    announcer.as_mut().map(|file| file.next_chunk(piece.bytes.len()));
                    self.progress.bytes_done.fetch_add(piece.bytes.len() as u64, Ordering::Relaxed);
                }
                UploadStep::StoreNode(node, bytes) => {
                    in_flight.push_back(self.store_node(node, bytes).boxed())
                }
                UploadStep::Commit { op, weight } => {
                    in_flight.push_back(self.commit_version(*op, weight).boxed())
                }
                UploadStep::Done { uploaded, inline_size } => {
                    self.count(&uploaded, inline_size);
                    return Ok(uploaded);
                }
            }
            let fact = tokio::select! {
                piece = next_piece(&mut pieces), if pieces.is_some() => match piece.transpose()? {
                    Some(piece) => cut.insert(piece).fact(),
                    None => {
                        pieces = None;
                        UploadFact::Ended
                    }
                },
                Some(fact) = in_flight.next() => fact?,
                else => unreachable!("the plan waits only for work in progress"),
            };
            step = plan.step(fact)?;
        }
    }

    async fn inspect(&self, source: &LocalPath) -> Result<UploadFact> {
        let (source, _file_permit) = (source.to_owned(), self.file_permit().await);
        self.cluster.env.disk.submit(move |disk| inspect(disk, &source)).await.map(UploadFact::Inspected)
    }

    async fn recheck(&self, source: &LocalPath) -> Result<UploadFact> {
        let source = source.to_owned();
        let stat = move |disk: &dyn Disk| disk.metadata(&source).map_err(unreadable);
        self.cluster.env.disk.submit(stat).await.map(UploadFact::Rechecked)
    }

    async fn read(&self, source: &LocalPath, params: CutParams) -> mpsc::Receiver<Result<Piece>> {
        let file_permit = self.file_permit().await;
        read_pieces(self.cluster.env.disk.clone(), self.window.clone(), file_permit, source, params)
    }

    /// Acquires a permit to open one more file.
    pub(super) async fn file_permit(&self) -> OwnedSemaphorePermit {
        self.open_files.clone().acquire_owned().await.expect("the semaphore is never closed")
    }

    async fn store_piece(
        &self,
        chunk: StorePlan,
        piece: Piece,
        announcer: Option<Announcer>,
        readable: Option<ReadableFiles>,
    ) -> Result<UploadFact> {
        let Piece { id, bytes, possession, permit } = piece;
        let size = bytes.len() as u64;
        let sender = ChunkSender { announcer, readable, ..self.sender().await? };
        let receipt = sender.store(chunk, possession, bytes, None).await?;
        drop(permit); // Let the reader continue.
        self.progress.bytes_done.fetch_add(size, Ordering::Relaxed);
        Ok(UploadFact::Stored { id, receipt })
    }

    async fn store_node(&self, node: StorePlan, bytes: Bytes) -> Result<UploadFact> {
        let (id, receipt) = self.store(node, chunk::possession(&bytes), bytes).await?;
        Ok(UploadFact::Stored { id, receipt })
    }

    pub(super) async fn store(
        &self,
        plan: StorePlan,
        possession: Possession,
        bytes: Bytes,
    ) -> Result<(ChunkId, Receipt)> {
        Ok((plan.id(), self.sender().await?.store(plan, possession, bytes, None).await?))
    }

    async fn sender(&self) -> Result<ChunkSender> {
        ChunkSender::new(&self.cluster, self.blocks.clone(), &self.namespace).await
    }

    async fn commit_version(&self, op: Op, weight: usize) -> Result<UploadFact> {
        match self.namespace.apply(op, weight).await {
            Err(e) if e.code() == Some(ErrorCode::ReceiptIsOld) => Ok(UploadFact::Outdated),
            done => done.map(UploadFact::Committed),
        }
    }

    fn count(&self, uploaded: &Uploaded, inline_size: u64) {
        self.progress.bytes_done.fetch_add(inline_size, Ordering::Relaxed);
        self.progress.files_unchanged.fetch_add(u64::from(uploaded.seq.is_none()), Ordering::Relaxed);
        self.progress.files_done.fetch_add(1, Ordering::Relaxed);
    }
}

impl Piece {
    fn fact(&self) -> UploadFact {
        UploadFact::Cut { id: self.id, size: self.bytes.len() as u32 }
    }
}

/// The next chunk of the file being read; `None` at the end.
async fn next_piece(pieces: &mut Option<mpsc::Receiver<Result<Piece>>>) -> Option<Result<Piece>> {
    pieces.as_mut().expect("called only while the file is being read").recv().await
}
