//! The metaserver: hosts the partitions, answers requests, keeps the map of this node current.
//!
//! Writes become commands and go through the log; reads use the applied state. Followers reject leader-only
//! requests with `StaleEpoch`, and the caller tries the next voter.

mod accounts;
mod backup;
mod backup_scheduler;
mod catalog;
mod change;
mod cluster;
mod copies;
mod digest;
mod disks;
mod entry;
mod expiry;
mod feed;
mod gc;
mod groups;
mod handover;
mod hooks;
mod index;
mod indexing;
mod keys;
mod layout;
mod level;
mod mover;
mod namespace;
mod objects;
mod privilege;
mod provider;
mod push;
mod quotas;
mod regions;
mod replicator;
mod restore;
mod retention;
mod revocations;
mod served;
mod service;
mod shares;
mod sharing;
mod sign_in;
mod slots;
mod status;
mod traffic;
mod upkeep;
mod usage;
mod verify;
mod view;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use access::acting_node;
use bytes::Bytes;
use env::Env;
use env::task::boxed;
use net::{Caller, Reply, Request, RevocationCache, Terms, Web};
use proto::command::{Bootstrap, Command, Stamped};
use proto::map::{ClusterMap, ROOT, Role};
use proto::seal::ClusterSecret;
use raft::{Group, Host, StoreFailure};
use serde::de::DeserializeOwned;
use tokio::sync::watch;
use tree::Replica;
use tree::index::IndexMachine;
use types::limits::COMMAND_SIZE_MAX;
use types::{Error, FeatureLevel, Millis, NodeId, PartitionId, Result, Stamp};

use crate::clock_trust::{ClockTrust, Clocks};
use crate::copier::Copier;
use crate::feed::Feed;
use crate::keychain::{Keychain, Unlocking};
use crate::links::{Backups, Links};
use crate::liveness::Liveness;
use crate::meter::Meter;
use crate::polls::Polls;
use crate::provider::ProviderConfig;
use crate::push::PushConfig;
use crate::readers::Readers;

pub use service::MetaService;
pub use status::{GcFigures, Protection, RegionFigures};

/// A metaserver's configuration and dependencies.
#[derive(Debug)]
pub struct Config {
    /// The store of this node's replicas.
    pub host: Host,
    /// The secret that the cluster's nodes share.
    pub secret: ClusterSecret,
    /// How this node unlocks the key ring.
    pub unlocking: Unlocking,
    /// Bootstrap parameters on a cluster's first node, used until the cluster exists.
    pub bootstrap: Option<Bootstrap>,
    /// Signs certificates.
    pub signer: Signer,
    /// How long a voter may be down before it is replaced.
    pub down_out: Duration,
    /// Length of a day for lifecycle rules and retention policies.
    pub expiry_day: Duration,
    /// The last recorded time at which this store was in use.
    pub known_time: Option<Millis>,
    /// Interval between garbage collection cycles.
    pub gc_period: Duration,
    /// Grace period before unreferenced chunks are deleted, so that running reads can finish.
    pub gc_grace: Duration,
    /// Minimum tenure before transferring leadership to the preferred leader.
    pub leader_stay: Duration,
    /// The newest feature level that this build supports.
    pub level: FeatureLevel,
    /// This node's revocation cache.
    pub revocation_cache: RevocationCache,
    /// Access to other metaservers.
    pub links: Arc<dyn Links>,
    /// Destination of the automatic backups.
    pub backups: Arc<dyn Backups>,
    /// The identity provider and its HTTP client.
    pub provider: Option<(ProviderConfig, Arc<dyn Web>)>,
    /// HTTP client for webhooks.
    pub web: Arc<dyn Web>,
    /// The push services that notifications may be sent to.
    pub push: PushConfig,
}

type Sign = dyn Fn(&str, &str, &Terms) -> Result<String> + Send + Sync;

/// Signs a certificate (PEM), given the CA (PEM), the request (PEM) and the details to certify.
#[derive(Clone)]
pub struct Signer(pub Arc<Sign>);

impl std::fmt::Debug for Signer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Signer")
    }
}

type Indexes = BTreeMap<PartitionId, Arc<Replica<IndexMachine>>>;

/// The core of a metaserver: this node's replicas, the cluster map, and the read and write paths.
///
/// Features with state of their own are separate components on top of it; [`MetaService`] assembles them.
#[derive(Debug)]
pub struct Metaserver {
    env: Env,
    node: NodeId,
    secret: ClusterSecret,
    keychain: Keychain,
    host: Host,
    /// The newest feature level that this build supports.
    level: FeatureLevel,
    /// The feature level of the root partition, as last reported to this node.
    cluster_level: Mutex<FeatureLevel>,
    indexes: Mutex<Indexes>,
    /// Change feeds of the local tree replicas.
    feeds: Mutex<BTreeMap<PartitionId, Feed>>,
    map: watch::Sender<Arc<ClusterMap>>,
    readers: Readers,
    /// Pending journal long polls.
    polls: Polls,
    /// The rates of the commits that this node leads.
    meter: Mutex<Meter>,
    revocation_cache: RevocationCache,
    links: Arc<dyn Links>,
    copier: Copier,
    /// The failure detector; present while leading the root partition.
    liveness: Mutex<Option<Liveness>>,
    /// Serializes computing and proposing map changes.
    changing: tokio::sync::Mutex<()>,
    /// Serializes quota lease transfers.
    lease_transfer: tokio::sync::Mutex<()>,
    down_out_ms: u64,
    known_time: Option<Millis>,
    leader_stay: Duration,
    retired: AtomicBool,
    started: env::time::Instant,
}

