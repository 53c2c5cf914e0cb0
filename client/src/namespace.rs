//! Operations on one namespace: batched changes, listings, versions and the journal.

mod journal;
mod replica;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use proto::Call;
use proto::files::{FileRef, ListFileVersions, OpenFile, StatFile};
use proto::locks::{ListLocks, LockList, LockToken};
use proto::namespace::{
    DirRef, Done, Entry, FetchNamespace, Found, Freshness, InspectVersion, ListDir, ListRemoved, ListTrash,
    ListVersions, Listing, Mode, NamespaceStats, Op, OpenVersion, Opened, OrderBy, PageToken, Stat,
    TrashPage, Versions, View, WriteNamespace,
};
use proto::retention::{ListPins, VersionPin};
use proto::seen::{Seen, WriteSeen};
use proto::usage::{ListManifests, ManifestPage, ManifestPlace, Top};
use tokio::sync::OnceCell;
use types::limits::{
    BATCH_OP_COUNT_MAX, HISTORY_PAGE_COUNT_MAX, LEADER_ATTEMPT_TIMEOUT, LIST_PAGE_COUNT_MAX, MIB,
    TRASH_PAGE_COUNT_MAX,
};
use types::{Error, ErrorKind, NamespaceId, NamespaceName, Path, RequestId, Result, Scope, Seq, VersionId};

use crate::batch::{BatchLimits, Batcher};
use crate::cluster::Cluster;
use crate::mirror::Mirror;

/// Maximum size of a batch of changes, in bytes. Keeps a batch of inline files well below the command size limit.
const BATCH_SIZE_MAX: usize = MIB;

/// A handle to a namespace. The first read is linearizable; later reads see at least everything written or
/// read through this handle.
pub struct Namespace {
    cluster: Arc<Cluster>,
    id: NamespaceId,
    seen: Arc<AtomicU64>,
    writes: Batcher<Op, Done>,
    /// Set when a response may be stale; `None` if stale reads are not allowed.
    stale: Option<Arc<AtomicBool>>,
    /// Every read is linearizable.
    is_always_newest: bool,
    /// Fetched on the first chunk upload.
    scope: OnceCell<Scope>,
    /// Presented with every write.
    tokens: Arc<[LockToken]>,
    /// Likewise, for a replica.
    access: Arc<Mutex<Option<Seen>>>,
}

impl std::fmt::Debug for Namespace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Namespace").field("id", &self.id).finish()
    }
}

impl Namespace {
    /// Finds a namespace by name; `NotFound` when there is none.
    pub async fn open(cluster: Arc<Cluster>, name: &NamespaceName) -> Result<Self> {
        let id = cluster.find_namespace(name).await?;
        Ok(Self::of(cluster, id))
    }

    /// Creates a handle without checking that the namespace exists.
    pub fn of(cluster: Arc<Cluster>, id: NamespaceId) -> Self {
        Self::with_tokens(cluster, id, Arc::default())
    }

    /// A handle whose writes pass the caller's locks that have these tokens.
    pub fn with_tokens(cluster: Arc<Cluster>, id: NamespaceId, tokens: Arc<[LockToken]>) -> Self {
        let seen = Arc::new(AtomicU64::new(0));
        let limits =
            BatchLimits { count_max: BATCH_OP_COUNT_MAX, size_max: BATCH_SIZE_MAX, in_flight_max: 4 };
        let (writer, writer_seen, writer_tokens) = (cluster.clone(), seen.clone(), tokens.clone());
        let access = Arc::new(Mutex::new(None::<Seen>));
        let writer_access = access.clone();
        let writes = Batcher::start(limits, move |ops| {
            let access = *writer_access.lock().expect("lock poisoned");
            let (cluster, seen, tokens) = (writer.clone(), writer_seen.clone(), writer_tokens.clone());
            async move {
                let request = RequestId(cluster.env.random.bytes());
                write_namespace(&cluster, id, (request, Mode::PerItem, access), ops, &tokens, &seen).await
            }
        });
        Self {
            cluster,
            id,
            seen,
            writes,
            stale: None,
            is_always_newest: false,
            scope: OnceCell::new(),
            tokens,
            access,
        }
    }

    /// Lets reads fall back to a possibly lagging replica when no leader responds, and sets `was_stale` when
    /// they do. For display only: never act on such a response.
    pub fn accept_stale(self, was_stale: Arc<AtomicBool>) -> Self {
        Self { stale: Some(was_stale), ..self }
    }

