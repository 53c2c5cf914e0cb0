//! The metadata of a node: opens its store, and opens it again, or a new one, when it cannot go on with it.
//!
//! What a replica has promised stands in its log. A log that is not what the node left, or that others know more of
//! than it does, must not vote: the node registers a new store, which the others fill. Until they have agreed to that it keeps
//! the record of the old one and looks at it again: a file system may not be mounted, and when all nodes have lost theirs
//! nobody can fill anything. States are only what follows from the log: damaged ones are begun anew, and what the log has no
//! more of them comes from the others.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use client::Cluster;
use env::Env;
use env::task::JoinHandle;
use env::time::sleep;
use metaserver::{MetaService, ProviderConfig, Signer, Unlocking};
use net::Web;
use proto::cluster::{FetchStatus, RegisterStore};
use proto::command::LEVEL_NEWEST;
use proto::map::{ClusterMap, ROOT};
use raft::recover;
use raft::{Host, HostConfig, LogTail, OpenError, Trouble};
use tokio::sync::watch;
use tracing::{error, info, warn};
use tree::root::{self, is_one_history};
use types::limits::{LEADER_ATTEMPT_TIMEOUT, LEADER_STAY, STORE_MARK_PERIOD, STORE_REOPEN_PAUSE};
use types::{Epoch, Error, ErrorKind, Result, StoreUuid};

use crate::backups::OwnBackups;
use crate::config::NodeConfig;
use crate::home::{Home, Membership};
use crate::links::{MetaLinks, RaftLinks};
use crate::platform::Platform;
use crate::rivals;
use crate::service::NodeService;
use crate::store::{Remedy, StoreRecord, TimeNote, check_others, lost, remedy};

/// Keeps a node's metaserver running.
pub struct MetaKeeper {
    pub env: Env,
    pub platform: Arc<dyn Platform>,
    pub home: Arc<Home>,
    pub config: NodeConfig,
    pub membership: Membership,
    pub unlocking: Unlocking,
    /// The provider that people sign in through, and the way there.
    pub provider: Option<(ProviderConfig, Arc<dyn Web>)>,
    /// The way to web servers that are told of changes.
    pub web: Arc<dyn Web>,
    /// The push services that notifications may be sent to.
    pub push: metaserver::PushConfig,
    /// Where requests find the metaserver.
    pub service: Arc<NodeService>,
    /// To register a store, and for Raft's messages.
    pub cluster: Arc<Cluster>,
    pub map: watch::Sender<Arc<ClusterMap>>,
    /// Held while a store is open: whoever stops the node waits for it.
    pub open: tokio::sync::Mutex<()>,
    /// What the node knows of its store, as it is saved.
    pub record: Mutex<StoreRecord>,
    /// What time it is, as it is written down.
    pub time: TimeNote,
    /// What it goes by instead until that has worked: the same store with new states.
    pub trial: Mutex<Option<StoreRecord>>,
    /// Of the map in the store when it was opened, in a cluster that has come back from a backup.
    pub history: Mutex<Option<Epoch>>,
    /// The store that others are asked to fill in place of this one.
    pub successor: Mutex<Option<StoreUuid>>,
    pub keeping: OnceLock<JoinHandle<()>>,
}

/// Why a store was not opened.
enum Failure {
    /// Another one, or the same in another way, may do.
    Store(OpenError),
    /// The same may do later.
    Other(Error),
}

impl From<Error> for Failure {
    fn from(e: Error) -> Self {
        Failure::Other(e)
    }
}

impl MetaKeeper {
    /// Opens the store for the first time. Returns when the metaserver runs, or when it is known that this takes others, who are
    /// asked in the background. `Corrupt` when there are none.
    pub async fn start(self: Arc<Self>) -> Result<()> {
        while self.record().number.is_some() {
            let remedy = match self.open().await {
                Ok(()) => break,
                Err(Failure::Other(e)) => return Err(e),
                Err(Failure::Store(e)) => self.remedy(&e)?,
            };
            if remedy == Remedy::Reopen || self.has_others() {
                break;
            }
        }
        let keeping = env::task::spawn(self.clone().keep());
        let _ = self.keeping.set(keeping);
        Ok(())
    }

    /// Ends it: closes the store, if it is open, so that the next start has little to repeat.
    pub async fn stop(&self) -> Result<()> {
        let _open = self.open.lock().await;
        // Not while it opens a store: the lock is ours.
        self.keeping.get().into_iter().for_each(JoinHandle::abort);
        if let Some(server) = self.service.meta() {
            server.shutdown().await;
            self.remember(server.stamp().mark);
        }
        Ok(())
    }

