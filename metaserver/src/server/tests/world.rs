//! A cluster of metaservers in one process, on tokio's paused clock.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use env::Env;
use env::disk::SimDisk;
use kv::{Batch, Durability, Kv, Order, Read};
use net::{Authority, KeyPair, Reply, Request, RevocationCache, Service, Web};
use proto::Call;
use proto::cluster::{Joined, RegisterDisks};
use proto::command::{Bootstrap, FirstCertificate, IndexCommand, Stamped};
use proto::keys::{Unlock, UnlockKey};
use proto::map::{ClusterMap, ROOT, Role};
use proto::namespace::{Mode, Op, WriteNamespace, Written};
use raft::{Group, Host, HostConfig, Last};
use tokio::sync::watch;
use tree::root;
use types::limits::{GC_PERIOD_DEFAULT, META_DOWN_OUT_DEFAULT, NODE_CERTIFICATE_VALIDITY};
use types::{
    DiskUuid, GcEpoch, Identity, Millis, NamespaceId, NamespaceName, NodeId, PartitionId, Profile, RequestId,
    Result,
};

use super::super::core::Metaserver;
use super::backup::CountedBackups;
use super::fixtures::{
    ANN_HOME, CLUSTER, SECRET, UNLOCK, admin, ann, caller, eventually, heartbeat, join_with, new_node, node,
    replica, start, token_for, with_roles,
};
use super::hooks::WebhookReceiver;
use super::late::LateKv;
use super::links::Links;
use super::push::PushService;
use crate::{Config, MetaService, ProviderConfig, Signer, Unlocking};

/// Node state that survives a restart.
struct Machine {
    env: Env,
    kv: LateKv,
    map: watch::Sender<Arc<ClusterMap>>,
    unlock: UnlockKey,
    revocation_cache: RevocationCache,
}

/// The cluster.
pub struct World {
    pub env: Env,
    pub net: Links,
    down_out: Duration,
    /// By default leaders do not move, so tests know which node to call.
    leader_stay: Duration,
    bootstrap: Bootstrap,
    machines: BTreeMap<NodeId, Machine>,
    /// The nodes' scheduled backups.
    pub backups: Arc<CountedBackups>,
    /// The identity provider for nodes started from now on.
    pub provider: Option<(ProviderConfig, Arc<dyn Web>)>,
    /// The recorded webhook deliveries.
    pub webhook_receiver: Arc<WebhookReceiver>,
    pub push_service: Arc<PushService>,
    /// The protection window in the configuration of nodes started from now on.
    pub first_window: Duration,
    /// Their mail server.
    pub connected: crate::Connected,
}

/// The length of a day for lifecycle rules and for version and trash retention.
pub const EXPIRY_DAY: Duration = Duration::from_secs(10);

fn first(identity: Identity, env: &Env) -> FirstCertificate {
    let issued = env.clock.wall();
    FirstCertificate { identity, issued, expires: issued.plus(NODE_CERTIFICATE_VALIDITY.as_millis() as u64) }
}

fn signer(env: Env) -> Signer {
    Signer(Arc::new(move |authority, request, terms| {
        Authority::from_pem(authority)?.sign(request, terms, &env)
    }))
}

impl World {
    /// A cluster of one metaserver, with Ann's namespace.
    pub async fn one() -> Self {
        Self::one_with(META_DOWN_OUT_DEFAULT, Duration::MAX).await
    }

    /// As [`World::one`], with these settings.
    pub async fn one_with(down_out: Duration, leader_stay: Duration) -> Self {
        Self::founded(down_out, leader_stay, 2).await
    }

