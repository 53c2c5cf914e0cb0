//! The slow parts of steps, which run in the background: hashing, uploading, downloading and merging.
//!
//! A transfer changes neither the folder nor the cluster's tree. The engine applies its result
//! later, unless the file has changed meanwhile.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use chunk::manifest::{Manifest, content_root};
use client::{Basis, Outline, Previous, StoredFile};
use env::mutant::Mutant;
use env::volume::Volume;
use env::{File, OpenMode};
use rules::limits::MERGE_SIZE_MAX;
use rules::merge::{Lineage, Merge};
use types::{ChunkId, NamespaceId, Path, Result};

use crate::digest::{digest, read_whole};
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Fingerprint};
use crate::limits::{REF_SIZE_MAX, SMALL_FILE_SIZE_MAX, UPLOAD_CHECK_PERIOD};
use crate::remote::{Remote, VersionRef};

/// A local file, as it was scanned.
#[derive(Clone, Debug)]
pub struct Source {
    /// Its file system.
    pub volume: Arc<dyn Volume>,
    /// Its absolute path.
    pub path: PathBuf,
    /// The fingerprint that the file must still have after it has been read.
    pub fingerprint: Fingerprint,
}

impl Source {
    /// Opens the file; `Stale` if it has changed.
    pub fn open(&self) -> StepResult<Arc<dyn File>> {
        self.check()?;
        Ok(self.volume.open(&self.path, OpenMode::ReadEntry)?)
    }

    /// `Stale` if the file has changed.
    pub fn check(&self) -> StepResult {
        let is_unchanged = Fingerprint::from(&self.volume.stat(&self.path)?) == self.fingerprint;
        if is_unchanged || Mutant::TornRead.is_planted() { Ok(()) } else { Err(StepFailure::Stale) }
    }

    /// The content root. If the file has one of the `known` contents, that root, however it was chunked.
    pub fn digest(&self, known: &[(ChunkId, Outline)]) -> StepResult<ChunkId> {
        let file = self.open()?;
        for (root, outline) in known {
            if outline.describes(&*file)? {
                return self.check().map(|()| *root);
            }
        }
        let root = digest(&*file, self.fingerprint.size)?;
        self.check().map(|()| root)
    }

    /// The content of a file that is small enough to be part of its commit.
    pub fn inline(&self) -> StepResult<StoredFile> {
        let manifest = Manifest::inline(read_whole(&*self.open()?, self.fingerprint.size)?);
        self.check().map(|()| StoredFile { manifest, receipts: Vec::new(), outline: Outline::default() })
    }

    /// Runs its upload until it ends or the file changes. A change explains any failure.
    async fn upload(&self, store: impl Future<Output = Result<StoredFile>>) -> StepResult<Prepared> {
        let mut store = std::pin::pin!(store);
        let stored = loop {
            match env::time::timeout(UPLOAD_CHECK_PERIOD, &mut store).await {
                Ok(stored) => break stored,
                Err(_) => self.run(Source::check).await?,
            }
        };
        self.run(Source::check).await?;
        Ok(Prepared::Upload(Some(self.fingerprint), stored.map_err(StepFailure::Failed)?))
    }

    async fn run<T: Send + 'static>(&self, work: fn(&Source) -> StepResult<T>) -> StepResult<T> {
        let source = self.clone();
        blocking(move || work(&source)).await
    }
}

/// The result of a transfer.
#[derive(Debug)]
pub enum Prepared {
    /// The file with this fingerprint has this content.
    Digest(Fingerprint, ChunkId),
    /// The file's chunks are in the cluster. Without a fingerprint, the file has changed since.
    Upload(Option<Fingerprint>, StoredFile),
    /// This content is in staging.
    Download(ChunkId, Outline),
    /// The local file with this fingerprint was compared with this remote content.
    Verdict(Fingerprint, ChunkId, Box<Verdict>),
}

/// How two edits of a file relate.
#[derive(Debug)]
pub enum Verdict {
    /// The bytes are equal, and only chunked differently.
    Equal(Outline),
    /// The local content is an older version, so nothing is lost by replacing it.
    Outdated,
    /// The cluster's side stays by rule. This is its content, if it may be a ref.
    Superseded(Vec<u8>),
    /// The local content and the merged content, both uploaded.
    Merged(StoredFile, StoredFile),
    /// The local content, uploaded.
    Conflict(StoredFile),
    /// They differ, and nothing was uploaded.
    Different,
}

