//! The cluster operations that sync needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use client::{
    Basis, Cluster, FileTransfers, LeavingShares, Namespace, Outline, Previous, SharingLoss, StoredFile,
};
use env::File;
use env::time::{Duration, Instant, now};
use futures::future::BoxFuture;
use proto::conflicts::OpenConflict;
use proto::files::FileRef;
use proto::namespace::{
    Attributes, DirRef, Done, JournalPage, Listing, Mode, Op, OrderBy, PageToken, Version,
};
use proto::notices::{NoticeCursor, NoticeUpdate};
use proto::seen::Seen;
use proto::streaming::JournalNews;
use types::limits::LIST_PAGE_COUNT_MAX;
use types::{DeviceId, Error, InodeId, Login, Millis, NamespaceId, Path, Result, Seq, VersionId};

use crate::limits::{IN_USE_TIME, JOURNAL_WAIT_MIN};

/// The entries of a namespace that have links, and whether the user may see all of those.
pub type LinkedItems = (BTreeSet<InodeId>, bool);

/// A directory in the cluster, after following mounts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteRoot {
    /// The namespace that holds it.
    pub namespace: NamespaceId,
    /// Its path there.
    pub path: Path,
    /// Distinguishes it from a later directory at the same path.
    pub inode: InodeId,
    /// The namespace's journal position at that time.
    pub seq: Seq,
}

/// A version of a file.
pub type VersionRef = (NamespaceId, InodeId, VersionId);

/// A real cluster, or the model that the tests use. The methods mirror those of `client`.
#[async_trait]
pub trait Remote: Send + Sync + Debug {
    /// Finds a directory, creating it with these attributes if they are given. `None` if it is missing.
    async fn open(
        &self,
        namespace: NamespaceId,
        path: &Path,
        create: Option<Attributes>,
    ) -> Result<Option<RemoteRoot>>;
    /// One page of a directory.
    async fn list_dir(
        &self,
        namespace: NamespaceId,
        dir: InodeId,
        after: Option<PageToken>,
    ) -> Result<Listing>;
    /// The changes after a position; waits up to `wait` for the first.
    async fn pull_journal(&self, namespace: NamespaceId, after: Seq, wait: Duration) -> Result<JournalPage>;
    /// Applies changes. After an outer error it is unknown whether they were applied.
    async fn write(&self, namespace: NamespaceId, mode: Mode, ops: Vec<Op>) -> Result<Vec<Result<Done>>>;
    /// A file's latest versions, newest first.
    async fn list_versions(&self, namespace: NamespaceId, inode: InodeId) -> Result<Vec<Version>>;
    /// See [`FileTransfers::store_counting`].
    async fn store(
        &self,
        namespace: NamespaceId,
        file: Arc<dyn File>,
        size: u64,
        previous: Option<Previous>,
        done: &AtomicU64,
    ) -> Result<StoredFile>;
    /// See [`FileTransfers::fetch_counting`].
    async fn fetch(
        &self,
        version: VersionRef,
        basis: Option<Basis>,
        target: Arc<dyn File>,
        done: &AtomicU64,
    ) -> Result<Outline>;
    /// See [`FileTransfers::compare`].
    async fn compare(&self, version: VersionRef, file: Arc<dyn File>) -> Result<Option<Outline>>;
    /// See [`client::conflicts::conflicts_in`].
    async fn list_conflicts(&self, namespace: NamespaceId) -> Result<Vec<OpenConflict>>;

    /// The signed-in person. This default is for a certificate.
    fn login(&self) -> Option<Login> {
        None
    }

    /// See [`Namespace::watch_folder`]. This default announces no uploads and has no notices.
    async fn watch_folder(
        &self,
        namespace: NamespaceId,
        (after, wait, _known): (Seq, Duration, Vec<u64>),
        _top: Option<InodeId>,
        _seen: NoticeCursor,
    ) -> Result<(JournalNews, NoticeUpdate)> {
        let page = self.pull_journal(namespace, after, wait).await?;
        Ok((JournalNews { page, uploads: Vec::new() }, NoticeUpdate::default()))
    }