    async fn founded(down_out: Duration, leader_stay: Duration, index_partitions: u32) -> Self {
        let env = Env::simulated(1);
        let net = Links::new();
        let bootstrap = Bootstrap {
            cluster: CLUSTER,
            profile: Profile { k: 2, m: 1 },
            pg_count: 4,
            tree_partitions: 2,
            index_partitions,
            secrets: root::Secrets {
                authority: Authority::create(&env, CLUSTER).unwrap().to_pem(),
                secret: SECRET,
            }
            .seal(&UNLOCK),
            keys: root::initial_key_ring(&UNLOCK, &mut || env.random.bytes(), Millis(1)),
            node: new_node(1, &[Role::Meta, Role::Block]),
            certificates: [node(1), admin()].map(|identity| first(identity, &env)).into(),
        };
        let map = root::bootstrap_map(&bootstrap);
        let machines = BTreeMap::new();
        let backups = Arc::new(CountedBackups { capacity: 1000.into(), ..Default::default() });
        let (provider, webhook_receiver, push_service) = Default::default();
        let mut world = Self {
            env,
            net,
            down_out,
            leader_stay,
            bootstrap,
            machines,
            backups,
            provider,
            webhook_receiver,
            push_service,
            first_window: Duration::ZERO,
            connected: Default::default(),
        };
        world.add(1, map).await;
        assert_eq!(world.create_namespace("ann", &ann()).await, ANN_HOME);
        world
    }

    /// Gives node 1 as many disks as the profile needs, so that chunks can be placed.
    pub async fn add_disks(&self) {
        let disks = (1..=3).map(|id| (DiskUuid([id; 16]), 100)).collect();
        self.ask(1, &super::fixtures::node(1), &RegisterDisks { node: NodeId(1), disks }).await.unwrap();
    }

    /// A cluster of three metaservers that all vote; the first leads everything.
    pub async fn three() -> Self {
        Self::three_with_indexes(2).await
    }

    /// As [`World::three`], with this many index partitions.
    pub async fn three_with_indexes(count: u32) -> Self {
        let mut world = Self::founded(META_DOWN_OUT_DEFAULT, Duration::MAX, count).await;
        for id in [2, 3] {
            let joined = world.join(id, &[Role::Meta]).await;
            world.add(id, joined.map).await;
        }
        world.until("three voters everywhere", || world.has_voters(&[1, 2, 3], &[1, 2, 3])).await;
        assert!(world.map(1).partitions.iter().all(|p| world.group(1, p.id).is_leader()));
        world
    }

    /// Joins a node, which sends heartbeats from now on.
    pub async fn join(&self, id: u64, roles: &[Role]) -> Joined {
        let token = self.ask(1, &admin(), &token_for(1)).await.unwrap();
        let request = KeyPair::create().unwrap().request().unwrap();
        let join = join_with(token.secret, request, id, roles);
        let joined = self.ask(1, &Identity::Anonymous, &join).await.unwrap();
        assert_eq!(joined.node, NodeId(id));
        self.net.set_heartbeat(with_roles(heartbeat(id), roles));
        joined
    }

    /// Starts a new metaserver that knows `map`.
    pub async fn add(&mut self, id: u64, map: ClusterMap) {
        self.net.set_heartbeat(heartbeat(id));
        let random = env::Random::seeded(100 + id);
        let env = Env { disk: Arc::new(SimDisk::new(id)), random, ..self.env.clone() };
        let map = watch::channel(Arc::new(map)).0;
        self.net.follow(id, map.clone());
        let revocation_cache = RevocationCache::new(env.clock.clone());
        env::task::spawn(super::people::follow(self.net.links_of(id), id, revocation_cache.clone()));
        let kv = LateKv::new(id);
        let machine = Machine { env, kv, map, unlock: UNLOCK, revocation_cache };
        self.machines.insert(NodeId(id), machine);
        self.start(id).await;
    }

    /// Stops a metaserver and starts it with another unlock key.
    pub async fn restart_with(&mut self, id: u64, unlock: UnlockKey) -> Result<()> {
        self.stop(id).await;
        self.machines.get_mut(&NodeId(id)).unwrap().unlock = unlock;
        self.try_start(id).await
    }

    /// Starts a metaserver from its persisted state.
    pub async fn start(&self, id: u64) {
        self.try_start(id).await.unwrap();
    }

