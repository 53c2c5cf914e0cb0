//! The connection to the cluster, which is made on first use so that a mount can start offline.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use client::{Blocks, Cluster, Download, FileTransfers, Namespace, Pieces};
use futures::TryStreamExt;
use futures::future::BoxFuture;
use proto::files::FileRef;
use proto::namespace::Opened;
use tokio::sync::OnceCell;
use types::limits::CHUNK_SIZE_MAX;
use types::{Error, Login, NamespaceId, Result};

use crate::inode::StoredVersion;
use crate::limits::{DOWNLOAD_COUNT_MAX, PAGE_CHUNK_COUNT, PAGE_SIZE};

/// A signed-in connection.
#[derive(Debug)]
pub struct MountConnection {
    /// For names and versions.
    pub cluster: Arc<Cluster>,
    /// For chunks.
    pub blocks: Arc<Blocks>,
    /// The namespace that the mounted path starts in.
    pub namespace: NamespaceId,
    /// The user whose quota `df` shows, if a user is signed in.
    pub login: Option<Login>,
    /// This computer's name in conflict records.
    pub device: String,
}

/// Connects to the cluster. Called until it succeeds.
pub type MountConnector = Box<dyn Fn() -> BoxFuture<'static, Result<MountConnection>> + Send + Sync>;

/// The most recently used values, each computed once however many callers ask.
#[derive(Debug)]
pub(crate) struct Recent<K, V> {
    count_max: usize,
    cells: Mutex<VecDeque<(K, Arc<OnceCell<V>>)>>,
}

impl<K: PartialEq, V: Clone> Recent<K, V> {
    pub fn new(count_max: usize) -> Self {
        Self { count_max, cells: Mutex::default() }
    }

    pub fn contains(&self, key: &K) -> bool {
        self.cells.lock().expect("lock poisoned").iter().any(|(other, _)| other == key)
    }

    /// Failures are not remembered.
    pub async fn get(&self, key: K, compute: impl Future<Output = Result<V>>) -> Result<V> {
        let cell = {
            let mut cells = self.cells.lock().expect("lock poisoned");
            let found = cells.iter().position(|(other, _)| *other == key).and_then(|at| cells.remove(at));
            let cell = found.map(|(_, cell)| cell).unwrap_or_default();
            cells.push_front((key, cell.clone()));
            cells.truncate(self.count_max);
            cell
        };
        cell.get_or_try_init(|| compute).await.cloned()
    }
}

type Link = (MountConnection, FileTransfers);

pub(crate) struct MountOrigin {
    connect: MountConnector,
    /// Replaced by a new sign-in.
    connection: Mutex<Arc<OnceCell<Arc<Link>>>>,
    namespaces: Mutex<BTreeMap<NamespaceId, Arc<Namespace>>>,
    /// By version and page.
    downloads: Recent<(StoredVersion, u64), Arc<Download>>,
}

impl fmt::Debug for MountOrigin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MountOrigin").finish_non_exhaustive()
    }
}

impl MountOrigin {
    pub fn new(connect: MountConnector) -> Self {
        let (connection, namespaces) = Default::default();
        Self { connect, connection, namespaces, downloads: Recent::new(DOWNLOAD_COUNT_MAX) }
    }

    pub async fn connection(&self) -> Result<Arc<Link>> {
        let cell = self.connection.lock().expect("lock poisoned").clone();
        cell.get_or_try_init(|| self.link()).await.cloned()
    }

    /// Connects with the credentials as they are now, and uses that connection if it can read the mounted namespace.
    pub async fn reconnect(&self, top: NamespaceId) -> Result<()> {
        let link = self.link().await?;
        if link.0.namespace != top {
            return Err(Error::denied("somebody else has signed in"));
        }
        Namespace::of(link.0.cluster.clone(), top).fetch_namespace().await?;
        *self.connection.lock().expect("lock poisoned") = Arc::new(OnceCell::new_with(Some(link)));
        self.downloads.cells.lock().expect("lock poisoned").clear();
        self.reset_all();
        Ok(())
    }

    async fn link(&self) -> Result<Arc<Link>> {
        let connection = (self.connect)().await?;
        let transfers = FileTransfers::new(connection.cluster.clone(), connection.blocks.clone());
        Ok(Arc::new((connection, transfers)))
    }

    pub async fn namespace(&self, id: NamespaceId) -> Result<Arc<Namespace>> {
        let cluster = &self.connection().await?.0.cluster;
        let mut known = self.namespaces.lock().expect("lock poisoned");
        Ok(known.entry(id).or_insert_with(|| Arc::new(Namespace::of(cluster.clone(), id))).clone())
    }

    /// Forgets a namespace's read position, since a restored cluster is behind it.
    pub fn reset(&self, id: NamespaceId) {
        self.namespaces.lock().expect("lock poisoned").remove(&id);
    }

    /// Likewise for all namespaces.
    pub fn reset_all(&self) {
        self.namespaces.lock().expect("lock poisoned").clear();
    }

    /// Consecutive chunks from the one that contains `offset`, at least one.
    pub async fn list_pieces(&self, version: StoredVersion, offset: u64) -> Result<Pieces> {
        let opened = self.open(version).await?;
        self.connection().await?.0.blocks.list_pieces(&opened, offset, PAGE_CHUNK_COUNT).await
    }

    /// Reads one chunk.
    pub async fn read(&self, version: StoredVersion, chunk: Range<u64>) -> Result<Bytes> {
        let page = chunk.start / PAGE_SIZE;
        let open = Box::pin(async {
            let range = page * PAGE_SIZE..(page + 1) * PAGE_SIZE + CHUNK_SIZE_MAX as u64;
            let blocks = self.connection().await?.0.blocks.clone();
            Ok(Arc::new(Download::open(blocks, self.open(version).await?, range).await?))
        });
        let download = self.downloads.get((version, page), open).await?;
        let mut parts: Vec<Bytes> = Box::pin(download.read(chunk).try_collect()).await?;
        Ok(if parts.len() == 1 { parts.remove(0) } else { parts.concat().into() })
    }

    async fn open(&self, version: StoredVersion) -> Result<Opened> {
        let namespace = self.namespace(version.namespace).await?;
        namespace.open_file(&FileRef::Inode(version.inode), Some(version.version)).await
    }
}
