//! Reads and chunks a local file, off the runtime's threads.
//!
//! Owns: bounding read-ahead in bytes, avoiding copies, and skipping holes.
//! Knows nothing of: deduplication, how chunks are stored.

#[cfg(test)]
mod tests;

use std::ops::Range;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use chunk::manifest::{ChunkRef, root_of_chunks};
use chunk::split::{SplitRule, Splitter};
use env::budget::Loan;
use env::{Disk, File, Metadata};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use types::limits::{INLINE_SIZE_MAX, UPLOAD_QUEUE_COUNT_MAX, UPLOAD_READ_SIZE};
use types::{ChunkId, Possession, Result};

use super::source::{open, unreadable};
use crate::limits::HOLE_CHUNK_COUNT_MAX;

/// A chunk in memory.
#[derive(Debug)]
pub(super) struct Piece {
    /// BLAKE3 of `bytes`.
    pub id: ChunkId,
    /// Proof of possession of the bytes.
    pub possession: Possession,
    /// A slice of the read buffer.
    pub bytes: Bytes,
    /// Released on drop.
    pub permit: Room,
}

/// The memory that a chunk may use.
#[derive(Debug)]
pub(super) struct Room {
    pub _window: OwnedSemaphorePermit,
    /// For a stream: a part of the process's budget, or else the one chunk that each stream may always have.
    pub _budget: Option<Result<Loan, OwnedSemaphorePermit>>,
}

/// Parameters for chunking a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CutParams {
    /// The rule that determines chunk sizes.
    pub rule: SplitRule,
    /// The reported file size. Only a hint: it may have changed, and some files misreport it.
    pub size: u64,
    /// Offset at which reading stops.
    pub end: u64,
}

/// Starts to read `source`, which stays open as long as `file_permit` is held. The chunks come in file order;
/// an error comes last.
pub(super) fn read_pieces(
    disk: Arc<dyn Disk>,
    window: Arc<Semaphore>,
    file_permit: OwnedSemaphorePermit,
    source: &LocalPath,
    params: CutParams,
) -> mpsc::Receiver<Result<Piece>> {
    let (sender, receiver) = mpsc::channel(UPLOAD_QUEUE_COUNT_MAX);
    let cutter = Cutter::new(source.to_owned(), params);
    env::task::spawn(async move {
        if let Err(e) = cut_file(&disk, cutter, &window, &sender).await {
            let _ = sender.send(Err(e)).await; // The upload may have failed already.
        }
        drop(file_permit);
    });
    receiver
}

/// Sends the chunks of a file as fast as the memory window allows, and reads one step ahead meanwhile.
async fn cut_file(
    disk: &Arc<dyn Disk>,
    cutter: Cutter,
    window: &Arc<Semaphore>,
    pieces: &mpsc::Sender<Result<Piece>>,
) -> Result<()> {
    let mut ahead = disk.submit(move |disk| cutter.read(disk)).await?;
    loop {
        ahead = match ahead {
            (None, chunks) => {
                send(chunks, window, pieces).await;
                return Ok(());
            }
            (Some(cutter), chunks) => {
                let next = disk.submit(move |disk| cutter.read(disk));
                let (is_wanted, next) = futures::join!(send(chunks, window, pieces), next);
                if !is_wanted {
                    return Ok(()); // The upload has failed; its error is on its way.
                }
                next?
            }
        }
    }
}

/// Returns false if the receiver is gone.
async fn send(chunks: Vec<CutChunk>, window: &Arc<Semaphore>, pieces: &mpsc::Sender<Result<Piece>>) -> bool {
    for (id, possession, bytes) in chunks {
        let permit = window.clone().acquire_many_owned(bytes.len() as u32).await;
        let permit = Room { _window: permit.expect("the window is never closed"), _budget: None };
        if pieces.send(Ok(Piece { id, possession, bytes, permit })).await.is_err() {
            return false;
        }
    }
    true
}

/// A chunk that waits for its share of the window.
pub(crate) type CutChunk = (ChunkId, Possession, Bytes);

/// Chunking state of a file being read.
pub(crate) struct Cutter {
    source: PathBuf,
    params: CutParams,
    /// `None` until the first read.
    file: Option<Arc<dyn File>>,
    splitter: Splitter,
    /// Offset of the next read.
    offset: u64,
    /// Offset of the current, unfinished chunk.
    chunk_start: u64,
    /// The next data region, as last reported by the file system.
    data: Range<u64>,
    /// Cached maximum-size zero chunk, so that repeats share its bytes and hashes.
    zeros: Option<CutChunk>,
}

impl Cutter {
    fn new(source: PathBuf, params: CutParams) -> Self {
        let splitter = Splitter::new(params.rule);
        Self { source, params, file: None, splitter, offset: 0, chunk_start: 0, data: 0..0, zeros: None }
    }

    /// Chunks `range` of a file that the caller has opened. A chunk must start at `range.start`.
    pub(crate) fn of_range(rule: SplitRule, range: Range<u64>) -> Self {
        let params = CutParams { rule, size: range.end, end: range.end };
        Self { offset: range.start, chunk_start: range.start, ..Self::new(PathBuf::new(), params) }
    }

