//! The blockserver: local disks, and the coordination of chunks over the disks of a placement group.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::sync::{Arc, Mutex};

use access::{Action, authorize};
use async_trait::async_trait;
use bytes::Bytes;
use chunk::erasure;
use env::Env;
use futures::{FutureExt, TryFutureExt};
use net::{Caller, Pacer, Reply, Request, Routes, Service};
use proto::block::{DeleteShard, DistrustShard, GetShard, ListShards, PutShard, ShardList, ShardRead};
use proto::cluster::DiskReport;
use proto::disks::{ControlScrub, FetchHealing, Healing, ScrubStatus, Scrubbed};
use proto::index::SentMark;
use proto::map::ClusterMap;
use proto::replication::{Copies, PutLocal};
use proto::seal::ClusterSecret;
use segments::{DiskStore, Purpose};
use tokio::sync::{Notify, watch};
use types::{DiskId, Error, NodeId, Result};

use crate::disks::Disks;
use crate::download_crowd::DownloadCrowd;
use crate::download_schedule::DownloadSchedule;
use crate::hedge_timer::HedgeTimer;
use crate::keys::KeyCache;
use crate::links::ClusterLinks;
use crate::scrub::Scrubber;
use crate::shared_reads::{RecentChunks, SharedReads};
use crate::single_flight::{Outcome, SingleFlight};
use crate::stripes::StripeCache;
use crate::throttle::RepairThrottle;

/// Maximum number of entries in one [`ShardList`].
const LIST_COUNT: usize = 1024;

/// A blockserver's startup configuration.
#[derive(Debug)]
pub struct Config {
    /// The node whose disks these are.
    pub node: NodeId,
    /// The secret that the cluster's nodes share.
    pub secret: ClusterSecret,
    /// The node's disks.
    pub disks: Arc<Disks>,
    /// Bytes per second that it grants to background downloads; `None` is unlimited.
    pub download_rate: Option<NonZeroU64>,
}

/// A running blockserver.
pub struct Blockserver {
    /// A self-reference, for work that outlives a request.
    pub(crate) this: std::sync::Weak<Blockserver>,
    pub(crate) env: Env,
    routes: Routes<Blockserver>,
    pub(crate) node: NodeId,
    pub(crate) secret: ClusterSecret,
    pub(crate) disks: Arc<Disks>,
    pub(crate) map: watch::Receiver<Arc<ClusterMap>>,
    pub(crate) links: Arc<dyn ClusterLinks>,
    pub(crate) keys: Arc<KeyCache>,
    pub(crate) stripes: StripeCache,
    /// The newest map, reduced to this node's region.
    regional: Mutex<Option<Arc<ClusterMap>>>,
    /// Each with the mark of its first sender.
    pub(crate) writes: SingleFlight<Option<SentMark>>,
    pub(crate) write_times: Mutex<crate::write_times::WriteTimes>,
    pub(crate) upload_rooms: crate::upload_rooms::UploadRooms,
    pub(crate) imports: SingleFlight<Outcome<Bytes>>,
    pub(crate) reads_in_flight: SharedReads,
    pub(crate) recent: RecentChunks,
    pub(crate) locations: crate::locations::Locations,
    pub(crate) downloads: Mutex<DownloadSchedule>,
    pub(crate) download_crowd: Mutex<DownloadCrowd>,
    pub(crate) download_pacer: Pacer,
    pub(crate) suspect_regions: crate::detours::SuspectRegions,
    pub(crate) detours: Mutex<crate::detours::Detours>,
    pub(crate) throttle: Arc<RepairThrottle>,
    scrubber: Arc<Scrubber>,
    pub(crate) progress: crate::progress::Progress,
    /// Wakes the task that restores displaced shards.
    pub(crate) restoring_wanted: Arc<Notify>,
    /// Shard read latencies.
    pub(crate) reads: Mutex<HedgeTimer>,
    /// The slot audited last.
    pub(crate) audited: Mutex<Option<crate::task::Task>>,
}

/// Scrubs a server's disks until the server is dropped.
pub fn run_scrub(server: &Arc<Blockserver>) {
    crate::scrub::spawn(&server.scrubber);
}

impl std::fmt::Debug for Blockserver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Blockserver")
            .field("node", &self.node)
            .field("disks", &self.disks.open().keys())
            .finish()
    }
}

