//! Manages a node's metadata store: opens it, and reopens or replaces it after a failure.
//!
//! A replica's promises are in its log. A log that differs from the node's record, or is older than peers
//! have seen, must not vote, so the node registers a new store for its peers to fill. Until they agree, it
//! keeps retrying the old one: the file system may just be unmounted, and if every node has lost its store,
//! none can fill another. State is derived from the log, so corrupt state is rebuilt from it, and from peers
//! where the log has been trimmed.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use client::Cluster;
use env::Env;
use env::task::JoinHandle;
use env::time::sleep;
use metaserver::{MetaService, ProviderConfig, Signer, UnlockKeys};
use net::Web;
use proto::cluster::{FetchStatus, RegisterStore};
use proto::map::{ClusterMap, ROOT};
use raft::recover;
use raft::{Host, HostConfig, InspectedStore, LogTail, OpenError, StoreFailure};
use tokio::sync::watch;
use tracing::{error, info, warn};
use tree::root::{self, is_same_history};
use types::limits::{LEADER_ATTEMPT_TIMEOUT, LEADER_TENURE_MIN};
use types::{Epoch, Error, ErrorKind, Result, StoreUuid};

use crate::archives::OwnArchives;
use crate::backups::OwnBackups;
use crate::config::NodeConfig;
use crate::daily_copies::DailyCopies;
use crate::home::{Home, Membership};
use crate::limits::{STORE_MARK_PERIOD, STORE_REOPEN_PAUSE};
use crate::links::{MetaLinks, RaftLinks};
use crate::outbound::outbound;
use crate::platform::Platform;
use crate::rivals;
use crate::service::NodeService;
use crate::store::{
    Remedy, StoreRecord, TimeNote, check_others, holds_only_index, is_regional, lost, remedy,
};

/// Keeps a node's metaserver running.
pub struct MetaKeeper {
    pub env: Env,
    pub platform: Arc<dyn Platform>,
    pub home: Arc<Home>,
    pub config: NodeConfig,
    pub membership: Membership,
    pub unlocking: Arc<UnlockKeys>,
    /// The identity provider and the client used to reach it.
    pub provider: Option<(ProviderConfig, Arc<dyn Web>)>,
    /// HTTP client for webhooks.
    pub web: Arc<dyn Web>,
    /// The push services that notifications may be sent to.
    pub push: metaserver::PushConfig,
    /// Routes requests to the metaserver.
    pub service: Arc<NodeService>,
    /// Used to register a store and to send Raft messages.
    pub cluster: Arc<Cluster>,
    pub map: watch::Sender<Arc<ClusterMap>>,
    /// How far apart each partition's voters are.
    pub spans: raft::Spans,
    /// Held while a store opens, closes or saves its progress; shutdown waits for it.
    pub open: tokio::sync::Mutex<()>,
    /// The persisted store record.
    pub record: Mutex<StoreRecord>,
    /// The persisted wall-clock time.
    pub time: TimeNote,
    /// A tentative record with a fresh state directory, used until that has opened successfully.
    pub trial: Mutex<Option<StoreRecord>>,
    /// For a restored cluster, the store's map epoch when it was opened.
    pub history: Mutex<Option<Epoch>>,
    /// The proposed replacement store.
    pub successor: Mutex<Option<StoreUuid>>,
    pub keeping: OnceLock<JoinHandle<()>>,
}

/// Why a store was not opened.
enum Failure {
    /// Replacing the store or rebuilding its state may help.
    Store(OpenError),
    /// A later retry may succeed.
    Other(Error),
}

impl From<Error> for Failure {
    fn from(e: Error) -> Self {
        Failure::Other(e)
    }
}

