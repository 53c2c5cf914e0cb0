//! Request routing: the cluster map, partition leaders, and retries up to a deadline.

mod admitted;
mod changes;
#[cfg(test)]
mod connect_tests;
mod leaders;
mod node_calls;
mod reads;
mod refresh;
mod regional;
mod wait_state;
mod waits;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use env::Env;
use env::time::Instant;
use futures::TryFutureExt;
use futures::stream::{FuturesUnordered, StreamExt};
use net::{Dial, Reply, Request, Target, Transport};
use proto::cluster::{ClusterStatus, FetchMap, FetchStatus};
use proto::map::{ClusterMap, ROOT};
use proto::regions::FIRST_REGION;
use proto::{Call, Method};
use tokio::sync::watch;
use types::limits::{LEADER_ATTEMPT_TIMEOUT, LEADER_WAIT_TIMEOUT};
use types::{Epoch, Error, ErrorKind, NodeId, PartitionId, RegionId, Result, Slot};

use crate::limits::LOG_FULL_TIMEOUT;
use crate::mounts::KnownMounts;
use crate::retry::{RetryPolicy, delay_of};
use crate::route::{Route, is_elsewhere};
use crate::seeds;
use changes::ChangeAttempts;
use leaders::Leaders;
pub(crate) use wait_state::Waited;
use wait_state::Waits;

/// Seed addresses for finding the cluster.
#[derive(Clone, Debug)]
pub struct Endpoints {
    /// Seed node addresses.
    pub addresses: Vec<SocketAddr>,
    /// QUIC for clients, TCP between nodes.
    pub transport: Transport,
}

/// A view of the cluster that follows its changes.
pub struct Cluster {
    /// This machine's clock, file system and random source.
    pub env: Env,
    pub(crate) dial: Arc<dyn Dial>,
    endpoints: Endpoints,
    map: watch::Sender<Arc<ClusterMap>>,
    leaders: Arc<Mutex<Leaders>>,
    pub(crate) retries: RetryPolicy,
    waits: Mutex<Waits>,
    /// When each node, or another in its region, last failed to answer. Only with regions.
    silent: Arc<Mutex<BTreeMap<NodeId, Instant>>>,
    pub(crate) mounts: Mutex<KnownMounts>,
    deadline: Duration,
    /// Reads wait for a leader as long as writes do.
    is_patient: AtomicBool,
    region: RegionId,
    /// Operator-supplied address overrides: each node's old and new address.
    moved: BTreeMap<NodeId, (SocketAddr, SocketAddr)>,
}

impl std::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster")
            .field("endpoints", &self.endpoints)
            .field("epoch", &self.map().epoch)
            .finish()
    }
}

impl Cluster {
    /// Connects: asks the endpoints for the map. `deadline` bounds every request made through this view. `Denied` when
    /// the cluster does not accept the credentials.
    pub async fn connect(
        env: Env,
        dial: Arc<dyn Dial>,
        endpoints: Endpoints,
        deadline: Duration,
    ) -> Result<Arc<Self>> {
        let (dialer, transport) = (&*dial, endpoints.transport);
        let ask = |address| async move {
            let target = Target { transport, address, node: None };
            let request = Request::of(&FetchMap { have: Epoch(0) }, Bytes::new());
            let reply =
                seeds::call_on_any_path(dialer, &target, &request, LEADER_ATTEMPT_TIMEOUT * 2).await?;
            let map = reply.answer::<FetchMap>()?.map;
            map.ok_or_else(|| Error::unavailable(format!("{address} has no map of the cluster yet")))
        };
        let (retries, end, mut attempt) = (RetryPolicy::of_client(), env::time::now() + deadline, 0);
        let first = loop {
            // A cluster that cannot be reached is reported at once, and a busy one is waited for.
            let error = match seeds::race(&endpoints.addresses, ask).await {
                Err(e) if delay_of(&e).is_some() => e,
                outcome => break outcome?,
            };
            match retries.pause(&error, attempt, end, &env.random) {
                Some(pause) => env::time::sleep(pause).await,
                None => return Err(error.context("the cluster is busy")),
            }
            attempt += 1;
        };
        let (map, _) = watch::channel(Arc::new(first));
        let cluster = Self { retries, ..Self::new(env, dial, endpoints, map, deadline) };
        let region = cluster.nearest_region().await.unwrap_or(FIRST_REGION);
        Ok(Arc::new(cluster.with_region(region)))
    }

    /// Creates a view for a node, which keeps the map current itself.
    pub fn new(
        env: Env,
        dial: Arc<dyn Dial>,
        endpoints: Endpoints,
        map: watch::Sender<Arc<ClusterMap>>,
        deadline: Duration,
    ) -> Self {
        let (leaders, waits, silent, mounts, is_patient, moved) = Default::default();
        let (region, retries) = (FIRST_REGION, RetryPolicy::of_node());
        Self {
            env,
            dial,
            endpoints,
            map,
            leaders,
            retries,
            waits,
            silent,
            mounts,
            deadline,
            is_patient,
            region,
            moved,
        }
    }

