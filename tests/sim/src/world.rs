//! The simulated world: nodes with their disks, stores, clocks and processes, clients, and the network between them.

mod archive;
mod fleet;
mod machine;
pub mod regions;
mod shape;
pub mod share;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use client::{Cluster, Endpoints};
use env::disk::SimDisk;
use env::{Disk, Env, Random};
use net::testing::{Jitter, LinkFaults, Switchboard};
use net::{Dial, Transport};
use node::config::NodeConfig;
use node::{JoinToken, Platform};
use oracle::{DialerFactory, Inventory};
use proto::certificates::{CreateToken, Grant};
use proto::map::Role;
use types::{Identity, NodeId, Result, limits};

use crate::plan::MetadataDamage;
use crate::platform::SimPlatform;
use crate::trace::Trace;
use crate::witness::AppliedEntries;
use machine::SimNode;
pub use shape::Shape;

/// Address of the observer that inspects disks.
const OBSERVER: ([u8; 4], u16) = ([10, 2, 0, 1], 1);

/// Nodes and the network between them.
pub struct World {
    /// Randomness for choices not made by a component.
    pub random: Random,
    /// The simulated network. An address opens when its node starts.
    pub network: Switchboard,
    /// Every entry that a node has applied.
    pub(crate) applied: Arc<AppliedEntries>,
    trace: Trace,
    nodes: Vec<SimNode>,
    /// Machines that were taken out of service.
    away: Vec<SimNode>,
    /// 1 in a world without regions.
    region_count: u8,
}

/// The links of a healthy world.
pub fn healthy_links() -> LinkFaults {
    let delay = limits::SIM_LATENCY;
    LinkFaults { delay, jitter: Jitter::Uniform(delay), ..LinkFaults::default() }
}

impl World {
    /// A world in which nothing runs yet. What happens in it is written to `trace`.
    pub fn new(seed: u64, shape: Shape, trace: &Trace) -> Self {
        let random = Random::seeded(seed);
        let network = Switchboard::seeded(Random::seeded(random.u64()));
        network.set_default(healthy_links());
        let links = trace.clone();
        network.on_event(move |event| links.link(*event));
        let applied = Arc::default();
        let node = |number: u64| SimNode::new(number, shape, &random, &network, &applied);
        let nodes = (1..=shape.nodes).map(node).collect();
        Self { random, network, applied, trace: trace.clone(), nodes, away: Vec::new(), region_count: 1 }
    }

    /// Bootstraps the cluster on node 1, then joins and starts the others.
    pub async fn bootstrap(&mut self) -> Result<()> {
        let token = self.begin().await?;
        for id in self.ids().split_off(1) {
            self.join(id, &token).await?;
            self.start(id).await?;
        }
        Ok(())
    }

    /// Changes the configuration that each node next starts with.
    pub fn configure(&mut self, change: impl Fn(&mut NodeConfig)) {
        self.nodes.iter_mut().for_each(|node| change(&mut node.config));
    }

    /// Bootstraps and starts node 1, and returns a join token.
    pub async fn begin(&mut self) -> Result<JoinToken> {
        let first = &mut self.nodes[0];
        first
            .run_setup_step(|env, platform, config| async move { node::init(&env, &*platform, &config) })
            .await?;
        first.start().await?;
        let admin = self.client(0).await?;
        self.add_regions(&admin).await?;
        let (grant, uses) = (Grant::Join(Role::Meta), self.nodes.len() as u32);
        let secret = admin.ask_root(&CreateToken { grant, uses, valid_ms: 3_600_000 }).await?.secret;
        let control = self.nodes[..if self.region_count > 1 { self.nodes.len() } else { 1 }]
            .iter()
            .map(|node| node.config.control)
            .collect();
        Ok(JoinToken { secret, control, authority: String::new() })
    }

    /// Joins a node without starting it.
    pub async fn join(&mut self, id: NodeId, token: &JoinToken) -> Result<()> {
        let token = token.clone();
        let step = |env, platform: Arc<dyn Platform>, config| async move {
            node::join(&env, &*platform, &config, &token).await
        };
        self.node(id).member = self.node(id).run_setup_step(step).await?;
        Ok(())
    }

    /// The address of a client. Clients have no disk that outlives them.
    pub fn client_address(number: u64) -> SocketAddr {
        SocketAddr::from(([10, 1, 0, number as u8 + 1], 1))
    }

    /// A separate client with administrator rights.
    pub async fn client(&self, number: u64) -> Result<Arc<Cluster>> {
        self.connect(number, Identity::Admin("admin".to_owned())).await
    }

    async fn connect(&self, number: u64, identity: Identity) -> Result<Arc<Cluster>> {
        let env = Env { disk: Arc::new(SimDisk::new(number)), ..Env::simulated(self.random.u64()) };
        let dial = self.network.dialer(Self::client_address(number), identity);
        let addresses = self.nodes.iter().map(|node| node.config.native).collect();
        let endpoints = Endpoints { addresses, transport: Transport::Quic };
        let cluster = Cluster::connect(env, dial, endpoints, limits::SIM_CONNECT_TIMEOUT).await?;
        if self.nodes.len() > 1 {
            return Ok(cluster);
        }
        // A real client polls the map. This one stops once it knows a second live node, so that stale maps are exercised.
        let knows_one_node =
            |cluster: &Arc<Cluster>| cluster.map().nodes.values().filter(|node| node.up).count() <= 1;
        let polled = Arc::downgrade(&cluster);
        env::task::spawn(async move {
            while let Some(cluster) = polled.upgrade().filter(knows_one_node) {
                cluster.refresh_map(cluster.map().epoch).await;
                drop(cluster);
                env::time::sleep(limits::SIM_HEAL_PERIOD).await;
            }
        });
        Ok(cluster)
    }