impl MetaKeeper {
    /// Opens the store at startup. Returns once the metaserver runs, or once recovery from peers has started
    /// in the background. `Corrupt` if recovery needs peers and there are none.
    pub async fn start(self: Arc<Self>) -> Result<()> {
        let mut is_replaced = self.record().number.is_none();
        while !is_replaced {
            let remedy = match self.open().await {
                Ok(()) => break,
                Err(Failure::Other(e)) => return Err(e),
                Err(Failure::Store(e)) => self.remedy(&e)?,
            };
            is_replaced = remedy == Remedy::Replace;
            if remedy == Remedy::Reopen || self.has_others() {
                break;
            }
        }
        // While this node runs, the cluster takes its region for working and sends content there.
        if is_replaced && holds_only_index(&self.cluster.map(), self.membership.node) {
            self.check_others()
                .await
                .or_else(|e| if e.kind() == ErrorKind::Corrupt { Err(e) } else { Ok(()) })?;
        }
        let keeping = env::task::spawn(self.clone().keep());
        let _ = self.keeping.set(keeping);
        Ok(())
    }

    /// Closes the store cleanly, so that the next start has little to replay.
    pub async fn stop(&self) -> Result<()> {
        let _open = self.open.lock().await;
        // We hold the lock, so the task is not in the middle of opening a store.
        self.keeping.get().into_iter().for_each(JoinHandle::abort);
        if let Some(server) = self.service.meta() {
            server.shutdown().await;
            self.save_mark(server.stamp().mark);
        }
        Ok(())
    }

    /// Runs until the node stops.
    async fn keep(self: Arc<Self>) {
        loop {
            if let Some(server) = self.service.meta() {
                let failure = self.watch(&server).await;
                let is_alone = is_alone(&server);
                self.close(server, failure.error()).await;
                let remedied = match &failure {
                    StoreFailure::Refused(e) => self.yield_to_rival(e, is_alone).await,
                    StoreFailure::Log(e) if e.kind() == ErrorKind::Corrupt => self.abandon(e),
                    StoreFailure::Log(_) => Ok(()),
                    StoreFailure::State(e) => self.remedy(&OpenError::State(e.clone())).map(drop),
                };
                if let Err(e) = remedied {
                    return self.report_problem("is lost", &e);
                }
            }
            sleep(STORE_REOPEN_PAUSE).await;
            match self.open().await {
                Ok(()) => {}
                Err(Failure::Other(e)) => self.report_problem("cannot be opened, trying again", &e),
                Err(Failure::Store(e)) => match self.remedy(&e) {
                    Ok(Remedy::Reopen) => {
                        self.report_problem("cannot be opened, trying again", &e.into_error())
                    }
                    Ok(Remedy::Rebuild) => {}
                    Ok(Remedy::Replace) => self.replace(&e.into_error()).await,
                    Err(e) => self.report_problem("is lost", &e),
                },
            }
        }
    }

    /// Waits for a store failure, periodically recording the log position.
    async fn watch(self: &Arc<Self>, server: &MetaService) -> StoreFailure {
        let mut failure = server.failure();
        loop {
            let found = env::time::timeout(STORE_MARK_PERIOD, failure.wait_for(Option::is_some)).await;
            match found.map(|found| found.map(|found| found.clone())) {
                Ok(Ok(found)) => return found.expect("wait_for returns only once it is set"),
                Ok(Err(_)) => return StoreFailure::Log(Error::unavailable("its Raft host has stopped")),
                Err(_) => {
                    self.save_progress(server.stamp().mark).await;
                    let why = if is_alone(server) { self.rival().await } else { self.disowned().await };
                    if let Some(why) = why {
                        return StoreFailure::Refused(why);
                    }
                }
            }
        }
    }

    /// Saves the log position and the time off the runtime's threads, which a slow sync would hold up.
    async fn save_progress(self: &Arc<Self>, mark: u64) {
        // Keeps this save from overwriting the last one, which `stop` makes.
        let _open = self.open.lock().await;
        let keeper = self.clone();
        let save = move || {
            keeper.save_mark(mark);
            keeper.time.note(&keeper.home, keeper.env.clock.wall());
            Ok(())
        };
        let _ = env::task::blocking(save).await; // Both log their own failures.
    }

