//! The part of a node that owns buckets: opens and closes them as leases change, and answers for them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use client::{Blocks, Cluster, Namespace};
use env::task::{JoinSet, blocking};
use extract::Extractor;
use follow::{JobLane, Ownership, Workers, bucket_of};
use futures::StreamExt;
use proto::indexing::{IndexMatches, QueryIndex, ReadPlaceholders, RenderThumbnail, SearchScope};
use proto::keys::FetchKeys;
use proto::map::ROOT;
use proto::search::{FailedJob, IndexProgress, NodeJobs, Placeholder};
use tracing::{debug, warn};
use types::{Error, ErrorKind, NamespaceId, NodeId, Result, Seq, TenantId};

use crate::bucket::{Bucket, BucketId, SHARD_NAMES, Shards};
use crate::cache::{Derived, DerivedCache};
use crate::checkpoint::Checkpoints;
use crate::contents::{CONTENTS, ContentRecord, failed_term};
use crate::derive::Deriver;
use crate::directory::Storage;
use crate::follower::{BucketFollower, FollowerContext};
use crate::jobs::Jobs;
use crate::limits::{
    CHECKPOINT_PERIOD, FAILED_LISTED_COUNT, FAILURE_PAUSE, KEY_REFRESH_PERIOD, LAG_REPORTED, SWEEP_PERIOD,
    TAIL_COUNT_MAX,
};
use crate::names::Position;
use crate::query::{BucketView, search};
use crate::shard::{for_each_value, with_term};
use crate::source::{ContentId, SourceFile};
use crate::vault::Vault;

/// What a node needs to take a share of the indexing.
#[derive(Clone)]
pub struct IndexerConfig {
    /// Holds the index and the cache. It can be deleted while the node is stopped.
    pub path: PathBuf,
    /// Runs the decoders.
    pub extractor: Arc<dyn Extractor>,
    /// Files that are read at a time, besides one for thumbnails that somebody waits for.
    pub job_count: usize,
    /// Bytes of thumbnails and extracted text to keep.
    pub cache_size: u64,
    /// A smaller bucket gets no checkpoint.
    pub checkpoint_size_min: u64,
}

#[derive(Default)]
struct Owned {
    buckets: BTreeMap<BucketId, Arc<Bucket>>,
    /// Heads of namespaces whose tenant is not known yet.
    unplaced: BTreeMap<NamespaceId, Seq>,
}

/// A node's buckets and jobs.
pub struct Indexer {
    node: NodeId,
    config: IndexerConfig,
    context: FollowerContext,
    owned: Mutex<Owned>,
    has_unplaced: tokio::sync::Notify,
    /// A lock per bucket that its follower holds, so that the next one waits for the files.
    files: Mutex<BTreeMap<BucketId, Arc<tokio::sync::Mutex<()>>>>,
    followers: Mutex<JoinSet<()>>,
}

impl Indexer {
    pub fn new(node: NodeId, cluster: Arc<Cluster>, config: IndexerConfig) -> Self {
        let env = &cluster.env;
        let storage = Arc::new(Storage::new(env.disk.clone(), Vault::new(&env.random)));
        let cache = DerivedCache::new(
            storage.clone(),
            env.clock.clone(),
            config.path.join("cache"),
            config.cache_size,
        );
        let (blocks, extractor) = (Arc::new(Blocks::new(cluster.clone())), config.extractor.clone());
        let checkpoints = Checkpoints { cluster: cluster.clone(), blocks: blocks.clone() };
        let jobs = Arc::new(Jobs::new(Deriver {
            cluster: cluster.clone(),
            blocks,
            cache: Arc::new(cache),
            extractor,
        }));
        let context =
            FollowerContext { cluster, storage, jobs, checkpoints, path: config.path.join("index") };
        let (owned, has_unplaced, files, followers) = Default::default();
        Self { node, config, context, owned, has_unplaced, files, followers }
    }

    /// Does this node's share of the work for as long as it runs.
    pub async fn run(self: Arc<Self>, workers: Arc<Workers>) {
        while self.refresh_keys().await.is_err() {
            env::time::sleep(FAILURE_PAUSE / 4).await;
        }
        let mut tasks = JoinSet::new();
        for lowest in std::iter::repeat_n(JobLane::Backfill, self.config.job_count).chain([JobLane::Viewed]) {
            tasks.spawn(self.context.jobs.clone().work(lowest));
        }
        tokio::join!(
            workers.hold_lease(),
            self.follow(&workers),
            self.place(),
            self.keep_keys(),
            self.keep_checkpoints(),
            self.sweep()
        );
    }

    /// Stops writing to the index.
    pub fn stop(&self) {
        self.followers.lock().expect("no panic while it is held").abort_all();
    }

