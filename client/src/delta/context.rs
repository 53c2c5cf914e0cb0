//! State shared by all transfers of a process: memory windows, bandwidth limits and per-namespace state.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use proto::namespace::Opened;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use types::limits::{UPLOAD_READ_SIZE, UPLOAD_WINDOW_SIZE};
use types::{InodeId, NamespaceId, Result, VersionId};

use super::opens::OpenQueue;
use crate::blocks::Blocks;
use crate::cluster::Cluster;
use crate::limits::{
    DOWNLOAD_WINDOW_SIZE, SCAN_LARGE_COUNT_MAX, SOURCE_FILE_COUNT_MAX, TRANSFER_NAMESPACE_COUNT_MAX,
};
use crate::namespace::Namespace;
use crate::throttle::Throttle;
use crate::upload::Uploader;

#[derive(Debug)]
pub(super) struct TransferContext {
    pub cluster: Arc<Cluster>,
    pub blocks: Arc<Blocks>,
    pub upload_throttle: Arc<Throttle>,
    pub download_throttle: Throttle,
    /// Whether this device is in active use.
    pub is_in_use: AtomicBool,
    /// Budget for bytes that have been read but not yet stored.
    pub upload_window: MemoryWindow,
    /// Budget for bytes that have been requested but not yet written.
    pub download_window: MemoryWindow,
    /// Budget for bytes read for hashing. Never held while waiting for the network.
    pub local_window: MemoryWindow,
    small_scans: Arc<Semaphore>,
    large_scans: Arc<Semaphore>,
    namespaces: Mutex<BTreeMap<NamespaceId, Arc<NamespaceState>>>,
}

/// State shared by the transfers of one namespace.
#[derive(Debug)]
pub(super) struct NamespaceState {
    /// Tracks the namespace's quota.
    pub uploader: Uploader,
    opens: OpenQueue,
}

/// A budget of bytes in memory.
#[derive(Debug)]
pub(super) struct MemoryWindow(Arc<Semaphore>);

impl MemoryWindow {
    fn new(size: usize) -> Self {
        Self(Arc::new(Semaphore::new(size)))
    }

    pub(super) async fn take(&self, size: u32) -> OwnedSemaphorePermit {
        self.0.clone().acquire_many_owned(size).await.expect("the window is never closed")
    }
}

impl TransferContext {
    pub(super) fn new(cluster: Arc<Cluster>, blocks: Arc<Blocks>) -> Self {
        Self {
            cluster,
            blocks,
            upload_throttle: Arc::new(Throttle::new()),
            download_throttle: Throttle::new(),
            is_in_use: AtomicBool::new(false),
            upload_window: MemoryWindow::new(UPLOAD_WINDOW_SIZE),
            download_window: MemoryWindow::new(DOWNLOAD_WINDOW_SIZE),
            local_window: MemoryWindow::new(UPLOAD_WINDOW_SIZE),
            small_scans: Arc::new(Semaphore::new(SOURCE_FILE_COUNT_MAX)),
            large_scans: Arc::new(Semaphore::new(SCAN_LARGE_COUNT_MAX)),
            namespaces: Mutex::default(),
        }
    }

    /// A permit to chunk a file for upload. Small files do not wait for large ones.
    pub(super) async fn scan_permit(&self, size: u64) -> OwnedSemaphorePermit {
        let scans = if size <= UPLOAD_READ_SIZE as u64 { &self.small_scans } else { &self.large_scans };
        scans.clone().acquire_owned().await.expect("the semaphore is never closed")
    }

    pub(super) fn state_of(&self, namespace: &Arc<Namespace>) -> Arc<NamespaceState> {
        let mut all = self.namespaces.lock().expect("lock poisoned");
        if all.len() > TRANSFER_NAMESPACE_COUNT_MAX {
            all.retain(|_, state| Arc::strong_count(state) > 1);
        }
        let start = || {
            let (cluster, blocks) = (self.cluster.clone(), self.blocks.clone());
            let uploader = Uploader::new(cluster, namespace.clone(), blocks, Arc::default());
            Arc::new(NamespaceState { uploader, opens: OpenQueue::start() })
        };
        all.entry(namespace.id()).or_insert_with(start).clone()
    }

    pub(super) async fn open(
        &self,
        namespace: &Arc<Namespace>,
        inode: InodeId,
        version: VersionId,
    ) -> Result<Opened> {
        self.state_of(namespace).opens.open(namespace, inode, version).await
    }
}
