//! The core of a metaserver, on which every service builds.
//!
//! Owns: this node's cluster map, the way to its replicas and to other leaders, and the write path. `view` adds the
//! read path.
//! Knows nothing of: the services, and the meaning of any request.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use env::Env;
use jobs::JobBoard;
use net::Caller;
use net::{Request, RevocationCache};
use proto::Call;
use proto::accounts::login_slot;
use proto::audit::Actor;
use proto::catalog::name_slot;
use proto::command::{Command, LEVEL_NEWEST, Logged, NamespaceCommand, Stamped};
use proto::groups::group_slot;
use proto::map::{ClusterMap, PartitionKind, ROOT, Role};
use proto::people::{PeopleChange, PeopleChanged, PeopleCommand};
use proto::seal::ClusterSecret;
use raft::{Group, Host};
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tracing::{debug, warn};
use tree::root;
use types::DeviceId;
use types::RevocationId;
use types::limits::{COMMAND_SIZE_MAX, LEADER_ATTEMPT_TIMEOUT};
use types::{
    Error, FeatureLevel, Login, Millis, NamespaceId, NamespaceName, NodeId, PartitionId, Principal, Result,
    Slot, TenantId,
};

use super::duty;
use crate::batches::Batches;
use crate::board::Board;
use crate::clock_trust::{ClockTrust, Clocks};
use crate::limits::NODE_WATCH_PERIOD;
use crate::links::Links;
use crate::readers::Readers;

type GroupLookups = Batches<Principal, proto::organisation::Affiliation>;

/// What the core takes from a metaserver's configuration.
pub(super) struct CoreConfig {
    pub host: Host,
    pub secret: ClusterSecret,
    pub links: Arc<dyn Links>,
    pub revocation_cache: RevocationCache,
    pub known_time: Option<Millis>,
    pub core_count: usize,
    pub jobs: JobBoard,
    pub has_provider: bool,
}

/// This node's replicas, the cluster map, and the read and write paths.
#[derive(Debug)]
pub(super) struct Metaserver {
    pub env: Env,
    pub node: NodeId,
    pub host: Host,
    pub secret: ClusterSecret,
    pub links: Arc<dyn Links>,
    pub revocation_cache: RevocationCache,
    pub readers: Readers,
    pub jobs: JobBoard,
    pub board: Arc<Board>,
    /// Whether an identity provider is configured.
    pub has_provider: bool,
    /// For each namespace whose locks were checked: the newest revocation at that time, and when the next check is due.
    pub checked_locks: Mutex<BTreeMap<NamespaceId, (RevocationId, env::time::Instant)>>,
    /// For each tenant, the lookups of people's groups.
    pub group_lookups: Mutex<BTreeMap<TenantId, Arc<GroupLookups>>>,
    map: watch::Sender<Arc<ClusterMap>>,
    known_time: Option<Millis>,
    retired: AtomicBool,
    started: env::time::Instant,
}

impl Metaserver {
    pub(super) fn new(env: Env, config: CoreConfig, map: watch::Sender<Arc<ClusterMap>>) -> Self {
        let CoreConfig { host, secret, links, revocation_cache, known_time, core_count, jobs, has_provider } =
            config;
        Self {
            // Not from the random source, whose draws the simulator's seeds depend on.
            board: Arc::new(Board::new(env.clock.wall().0 << 20 ^ host.replica().node().0 << 56)),
            checked_locks: Mutex::default(),
            group_lookups: Mutex::default(),
            env,
            node: host.replica().node(),
            host,
            secret,
            links,
            revocation_cache,
            readers: Readers::new(core_count),
            jobs,
            has_provider,
            map,
            known_time,
            retired: AtomicBool::new(false),
            started: env::time::now(),
        }
    }

    /// The newest map that this node knows.
    pub(super) fn map(&self) -> Arc<ClusterMap> {
        self.map.borrow().clone()
    }

    pub(super) fn watch_map(&self) -> watch::Receiver<Arc<ClusterMap>> {
        self.map.subscribe()
    }

    /// The map in the local root replica, which may be ahead of [`Metaserver::map`].
    pub(super) fn current_map(&self) -> Result<ClusterMap> {
        self.root()?.read(|state| root::map(state))?.ok_or_else(not_initialised)
    }