impl Blockserver {
    /// Self-tests the erasure codec on this machine, then starts serving. `run_repair` and `run_scrub`
    /// maintain its disks.
    pub fn start(
        env: Env,
        config: Config,
        map: watch::Receiver<Arc<ClusterMap>>,
        links: Arc<dyn ClusterLinks>,
    ) -> Result<Arc<Self>> {
        let kernel = erasure::self_test()?;
        let keys = KeyCache::start(links.clone());
        let throttle = Arc::new(RepairThrottle::default());
        let scrubber = Arc::new(Scrubber::new(config.node, config.disks.clone(), throttle.clone()));
        let server = Arc::new_cyclic(|this| Self {
            this: this.clone(),
            env,
            routes: routes(),
            node: config.node,
            secret: config.secret,
            disks: config.disks,
            map,
            links,
            keys,
            stripes: StripeCache::new(kernel),
            regional: Mutex::default(),
            writes: SingleFlight::default(),
            write_times: Mutex::default(),
            upload_rooms: Default::default(),
            imports: SingleFlight::default(),
            reads_in_flight: SharedReads::default(),
            recent: RecentChunks::default(),
            locations: Default::default(),
            downloads: Mutex::new(DownloadSchedule::new(config.download_rate, env::time::now())),
            download_crowd: Mutex::default(),
            download_pacer: Pacer::default(),
            suspect_regions: Default::default(),
            detours: Mutex::default(),
            throttle,
            scrubber,
            progress: Default::default(),
            restoring_wanted: Arc::default(),
            reads: Mutex::default(),
            audited: Mutex::default(),
        });
        Ok(server)
    }

    /// State of the local disks.
    pub fn disk_reports(&self) -> BTreeMap<DiskId, DiskReport> {
        self.disks.reports()
    }

    /// Flushes the indexes of all disks at once. Dropping the server would flush one after another.
    pub async fn flush_indexes(&self) {
        let flushes = self.disks.open().into_iter().map(|(id, disk)| async move {
            if let Err(error) = disk.flush_index().await {
                // Closing the disk tries again, and its segments hold whatever the index lacks.
                tracing::debug!(disk = %id, %error, "the index is not flushed yet");
            }
        });
        futures::future::join_all(flushes).await;
    }

    /// Number of slots that this node holds and has not backfilled yet.
    pub fn syncing_slots(&self) -> u32 {
        self.progress.slot_count()
    }

    /// A reference for work that outlives a request.
    pub(crate) fn handle(&self) -> Result<Arc<Self>> {
        self.this.upgrade().ok_or_else(|| Error::unavailable("the blockserver is stopping"))
    }

    /// The map of this node's region.
    pub(crate) fn current_map(&self) -> Arc<ClusterMap> {
        let map = self.cluster_map();
        if !map.has_regions() {
            return map;
        }
        let mut regional = self.regional.lock().expect("lock poisoned");
        regional.take_if(|regional| regional.epoch < map.epoch);
        regional.get_or_insert_with(|| Arc::new(map.within(map.region_of(self.node)))).clone()
    }

    /// The map of all regions.
    pub(crate) fn cluster_map(&self) -> Arc<ClusterMap> {
        self.map.borrow().clone()
    }

    /// Calls a disk's node, without retries. `StaleEpoch` if the map lacks that disk.
    pub(crate) async fn call_disk(
        &self,
        map: &ClusterMap,
        disk: DiskId,
        request: Request,
        timeout: env::time::Duration,
    ) -> Result<Reply> {
        let (node, _) =
            map.node_of(disk).ok_or_else(|| Error::stale_epoch(format!("disk {disk} is not in the map")))?;
        self.links.call_node(node, request, timeout).await.map_err(|e| e.context(format!("node {node}")))
    }

    fn disk(&self, id: DiskId) -> Result<Arc<DiskStore>> {
        self.disks.get(&id).ok_or_else(|| {
            Error::stale_epoch(format!("disk {id} is not on node {}: refresh the map", self.node))
        })
    }

    async fn put_shard(&self, caller: &Caller, request: PutShard, body: Bytes) -> Result<()> {
        authorize(&caller.identity, Action::ActAsNode)?;
        self.disk(request.disk)?
            .put_shard(request.key, request.meta, body, Some(request.crc), Purpose::Store)
            .await
    }