    async fn try_start(&self, id: u64) -> Result<()> {
        let machine = &self.machines[&NodeId(id)];
        let (env, network) = (machine.env.clone(), self.net.line(id));
        let host = HostConfig::new(replica(id), start(id), Last::default(), PathBuf::from("/log"));
        let host = Host::open(env.clone(), host, Arc::new(machine.kv.clone()), network).await.unwrap();
        let config = Config {
            host,
            secret: SECRET,
            unlocking: Arc::new(crate::UnlockKeys::new(
                Unlocking { key: machine.unlock.clone(), how: Unlock::File(machine.unlock.clone()) },
                Vec::new(),
                Box::new(|| Err(types::Error::not_found("no key lies ready"))),
            )),
            bootstrap: (id == 1).then(|| self.bootstrap.clone()),
            signer: signer(env.clone()),
            down_out: self.down_out,
            expiry_day: EXPIRY_DAY,
            known_time: None,
            core_count: 8,
            gc_period: GC_PERIOD_DEFAULT,
            gc_grace: EXPIRY_DAY,
            leader_stay: self.leader_stay,
            revocation_cache: machine.revocation_cache.clone(),
            links: self.net.links_of(id),
            backups: self.backups.clone(),
            archives: None,
            jobs: Default::default(),
            first_window: self.first_window,
            connected: self.connected.clone(),
            provider: self.provider.clone(),
            web: self.webhook_receiver.clone(),
            push: crate::PushConfig { services: vec!["push.test".into()], web: self.push_service.clone() },
        };
        let server = MetaService::start(env, config, machine.map.clone()).await?;
        self.net.attach(id, server);
        Ok(())
    }

    /// Stops a metaserver; its heartbeats continue.
    pub async fn stop(&self, id: u64) {
        let server = self.server(id);
        self.net.detach(id);
        server.shutdown().await;
    }

    /// A node's view of revocations.
    pub fn revocation_cache(&self, id: u64) -> RevocationCache {
        self.machines[&NodeId(id)].revocation_cache.clone()
    }

    pub fn server(&self, id: u64) -> Arc<MetaService> {
        self.net.server(id)
    }

    pub fn core(&self, id: u64) -> Arc<Metaserver> {
        self.server(id).services.base.server.clone()
    }

    /// The map as a node knows it.
    pub fn map(&self, id: u64) -> Arc<ClusterMap> {
        self.machines[&NodeId(id)].map.borrow().clone()
    }

    pub fn group(&self, id: u64, partition: PartitionId) -> Arc<Group> {
        self.core(id).group(partition).unwrap()
    }

    /// True if every node in `seen_by` sees exactly these nodes as the current and intended voters of every
    /// partition.
    pub fn has_voters(&self, nodes: &[u64], seen_by: &[u64]) -> bool {
        let voters = BTreeSet::from_iter(nodes.iter().map(|id| replica(*id)));
        seen_by.iter().all(|id| {
            let server = self.core(*id);
            self.map(*id).partitions.iter().all(|partition| {
                let wanted: BTreeSet<_> = partition.voters.iter().map(|id| replica(id.0)).collect();
                let found = server.group(partition.id).map(|group| group.voters());
                wanted == voters && found == Ok(wanted)
            })
        })
    }

    /// Which of the servers leads a partition and can prove it.
    pub async fn leader(&self, partition: PartitionId) -> u64 {
        let ids = self.net.serving();
        eventually("a leader", async || {
            for id in &ids {
                let Ok(group) = self.core(*id).group(partition) else { continue };
                if group.is_leader() && group.linearize().await.is_ok() {
                    return Some(*id);
                }
            }
            None
        })
        .await
    }

    /// Makes another node the leader of a partition.
    pub async fn transfer(&self, partition: PartitionId, target: u64) {
        let leader = self.leader(partition).await;
        self.group(leader, partition).transfer_leader(replica(target)).await.unwrap();
        eventually("the new leader", async || (self.leader(partition).await == target).then_some(())).await;
    }

    /// Sends a raw request to a node.
    pub async fn send(&self, id: u64, who: &Identity, request: Request) -> Result<Reply> {
        self.server(id).call(&caller(who), request, env::time::now()).await
    }

