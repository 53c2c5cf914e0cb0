//! The test network, whose links can be cut or delayed, and its heartbeats.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use env::Random;
use net::{Reply, Request, Service};
use proto::Method;
use proto::cluster::{Heartbeat, HeartbeatSeen};
use proto::map::ClusterMap;
use proto::seal::Ticket;
use raft::Network;
use tokio::sync::watch;
use types::{ChunkId, Error, ErrorKind, NodeId, PartitionId, Result};

use super::fixtures::{caller, node};
use crate::MetaService;

/// Heartbeat interval, as in `node`.
const HEARTBEAT_PERIOD: Duration = Duration::from_millis(300);

type Stall = dyn Fn(PartitionId, &Request) -> bool + Send;

#[derive(Default)]
struct State {
    servers: BTreeMap<NodeId, Arc<MetaService>>,
    /// Where each node's map is published.
    maps: BTreeMap<NodeId, watch::Sender<Arc<ClusterMap>>>,
    cut: BTreeSet<NodeId>,
    stall: Option<Box<Stall>>,
    heartbeats: BTreeMap<NodeId, Heartbeat>,
    /// The manifest nodes that metaservers read from the disks.
    manifest_nodes: BTreeMap<ChunkId, Bytes>,
}

/// The test network. Clones share state.
#[derive(Clone)]
pub struct Links {
    state: Arc<Mutex<State>>,
    /// Messages to these nodes stay in flight until released.
    held: watch::Sender<BTreeSet<NodeId>>,
    random: Random,
}

/// The network as one node sees it.
struct Line {
    links: Links,
    source: NodeId,
}

impl Links {
    /// Creates an empty network and starts the heartbeat task.
    pub fn new() -> Self {
        let held = watch::channel(BTreeSet::new()).0;
        let links = Self { state: Arc::default(), held, random: Random::seeded(2) };
        env::task::spawn(links.clone().send_heartbeats());
        links
    }

    pub fn line(&self, id: u64) -> Arc<dyn Network> {
        Arc::new(Line { links: self.clone(), source: NodeId(id) })
    }

    pub fn links_of(&self, id: u64) -> Arc<dyn crate::Links> {
        Arc::new(Line { links: self.clone(), source: NodeId(id) })
    }

    pub fn attach(&self, id: u64, server: Arc<MetaService>) {
        self.lock().servers.insert(NodeId(id), server);
    }

    /// Sets the channel on which a node's map updates are published.
    pub fn follow(&self, id: u64, map: watch::Sender<Arc<ClusterMap>>) {
        self.lock().maps.insert(NodeId(id), map);
    }

    /// Stops a node from serving. Its heartbeats continue.
    pub fn detach(&self, id: u64) {
        self.lock().servers.remove(&NodeId(id));
    }

    pub fn server(&self, id: u64) -> Arc<MetaService> {
        self.lock().servers[&NodeId(id)].clone()
    }

    /// The nodes that serve.
    pub fn serving(&self) -> Vec<u64> {
        self.lock().servers.keys().map(|id| id.0).collect()
    }

    /// Sets the heartbeat that a node sends from now on.
    pub fn set_heartbeat(&self, heartbeat: Heartbeat) {
        self.lock().heartbeats.insert(heartbeat.node, heartbeat);
    }

    /// Stops a node's heartbeats.
    pub fn silence(&self, id: u64) {
        self.lock().heartbeats.remove(&NodeId(id));
    }

    /// Delays the requests between metaservers that match, until the next call.
    pub fn stall(&self, matches: impl Fn(PartitionId, &Request) -> bool + Send + 'static) {
        self.lock().stall = Some(Box::new(matches));
    }

    /// Isolates a node in both directions.
    pub fn cut(&self, id: u64) {
        self.lock().cut.insert(NodeId(id));
    }

    /// Stores a manifest node on the disks.
    pub fn put_node(&self, id: ChunkId, bytes: Bytes) {
        self.lock().manifest_nodes.insert(id, bytes);
    }

    /// Undoes [`Links::cut`].
    pub fn reconnect(&self, id: u64) {
        self.lock().cut.remove(&NodeId(id));
    }

    /// Keeps messages to a node in flight.
    pub fn hold(&self, id: u64) {
        self.held.send_if_modified(|held| held.insert(NodeId(id)));
    }

