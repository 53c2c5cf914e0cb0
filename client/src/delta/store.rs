//! Uploads an open file: checks the quota, stores its new chunks as they are cut, then its manifest.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use chunk::manifest::{ChunkRef, Manifest};
use chunk::split::SplitRule;
use env::File;
use futures::TryFutureExt;
use futures::stream::{FuturesUnordered, StreamExt};
use proto::lookalikes::FileLook;
use proto::seal::Receipt;
use tokio::sync::mpsc;
use types::limits::{FILE_SIZE_MAX, INLINE_SIZE_MAX, PART_SIZE_MIN, UPLOAD_QUEUE_COUNT_MAX};
use types::{ChunkId, Error, InodeId, Result, VersionId};

use super::chunk_map::{Alignment, ChunkMap, Counterpart};
use super::context::TransferContext;
use super::nodes::ManifestWriter;
use super::odds::PatchOdds;
use super::outline::Outline;
use super::patch::PatchSender;
use super::readable::ReadableFiles;
use super::reading::{changed, read_exact};
use super::remote::RemoteContent;
use super::scan::{FileScan, Scanned};
use crate::namespace::Namespace;
use crate::upload::{Announcer, ChunkSender, unreadable};

/// Content that is stored and ready to be committed.
#[derive(Clone, Debug)]
pub struct StoredFile {
    /// The manifest to commit.
    pub manifest: Manifest,
    /// The receipts to commit it with.
    pub receipts: Vec<Receipt>,
    /// Describes the content to later transfers.
    pub outline: Outline,
}

/// The version in the cluster that an upload replaces.
#[derive(Clone, Debug)]
pub struct Previous {
    /// The file, in the namespace of the upload.
    pub inode: InodeId,
    /// If it is gone or unreadable, changed chunks are sent whole.
    pub version: VersionId,
    /// Describes that version; may be empty.
    pub outline: Outline,
}

pub(super) async fn store(
    context: &Arc<TransferContext>,
    namespace: &Arc<Namespace>,
    file: Arc<dyn File>,
    size: u64,
    (previous, announcer): (Option<Previous>, Option<Announcer>),
    done: &AtomicU64,
) -> Result<StoredFile> {
    if size > FILE_SIZE_MAX {
        return Err(Error::invalid(format!("the file has {size} bytes; the limit is {FILE_SIZE_MAX}")));
    }
    if size > INLINE_SIZE_MAX as u64 {
        // Boxed, so that the many calls for inline files have small futures.
        return Box::pin(store_chunked(context, namespace, file, size, (previous, announcer), done)).await;
    }
    let read = move || read_exact(&*file, 0, size as usize).map_err(unreadable)?.ok_or_else(changed);
    let bytes = env::task::blocking(read).await?;
    context.upload_throttle.take(bytes.len()).await;
    Ok(StoredFile { manifest: Manifest::inline(bytes), receipts: Vec::new(), outline: Outline::default() })
}

