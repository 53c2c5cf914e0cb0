//! Resources shared by all groups of a process, and group startup.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use env::task::{DiskQueue, Owner};
use env::time::Instant;
use env::{Env, Space};
use kv::Kv;
use openraft::errors::{Fatal, RaftError};
use tokio::sync::Semaphore;
use types::{Error, ErrorKind, PartitionId, ReplicaId, Result};

use crate::catch_up::CatchUp;
use crate::config::HostConfig;
use crate::damage::{CheckedStore, Damage};
use crate::election::ElectionTimer;
use crate::engine::{LogId, Runtime, TypeConfig};
use crate::error::OpenError;
use crate::gap::{self, Gap};
use crate::group::Group;
use crate::inspect::{InspectedStore, damaged, read_log};
use crate::lease::Lease;
use crate::limits::{SNAPSHOT_STREAM_COUNT_MAX, WAN_PROMISE};
use crate::link::{Link, StoreFailure};
use crate::log::{EntryId, Headroom, Log};
use crate::log_store::LogStore;
use crate::machine::{Machine, Raft};
use crate::peer::Peers;
use crate::proposer::Proposer;
use crate::reconcile::reconcile;
use crate::roster::Roster;
use crate::span::Spans;
use crate::state::StateStore;
use crate::{GroupStatus, Network, Role, StateMachine, blocking, error, label, skip};

/// The log, the store, the network, and the groups that run on them.
pub(crate) struct Shared {
    pub env: Env,
    pub config: HostConfig,
    pub kv: Arc<dyn Kv>,
    /// The same store.
    checked: Arc<CheckedStore>,
    /// Corruption found in the state store.
    damage: Damage,
    pub network: Arc<dyn Network>,
    pub log: Arc<Log>,
    pub link: Arc<Link>,
    /// Limits concurrent snapshot transfers across all groups.
    streams: Arc<Semaphore>,
    groups: Mutex<BTreeMap<PartitionId, Opened>>,
    /// Serializes group starts and prevents them after shutdown.
    starting: tokio::sync::Mutex<bool>,
}

/// A group and its restart state.
pub(crate) struct Opened {
    pub group: Arc<Group>,
    pub machine: Arc<dyn StateMachine>,
    pub restarts: u64,
    /// Why the last attempt to start it again failed.
    pub problem: Option<Error>,
    /// When to try again; `None` while it runs.
    pub retry_at: Option<Instant>,
}

impl Shared {
    /// Opens the log and the state store. Starts no groups.
    pub(crate) fn open(
        env: Env,
        InspectedStore { config, log }: InspectedStore,
        kv: Arc<dyn Kv>,
        network: Arc<dyn Network>,
    ) -> Result<Self, OpenError> {
        config.openraft(config.spans.is_wan())?;
        let damage = Damage::default();
        let checked = CheckedStore::new(kv, damage.clone());
        let kv: Arc<dyn Kv> = checked.clone();
        // Single-threaded tests outside the simulator must not wait on a real thread.
        let queue = match Owner::current().is_none() && blocking::is_single_threaded() {
            true => DiskQueue::inline(),
            false => DiskQueue::start("raft-log", &env.disk),
        };
        let log = Arc::new(blocking::run(|| Log::resume(&env, config.log_dir.clone(), queue, log))?);
        let roster = blocking::run(|| {
            refresh_headroom(&log, &*kv);
            let roster = Roster::open(kv.clone())?;
            label::write(&*env.disk, &config.log_dir, &*kv, &config.start)?;
            Ok(roster)
        });
        let roster = roster.map_err(damaged(OpenError::State))?;
        let link = Arc::new(Link::new(&config, log.clone(), roster));
        let streams = Arc::new(Semaphore::new(SNAPSHOT_STREAM_COUNT_MAX));
        let (groups, starting) = Default::default();
        Ok(Self { env, config, kv, checked, damage, network, log, link, streams, groups, starting })
    }

    /// All groups that were opened.
    pub(crate) fn groups(&self) -> Vec<Arc<Group>> {
        self.lock().values().map(|slot| slot.group.clone()).collect()
    }

    /// A group that was opened.
    pub(crate) fn group(&self, id: PartitionId) -> Option<Arc<Group>> {
        self.lock().get(&id).map(|slot| slot.group.clone())
    }

    /// A group's status; `None` if it has not been opened.
    pub(crate) fn status(&self, id: PartitionId) -> Option<GroupStatus> {
        let slots = self.lock();
        let slot = slots.get(&id)?;
        let status = slot.group.status();
        let is_broken =
            status.role == Role::Stopped || slot.group.gap.is_some() || slot.group.fork().is_some();
        let problem = slot.problem.clone().or(status.problem).filter(|_| is_broken);
        Some(GroupStatus { problem, restarts: slot.restarts, ..status })
    }

