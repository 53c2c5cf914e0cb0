//! Opens the versions of many concurrent transfers in few requests. Small files come with their content.

use std::sync::Arc;

use proto::files::FileRef;
use proto::namespace::Opened;
use proto::transfer::{OPEN_FILE_COUNT_MAX, OpenFiles};
use types::{InodeId, Result, VersionId};

use crate::batch::{BatchLimits, Batcher};
use crate::limits::OPEN_BATCH_COUNT_MAX;
use crate::namespace::Namespace;

/// Each caller brings its handle, which knows how fresh the answer must be.
type WantedVersion = (Arc<Namespace>, InodeId, VersionId);

/// The queue of one namespace.
#[derive(Debug)]
pub(super) struct OpenQueue(Batcher<WantedVersion, Option<Opened>>);

impl OpenQueue {
    pub(super) fn start() -> Self {
        let (count_max, in_flight_max) = (OPEN_FILE_COUNT_MAX, OPEN_BATCH_COUNT_MAX);
        Self(Batcher::start(BatchLimits { count_max, size_max: usize::MAX, in_flight_max }, open_all))
    }

    pub(super) async fn open(
        &self,
        namespace: &Arc<Namespace>,
        inode: InodeId,
        version: VersionId,
    ) -> Result<Opened> {
        match self.0.call((namespace.clone(), inode, version), 0).await {
            Ok(Some(opened)) => Ok(opened),
            Err(e) if e.is_transient() => Err(e),
            // A single request works for link sessions too, or reports the actual error.
            Ok(None) | Err(_) => Box::pin(namespace.open_file(&FileRef::Inode(inode), Some(version))).await,
        }
    }
}

async fn open_all(wanted: Vec<WantedVersion>) -> Result<Vec<Result<Option<Opened>>>> {
    let mut all = Vec::with_capacity(wanted.len());
    let mut rest = &wanted[..];
    while let Some((namespace, ..)) = rest.first() {
        let count = rest.iter().take_while(|(other, ..)| Arc::ptr_eq(namespace, other)).count();
        let files = Vec::from_iter(rest[..count].iter().map(|(_, inode, version)| (*inode, *version)));
        let opened = namespace.read(|view| OpenFiles { view, files: files.clone() }).await?;
        opened.iter().flatten().for_each(|opened| namespace.see(opened.seq));
        all.extend(opened.into_iter().map(Ok));
        rest = &rest[count..];
    }
    Ok(all)
}