    /// See [`Namespace::confirm_access`]. This default is for a cluster with one user.
    async fn confirm_access(&self, _namespace: NamespaceId, _seen: Option<Seen>) -> Result<Seen> {
        Ok(Seen(Millis(0)))
    }

    /// See [`Namespace::apply_all_seen`]. This default is for a cluster with one user.
    async fn write_seen(
        &self,
        (namespace, _): (NamespaceId, Seen),
        mode: Mode,
        ops: Vec<Op>,
    ) -> Result<Vec<Result<Done>>> {
        self.write(namespace, mode, ops).await
    }

    /// See [`Namespace::has_moved_away`]. This default is for a cluster with one user.
    async fn has_moved_away(&self, _namespace: NamespaceId, _item: InodeId) -> Result<bool> {
        Ok(false)
    }

    /// See [`Cluster::fetch_history`]. This default is for a cluster that was never restored.
    async fn fetch_history(&self, _namespace: NamespaceId) -> Result<u64> {
        Ok(0)
    }

    /// See [`Cluster::dismiss_alarm`]. This default is for a cluster that raises none.
    async fn dismiss_alarm(&self, _namespace: NamespaceId, _device: DeviceId) -> Result<()> {
        Ok(())
    }

    /// See [`Namespace::check_leaving`]. This default is for a cluster with one user.
    async fn check_leaving(&self, _namespace: NamespaceId, _path: &Path) -> Result<Option<LeavingShares>> {
        Ok(None)
    }

    /// See [`Namespace::take_shares`]. This default is for a cluster with one user.
    async fn take_shares(
        &self,
        _namespace: NamespaceId,
        _: &LeavingShares,
        _copy: &Path,
    ) -> Result<SharingLoss> {
        Ok(SharingLoss::None)
    }

    /// See [`Namespace::list_linked`]. This default is for a cluster with one user.
    async fn list_linked(&self, _namespace: NamespaceId) -> Result<LinkedItems> {
        Ok((BTreeSet::new(), true))
    }

    /// See [`Cluster::is_private`]. This default is for a cluster with one user.
    async fn is_private(&self, _namespace: NamespaceId) -> Result<bool> {
        Ok(true)
    }

    /// See [`Cluster::is_closed_in`]. This default is for a cluster with one user.
    async fn is_closed_in(&self, _outer: NamespaceId, _folder: NamespaceId) -> Result<bool> {
        Ok(false)
    }

    /// See [`Namespace::are_vacated`]. This default is for a cluster with one user.
    async fn are_vacated(&self, _namespace: NamespaceId, paths: &[Path]) -> Result<Vec<bool>> {
        Ok(vec![false; paths.len()])
    }

    /// See [`Cluster::forward_items`]. This default records nothing.
    async fn forward(&self, _namespace: NamespaceId, _pairs: Vec<(InodeId, InodeId)>) -> Result<()> {
        Ok(())
    }

    /// See [`FileTransfers::store_new`].
    async fn store_new(
        &self,
        (namespace, _): (NamespaceId, Path),
        file: Arc<dyn File>,
        size: u64,
        done: &AtomicU64,
    ) -> Result<StoredFile> {
        self.store(namespace, file, size, None, done).await
    }
    /// See [`FileTransfers::prefetch`].
    async fn prefetch(
        &self,
        _upload: (NamespaceId, u64),
        _target: Arc<dyn File>,
        _stop: BoxFuture<'static, ()>,
    ) -> Result<()> {
        Ok(())
    }
}

/// A real cluster. One instance serves all folders in a process.
#[derive(Debug)]
pub struct ClusterRemote {
    cluster: Arc<Cluster>,
    transfers: Arc<FileTransfers>,
    /// One handle per namespace, so that every read reflects the records pulled before it.
    namespaces: Mutex<BTreeMap<NamespaceId, Arc<Namespace>>>,
    /// When a change was last sent, which shows that the device is in use.
    written: Mutex<Option<Instant>>,
    login: Option<Login>,
}

