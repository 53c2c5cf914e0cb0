//! The part of a node that owns buckets: opens and closes them as leases change.

mod answers;
mod upkeep;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use client::{Blocks, Cluster, Namespace};
use env::task::{JoinSet, blocking};
use extract::Extractor;
use follow::{Follower, JobLane, Ownership, Workers, bucket_of};
use futures::future::join_all;
use futures::{FutureExt, StreamExt};
use tokio::sync::Semaphore;
use tracing::{info, warn};
use types::{Error, ErrorKind, NamespaceId, NodeId, Result, Seq, TenantId};

use crate::bucket::{BucketId, IndexBucket, Shards};
use crate::cache::DerivedCache;
use crate::checkpoint::Checkpoints;
use crate::derive::Deriver;
use crate::directory::Storage;
use crate::follower::{BucketFollower, FollowerContext};
use crate::jobs::Jobs;
use crate::limits::{COMMIT_COUNT_MAX, FAILURE_PAUSE, QUERY_COUNT_PER_JOB, TAIL_COUNT_MAX};
use crate::vault::Vault;
use crate::video::Videos;

/// File that holds the [`types::Epoch::history`] of the index; absent until the first restore.
const HISTORY_FILE: &str = "history";

/// The settings of a node that takes part in indexing.
#[derive(Clone)]
pub struct IndexerConfig {
    /// Holds the index and the cache. It can be deleted while the node is stopped.
    pub path: PathBuf,
    /// Runs the decoders.
    pub extractor: Arc<dyn Extractor>,
    /// Number of files read concurrently. One extra job serves thumbnails that a user is waiting for, and one OCR.
    pub job_count: usize,
    /// The languages that OCR expects, such as `eng+deu`; empty for no OCR.
    pub ocr_languages: String,
    /// Capacity in bytes of the cache for thumbnails and extracted text.
    pub cache_size: u64,
    /// Buckets smaller than this get no checkpoint.
    pub checkpoint_size_min: u64,
    /// Derived data is collected at least as often as content.
    pub gc_period: env::time::Duration,
}

#[derive(Default)]
struct Owned {
    buckets: BTreeMap<BucketId, Arc<IndexBucket>>,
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
    /// A lock per bucket, held by its follower, so that the next follower waits until the files are released.
    files: Mutex<BTreeMap<BucketId, Arc<tokio::sync::Mutex<()>>>>,
    followers: Mutex<JoinSet<()>>,
    /// A permit per query in progress.
    queries: Arc<Semaphore>,
    videos: Videos,
}

impl Indexer {
    pub fn new(node: NodeId, cluster: Arc<Cluster>, config: IndexerConfig) -> Self {
        let env = &cluster.env;
        let storage = Arc::new(Storage::new(env.disk.clone(), Vault::new(&env.random), config.path.clone()));
        let cache = DerivedCache::new(
            storage.clone(),
            env.clock.clone(),
            config.path.join("cache"),
            config.cache_size,
            config.ocr_languages.clone(),
        );
        let (blocks, extractor) = (Arc::new(Blocks::new(cluster.clone())), config.extractor.clone());
        let checkpoints = Checkpoints { cluster: cluster.clone(), blocks: blocks.clone() };
        let jobs = Arc::new(Jobs::new(Deriver {
            cluster: cluster.clone(),
            blocks,
            cache: Arc::new(cache),
            extractor,
            conversions: Default::default(),
        }));
        let videos = Videos::new(jobs.clone(), config.job_count);
        let commits = Arc::new(Semaphore::new(COMMIT_COUNT_MAX));
        let context =
            FollowerContext { cluster, storage, jobs, checkpoints, commits, path: config.path.join("index") };
        let (owned, has_unplaced, files, followers) = Default::default();
        let queries = Arc::new(Semaphore::new(config.job_count * QUERY_COUNT_PER_JOB));
        Self { node, config, context, owned, has_unplaced, files, followers, queries, videos }
    }

    /// Does this node's share of the indexing work. Never returns.
    pub async fn run(self: Arc<Self>, workers: Arc<Workers>, follower: Follower) {
        while self.refresh_keys().await.is_err() {
            env::time::sleep(FAILURE_PAUSE / 4).await;
        }
        let mut tasks = JoinSet::new();
        let general = std::iter::repeat_n(JobLane::Backfill, self.config.job_count);
        let ocr = (!self.config.ocr_languages.is_empty()).then_some(JobLane::Idle);
        for lowest in general.chain([JobLane::Viewed]).chain(ocr) {
            tasks.spawn(self.context.jobs.clone().work(lowest));
        }
        tokio::join!(
            workers.hold_lease(),
            self.follow(&workers, &follower),
            self.assign_unplaced(),
            self.refresh_keys_periodically(),
            self.checkpoint_periodically(),
            self.sweep()
        );
    }

    /// Stops writing to the index.
    pub fn stop(&self) {
        self.followers.lock().expect("lock poisoned").abort_all();
    }