    /// Makes every read linearizable, for a front end whose user may have written through another node.
    pub fn always_newest(self) -> Self {
        Self { is_always_newest: true, ..self }
    }

    /// A handle to another namespace with the same read freshness.
    pub(crate) fn for_namespace(&self, id: NamespaceId) -> Self {
        let handle = Self::with_tokens(self.cluster.clone(), id, self.tokens.clone());
        Self { stale: self.stale.clone(), is_always_newest: self.is_always_newest, ..handle }
    }

    pub(crate) fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    /// This machine's clock and random source.
    pub(crate) fn env(&self) -> &env::Env {
        &self.cluster.env
    }

    /// The namespace's id.
    pub fn id(&self) -> NamespaceId {
        self.id
    }

    /// The scope of its chunks, which never changes.
    pub async fn scope(&self) -> Result<Scope> {
        let ask = async || Ok(self.fetch_namespace().await?.scope);
        self.scope.get_or_try_init(ask).await.copied()
    }

    /// Applies one change; concurrent ones share requests. `size` is its approximate size in bytes.
    pub async fn apply(&self, op: Op, size: usize) -> Result<Done> {
        self.writes.call(op, size).await
    }

    /// Applies several changes in order, independently or atomically. `Invalid` if they exceed one batch.
    pub async fn apply_all(&self, mode: Mode, ops: Vec<Op>) -> Result<Vec<Result<Done>>> {
        self.apply_all_as(None, mode, ops).await
    }

    /// Applies changes under a given request id. A retry returns the original response without reapplying
    /// them.
    pub async fn apply_all_as(
        &self,
        request: Option<RequestId>,
        mode: Mode,
        ops: Vec<Op>,
    ) -> Result<Vec<Result<Done>>> {
        let request = request.unwrap_or_else(|| RequestId(self.cluster.env.random.bytes()));
        let access = *self.access.lock().expect("lock poisoned");
        write_namespace(&self.cluster, self.id, (request, mode, access), ops, &self.tokens, &self.seen).await
    }

    /// Like [`Namespace::apply_all`], but fails with `AccessEnded` unless the caller has had access ever since `seen`.
    pub async fn apply_all_seen(&self, seen: Seen, mode: Mode, ops: Vec<Op>) -> Result<Vec<Result<Done>>> {
        let terms = (RequestId(self.cluster.env.random.bytes()), mode, Some(seen));
        write_namespace(&self.cluster, self.id, terms, ops, &self.tokens, &self.seen).await
    }

    /// Applies changes atomically; the error is that of the change that was refused.
    pub async fn apply_together(&self, ops: Vec<Op>) -> Result<Vec<Done>> {
        all_or_cause(self.apply_all(Mode::Atomic, ops).await?)
    }

    /// The locks that cover an entry and, if wanted, those on a folder's own entries.
    pub async fn list_locks(&self, path: &Path, with_entries: bool) -> Result<LockList> {
        // Locks are not journaled, so no position says that a replica has the newest.
        let view = View { namespace: self.id, freshness: Freshness::Linearizable };
        self.cluster.ask(self.id.slot(), &ListLocks { view, path: path.clone(), with_entries }).await
    }

    /// The entry at a path; `None` when there is none.
    pub async fn stat(&self, path: &Path) -> Result<Option<Entry>> {
        Ok(self.describe(path).await?.map(|found| found.entry))
    }

    /// Looks up an upload target. Returns `None` if it does not exist or the caller is upload-only, in which
    /// case the upload may only create a new file.
    pub async fn look_for(&self, path: &Path) -> Result<Option<Entry>> {
        match self.stat(path).await {
            Err(e) if e.kind() == ErrorKind::Denied => Ok(None),
            answer => answer,
        }
    }

