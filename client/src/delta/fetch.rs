//! Downloads a version into an open file, or compares it with one.
//!
//! Owns: the order of sources for each chunk (the target, the basis, a patch, the whole chunk), and writing only verified bytes
//! (I-READ).

use std::io;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use bytes::{Bytes, BytesMut};
use chunk::manifest::{ChunkRef, Content, Manifest};
use chunk::split::SplitRule;
use env::File;
use futures::{FutureExt, StreamExt};
use proto::block::ChunkKind;
use proto::namespace::Opened;
use proto::seal::Ticket;
use tokio::sync::RwLock;
use tracing::debug;
use types::{Error, Result};

use super::calls::SignedBase;
use super::chunk_map::{Alignment, ChunkMap, Counterpart};
use super::context::TransferContext;
use super::odds::PatchOdds;
use super::outline::Outline;
use super::pace::Pace;
use super::reading::{count_present, is_blank, read_chunk, read_exact};
use super::remote::RemoteContent;
use crate::download::{Download, copy_all, is_zeros, write_piece};
use crate::limits::{BASIS_EXCESS_SIZE_MAX, PATCH_SIZE_MIN};
use crate::local::local;
use crate::upload::{Cutter, unreadable};

/// A local file that probably shares bytes with a download. It may have been modified since `outline` was made, or be
/// modified meanwhile.
#[derive(Clone, Debug)]
pub struct Basis {
    /// Open for reading.
    pub file: Arc<dyn File>,
    /// If empty, the file is chunked first.
    pub outline: Outline,
}

pub(super) async fn fetch(
    context: &TransferContext,
    opened: Opened,
    basis: Option<Basis>,
    target: Arc<dyn File>,
    done: &AtomicU64,
) -> Result<Outline> {
    if !opened.version.target.is_empty() {
        return Err(Error::invalid("the version is a symbolic link, which has no content to download"));
    }
    let Content::Inline(bytes) = opened.manifest.content else {
        // Boxed, so that the many calls for inline files have small futures.
        return Box::pin(fetch_chunked(context, opened, basis, target, done)).await;
    };
    context.download_throttle.take(bytes.len()).await;
    let write = move || target.write_at(&[&bytes], 0).and_then(|()| set_len(&*target, bytes.len() as u64));
    env::task::blocking(move || write().map_err(local)).await?;
    Ok(Outline::default())
}

pub(super) async fn compare(
    context: &TransferContext,
    opened: Opened,
    file: Arc<dyn File>,
) -> Result<Option<Outline>> {
    let (Manifest { size, content, .. }, probed) = (opened.manifest.clone(), file.clone());
    let is_inline = matches!(content, Content::Inline(_));
    let probe = move || match content {
        _ if probed.len()? != size => Ok(false),
        Content::Inline(bytes) => Ok(read_exact(&*probed, 0, bytes.len())? == Some(bytes)),
        _ => Ok(true),
    };
    if !opened.version.target.is_empty() || !env::task::blocking(move || probe().map_err(unreadable)).await? {
        return Ok(None);
    }
    if is_inline {
        return Ok(Some(Outline::default()));
    }
    let remote = RemoteContent::open(context.blocks.clone(), opened, &[]).await?;
    let is_equal = count_present(context, &file, remote.map.placed()).await? == remote.map.chunks().len();
    Ok(is_equal.then(|| Outline::of(remote.rule, remote.map.chunks())))
}

