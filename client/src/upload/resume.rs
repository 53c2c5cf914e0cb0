//! Resumable uploads, which can continue through any node.
//!
//! The cluster keeps received data as the parts of a multipart upload, each a list of the file's chunks. Only
//! the last chunk can end at the point of interruption, and it is re-chunked with the data that follows. The
//! file thus gets the same chunks as an uninterrupted upload, and nothing else is re-read.
//!
//! Owns: keeping concurrent senders from interleaving data, even across nodes. Each change ends one *turn*
//! and starts the next; a sender with an outdated turn is rejected.
//! Knows nothing of: HTTP, permissions.

mod keeper;
mod part;

use bytes::{Bytes, BytesMut};
use chunk::manifest::{ChunkRef, Manifest};
use chunk::split::SplitRule;
use env::time::now;
use futures::future::{BoxFuture, FutureExt, ready};
use futures::stream::{FuturesOrdered, Stream, StreamExt};
use proto::buckets::{Piece as KeptPart, Span};
use proto::namespace::{Attributes, Mode, Op};
use proto::objects::{Content, Details, Fields, ObjectOp};
use proto::seal::Receipt;
use tokio::sync::mpsc;
use types::limits::{INLINE_SIZE_MAX, UPLOAD_QUEUE_COUNT_MAX};
use types::{Error, ErrorKind, ObjectKey, Path, Result, VersionId};

use super::Uploader;
use super::cut::Piece;
use super::ends::FileState;
use super::plan::{commit_op, expect, is_content_of};
use super::store::StorePlan;
use super::stream::cut;
use crate::limits::UPLOAD_KEEP_PERIOD;
pub use keeper::{Keeper, Kept};
use keeper::{LENGTH, TURN_IS_OVER};
use part::{OpenPart, Stored};

/// An upload opened for appending.
#[derive(Debug)]
pub struct Resumed<'a> {
    uploader: &'a Uploader,
    keeper: &'a Keeper,
    kept: Kept,
    offset: u64,
    /// The last part, and its number.
    last: Option<(KeptPart, u32)>,
}

fn object(op: ObjectOp) -> Op {
    Op::Object(Box::new(op))
}

fn begin(key: &ObjectKey, fields: &Fields) -> Op {
    let about = Details { fields: fields.clone(), ..Details::default() };
    object(ObjectOp::BeginUpload { key: key.clone(), about })
}

fn abort(key: &ObjectKey, upload: VersionId) -> Op {
    object(ObjectOp::AbortUpload { key: key.clone(), upload })
}

impl Uploader {
    /// Starts a resumable upload of `length` bytes under a unique name.
    pub async fn begin(&self, name: &str, length: u64, mut fields: Fields) -> Result<()> {
        let key = Keeper::key_of(name)?;
        fields.insert(LENGTH.to_owned(), length.to_string());
        let ops = vec![begin(&key, &fields), begin(&key, &fields)];
        let done = self.namespace.apply_all(Mode::Atomic, ops).await?;
        done.into_iter().try_for_each(|done| done.map(drop))
    }

    /// Resumes an upload at its current offset.
    pub async fn resume<'a>(&'a self, keeper: &'a Keeper, kept: Kept) -> Result<Resumed<'a>> {
        let opened = keeper.open(&kept, Span::Last(1)).await?;
        let last = opened.pieces.into_iter().next_back().map(|part| (part, opened.part_count));
        Ok(Resumed { uploader: self, keeper, kept, offset: opened.entry.size, last })
    }

    /// Aborts an upload.
    pub async fn abort_upload(&self, kept: &Kept) -> Result<()> {
        let ops = kept.parts.iter().chain([&kept.turn]).map(|id| abort(&kept.key, *id)).collect();
        let done = self.namespace.apply_all(Mode::PerItem, ops).await?;
        // Ignore rows that are already gone.
        let refused = done.into_iter().filter_map(Result::err).find(|e| e.kind() != ErrorKind::NotFound);
        refused.map_or(Ok(()), Err)
    }
}