    /// Overrides node addresses until the map has new ones for them.
    pub fn with_moved(self, moved: BTreeMap<NodeId, (SocketAddr, SocketAddr)>) -> Self {
        Self { moved, ..self }
    }

    /// Prefers this region's nodes.
    pub fn with_region(self, region: RegionId) -> Self {
        Self { region, ..self }
    }

    /// The region whose nodes are preferred.
    pub fn region(&self) -> RegionId {
        self.region
    }

    /// The region whose node answers first.
    async fn nearest_region(&self) -> Option<RegionId> {
        let map = self.map();
        let mut live = Vec::from_iter(map.nodes.iter().filter(|(_, node)| map.has_regions() && node.up));
        live.sort_by_cached_key(|_| self.env.random.u64());
        let probes = BTreeMap::from_iter(live.into_iter().map(|(id, _)| (map.region_of(*id), *id)));
        let probe = |(region, node)| {
            self.call_node(node, seeds::ping(), LEADER_ATTEMPT_TIMEOUT).map_ok(move |_| region)
        };
        let mut probes = FuturesUnordered::from_iter(probes.into_iter().map(probe));
        loop {
            if let Ok(region) = probes.next().await? {
                return Some(region);
            }
        }
    }

    /// A view of the same cluster for another caller, with its own `dial` and request deadline.
    pub(crate) fn for_caller(&self, dial: Arc<dyn Dial>, deadline: Duration) -> Self {
        let (env, endpoints, map) = (self.env.clone(), self.endpoints.clone(), self.map.clone());
        let (silent, moved) = (self.silent.clone(), self.moved.clone());
        Self {
            silent,
            moved,
            region: self.region,
            retries: RetryPolicy::of_client(),
            ..Self::new(env, dial, endpoints, map, deadline)
        }
    }

    /// The transport used to reach nodes.
    pub(crate) fn transport(&self) -> Transport {
        self.endpoints.transport
    }

    /// The newest map known here.
    pub fn map(&self) -> Arc<ClusterMap> {
        self.map.borrow().clone()
    }

    /// Subscribes to map changes.
    pub fn watch_map(&self) -> watch::Receiver<Arc<ClusterMap>> {
        self.map.subscribe()
    }

    /// The deadline for a request that starts now.
    pub fn deadline(&self) -> Instant {
        env::time::now() + self.deadline
    }

    /// Lets reads wait for a leader as long as writes do. For a transfer or a change, which one failed read would end.
    pub fn be_patient(&self) {
        self.is_patient.store(true, Ordering::Relaxed);
    }

    /// The deadline for a read that starts now and needs a leader.
    pub(crate) fn read_deadline(&self, has_fallback: bool) -> Instant {
        match self.is_patient.load(Ordering::Relaxed) && !has_fallback {
            true => self.deadline(),
            false => env::time::now() + self.deadline.min(LEADER_WAIT_TIMEOUT),
        }
    }

    /// Calls a partition's leader, following leadership changes. The request must be idempotent, or an audited change.
    pub async fn ask<Q: Call>(&self, route: impl Into<Route>, question: &Q) -> Result<Q::Answer> {
        self.ask_until(route, question, LEADER_ATTEMPT_TIMEOUT, self.deadline()).await
    }

    /// Like [`Cluster::ask`], with a per-attempt timeout and an overall deadline.
    pub async fn ask_until<Q: Call>(
        &self,
        route: impl Into<Route>,
        question: &Q,
        attempt: Duration,
        deadline: Instant,
    ) -> Result<Q::Answer> {
        let request = Request::of(question, Bytes::new());
        self.send_until(route, request, attempt, deadline).await?.answer::<Q>()
    }

    /// Sends an already built request to a partition's leader, with the same retries. With regions, a read that any
    /// replica can serve goes to one nearby.
    pub async fn send_until(
        &self,
        route: impl Into<Route>,
        request: Request,
        attempt: Duration,
        deadline: Instant,
    ) -> Result<Reply> {
        self.send_in_rounds(route.into(), request, (attempt, deadline), usize::MAX).await
    }

    /// Asks each voter at most once, as suits a long poll.
    pub async fn ask_once<Q: Call>(
        &self,
        route: impl Into<Route>,
        question: &Q,
        attempt: Duration,
    ) -> Result<Q::Answer> {
        let times = (attempt, self.deadline() + attempt);
        self.send_in_rounds(route.into(), Request::of(question, Bytes::new()), times, 1).await?.answer::<Q>()
    }