async fn fetch_chunked(
    context: &TransferContext,
    opened: Opened,
    basis: Option<Basis>,
    target: Arc<dyn File>,
    done: &AtomicU64,
) -> Result<Outline> {
    let size = opened.manifest.size;
    let old = ChunkMap::new(match &basis {
        Some(basis) => chunks_of(context, basis, &opened.manifest).await,
        None => Vec::new(),
    });
    let remote = RemoteContent::open(context.blocks.clone(), opened, old.chunks()).await?;
    let mut alignment = Alignment::default();
    let plan = |(chunk, offset)| (chunk, offset, alignment.advance(&old, chunk));
    let steps: Vec<(ChunkRef, u64, Counterpart)> = remote.map.placed().map(plan).collect();

    let missing = steps.iter().filter(|(chunk, _, counterpart)| {
        matches!(counterpart, Counterpart::Near(_)) && !is_zeros(&chunk.id, chunk.size as usize)
    });
    let pace = Pace::new(size, missing.map(|(chunk, ..)| u64::from(chunk.size)).sum());

    let basis = basis.map(|basis| basis.file);
    let mut download = FileFetch { basis, old, ..FileFetch::new(context, remote, target, pace) };
    let template = download.basis.clone().filter(|_| is_edited_in_place(&download.old, &steps, size));
    download.stale_size = download.with_target(move |target| prefill(target, template)).await?;
    let copy = |(chunk, offset, counterpart): (ChunkRef, _, _)| {
        let count = move |()| _ = done.fetch_add(chunk.size.into(), Ordering::Relaxed);
        futures::TryFutureExt::map_ok(download.copy(chunk, offset, counterpart), count)
    };
    download.finish(copy_all(size, steps.into_iter().map(copy)).boxed()).await?;
    download.with_target(move |target| set_len(target, size)).await?;
    Ok(Outline::of(download.remote.rule, download.remote.map.chunks()))
}

/// Downloads chunks that belong to no version yet, each to its offset.
pub(super) async fn fetch_listed(
    context: &TransferContext,
    chunks: Vec<(u64, ChunkRef, Ticket)>,
    target: Arc<dyn File>,
) -> Result<()> {
    let size = chunks.iter().map(|(_, chunk, _)| u64::from(chunk.size)).sum();
    let tickets = chunks.iter().map(|(_, chunk, ticket)| (chunk.id, *ticket));
    let remote = RemoteContent::of_tickets(context.blocks.clone(), tickets);
    let download = FileFetch::new(context, remote, target, Pace::new(u64::MAX, size));
    let copy = |(offset, chunk, _)| download.copy(chunk, offset, Counterpart::Near(0..0));
    download.finish(copy_all(size, chunks.into_iter().map(copy)).boxed()).await
}

/// The chunks that the basis probably has: those of its outline, or else as many as can be read.
async fn chunks_of(context: &TransferContext, basis: &Basis, wanted: &Manifest) -> Vec<ChunkRef> {
    let mut chunks = basis.outline.chunks();
    let Some(rule) = SplitRule::by_id(wanted.rule).ok().filter(|_| chunks.is_empty()) else { return chunks };
    let mut cutter = Some(Cutter::of_range(rule, 0..wanted.size.saturating_add(BASIS_EXCESS_SIZE_MAX)));
    let _permit = context.scan_permit(wanted.size).await;
    while let Some(reading) = cutter.take() {
        let file = basis.file.clone();
        let (next, cut) = env::task::blocking(move || reading.read_from(file)).await.unwrap_or_default();
        chunks.extend(cut.into_iter().map(|(id, _, bytes)| ChunkRef { id, size: bytes.len() as u32 }));
        cutter = next;
    }
    chunks
}

/// Whether the basis has most of the content at the right offsets, and no data where the content has a hole.
fn is_edited_in_place(old: &ChunkMap, steps: &[(ChunkRef, u64, Counterpart)], size: u64) -> bool {
    let mut kept_size = 0;
    for (chunk, offset, counterpart) in steps {
        match counterpart {
            Counterpart::Equal(index) if old.range(*index).start == *offset => {
                kept_size += u64::from(chunk.size)
            }
            _ if is_zeros(&chunk.id, chunk.size as usize) => return false,
            _ => {}
        }
    }
    kept_size > size / 2
}