    /// Runs until the node stops.
    async fn keep(self: Arc<Self>) {
        loop {
            if let Some(server) = self.service.meta() {
                let trouble = self.watch(&server).await;
                let is_alone = is_alone(&server);
                self.close(server, trouble.error()).await;
                let remedied = match &trouble {
                    Trouble::Refused(e) => self.give_way(e, is_alone).await,
                    Trouble::Log(e) if e.kind() == ErrorKind::Corrupt => self.give_up(e),
                    Trouble::Log(_) => Ok(()),
                    Trouble::State(e) => self.remedy(&OpenError::State(e.clone())).map(drop),
                };
                if let Err(e) = remedied {
                    return self.say("is lost", &e);
                }
            }
            sleep(STORE_REOPEN_PAUSE).await;
            match self.open().await {
                Ok(()) => {}
                Err(Failure::Other(e)) => self.say("cannot be opened, trying again", &e),
                Err(Failure::Store(e)) => match self.remedy(&e) {
                    Ok(Remedy::Reopen) => self.say("cannot be opened, trying again", &e.into_error()),
                    Ok(Remedy::Anew) => {}
                    Ok(Remedy::Replace) => self.replace(&e.into_error()).await,
                    Err(e) => self.say("is lost", &e),
                },
            }
        }
    }

    /// Returns when the store cannot go on. Meanwhile the node remembers how far it has come.
    async fn watch(&self, server: &MetaService) -> Trouble {
        let mut trouble = server.trouble();
        loop {
            let found = env::time::timeout(STORE_MARK_PERIOD, trouble.wait_for(Option::is_some)).await;
            match found.map(|found| found.map(|found| found.clone())) {
                Ok(Ok(found)) => return found.expect("waited for"),
                Ok(Err(_)) => return Trouble::Log(Error::unavailable("its host has ended")),
                Err(_) => {
                    self.remember(server.stamp().mark);
                    self.time.note(&self.home, self.env.clock.wall());
                    if is_alone(server)
                        && let Some(rival) = self.rival().await
                    {
                        return Trouble::Refused(rival);
                    }
                }
            }
        }
    }

    fn remember(&self, mark: u64) {
        let record = StoreRecord { mark, ..self.record() };
        if record != self.record()
            && let Err(e) = self.save(record)
        {
            warn!("how far the metadata store has come is not saved: {e}");
        }
    }

    /// Why this store has to give way to that of another node, which has brought the same cluster back.
    async fn rival(&self) -> Option<Error> {
        let history = *self.history.lock().expect("no panic while it is held");
        rivals::rival(&self.cluster, self.membership.node, history?).await
    }

    async fn close(&self, server: Arc<MetaService>, why: &Error) {
        let _open = self.open.lock().await;
        self.say("is closed", why);
        self.service.set_meta(None);
        server.retire();
        server.shutdown().await;
    }

    /// Says why the store is not open: to the cluster, to whoever asks this node for metadata, and, when it is new, in the log.
    fn say(&self, what: &str, why: &Error) {
        if self.service.set_store_problem(format!("{what}: {}", why.message())) {
            error!(store = %self.record().uuid, "the metadata store {what}: {why}");
        }
    }

    /// Decides how to go on after a store could not be opened. `Corrupt` when nothing can be done.
    fn remedy(&self, e: &OpenError) -> Result<Remedy> {
        let tried = self.trial().take().unwrap_or(self.record());
        let found = remedy(&tried, self.has_others(), e)?;
        if let (Remedy::Anew, OpenError::State(e)) = (found, e) {
            self.say("begins its states anew", e);
            *self.trial() = Some(StoreRecord { states: tried.states + 1, fresh: true, ..tried });
        }
        Ok(found)
    }

    /// Others do not accept the store. When it is that of a cluster that was brought back, they may be those who have to give way.
    async fn give_way(&self, why: &Error, is_alone: bool) -> Result<()> {
        match self.rival().await {
            Some(rival) => self.give_up(&rival),
            None if is_alone && rivals::is_in_doubt(&self.cluster.map(), self.membership.node) => Ok(()),
            None => self.give_up(why),
        }
    }

    /// Takes part with another store from now on, whatever becomes of this one: others have found it out, or it has failed while it
    /// was open.
    fn give_up(&self, why: &Error) -> Result<()> {
        if !self.has_others() {
            return Err(lost(&self.record(), why));
        }
        let new = self.record().replaced_by(StoreUuid(self.env.random.bytes()));
        self.say(&format!("is given up, the others fill store {}", new.uuid), why);
        self.save(new)
    }

    /// Asks the others to fill another store, and gives this one up when they have agreed.
    async fn replace(&self, why: &Error) {
        let uuid = *self.successor().get_or_insert_with(|| StoreUuid(self.env.random.bytes()));
        match self.agree(self.record().replaced_by(uuid)).await {
            Ok(new) => {
                self.say(&format!("is given up, the others fill store {uuid}"), why);
                *self.successor() = None;
                if let Err(e) = self.save(new) {
                    self.say("cannot be replaced", &e);
                }
            }
            // What the others say is that they wait for this one.
            Err(_) => {
                let advice = format!(
                    "{}, and the others cannot fill another one: put the directory meta/{} back, which is looked for all the time, and \
                     start the other nodes that hold metadata; when all have lost it, `cloudsync admin backup restore` brings back a \
                     backup",
                    why.message(),
                    self.record().uuid
                );
                self.say("cannot be used", &Error::unavailable(advice));
            }
        }
    }

