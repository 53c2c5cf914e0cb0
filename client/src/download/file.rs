//! A version becomes a file: its bytes, then its attributes, then its place.
//!
//! Owns: that a place has the old file or the whole new one whatever happens, what of the bytes is taken from this
//! machine, and that files are not begun without room for them.
//! Knows nothing of: directories, what should become of which entry.

#[cfg(test)]
mod tests;

use std::ffi::OsString;
use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::{Bytes, BytesMut};
use env::{Disk, File, Metadata, OpenMode, Random};
use futures::stream::{self, StreamExt};
use proto::namespace::{Attributes, Kind, Opened};
use tokio::sync::Semaphore;
use types::limits::{DOWNLOAD_CHUNK_COUNT_MAX, DOWNLOAD_WINDOW_SIZE, ROOM_CHECK_SIZE_MIN};
use types::{ChunkId, Error, Result, printable};

use super::Download;
use super::attributes::{Xattrs, set_attributes};
use super::durable::{self, Written};
use super::error::DownloadError;
use super::hole::{write_sparse, write_whole};
use super::layout::ReadStep;
use super::partial::Partial;
use super::target::{check_place, file_mode, modified};
use crate::batch::Batcher;
use crate::blocks::Blocks;
use crate::local::local;
use crate::upload::Progress;

/// Writes files. All that are written at the same time share its memory.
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
    /// Where it will be.
    pub place: PathBuf,
    /// Identifies its content.
    pub content: ChunkId,
    /// What it has besides.
    pub attributes: Attributes,
    /// Names beside it that killed processes may have left.
    pub leftovers: Arc<[OsString]>,
}

/// A file that has been at the place: what did not change need not be sent.
#[derive(Debug)]
struct OldFile {
    file: Arc<dyn File>,
    hits: AtomicUsize,
    misses: AtomicUsize,
}

/// Writes a version to a local file and returns its bytes. An existing file is replaced when the new one is whole and
/// durable.
pub async fn download_file(
    disk: Arc<dyn Disk>,
    blocks: Arc<Blocks>,
    opened: Opened,
    target: &LocalPath,
    progress: &Progress,
) -> Result<u64> {
    let writer = Writer::new(disk.clone(), blocks.env().random.clone(), env::process::umask(), Xattrs::None);
    let (content, attributes) = (opened.version.content_root, opened.version.attributes.clone());
    let file = NewFile { place: target.to_owned(), content, attributes, leftovers: Arc::new([]) };
    let download = Download::open(blocks, opened, 0..u64::MAX).await?;
    let written = writer.write(&download, file, progress).await;
    written.map_err(|failure| failure.into_error().context(printable(target)))?;
    let dir = dir_of(target).to_owned();
    disk.submit(move |disk| disk.sync_dir(&dir).map_err(local)).await?;
    progress.files_done.fetch_add(1, Ordering::Relaxed);
    Ok(download.size())
}

impl Writer {
    /// Files that are not for everybody are made as `umask` says; `xattrs` come back.
    pub(super) fn new(disk: Arc<dyn Disk>, random: Random, umask: u16, xattrs: Xattrs) -> Self {
        let window = Arc::new(Semaphore::new(DOWNLOAD_WINDOW_SIZE));
        let syncs = Arc::new(durable::start(disk.clone()));
        Self { disk, random, umask, xattrs, window, syncs }
    }