/// Hashes a file.
pub async fn read(source: Source, known: Vec<(ChunkId, Outline)>) -> StepResult<Prepared> {
    Ok(Prepared::Digest(source.fingerprint, blocking(move || source.digest(&known)).await?))
}

/// Reads a file that is small enough to be part of its commit.
pub async fn read_inline(source: Source) -> StepResult<Prepared> {
    Ok(Prepared::Upload(Some(source.fingerprint), source.run(Source::inline).await?))
}

/// Uploads a file's chunks.
pub async fn upload(
    remote: Arc<dyn Remote>,
    namespace: NamespaceId,
    source: Source,
    previous: Option<Previous>,
    done: Arc<AtomicU64>,
) -> StepResult<Prepared> {
    let file = source.run(Source::open).await?;
    source.upload(remote.store(namespace, file, source.fingerprint.size, previous, &done)).await
}

/// Uploads the chunks of a file that is going to be created at `target`.
pub async fn upload_new(
    remote: Arc<dyn Remote>,
    target: (NamespaceId, Path),
    source: Source,
    done: Arc<AtomicU64>,
) -> StepResult<Prepared> {
    let file = source.run(Source::open).await?;
    source.upload(remote.store_new(target, file, source.fingerprint.size, &done)).await
}

/// Uploads the scanned length of a file that never stops changing, such as a log, if those bytes are the same
/// before and after.
pub async fn upload_prefix(
    remote: Arc<dyn Remote>,
    namespace: NamespaceId,
    source: Source,
    previous: Option<Previous>,
    done: Arc<AtomicU64>,
) -> StepResult<Prepared> {
    let size = source.fingerprint.size;
    let open = |source: &Source| match Fingerprint::from(&source.volume.stat(&source.path)?) {
        now if now.is_same_file(&source.fingerprint) && now.size > source.fingerprint.size => {
            Ok(source.volume.open(&source.path, OpenMode::ReadEntry)?)
        }
        _ => source.open(),
    };
    let file = source.run(open).await?;
    let hash = |file: Arc<dyn File>| blocking(move || Ok(digest(&*file, size)?));
    let before = hash(file.clone()).await?;
    let stored =
        remote.store(namespace, file.clone(), size, previous, &done).await.map_err(StepFailure::Failed)?;
    if hash(file).await? == before { Ok(Prepared::Upload(None, stored)) } else { Err(StepFailure::Stale) }
}

/// A version to download.
#[derive(Debug)]
pub struct DownloadSpec {
    /// The folder's file system.
    pub volume: Arc<dyn Volume>,
    /// The file to write.
    pub staging: PathBuf,
    /// The file's newest version in the remote tree.
    pub version: VersionRef,
    /// Its content root.
    pub content: ChunkId,
    /// Size in bytes.
    pub size: u64,
}

/// Downloads a version into staging, reusing the bytes of a similar local file. Small files are left for the
/// engine to make durable together.
pub async fn download(
    remote: Arc<dyn Remote>,
    spec: DownloadSpec,
    similar: Option<(PathBuf, Outline)>,
    done: Arc<AtomicU64>,
) -> StepResult<Prepared> {
    let DownloadSpec { volume, staging, version, content, size } = spec;
    let (target, basis) = blocking(move || {
        let basis = |(path, outline): (PathBuf, _)| {
            Some(Basis { file: volume.open(&path, OpenMode::ReadEntry).ok()?, outline })
        };
        // An attempt that failed late has given it the mode of a read-only file.
        let target = volume.create(&staging).or_else(|error| match error.kind() {
            io::ErrorKind::PermissionDenied => {
                volume.remove_file(&staging).and_then(|()| volume.create(&staging))
            }
            _ => Err(error),
        });
        Ok((target?, similar.and_then(basis)))
    })
    .await?;
    let outline = remote.fetch(version, basis, target.clone(), &done).await.map_err(StepFailure::Failed)?;
    if size > SMALL_FILE_SIZE_MAX {
        blocking(move || Ok(target.sync_data()?)).await?;
    }
    Ok(Prepared::Download(content, outline))
}

