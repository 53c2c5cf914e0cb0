//! Request routing with regions: nearby voters first, and a circuit breaker so that a silent region costs one timeout.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::MutexGuard;

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{self, Duration, Instant};
use futures::stream::{FuturesUnordered, StreamExt};
use net::{Reply, Request, Target};
use proto::Method;
use proto::map::ClusterMap;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Epoch, Error, ErrorKind, NodeId, Result};

use super::{Cluster, fetch_map};
use crate::limits::{PING_TIMEOUT, SILENCE_MIN, SILENT_PING_TIME, SILENT_SKIP_TIME};
use crate::seeds::ping;

impl Cluster {
    /// Moves suspect voters to the end and, for a local read, this region's voters to the front.
    pub(super) fn order_by_region(&self, map: &ClusterMap, voters: &mut [NodeId], is_local: bool) {
        voters.sort_by_cached_key(|id| {
            (self.is_suspect(map, *id), is_local && map.region_of(*id) != self.region)
        });
    }

    /// Makes one attempt at a voter, and a second if it was slow but alive.
    pub(super) async fn call_regional_voter(
        &self,
        node: NodeId,
        request: &Request,
        attempt: Duration,
        deadline: Instant,
    ) -> Result<Reply> {
        let (map, mut request) = (self.map(), request.clone());
        let (region, left) =
            (map.region_of(node), || attempt.min(deadline.saturating_duration_since(time::now())));
        if request.method == Method::WriteNamespace as u16 {
            // The partition's home follows its writers.
            request.body = Bytes::from(vec![self.region.0]);
        }
        self.check_suspect(&map, node, left()).await?;
        let started = time::now();
        let (reply, is_alive) = self.call_and_ping(node, request.clone(), left()).await;
        match reply.as_ref().map_err(Error::kind) {
            Err(ErrorKind::Unavailable) if started.elapsed() >= SILENCE_MIN => {
                if is_alive && !left().is_zero() {
                    return self.call_node(node, request, left()).await;
                }
                if !is_alive && !Mutant::SilenceForgotten.is_planted() {
                    let neighbours = map.nodes.keys().filter(|id| map.region_of(**id) == region);
                    self.silent().extend(neighbours.map(|id| (*id, time::now())));
                }
            }
            // Its voter may have moved to a neighbouring node. Distant voters would keep answering and hide
            // the move.
            Err(ErrorKind::StaleEpoch) if region == self.region => {
                if let Some(target) = self.target(&map, node)
                    && let Ok(Some(newer)) =
                        fetch_map(&*self.dial, &target, map.epoch, left().min(PING_TIMEOUT)).await
                {
                    self.offer_map(newer);
                }
            }
            _ => {}
        }
        reply
    }

    /// Like [`Cluster::call_node`], but gives up early on a node in another region that is silent or gets marked down.
    pub async fn call_live_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply> {
        let (map, mut maps) = (self.map(), self.watch_map());
        if !map.has_regions() || map.region_of(node) == self.region {
            return self.call_node(node, request, timeout).await;
        }
        self.check_suspect(&map, node, timeout).await?;
        let is_up = |map: &ClusterMap| map.nodes.get(&node).is_some_and(|node| node.up);
        tokio::select! {
            biased;
            reply = self.call_node(node, request, timeout) => reply,
            _ = maps.wait_for(|map| !is_up(map)), if is_up(&map) => Err(Error::unavailable(format!("node {node} is down"))),
        }
    }

    /// Fails if the node is suspect and does not answer a ping.
    async fn check_suspect(&self, map: &ClusterMap, node: NodeId, timeout: Duration) -> Result<()> {
        if !self.is_suspect(map, node) {
            return Ok(());
        }
        let is_skipped = self.silent().get(&node).is_some_and(|since| since.elapsed() < SILENT_SKIP_TIME);
        let timeout = timeout.min(PING_TIMEOUT + map.round_trip(self.region, map.region_of(node)));
        if is_skipped || !self.responds_to_ping(node, timeout).await {
            return Err(Error::unavailable(format!("node {node} does not answer")));
        }
        self.silent().remove(&node);
        Ok(())
    }

    /// Sends a request, and a ping once it is slow. Also returns whether the ping was answered meanwhile.
    async fn call_and_ping(
        &self,
        node: NodeId,
        request: Request,
        timeout: Duration,
    ) -> (Result<Reply>, bool) {
        let mut call = pin!(self.call_node(node, request, timeout));
        let pinged = async {
            time::sleep(timeout / 2).await;
            self.responds_to_ping(node, timeout).await
        };
        tokio::select! {
            biased;
            reply = &mut call => (reply, false),
            is_alive = pinged => (call.await, is_alive),
        }
    }

    async fn responds_to_ping(&self, node: NodeId, timeout: Duration) -> bool {
        !self.call_node(node, ping(), timeout).await.is_err_and(|e| e.kind() == ErrorKind::Unavailable)
    }

    /// Queries one node in every region at once. Two answers are enough, since one region may be cut off from
    /// the others.
    pub(super) async fn refresh_from_regions(&self, map: &ClusterMap, have: Epoch) {
        let mut nodes = Vec::from_iter(map.nodes.keys().copied());
        nodes.sort_by_cached_key(|id| (!self.is_suspect(map, *id), self.env.random.u64()));
        let chosen = BTreeMap::from_iter(nodes.into_iter().map(|id| (map.region_of(id), id)));
        let mut targets = Vec::from_iter(chosen.into_values().filter_map(|id| self.target(map, id)));
        // All addresses in the map may be out of date.
        let seeds = self
            .endpoints
            .addresses
            .iter()
            .filter(|seed| map.nodes.values().all(|node| node.native != **seed));
        let seed = seeds.min_by_key(|_| self.env.random.u64()).copied();
        targets.extend(seed.map(|address| Target { transport: self.transport(), address, node: None }));
        let timeout = LEADER_ATTEMPT_TIMEOUT / 3 + map.round_trip_max();
        let mut requests = FuturesUnordered::from_iter(
            targets.iter().map(|target| fetch_map(&*self.dial, target, have, timeout)),
        );
        let mut answer_count = 0;
        while answer_count < 2
            && let Some(answer) = requests.next().await
        {
            match answer {
                Ok(Some(newer)) => return self.offer_map(newer),
                Ok(None) => answer_count += 1,
                Err(_) => {}
            }
        }
    }

    pub(super) fn target(&self, map: &ClusterMap, node: NodeId) -> Option<Target> {
        let address = self.current_address(node, map.nodes.get(&node)?.native);
        Some(Target { transport: self.transport(), address, node: Some(node) })
    }

    fn is_suspect(&self, map: &ClusterMap, node: NodeId) -> bool {
        map.nodes.get(&node).is_none_or(|node| !node.up)
            || self.silent().get(&node).is_some_and(|since| since.elapsed() < SILENT_PING_TIME)
    }

    fn silent(&self) -> MutexGuard<'_, BTreeMap<NodeId, Instant>> {
        self.silent.lock().expect("lock poisoned")
    }
}