    /// Has the cluster count a store in place of the one that was lost, if all that this has is elsewhere.
    async fn agree(&self, new: StoreRecord) -> Result<StoreRecord> {
        // Not for long: meanwhile nobody looks whether the old one is back.
        let deadline = env::time::now() + LEADER_ATTEMPT_TIMEOUT;
        let asked = self.cluster.ask_until(ROOT, &FetchStatus {}, LEADER_ATTEMPT_TIMEOUT, deadline);
        check_others(&asked.await?, self.membership.node)?;
        self.register(new).await
    }

    /// True when others vote, too, wherever this node does.
    fn has_others(&self) -> bool {
        let map = self.map.borrow();
        map.partitions.iter().all(|partition| partition.voters != [self.membership.node])
    }

    /// True when no other node holds metadata.
    fn is_only(&self) -> bool {
        let (map, node) = (self.map.borrow(), self.membership.node);
        !map.nodes.keys().any(|id| *id != node && map.replica(*id).is_some())
    }

    /// Opens the store as the node left it and serves with it.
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
        let replica = record.replica(self.membership.node).expect("it has a number");
        if record.starts > 0 && !self.env.disk.exists(&record.log_dir(&self.home)) {
            // Nothing is made in its place, where somebody may want to put it back.
            let starts = record.starts;
            let gone =
                format!("the log of this node's metadata store is gone: it was started {starts} times");
            return Err(Failure::Store(OpenError::Log(Error::corrupt(gone))));
        }
        let start = record.next_start(self.env.random.u64());
        let state = self.platform.open_kv(&record.state_dir(&self.home)).map_err(damaged_state)?;
        if rivals::is_in_doubt(&self.cluster.map(), self.membership.node) {
            let map = recover::state_of(state.clone(), ROOT).and_then(|state| root::map(&state));
            let epoch = map.ok().flatten().map(|map| map.epoch);
            *self.history.lock().expect("no panic while it is held") = epoch;
        }
        let network = Arc::new(RaftLinks::new(self.cluster.clone()));
        let config = HostConfig::new(replica, start, record.last(), record.log_dir(&self.home));
        let config = HostConfig {
            fresh_state: record.fresh,
            has_others: self.has_others(),
            log_tail: LogTail { count: self.config.log_tail_count, ..config.log_tail },
            ..config
        };
        let host = Host::open(self.env.clone(), config, state, network).await.map_err(Failure::Store)?;
        // Before anything is promised to anybody.
        self.save(StoreRecord { starts: start.count, ..record })?;
        *self.trial() = None;
        let server = match self.serve(host).await {
            Ok(server) => server,
            Err(e) => {
                if self.is_only() {
                    // Nobody has heard of this start: what was there before it can be put back.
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

    async fn serve(&self, host: Host) -> Result<Arc<MetaService>> {
        let signer = self.platform.clone();
        let config = metaserver::Config {
            host,
            secret: self.membership.secret.clone(),
            unlocking: self.unlocking.clone(),
            bootstrap: self.membership.bootstrap.clone().filter(|_| !self.record().founded),
            signer: Signer(Arc::new(move |authority, request, terms| signer.sign(authority, request, terms))),
            down_out: self.config.meta_down_out,
            expiry_day: self.config.meta_expiry_day,
            known_time: TimeNote::load(&self.home),
            gc_period: self.config.gc_period,
            gc_grace: self.config.gc_grace,
            leader_stay: LEADER_STAY,
            level: LEVEL_NEWEST,
            revocation_cache: self.service.revocation_cache.clone(),
            links: Arc::new(MetaLinks::new(self.cluster.clone())),
            backups: Arc::new(OwnBackups::new(self.cluster.clone(), &self.config)),
            provider: self.provider.clone(),
            web: self.web.clone(),
            push: self.push.clone(),
        };
        MetaService::start(self.env.clone(), config, self.map.clone()).await
    }

    /// Has the cluster count a new store.
    async fn register(&self, new: StoreRecord) -> Result<StoreRecord> {
        let question = RegisterStore { node: self.membership.node, store: new.uuid };
        let answer = self.cluster.ask_root(&question).await;
        let answer = answer.map_err(|e| e.context("registering a new metadata store"))?;
        if is_one_history(answer.map.epoch, self.cluster.map().epoch) {
            self.cluster.offer_map(answer.map);
        } else {
            // What this node knows may have come from the store that it has given up, and be of a later epoch.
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
        self.record.lock().expect("no panic while it is held")
    }

    fn trial(&self) -> MutexGuard<'_, Option<StoreRecord>> {
        self.trial.lock().expect("no panic while it is held")
    }

    fn successor(&self) -> MutexGuard<'_, Option<StoreUuid>> {
        self.successor.lock().expect("no panic while it is held")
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
