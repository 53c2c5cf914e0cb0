//! Starts a node, and stops it in an orderly way.

use std::num::NonZeroU32;
use std::sync::Arc;

use blockserver::{BEING_COMPARED, Blockserver};
use client::health::disk_report;
use client::{Cluster, Endpoints};
use collab::Saver;
use env::Env;
use env::task::{JoinHandle, boxed};
use env::time::Duration;
use follow::{DeviceWaits, Follower};
use futures::future::OptionFuture;
use net::{Dial, HttpCounters, PageServer, RevocationCache, Transport};
use proto::map::{ClusterMap, Role};
use search::SearchService;
use tokio::sync::watch;
use tracing::{info, warn};
use types::limits::{NODE_HEARTBEAT_PERIOD, NODE_REQUEST_DEADLINE};
use types::{NodeId, Result};

use crate::certificate::Certificates;
use crate::config::NodeConfig;
use crate::disks::{DiskKeeper, KeeperContext};
use crate::health::Health;
use crate::heartbeat::{LastHeartbeat, Reporter};
use crate::home::{Home, Membership};
use crate::limits::DISK_OPEN_WAIT;
use crate::links::{BlockLinks, OnBehalf};
use crate::listeners::{Listeners, View};
use crate::meta::MetaKeeper;
use crate::platform::{Listener, Platform, Presence};
use crate::renewal::{self, Renewal, RevokedCertificates};
use crate::repair::{self, Moved};
use crate::revocations;
use crate::service::NodeService;
use crate::store::StoreRecord;
use crate::{joined, maps, rivals, setup, slowdowns, unlock};

/// A running node.
pub struct Node {
    id: NodeId,
    home: Arc<Home>,
    listener: Box<dyn Listener>,
    service: Arc<NodeService>,
    cluster: Arc<Cluster>,
    tasks: Tasks,
    /// When the root leader last acknowledged a heartbeat.
    last_heartbeat: LastHeartbeat,
    pages: Option<PageServer>,
    keeper: Option<Arc<MetaKeeper>>,
    /// The running HTTP front ends.
    listeners: Option<Listeners>,
    /// Response counters for the HTTP front ends.
    responses: ResponseCounters,
    certificates: Certificates,
}

/// Response counters for the HTTP front ends.
#[derive(Clone)]
struct ResponseCounters {
    s3: Arc<HttpCounters>,
    web: Arc<HttpCounters>,
}

/// Shared inputs for starting a node's services.
struct Start {
    env: Env,
    platform: Arc<dyn Platform>,
    config: NodeConfig,
    membership: Membership,
    presence: Arc<dyn Presence>,
    revoked_certificates: Arc<RevokedCertificates>,
    map: watch::Sender<Arc<ClusterMap>>,
    moved: Moved,
}

impl Start {
    /// A view of the cluster over TLS/TCP, with connections of its own, that shares the node's map.
    fn view(&self) -> Result<Arc<Cluster>> {
        self.view_through(self.presence.dial()?)
    }

    fn view_through(&self, dial: Arc<dyn Dial>) -> Result<Arc<Cluster>> {
        let endpoints = Endpoints { addresses: Vec::new(), transport: Transport::Tcp };
        let (env, map) = (self.env.clone(), self.map.clone());
        let cluster = Cluster::new(env, dial, endpoints, map, NODE_REQUEST_DEADLINE);
        let region = cluster.map().region_of(self.membership.node);
        Ok(Arc::new(cluster.with_moved(self.moved.clone()).with_region(region)))
    }
}