/// Makes an empty target a reflink of `template` if the file system can, and returns the target's length. The download
/// then verifies every chunk there, as after an interruption, and writes only those that differ. Blocking.
fn prefill(target: &dyn File, template: Option<Arc<dyn File>>) -> io::Result<u64> {
    if let Some(template) = template
        && target.is_empty()?
    {
        let _ = env::volume::reflink(&*template, target); // Otherwise the chunks are copied.
    }
    target.len()
}

fn set_len(file: &dyn File, size: u64) -> io::Result<()> {
    if file.len()? == size { Ok(()) } else { file.set_len(size) }
}

/// A download of chunked content.
struct FileFetch<'a> {
    context: &'a TransferContext,
    remote: RemoteContent,
    basis: Option<Arc<dyn File>>,
    /// The basis file's chunks.
    old: ChunkMap,
    target: Arc<dyn File>,
    /// The target's length at the start. Bytes before this offset are arbitrary.
    stale_size: u64,
    /// Held for reading by each blocking call on the target.
    writes: Arc<RwLock<()>>,
    /// Held while a downloaded chunk is written, or the writers would spin on the kernel's lock.
    turn: Arc<Mutex<()>>,
    pace: Pace,
    odds: PatchOdds,
}

/// A chunk's position in the target.
#[derive(Clone, Copy)]
struct Position {
    offset: u64,
    /// The target has other data there, so zeros must be written too.
    is_dirty: bool,
}

impl<'a> FileFetch<'a> {
    /// Without a basis, into an empty target.
    fn new(context: &'a TransferContext, remote: RemoteContent, target: Arc<dyn File>, pace: Pace) -> Self {
        let (odds, (old, writes, turn)) = (PatchOdds::new(), Default::default());
        Self { context, remote, basis: None, old, target, stale_size: 0, writes, turn, pace, odds }
    }

    /// After an error the caller may reuse the target, so no write may still be in flight.
    async fn finish(&self, copies: impl Future<Output = Result<()>>) -> Result<()> {
        let copied = copies.await;
        drop(self.writes.write().await);
        copied
    }

    async fn copy(&self, chunk: ChunkRef, offset: u64, counterpart: Counterpart) -> Result<()> {
        let source = match &counterpart {
            Counterpart::Equal(index) => self.basis.clone().map(|file| (file, self.old.range(*index).start)),
            Counterpart::Near(_) => None,
        };
        let is_stale = offset < self.stale_size;
        let mut position = Position { offset, is_dirty: false };
        if is_stale || source.is_some() || is_zeros(&chunk.id, chunk.size as usize) {
            let _permit = self.context.local_window.take(chunk.size).await;
            match self
                .with_target(move |target| copy_locally(target, chunk, (offset, is_stale), source))
                .await?
            {
                Some(unfilled) => position = unfilled,
                None => return Ok(()),
            }
        }
        self.pace.wait(self.context, &self.remote, chunk).await;
        let near = match counterpart {
            Counterpart::Equal(index) => self.old.range(index),
            Counterpart::Near(range) => range,
        };
        match self.try_patch(chunk, near, position).await {
            Ok(Some(written)) => return written,
            Ok(None) => {}
            Err(e) => debug!(id = %chunk.id, "reading the whole chunk instead of a patch: {e}"),
        }
        self.context.download_throttle.take(chunk.size as usize).await;
        let _permit = self.context.download_window.take(chunk.size).await;
        let bytes = self.download(chunk).await?;
        // Waiting on the thread keeps the chunk for a later attempt, even if another one fails meanwhile.
        let turn = self.turn.clone();
        self.with_target(move |target| {
            let _turn = turn.lock();
            write(target, &bytes, position)
        })
        .await
    }