    async fn follow(&self, workers: &Workers) {
        let mut changes = workers.watch();
        loop {
            let ownership: Ownership = changes.borrow_and_update().clone();
            let owns = |bucket| ownership.owner(bucket) == Some(self.node);
            self.close(|id| !owns(id.number));
            self.owned().unplaced.retain(|id, _| owns(bucket_of(*id)));
            let on_head = |namespace, head| {
                if owns(bucket_of(namespace)) {
                    self.hear(namespace, head);
                }
            };
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = follow::follow_heads(&self.context.cluster, &on_head) => {}
            }
        }
    }

    fn hear(&self, namespace: NamespaceId, head: Seq) {
        let mut owned = self.owned();
        let mut buckets = owned.buckets.values().filter(|bucket| bucket.id.number == bucket_of(namespace));
        match buckets.find(|bucket| bucket.state().positions.contains_key(&namespace)) {
            Some(bucket) => bucket.hear(namespace, head),
            None => {
                owned.unplaced.insert(namespace, head);
                self.has_unplaced.notify_one();
            }
        }
    }

    /// Finds the tenant, and so the bucket, of each namespace that no open index has.
    async fn place(&self) {
        loop {
            self.has_unplaced.notified().await;
            let ids = Vec::from_iter(self.owned().unplaced.keys().copied());
            let fetch = |id| async move {
                // An index that has opened meanwhile may know it.
                let known =
                    self.buckets().into_iter().find(|bucket| bucket.state().positions.contains_key(&id));
                let tenant = match known {
                    Some(bucket) => Ok(bucket.id.tenant),
                    None => Namespace::of(self.context.cluster.clone(), id)
                        .fetch_namespace()
                        .await
                        .map(|stats| stats.scope.tenant()),
                };
                (id, tenant)
            };
            let mut tenants = futures::stream::iter(ids).map(fetch).buffered(TAIL_COUNT_MAX);
            let mut has_failed = false;
            while let Some((id, tenant)) = tenants.next().await {
                match tenant {
                    Ok(tenant) => self.assign(id, tenant),
                    Err(e) if e.kind() == ErrorKind::NotFound => drop(self.owned().unplaced.remove(&id)),
                    Err(_) => has_failed = true,
                }
            }
            if has_failed {
                env::time::sleep(FAILURE_PAUSE).await;
                self.has_unplaced.notify_one();
            }
        }
    }

    fn assign(&self, namespace: NamespaceId, tenant: TenantId) {
        let (mut owned, id) = (self.owned(), BucketId::of(tenant, namespace));
        let Some(head) = owned.unplaced.remove(&namespace) else { return };
        if self.context.storage.vault.is_destroyed(tenant) {
            return;
        }
        let start = || {
            let bucket = Arc::new(Bucket::new(id));
            let files = self.files.lock().expect("no panic while it is held").entry(id).or_default().clone();
            let follower = BucketFollower::new(self.context.clone(), bucket.clone());
            let mut followers = self.followers.lock().expect("no panic while it is held");
            while followers.try_join_next().is_some() {}
            followers.spawn(async move {
                let _files = files.lock().await;
                follower.run().await;
            });
            bucket
        };
        owned.buckets.entry(id).or_insert_with(start).hear(namespace, head);
    }

    fn close(&self, is_lost: impl Fn(BucketId) -> bool) {
        self.owned().buckets.retain(|id, bucket| {
            if is_lost(*id) {
                bucket.tell(|state| state.is_closed = true);
            }
            !is_lost(*id)
        });
    }

    async fn refresh_keys(&self) -> Result<()> {
        let keys = self.context.cluster.ask(ROOT, &FetchKeys { stale_ok: false }).await;
        self.context
            .storage
            .vault
            .set_keys(keys.inspect_err(|e| debug!("cannot fetch the keys of the index: {e}"))?);
        self.close(|id| self.context.storage.vault.is_destroyed(id.tenant));
        Ok(())
    }

    async fn keep_keys(&self) {
        loop {
            env::time::sleep(KEY_REFRESH_PERIOD).await;
            let _ = self.refresh_keys().await; // The old keys serve until the next attempt.
        }
    }

    async fn keep_checkpoints(&self) {
        let mut saved = BTreeMap::new();
        loop {
            env::time::sleep(CHECKPOINT_PERIOD).await;
            for (bucket, Shards { names, contents }) in self.open_buckets() {
                let directories = [names.directory.clone(), contents.directory.clone()];
                let size =
                    blocking(move || Ok(directories.iter().map(|directory| directory.size()).sum::<u64>()))
                        .await;
                if size.unwrap_or(0) < self.config.checkpoint_size_min {
                    continue;
                }
                for (name, shard) in SHARD_NAMES.into_iter().zip([names, contents]) {
                    let version = (Arc::as_ptr(&shard).addr(), shard.commit_count());
                    if saved.get(&(bucket.id, name)) != Some(&version) && !bucket.state().is_closed {
                        match Box::pin(self.context.checkpoints.save(bucket.id, name, shard)).await {
                            Ok(()) => drop(saved.insert((bucket.id, name), version)),
                            Err(e) => {
                                warn!("cannot save a checkpoint of the index {}/{name}: {e}", bucket.id)
                            }
                        }
                    }
                }
            }
        }
    }

    /// Deletes what belongs to deleted files, deleted namespaces and other nodes.
    async fn sweep(&self) {
        let cache = self.context.jobs.deriver.cache.clone();
        let measure = move || {
            cache.sweep(None);
            Ok(())
        };
        let _ = blocking(measure).await; // The next sweep measures again.
        loop {
            env::time::sleep(SWEEP_PERIOD).await;
            if let Err(e) = self.sweep_once().await {
                debug!("cannot sweep the index: {e}");
            }
        }
    }

    async fn sweep_once(&self) -> Result<()> {
        let of = |bucket: &Arc<Bucket>| {
            Vec::from_iter(bucket.state().positions.keys().map(|id| (*id, bucket.clone())))
        };
        let unseen = Mutex::new(BTreeMap::from_iter(self.buckets().iter().flat_map(of)));
        let on_head = |id, _| drop(unseen.lock().expect("no panic while it is held").remove(&id));
        follow::list_heads(&self.context.cluster, &on_head).await?;
        // The follower finds out whether it is really gone.
        for (id, bucket) in unseen.into_inner().expect("no panic while it is held") {
            bucket.tell(|state| {
                state.behind.entry(id).or_insert((Seq(0), env::time::now()));
            });
        }

        let (open, owned) = (self.open_buckets(), self.buckets());
        let is_settled = open.len() == owned.len() && self.owned().unplaced.is_empty();
        let names: BTreeSet<String> = owned.iter().map(|bucket| bucket.id.to_string()).collect();
        let FollowerContext { storage, jobs, path, .. } = self.context.clone();
        let sweep = move || {
            for name in
                storage.disk.read_dir(&path)?.iter().filter(|name| !names.contains(&*name.to_string_lossy()))
            {
                storage.disk.remove_dir_all(&path.join(name))?;
            }
            let mut needed = BTreeSet::new();
            for (_, shards) in &open {
                for_each_value(&shards.contents.searcher(), CONTENTS.cached, |_, id| {
                    needed.insert(id);
                    Ok(())
                })?;
            }
            jobs.deriver.cache.sweep(Some(&needed));
            Ok(())
        };
        if is_settled { blocking(sweep).await } else { Ok(()) }
    }

    pub async fn query_index(&self, QueryIndex { query, scopes }: QueryIndex) -> Result<IndexMatches> {
        let mut by_bucket: BTreeMap<BucketId, Vec<SearchScope>> = BTreeMap::new();
        scopes.into_iter().for_each(|scope| {
            by_bucket.entry(BucketId::of(scope.tenant, scope.namespace)).or_default().push(scope)
        });
        let (mut progress, mut parts, mut buckets) = (IndexProgress::default(), Vec::new(), Vec::new());
        for (id, scopes) in by_bucket {
            let bucket = self.owned().buckets.get(&id).cloned();
            let Some(bucket) = bucket else {
                progress.is_partial |= scopes.iter().any(|scope| scope.head > Seq(0));
                continue;
            };
            let state = bucket.state();
            for scope in &scopes {
                progress.is_partial |= match state.positions.get(&scope.namespace) {
                    Some(Position::At(_, cursor)) => {
                        scope.head.0 > cursor.0 + if state.problem.is_empty() { LAG_REPORTED } else { 0 }
                    }
                    Some(Position::Objects) => false,
                    Some(Position::Listing(_)) | None => scope.head > Seq(0),
                };
                let unread = state.unread.get(&scope.namespace).filter(|_| scope.may_read);
                progress.waiting += unread.map_or(0, BTreeSet::len) as u64;
            }
            progress.is_partial |= state.needs_comparing && scopes.iter().any(|scope| scope.head > Seq(0));
            parts.extend(state.shards.clone().map(|shards| (id.tenant, shards, scopes)));
            drop(state);
            buckets.push(bucket);
        }
        let cache = self.context.jobs.deriver.cache.clone();
        let run = move || {
            let view = |(tenant, shards, scopes): &(_, Shards, Vec<_>)| {
                BucketView::new(*tenant, (shards.names.searcher(), shards.contents.searcher()), scopes)
            };
            let views = parts.iter().map(view).collect::<Result<Vec<_>>>()?;
            if progress.percent().is_some() {
                progress.done = views.iter().map(BucketView::read_count).sum::<Result<u64>>()?;
            }
            Ok(IndexMatches { matches: search(&views, &query, &cache)?, progress })
        };
        blocking(run)
            .await
            .inspect_err(|_| buckets.iter().for_each(|bucket| bucket.tell(|state| state.is_suspect = true)))
    }

    pub async fn render_thumbnail(&self, request: RenderThumbnail) -> Result<(String, bytes::Bytes)> {
        let RenderThumbnail { namespace, tenant, entry, size } = request;
        match self.context.jobs.render(SourceFile::new(tenant, namespace, entry), size).await? {
            Derived::Picture(picture) => Ok((picture.media_type, picture.bytes.into())),
            Derived::Failed(reason) => Err(Error::not_found(format!("the file has no thumbnail: {reason}"))),
            Derived::Text(_) => Err(Error::internal("the cache has text in place of a thumbnail")),
        }
    }

    pub async fn read_placeholders(&self, request: ReadPlaceholders) -> Result<Vec<Option<Placeholder>>> {
        let ReadPlaceholders { namespace, tenant, files } = request;
        let bucket = self.owned().buckets.get(&BucketId::of(tenant, namespace)).cloned();
        let Some(shards) = bucket.and_then(|bucket| bucket.state().shards.clone()) else {
            return Ok(vec![None; files.len()]);
        };
        blocking(move || {
            let searcher = shards.contents.searcher();
            let find = |(name, root): &(String, _)| {
                let record =
                    ContentRecord::find(&searcher, ContentId::new(tenant, name, root).within(namespace))?;
                Ok(record
                    .filter(|record| record.namespace == namespace)
                    .and_then(|record| record.placeholder))
            };
            files.iter().map(find).collect()
        })
        .await
    }

    /// The figures that need no disk access.
    pub fn figures(&self, ownership: &Ownership) -> NodeJobs {
        let mut report = NodeJobs { buckets: ownership.count(self.node) as u32, ..NodeJobs::default() };
        report.namespaces_behind = self.owned().unplaced.len() as u64;
        let mut uncommitted = 0;
        for bucket in self.buckets() {
            let state = bucket.state();
            let docs = state.shards.as_ref().map_or(0, |shards| shards.names.searcher().num_docs());
            report.names += docs.saturating_sub(state.positions.len() as u64);
            report.namespaces_behind += state.behind.len().max(state.needs_comparing.into()) as u64;
            let age =
                |(_, since): &(Seq, _)| env::time::now().saturating_duration_since(*since).as_millis() as u64;
            report.oldest_ms = state.behind.values().map(age).fold(report.oldest_ms, u64::max);
            uncommitted +=
                state.unread.values().map(BTreeSet::len).sum::<usize>() as u64 + u64::from(state.needs_retry);
            report.problem = std::mem::take(&mut report.problem).max(state.problem.clone());
        }
        self.context.jobs.report(&mut report);
        // A job is in progress until its result can be found.
        report.running = report.running.max(uncommitted.saturating_sub(report.waiting.iter().sum()) as u32);
        report.cache_bytes = self.context.jobs.deriver.cache.size();
        report
    }

    pub async fn report_jobs(&self, ownership: &Ownership, retry: bool) -> Result<NodeJobs> {
        let open = self.open_buckets();
        open.iter().filter(|_| retry).for_each(|(bucket, _)| bucket.tell(|state| state.needs_retry = true));
        let mut report = self.figures(ownership);
        blocking(move || {
            for (_, Shards { names, contents }) in open {
                report.index_bytes += names.directory.size() + contents.directory.size();
                let searcher = contents.searcher();
                let failed = with_term(&searcher, &failed_term(), usize::MAX)?;
                report.failed_count += failed.len() as u64;
                for address in failed.into_iter().take(FAILED_LISTED_COUNT - report.failed.len()) {
                    let ContentRecord { namespace, failure, .. } = ContentRecord::load(&searcher, address)?;
                    report.failed.extend(failure.map(|(name, reason)| FailedJob { namespace, name, reason }));
                }
            }
            Ok(report)
        })
        .await
    }

    fn buckets(&self) -> Vec<Arc<Bucket>> {
        self.owned().buckets.values().cloned().collect()
    }

    fn open_buckets(&self) -> Vec<(Arc<Bucket>, Shards)> {
        let with_shards = |bucket: Arc<Bucket>| {
            let shards = bucket.state().shards.clone();
            Some((bucket, shards?))
        };
        self.buckets().into_iter().filter_map(with_shards).collect()
    }

    fn owned(&self) -> MutexGuard<'_, Owned> {
        self.owned.lock().expect("no panic while it is held")
    }
}