    fn save_mark(&self, mark: u64) {
        let record = StoreRecord { mark, ..self.record() };
        if record != self.record()
            && let Err(e) = self.save(record)
        {
            warn!("could not save the metadata store's progress: {e}");
        }
    }

    /// Why this store must yield to another node's restore of the same cluster, if it must.
    async fn rival(&self) -> Option<Error> {
        let history = *self.history.lock().expect("lock poisoned");
        rivals::rival(&self.cluster, self.membership.node, history?).await
    }

    /// Why this store has no place in the cluster, if it was registered with a restore that has since yielded. No peer
    /// would ever address it, and so none would refuse it.
    async fn disowned(&self) -> Option<Error> {
        let (node, own) = (self.membership.node, self.record().uuid);
        let names_another = |map: &ClusterMap| {
            let store = map.nodes.get(&node).and_then(|node| node.store);
            rivals::may_have_rival(map, node) && store.is_some_and(|store| store.uuid != own)
        };
        if !names_another(&self.cluster.map()) {
            return None;
        }
        // This node's map may be out of date.
        let deadline = env::time::now() + LEADER_ATTEMPT_TIMEOUT;
        let status =
            self.cluster.ask_until(ROOT, &FetchStatus {}, LEADER_ATTEMPT_TIMEOUT, deadline).await.ok()?;
        let why = "it was registered with a restore of the cluster that has given way to another";
        names_another(&status.map).then(|| Error::conflict(why))
    }

    async fn close(&self, server: Arc<MetaService>, why: &Error) {
        let _open = self.open.lock().await;
        self.report_problem("is closed", why);
        self.service.set_meta(None);
        server.retire();
        server.shutdown().await;
    }

    /// Reports why the store is closed to the cluster and to callers, and logs it if it is new.
    fn report_problem(&self, what: &str, why: &Error) {
        if self.service.set_store_problem(format!("{what}: {}", why.message())) {
            error!(store = %self.record().uuid, "the metadata store {what}: {why}");
        }
    }

    /// Chooses a remedy for a failed open. `Corrupt` if there is none.
    fn remedy(&self, e: &OpenError) -> Result<Remedy> {
        let tried = self.trial().take().unwrap_or(self.record());
        let found = remedy(&tried, self.has_others(), e)?;
        if let (Remedy::Rebuild, OpenError::State(e)) = (found, e) {
            self.report_problem("is rebuilding its state", e);
            *self.trial() = Some(StoreRecord { states: tried.states + 1, fresh: true, ..tried });
        }
        Ok(found)
    }

    /// Handles rejection by peers. After a restore, it may be the peers that have to yield.
    async fn yield_to_rival(&self, why: &Error, is_alone: bool) -> Result<()> {
        match self.rival().await {
            Some(rival) => self.abandon(&rival),
            None if is_alone && rivals::may_have_rival(&self.cluster.map(), self.membership.node) => Ok(()),
            None => self.abandon(why),
        }
    }

    /// Unconditionally switches to a new store, after this one was rejected or failed while open.
    fn abandon(&self, why: &Error) -> Result<()> {
        if !self.has_others() {
            return Err(lost(&self.record(), why));
        }
        let new = self.record().replaced_by(StoreUuid(self.env.random.bytes()));
        self.report_problem(&format!("was abandoned; peers are filling store {}", new.uuid), why);
        self.save(new)
    }

    /// Asks peers to fill a new store, and abandons this one once they agree.
    async fn replace(&self, why: &Error) {
        let uuid = *self.successor().get_or_insert_with(|| StoreUuid(self.env.random.bytes()));
        match self.register_replacement(self.record().replaced_by(uuid)).await {
            Ok(new) => {
                self.report_problem(&format!("was abandoned; peers are filling store {uuid}"), why);
                *self.successor() = None;
                if let Err(e) = self.save(new) {
                    self.report_problem("cannot be replaced", &e);
                }
            }
            Err(e) if e.kind() == ErrorKind::Corrupt => self.report_problem("cannot be used", &e),
            // The peers would only report that they are waiting for this node.
            Err(_) => {
                let advice = format!(
                    "{}, and its peers cannot fill a new one: put the directory meta/{} back, which is detected \
                     automatically, and start the other meta nodes; if all have lost their metadata, use `cloudsync \
                     admin backup restore`",
                    why.message(),
                    self.record().uuid
                );
                self.report_problem("cannot be used", &Error::unavailable(advice));
            }
        }
    }