    /// Undoes [`Links::hold`] and delivers the delayed messages.
    pub fn release(&self, id: u64) {
        self.held.send_if_modified(|held| held.remove(&NodeId(id)));
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// The server at `target`, if messages from `source` reach it.
    fn reach(&self, source: NodeId, target: NodeId) -> Result<Arc<MetaService>> {
        let state = self.lock();
        let cut = source != target && (state.cut.contains(&source) || state.cut.contains(&target));
        let server = state.servers.get(&target).filter(|_| !cut);
        server.cloned().ok_or_else(|| Error::unavailable(format!("node {target} does not answer")))
    }

    async fn travel(&self, target: NodeId) {
        env::time::sleep(Duration::from_micros(200 + self.random.below(2000))).await;
        let mut held = self.held.subscribe();
        held.wait_for(|held| !held.contains(&target)).await.unwrap();
    }

    /// Sends every node's heartbeat to every server that it reaches; a real one looks for the leader.
    async fn send_heartbeats(self) {
        loop {
            let (heartbeats, targets): (Vec<Heartbeat>, Vec<NodeId>) = {
                let state = self.lock();
                (state.heartbeats.values().cloned().collect(), state.servers.keys().copied().collect())
            };
            for heartbeat in heartbeats.into_iter().map(|heartbeat| self.complete(heartbeat)) {
                let (who, request) = (node(heartbeat.node.0), Request::of(&heartbeat, Bytes::new()));
                for target in &targets {
                    if let Ok(server) = self.reach(heartbeat.node, *target) {
                        // Followers reject heartbeats.
                        let answer = server.call(&caller(&who), request.clone(), env::time::now()).await;
                        if let Ok(reply) = answer {
                            self.hear(heartbeat.node, reply);
                        }
                    }
                }
            }
            env::time::sleep(HEARTBEAT_PERIOD).await;
        }
    }

    /// Adds a serving node's replica reports.
    fn complete(&self, heartbeat: Heartbeat) -> Heartbeat {
        let state = self.lock();
        let Some(server) = state.servers.get(&heartbeat.node) else { return heartbeat };
        Heartbeat { partitions: server.partition_reports(), ..heartbeat }
    }

    fn hear(&self, id: NodeId, reply: Reply) {
        let seen = reply.answer::<Heartbeat>().unwrap();
        if let Some(server) = self.lock().servers.get(&id) {
            seen.keys.into_iter().for_each(|ring| server.observe_ring(ring));
        }
        HeartbeatSeen::map_in(&reply.body).unwrap().into_iter().for_each(|map| self.publish_map(id.0, map));
    }

    /// Publishes a map to a node.
    pub fn publish_map(&self, id: u64, newer: ClusterMap) {
        let state = self.lock();
        let Some(map) = state.maps.get(&NodeId(id)).filter(|map| newer.epoch > map.borrow().epoch) else {
            return;
        };
        map.send_replace(Arc::new(newer));
    }
}

impl std::fmt::Debug for Line {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Line({})", self.source)
    }
}

#[async_trait]
impl crate::Links for Line {
    async fn ask_slot(&self, slot: types::Slot, request: Request, attempt: Duration) -> Result<Reply> {
        let partition = self.links.lock().maps[&self.source].borrow().tree_partition(slot);
        self.ask(partition, request, attempt).await
    }

    /// Tries every node until the leader responds.
    async fn ask(&self, partition: PartitionId, request: Request, attempt: Duration) -> Result<Reply> {
        while self.links.lock().stall.as_ref().is_some_and(|matches| matches(partition, &request)) {
            env::time::sleep(Duration::from_millis(20)).await;
        }
        let deadline = env::time::now() + attempt * 3;
        loop {
            for target in self.links.serving().into_iter().map(NodeId) {
                let Ok(server) = self.links.reach(self.source, target) else { continue };
                self.links.travel(target).await;
                match server.call(&caller(&node(self.source.0)), request.clone(), deadline).await {
                    Err(e) if e.kind() == ErrorKind::StaleEpoch => {}
                    answer => return answer,
                }
            }
            if env::time::now() > deadline {
                return Err(Error::unavailable("no leader answers"));
            }
            env::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn call_node(&self, target: NodeId, request: Request, timeout: Duration) -> Result<Reply> {
        let server = self.links.reach(self.source, target)?;
        server.call(&caller(&node(self.source.0)), request, env::time::now() + timeout).await
    }

    async fn read_node(&self, id: ChunkId, _: Ticket) -> Result<Bytes> {
        let found = self.links.lock().manifest_nodes.get(&id).cloned();
        found.ok_or_else(|| Error::unavailable("no disk has it"))
    }

    async fn read_head(&self, _: ChunkId, _: Ticket, _: u32) -> Result<Bytes> {
        Err(Error::unavailable("no disk has it"))
    }
}

#[async_trait]
impl Network for Line {
    async fn send(&self, target: NodeId, message: Bytes, timeout: Duration) -> Result<Bytes> {
        let call = async {
            self.links.travel(target).await;
            let server = self.links.reach(self.source, target)?;
            let request = Request { method: Method::Raft as u16, header: Bytes::new(), body: message };
            let answer = server.call(&caller(&node(self.source.0)), request, env::time::now()).await;
            self.links.travel(self.source).await;
            self.links.reach(target, self.source)?;
            Ok(answer?.body)
        };
        let late = |_| Err(Error::unavailable(format!("node {target} does not answer in time")));
        env::time::timeout(timeout, call).await.unwrap_or_else(late)
    }
}
