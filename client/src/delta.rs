//! Transfers between open local files and versions, moving only the bytes that the other side lacks (decision 0047).
//!
//! Owns: the API that sync and the mount use. `scan`, `store`, `patch` and `nodes` upload; `fetch` and `prefetch` download; `remote`
//! reads a version's chunk list; `readable` finds the files whose chunks need no sending; `chunk_map` relates two chunk lists; `pace` decides when bytes
//! may be transferred.
//! Knows nothing of: paths, commits, when a file is synced to disk.

mod calls;
mod chunk_map;
mod context;
mod fetch;
mod nodes;
mod odds;
mod opens;
mod outline;
mod pace;
mod patch;
mod prefetch;
mod readable;
mod reading;
mod remote;
mod scan;
mod store;
mod tree_nodes;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use env::File;
use futures::future::BoxFuture;
use proto::streaming::ListAnnounced;
use types::{InodeId, NamespaceId, Path, Result, VersionId};

use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::namespace::Namespace;
use crate::upload::Announcer;
use context::TransferContext;
pub use fetch::Basis;
pub use outline::Outline;
pub(crate) use readable::ReadableFiles;
pub use store::{Previous, StoredFile};

/// Uploads and downloads open files. All calls share its memory windows and bandwidth limits, so create one per
/// process.
#[derive(Debug)]
pub struct FileTransfers(Arc<TransferContext>);

impl FileTransfers {
    /// Transfers without bandwidth limits.
    pub fn new(cluster: Arc<Cluster>, blocks: Arc<Blocks>) -> Self {
        Self(Arc::new(TransferContext::new(cluster, blocks)))
    }

    /// Limits bandwidth in bytes per second; `None` is unlimited. Takes effect on running transfers.
    pub fn set_limits(&self, upload: Option<u64>, download: Option<u64>) {
        self.0.upload_throttle.set(upload);
        self.0.download_throttle.set(download);
    }

    /// Sets whether this device is in active use. The servers start its bulk downloads before those of idle
    /// devices. Initially false.
    pub fn set_in_use(&self, is_in_use: bool) {
        self.0.is_in_use.store(is_in_use, Ordering::Relaxed);
    }

    /// Stores the first `size` bytes of a file, uncommitted. Keeps the split rule of a previous version that has chunks.
    ///
    /// `Conflict` if the file is shorter or the quota too small. The caller must check that the file did not change
    /// meanwhile, and store it again if the commit fails with `ReceiptIsOld`.
    pub async fn store(
        &self,
        namespace: &Arc<Namespace>,
        file: Arc<dyn File>,
        size: u64,
        previous: Option<Previous>,
    ) -> Result<StoredFile> {
        self.store_counting(namespace, file, size, previous, &AtomicU64::new(0)).await
    }

    /// Like [`FileTransfers::store`], and adds each part's size to `done` once the cluster has it.
    #[env::task::boxed]
    pub async fn store_counting(
        &self,
        namespace: &Arc<Namespace>,
        file: Arc<dyn File>,
        size: u64,
        previous: Option<Previous>,
        done: &AtomicU64,
    ) -> Result<StoredFile> {
        store::store(&self.0, namespace, file, size, (previous, None), done).await
    }

    /// Like [`FileTransfers::store_counting`], for a file that is going to be created at `path`. If it is large, other
    /// devices can download it meanwhile.
    #[env::task::boxed]
    pub async fn store_new(
        &self,
        namespace: &Arc<Namespace>,
        path: &Path,
        file: Arc<dyn File>,
        size: u64,
        done: &AtomicU64,
    ) -> Result<StoredFile> {
        store::store(&self.0, namespace, file, size, (None, Announcer::start(namespace, path, size)), done)
            .await
    }

    /// Writes the chunks of a running upload into `target` as they are announced, until the upload ends or `stop`
    /// completes. A later [`FileTransfers::fetch`] into that file verifies them, and downloads the rest.
    #[env::task::boxed]
    pub async fn prefetch(
        &self,
        namespace: NamespaceId,
        upload: u64,
        target: Arc<dyn File>,
        stop: BoxFuture<'static, ()>,
    ) -> Result<()> {
        prefetch::prefetch(&self.0, ListAnnounced { namespace, upload, first: 0 }, target, stop).await
    }

    /// Writes a version into `target` and sets its length, without syncing it. Every chunk is verified, including those
    /// taken from `basis` or already in `target`, which is how an interrupted download resumes.
    pub async fn fetch(
        &self,
        namespace: &Arc<Namespace>,
        inode: InodeId,
        version: VersionId,
        basis: Option<Basis>,
        target: Arc<dyn File>,
    ) -> Result<Outline> {
        self.fetch_counting(namespace, (inode, version), basis, target, &AtomicU64::new(0)).await
    }

    /// Like [`FileTransfers::fetch`], and adds each part's size to `done` once the target has it.
    #[env::task::boxed]
    pub async fn fetch_counting(
        &self,
        namespace: &Arc<Namespace>,
        (inode, version): (InodeId, VersionId),
        basis: Option<Basis>,
        target: Arc<dyn File>,
        done: &AtomicU64,
    ) -> Result<Outline> {
        let opened = self.0.open(namespace, inode, version).await?;
        fetch::fetch(&self.0, opened, basis, target, done).await
    }

    /// The version's outline if the file has exactly its bytes, however it was chunked. Downloads no data chunks.
    #[env::task::boxed]
    pub async fn compare(
        &self,
        namespace: &Arc<Namespace>,
        inode: InodeId,
        version: VersionId,
        file: Arc<dyn File>,
    ) -> Result<Option<Outline>> {
        let opened = self.0.open(namespace, inode, version).await?;
        fetch::compare(&self.0, opened, file).await
    }
}