    /// Registers a replacement store, provided that all its data exists elsewhere.
    async fn register_replacement(&self, new: StoreRecord) -> Result<StoreRecord> {
        self.check_others().await?;
        self.register(new).await
    }

    async fn check_others(&self) -> Result<()> {
        // Keep it short, since the old store is not being retried meanwhile.
        let deadline = env::time::now() + LEADER_ATTEMPT_TIMEOUT;
        let status = self.cluster.ask_until(ROOT, &FetchStatus {}, LEADER_ATTEMPT_TIMEOUT, deadline);
        check_others(&status.await?, self.membership.node)
    }

    /// Whether the cluster's files have voters other than this node. A region's index may have none, but the
    /// cluster outlives it.
    fn has_others(&self) -> bool {
        let map = self.map.borrow();
        let mut shared = map.partitions.iter().filter(|partition| !is_regional(&map, partition));
        shared.all(|partition| partition.voters != [self.membership.node])
    }

    /// True when no other node holds metadata.
    fn is_sole_meta_node(&self) -> bool {
        let (map, node) = (self.map.borrow(), self.membership.node);
        !map.nodes.keys().any(|id| *id != node && map.replica(*id).is_some())
    }

    /// Opens the recorded store and starts serving.
    async fn open(&self) -> Result<(), Failure> {
        let _open = self.open.lock().await;
        let kept = self.record();
        let record = self.trial().unwrap_or(kept);
        let record = match record.number {
            Some(_) => record,
            None => {
                let registered = self.register(record).await?;
                self.save(registered)?;
                registered
            }
        };
        let replica = record.replica(self.membership.node).expect("the store is registered");
        if record.starts > 0 && !self.env.disk.exists(&record.log_dir(&self.home)) {
            // Create nothing in its place; an operator may want to put it back.
            let starts = record.starts;
            let gone =
                format!("the log of this node's metadata store is gone: it was started {starts} times");
            return Err(Failure::Store(OpenError::Log(Error::corrupt(gone))));
        }
        let start = record.next_start(self.env.random.u64());
        let network = Arc::new(RaftLinks::new(self.cluster.clone()));
        let config = HostConfig::new(replica, start, record.last(), record.log_dir(&self.home));
        let config = HostConfig {
            fresh_state: record.fresh,
            spans: self.spans.clone(),
            has_others: self.has_others(),
            witness: self.platform.witness(),
            log_tail: LogTail { count: self.config.log_tail_count, ..config.log_tail },
            ..config
        };
        let store = self.inspect(&record, config)?;
        let state = self.platform.open_kv(&record.state_dir(&self.home)).map_err(damaged_state)?;
        if rivals::may_have_rival(&self.cluster.map(), self.membership.node) {
            let map = recover::state_of(state.clone(), ROOT).and_then(|state| root::map(&state));
            let epoch = map.ok().flatten().map(|map| map.epoch);
            *self.history.lock().expect("lock poisoned") = epoch;
        }
        let host = Host::open_inspected(self.env.clone(), store, state, network).map_err(Failure::Store)?;
        // Persist the start before acknowledging anything.
        self.save(StoreRecord { starts: start.count, ..record })?;
        *self.trial() = None;
        let server = match self.serve(host).await {
            Ok(server) => server,
            Err(e) => {
                if self.is_sole_meta_node() {
                    // No peer has seen this start, so the previous record can be restored.
                    self.save(kept)?;
                    *self.trial() = Some(record);
                }
                return Err(damaged_state(e));
            }
        };
        self.save(StoreRecord { founded: true, fresh: false, ..self.record() })?;
        self.service.set_store_problem(String::new());
        self.service.set_meta(Some(server));
        info!(%replica, start = start.count, "the metadata store is open");
        Ok(())
    }