impl ClusterRemote {
    /// Uses an established connection.
    pub fn new(cluster: Arc<Cluster>, transfers: Arc<FileTransfers>) -> Self {
        Self { cluster, transfers, namespaces: Mutex::default(), written: Mutex::default(), login: None }
    }

    /// Names the person who has signed in, if one has.
    pub fn with_login(self, login: Option<Login>) -> Self {
        Self { login, ..self }
    }

    fn report_use(&self) {
        let written = *self.written.lock().expect("lock poisoned");
        self.transfers.set_in_use(written.is_some_and(|written| now() < written + IN_USE_TIME));
    }

    fn namespace(&self, id: NamespaceId) -> Arc<Namespace> {
        let mut namespaces = self.namespaces.lock().expect("lock poisoned");
        namespaces.entry(id).or_insert_with(|| Arc::new(Namespace::of(self.cluster.clone(), id))).clone()
    }
}

#[async_trait]
impl Remote for ClusterRemote {
    fn login(&self) -> Option<Login> {
        self.login.clone()
    }

    async fn open(
        &self,
        namespace: NamespaceId,
        path: &Path,
        create: Option<Attributes>,
    ) -> Result<Option<RemoteRoot>> {
        // A new handle, because a restored cluster is behind what the old one has seen.
        let (namespace, path) = Arc::new(Namespace::of(self.cluster.clone(), namespace)).follow(path).await?;
        let mut found = namespace.describe(&path).await?;
        if let (None, Some(attributes)) = (&found, create) {
            namespace.apply(Op::Mkdir { path: path.clone(), parents: true, attributes }, 0).await?;
            found = namespace.describe(&path).await?;
        }
        let Some(found) = found else { return Ok(None) };
        if !found.entry.is_dir() {
            return Err(Error::invalid(format!("{path} is not a directory in the cluster")));
        }
        let root = RemoteRoot { namespace: namespace.id(), path, inode: found.entry.inode, seq: found.seq };
        self.namespaces.lock().expect("lock poisoned").insert(root.namespace, namespace);
        Ok(Some(root))
    }

    async fn list_dir(
        &self,
        namespace: NamespaceId,
        dir: InodeId,
        after: Option<PageToken>,
    ) -> Result<Listing> {
        let limit = LIST_PAGE_COUNT_MAX as u32;
        self.namespace(namespace).list(DirRef::Inode(dir), (OrderBy::Name, false), after, limit).await
    }

    async fn pull_journal(&self, namespace: NamespaceId, after: Seq, wait: Duration) -> Result<JournalPage> {
        self.namespace(namespace).pull_journal(after, wait.max(JOURNAL_WAIT_MIN)).await
    }

    async fn confirm_access(&self, namespace: NamespaceId, seen: Option<Seen>) -> Result<Seen> {
        self.namespace(namespace).confirm_access(seen).await
    }

    async fn write_seen(
        &self,
        (namespace, seen): (NamespaceId, Seen),
        mode: Mode,
        ops: Vec<Op>,
    ) -> Result<Vec<Result<Done>>> {
        *self.written.lock().expect("lock poisoned") = Some(now());
        self.namespace(namespace).apply_all_seen(seen, mode, ops).await
    }

    async fn has_moved_away(&self, namespace: NamespaceId, item: InodeId) -> Result<bool> {
        self.namespace(namespace).has_moved_away(item).await
    }

    async fn fetch_history(&self, namespace: NamespaceId) -> Result<u64> {
        self.cluster.fetch_history(namespace.slot()).await
    }

    async fn is_private(&self, namespace: NamespaceId) -> Result<bool> {
        self.cluster.is_private(namespace).await
    }

