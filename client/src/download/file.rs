//! Writes a version to a local file: content, then attributes, then the rename into place.
//!
//! Owns: atomic replacement, reuse of local data, and checking free disk space first.
//! Knows nothing of: directories, per-entry decisions.

#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::{Bytes, BytesMut};
use env::{Disk, File, Metadata, OpenMode, Random};
use futures::stream::{self, BoxStream, StreamExt};
use proto::namespace::{Attributes, Kind, Opened};
use tokio::sync::Semaphore;
use types::limits::DOWNLOAD_CHUNK_COUNT_MAX;
use types::{ChunkId, Error, Result, printable};

use super::attributes::{Xattrs, set_attributes};
use super::drop_behind::drop_behind;
use super::durable::{self, Written};
use super::error::DownloadError;
use super::hole::write_piece;
use super::layout::ReadStep;
use super::partial::Partial;
use super::target::{check_destination, file_mode, modified};
use super::{Download, copy_all};
use crate::batch::Batcher;
use crate::blocks::Blocks;
use crate::limits::{DOWNLOAD_WINDOW_SIZE, SPACE_CHECK_SIZE_MIN};
use crate::local::local;
use crate::upload::Progress;

/// Writes files. Concurrent writes share one memory budget.
#[derive(Clone, Debug)]
pub(super) struct Writer {
    disk: Arc<dyn Disk>,
    random: Random,
    umask: u16,
    xattrs: Xattrs,
    window: Arc<Semaphore>,
    /// Makes small files durable.
    syncs: Arc<Batcher<Written, ()>>,
}

/// A file that is to be written.
#[derive(Clone, Debug)]
pub(super) struct NewFile {
    /// Destination path.
    pub local_path: PathBuf,
    /// Identifies its content.
    pub content: ChunkId,
    /// Attributes to apply.
    pub attributes: Attributes,
    /// Temporary files that killed processes may have left in the same directory.
    pub leftovers: Arc<[OsString]>,
}

/// The file being replaced. Its unchanged chunks need not be downloaded.
#[derive(Debug)]
struct OldFile {
    file: Arc<dyn File>,
    hits: AtomicUsize,
    misses: AtomicUsize,
}

/// Downloads a version to a local file and returns its size. An existing file is replaced only once the new
/// one is complete and durable.
pub async fn download_file(
    disk: Arc<dyn Disk>,
    blocks: Arc<Blocks>,
    opened: Opened,
    target: &LocalPath,
    progress: &Progress,
) -> Result<u64> {
    let writer = Writer::new(disk.clone(), blocks.env().random.clone(), env::process::umask(), Xattrs::None);
    let (content, attributes) = (opened.version.content_root, opened.version.attributes.clone());
    let file = NewFile { local_path: target.to_owned(), content, attributes, leftovers: Arc::new([]) };
    let download = Download::open(blocks, opened, 0..u64::MAX).await?;
    let written = writer.write(&download, file, progress).await;
    written.map_err(|failure| failure.into_error().context(printable(target)))?;
    let dir = dir_of(target).to_owned();
    disk.submit(move |disk| disk.sync_dir(&dir).map_err(local)).await?;
    progress.files_done.fetch_add(1, Ordering::Relaxed);
    Ok(download.size())
}

impl Writer {
    /// Creates a writer that applies `umask` to new files and restores `xattrs`.
    pub(super) fn new(disk: Arc<dyn Disk>, random: Random, umask: u16, xattrs: Xattrs) -> Self {
        let window = Arc::new(Semaphore::new(DOWNLOAD_WINDOW_SIZE));
        let syncs = Arc::new(durable::start(disk.clone()));
        Self { disk, random, umask, xattrs, window, syncs }
    }