    /// Writes a file and counts its bytes as they come.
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
            Ok((writer.begin(&file, data_size)?, OldFile::open(disk, &file.place), file))
        };
        let (partial, old, file) = self.disk.submit(begin).await.map_err(DownloadError::here)?;
        let steps = stream::iter(download.layout.read(0..size));
        let mut copies = steps
            .map(|step| self.copy(download, step, &partial, old.as_ref(), progress))
            .buffer_unordered(DOWNLOAD_CHUNK_COUNT_MAX);
        while let Some(copied) = copies.next().await {
            copied?;
        }
        drop(copies);
        let writer = self.clone();
        let finish = move |_: &dyn Disk| writer.finish(partial, &file, size);
        self.disk.submit(finish).await.map_err(DownloadError::here)
    }

    /// Writes a file whose bytes are all there. It waits for the disk together with others.
    async fn write_small(&self, bytes: Bytes, file: NewFile) -> Result<(), DownloadError> {
        let (writer, size) = (self.clone(), bytes.len());
        let write = move |_: &dyn Disk| {
            let partial = writer.begin(&file, size as u64)?;
            partial.file().write_at(&[&bytes], 0).map_err(local)?;
            let refused = writer.dress(&partial, &file, size as u64)?;
            let device = partial.file().metadata().map_err(local)?.device;
            let written =
                Written { file: partial.file().clone(), dir: dir_of(&file.place).to_owned(), device };
            Ok((partial, file, refused, written))
        };
        let (partial, file, refused, written) = self.disk.submit(write).await.map_err(DownloadError::here)?;
        self.syncs.call(written, size).await.map_err(DownloadError::here)?;
        let writer = self.clone();
        self.disk.submit(move |_| writer.place(partial, &file)).await.map_err(DownloadError::here)?;
        refused.map_err(DownloadError::here)
    }

    /// A file to write to: what a killed process has left of this content, or a new one.
    fn begin(&self, file: &NewFile, data_size: u64) -> Result<Partial> {
        let dir = dir_of(&file.place);
        if let Some(partial) = Partial::take_over(&self.disk, dir, &file.content, &file.leftovers) {
            return Ok(partial);
        }
        self.check_room(&file.place, data_size)?;
        let partial = Partial::create(self.disk.clone(), dir, &file.content, &self.random);
        partial.map_err(local)
    }

    /// `Busy` when a file of this size has no room at `place`.
    pub(super) fn check_room(&self, place: &LocalPath, size: u64) -> Result<()> {
        let megabytes = |bytes: u64| bytes / 1_000_000;
        match self.disk.space(dir_of(place)) {
            // Some file systems do not tell: they say that they have no space at all.
            Ok(space) if size >= ROOM_CHECK_SIZE_MIN && space.total > 0 && space.free < size => {
                let text = format!(
                    "no space left: it takes {} MB, and {} MB are free: make room there, or choose another place",
                    megabytes(size).max(1),
                    megabytes(space.free)
                );
                Err(Error::from(io::Error::from(io::ErrorKind::StorageFull)).reworded(text))
            }
            _ => Ok(()),
        }
    }

    /// Brings the bytes of one step into the file, from this machine if they are here.
    async fn copy(
        &self,
        download: &Download,
        step: ReadStep,
        partial: &Partial,
        old: Option<&OldFile>,
        progress: &Progress,
    ) -> Result<(), DownloadError> {
        let (offset, size, is_begun) = (step.offset(), step.size(), partial.is_begun());
        // A new file is a hole from the start.
        if is_begun || !matches!(step, ReadStep::Zeros { .. }) {
            let _room = self.window.acquire_many(size as u32).await.expect("the window is never closed");
            let known = self.find(&step, partial, old).await?;
            if !(is_begun && known.is_some()) {
                let bytes = match known {
                    Some(bytes) => bytes,
                    None => download.perform(step).await.map_err(DownloadError::there)?,
                };
                let file = partial.file().clone();
                // What is left in a file that was begun may be anything but zeros.
                let write = if is_begun { write_whole } else { write_sparse };
                self.submit(move |_| write(&*file, &bytes, offset)).await?;
            }
        }
        progress.bytes_done.fetch_add(size as u64, Ordering::Relaxed);
        Ok(())
    }

    /// The bytes of a step, if they are where they belong in the file that was begun, or else in the old one.
    async fn find(
        &self,
        step: &ReadStep,
        partial: &Partial,
        old: Option<&OldFile>,
    ) -> Result<Option<Bytes>, DownloadError> {
        let (step, is_begun) = (step.clone(), partial.is_begun());
        if is_begun {
            let file = partial.file().clone();
            return self.submit(move |_| find(&*file, &step, true)).await;
        }
        let Some(old) = old.filter(|old| old.is_promising()) else { return Ok(None) };
        let file = old.file.clone();
        let found = self.submit(move |_| find(&*file, &step, false)).await?;
        old.count(found.is_some());
        Ok(found)
    }

    /// Makes a file whole and durable, and gives it its place.
    fn finish(&self, partial: Partial, file: &NewFile, size: u64) -> Result<()> {
        let refused = self.dress(&partial, file, size)?;
        partial.file().sync_data().map_err(local)?;
        self.place(partial, file)?;
        refused
    }

    /// Gives a file its size and its attributes. Those that are refused are no reason not to have the file: the inner
    /// error tells of them.
    fn dress(&self, partial: &Partial, file: &NewFile, size: u64) -> Result<Result<()>> {
        partial.file().set_len(size).map_err(local)?;
        let refused = self.xattrs.set(&*self.disk, partial.path(), &file.attributes);
        let replaced = self.look(&file.place)?;
        let mode = file_mode(&file.attributes, replaced.and_then(|found| found.mode), self.umask);
        let modified = modified(&file.attributes);
        set_attributes(&*self.disk, partial.path(), Some(mode), modified).map_err(local)?;
        Ok(refused)
    }

    /// Gives a durable file its place, if that still is one for a file: to write it may have taken hours.
    fn place(&self, partial: Partial, file: &NewFile) -> Result<()> {
        self.look(&file.place)?;
        partial.place(&file.place).map_err(local)
    }

    /// The file at a place. `Exists` when something else is there.
    fn look(&self, place: &LocalPath) -> Result<Option<Metadata>> {
        let found = look(&*self.disk, place)?;
        check_place(Kind::File, found.as_ref())?;
        Ok(found)
    }

    /// Whether a file of this machine has exactly these bytes.
    pub(super) async fn is_equal(
        &self,
        download: &Download,
        place: &LocalPath,
    ) -> Result<bool, DownloadError> {
        let path = place.to_owned();
        let open = move |disk: &dyn Disk| {
            let file = disk.open(&path, OpenMode::ReadEntry)?;
            Ok((file.len()?, file))
        };
        let (size, file) = self.submit(open).await?;
        if size != download.size() {
            return Ok(false);
        }
        let (file, steps) = (&file, stream::iter(download.layout.read(0..size)));
        let mut looks = steps
            .map(|step| async move {
                let room = self.window.acquire_many(step.size() as u32).await;
                let (_room, file) = (room.expect("the window is never closed"), file.clone());
                self.submit(move |_| Ok(find(&*file, &step, false)?.is_some())).await
            })
            .buffer_unordered(DOWNLOAD_CHUNK_COUNT_MAX);
        while let Some(is_equal) = looks.next().await {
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
        self.disk.submit(move |disk| operation(disk).map_err(local)).await.map_err(DownloadError::here)
    }
}