impl Node {
    /// Starts a node from a prepared data directory. `NotFound` if it is not prepared, `Exists` if it is in
    /// use, `Denied` if the certificate has expired.
    #[boxed]
    pub async fn start(env: Env, platform: Arc<dyn Platform>, config: NodeConfig) -> Result<Self> {
        platform.limit_memory(config.memory_mib);
        let home = Arc::new(Home::find(&env, &config.data)?);
        let membership = home.membership()?;
        let presence = platform.appear(&config, &membership.credentials)?;
        renewal::check(membership.node, &presence.credential_status(), env.clock.wall())?;
        let revoked_certificates = Arc::new(RevokedCertificates::load(&home, &presence)?);
        rivals::yield_to_running_cluster(&env, &home, membership.node, &*presence).await?;
        let (map, _) = watch::channel(Arc::new(home.map()?));
        for line in joined::ignored(&config, &map.borrow(), membership.node)? {
            warn!("{line}");
        }
        let (secret, revocation_cache) = (membership.secret.clone(), RevocationCache::new(env.clock.clone()));
        let edges = Arc::new(edge::EdgeOrigin::new(env.clone(), membership.node, secret.clone()));
        let service = Arc::new(NodeService::new(
            map.clone(),
            secret,
            revocation_cache,
            edges.clone(),
            config.web.address.clone(),
        ));
        let listener = presence.listen(service.clone()).await?;
        let [s3, web] = [(); 2].map(|()| Arc::new(HttpCounters::beside(&listener.counters())));
        let native = config.announced(config.native);
        let mut moved = repair::moved(&home)?;
        // If this node is the leader, only it can announce its new address.
        let known = map.borrow().nodes.get(&membership.node).map(|info| info.native);
        if let Some(known) = known.filter(|known| *known != native) {
            moved.insert(membership.node, (known, native));
            setup::update_admin_address(&env, &home, known, native);
        }
        let start = Start { env, platform, config, membership, presence, revoked_certificates, map, moved };
        let (id, cluster) = (start.membership.node, start.view()?);
        let last_heartbeat = LastHeartbeat::default();
        let mut node = Self {
            id,
            home,
            listener,
            service,
            cluster,
            tasks: Tasks::default(),
            last_heartbeat,
            pages: None,
            keeper: None,
            listeners: None,
            responses: ResponseCounters { s3, web },
            certificates: Certificates::default(),
        };
        node.pages = node.show(&start).await?;
        // A node must not serve with only some of its services; dropping it closes its listeners.
        let Start { platform, config, membership, map, .. } = &start;
        let (platform, config, map) = (platform.clone(), config.clone(), map.clone());
        let (credentials, secret) = (membership.credentials.clone(), membership.secret.clone());
        let cluster = start.view_through(Arc::new(OnBehalf(start.presence.dial()?)))?;
        let local = start.presence.local_port();
        let follower = Follower::new(start.view_through(Arc::new(OnBehalf(start.presence.dial()?)))?);
        node.start_services(start, &follower).await?;
        let (revocation_cache, ResponseCounters { s3, web }) =
            (node.service.revocation_cache.clone(), node.responses.clone());
        let (home, certificates) = (Home::clone(&node.home), node.certificates.clone());
        let view =
            View { cluster, local, edges, map, follower, revocation_cache, s3, web, home, certificates };
        node.listeners = platform.open_listeners(&config, &credentials, secret, view).await?;
        info!(node = %node.id, %native, "node is up");
        Ok(node)
    }

    /// Where clients connect.
    pub fn native_address(&self) -> std::net::SocketAddr {
        self.listener.native_address()
    }

    /// A cluster view with the node's own permissions.
    pub fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    /// Waits briefly until the cluster has heard that this node's disks were compared with the index.
    pub async fn wait_for_comparison(&self) {
        let is_compared = async || {
            let Ok(status) = self.cluster.fetch_status().await else { return false };
            let mut own = status.map.disks.iter().filter(|(_, disk)| disk.node == self.id);
            own.all(|(id, _)| {
                disk_report(&status, *id).is_some_and(|report| report.problem != BEING_COMPARED)
            })
        };
        let compared = async {
            while !is_compared().await {
                env::time::sleep(NODE_HEARTBEAT_PERIOD / 6).await;
            }
        };
        let _ = env::time::timeout(DISK_OPEN_WAIT, compared).await;
    }

    /// The monitoring address, if enabled.
    pub fn admin_address(&self) -> Option<std::net::SocketAddr> {
        self.pages.as_ref().map(PageServer::address)
    }

    /// The S3 listen address, if enabled.
    pub fn s3_address(&self) -> Option<std::net::SocketAddr> {
        self.listeners.as_ref().and_then(Listeners::s3_address)
    }

    /// The web listen address, if enabled.
    pub fn web_address(&self) -> Option<std::net::SocketAddr> {
        self.listeners.as_ref().and_then(Listeners::web_address)
    }