    /// Writes a file and counts its bytes as they arrive.
    pub(super) async fn write(
        &self,
        download: &Download,
        file: NewFile,
        progress: &Progress,
    ) -> Result<(), DownloadError> {
        let (writer, size) = (self.clone(), download.size());
        if let Some(bytes) = download.layout.inline() {
            self.write_small(bytes, file).await?;
            progress.bytes_done.fetch_add(size, Ordering::Relaxed);
            return Ok(());
        }
        let data_size = download.layout.data_size();
        let begin = move |disk: &dyn Disk| {
            Ok((writer.begin(&file, data_size)?, OldFile::open(disk, &file.local_path), file))
        };
        let (partial, old, file) = self.disk.submit(begin).await.map_err(DownloadError::from_local)?;
        let copy = |step| self.copy(download, step, &partial, old.as_ref(), progress);
        copy_all(size, download.layout.read(0..size).map(copy)).await?;
        drop(old); // Windows may refuse to replace an open file.
        let writer = self.clone();
        let finish = move |_: &dyn Disk| writer.finish(partial, &file, size);
        self.disk.submit(finish).await.map_err(DownloadError::from_local)
    }

    /// Writes a file whose content can only be read from start to end.
    pub(super) async fn write_stream(
        &self,
        mut content: BoxStream<'static, Result<Bytes>>,
        file: NewFile,
        size: u64,
    ) -> Result<(), DownloadError> {
        // Nothing is resumed, and the space that it needs is unknown, since any part may be a hole.
        let (writer, file) = (self.clone(), NewFile { leftovers: Arc::new([]), ..file });
        let begin = move |_: &dyn Disk| Ok((writer.begin(&file, 0)?, file));
        let (partial, file) = self.disk.submit(begin).await.map_err(DownloadError::from_local)?;
        let mut offset = 0;
        while let Some(bytes) = content.next().await {
            let (bytes, at) = (bytes.map_err(DownloadError::from_remote)?, offset);
            offset += bytes.len() as u64;
            self.write_piece(&partial, bytes, at).await?;
        }
        if offset != size {
            return Err(DownloadError::Entry(Error::corrupt(format!(
                "it has {offset} bytes instead of {size}"
            ))));
        }
        let writer = self.clone();
        let finish = move |_: &dyn Disk| writer.finish(partial, &file, size);
        self.disk.submit(finish).await.map_err(DownloadError::from_local)
    }