async fn store_chunked(
    context: &Arc<TransferContext>,
    namespace: &Arc<Namespace>,
    file: Arc<dyn File>,
    size: u64,
    (previous, announcer): (Option<Previous>, Option<Announcer>),
    done: &AtomicU64,
) -> Result<StoredFile> {
    let hinted_rule = previous.as_ref().and_then(|previous| Some(previous.outline.parse()?.0));
    let (replaced_size, previous) = match previous {
        Some(previous) => open_previous(context, namespace, previous).await?,
        None => (0, None),
    };
    let rule = previous.as_ref().map(|previous| previous.rule).or(hinted_rule);
    let rule = rule.and_then(|id| SplitRule::by_id(id).ok()).unwrap_or_else(|| SplitRule::for_size(size));

    let readable = match &previous {
        Some(previous) => Some(ReadableFiles::of(previous.clone())),
        None => {
            let stat = file.clone();
            let modified =
                env::task::blocking(move || Ok(stat.metadata().map(|found| found.modified))).await?;
            let modified = modified.unwrap_or_default().millis();
            ReadableFiles::like(&context.blocks, namespace, FileLook { size, modified })
        }
    };

    let state = context.state_of(namespace);
    if size >= PART_SIZE_MIN {
        // The cached quota may be days old.
        state.uploader.check_quota(size, replaced_size).await?;
    }
    let _reserved = state.uploader.reserve(size.saturating_sub(replaced_size), 0).await?;

    let mut chunks = ChunkSender::new(&context.cluster, context.blocks.clone(), namespace).await?;
    (chunks.throttle, chunks.readable) = (Some(context.upload_throttle.clone()), readable);
    let sender = Arc::new(PatchSender { context: context.clone(), chunks, previous, odds: PatchOdds::new() });
    // The chunks of a short list need receipts of their own, so nothing is gained by skipping them.
    let (nothing, tree) =
        (ChunkMap::default(), sender.previous.as_ref().filter(|previous| previous.is_tree()));
    let old = tree.map_or(&nothing, |previous| &previous.map);
    let (output, scanned) = mpsc::channel(UPLOAD_QUEUE_COUNT_MAX);
    let scan = FileScan { context, file: &file, size, rule, old, output };
    let ((), (chunks, receipts)) =
        futures::try_join!(scan.run(), store_scanned(&sender, scanned, announcer, done))?;

    let (outline, map) = (Outline::of(rule.id, &chunks), ChunkMap::new(chunks));
    let (content, receipts) =
        ManifestWriter { sender: &sender, file: &file, map: &map, receipts }.finish().await?;
    Ok(StoredFile { manifest: Manifest { size, rule: rule.id, content }, receipts, outline })
}

/// The size of the previous version, and its chunks if it has any. It may be gone, unreadable to this caller
/// or damaged; the upload then proceeds without it.
async fn open_previous(
    context: &TransferContext,
    namespace: &Arc<Namespace>,
    previous: Previous,
) -> Result<(u64, Option<Arc<RemoteContent>>)> {
    let opened = match context.open(namespace, previous.inode, previous.version).await {
        Ok(opened) => opened,
        Err(e) if e.is_transient() => return Err(e),
        Err(_) => return Ok((0, None)),
    };
    let size = opened.manifest.size;
    let remote = RemoteContent::open(context.blocks.clone(), opened, &previous.outline.chunks()).await;
    Ok((size, remote.ok().filter(|remote| !remote.map.chunks().is_empty()).map(Arc::new)))
}

/// Stores each distinct chunk whose bytes were read. Returns all chunks, and the receipts of the stored ones.
async fn store_scanned(
    sender: &Arc<PatchSender>,
    mut scanned: mpsc::Receiver<Scanned>,
    mut announcer: Option<Announcer>,
    done: &AtomicU64,
) -> Result<(Vec<ChunkRef>, BTreeMap<ChunkId, Receipt>)> {
    let (mut chunks, mut receipts, mut started) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
    let (mut alignment, mut in_flight) = (Alignment::default(), FuturesUnordered::new());
    loop {
        tokio::select! {
            Some(next) = scanned.recv() => {
                let chunk = match &next {
                    Scanned::Unchanged(chunk) => *chunk,
                    Scanned::Read((id, _, bytes), _) => ChunkRef { id: *id, size: bytes.len() as u32 },
                };
                chunks.push(chunk);
                let announcer = announcer.as_mut().map(|file| file.next_chunk(chunk.size as usize));
                let near = match sender.previous.as_ref().map(|old| alignment.advance(&old.map, chunk)) {
                    Some(Counterpart::Near(range)) => Some(range),
                    Some(Counterpart::Equal(_)) | None => None,
                };
                if let Scanned::Read(cut, permit) = next && started.insert(chunk.id) {
                    let store = sender.store(cut, near, announcer);
                    in_flight.push(store.map_ok(move |receipt| (chunk, receipt, permit)));
                } else {
                    done.fetch_add(chunk.size.into(), Ordering::Relaxed);
                }
            }
            Some(stored) = in_flight.next() => {
                let (chunk, receipt, _permit) = stored?;
                done.fetch_add(chunk.size.into(), Ordering::Relaxed);
                receipts.insert(chunk.id, receipt);
            }
            else => return Ok((chunks, receipts)),
        }
    }
}
