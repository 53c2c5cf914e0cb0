//! Joins the parts of a multipart upload into the one manifest of a file.
//!
//! Owns: rereading only the seams. A part's last chunk ends where the part does, so cutting begins again at its start,
//! and goes on until it meets one of the next part's boundaries. The file gets the chunks of a single upload.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use chunk::manifest::ChunkRef;
use chunk::split::{SplitRule, Splitter};
use futures::stream;
use proto::buckets::{Piece, Span};
use proto::objects::Content;
use proto::seal::{Receipt, Ticket};
use types::limits::{INLINE_SIZE_MAX, PIN_COUNT_MAX};
use types::{Error, ObjectKey, ObjectVersion, Result, VersionId};

use super::Bucket;
use crate::download::{Download, ReadStep};
use crate::refer::found;

/// A chunk of a part.
struct PartChunk {
    download: Arc<Download>,
    step: ReadStep,
    /// Its offset in the file.
    offset: u64,
    /// `None` if the file would not have this chunk, even if one began here.
    reusable: Option<(ChunkRef, Ticket)>,
}

struct Joiner<'a> {
    bucket: &'a Bucket,
    rule: SplitRule,
    splitter: Splitter,
    /// The chunks that still have bytes in the splitter.
    seam: VecDeque<PartChunk>,
    /// The file's chunks: first those with a receipt, then those with a ticket. They end at `size`.
    stored: Vec<(ChunkRef, Receipt)>,
    reused: Vec<(ChunkRef, Ticket)>,
    size: u64,
    /// The size of the parts so far.
    added: u64,
}

impl Bucket {
    /// Some of an upload's parts as one file. `parts` are their extents among all its parts, in order.
    pub async fn join(
        self: &Arc<Self>,
        key: &ObjectKey,
        upload: VersionId,
        parts: &[Range<u64>],
    ) -> Result<Content> {
        let size: u64 = parts.iter().map(|part| part.end - part.start).sum();
        let filled = Vec::from_iter(parts.iter().filter(|part| !part.is_empty()));
        let (Some(first), Some(last)) = (filled.first(), filled.last()) else {
            return self.store(0, stream::empty()).await;
        };
        let span = Span::Range(first.start, last.end);
        let mut opened = self.open(key, Some(ObjectVersion::Upload(upload)), span).await?;
        if size <= INLINE_SIZE_MAX as u64 && filled.len() == 1 {
            return self.store(size, self.read(opened, None)).await;
        }
        let rule = SplitRule::by_id(opened.pieces.first().ok_or_else(missing)?.manifest.rule)?;
        let (seam, stored, reused) = Default::default();
        let splitter = Splitter::new(rule);
        let mut joiner = Joiner { bucket: self, rule, splitter, seam, stored, reused, size: 0, added: 0 };
        loop {
            let mut end = None;
            for piece in std::mem::take(&mut opened.pieces) {
                let extent = piece.offset..*end.insert(piece.offset + piece.manifest.size);
                if filled
                    .binary_search_by_key(&(extent.start, extent.end), |part| (part.start, part.end))
                    .is_ok()
                {
                    joiner.add_part(piece, extent.end == last.end).await?;
                }
            }
            match end.ok_or_else(missing)? {
                end if end >= last.end => return joiner.finish(size).await,
                end => opened = self.reopen(&opened, end..last.end).await?,
            }
        }
    }
}

impl Joiner<'_> {
    async fn add_part(&mut self, part: Piece, is_last: bool) -> Result<()> {
        let (size, has_rule) = (part.manifest.size, part.manifest.rule == self.rule.id);
        let download =
            Download::of(self.bucket.blocks.clone(), (part.manifest, part.tickets), 0..size).await?;
        let download = Arc::new(download);
        for step in download.steps() {
            let is_cut_short = step.offset() + step.size() as u64 == size && !is_last;
            let reusable = match &step {
                ReadStep::Fetch(read) if has_rule && !is_cut_short => {
                    Some((ChunkRef { id: read.chunk, size: read.size as u32 }, read.ticket))
                }
                _ => None,
            };
            let offset = self.added + step.offset();
            self.add(PartChunk { download: download.clone(), step, offset, reusable }).await?;
        }
        self.added += size;
        Ok(())
    }

    async fn add(&mut self, next: PartChunk) -> Result<()> {
        let mut waiting = VecDeque::from([next]);
        while let Some(next) = waiting.pop_front() {
            if let Some(chunk) = next.reusable.filter(|_| self.seam.is_empty()) {
                self.reuse(chunk).await?;
                continue;
            }
            self.splitter.push(&next.download.perform(next.step.clone()).await?);
            self.seam.push_back(next);
            while let Some(bytes) = self.splitter.next_chunk() {
                self.store(bytes).await?;
                self.seam.retain(|chunk| chunk.offset + chunk.step.size() as u64 > self.size);
                if self
                    .seam
                    .front()
                    .is_some_and(|chunk| chunk.offset == self.size && chunk.reusable.is_some())
                {
                    waiting = self.seam.drain(..).chain(waiting).collect();
                    self.splitter = Splitter::new(self.rule);
                }
            }
        }
        Ok(())
    }

    async fn reuse(&mut self, (chunk, ticket): (ChunkRef, Ticket)) -> Result<()> {
        self.size += u64::from(chunk.size);
        self.reused.push((chunk, ticket));
        if self.reused.len() < PIN_COUNT_MAX { Ok(()) } else { self.exchange_tickets().await }
    }

    async fn store(&mut self, bytes: Bytes) -> Result<()> {
        self.exchange_tickets().await?;
        self.size += bytes.len() as u64;
        self.stored.push(self.bucket.uploader.store_chunk(bytes).await?);
        Ok(())
    }

    async fn exchange_tickets(&mut self) -> Result<()> {
        let readable = self.reused.iter().map(|(chunk, ticket)| (chunk.id, *ticket));
        let receipts = self.bucket.blocks.receipts(readable.collect()).await?;
        for (chunk, _) in self.reused.drain(..) {
            self.stored.push((chunk, found(&receipts, &chunk.id)?));
        }
        Ok(())
    }

    async fn finish(mut self, size: u64) -> Result<Content> {
        self.splitter.finish();
        while let Some(bytes) = self.splitter.next_chunk() {
            self.store(bytes).await?;
        }
        self.exchange_tickets().await?;
        if self.size != size {
            return Err(missing());
        }
        let (chunks, receipts) = self.stored.into_iter().unzip();
        let (manifest, receipts) = self.bucket.uploader.list(self.rule, chunks, receipts).await?;
        Ok(Content { manifest, receipts })
    }
}

fn missing() -> Error {
    Error::conflict("a part was replaced while the upload was completed: list the parts, and try again")
}