    /// The entry at a path, with totals for a directory; `None` if it does not exist.
    pub async fn describe(&self, path: &Path) -> Result<Option<Found>> {
        match self.read(|view| Stat { view, path: path.clone() }).await {
            Ok(found) => {
                self.see(found.seq);
                Ok(Some(found))
            }
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// Describes an entry identified by id or by path.
    pub async fn find(&self, file: &FileRef) -> Result<Option<Found>> {
        match self.read(|view| StatFile { view, file: file.clone() }).await {
            Ok(found) => {
                self.see(found.seq);
                Ok(Some(found))
            }
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            Err(e) => Err(e),
        }
    }

    /// One page of a directory, sorted by name, at the server's page size.
    pub async fn list_dir(&self, path: &Path, after: Option<PageToken>) -> Result<Listing> {
        self.list(DirRef::Path(path.clone()), (OrderBy::Name, false), after, LIST_PAGE_COUNT_MAX as u32).await
    }

    /// One page of up to `limit` entries in the given order, optionally reversed.
    pub async fn list(
        &self,
        dir: DirRef,
        (order, descending): (OrderBy, bool),
        after: Option<PageToken>,
        limit: u32,
    ) -> Result<Listing> {
        let question = |view| {
            let (dir, after) = (dir.clone(), after.clone());
            ListDir { view, dir, order, descending, after, limit }
        };
        let listing = self.read(question).await?;
        self.see(listing.seq);
        Ok(listing)
    }

    /// A whole directory, page by page.
    pub async fn list_whole_dir(&self, path: &Path) -> Result<Vec<Entry>> {
        let mut entries: Vec<Entry> = Vec::new();
        let mut after = None;
        loop {
            let page = self.list_dir(path, after).await?;
            after = append_page(&mut entries, page).map_err(|e| e.context(path))?;
            if after.is_none() {
                return Ok(entries);
            }
        }
    }

    /// A page of trash entries from below a path, most recent first.
    pub async fn list_trash(&self, under: &Path, before: Option<Seq>) -> Result<TrashPage> {
        let limit = TRASH_PAGE_COUNT_MAX as u32;
        let page = self.read(|view| ListTrash { view, under: under.clone(), before, limit }).await?;
        self.see(page.seq);
        Ok(page)
    }

    /// One page of a trashed directory, by name. `path` is relative to the entry removed at `removed`.
    pub async fn list_removed(&self, removed: Seq, path: &Path, after: Option<PageToken>) -> Result<Listing> {
        let after = after.map(|token| token.name);
        let question = |view| {
            let (path, after) = (path.clone(), after.clone());
            ListRemoved { view, removed, path, after, limit: LIST_PAGE_COUNT_MAX as u32 }
        };
        let listing = self.read(question).await?;
        self.see(listing.seq);
        Ok(listing)
    }

    /// Opens a file version, by default the newest. Returns its manifest and tickets to read its chunks.
    pub async fn open_version(&self, path: &Path, version: Option<VersionId>) -> Result<Opened> {
        let question = |view| OpenVersion { view, path: path.clone(), version };
        let opened = self.read(question).await?;
        self.see(opened.seq);
        Ok(opened)
    }

    /// Opens a version of a file identified by id or by path.
    pub async fn open_file(&self, file: &FileRef, version: Option<VersionId>) -> Result<Opened> {
        let opened = self.read(|view| OpenFile { view, file: file.clone(), version }).await?;
        self.see(opened.seq);
        Ok(opened)
    }

    /// Returns a version's manifest, with tickets for manifest nodes only. Administrators only.
    pub async fn inspect_version(&self, path: &Path, version: VersionId) -> Result<Opened> {
        self.read(|view| InspectVersion { view, path: path.clone(), version: Some(version) }).await
    }

    /// A page of a file's versions, newest first, starting with those older than `before`.
    pub async fn list_versions(&self, path: &Path, before: Option<VersionId>) -> Result<Versions> {
        let limit = HISTORY_PAGE_COUNT_MAX as u32;
        let page = self.read(|view| ListVersions { view, path: path.clone(), before, limit }).await?;
        self.see(page.seq);
        Ok(page)
    }

    /// Lists the versions of a file identified by id or by path.
    pub async fn list_file_versions(&self, file: &FileRef, before: Option<VersionId>) -> Result<Versions> {
        let limit = HISTORY_PAGE_COUNT_MAX as u32;
        let page = self.read(|view| ListFileVersions { view, file: file.clone(), before, limit }).await?;
        self.see(page.seq);
        Ok(page)
    }

    /// A page of the manifests of all file versions. Requires read access.
    pub(crate) async fn list_manifests(
        &self,
        top: &Top,
        from: Option<&ManifestPlace>,
    ) -> Result<ManifestPage> {
        self.read(|view| ListManifests { view, top: top.clone(), from: from.cloned() }).await
    }

    /// The pinned versions of a file, newest first.
    pub async fn list_pins(&self, path: &Path) -> Result<Vec<VersionPin>> {
        Ok(self.read(|view| ListPins { view, path: path.clone() }).await?.pins)
    }

    /// Fetches the namespace's latest position and digest.
    pub async fn fetch_namespace(&self) -> Result<NamespaceStats> {
        let view = View { namespace: self.id, freshness: Freshness::Linearizable };
        let stats = self.cluster.ask(self.id.slot(), &FetchNamespace { view }).await?;
        self.see(stats.seq);
        Ok(stats)
    }

    /// The most recent trash entries up to a journal position.
    pub(crate) async fn list_trash_at(&self, seq: Seq) -> Result<TrashPage> {
        let before = Some(seq.next());
        self.read(|view| ListTrash { view, under: Path::root(), before, limit: 1 }).await
    }

    /// Begins a mirror of the namespace as it is now.
    pub async fn begin_mirror(&self) -> Result<Mirror> {
        let NamespaceStats { root, seq, .. } = self.fetch_namespace().await?;
        let history = self.cluster.fetch_history(self.id.slot()).await?;
        Ok(Mirror::new(root, seq).within(history))
    }

    /// Advances a mirror by listing an unknown directory or applying the next records, waiting up to `wait`
    /// for them. Returns `StaleEpoch` if the journal has been trimmed past its cursor, or the cluster was
    /// restored from a backup; start a new mirror then.
    pub async fn advance(&self, mirror: &mut Mirror, wait: Duration) -> Result<()> {
        let Some(dir) = mirror.unlisted() else {
            let page = self.pull_journal(mirror.cursor(), wait).await;
            if let Some(history) = mirror.history()
                && page.as_ref().map_or_else(|e| !e.is_transient(), |_| true)
                && self.cluster.fetch_history(self.id.slot()).await? != history
            {
                self.seen.store(0, Ordering::Relaxed);
                return Err(Error::stale_epoch(
                    "the cluster was restored from a backup: list the tree again",
                ));
            }
            let page = page?;
            if page.floor > mirror.cursor() {
                return Err(Error::stale_epoch(
                    "the journal does not reach back that far: list the tree again",
                ));
            }
            return page.records.iter().try_for_each(|record| mirror.apply(record));
        };
        let mut after = None;
        loop {
            let limit = LIST_PAGE_COUNT_MAX as u32;
            match self.list(DirRef::Inode(dir), (OrderBy::Name, false), after, limit).await {
                Ok(page) => {
                    mirror.page(dir, page.seq, page.entries);
                    after = page.next;
                }
                Err(e) if e.kind() == ErrorKind::NotFound => {
                    mirror.miss(dir);
                    return Ok(());
                }
                Err(e) => return Err(e),
            }
            if after.is_none() {
                mirror.end(dir);
                return Ok(());
            }
        }
    }

    /// Reads with session consistency: linearizable at first, then at least as fresh as anything the session
    /// has seen. If that is impossible, fails with the cause, by default sooner than a write would.
    pub(crate) async fn read<Q: Call>(&self, question: impl Fn(View) -> Q) -> Result<Q::Answer> {
        let view = |freshness| View { namespace: self.id, freshness };
        let seen = match self.seen.load(Ordering::Relaxed) {
            seq if seq == 0 || self.is_always_newest => Freshness::Linearizable,
            seq => Freshness::AtLeast(Seq(seq)),
        };
        let leader_deadline = self.cluster.read_deadline(self.stale.is_some());
        let (slot, deadline) = (self.id.slot(), self.cluster.deadline());
        let ask = |freshness, deadline| {
            let question = question(view(freshness));
            async move { self.cluster.ask_until(slot, &question, LEADER_ATTEMPT_TIMEOUT, deadline).await }
        };
        match (ask(seen, leader_deadline).await, &self.stale) {
            (Err(e), Some(was_stale)) if e.is_transient() => {
                let answer = ask(Freshness::Stale, deadline).await.map_err(|_| e)?;
                was_stale.store(true, Ordering::Relaxed);
                Ok(answer)
            }
            (answer, _) => answer,
        }
    }

    /// Makes later reads reflect a change that went through another handle, if the leader can be asked.
    pub(crate) async fn catch_up(&self) {
        let _ = self.fetch_namespace().await;
    }

    /// Makes later reads reflect at least this position.
    pub fn see(&self, seq: Seq) {
        self.seen.fetch_max(seq.0, Ordering::Relaxed);
    }
}

async fn write_namespace(
    cluster: &Cluster,
    namespace: NamespaceId,
    (request, mode, access): (RequestId, Mode, Option<Seen>),
    mut ops: Vec<Op>,
    tokens: &[LockToken],
    seen: &AtomicU64,
) -> Result<Vec<Result<Done>>> {
    if ops.len() > BATCH_OP_COUNT_MAX {
        return Err(Error::invalid(format!(
            "{} changes in one batch, at most {BATCH_OP_COUNT_MAX} are allowed",
            ops.len()
        )));
    }
    if !tokens.is_empty() {
        ops.insert(0, Op::PresentTokens(tokens.to_vec()));
    }
    let count = ops.len();
    let write = WriteNamespace { namespace, request, mode, ops };
    let mut written = match access {
        Some(seen) => cluster.ask(namespace.slot(), &WriteSeen { seen, write }).await?,
        None => cluster.ask(namespace.slot(), &write).await?,
    };
    seen.fetch_max(written.seq.0, Ordering::Relaxed);
    if written.results.len() != count {
        return Err(Error::internal(format!("{} answers to {count} changes", written.results.len())));
    }
    written.results.drain(..usize::from(!tokens.is_empty()));
    Ok(written.results)
}

/// The results of an atomic batch, or the refusal that stopped it.
pub(crate) fn all_or_cause(results: Vec<Result<Done>>) -> Result<Vec<Done>> {
    // The other changes of a refused batch are reported as conflicts.
    let is_cause = |e: &Error| e.kind() != ErrorKind::Conflict || e.code().is_some();
    let cause = results.iter().position(|done| done.as_ref().is_err_and(is_cause));
    if let Some(Err(e)) = cause.or(results.len().checked_sub(1)).map(|at| &results[at]) {
        return Err(e.clone());
    }
    results.into_iter().collect()
}

/// Appends a page and returns the continuation token. Returns `Corrupt` if the page does not advance, which
/// would make pagination loop forever.
fn append_page(entries: &mut Vec<Entry>, page: Listing) -> Result<Option<PageToken>> {
    let names = entries.last().into_iter().chain(&page.entries).map(|entry| &entry.name);
    if !names.is_sorted_by(|a, b| a < b) {
        return Err(Error::corrupt("the server lists names out of order"));
    }
    if page.next.is_some() && page.entries.is_empty() {
        return Err(Error::corrupt("the server returned an empty page but reported more entries"));
    }
    entries.extend(page.entries);
    Ok(page.next)
}

#[cfg(test)]
mod tests {
    use proto::namespace::Kind;
    use types::{InodeId, Name};

    use super::*;

    fn entries(names: &[&str]) -> Vec<Entry> {
        names.iter().map(|name| Entry::new(name, InodeId(1), Kind::Dir)).collect()
    }

    /// Checks the entries and continuation after a page, or that the page is rejected.
    #[track_caller]
    fn check(before: &[&str], page: &[&str], more: bool, want: Option<&[&str]>) {
        let mut all = entries(before);
        let next = more.then(|| PageToken { value: 0, name: Name::parse("x").unwrap() });
        let listing = Listing { seq: Seq(1), entries: entries(page), count: 9, next: next.clone() };
        let done = append_page(&mut all, listing);
        match want {
            Some(want) => assert_eq!((done, all), (Ok(next), entries(want))),
            None => assert_eq!(done.map_err(|e| e.kind()), Err(ErrorKind::Corrupt)),
        }
    }

    #[test]
    fn pages_continue_where_the_last_one_ended() {
        check(&[], &[], false, Some(&[]));
        check(&["a"], &[], false, Some(&["a"]));
        check(&["a"], &["b", "c"], true, Some(&["a", "b", "c"]));
        check(&["B"], &["a", "é"], false, Some(&["B", "a", "é"]));
        check(&[], &[], true, None);
        check(&["a"], &[], true, None);
        check(&["a"], &["a"], true, None);
        check(&["b"], &["a"], false, None);
        check(&[], &["b", "a"], false, None);
        check(&[], &["a", "a"], false, None);
    }
}
