//! Retries a file of a tree upload when the cluster was unavailable.
//!
//! Owns: the retry limit, and not mistaking a lost commit response for a conflict.
//! Knows nothing of: the other files.

use std::path::Path as LocalPath;

use env::Disk;
use types::{ErrorKind, Path, Result};

use crate::limits::UPLOAD_ATTEMPT_COUNT_MAX;
use crate::upload::plan::{FileOptions, UploadPlan};
use crate::upload::source::unreadable;
use crate::upload::{FileState, Uploaded, Uploader};

impl Uploader {
    /// Uploads a file, retrying on timeouts, which can be sporadic on a busy machine.
    pub(super) async fn upload_with_retries(
        &self,
        source: &LocalPath,
        target: &Path,
        seen: &FileState,
        file_options: FileOptions,
    ) -> Result<Uploaded> {
        for attempt in 1.. {
            let uploaded = self.perform(source, UploadPlan::new(target, seen, file_options.clone())).await;
            let error = match uploaded {
                Err(error) => error,
                uploaded => return uploaded,
            };
            let is_unanswered = matches!(error.kind(), ErrorKind::Unavailable | ErrorKind::StaleEpoch);
            if is_unanswered && attempt < UPLOAD_ATTEMPT_COUNT_MAX {
                continue;
            }
            // The commit may have succeeded and its response been lost.
            let may_be_ours = matches!(error.kind(), ErrorKind::Conflict | ErrorKind::Exists) && attempt > 1;
            let stored =
                if may_be_ours { self.find_stored(source, target, &file_options).await? } else { None };
            return stored.ok_or(error);
        }
        unreachable!("the loop ends by returning")
    }

    /// The target's version, if it has the source's time and content.
    async fn find_stored(
        &self,
        source: &LocalPath,
        target: &Path,
        options: &FileOptions,
    ) -> Result<Option<Uploaded>> {
        let path = source.to_owned();
        let stat = move |disk: &dyn Disk| disk.metadata(&path).map_err(unreadable);
        let found = self.cluster.env.disk.submit(stat).await?;
        let Some(remote) = self.namespace.look_for(target).await? else { return Ok(None) };
        let is_stored = self.is_stored(&options.known, (source, found), &remote).await;
        Ok(is_stored.then_some(Uploaded { version: remote.version, size: remote.size, seq: None }))
    }
}