    async fn follow(&self, workers: &Workers, follower: &Follower) {
        let (mut changes, mut maps) = (workers.watch(), self.context.cluster.watch_map());
        loop {
            let history = maps.borrow().epoch.history();
            if let Err(e) = self.enter_history(history).await {
                warn!("indexing is paused, since the index from before the restore cannot be deleted: {e}");
                env::time::sleep(FAILURE_PAUSE).await;
                continue;
            }
            let ownership: Ownership = changes.borrow_and_update().clone();
            let owns = |bucket| ownership.owner(bucket) == Some(self.node);
            self.close(|id| !owns(id.number));
            self.owned().unplaced.retain(|id, _| owns(bucket_of(*id)));
            let wanted = |slot| owns(bucket_of(NamespaceId::new(slot, 0)));
            let on_head = |namespace, head| {
                if owns(bucket_of(namespace)) {
                    self.observe(namespace, head);
                }
            };
            tokio::select! {
                biased;
                _ = changes.changed() => {}
                () = maps.wait_for(|map| map.epoch.history() != history).map(drop) => {}
                () = follower.follow_heads(&wanted, &on_head) => {}
            }
        }
    }

    /// Discards an index that was built before the latest restore from backup, whose journal cursors mean nothing now.
    /// Checkpoints were restored with the journals, so they remain valid.
    async fn enter_history(&self, history: u64) -> Result<()> {
        let (disk, marker) = (self.context.storage.disk.clone(), self.config.path.join(HISTORY_FILE));
        let stored = blocking(move || Ok(disk.read(&marker).ok())).await?;
        if stored.map_or(history == 0, |stored| stored == history.to_le_bytes()) {
            return Ok(());
        }
        self.close(|_| true);
        self.owned().unplaced.clear();
        let files = Vec::from_iter(self.files.lock().expect("lock poisoned").values().cloned());
        let _released = join_all(files.iter().map(|files| files.lock())).await;
        let (disk, top, index) =
            (self.context.storage.disk.clone(), self.config.path.clone(), self.context.path.clone());
        blocking(move || {
            if disk.exists(&index) {
                info!("the cluster was restored from a backup: rebuilding the search index");
                disk.remove_dir_all(&index)?;
            }
            disk.create_dir_durably(&top)?;
            disk.sync_dir(&top)?;
            Ok(disk.write_atomic(&top.join(HISTORY_FILE), &history.to_le_bytes())?)
        })
        .await
    }

    fn observe(&self, namespace: NamespaceId, head: Seq) {
        let mut owned = self.owned();
        let mut buckets = owned.buckets.values().filter(|bucket| bucket.id.number == bucket_of(namespace));
        match buckets.find(|bucket| bucket.state().positions.contains_key(&namespace)) {
            Some(bucket) => {
                bucket.observe(namespace, head);
                owned.unplaced.remove(&namespace);
            }
            // Nothing has ever been stored in it.
            None if head == Seq(0) => {}
            None => {
                owned.unplaced.insert(namespace, head);
                self.has_unplaced.notify_one();
            }
        }
    }

    /// Finds the tenant, and so the bucket, of each namespace that no open index has.
    async fn assign_unplaced(&self) {
        loop {
            self.has_unplaced.notified().await;
            let ids = Vec::from_iter(self.owned().unplaced.keys().copied());
            let fetch = |id| async move { (id, self.tenant_of(id).await) };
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

    /// `NotFound` for a namespace that is not to be indexed.
    async fn tenant_of(&self, id: NamespaceId) -> Result<TenantId> {
        // An index that has opened meanwhile may know it.
        if let Some(bucket) = self.buckets().iter().find(|bucket| bucket.state().positions.contains_key(&id))
        {
            return Ok(bucket.id.tenant);
        }
        if self.context.checkpoints.is_own_namespace(id).await? {
            return Err(Error::not_found("the checkpoint namespace is not indexed"));
        }
        Ok(Namespace::of(self.context.cluster.clone(), id).fetch_namespace().await?.scope.tenant())
    }

    fn assign(&self, namespace: NamespaceId, tenant: TenantId) {
        let (mut owned, id) = (self.owned(), BucketId::of(tenant, namespace));
        let Some(head) = owned.unplaced.remove(&namespace) else { return };
        if self.context.storage.vault.is_destroyed(tenant) {
            return;
        }
        let start = || {
            let bucket = Arc::new(IndexBucket::new(id));
            let files = self.files.lock().expect("lock poisoned").entry(id).or_default().clone();
            let follower = BucketFollower::new(self.context.clone(), bucket.clone());
            let mut followers = self.followers.lock().expect("lock poisoned");
            while followers.try_join_next().is_some() {}
            followers.spawn(async move {
                let _files = files.lock().await;
                follower.run().await;
            });
            bucket
        };
        owned.buckets.entry(id).or_insert_with(start).observe(namespace, head);
    }

    fn close(&self, is_lost: impl Fn(BucketId) -> bool) {
        self.owned().buckets.retain(|id, bucket| {
            if is_lost(*id) {
                bucket.update(|state| state.is_closed = true);
            }
            !is_lost(*id)
        });
    }

    fn buckets(&self) -> Vec<Arc<IndexBucket>> {
        self.owned().buckets.values().cloned().collect()
    }

    fn open_buckets(&self) -> Vec<(Arc<IndexBucket>, Shards)> {
        let with_shards = |bucket: Arc<IndexBucket>| {
            let shards = bucket.state().shards.clone();
            Some((bucket, shards?))
        };
        self.buckets().into_iter().filter_map(with_shards).collect()
    }

    fn owned(&self) -> MutexGuard<'_, Owned> {
        self.owned.lock().expect("lock poisoned")
    }
}