    /// Publishes every map that the root partition decides on.
    pub(super) async fn follow_map(self: Arc<Self>) {
        while !self.is_retired() {
            // Ends when the group stops. The group may be restarted later.
            if let Some(group) = self.host.group(ROOT) {
                self.follow_map_of(&group).await;
            }
            env::time::sleep(NODE_WATCH_PERIOD).await;
        }
    }

    async fn follow_map_of(&self, group: &Group) {
        let mut applied = group.watch_applied();
        loop {
            match group.read(|state| root::map(state)) {
                Ok(Some(map)) => {
                    self.map.send_if_modified(|current| {
                        let newer = map.epoch > current.epoch;
                        if newer {
                            *current = Arc::new(map);
                        }
                        newer
                    });
                }
                Ok(None) => {}
                Err(e) => warn!("the cluster map cannot be read: {e}"),
            }
            if applied.changed().await.is_err() {
                return; // The group was shut down.
            }
        }
    }

    pub(super) fn partition_of(&self, namespace: NamespaceId) -> PartitionId {
        self.map.borrow().namespace_partition(namespace)
    }

    pub(super) fn login_partition(&self, login: &Login) -> PartitionId {
        self.map.borrow().tree_partition(login_slot(login))
    }

    pub(super) fn name_partition(&self, name: &NamespaceName) -> PartitionId {
        self.map.borrow().tree_partition(name_slot(name))
    }

    pub(super) fn tenant_partition(&self, tenant: TenantId) -> PartitionId {
        self.map.borrow().tree_partition(group_slot(tenant))
    }

    pub(super) fn group(&self, partition: PartitionId) -> Result<Arc<Group>> {
        self.host.group(partition).ok_or_else(|| {
            Error::stale_epoch(format!("partition {partition} is not on node {}: refresh the map", self.node))
        })
    }

    /// The local root replica; `StaleEpoch` if there is none.
    pub(super) fn root(&self) -> Result<Arc<Group>> {
        self.group(ROOT)
    }

    /// A tree partition; `Invalid` for any other kind.
    pub(super) fn tree_group(&self, partition: PartitionId) -> Result<Arc<Group>> {
        let group = self.group(partition)?;
        if self.map.borrow().partition(partition)?.kind != PartitionKind::Tree {
            return Err(Error::invalid(format!("partition {partition} has no namespaces")));
        }
        Ok(group)
    }

    pub(super) fn kind_of(&self, partition: PartitionId) -> Result<PartitionKind> {
        Ok(self.map.borrow().partition(partition)?.kind)
    }

    pub(super) fn is_tree(&self, group: &Group) -> bool {
        self.map.borrow().partition(group.id()).is_ok_and(|partition| partition.kind == PartitionKind::Tree)
    }

    /// The tree partitions that this node leads.
    pub(super) fn led_trees(&self) -> Vec<Arc<Group>> {
        let groups = self.host.groups().into_iter();
        groups.filter(|group| group.is_leader() && self.is_tree(group)).collect()
    }

    pub(super) fn require_leader(&self, partition: PartitionId) -> Result<()> {
        if self.group(partition)?.is_leader() {
            return Ok(());
        }
        Err(Error::stale_epoch(format!("node {} does not lead partition {partition}", self.node)))
    }

    pub(super) fn require_root_leader(&self) -> Result<()> {
        if self.root()?.is_leader() {
            return Ok(());
        }
        Err(Error::stale_epoch(format!("node {} does not lead the root partition", self.node)))
    }

    /// `Denied` unless the map gives the node the meta role. A certificate proves only its identity.
    pub(super) fn require_meta_node(&self, node: NodeId) -> Result<()> {
        match self.map.borrow().nodes.get(&node) {
            Some(info) if info.roles.contains(&Role::Meta) => Ok(()),
            Some(_) => {
                Err(Error::denied(format!("node {node} holds no metadata and cannot take part in Raft")))
            }
            None => Err(Error::stale_epoch(format!("node {node} is not in the map of node {}", self.node))),
        }
    }

    /// `Denied` unless the map says that the node stores data and so needs the keys.
    pub(super) fn require_block_node(&self, node: NodeId) -> Result<()> {
        match self.map.borrow().nodes.get(&node) {
            Some(info) if info.roles.contains(&Role::Block) => Ok(()),
            Some(_) => Err(Error::denied(format!(
                "node {node} holds no disks: it may neither have keys nor register chunks"
            ))),
            None => Err(Error::stale_epoch(format!("node {node} is not in the map of node {}", self.node))),
        }
    }

