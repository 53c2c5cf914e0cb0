//! Keeps a node in touch with the root leader.

use std::sync::{Arc, Mutex};

use client::Cluster;
use env::time::{Duration, Instant};
use net::{Counters, Lane, Request};
use proto::cluster::{Heartbeat, HeartbeatSeen};
use proto::map::ClusterMap;
use proto::map::{ROOT, Role};
use tracing::warn;
use types::limits::{NODE_HEARTBEAT_PERIOD, NODE_SILENCE_MS_MAX};
use types::{Error, ErrorKind, NodeId, Result};

use crate::config::NodeConfig;
use crate::home::Home;
use crate::limits::{DISTANT_ATTEMPT_TIMEOUT, DISTANT_LEADER_TIMEOUT};
use crate::readmit::readmit;
use crate::renewal::RevokedCertificates;
use crate::service::NodeService;

/// Time of the last acknowledged heartbeat. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct LastHeartbeat(Arc<Mutex<Option<Instant>>>);

impl LastHeartbeat {
    fn note(&self) {
        *self.0.lock().expect("lock poisoned") = Some(env::time::now());
    }

    pub fn ago(&self) -> Option<Duration> {
        let last = *self.0.lock().expect("lock poisoned");
        last.map(|at| env::time::now().saturating_duration_since(at))
    }
}

/// Sends heartbeats for as long as the node runs.
pub struct Reporter {
    pub node: NodeId,
    pub service: Arc<NodeService>,
    pub cluster: Arc<Cluster>,
    pub home: Arc<Home>,
    pub counters: Arc<Counters>,
    pub config: NodeConfig,
    pub last_heartbeat: LastHeartbeat,
    pub revoked_certificates: Arc<RevokedCertificates>,
}

impl Reporter {
    pub async fn run(self) {
        let (mut silent, mut last_refusal) = (false, None);
        // When the last acknowledged heartbeat was sent.
        let mut heard: Option<Instant> = None;
        loop {
            let began = env::time::now();
            heard.into_iter().for_each(|heard| self.note_gap(began.saturating_duration_since(heard)));
            match self.send(&self.heartbeat()).await {
                Ok((HeartbeatSeen { keys, revoked, wall, refused }, map)) => {
                    self.cluster.env.clock.hear(wall);
                    (silent, last_refusal, heard) = (false, None, Some(began));
                    if let Some(list) = revoked {
                        self.revoked_certificates.hear(list).await;
                    }
                    if let Some(meta) = self.service.meta() {
                        keys.into_iter().for_each(|ring| meta.observe_ring(ring));
                        refused.into_iter().for_each(|why| meta.refuse(why));
                    }
                    self.last_heartbeat.note();
                    map.into_iter().for_each(|map| self.cluster.offer_map(map));
                }
                Err(e) if e.kind() == ErrorKind::Denied => {
                    let refusal = self.explain(e).await;
                    // Log each reason once; heartbeats are retried several times a second.
                    if let Some(why) = refusal.filter(|why| last_refusal.as_ref() != Some(why)) {
                        warn!("{why}");
                        last_refusal = Some(why);
                    }
                }
                Err(e) => {
                    if !silent {
                        warn!("this node cannot reach a leader of the root partition: {e}");
                    }
                    silent = true;
                }
            }
            env::time::sleep(NODE_HEARTBEAT_PERIOD).await;
        }
    }

    /// After a pause or a partition, the heartbeat that ends the silence says that the disks may have missed writes.
    fn note_gap(&self, gap: Duration) {
        let map = self.cluster.map();
        let is_long = gap > Duration::from_millis(NODE_SILENCE_MS_MAX) + map.round_trip_max() * 2;
        if let Some(block) = self.service.block.get().filter(|_| is_long && map.nodes.len() > 1) {
            block.note_silence();
        }
    }

    async fn send(&self, heartbeat: &Heartbeat) -> Result<(HeartbeatSeen, Option<ClusterMap>)> {
        let (map, began) = (self.cluster.map(), env::time::now());
        if !map.has_regions() {
            let deadline = began + NODE_HEARTBEAT_PERIOD * 4;
            return self.ask(heartbeat, NODE_HEARTBEAT_PERIOD * 2, deadline).await;
        }
        // Waiting out two lost ones would make the node look down, so copies follow while there is no answer.
        let pause = (NODE_HEARTBEAT_PERIOD + map.round_trip_max()) * 2;
        let copy = async |number: u32| {
            env::time::sleep(pause * number).await;
            self.ask(heartbeat, DISTANT_ATTEMPT_TIMEOUT, began + DISTANT_LEADER_TIMEOUT).await
        };
        futures::future::select_all([0, 1, 2].map(|number| Box::pin(copy(number)))).await.0
    }

    /// Returns the answer, and the map if that is newer.
    async fn ask(
        &self,
        heartbeat: &Heartbeat,
        attempt: Duration,
        deadline: Instant,
    ) -> Result<(HeartbeatSeen, Option<ClusterMap>)> {
        let request = Request::of(heartbeat, bytes::Bytes::new());
        let reply = self.cluster.send_until(ROOT, request, attempt, deadline).await?;
        Ok((reply.answer::<Heartbeat>()?, HeartbeatSeen::map_in(&reply.body)?))
    }

    /// Why the cluster refuses this node; `None` if it has now taken it in, or may yet.
    async fn explain(&self, refusal: Error) -> Option<String> {
        let node = self.node;
        match readmit(&self.cluster, &self.home, &self.config, node).await {
            Ok(true) => None,
            Err(e) if e.is_transient() => None,
            Err(e) if e.kind() != ErrorKind::Denied => Some(format!(
                "the cluster was restored from a backup and cannot take this node in. Keep its disks, which may hold \
                 the only copy of files: {e}"
            )),
            _ => Some(format!(
                "the cluster does not accept this node: {refusal}. If it was removed, let it join again with a new \
                 data directory; if not, it needs `cloudsync admin token create --renew {node}` and `cloudsync renew`"
            )),
        }
    }

    fn heartbeat(&self) -> Heartbeat {
        let (block, disks) = (self.service.block.get(), self.service.disks.get());
        let meta = self.service.meta();
        let traffic = self.counters.lane(Lane::Clients);
        let mut disk_problems = disks.map(|disks| disks.problems()).unwrap_or_default();
        // Until then no disk has a report, and so none has a problem.
        if block.is_none() && self.config.roles.contains(&Role::Block) {
            disk_problems.push("it is starting, and its disks are not in use yet".to_owned());
        }
        Heartbeat {
            node: self.node,
            native: self.config.announced(self.config.native),
            control: self.config.announced(self.config.control),
            release: proto::RELEASE.to_owned(),
            epoch: self.cluster.map().epoch,
            disks: block.map(|block| block.disk_reports()).unwrap_or_default(),
            disk_problems,
            stamp: meta.as_ref().map(|meta| meta.stamp()),
            store_problem: self.service.store_problem(),
            store_notes: meta.as_ref().map(|meta| meta.store_notes()).unwrap_or_default(),
            partitions: meta.map(|meta| meta.partition_reports()).unwrap_or_default(),
            revoked_version: self.revoked_certificates.version(),
            syncing_slots: block.map_or(0, |block| block.syncing_slots()),
            wall: self.cluster.env.clock.wall(),
            bytes_received: traffic.received,
            bytes_sent: traffic.sent,
        }
    }
}