/// A file that both sides have edited.
#[derive(Debug)]
pub struct Divergence {
    /// The local side.
    pub source: Source,
    /// The local file's content root.
    pub mine: Data,
    /// The content from which both started.
    pub base: Data,
    /// The cluster's side.
    pub theirs: DownloadSpec,
    /// How the file may be merged.
    pub merge: Option<Merge>,
    /// False if the folder only downloads.
    pub may_upload: bool,
}

/// Finds out whether two edits really conflict.
pub async fn reconcile(remote: Arc<dyn Remote>, divergence: Divergence) -> StepResult<Prepared> {
    let file = divergence.source.run(Source::open).await?;
    let verdict = judge(&*remote, &divergence, file).await;
    divergence.source.run(Source::check).await?;
    Ok(Prepared::Verdict(divergence.source.fingerprint, divergence.theirs.content, Box::new(verdict?)))
}

async fn judge(remote: &dyn Remote, divergence: &Divergence, file: Arc<dyn File>) -> StepResult<Verdict> {
    let Divergence { source, mine, base, theirs, merge, may_upload } = divergence;
    let ((namespace, inode, version), size) = (theirs.version, source.fingerprint.size);
    if size == theirs.size
        && let Some(outline) =
            remote.compare(theirs.version, file.clone()).await.map_err(StepFailure::Failed)?
    {
        return Ok(Verdict::Equal(outline));
    }
    let mut history = remote.list_versions(namespace, inode).await.map_err(StepFailure::Failed)?;
    history.retain(|older| older.id <= version);
    let Lineage::Forked(ancestor) = Lineage::of(&history, base.root(), mine.root()) else {
        return Ok(Verdict::Outdated);
    };
    if !may_upload {
        return Ok(Verdict::Different);
    }
    let done = AtomicU64::new(0);
    let store = async |file, size| {
        let previous = Previous { inode, version, outline: Outline::default() };
        remote.store(namespace, file, size, Some(previous), &done).await.map_err(StepFailure::Failed)
    };
    let (merge, versions) = match *merge {
        Some(Merge::Theirs) if theirs.size > REF_SIZE_MAX => return Ok(Verdict::Superseded(Vec::new())),
        Some(Merge::Theirs) => (Merge::Theirs, None),
        Some(merge) if size.max(theirs.size) <= MERGE_SIZE_MAX => (merge, ancestor),
        _ => return Ok(Verdict::Conflict(store(file, size).await?)),
    };
    let (volume, staging) = (theirs.volume.clone(), theirs.staging.clone());
    let scratch = blocking(move || Ok(volume.create(&staging)?)).await?;
    let mut texts = Vec::new();
    for (version, size) in [(version, theirs.size)].into_iter().chain(versions) {
        remote
            .fetch((namespace, inode, version), None, scratch.clone(), &done)
            .await
            .map_err(StepFailure::Failed)?;
        let scratch = scratch.clone();
        texts.push(blocking(move || Ok(read_whole(&*scratch, size)?)).await?);
    }
    if merge == Merge::Theirs {
        return Ok(Verdict::Superseded(texts[0].to_vec()));
    }
    let stored = store(file.clone(), size).await?;
    let target = scratch.clone();
    let merged = blocking(move || {
        let write = |merged: Vec<u8>| -> io::Result<u64> {
            target.write_at(&[&merged], 0)?;
            Ok(merged.len() as u64)
        };
        let base = texts.get(1).map(|text| &text[..]);
        Ok(merge.apply(base, &read_whole(&*file, size)?, &texts[0]).map(write).transpose()?)
    });
    Ok(match merged.await? {
        Some(size) => Verdict::Merged(stored, store(scratch, size).await?),
        None => Verdict::Conflict(stored),
    })
}

/// The content of an upload.
pub fn data_of(stored: &StoredFile) -> Data {
    Data::File(content_root(&stored.manifest))
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> StepResult<T> + Send + 'static) -> StepResult<T> {
    env::task::blocking(move || Ok(work())).await?
}