    async fn show(&self, start: &Start) -> Result<Option<PageServer>> {
        let (service, cluster, last_heartbeat) =
            (self.service.clone(), self.cluster.clone(), self.last_heartbeat.clone());
        let (counters, roles) = (self.listener.counters(), start.config.roles.clone());
        let (responses, certificates) = (self.responses.clone(), self.certificates.clone());
        let presence = start.presence.clone();
        let health = move || {
            let expiries =
                [("node", presence.credential_status().expires)].into_iter().chain(certificates.expiries());
            let now = cluster.env.clock.wall();
            let (meta, block) = (service.meta(), service.block.get());
            let services =
                [(Role::Meta, "metaserver", meta.is_some()), (Role::Block, "blockserver", block.is_some())];
            let is_starting = |(role, _, is_up): &(Role, _, bool)| roles.contains(role) && !is_up;
            Health {
                starting: services.into_iter().filter(is_starting).map(|(_, name, _)| name).collect(),
                partitions: meta.as_ref().map(|meta| meta.partitions()).unwrap_or_default(),
                epoch: cluster.map().epoch,
                last_heartbeat: last_heartbeat.ago(),
                disks: service.disks.get().map(|disks| disks.disks().reports()).unwrap_or_default(),
                disk_problems: service.disks.get().map(|disks| disks.problems()).unwrap_or_default(),
                scrubs: block.map(|block| block.scrubs()).unwrap_or_default(),
                healing: block.map(|block| block.healing().disks).unwrap_or_default(),
                indexes: meta.as_ref().map(|meta| meta.index_stats()).unwrap_or_default(),
                polls: meta.as_ref().map_or(0, |meta| meta.poll_count())
                    + service.waits.get().map_or(0, DeviceWaits::count),
                polls_woken: meta.as_ref().map_or(0, |meta| meta.poll_woken_count()),
                protection: meta.as_ref().map(|meta| meta.protection()).unwrap_or_default(),
                certificates: expiries
                    .map(|(name, end)| (name, Duration::from_millis(end.since(now))))
                    .collect(),
                failed_order_count: certificates.failed_order_count(),
                jobs: service.search.get().and_then(SearchService::figures),
                s3_responses: responses.s3.clone(),
                web_responses: responses.web.clone(),
            }
        };
        start.platform.show(&start.config, Arc::new(move |path| health().page(path, &counters))).await
    }

    async fn start_services(&mut self, start: Start, follower: &Follower) -> Result<()> {
        let Start { env, platform, config, membership, map, presence, .. } = &start;
        let spans = maps::keep(env.clone(), self.home.clone(), map.subscribe());
        if config.roles.contains(&Role::Meta) {
            let keeper = Arc::new(self.keeper(&start, spans).await?);
            self.keeper = Some(keeper.clone());
            keeper.start().await?;
            self.tasks.0.push(env::task::spawn(Saver::new(self.cluster.clone()).run(self.id)));
        }
        let renewal = Renewal {
            env: env.clone(),
            node: self.id,
            platform: platform.clone(),
            presence: presence.clone(),
            home: self.home.clone(),
            cluster: self.cluster.clone(),
        };
        self.tasks.0.push(env::task::spawn(renewal.run()));
        let follow = revocations::follow(start.view()?, self.id, self.service.revocation_cache.clone());
        self.tasks.0.push(env::task::spawn(follow));
        self.tasks.0.push(env::task::spawn(follower.clone().run()));
        let _ = self.service.waits.set(DeviceWaits::new(follower.clone(), membership.secret.clone()));
        self.tasks
            .0
            .push(env::task::spawn(slowdowns::report(self.cluster.clone(), self.listener.counters())));
        let report = Reporter {
            node: self.id,
            service: self.service.clone(),
            cluster: self.cluster.clone(),
            home: self.home.clone(),
            counters: self.listener.counters(),
            config: config.clone(),
            last_heartbeat: self.last_heartbeat.clone(),
            revoked_certificates: start.revoked_certificates.clone(),
        };
        self.tasks.0.push(env::task::spawn(report.run()));
        if config.roles.contains(&Role::Block) {
            let keeper = DiskKeeper::new(KeeperContext {
                env: env.clone(),
                platform: platform.clone(),
                home: self.home.clone(),
                membership: membership.clone(),
                cluster: self.cluster.clone(),
                configured: config.disks.clone(),
                has_indexes_apart: config.has_indexes_apart,
            });
            let keeper = keeper.await?;
            let disks = keeper.disks().clone();
            self.tasks.0.push(env::task::spawn(keeper.clone().run()));
            let _ = self.service.disks.set(keeper.clone());
            keeper.wait_for_disks().await;
            let secret = membership.secret.clone();
            let block =
                blockserver::Config { node: self.id, secret, disks, download_rate: config.download_rate() };
            let links = Arc::new(BlockLinks::new(self.cluster.clone()));
            let block = Blockserver::start(env.clone(), block, map.subscribe(), links)?;
            blockserver::run_repair(&block);
            blockserver::run_scrub(&block);
            blockserver::run_compaction(&block);
            if let Some(age) = NonZeroU32::new(config.gc_stripe_after) {
                blockserver::run_striping(&block, age);
            }
            let _ = self.service.block.set(block);
        }
        let indexer = platform.extractor().and_then(|extractor| config.indexer(extractor));
        let _ =
            self.service.search.set(SearchService::start(self.id, start.view()?, follower.clone(), indexer));
        Ok(())
    }