    /// Sends a typed request to a node.
    pub async fn ask<Q: Call>(&self, id: u64, who: &Identity, question: &Q) -> Result<Q::Answer> {
        self.send(id, who, Request::of(question, Bytes::new())).await?.answer::<Q>()
    }

    /// Creates a namespace for a user directly, since no method does.
    pub async fn create_namespace(&self, name: &str, owner: &Identity) -> NamespaceId {
        let name = NamespaceName::parse(name).unwrap();
        self.server(1).services.data.catalog.put_namespace(name, owner.to_string()).await.unwrap()
    }

    /// A batch for Ann's namespace, under a request id of its own.
    pub fn batch(&self, mode: Mode, ops: Vec<Op>) -> WriteNamespace {
        WriteNamespace { namespace: ANN_HOME, request: RequestId(self.env.random.bytes()), mode, ops }
    }

    /// Has Ann make changes that must all succeed, through the first node.
    pub async fn write(&self, ops: Vec<Op>) -> Written {
        let written = self.ask(1, &ann(), &self.batch(Mode::Atomic, ops)).await.unwrap();
        assert!(written.results.iter().all(Result::is_ok), "{written:?}");
        written
    }

    /// Waits until `done`, for a simulated minute at most.
    pub async fn until(&self, what: &str, done: impl Fn() -> bool) {
        eventually(what, async || done().then_some(())).await;
    }

    /// A hash of everything a node has stored: unchanged if nothing was written.
    pub fn state(&self, id: u64) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new();
        let mut add = |key: &[u8], value: &[u8]| {
            hasher.update(&(key.len() as u64).to_le_bytes()).update(key);
            hasher.update(&(value.len() as u64).to_le_bytes()).update(value);
            ControlFlow::Continue(())
        };
        self.kv(id).scan(b"", b"", Order::Forward, &mut add).unwrap();
        hasher.finalize()
    }

    /// Counts a node's rows for a partition, both state and bookkeeping.
    pub fn row_count(&self, id: u64, partition: PartitionId) -> usize {
        let mut count = 0;
        for table in [b"m", b"s", b"k"] {
            let prefix = [&table[..], &partition.0.to_be_bytes()].concat();
            let mut visit = |_: &[u8], _: &[u8]| {
                count += 1;
                ControlFlow::Continue(())
            };
            self.kv(id).scan(&prefix, &kv::prefix_end(&prefix), Order::Forward, &mut visit).unwrap();
        }
        count
    }

    /// A node's key-value store.
    pub fn kv(&self, id: u64) -> &LateKv {
        &self.machines[&NodeId(id)].kv
    }

    /// The files of a node's log.
    pub fn log(&self, id: u64) -> Vec<Vec<u8>> {
        let (disk, dir) = (&self.machines[&NodeId(id)].env.disk, PathBuf::from("/log"));
        disk.read_dir(&dir).unwrap().iter().filter_map(|name| disk.read(&dir.join(name)).ok()).collect()
    }

    /// Begins a GC epoch in an index partition.
    pub async fn set_gc_epoch(&self, partition: PartitionId, epoch: GcEpoch) {
        let (group, command) = (self.group(1, partition), IndexCommand::Advance(epoch));
        group.propose(Stamped { time: self.now(), command }.encode()).await.unwrap();
    }

    /// Overwrites every state row on the first node with garbage.
    pub fn corrupt_rows(&self) {
        let mut batch = Batch::new();
        let mut visit = |key: &[u8], _: &[u8]| {
            batch.put(key, &[0]);
            ControlFlow::Continue(())
        };
        self.kv(1).scan(b"s", b"t", Order::Forward, &mut visit).unwrap();
        self.kv(1).write(batch, Durability::Buffered).unwrap();
    }

    pub fn now(&self) -> Millis {
        self.env.clock.wall()
    }

    /// The latest map committed in the root partition.
    pub fn committed_map(&self) -> ClusterMap {
        self.group(1, ROOT).read(|state| root::map(state)).unwrap().unwrap()
    }
}