impl OldFile {
    /// What is at a place, if it can be read.
    fn open(disk: &dyn Disk, place: &LocalPath) -> Option<Self> {
        let file = disk.open(place, OpenMode::ReadEntry).ok()?;
        Some(Self { file, hits: AtomicUsize::new(0), misses: AtomicUsize::new(0) })
    }

    /// Whether it is worth reading: a file that was written anew has nothing of the old one.
    fn is_promising(&self) -> bool {
        self.misses.load(Ordering::Relaxed) < DOWNLOAD_CHUNK_COUNT_MAX + self.hits.load(Ordering::Relaxed)
    }

    fn count(&self, is_hit: bool) {
        let counter = if is_hit { &self.hits } else { &self.misses };
        counter.fetch_add(1, Ordering::Relaxed);
    }
}

/// The bytes that a step would read, if a file has them where they belong: none for a hole that belongs there. In a file
/// that was begun a hole is what nobody had come to.
fn find(file: &dyn File, step: &ReadStep, is_begun: bool) -> io::Result<Option<Bytes>> {
    let (offset, size) = (step.offset(), step.size());
    if file.next_data(offset)?.is_none_or(|data| data.start >= offset + size as u64) {
        match step {
            ReadStep::Zeros { .. } => return Ok(Some(Bytes::new())),
            _ if is_begun => return Ok(None),
            _ => {}
        }
    }
    let mut bytes = BytesMut::new();
    match file.read_append_exact(&mut bytes, size, offset) {
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
        read => read.map(|()| step.is_met_by(&bytes).then(|| bytes.freeze())),
    }
}

/// What is at a path; `None` when nothing is.
pub(super) fn look(disk: &dyn Disk, path: &LocalPath) -> Result<Option<Metadata>> {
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