    async fn keeper(&self, start: &Start, spans: raft::Spans) -> Result<MetaKeeper> {
        let (env, home, config) = (start.env.clone(), self.home.clone(), start.config.clone());
        // Deriving a key from a passphrase is slow.
        let unlocking =
            env::task::blocking(move || unlock::load_all(&env, &home, &config).map(Arc::new)).await?;
        let authorities = start.config.authorities(&start.env)?;
        Ok(MetaKeeper {
            env: start.env.clone(),
            platform: start.platform.clone(),
            home: self.home.clone(),
            config: start.config.clone(),
            membership: start.membership.clone(),
            unlocking,
            provider: start.config.sign_in.open(&start.env, &start.config.web.address, &authorities)?,
            web: start.config.web.hooks(&start.env, &authorities)?,
            push: start.config.web.push(&start.env, &authorities)?,
            service: self.service.clone(),
            cluster: start.view()?,
            map: start.map.clone(),
            spans,
            open: Default::default(),
            record: StoreRecord::load(&self.home)?.into(),
            time: Default::default(),
            trial: Default::default(),
            history: Default::default(),
            successor: Default::default(),
            keeping: Default::default(),
        })
    }

    /// The part of [`Node::stop`] that waits for HTTP clients, for callers that time it separately.
    #[boxed]
    pub async fn drain_http(&self) {
        if let Some(listeners) = &self.listeners {
            info!(node = %self.id, "finishing HTTP requests");
            listeners.drain().await;
        }
    }

    /// Stops gracefully: transfers leadership, stops accepting requests, then closes partitions and stores.
    #[boxed]
    pub async fn stop(self) -> Result<()> {
        info!(node = %self.id, "stopping");
        if let Some(listeners) = &self.listeners {
            listeners.close().await;
        }
        self.service.waits.get().into_iter().for_each(DeviceWaits::stop);
        self.service.search.get().into_iter().for_each(SearchService::stop);
        // Stop failure detection first, since no more heartbeats will arrive, not even our own.
        if let Some(meta) = self.service.meta() {
            meta.retire();
            meta.hand_over().await;
        }
        drop(self.tasks);
        self.listener.shutdown().await;
        // The disks start first, because closing the metadata store blocks this task.
        let disks = OptionFuture::from(self.service.block.get().map(|block| block.flush_indexes()));
        let metadata = OptionFuture::from(self.keeper.as_ref().map(|keeper| keeper.stop()));
        let (_, stopped) = futures::join!(disks, metadata);
        stopped.unwrap_or(Ok(()))
    }
}

/// A node's background tasks, which end with it.
#[derive(Default)]
struct Tasks(Vec<JoinHandle<()>>);

impl Drop for Tasks {
    fn drop(&mut self) {
        self.0.iter().for_each(JoinHandle::abort);
    }
}
