//! Hosts the Raft groups of a process: opening, lookup, message routing and shutdown.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use env::Env;
use env::mutant::Mutant;
use env::task::{JoinHandle, boxed};
use kv::{Kv, Read};
use tokio::sync::watch;
use types::{Error, NodeId, PartitionId, ReplicaId, Result, Stamp};

use crate::config::HostConfig;
use crate::error::OpenError;
use crate::group::Group;
use crate::inspect::InspectedStore;
use crate::log::Headroom;
use crate::message::{Answer, Body, Envelope};
use crate::recover::{Assignment, survivors};
use crate::roster::contradiction;
use crate::shared::Shared;
use crate::{
    GroupStatus, Network, StateMachine, StoreFailure, blocking, close, heartbeat, reinstall, state,
    supervise, trim,
};

/// All groups of a process.
pub struct Host {
    shared: Arc<Shared>,
    upkeep: Vec<JoinHandle<()>>,
}

impl Host {
    /// Opens a store: the log, and the states in `kv`, under keys that begin with `i`, `k`, `l`, `m`, `r`
    /// and `s`.
    #[boxed]
    pub async fn open(
        env: Env,
        config: HostConfig,
        kv: Arc<dyn Kv>,
        network: Arc<dyn Network>,
    ) -> Result<Self, OpenError> {
        let rows: Arc<dyn Read> = kv.clone();
        let store = InspectedStore::read(&env, config, || Ok(rows))?;
        Self::open_inspected(env, store, kv, network)
    }

    /// Like [`Host::open`], for a caller that opens `kv` for writing only once the store has passed inspection.
    pub fn open_inspected(
        env: Env,
        store: InspectedStore,
        kv: Arc<dyn Kv>,
        network: Arc<dyn Network>,
    ) -> Result<Self, OpenError> {
        let shared = Arc::new(Shared::open(env, store, kv, network)?);
        let beat = Duration::from_millis(shared.config.heartbeat_ms);
        let upkeep = vec![
            env::task::spawn(trim::run(Arc::downgrade(&shared))),
            env::task::spawn(supervise::run(Arc::downgrade(&shared))),
            env::task::spawn(heartbeat::run(Arc::downgrade(&shared), beat)),
            env::task::spawn(reinstall::run(Arc::downgrade(&shared))),
        ];
        Ok(Self { shared, upkeep })
    }

    /// The replica that runs here.
    pub fn replica(&self) -> ReplicaId {
        self.shared.config.replica
    }

    /// This store's current stamp.
    pub fn stamp(&self) -> Stamp {
        self.shared.link.stamp()
    }

    /// Starts the local replica of a group from disk, or returns the running one. A new replica is empty
    /// until [`Group::initialize`] is called or the leader adds it. A replica that stops is restarted
    /// automatically.
    #[boxed]
    pub async fn open_group(&self, id: PartitionId, machine: Arc<dyn StateMachine>) -> Result<Arc<Group>> {
        self.shared.open_group(id, machine).await.map_err(|e| e.context(format!("open partition {id}")))
    }

    /// Closes the local replica and deletes everything except its vote, once the leader (one of `voters`)
    /// confirms that it is not a member. Reopening creates a new replica. Returns `Conflict` while it is a
    /// member and `Unavailable` if no leader responds; the replica then keeps running.
    #[boxed]
    pub async fn close_group(&self, id: PartitionId, voters: &BTreeSet<ReplicaId>) -> Result<()> {
        close::close_group(&self.shared, id, voters)
            .await
            .map_err(|e| e.context(format!("close partition {id}")))
    }

    /// Completes a recovery that was requested with [`crate::recover::declare_lost`], once all groups with data
    /// are open. Returns at once if there is none.
    pub async fn recover(&self, assignment: impl Fn() -> Assignment) -> Result<()> {
        Box::pin(survivors::coordinate(&self.shared, assignment)).await
    }

    /// The groups with data in this store.
    pub fn copies(&self) -> Result<BTreeSet<PartitionId>> {
        let states = blocking::run(|| state::groups(&*self.shared.kv))?;
        Ok(self.shared.log.groups().into_iter().chain(states).collect())
    }

    /// A group that was opened; it may have stopped.
    pub fn group(&self, id: PartitionId) -> Option<Arc<Group>> {
        self.shared.group(id)
    }

    /// All groups that were opened.
    pub fn groups(&self) -> Vec<Arc<Group>> {
        self.shared.groups()
    }