    /// Locks the table of groups.
    pub(crate) fn lock(&self) -> MutexGuard<'_, BTreeMap<PartitionId, Opened>> {
        self.groups.lock().expect("never poisoned: no panic inside")
    }

    /// Starts a group, or returns the running one.
    pub(crate) async fn open_group(
        &self,
        id: PartitionId,
        machine: Arc<dyn StateMachine>,
    ) -> Result<Arc<Group>> {
        let closed = self.starting.lock().await;
        if *closed {
            return Err(Error::unavailable("this node is stopping"));
        }
        if let Some(group) = self.group(id) {
            return Ok(group);
        }
        let group = self.start_group(id, machine.clone()).await?;
        let slot = Opened { group: group.clone(), machine, restarts: 0, problem: None, retry_at: None };
        self.lock().insert(id, slot);
        Ok(group)
    }

    /// Restarts a stopped group from disk.
    pub(crate) async fn restart_group(&self, id: PartitionId) -> Result<()> {
        let closed = self.starting.lock().await;
        if *closed {
            return Ok(());
        }
        self.start_again(id).await
    }

    /// Whether a group is being started or stopped on purpose.
    pub(crate) fn is_changing(&self) -> bool {
        self.starting.try_lock().is_err()
    }

    /// Restarts all groups with WAN timing, since openraft cannot change it while they run. One that fails to
    /// start stays stopped, and is retried like any other.
    pub(crate) async fn switch_to_wan(&self) {
        let closed = self.starting.lock().await;
        if *closed {
            return;
        }
        let running =
            Vec::from_iter(self.lock().values().map(|slot| (slot.group.clone(), slot.machine.clone())));
        for (group, _) in &running {
            group.stop().await;
        }
        self.link.switch_to_wan();
        for (old, machine) in running {
            if let Ok(group) = self.start_group(old.id, machine).await {
                self.lock().entry(old.id).and_modify(|slot| slot.group = group);
            }
        }
    }

    /// Stops a group. If `is_removed` then holds, unregisters it and calls `delete`; otherwise restarts it.
    pub(crate) async fn close_group(
        &self,
        id: PartitionId,
        is_removed: impl Future<Output = Result<()>>,
        delete: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        let closed = self.starting.lock().await;
        if *closed {
            return Err(Error::unavailable("this node is stopping"));
        }
        let Some(group) = self.group(id) else { return Ok(()) };
        group.stop().await;
        if let Err(e) = is_removed.await {
            self.start_again(id).await?;
            return Err(e);
        }
        self.lock().remove(&id);
        group.store.mark_deleted();
        delete.await
    }

    /// Stops a group, lets `rewrite` change its log given its voters, and restarts it.
    pub(crate) async fn rewrite_group<F: Future<Output = Result<()>>>(
        &self,
        id: PartitionId,
        rewrite: impl FnOnce(Vec<BTreeSet<ReplicaId>>) -> F,
    ) -> Result<()> {
        let closed = self.starting.lock().await;
        let group = self.group(id).filter(|_| !*closed);
        let group = group.ok_or_else(|| Error::unavailable(format!("partition {id} does not run here")))?;
        let voters = group.report().await?.map(|report| report.voters).unwrap_or_default();
        group.stop().await;
        let rewritten = rewrite(voters).await;
        self.start_again(id).await.and(rewritten)
    }

    async fn start_again(&self, id: PartitionId) -> Result<()> {
        let Some((old, machine)) =
            self.lock().get(&id).map(|slot| (slot.group.clone(), slot.machine.clone()))
        else {
            return Ok(());
        };
        old.stop().await;
        let group = self.start_group(id, machine).await?;
        if let Some(slot) = self.lock().get_mut(&id) {
            (slot.group, slot.problem, slot.retry_at) = (group, None, None);
            slot.restarts += 1;
        }
        Ok(())
    }

    /// Stops all groups permanently. They stay registered, so late callers get errors.
    pub(crate) async fn close(&self) {
        *self.starting.lock().await = true;
        for group in self.groups() {
            group.stop().await;
        }
    }

    async fn start_group(&self, id: PartitionId, machine: Arc<dyn StateMachine>) -> Result<Arc<Group>> {
        let rules = machine.clone();
        let (applied_sender, applied) = tokio::sync::watch::channel(0);
        let (store, machine, begin) = blocking::run(|| {
            let store = Arc::new(StateStore::open(self.kv.clone(), id)?);
            let begin = reconcile(&self.log, id, store.meta().log.as_ref().map(EntryId::from))?;
            if let Some(begin) = begin.filter(|_| !self.config.has_others) {
                return Err(gap::lost(id, begin));
            }
            let begin = begin.map(LogId::from);
            let skipped = skip::load(&*self.kv, id)?;
            let machine = Machine::new(store.clone(), machine, skipped, applied_sender, begin)
                .with_witness(&self.config, id);
            machine.announce_restored()?;
            Ok::<_, Error>((store, machine, begin))
        })?;
        let (halt, outgoing) = (machine.halt(), machine.outgoing());
        let had_voted = self.log.state(id).vote.is_some();
        let is_wan = self.link.is_wan();
        let span = if is_wan { self.config.spans.of(id) } else { Spans::default().of(id) };
        let peers = Peers {
            span: span.clone(),
            network: self.network.clone(),
            link: self.link.clone(),
            group: id,
            outgoing: outgoing.clone(),
            streams: self.streams.clone(),
        };
        let config = self.config.openraft(is_wan)?;
        let replica = self.config.replica;
        let raft = Raft::new(replica.0, config, peers, LogStore::new(self.log.clone(), id), machine);
        // Prefer the state machine's halt reason; openraft's error is only a consequence.
        let fatal = |e: Fatal<_>| halt.get().cloned().unwrap_or_else(|| error::fatal(id, &e));
        let raft = Runtime::scope(self.env.random.u64(), raft).await.map_err(|e| match e {
            RaftError::APIError(e) => Error::invalid(format!("inconsistent raft settings: {e}")),
            RaftError::Fatal(e) => fatal(e),
        })?;
        let is_sole_voter = is_sole_voter(&raft, replica).await.map_err(fatal)?;
        let catch_up = CatchUp::new(self.log.clone(), id, replica, is_sole_voter);
        // A sole voter need not wait for an election timeout.
        if is_sole_voter && begin.is_none() && catch_up.may_campaign() {
            raft.trigger().elect(false).await.map_err(fatal)?;
        }
        let (proposer, proposing) = Proposer::new(id, raft.clone(), span.clone());
        let promise = if is_wan { WAN_PROMISE } else { Duration::from_millis(self.config.election_ms.start) };
        let votes_after = if had_voted { promise } else { Duration::ZERO };
        let period = Duration::from_millis(self.config.heartbeat_ms);
        let election =
            is_wan.then(|| ElectionTimer::new(replica.node(), span.clone(), period, self.env.random.clone()));
        Ok(Arc::new(Group {
            id,
            replica,
            raft,
            rules,
            store,
            damage: self.damage.clone(),
            outgoing,
            log: self.log.clone(),
            applied,
            proposer,
            proposing: env::task::spawn(proposing),
            receiver: Default::default(),
            changing: Default::default(),
            lease: Lease::new(self.config.lease(), span, self.env.clock.clone()),
            votes_from: env::time::now() + votes_after,
            election,
            halt,
            gap: begin.map(|begin| Gap::new(id, begin)),
            catch_up,
            is_forked: false.into(),
        }))
    }

    /// Any failure that affects the whole store: a broken log, or a corrupt or unwritable state.
    pub(crate) fn find_failure(&self) -> Option<StoreFailure> {
        if let Some(e) = self.log.broken() {
            return Some(StoreFailure::Log(e));
        }
        let slots = self.lock();
        let halts = slots.values().filter_map(|slot| slot.problem.clone().or_else(|| slot.group.halted()));
        let damage = halts.filter(|e| e.kind() == ErrorKind::Corrupt).chain(self.damage.found()).next();
        damage.map(StoreFailure::State).or_else(|| self.checked.write_error().map(StoreFailure::Log))
    }

    /// Closes the state of a store that has failed, so that this process can open it again.
    pub(crate) fn release_if_failed(&self) {
        if self.link.check().is_err() || self.checked.write_error().is_some() {
            self.checked.close();
        }
    }
}

/// Opens the log and verifies that it belongs to this store.
pub(crate) fn open_log(env: &Env, config: &HostConfig, queue: DiskQueue) -> Result<Log, OpenError> {
    Ok(Log::resume(env, config.log_dir.clone(), queue, read_log(env, config)?)?)
}

/// Measures the free space, and holds or drops the ballast.
pub(crate) fn refresh_headroom(log: &Log, kv: &dyn Kv) {
    log.refresh_headroom();
    let Space { free, total } = log.space();
    if let Some(size) = Headroom::ballast(free, total) {
        kv.set_ballast(size);
        if size == 0 {
            log.refresh_headroom();
        }
    }
}

async fn is_sole_voter(raft: &Raft, replica: ReplicaId) -> Result<bool, Fatal<TypeConfig>> {
    raft.with_raft_state(move |state| state.membership_state.effective().voter_ids().eq([replica.0])).await
}