    /// Checks the store without writing to it.
    fn inspect(&self, record: &StoreRecord, config: HostConfig) -> Result<InspectedStore, Failure> {
        let state = || self.platform.inspect_kv(&record.state_dir(&self.home));
        InspectedStore::read(&self.env, config, state).map_err(|e| match e {
            // Without peers the node could serve nothing, so it does not start.
            OpenError::Other(e) if !self.has_others() => Failure::Other(e),
            e => Failure::Store(e),
        })
    }

    async fn serve(&self, host: Host) -> Result<Arc<MetaService>> {
        let (signer, jobs) = (self.platform.clone(), jobs::JobBoard::default());
        let backups = Arc::new(OwnBackups::new(self.cluster.clone(), &self.config, jobs.clone()));
        let archives = Arc::new(OwnArchives::new(self, backups.clone(), jobs.clone()));
        let config = metaserver::Config {
            host,
            secret: self.membership.secret.clone(),
            unlocking: self.unlocking.clone(),
            bootstrap: self.membership.bootstrap.clone().filter(|_| !self.record().founded),
            signer: Signer(Arc::new(move |authority, request, terms| signer.sign(authority, request, terms))),
            down_out: self.config.meta_down_out,
            expiry_day: self.config.meta_expiry_day,
            known_time: TimeNote::load(&self.home),
            core_count: self.platform.core_count(),
            gc_period: self.config.gc_period,
            gc_grace: self.config.gc_grace,
            leader_stay: LEADER_TENURE_MIN,
            revocation_cache: self.service.revocation_cache.clone(),
            links: Arc::new(MetaLinks::new(self.cluster.clone())),
            backups: Arc::new(DailyCopies { backups, archives: archives.clone() }),
            archives: Some(archives),
            jobs,
            first_window: self.config.cluster.protection_window,
            provider: self.provider.clone(),
            connected: crate::connected::open(&self.env, &self.config, &self.cluster)?,
            web: outbound(&self.cluster, self.web.clone()),
            push: metaserver::PushConfig {
                web: outbound(&self.cluster, self.push.web.clone()),
                ..self.push.clone()
            },
        };
        MetaService::start(self.env.clone(), config, self.map.clone()).await
    }

    /// Registers a new store with the cluster.
    async fn register(&self, new: StoreRecord) -> Result<StoreRecord> {
        let question = RegisterStore { node: self.membership.node, store: new.uuid };
        let answer = self.cluster.ask_root(&question).await;
        let answer = answer.map_err(|e| e.context("registering a new metadata store"))?;
        if is_same_history(answer.map.epoch, self.cluster.map().epoch) {
            self.cluster.offer_map(answer.map);
        } else {
            // Replace the map unconditionally: ours may come from the abandoned store and have a higher
            // epoch.
            self.map.send_replace(Arc::new(answer.map));
        }
        Ok(StoreRecord { number: Some(answer.number), ..new })
    }

    fn record(&self) -> StoreRecord {
        *self.lock()
    }

    fn save(&self, record: StoreRecord) -> Result<()> {
        let mut kept = self.lock();
        record.save(&self.home)?;
        *kept = record;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, StoreRecord> {
        self.record.lock().expect("lock poisoned")
    }

    fn trial(&self) -> MutexGuard<'_, Option<StoreRecord>> {
        self.trial.lock().expect("lock poisoned")
    }

    fn successor(&self) -> MutexGuard<'_, Option<StoreUuid>> {
        self.successor.lock().expect("lock poisoned")
    }
}

/// True while no other node votes in the root partition.
fn is_alone(server: &MetaService) -> bool {
    let root = server.partition_reports().into_iter().find(|report| report.id == ROOT);
    root.is_some_and(|root| root.voters.len() == 1)
}

fn damaged_state(e: Error) -> Failure {
    match e.kind() {
        ErrorKind::Corrupt => Failure::Store(OpenError::State(e)),
        _ => Failure::Other(e),
    }
}