    /// Asks all live voters at once. False if each has refused for good.
    pub(crate) async fn tell_voters<Q: Call>(&self, slot: Slot, question: &Q) -> bool {
        let (map, request) = (self.map(), Request::of(question, Bytes::new()));
        let voters = self.voters_in_order(Route::from(slot).partition(&map), false).into_iter();
        let live = voters.filter(|node| map.nodes.get(node).is_some_and(|node| node.up));
        let calls = live.map(|node| self.call_node(node, request.clone(), LEADER_ATTEMPT_TIMEOUT));
        let replies = futures::future::join_all(calls).await;
        replies.iter().any(|reply| reply.as_ref().err().is_none_or(Error::is_transient))
    }

    /// Goes through the voters up to `round_count` times.
    async fn send_in_rounds(
        &self,
        route: Route,
        mut request: Request,
        (attempt, deadline): (Duration, Instant),
        round_count: usize,
    ) -> Result<Reply> {
        let started = env::time::now();
        let is_local = self.map().has_regions() && reads::suits_any_replica(&request);
        let mut attempts = ChangeAttempts::begin(&mut request, &self.env.random);
        let mut reason: Option<Error> = None;
        for round in 0.. {
            let partition = route.partition(&self.map());
            let (mut error, mut is_map_suspect) = (None, false);
            let mut is_settled = false;
            let mut unasked = self.voters_in_order(partition, is_local).into_iter();
            for node in unasked.by_ref() {
                match self.call_voter(node, &request, attempt, deadline).await {
                    Ok(reply) => {
                        if !is_local {
                            self.leaders().found(partition, node);
                        }
                        self.retries.note_success();
                        return Ok(reply);
                    }
                    Err(e) if !e.is_transient() => return Err(attempts.explain(e)),
                    Err(e) if is_elsewhere(&e) && route == Route::Partition(partition) => return Err(e),
                    // A voter with free disk space would have taken over by now.
                    Err(e) if e.is_log_full() && started.elapsed() >= LOG_FULL_TIMEOUT => return Err(e),
                    Err(e) => {
                        tracing::debug!(%partition, %node, method = request.method, "an attempt failed: {e}");
                        attempts.note_failure(&e);
                        // The others would only say that they do not lead, or take on a share of the overload.
                        let is_busy = delay_of(&e).is_some();
                        is_settled = is_busy && (is_local || self.leaders().is_known(partition, node));
                        is_map_suspect |= !is_busy;
                        error = Some(more_informative(error, e));
                    }
                }
                if is_settled || env::time::now() >= deadline {
                    break;
                }
            }
            if !is_settled {
                self.leaders().missed(partition, unasked.collect(), env::time::now());
            }
            let no_voters = || Error::unavailable(format!("partition {partition} has no voters in the map"));
            let error = error.unwrap_or_else(no_voters);
            let may_repeat = round + 1 < round_count;
            let pause =
                may_repeat.then(|| self.retries.pause(&error, round, deadline, &self.env.random)).flatten();
            let error = match reason.take() {
                Some(before) if before.kind() == ErrorKind::Busy => more_informative(Some(before), error),
                // A round that the deadline has cut short reports only a timeout.
                Some(before) if before.kind() != ErrorKind::StaleEpoch && env::time::now() >= deadline => {
                    before
                }
                _ => error,
            };
            match pause {
                Some(pause) if is_map_suspect || self.map().voters(partition).is_empty() => {
                    self.pause_and_refresh(pause, deadline).await
                }
                Some(pause) => env::time::sleep(pause).await,
                None if delay_of(&error).is_some() => return Err(error.context("the cluster is busy")),
                None => {
                    return Err(error.context(format!("no leader of partition {partition} answered in time")));
                }
            }
            reason = Some(error);
        }
        unreachable!("the loop ends by returning")
    }

    /// Runs an attempt that finds its chunks' index partitions in the map, and repeats it while their slots move.
    pub async fn ask_index<T, F: Future<Output = Result<T>>>(&self, attempt: impl Fn() -> F) -> Result<T> {
        let (deadline, mut round) = (self.deadline(), 0);
        loop {
            match attempt().await {
                Err(e) if is_elsewhere(&e) => {
                    self.recover(e, round, deadline).await?;
                    round += 1;
                }
                done => return done,
            }
        }
    }

    /// Calls the root partition.
    pub async fn ask_root<Q: Call>(&self, question: &Q) -> Result<Q::Answer> {
        self.ask(ROOT, question).await
    }

    /// Fetches the cluster status from the root leader.
    pub async fn fetch_status(&self) -> Result<ClusterStatus> {
        self.ask_root(&FetchStatus {}).await
    }

