//! Uploads source directories whose target is a shared folder.

use futures::future::{BoxFuture, FutureExt};
use proto::namespace::{Entry, Kind};
use types::{Path, Result};

use super::{Shared, Transfer};
use crate::mounts::mount_of;
use crate::transfer::{TransferOptions, TreeReport};
use crate::upload::Uploader;
use crate::upload::decide::SourceEntry;
use crate::upload::walk::SourceDir;

impl Transfer<'_> {
    /// If the directory's target is a shared folder, queues it and returns true.
    pub(super) fn is_shared(
        &mut self,
        dir: &SourceDir,
        target: &Path,
        entry: &SourceEntry,
        existing: &Entry,
    ) -> bool {
        let Some(namespace) = mount_of(existing).filter(|_| entry.kind() == Kind::Dir) else { return false };
        self.shared.push(Shared { source: dir.path.clone(), target: target.clone(), namespace });
        true
    }
}

impl Uploader {
    /// Uploads a directory into a shared folder. Command-line patterns apply as if it were the top.
    pub(super) fn upload_shared<'a>(
        &'a self,
        folder: Shared,
        options: &'a TransferOptions,
    ) -> BoxFuture<'a, Result<TreeReport>> {
        async move {
            let Shared { source, target, namespace } = folder;
            let uploader = self.for_namespace(namespace);
            let mut report = uploader.upload_tree(&source, &Path::root(), options).await?;
            for item in &mut report.items {
                item.path = format!("{target}{}", item.path);
            }
            Ok(report)
        }
        .boxed()
    }
}
