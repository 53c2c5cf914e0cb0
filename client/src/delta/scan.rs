//! Chunks a file for upload, searching for boundaries only where it differs from its previous version.
//!
//! Owns: producing the same chunks as a full pass would. After a chunk of the previous version, the ones that followed
//! it are expected next and only hashed, which needs no boundary search and runs on several cores.
//! Knows nothing of: how chunks are stored.

use std::sync::Arc;

use chunk::manifest::ChunkRef;
use chunk::split::SplitRule;
use env::File;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use types::{Error, Result};

use super::chunk_map::ChunkMap;
use super::context::TransferContext;
use super::reading::{changed, count_present};
use crate::upload::{CutChunk, Cutter};

/// The next chunk of the file.
pub(super) enum Scanned {
    /// The previous version has it.
    Unchanged(ChunkRef),
    /// Its bytes, and their share of the upload window.
    Read(CutChunk, OwnedSemaphorePermit),
}

/// One pass over a file.
pub(super) struct FileScan<'a> {
    pub context: &'a TransferContext,
    pub file: &'a Arc<dyn File>,
    pub size: u64,
    pub rule: SplitRule,
    /// The chunks to report as unchanged.
    pub old: &'a ChunkMap,
    pub output: mpsc::Sender<Scanned>,
}

impl FileScan<'_> {
    /// Sends the chunks in file order; `Conflict` if the file ends early.
    pub(super) async fn run(self) -> Result<()> {
        let _permit = self.context.scan_permit(self.size).await;
        let (mut offset, mut next) = (0, 0);
        while offset < self.size {
            let (accepted_end, checked_end) = self.follow(offset, next).await?;
            (offset, next) = self.cut(accepted_end, checked_end, next).await?;
        }
        Ok(())
    }

    /// Sends the old chunks, starting at index `next`, for as long as they match the file, starting at
    /// `offset`. Returns the end offset of the last chunk sent and the offset of the first chunk that
    /// differs.
    async fn follow(&self, offset: u64, next: usize) -> Result<(u64, u64)> {
        let (expected, size) = (&self.old.chunks()[next..], self.size);
        let with_offset = move |end: &mut u64, chunk: ChunkRef| {
            let start = std::mem::replace(end, *end + u64::from(chunk.size));
            (*end <= size).then_some((chunk, start))
        };
        let placed = expected.iter().copied().scan(offset, with_offset);
        let found = &expected[..count_present(self.context, self.file, placed).await?];
        let end_of =
            |chunks: &[ChunkRef]| offset + chunks.iter().map(|chunk| u64::from(chunk.size)).sum::<u64>();
        // A boundary depends on the byte after it, so the last match is cut again unless the file ends there.
        let confirmed = if end_of(found) == size { found } else { &found[..found.len().saturating_sub(1)] };
        for chunk in confirmed {
            self.send(Scanned::Unchanged(*chunk)).await?;
        }
        Ok((end_of(confirmed), end_of(found)))
    }

    /// Cuts chunks from `offset` until one that ends after `checked_end` is an old chunk, or the file ends.
    /// Returns the offset and the index of the old chunk to continue from.
    async fn cut(&self, mut offset: u64, checked_end: u64, next: usize) -> Result<(u64, usize)> {
        let read = |cutter: Option<Cutter>| {
            let file = self.file.clone();
            env::task::blocking(move || cutter.ok_or_else(changed)?.read_from(file))
        };
        let (mut cutter, mut chunks) = (Some(Cutter::of_range(self.rule, offset..self.size)), Vec::new());
        while offset < self.size {
            let end = offset + chunks.iter().map(|(_, _, bytes): &CutChunk| bytes.len() as u64).sum::<u64>();
            let emit = self.emit(std::mem::take(&mut chunks), &mut offset, checked_end, next);
            let (resume, ahead) = if end < self.size {
                let (resume, ahead) = futures::join!(emit, read(cutter.take()));
                (resume, Some(ahead))
            } else {
                (emit.await, None)
            };
            if let Some(next) = resume? {
                return Ok((offset, next));
            }
            (cutter, chunks) = ahead.transpose()?.unwrap_or_default();
        }
        Ok((offset, next))
    }

    /// Sends cut chunks and advances `offset`. Stops after an old chunk beyond `checked_end` and returns the index that
    /// follows it.
    async fn emit(
        &self,
        chunks: Vec<CutChunk>,
        offset: &mut u64,
        checked_end: u64,
        next: usize,
    ) -> Result<Option<usize>> {
        for cut in chunks {
            let chunk = ChunkRef { id: cut.0, size: cut.2.len() as u32 };
            *offset += u64::from(chunk.size);
            let Some(index) = self.old.find(chunk.id, next) else {
                let permit = self.context.upload_window.take(chunk.size).await;
                self.send(Scanned::Read(cut, permit)).await?;
                continue;
            };
            self.send(Scanned::Unchanged(chunk)).await?;
            if *offset > checked_end {
                return Ok(Some(index + 1));
            }
        }
        Ok(None)
    }

    async fn send(&self, scanned: Scanned) -> Result<()> {
        self.output
            .send(scanned)
            .await
            .map_err(|_| Error::internal("the upload stopped before the end of the file"))
    }
}