    /// A group's status; `None` if it has not been opened.
    pub fn status(&self, id: PartitionId) -> Option<GroupStatus> {
        self.shared.status(id)
    }

    /// Handles a message from the certificate-authenticated `sender`. `Denied` if the message claims another
    /// source, `StaleEpoch` if it targets another replica, `Unavailable` if the group is not running here.
    #[boxed]
    pub async fn handle(&self, sender: NodeId, message: Bytes) -> Result<Bytes> {
        let Envelope { source, target, known, body } = Envelope::decode(&message)?;
        if source.replica.node() != sender {
            return Err(Error::denied(format!(
                "node {sender} may not send as replica {} of node {}",
                source.replica,
                source.replica.node()
            )));
        }
        if target != self.replica() {
            return Err(Error::stale_epoch(format!(
                "a message for replica {target} reached replica {}: the addresses have changed",
                self.replica()
            )));
        }
        if let Some(why) = known.and_then(|known| contradiction(&known, &self.stamp())) {
            self.refuse(why);
        }
        self.shared.link.check()?;
        if let Some(why) = self.shared.link.roster.meet(&source)? {
            return Ok(Answer::Refused(why).encode());
        }
        let body = match body {
            Body::WanGroup(..) | Body::WanHeartbeats(_)
                if !self.shared.link.is_wan() && !Mutant::PromiseUnchecked.is_planted() =>
            {
                return Err(Error::unavailable("this node has not learned of the cluster's regions yet"));
            }
            Body::Group(group, message) | Body::WanGroup(group, message) => {
                self.running(group)?.handle(message).await?
            }
            Body::Heartbeats(beats) | Body::WanHeartbeats(beats) => {
                heartbeat::answer(&self.shared, beats).await
            }
            Body::Recovery(request) => Box::pin(survivors::answer(&self.shared, request)).await?,
        };
        // Check again: discard the response if the store was rejected meanwhile.
        self.shared.link.check()?;
        Ok(Answer::Given { source: self.stamp(), body }.encode())
    }

    fn running(&self, group: PartitionId) -> Result<Arc<Group>> {
        self.group(group).ok_or_else(|| {
            let node = self.replica().node();
            Error::unavailable(format!("partition {group} does not run on node {node}: try again"))
        })
    }

    /// Records a stamp received outside Raft, such as in a node heartbeat. Returns `Some(why)` if that store
    /// must not participate.
    pub fn meet(&self, stamp: &Stamp) -> Result<Option<String>> {
        self.shared.link.roster.meet(stamp)
    }

    /// Stops participating because peers have rejected this store.
    pub fn refuse(&self, why: String) {
        self.shared.link.refuse(why);
    }

    /// Watches for a failure that stops this store from participating. Only reopening the store clears it.
    pub fn failure(&self) -> watch::Receiver<Option<StoreFailure>> {
        self.shared.link.failure()
    }

    /// Total size of the log on disk, across all groups.
    pub fn log_size(&self) -> u64 {
        self.shared.log.size()
    }

    /// Whether the log's disk is so full that only commands that free space are accepted.
    pub fn is_short_of_space(&self) -> bool {
        self.shared.log.headroom() < Headroom::Everything
    }

    /// Whether less than twice the reserve is free, so that it will soon be short of space.
    pub fn is_filling_up(&self) -> bool {
        let space = self.shared.log.space();
        Headroom::of(space.free / 2, space.total) < Headroom::Everything
    }

    /// The bytes that it can still store, once they are less than a tenth of its disk.
    pub fn scarce_room(&self) -> Option<u64> {
        let space = self.shared.log.space();
        Headroom::scarce_room(space.free, space.total)
    }

    /// Stops all groups and flushes their state, so that the next start has nothing to replay.
    #[boxed]
    pub async fn shutdown(&self) {
        self.stop().await;
        if let Err(e) = blocking::run(|| self.shared.kv.flush()) {
            tracing::warn!(error = %e, "the state was not flushed; the next start will repeat a part of the log");
        }
        blocking::run(|| self.shared.release_if_failed());
    }

    /// Stops all groups without flushing, to simulate a crash in tests.
    #[boxed]
    pub async fn kill(&self) {
        self.stop().await;
    }

    async fn stop(&self) {
        self.upkeep.iter().for_each(JoinHandle::abort);
        self.shared.close().await;
        blocking::run(|| self.shared.log.close());
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.upkeep.iter().for_each(JoinHandle::abort);
    }
}

impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Host(replica {})", self.replica())
    }
}