    /// Downloads a chunk as a patch against the bytes around `near` in the basis, if that is promising. Returns the
    /// outcome of writing it.
    async fn try_patch(
        &self,
        chunk: ChunkRef,
        near: Range<u64>,
        position: Position,
    ) -> Result<Option<Result<()>>> {
        let has_bytes = self.old.overlapping(near.clone(), PATCH_SIZE_MIN).next().is_some();
        let Some(basis) = self.basis.clone().filter(|_| has_bytes) else { return Ok(None) };
        let Some(_attempt) = self.odds.attempt().await else { return Ok(None) };
        // The margin catches bytes that an insertion or deletion has shifted.
        let margin = chunk.size / 8;
        let (start, size) = (near.start.saturating_sub(margin.into()), chunk.size + 2 * margin);
        let permit = self.context.download_window.take(size + chunk.size).await;
        let sign = move || {
            let mut bytes = BytesMut::new();
            basis.read_append(&mut bytes, size as usize, start).map_err(unreadable)?;
            SignedBase::new(bytes.freeze())
        };
        let (base, blocks) = (env::task::blocking(sign).await?, &self.context.blocks);
        let read = move |chunk| blocks.get_patched(chunk, ChunkKind::Data, base.clone());
        let (bytes, patch_size) = self.remote.with_ticket(chunk.id, read).await?;
        self.odds.record(patch_size, bytes.len());
        let bytes = check_size(bytes, chunk)?;
        let written = self.with_target(move |target| write(target, &bytes, position)).await;
        drop(permit);
        // The size of a patch is known only afterwards. The next attempts wait for this one.
        self.context.download_throttle.take(patch_size).await;
        Ok(Some(written))
    }

    async fn download(&self, chunk: ChunkRef) -> Result<Bytes> {
        let blocks = &self.context.blocks;
        if blocks.edge.is_none() && blocks.lan.is_none() {
            let read = self.remote.with_ticket(chunk.id, |chunk| blocks.get_cached(chunk, ChunkKind::Data));
            return check_size(read.await?, chunk);
        }
        let (size, content) = (chunk.size.into(), Content::Chunks(vec![chunk]));
        let listed = (
            Manifest { size, rule: self.remote.rule, content },
            vec![self.remote.ticketed(chunk.id).await?.ticket],
        );
        let download = Download::of(self.context.blocks.clone(), listed, 0..size).await?;
        let bytes = download.read(0..size).boxed().next().await;
        bytes.ok_or_else(|| Error::internal("reading a chunk returned no bytes"))?
    }

    async fn with_target<T: Send + 'static>(
        &self,
        work: impl FnOnce(&dyn File) -> io::Result<T> + Send + 'static,
    ) -> Result<T> {
        let (target, running) = (self.target.clone(), self.writes.clone().read_owned().await);
        let work = move || {
            let _running = running;
            work(&*target).map_err(local)
        };
        env::task::blocking(work).await
    }
}

fn check_size(bytes: Bytes, chunk: ChunkRef) -> Result<Bytes> {
    if bytes.len() != chunk.size as usize {
        return Err(Error::corrupt(format!("chunk {} is not as long as its manifest says", chunk.id)));
    }
    Ok(bytes)
}

/// Fills in a chunk without the cluster, or else returns its position. `source` is a file and the offset at
/// which it may have the chunk. Blocking.
fn copy_locally(
    target: &dyn File,
    chunk: ChunkRef,
    (offset, is_stale): (u64, bool),
    source: Option<(Arc<dyn File>, u64)>,
) -> io::Result<Option<Position>> {
    let position = Position { offset, is_dirty: is_stale && !is_blank(target, offset, chunk.size)? };
    if position.is_dirty && read_chunk(target, chunk, offset)?.is_some() {
        return Ok(None);
    }
    if is_zeros(&chunk.id, chunk.size as usize) {
        if position.is_dirty {
            write(target, &vec![0; chunk.size as usize], position)?;
        }
        return Ok(None);
    }
    // An unreadable basis is treated as absent.
    match source.and_then(|(file, start)| read_chunk(&*file, chunk, start).ok().flatten()) {
        Some(bytes) => write(target, &bytes, position).map(|()| None),
        None => Ok(Some(position)),
    }
}

fn write(target: &dyn File, bytes: &[u8], Position { offset, is_dirty }: Position) -> io::Result<()> {
    write_piece(target, bytes, offset, is_dirty)
}