impl Resumed<'_> {
    /// Number of bytes persisted.
    pub fn offset(&self) -> u64 {
        self.offset
    }

    /// Atomically applies changes in this turn and starts the next.
    async fn change(&mut self, changes: Vec<Op>) -> Result<()> {
        let Kept { key, fields, turn, .. } = &self.kept;
        let ops = [abort(key, *turn), begin(key, fields)].into_iter().chain(changes).collect();
        let done = self.uploader.namespace.apply_all(Mode::Atomic, ops).await?;
        // The other results only say that the batch failed.
        match (done.first(), done.last()) {
            (Some(Err(e)), _) if e.kind() == ErrorKind::NotFound => {
                return Err(Error::conflict(TURN_IS_OVER));
            }
            (_, Some(Err(e))) => return Err(e.clone()),
            _ => {}
        }
        let started = done.get(1).and_then(|started| started.as_ref().ok()?.version);
        self.kept.turn = started.ok_or_else(|| Error::internal("starting a turn returned no upload id"))?;
        Ok(())
    }

    /// Appends a stream until it ends or fails. Returns the content once the upload is complete.
    pub async fn add(
        &mut self,
        source: impl Stream<Item = Result<Bytes>> + Send + Unpin,
    ) -> Result<Option<Content>> {
        let source = source.take_while(|bytes| ready(bytes.is_ok()));
        if self.kept.length <= INLINE_SIZE_MAX as u64 {
            return self.add_short(source).await;
        }
        let (part, rest) = self.last_part().await?;
        let before = self.offset - part.size() - rest.len() as u64;
        let (sender, pieces) = mpsc::channel(UPLOAD_QUEUE_COUNT_MAX);
        let cut = cut(self.rule(), rest, source, &self.uploader.window, sender);
        let (cut, added) = futures::join!(cut, self.upload_parts((part, before), pieces));
        cut?;
        let (part, before) = added?;
        let offset = before + part.size();
        if offset == self.kept.length {
            return Ok(Some(self.assemble(part, before).await?));
        }
        if offset > self.offset {
            self.checkpoint(&part, before).await?;
        }
        Ok(None)
    }

    fn rule(&self) -> SplitRule {
        SplitRule::for_size(self.kept.length)
    }

    /// The open part without its last chunk, and that chunk's bytes.
    async fn last_part(&self) -> Result<(OpenPart, Bytes)> {
        let Some((part, number)) = &self.last else { return Ok((OpenPart::first(), Bytes::new())) };
        let mut chunks = self.keeper.chunks(std::slice::from_ref(part)).await?;
        let size = chunks.pop().map_or(0, |(last, _)| last.size);
        Ok((OpenPart { number: *number, chunks }, self.keeper.read_end(part, size.into()).await?))
    }

    /// Uploads chunks concurrently and persists a part when it is full or a checkpoint is due. Returns the
    /// last part, possibly not yet persisted, and its offset.
    async fn upload_parts(
        &mut self,
        (mut part, mut before): (OpenPart, u64),
        mut pieces: mpsc::Receiver<Piece>,
    ) -> Result<(OpenPart, u64)> {
        let uploader = self.uploader;
        let mut in_flight: FuturesOrdered<BoxFuture<'_, Result<Stored>>> = FuturesOrdered::new();
        let (mut has_ended, mut kept) = (false, now());
        loop {
            tokio::select! {
                piece = pieces.recv(), if !has_ended => match piece {
                    Some(piece) => in_flight.push_back(store(uploader, piece).boxed()),
                    None => has_ended = true,
                },
                Some(stored) = in_flight.next() => {
                    if part.is_full() {
                        self.checkpoint(&part, before).await?;
                        (before, part, kept) = (before + part.size(), part.next(), now());
                    }
                    part.chunks.push(stored?);
                    // Never checkpoint the full length: a client would conclude that the file exists.
                    let is_complete = before + part.size() == self.kept.length;
                    if kept.elapsed() > UPLOAD_KEEP_PERIOD && !is_complete {
                        self.checkpoint(&part, before).await?;
                        kept = now();
                    }
                }
                else => return Ok((part, before)),
            }
        }
    }

    async fn checkpoint(&mut self, part: &OpenPart, before: u64) -> Result<()> {
        self.put_part(part.number, part.content(self.rule())).await?;
        self.offset = before + part.size();
        Ok(())
    }

    async fn put_part(&mut self, number: u32, (manifest, receipts): (Manifest, Vec<Receipt>)) -> Result<()> {
        let (key, content) = (self.kept.key.clone(), Content { manifest, receipts });
        let upload = self.kept.parts.ok_or_else(|| Error::conflict(TURN_IS_OVER))?;
        self.change(vec![object(ObjectOp::PutPart {
            key,
            upload,
            number,
            content,
            about: Details::default(),
        })])
        .await
    }

    /// Assembles the file's content once the last part has arrived.
    async fn assemble(&self, part: OpenPart, before: u64) -> Result<Content> {
        let (mut all, mut at): (Vec<Stored>, u64) = (Vec::new(), 0);
        while at < before {
            let parts = self.keeper.open(&self.kept, Span::Range(at, before)).await?.pieces;
            all.extend(self.keeper.chunks(&parts).await?);
            let end = parts.last().map_or(at, |part| part.offset + part.manifest.size);
            if end == at || end > before {
                return Err(Error::corrupt("the upload is missing some parts: start a new one"));
            }
            at = end;
        }
        all.extend(part.chunks);
        let (chunks, receipts) = all.into_iter().unzip();
        let (manifest, receipts) = self.uploader.list(self.rule(), chunks, receipts).await?;
        Ok(Content { manifest, receipts })
    }

    /// Receives a file small enough to be stored inline.
    async fn add_short(
        &mut self,
        mut source: impl Stream<Item = Result<Bytes>> + Send + Unpin,
    ) -> Result<Option<Content>> {
        let mut bytes = BytesMut::new();
        if let Some((part, _)) = &self.last {
            bytes.extend(self.keeper.read_end(part, part.manifest.size).await?);
        }
        while let Some(more) = source.next().await.transpose()? {
            bytes.extend(more);
        }
        let (length, manifest) = (bytes.len() as u64, Manifest::inline(bytes.freeze()));
        if length == self.kept.length {
            return Ok(Some(Content { manifest, receipts: Vec::new() }));
        }
        if length > self.offset {
            self.put_part(1, (manifest, Vec::new())).await?;
            self.offset = length;
        }
        Ok(None)
    }

    /// Commits the upload as the newest version at `target`, whose observed state is `state`.
    pub async fn commit(
        mut self,
        content: Content,
        target: &Path,
        state: &FileState,
        attributes: Attributes,
    ) -> Result<()> {
        let Content { manifest, receipts } = content;
        let commit = match state.entry().filter(|existing| is_content_of(&manifest, existing)) {
            Some(existing) if existing.attributes == attributes => None,
            Some(_) => Some(Op::SetAttributes { path: target.clone(), expect: expect(state), attributes }),
            None => Some(commit_op(target, state, manifest, receipts, attributes).0),
        };
        let parts = self.kept.parts.map(|parts| abort(&self.kept.key, parts));
        let changes = parts.into_iter().chain(commit).collect();
        self.change(changes).await
    }
}

async fn store(uploader: &Uploader, piece: Piece) -> Result<Stored> {
    let Piece { id, possession, bytes, permit } = piece;
    let chunk = ChunkRef { id, size: bytes.len() as u32 };
    let (_, receipt) = uploader.store(StorePlan::chunk(id), possession, bytes).await?;
    drop(permit);
    Ok((chunk, receipt))
}