    /// Raises a partition to this release's feature level, unless it is there.
    pub(super) async fn raise_level(&self, group: &Group) -> Result<()> {
        if group.read(|state| tree::level(state))? < LEVEL_NEWEST {
            let raise = group.propose(Logged::set_level(LEVEL_NEWEST)).await?;
            let level: FeatureLevel = tree::decode_answer(&raise.reply)?;
            debug!(partition = %group.id(), %level, "raised the feature level");
        }
        Ok(())
    }

    /// Replicates a command and returns the result of `apply`. All proposals go through here, so each is
    /// applied at the newest feature level.
    pub(super) async fn propose<C: Command, T: DeserializeOwned>(
        &self,
        partition: PartitionId,
        command: C,
    ) -> Result<T> {
        let group = self.group(partition)?;
        duty::check(&command)?;
        let bytes = Stamped { time: self.env.clock.wall(), command }.encode();
        if bytes.len() > COMMAND_SIZE_MAX {
            return Err(Error::invalid(format!(
                "the request becomes a command of {} bytes, at most {COMMAND_SIZE_MAX} are allowed: send it in parts",
                bytes.len()
            )));
        }
        self.raise_level(&group).await?;
        super::attempts::check(&group)?;
        tree::decode_answer(&group.propose(bytes).await?.reply).inspect_err(|e| {
            if e.kind() == types::ErrorKind::Internal {
                tracing::error!(%partition, "a command has failed: {e}");
            }
        })
    }

    /// Adds a device, token, key or link, and records which credential has made it (I-SCOPE).
    pub(super) async fn add_credential(
        &self,
        caller: &Caller,
        actor: Actor,
        login: &Login,
        change: PeopleChange,
    ) -> Result<DeviceId> {
        let command = NamespaceCommand::People(Box::new(PeopleCommand { actor, change }));
        self.propose_credential(caller, login, command).await
    }

    /// Like [`Self::add_credential`], for a whole command.
    pub(super) async fn propose_credential(
        &self,
        caller: &Caller,
        login: &Login,
        mut command: NamespaceCommand,
    ) -> Result<DeviceId> {
        let partition = self.login_partition(login);
        if let Some(pass) = &caller.pass {
            command = NamespaceCommand::OnDevice(pass.device, Box::new(command));
        }
        let changed: PeopleChanged = self.propose(partition, command).await?;
        changed.device.ok_or_else(|| Error::internal("a credential was created without an id"))
    }

    /// Replicates an account or permission change in a partition.
    pub(super) async fn change_people(
        &self,
        partition: PartitionId,
        actor: Actor,
        change: PeopleChange,
    ) -> Result<PeopleChanged> {
        let command = PeopleCommand { actor, change };
        self.propose(partition, NamespaceCommand::People(Box::new(command))).await
    }

    /// Asks the leader of any partition, this node included.
    pub(super) async fn ask_partition<Q: Call>(
        &self,
        partition: PartitionId,
        question: &Q,
    ) -> Result<Q::Answer> {
        let request = Request::of(question, Bytes::new());
        self.links.ask(partition, request, LEADER_ATTEMPT_TIMEOUT).await?.answer::<Q>()
    }

    /// Asks the leader of the partition that has a slot, following the slot if it moves.
    pub(super) async fn ask_slot<Q: Call>(&self, slot: Slot, question: &Q) -> Result<Q::Answer> {
        let request = Request::of(question, Bytes::new());
        self.links.ask_slot(slot, request, LEADER_ATTEMPT_TIMEOUT).await?.answer::<Q>()
    }

    pub(super) fn clocks(&self) -> Clocks {
        (self.env.clock.boot(), self.env.clock.agreed())
    }

    /// Creates the clock check for time-based deletion, given the length of a day.
    pub(super) fn clock_trust(&self, day: Duration) -> ClockTrust {
        ClockTrust::new(self.clocks(), self.known_time, day)
    }

    pub(super) fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }

    /// Tells the background tasks to stop.
    pub(super) fn retire(&self) {
        self.retired.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_retired(&self) -> bool {
        self.retired.load(Ordering::Relaxed)
    }

    /// The error that releases waiters when a replica stops.
    pub(super) fn stopped(&self) -> Error {
        Error::stale_epoch(format!("the replica on node {} has stopped: ask another voter", self.node))
    }
}

pub(super) fn not_initialised() -> Error {
    Error::unavailable("the cluster is still being initialised")
}