    /// Whether a local file, which must be long enough, begins with such content.
    pub(super) async fn begins_with(
        &self,
        local_path: &LocalPath,
        mut content: BoxStream<'static, Result<Bytes>>,
    ) -> Result<bool, DownloadError> {
        let path = local_path.to_owned();
        let (file, mut offset) = (self.submit(move |disk| disk.open(&path, OpenMode::ReadEntry)).await?, 0);
        while let Some(bytes) = content.next().await {
            let (bytes, file, at) = (bytes.map_err(DownloadError::from_remote)?, file.clone(), offset);
            offset += bytes.len() as u64;
            let compare = move |_: &dyn Disk| Ok(file.read_bytes(bytes.len(), at)? == bytes);
            if !self.submit(compare).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Writes a file whose content is in memory, batching its sync with others.
    async fn write_small(&self, bytes: Bytes, file: NewFile) -> Result<(), DownloadError> {
        let (writer, size) = (self.clone(), bytes.len());
        let write = move |_: &dyn Disk| {
            let partial = writer.begin(&file, size as u64)?;
            partial.file().write_at(&[&bytes], 0).map_err(local)?;
            let refused = writer.apply_metadata(&partial, &file, size as u64)?;
            let device = partial.file().metadata().map_err(local)?.device;
            let written =
                Written { file: partial.file().clone(), dir: dir_of(&file.local_path).to_owned(), device };
            Ok((partial, file, refused, written))
        };
        let (partial, file, refused, written) =
            self.disk.submit(write).await.map_err(DownloadError::from_local)?;
        self.syncs.call(written, size).await.map_err(DownloadError::from_local)?;
        let writer = self.clone();
        self.disk
            .submit(move |_| writer.rename_into_place(partial, &file))
            .await
            .map_err(DownloadError::from_local)?;
        refused.map_err(DownloadError::from_local)
    }

    /// Opens a temporary file, resuming an abandoned one with the same content if possible.
    fn begin(&self, file: &NewFile, data_size: u64) -> Result<Partial> {
        let dir = dir_of(&file.local_path);
        if let Some(partial) = Partial::take_over(&self.disk, dir, &file.content, &file.leftovers) {
            return Ok(partial);
        }
        self.check_space(&file.local_path, data_size)?;
        let partial = Partial::create(self.disk.clone(), dir, &file.content, &self.random);
        partial.map_err(local)
    }

    /// Returns `Busy` if `local_path` lacks disk space for a file of this size.
    pub(super) fn check_space(&self, local_path: &LocalPath, size: u64) -> Result<()> {
        let megabytes = |bytes: u64| bytes / 1_000_000;
        match self.disk.space(dir_of(local_path)) {
            // Some file systems report a total size of zero.
            Ok(space) if size >= SPACE_CHECK_SIZE_MIN && space.total > 0 && space.free < size => {
                let text = format!(
                    "no space left: it needs {} MB, and {} MB are free: free some space, or choose another destination",
                    megabytes(size).max(1),
                    megabytes(space.free)
                );
                Err(Error::from(io::Error::from(io::ErrorKind::StorageFull)).reworded(text))
            }
            _ => Ok(()),
        }
    }

    /// Writes the bytes of one step, from local data if available.
    async fn copy(
        &self,
        download: &Download,
        step: ReadStep,
        partial: &Partial,
        old: Option<&OldFile>,
        progress: &Progress,
    ) -> Result<(), DownloadError> {
        let (offset, size, is_resumed) = (step.offset(), step.size(), partial.is_resumed());
        // A new file is a hole from the start.
        if is_resumed || !matches!(step, ReadStep::Zeros { .. }) {
            let _permit = self.window.acquire_many(size as u32).await.expect("the window is never closed");
            let known = self.find(&step, partial, old).await?;
            if !(is_resumed && known.is_some()) {
                let bytes = match known {
                    Some(bytes) => bytes,
                    None => download.perform(step).await.map_err(DownloadError::from_remote)?,
                };
                self.write_piece(partial, bytes, offset).await?;
            }
        }
        progress.bytes_done.fetch_add(size as u64, Ordering::Relaxed);
        Ok(())
    }

    async fn write_piece(&self, partial: &Partial, bytes: Bytes, offset: u64) -> Result<(), DownloadError> {
        let (_turn, file, is_dirty) = (partial.turn().await, partial.file().clone(), partial.is_resumed());
        self.submit(move |_| {
            write_piece(&*file, &bytes, offset, is_dirty)?;
            drop_behind(&*file, offset..offset + bytes.len() as u64);
            Ok(())
        })
        .await
    }

    /// Looks for a step's bytes at their offset in the resumed file, then in the old file.
    async fn find(
        &self,
        step: &ReadStep,
        partial: &Partial,
        old: Option<&OldFile>,
    ) -> Result<Option<Bytes>, DownloadError> {
        let (step, is_resumed) = (step.clone(), partial.is_resumed());
        if is_resumed {
            let file = partial.file().clone();
            return self.submit(move |_| find(&*file, &step, true)).await;
        }
        let Some(old) = old.filter(|old| old.is_promising()) else { return Ok(None) };
        let file = old.file.clone();
        let found = self.submit(move |_| find(&*file, &step, false)).await?;
        old.count(found.is_some());
        Ok(found)
    }

    /// Completes and syncs a file, then renames it into place.
    fn finish(&self, partial: Partial, file: &NewFile, size: u64) -> Result<()> {
        let refused = self.apply_metadata(&partial, file, size)?;
        partial.file().sync_data().map_err(local)?;
        self.rename_into_place(partial, file)?;
        refused
    }

    /// Sets a file's size and attributes. Rejected attributes are not fatal and are returned as the inner
    /// error.
    fn apply_metadata(&self, partial: &Partial, file: &NewFile, size: u64) -> Result<Result<()>> {
        partial.file().set_len(size).map_err(local)?;
        let replaced = self.existing_metadata(&file.local_path)?;
        if replaced.is_some() {
            self.disk.inherit(&file.local_path, partial.path()).map_err(local)?;
        }
        let refused = self.xattrs.set(&*self.disk, partial.path(), &file.attributes);
        let mode = file_mode(&file.attributes, replaced.and_then(|found| found.mode), self.umask);
        let modified = modified(&file.attributes);
        set_attributes(&*self.disk, partial.path(), Some(mode), modified).map_err(local)?;
        Ok(refused)
    }

    /// Renames a durable file into place after rechecking the destination, since writing may have taken
    /// hours.
    fn rename_into_place(&self, partial: Partial, file: &NewFile) -> Result<()> {
        self.existing_metadata(&file.local_path)?;
        partial.rename_into_place(&file.local_path).map_err(local)
    }

    /// Metadata of the file at the destination; `Exists` if the entry is not a file.
    fn existing_metadata(&self, local_path: &LocalPath) -> Result<Option<Metadata>> {
        let found = existing_metadata(&*self.disk, local_path)?;
        check_destination(Kind::File, found.as_ref())?;
        Ok(found)
    }

    /// Whether a local file has exactly this content.
    pub(super) async fn is_equal(
        &self,
        download: &Download,
        local_path: &LocalPath,
    ) -> Result<bool, DownloadError> {
        let path = local_path.to_owned();
        let open = move |disk: &dyn Disk| {
            let file = disk.open(&path, OpenMode::ReadEntry)?;
            Ok((file.len()?, file))
        };
        let (size, file) = self.submit(open).await?;
        if size != download.size() {
            return Ok(false);
        }
        let (file, steps) = (&file, stream::iter(download.layout.read(0..size)));
        let mut comparisons = steps
            .map(|step| async move {
                let permit = self.window.acquire_many(step.size() as u32).await;
                let (_permit, file) = (permit.expect("the window is never closed"), file.clone());
                self.submit(move |_| Ok(find(&*file, &step, false)?.is_some())).await
            })
            .buffer_unordered(DOWNLOAD_CHUNK_COUNT_MAX);
        while let Some(is_equal) = comparisons.next().await {
            if !is_equal? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn submit<T: Send + 'static>(
        &self,
        operation: impl FnOnce(&dyn Disk) -> io::Result<T> + Send + 'static,
    ) -> Result<T, DownloadError> {
        self.disk.submit(move |disk| operation(disk).map_err(local)).await.map_err(DownloadError::from_local)
    }
}

impl OldFile {
    /// Opens the existing file, if it is readable.
    fn open(disk: &dyn Disk, local_path: &LocalPath) -> Option<Self> {
        let file = disk.open(local_path, OpenMode::ReadEntry).ok()?;
        Some(Self { file, hits: AtomicUsize::new(0), misses: AtomicUsize::new(0) })
    }

    /// Whether further reads are worthwhile; a completely rewritten file shares nothing with the old one.
    fn is_promising(&self) -> bool {
        self.misses.load(Ordering::Relaxed) < DOWNLOAD_CHUNK_COUNT_MAX + self.hits.load(Ordering::Relaxed)
    }

    fn count(&self, is_hit: bool) {
        let counter = if is_hit { &self.hits } else { &self.misses };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

/// Returns a step's bytes if the file has them at the right offset, or empty bytes for a matching hole. In a
/// resumed file, a hole is a region not yet written.
fn find(file: &dyn File, step: &ReadStep, is_resumed: bool) -> io::Result<Option<Bytes>> {
    let (offset, size) = (step.offset(), step.size());
    if file.next_data(offset)?.is_none_or(|data| data.start >= offset + size as u64) {
        match step {
            ReadStep::Zeros { .. } => return Ok(Some(Bytes::new())),
            _ if is_resumed => return Ok(None),
            _ => {}
        }
    }
    let mut bytes = BytesMut::new();
    match file.read_append_exact(&mut bytes, size, offset) {
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(|()| step.matches_bytes(&bytes).then(|| bytes.freeze())),
    }
}

/// Metadata of a path; `None` if it does not exist.
pub(super) fn existing_metadata(disk: &dyn Disk, path: &LocalPath) -> Result<Option<Metadata>> {
    match disk.metadata(path) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        found => found.map(Some).map_err(local),
    }
}

/// The directory that a path is in.
pub(super) fn dir_of(path: &LocalPath) -> &LocalPath {
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => LocalPath::new("."),
    }
}
