//! Gets a file's text, thumbnail, preview or video: from the cache, or by reading the file and running a decoder.

use std::ops::Range;
use std::sync::Arc;

use client::{Blocks, Cluster, Download, Namespace};
use env::task::blocking;
use extract::{ExtractError, Extracted, Extractor, FILE_SIZE_MAX, FileText, Input, PREAMBLE_SIZE_MAX, Task};
use futures::TryStreamExt;
use proto::files::FileRef;
use tracing::debug;
use types::limits::INLINE_SIZE_MAX;
use types::{Error, ErrorKind, Result};

use crate::cache::{Derived, DerivedCache};
use crate::limits::{CONVERSION_LOCK_COUNT, STORED_TEXT_SIZE};
use crate::source::SourceFile;

/// Why a task has no outcome yet.
#[derive(Debug)]
pub enum DeriveError {
    /// The version no longer exists.
    Gone,
    /// The cluster could not be read.
    Unavailable(Error),
    /// The decoder died.
    Crashed,
}

impl From<Error> for DeriveError {
    fn from(error: Error) -> Self {
        if error.kind() == ErrorKind::NotFound { Self::Gone } else { Self::Unavailable(error) }
    }
}

/// Runs tasks with the node's own permissions.
pub struct Deriver {
    pub cluster: Arc<Cluster>,
    pub blocks: Arc<Blocks>,
    pub cache: Arc<DerivedCache>,
    pub extractor: Arc<dyn Extractor>,
    /// Keeps a document's tile and its preview from both converting it.
    pub conversions: [tokio::sync::Mutex<()>; CONVERSION_LOCK_COUNT],
}

impl Deriver {
    pub fn can_recognize(&self) -> bool {
        !self.cache.ocr_languages.is_empty() && self.extractor.can_recognize()
    }

    pub async fn cached(&self, file: &SourceFile, task: Task) -> Result<Option<Derived>> {
        let (cache, tenant, key) = (self.cache.clone(), file.tenant, file.cache_key());
        blocking(move || Ok(cache.get(tenant, key, task))).await
    }

    pub async fn is_cached(&self, file: &SourceFile, task: Task) -> Result<bool> {
        let (cache, key) = (self.cache.clone(), file.cache_key());
        blocking(move || Ok(cache.has(key, task))).await
    }

    /// With `is_last_attempt`, a crash is the final outcome.
    pub async fn derive(
        &self,
        file: &SourceFile,
        task: Task,
        is_last_attempt: bool,
    ) -> Result<Derived, DeriveError> {
        self.derive_from(file, (task, None), is_last_attempt).await
    }

    /// The same from these bytes of the file, if they are given.
    pub async fn derive_from(
        &self,
        file: &SourceFile,
        (task, given): (Task, Option<Vec<Range<u64>>>),
        is_last_attempt: bool,
    ) -> Result<Derived, DeriveError> {
        let lock = &self.conversions[file.cache_key().1 as usize % CONVERSION_LOCK_COUNT];
        let _turn = if task == Task::Preview { Some(lock.lock().await) } else { None };
        if let Some(derived) = self.cached(file, task).await? {
            return Ok(derived);
        }
        let is_given = given.is_some();
        let extracted = match given.map_or_else(|| extract::ranges(task, &file.name, file.size), Ok) {
            Ok(_) if matches!(task, Task::Thumbnail(_)) && extract::has_preview(&file.name) => {
                match Box::pin(self.derive(file, Task::Preview, is_last_attempt)).await? {
                    Derived::Preview(pdf) => self.extractor.extract(task, Input::whole(".pdf", pdf)).await,
                    failed => return Ok(failed),
                }
            }
            Ok(ranges) => match self.read_if_needed(file, ranges).await {
                Ok(None) => return Ok(Derived::Text(FileText::default())),
                Ok(Some(input)) => self.extractor.extract(task, input).await,
                // Lost data may be repaired, so this is not cached.
                Err(e) if e.kind() == ErrorKind::Corrupt => {
                    return Ok(Derived::Failed(e.message().to_owned()));
                }
                Err(e) => return Err(e.into()),
            },
            Err(refused) => return Ok(Derived::Failed(refused.to_string())),
        };
        let derived = match extracted {
            Ok(Extracted::Text(text)) => Derived::Text(text),
            Ok(Extracted::Thumbnail(picture)) => Derived::Picture(picture),
            Ok(Extracted::Preview(pdf)) => Derived::Preview(pdf.into()),
            Ok(Extracted::Video(Some(plan))) => Derived::Video(plan),
            Ok(Extracted::Video(None)) if !is_given && file.size <= FILE_SIZE_MAX => {
                let whole = Some(std::iter::once(0..file.size).collect());
                return Box::pin(self.derive_from(file, (task, whole), is_last_attempt)).await;
            }
            Ok(Extracted::Video(None)) => Derived::Failed(format!(
                "a video of more than {} MiB is converted only if it has an index, as MP4, MOV and Matroska files do",
                FILE_SIZE_MAX >> 20
            )),
            Ok(Extracted::Segment(stream)) => Derived::Segment(stream.into()),
            // Not cached: the program may be installed at any time.
            Err(missing @ ExtractError::MissingTool(_)) => return Ok(Derived::Failed(missing.to_string())),
            Err(ExtractError::Crashed(_)) if !is_last_attempt => return Err(DeriveError::Crashed),
            Err(e) => Derived::Failed(e.to_string()),
        };
        // The index holds all of a short text, and a short file is read from the metadata.
        if matches!(&derived, Derived::Text(found) if found.text.len() <= STORED_TEXT_SIZE && file.size <= INLINE_SIZE_MAX as u64)
            && task == Task::Text
        {
            return Ok(derived);
        }
        let (cache, tenant, key) = (self.cache.clone(), file.tenant, file.cache_key());
        let keep = move || {
            if let Err(e) = cache.put(tenant, key, task, &derived) {
                debug!("cannot cache derived data: {e}");
            }
            Ok(derived)
        };
        Ok(blocking(keep).await?)
    }

    /// `None` if the start of a file of unknown type shows that it is not text.
    async fn read_if_needed(&self, file: &SourceFile, ranges: Vec<Range<u64>>) -> Result<Option<Input>> {
        if extract::needs_probe(&file.name) {
            let start = self
                .read(file, std::iter::once(0..file.size.min(PREAMBLE_SIZE_MAX as u64)).collect())
                .await?;
            match extract::is_text(&start.head()) {
                false => return Ok(None),
                true if file.size <= PREAMBLE_SIZE_MAX as u64 => return Ok(Some(start)),
                true => {}
            }
        }
        self.read(file, ranges).await.map(Some)
    }

    async fn read(&self, file: &SourceFile, ranges: Vec<Range<u64>>) -> Result<Input> {
        let namespace = Namespace::of(self.cluster.clone(), file.namespace);
        let opened = namespace.open_file(&FileRef::Inode(file.inode), Some(file.version)).await?;
        if opened.version.content_root != file.content_root {
            return Err(Error::not_found("the version's content has changed: the cluster was restored"));
        }
        let mut extents = Vec::new();
        for range in ranges {
            let download = Download::open(self.blocks.clone(), opened.clone(), range.clone()).await?;
            let (mut parts, mut offset) = (std::pin::pin!(download.read(range.clone())), range.start);
            while let Some(part) = parts.try_next().await? {
                let end = offset + part.len() as u64;
                extents.push((std::mem::replace(&mut offset, end), part));
            }
        }
        Ok(Input {
            name: file.name.clone(),
            size: file.size,
            extents,
            languages: self.cache.ocr_languages.clone(),
        })
    }
}