    async fn is_closed_in(&self, outer: NamespaceId, folder: NamespaceId) -> Result<bool> {
        self.cluster.is_closed_in(outer, folder).await
    }

    async fn check_leaving(&self, namespace: NamespaceId, path: &Path) -> Result<Option<LeavingShares>> {
        self.namespace(namespace).check_leaving(path).await.map(Some)
    }

    async fn take_shares(
        &self,
        namespace: NamespaceId,
        shares: &LeavingShares,
        copy: &Path,
    ) -> Result<SharingLoss> {
        self.namespace(namespace).take_shares(shares, copy).await
    }

    async fn list_linked(&self, namespace: NamespaceId) -> Result<LinkedItems> {
        self.namespace(namespace).list_linked().await
    }

    async fn are_vacated(&self, namespace: NamespaceId, paths: &[Path]) -> Result<Vec<bool>> {
        self.namespace(namespace).are_vacated(paths).await
    }

    async fn forward(&self, namespace: NamespaceId, pairs: Vec<(InodeId, InodeId)>) -> Result<()> {
        self.cluster.forward_items(namespace, pairs).await
    }

    /// It fails soon after the cluster has, since an idle folder must not go on saying that it is synced.
    async fn watch_folder(
        &self,
        namespace: NamespaceId,
        (after, wait, known): (Seq, Duration, Vec<u64>),
        top: Option<InodeId>,
        seen: NoticeCursor,
    ) -> Result<(JournalNews, NoticeUpdate)> {
        self.namespace(namespace).watch_folder((after, wait.max(JOURNAL_WAIT_MIN), known), top, seen).await
    }

    async fn dismiss_alarm(&self, namespace: NamespaceId, device: DeviceId) -> Result<()> {
        self.cluster.dismiss_alarm(namespace, device).await
    }

    async fn store_new(
        &self,
        (namespace, path): (NamespaceId, Path),
        file: Arc<dyn File>,
        size: u64,
        done: &AtomicU64,
    ) -> Result<StoredFile> {
        self.transfers.store_new(&self.namespace(namespace), &path, file, size, done).await
    }

    async fn prefetch(
        &self,
        (namespace, upload): (NamespaceId, u64),
        target: Arc<dyn File>,
        stop: BoxFuture<'static, ()>,
    ) -> Result<()> {
        self.report_use();
        self.transfers.prefetch(namespace, upload, target, stop).await
    }

    async fn write(&self, namespace: NamespaceId, mode: Mode, ops: Vec<Op>) -> Result<Vec<Result<Done>>> {
        *self.written.lock().expect("lock poisoned") = Some(now());
        self.namespace(namespace).apply_all(mode, ops).await
    }

    async fn list_versions(&self, namespace: NamespaceId, inode: InodeId) -> Result<Vec<Version>> {
        Ok(self.namespace(namespace).list_file_versions(&FileRef::Inode(inode), None).await?.versions)
    }

    async fn store(
        &self,
        namespace: NamespaceId,
        file: Arc<dyn File>,
        size: u64,
        previous: Option<Previous>,
        done: &AtomicU64,
    ) -> Result<StoredFile> {
        self.transfers.store_counting(&self.namespace(namespace), file, size, previous, done).await
    }

    async fn fetch(
        &self,
        version: VersionRef,
        basis: Option<Basis>,
        target: Arc<dyn File>,
        done: &AtomicU64,
    ) -> Result<Outline> {
        let (namespace, inode, version) = version;
        self.report_use();
        self.transfers.fetch_counting(&self.namespace(namespace), (inode, version), basis, target, done).await
    }

    async fn compare(&self, version: VersionRef, file: Arc<dyn File>) -> Result<Option<Outline>> {
        let (namespace, inode, version) = version;
        self.transfers.compare(&self.namespace(namespace), inode, version, file).await
    }

    async fn list_conflicts(&self, namespace: NamespaceId) -> Result<Vec<OpenConflict>> {
        client::conflicts::conflicts_in(&self.namespace(namespace), None).await
    }
}
