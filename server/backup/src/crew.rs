//! Hands the steps of a job to other meta nodes (decision 0075).
//!
//! Owns: that a job does not depend on them. A node may be down, or unable to reach the store.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use client::Cluster;
use env::time::{Duration, Instant, now};
use net::{Reply, Request};
use proto::Call;
use proto::map::{ClusterMap, Role};
use tokio::sync::Semaphore;
use tracing::info;
use types::{Error, NodeId, Result};

use crate::limits::{WORKER_REST_FACTOR, WORKER_REST_TIME_MIN, WORKER_TIMEOUT};

/// The meta nodes, as one job sees them.
#[derive(Debug)]
pub(crate) struct Crew {
    /// Those that have failed get no step before this time.
    resting: Mutex<BTreeMap<NodeId, Instant>>,
    own_steps: Semaphore,
}

impl Crew {
    /// The caller takes at most this many steps at once in place of others.
    pub(crate) fn new(own_step_count: usize) -> Self {
        Self { resting: Mutex::default(), own_steps: Semaphore::new(own_step_count) }
    }

    /// The nodes that take steps now. None in a cluster with a single meta node, which is the caller.
    pub(crate) fn workers(&self, map: &ClusterMap) -> Vec<NodeId> {
        let metas = Vec::from_iter(map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta)));
        let resting = self.resting();
        let has_rested = |id| resting.get(id).is_none_or(|until| *until <= now());
        let able = metas.iter().filter(|(id, node)| metas.len() > 1 && node.up && has_rested(*id));
        able.map(|(id, _)| **id).collect()
    }

    /// The workers other than the caller's node.
    pub(crate) fn others(&self, map: &ClusterMap, own: NodeId) -> Vec<NodeId> {
        Vec::from_iter(self.workers(map).into_iter().filter(|node| *node != own))
    }

    /// Has a node take a step, or else takes it `here`. Both may take effect.
    pub(crate) async fn take<Q: Call>(
        &self,
        cluster: &Cluster,
        order: Option<(NodeId, Q)>,
        here: impl Future<Output = Result<Q::Answer>>,
    ) -> Result<Q::Answer> {
        if let Some((node, step)) = order.filter(|(node, _)| self.workers(&cluster.map()).contains(node)) {
            let began = now();
            let reply = call_while_up(cluster, node, Request::of(&step, Bytes::new()), WORKER_TIMEOUT).await;
            match reply.and_then(|reply| reply.answer::<Q>()) {
                Ok(answer) => return Ok(answer),
                Err(e) => self.pass_over(node, began.elapsed(), &e),
            }
        }
        self.stand_in(here).await
    }

    /// Gives a node no work for a while, after the job has `waited` for it in vain.
    pub(crate) fn pass_over(&self, node: NodeId, waited: Duration, why: &Error) {
        info!(%node, "other nodes do this one's work for a while: {why}");
        self.resting().insert(node, now() + (waited * WORKER_REST_FACTOR).max(WORKER_REST_TIME_MIN));
    }

    /// Does work on the caller's node, when it is its turn.
    pub(crate) async fn stand_in<T>(&self, work: impl Future<Output = T>) -> T {
        let _turn = self.own_steps.acquire().await.expect("it is never closed");
        work.await
    }

    fn resting(&self) -> MutexGuard<'_, BTreeMap<NodeId, Instant>> {
        self.resting.lock().expect("lock poisoned")
    }
}

/// A long call, which ends as soon as the map shows its node down.
pub(crate) async fn call_while_up(
    cluster: &Cluster,
    node: NodeId,
    request: Request,
    timeout: Duration,
) -> Result<Reply> {
    let mut maps = cluster.watch_map();
    let is_up = |map: &ClusterMap| map.nodes.get(&node).is_some_and(|node| node.up);
    tokio::select! {
        biased;
        reply = cluster.call_node(node, request, timeout) => reply,
        _ = maps.wait_for(|map| !is_up(map)), if is_up(&cluster.map()) => {
            Err(Error::unavailable(format!("node {node} is down")))
        }
    }
}