    /// A client that acts for signed-in users, like this node's front end.
    pub async fn front_end(&self, number: u64, node: NodeId) -> Result<Arc<Cluster>> {
        self.connect(number, Identity::Node(node)).await
    }

    /// Network access for anonymous users and session token holders.
    pub fn dialers(&self, number: u64) -> DialerFactory {
        let (network, address) = (self.network.clone(), Self::client_address(number));
        Arc::new(move |pass| match pass {
            Some(pass) => network.dialer_with_pass(address, pass),
            None => network.dialer(address, Identity::Anonymous),
        })
    }

    /// Network access for an outside observer posing as `identity`.
    pub fn dialer(&self, identity: Identity) -> Arc<dyn Dial> {
        self.network.dialer(SocketAddr::from(OBSERVER), identity)
    }

    /// All nodes.
    pub fn ids(&self) -> Vec<NodeId> {
        self.nodes.iter().map(|node| node.id).collect()
    }

    /// A node's address. All its ports are on one machine.
    pub fn address(&self, id: NodeId) -> SocketAddr {
        self.get(id).config.native
    }

    /// A node's disk.
    pub fn disk(&self, id: NodeId) -> &SimDisk {
        &self.get(id).disk
    }

    /// A node's stores.
    pub fn platform(&self, id: NodeId) -> &SimPlatform {
        &self.get(id).platform
    }

    /// Starts a node's process and returns once it is serving.
    pub async fn start(&mut self, id: NodeId) -> Result<()> {
        self.trace.note(format_args!("node {id} starts"));
        self.network.rejoin(self.address(id));
        self.node(id).start().await.map_err(|e| e.context(format!("start node {id}")))
    }

    /// Simulates power loss: the process dies, the machine goes silent, and unsynced data is lost.
    pub fn crash(&mut self, id: NodeId) {
        self.trace.note(format_args!("node {id} loses power"));
        self.network.isolate(self.address(id));
        let network = self.network.clone();
        self.node(id).crash(&network);
    }

    /// Copies the data directory of a node, for [`MetadataDamage::RolledBack`] and
    /// [`MetadataDamage::NodeRolledBack`].
    pub fn snapshot_data(&mut self, id: NodeId) {
        let node = self.node(id);
        node.copy = Some((node.disk.image(), node.platform.image()));
    }

    /// Damages a node's metadata. Its process must be stopped.
    pub fn damage_metadata(&mut self, id: NodeId, damage: MetadataDamage) {
        self.trace.note(format_args!("damages the metadata of node {id}: {damage:?}"));
        self.node(id).damage_metadata(damage);
    }

    /// Empties a directory on a node. Its process must be stopped.
    pub fn lose_files(&mut self, id: NodeId, dir: &Path) {
        let disk = self.node(id).disk.reopen();
        let names = disk.read_dir(dir).expect("a disk that was used has this directory");
        let removed = names.iter().try_for_each(|name| disk.remove_file(&dir.join(name)));
        removed.and_then(|()| disk.sync_dir(dir)).expect("a healthy disk removes files");
    }

    /// Shifts a node's wall clock by this many milliseconds.
    pub fn jump_clock(&self, id: NodeId, ms: i64) {
        self.get(id).env.clock.jump(ms);
    }

    /// The resources that nodes and clients currently hold.
    pub fn inventory(&self) -> Inventory {
        let processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        let tasks = processes.map(|process| process.owner.task_count() as u64).sum();
        let calls = self.network.open_calls();
        let requests = calls.values().map(|calls| (calls.calling + calls.answering) as u64).sum();
        Inventory { permits: 0, tasks, requests }
    }

    /// Live task counts by spawn site, across all nodes.
    pub fn task_sites(&self) -> BTreeMap<String, u64> {
        let processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        let mut sites = BTreeMap::new();
        for site in processes.flat_map(|process| process.owner.task_sites()) {
            *sites.entry(site).or_default() += 1;
        }
        sites
    }

    /// Disks that failed a write, and so are read-only until they are replaced.
    pub fn failed_disk_count(&self) -> usize {
        let counts = self.nodes.iter().map(|node| node.disk.counts());
        counts.filter(|counts| counts.write_errors + counts.short_writes > 0).count()
    }

    /// Counts of the injected faults.
    pub fn counts(&self) -> BTreeMap<&'static str, u64> {
        let disks = self.nodes.iter().chain(&self.away).flat_map(|node| node.disk.counts().rows());
        let stores = self.nodes.iter().chain(&self.away).flat_map(|node| node.platform.counts());
        let mut counts = BTreeMap::new();
        for (name, count) in self.network.counts().rows().into_iter().chain(disks).chain(stores) {
            *counts.entry(name).or_insert(0) += count;
        }
        counts.retain(|_, count| *count > 0);
        counts
    }

    /// Pauses a node while time continues.
    pub fn pause(&self, id: NodeId) {
        self.get(id).process.iter().for_each(|process| process.owner.pause());
    }

    /// Suspends a node's machine. Its tasks and monotonic clock stop, while boot time keeps running.
    pub fn suspend(&self, id: NodeId) {
        self.get(id).process.iter().for_each(|process| process.owner.suspend());
    }

    /// Resumes a node.
    pub fn resume(&self, id: NodeId) {
        self.get(id).process.iter().for_each(|process| process.owner.resume());
    }

    fn get(&self, id: NodeId) -> &SimNode {
        self.nodes.iter().find(|node| node.id == id).expect("the node exists")
    }

    fn node(&mut self, id: NodeId) -> &mut SimNode {
        self.nodes.iter_mut().find(|node| node.id == id).expect("the node exists")
    }
}
