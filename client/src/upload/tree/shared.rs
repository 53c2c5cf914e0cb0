//! Uploads source directories whose target is a shared folder.

use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use types::{Path, Result};

use super::{Shared, Transfer, Visit};
use crate::transfer::{TransferOptions, TreeReport};
use crate::upload::Uploader;
use crate::upload::target_listing::TargetListing;

impl Uploader {
    /// Uploads a directory into a shared folder, under the rules of the directories above it.
    pub(super) fn upload_shared(
        &self,
        folder: Shared,
        options: Arc<TransferOptions>,
    ) -> BoxFuture<'_, Result<TreeReport>> {
        async move {
            let Shared { dir, device, target, namespace } = folder;
            let uploader = self.for_namespace(namespace);
            let mut transfer = Transfer::new(&uploader, options, device);
            transfer.visits.push(Visit { dir, target: Path::root(), listing: TargetListing::Unknown });
            let mut report = transfer.complete().await?;
            for item in &mut report.items {
                item.path = format!("{target}{}", item.path);
            }
            Ok(report)
        }
        .boxed()
    }
}
