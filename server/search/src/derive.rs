//! Gets a file's text or thumbnail: from the cache, or by reading the file and running a decoder.

use std::sync::Arc;

use client::{Blocks, Cluster, Download, Namespace};
use env::task::blocking;
use extract::{ExtractError, Extracted, Extractor, Input, Task};
use futures::TryStreamExt;
use proto::files::FileRef;
use tracing::debug;
use types::limits::INLINE_SIZE_MAX;
use types::{Error, ErrorKind, Result};

use crate::cache::{Derived, DerivedCache};
use crate::limits::STORED_TEXT_SIZE;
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
}

impl Deriver {
    pub async fn cached(&self, file: &SourceFile, task: Task) -> Result<Option<Derived>> {
        let (cache, tenant, content) = (self.cache.clone(), file.tenant, file.content());
        blocking(move || Ok(cache.get(tenant, content, task))).await
    }

    /// With `is_last_attempt`, a crash is the final outcome.
    pub async fn derive(
        &self,
        file: &SourceFile,
        task: Task,
        is_last_attempt: bool,
    ) -> Result<Derived, DeriveError> {
        if let Some(derived) = self.cached(file, task).await? {
            return Ok(derived);
        }
        let extracted = match extract::ranges(task, &file.name, file.size) {
            Ok(ranges) => match self.read(file, ranges).await {
                Ok(input) => self.extractor.extract(task, input).await,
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
            // Not cached: the program may be installed at any time.
            Err(missing @ ExtractError::MissingTool(_)) => return Ok(Derived::Failed(missing.to_string())),
            Err(ExtractError::Crashed(_)) if !is_last_attempt => return Err(DeriveError::Crashed),
            Err(e) => Derived::Failed(e.to_string()),
        };
        // The index holds all of a short text, and a short file is read from the metadata.
        if matches!(&derived, Derived::Text(text) if text.len() <= STORED_TEXT_SIZE && file.size <= INLINE_SIZE_MAX as u64)
        {
            return Ok(derived);
        }
        let (cache, tenant, content) = (self.cache.clone(), file.tenant, file.content());
        let keep = move || {
            if let Err(e) = cache.put(tenant, content, task, &derived) {
                debug!("cannot cache derived data: {e}");
            }
            Ok(derived)
        };
        Ok(blocking(keep).await?)
    }

    async fn read(&self, file: &SourceFile, ranges: Vec<std::ops::Range<u64>>) -> Result<Input> {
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
        Ok(Input { name: file.name.clone(), size: file.size, extents })
    }
}