    /// Like [`Cutter::read_from`], opening the source on the first call.
    fn read(self, disk: &dyn Disk) -> Result<(Option<Self>, Vec<CutChunk>)> {
        let file = match &self.file {
            Some(file) => file.clone(),
            None => open(disk, &self.source)?.0,
        };
        self.read_from(file)
    }

    /// Reads once and returns the completed chunks, plus itself unless the file has ended. Blocking.
    pub(crate) fn read_from(mut self, file: Arc<dyn File>) -> Result<(Option<Self>, Vec<CutChunk>)> {
        let mut chunks = Vec::new();
        let hole_end = self.hole_end(&*file)?;
        let has_ended = if hole_end - self.offset >= 2 * self.params.rule.max as u64 {
            self.skip(hole_end, &mut chunks);
            false
        } else {
            self.read_bytes(&*file, &mut chunks)?
        };
        self.file = Some(file);
        Ok(((!has_ended).then_some(self), chunks))
    }

    /// The end of the hole at the current offset, or the offset itself if there is no hole.
    fn hole_end(&mut self, file: &dyn File) -> Result<u64> {
        let end = self.params.size.min(self.params.end);
        if self.offset >= end {
            return Ok(self.offset); // Past the reported size, only reading finds the data.
        }
        if self.offset >= self.data.end {
            self.data = match file.next_data(self.offset).map_err(unreadable)? {
                Some(data) => data,
                // The hole extends to the current end of the file.
                None => file.len().map_err(unreadable)?..u64::MAX,
            };
        }
        Ok(self.data.start.clamp(self.offset, end))
    }

    /// Chunks a hole without reading it. Zeros always split at the maximum size and chunking carries no state
    /// between chunks, so once a chunk starts inside the hole, the rest are known.
    fn skip(&mut self, hole_end: u64, chunks: &mut Vec<CutChunk>) {
        let max = self.params.rule.max;
        let zeros = self.zeros.get_or_insert_with(|| hash_chunk(vec![0; max].into())).clone();
        if self.chunk_start < self.offset {
            self.splitter.push(&zeros.2);
            while self.chunk_start < self.offset {
                let bytes = self.splitter.next_chunk().expect("a chunk has no more bytes than were pushed");
                self.chunk_start += bytes.len() as u64;
                chunks.push(hash_chunk(bytes));
            }
            self.splitter = Splitter::new(self.params.rule);
        }
        let count = ((hole_end - self.chunk_start) / max as u64).min(HOLE_CHUNK_COUNT_MAX as u64);
        chunks.extend(std::iter::repeat_n(zeros, count as usize));
        self.chunk_start += count * max as u64;
        self.offset = self.chunk_start;
    }

    /// Reads the next bytes and returns whether the file has ended. Near the expected end, probes for it
    /// immediately.
    fn read_bytes(&mut self, file: &dyn File, chunks: &mut Vec<CutChunk>) -> Result<bool> {
        let CutParams { size, end, .. } = self.params;
        let mut has_ended = false;
        for _ in 0..2 {
            // Allocate more than expected, to detect a wrong size.
            let left = size.saturating_sub(self.offset).saturating_add(1);
            let capacity =
                left.clamp(INLINE_SIZE_MAX as u64, UPLOAD_READ_SIZE as u64).min(end - self.offset) as usize;
            let offset = self.offset;
            let read = |buffer: &mut BytesMut| {
                if capacity == 0 { Ok(0) } else { file.read_append(buffer, capacity, offset) }
            };
            let count = self.splitter.push_with(capacity, read).map_err(unreadable)?;
            self.offset += count as u64;
            has_ended = count == 0;
            if has_ended || self.offset < size {
                break;
            }
        }
        if has_ended {
            self.splitter.finish();
        }
        while let Some(bytes) = self.splitter.next_chunk() {
            self.chunk_start += bytes.len() as u64;
            chunks.push(hash_chunk(bytes));
        }
        Ok(has_ended)
    }
}

/// The content root that a file would get, and its metadata after the read. Blocking.
pub(super) fn root_of_file(disk: &dyn Disk, source: &LocalPath) -> Result<(ChunkId, Metadata)> {
    let (file, found) = open(disk, source)?;
    // One byte more shows up a file that misreports its size.
    let params = CutParams { rule: SplitRule::for_size(found.size), size: found.size, end: found.size + 1 };
    let (mut next, mut all) = (Some(Cutter::new(source.to_owned(), params)), Vec::new());
    while let Some(cutter) = next {
        let (rest, chunks) = cutter.read_from(file.clone())?;
        all.extend(chunks.into_iter().map(|(id, _, bytes)| ChunkRef { id, size: bytes.len() as u32 }));
        next = rest;
    }
    Ok((root_of_chunks(&all), disk.metadata(source).map_err(unreadable)?))
}

fn hash_chunk(bytes: Bytes) -> CutChunk {
    (chunk::chunk_id(&bytes), chunk::possession(&bytes), bytes)
}