    async fn get_shard(&self, caller: &Caller, request: GetShard) -> Result<(ShardRead, Bytes)> {
        authorize(&caller.identity, Action::ActAsNode)?;
        let disk = self.disk(request.disk)?;
        let GetShard { chunk, slot, generation, .. } = request;
        let found = disk.get_shard(chunk, slot, generation, request.bytes()).await?;
        let crc = crc32fast::hash(&found.bytes);
        Ok((ShardRead { key: found.key, meta: found.meta, crc }, found.bytes))
    }

    async fn list_shards(&self, caller: &Caller, request: ListShards) -> Result<ShardList> {
        authorize(&caller.identity, Action::ActAsNode)?;
        let (first, last) = request.pg.range(self.current_map().pg_count);
        let mut shards =
            self.disk(request.disk)?.list_shards(first, last, request.after, LIST_COUNT + 1).await?;
        let more = shards.len() > LIST_COUNT;
        shards.truncate(LIST_COUNT);
        Ok(ShardList { shards, more })
    }

    async fn delete_shard(&self, caller: &Caller, request: DeleteShard) -> Result<()> {
        authorize(&caller.identity, Action::ActAsNode)?;
        self.disk(request.disk)?.delete(request.key).await
    }

    async fn handle_scrub(&self, caller: &Caller, request: ControlScrub) -> Result<Scrubbed> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        self.scrubber.control_scrub(request)
    }

    /// Scrub progress per disk.
    pub fn scrubs(&self) -> BTreeMap<DiskId, ScrubStatus> {
        self.scrubber.status()
    }

    /// Repair progress per disk.
    pub fn healing(&self) -> Healing {
        let open = self.disks.open();
        for (id, disk) in &open {
            self.progress.set_damaged(*id, disk.cached_stats().lost);
        }
        let mut disks = self.progress.report(env::time::now());
        disks.retain(|id, _| open.contains_key(id));
        Healing { disks }
    }

    async fn fetch_healing(&self, caller: &Caller) -> Result<Healing> {
        authorize(&caller.identity, Action::ViewCluster)?;
        Ok(self.healing())
    }

    async fn distrust_shard(&self, caller: &Caller, request: DistrustShard) -> Result<()> {
        authorize(&caller.identity, Action::ActAsNode)?;
        self.disk(request.disk)?.distrust(request.key).await
    }
}

/// All methods that a blockserver serves.
fn routes() -> Routes<Blockserver> {
    Routes::new()
        .on_with_body(|s: &Blockserver, caller, request, body| {
            s.put_chunk(caller, request, body, Copies::Two).map_ok(without_body).boxed()
        })
        .on_with_body(|s: &Blockserver, caller, PutLocal(request), body| {
            s.put_chunk(caller, request, body, Copies::One).map_ok(without_body).boxed()
        })
        .on_with_body(|s: &Blockserver, caller, request, body| {
            s.put_hashed(caller, request, body).map_ok(without_body).boxed()
        })
        .on_with_body(|s: &Blockserver, caller, request, _| s.get_local(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.import_chunk(caller, request).boxed())
        .on_with_body(|s: &Blockserver, caller, request, _| s.get_chunk(caller, request).boxed())
        .on_with_body(|s: &Blockserver, caller, request, _| s.get_cached(caller, request).boxed())
        .on_with_body(|s: &Blockserver, caller, request, _| s.sign_chunk(caller, request).boxed())
        .on_with_body(|s: &Blockserver, caller, request, body| {
            s.patch_chunk(caller, request, body).map_ok(without_body).boxed()
        })
        .on_with_body(|s: &Blockserver, caller, request, body| s.get_delta(caller, request, body).boxed())
        .on(|s: &Blockserver, caller, request| s.issue_tickets(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.schedule_download(caller, request).boxed())
        .on_with_body(|s: &Blockserver, caller, request, body| {
            s.put_shard(caller, request, body).map_ok(without_body).boxed()
        })
        .on_with_body(|s: &Blockserver, caller, request, _| s.get_shard(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.list_shards(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.delete_shard(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.distrust_shard(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.verify_chunk(caller, request).boxed())
        .on(|s: &Blockserver, caller, request| s.handle_scrub(caller, request).boxed())
        .on(|s: &Blockserver, caller, _: FetchHealing| s.fetch_healing(caller).boxed())
}

/// A response without a body.
fn without_body<T>(answer: T) -> (T, Bytes) {
    (answer, Bytes::new())
}

#[async_trait]
impl Service for Blockserver {
    async fn call(&self, caller: &Caller, request: Request, _deadline: env::time::Instant) -> Result<Reply> {
        self.routes.dispatch(self, caller, request).await
    }
}