    /// The [`Epoch::history`] of the node that last answered for a slot. A journal position means something only within
    /// one history, so a follower calls this after each answer and starts over if the number has changed.
    pub async fn fetch_history(&self, slot: Slot) -> Result<u64> {
        let have = Epoch::last_of(self.map().epoch.history());
        self.ask(slot, &FetchMap { have }).await?.map.into_iter().for_each(|map| self.offer_map(map));
        Ok(self.map().epoch.history())
    }

    /// Sends one request to one node, once. `StaleEpoch` when the map does not have the node.
    pub async fn call_node(&self, node: NodeId, request: Request, timeout: Duration) -> Result<Reply> {
        let address = self
            .map()
            .nodes
            .get(&node)
            .map(|info| self.current_address(node, info.native))
            .ok_or_else(|| Error::stale_epoch(format!("node {node} is not in the map")))?;
        let target = Target { transport: self.endpoints.transport, address, node: Some(node) };
        self.dial.call(&target, request, timeout).await
    }

    pub(crate) fn current_address(&self, node: NodeId, expected: SocketAddr) -> SocketAddr {
        match self.moved.get(&node) {
            Some((from, to)) if *from == expected => *to,
            _ => expected,
        }
    }

    /// Handles a failed attempt: backs off as the error advises, or returns it.
    pub(crate) async fn recover(&self, error: Error, attempt: usize, deadline: Instant) -> Result<()> {
        let pause =
            error.is_transient().then(|| self.retries.pause(&error, attempt, deadline, &self.env.random));
        match pause.flatten() {
            Some(pause) if delay_of(&error).is_some() => env::time::sleep(pause).await,
            Some(pause) => self.pause_and_refresh(pause, deadline).await,
            None => return Err(error),
        }
        Ok(())
    }

    async fn pause_and_refresh(&self, pause: Duration, deadline: Instant) {
        env::time::sleep(pause).await;
        let refresh = Box::pin(self.refresh_map(self.map().epoch));
        if self.map().has_regions() {
            // It takes one timeout at most, and callers with short deadlines need it to learn of a lost region.
            return refresh.await;
        }
        // The next attempt reports a deadline that has passed.
        let _ = env::time::timeout_at(deadline, refresh).await;
    }

    fn voters_in_order(&self, partition: PartitionId, is_local: bool) -> Vec<NodeId> {
        let map = self.map();
        let mut voters = self.leaders().order(&map, partition, env::time::now(), &self.env.random);
        if map.has_regions() {
            self.order_by_region(&map, &mut voters, is_local);
        }
        voters
    }

    /// Makes one attempt at a voter.
    async fn call_voter(
        &self,
        node: NodeId,
        request: &Request,
        attempt: Duration,
        deadline: Instant,
    ) -> Result<Reply> {
        let _turn = if Method::is_poll(request.method) { None } else { self.retries.admit(deadline).await? };
        if self.map().has_regions() {
            return Box::pin(self.call_regional_voter(node, request, attempt, deadline)).await;
        }
        self.call_node(
            node,
            request.clone(),
            attempt.min(deadline.saturating_duration_since(env::time::now())),
        )
        .await
    }

    fn leaders(&self) -> std::sync::MutexGuard<'_, Leaders> {
        self.leaders.lock().expect("lock poisoned")
    }
}

async fn fetch_map(
    dial: &dyn Dial,
    target: &Target,
    have: Epoch,
    timeout: Duration,
) -> Result<Option<ClusterMap>> {
    let reply = dial.call(target, Request::of(&FetchMap { have }, Bytes::new()), timeout).await?;
    Ok(reply.answer::<FetchMap>()?.map)
}

/// Picks the more informative error: a specific cause beats "unreachable", which beats "not the leader".
fn more_informative(before: Option<Error>, now: Error) -> Error {
    let rank = |error: &Error| match error.kind() {
        ErrorKind::StaleEpoch => 0,
        ErrorKind::Busy => 3,
        _ if error.is_other_protocol() => 2,
        _ => 1,
    };
    before.filter(|before| rank(before) > rank(&now)).unwrap_or(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_more_informative_error_is_kept() {
        let (away, full) = (Error::unavailable("unreachable"), Error::log_full("full"));
        let (other_leader, newer) = (Error::stale_epoch("not the leader"), Error::stale_epoch("nor this"));
        let foreign = Error::unavailable("another protocol").with_cause(types::ErrorCause::OtherProtocol);
        for (before, now, want) in [
            (Some(&foreign), &away, &foreign),
            (None, &other_leader, &other_leader),
            (Some(&away), &other_leader, &away),
            (Some(&other_leader), &away, &away),
            (Some(&other_leader), &newer, &newer),
            (Some(&full), &away, &full),
            (Some(&away), &full, &full),
        ] {
            assert_eq!(more_informative(before.cloned(), now.clone()), *want);
        }
    }
}