impl Metaserver {
    async fn open(&self, bootstrap: Option<Bootstrap>) -> Result<()> {
        self.open_copies().await?;
        self.open_groups().await?;
        self.check_unlocking()?;
        match bootstrap {
            Some(bootstrap) => self.bootstrap(bootstrap).await,
            None => Ok(()),
        }
    }

    /// Whether the metadata store is so full that it accepts at most commands that free space.
    pub fn is_short_of_space(&self) -> bool {
        self.host.is_short_of_space()
    }

    /// This node's metadata store stamp.
    pub fn stamp(&self) -> Stamp {
        self.host.stamp()
    }

    /// Watches for a failure that stops the metadata store from participating.
    pub fn failure(&self) -> watch::Receiver<Option<StoreFailure>> {
        self.host.failure()
    }

    /// Records that the cluster has rejected this node's metadata store.
    pub fn refuse(&self, why: String) {
        self.host.refuse(why);
    }

    /// Stops background tasks and releases waiters. The node makes no further decisions about others.
    pub fn retire(&self) {
        self.retired.store(true, Ordering::Relaxed);
        self.polls.wake_all();
    }

    /// Stops the partitions; what they acknowledged is already on disk.
    #[boxed]
    pub async fn shutdown(&self) {
        self.host.shutdown().await;
    }

    /// Handles a message from another node's Raft host.
    async fn handle_raft(&self, caller: &Caller, request: Request) -> Result<Reply> {
        let sender = acting_node(&caller.identity)?;
        self.require_meta_node(sender)?;
        Ok(Reply { header: Bytes::new(), body: self.host.handle(sender, request.body).await? })
    }

    /// `Denied` unless the map gives the node the meta role. A certificate proves only its identity.
    fn require_meta_node(&self, node: NodeId) -> Result<()> {
        match self.map.borrow().nodes.get(&node) {
            Some(info) if info.roles.contains(&Role::Meta) => Ok(()),
            Some(_) => {
                Err(Error::denied(format!("node {node} holds no metadata and cannot take part in Raft")))
            }
            None => Err(Error::stale_epoch(format!("node {node} is not in the map of node {}", self.node))),
        }
    }

    fn group(&self, partition: PartitionId) -> Result<Arc<Group>> {
        self.host.group(partition).ok_or_else(|| {
            Error::stale_epoch(format!("partition {partition} is not on node {}: refresh the map", self.node))
        })
    }

    /// The local root replica; `StaleEpoch` if there is none.
    fn root(&self) -> Result<Arc<Group>> {
        self.group(ROOT)
    }

    /// Locks the change feeds.
    fn feeds(&self) -> MutexGuard<'_, BTreeMap<PartitionId, Feed>> {
        self.feeds.lock().expect("lock poisoned")
    }

    fn indexes(&self) -> MutexGuard<'_, Indexes> {
        self.indexes.lock().expect("lock poisoned")
    }

    /// Replicates a command and returns the result of `apply`. All proposals go through here. `Invalid` if
    /// the partition's feature level is too low.
    async fn propose<C: Command, T: DeserializeOwned>(
        &self,
        partition: PartitionId,
        command: C,
    ) -> Result<T> {
        let group = self.group(partition)?;
        let needed = command.level();
        // Every partition is at the first level at least.
        if needed > FeatureLevel::FIRST && needed > group.read(|state| tree::level(state))? {
            let missing =
                format!("this needs feature level {needed}, which partition {partition} has not reached");
            return Err(match needed <= self.level {
                true => Error::unavailable(format!("{missing} yet: it does when all meta nodes are updated")),
                false => Error::invalid(format!("{missing}: update all meta nodes")),
            });
        }
        let bytes = Stamped { time: self.env.clock.wall(), command }.encode();
        if bytes.len() > COMMAND_SIZE_MAX {
            return Err(Error::invalid(format!(
                "the request becomes a command of {} bytes, at most {COMMAND_SIZE_MAX} are allowed: send it in parts",
                bytes.len()
            )));
        }
        self.propose_encoded(&group, bytes).await
    }

    async fn propose_encoded<T: DeserializeOwned>(&self, group: &Group, logged: Bytes) -> Result<T> {
        tree::decode_answer(&group.propose(logged).await?.reply)
    }

    fn clocks(&self) -> Clocks {
        (self.env.clock.boot(), self.env.clock.agreed())
    }

    /// Creates the clock check for time-based deletion, given the length of a day.
    fn clock_trust(&self, day: Duration) -> ClockTrust {
        ClockTrust::new(self.clocks(), self.known_time, day)
    }

    fn now_ms(&self) -> u64 {
        self.started.elapsed().as_millis() as u64
    }
}
