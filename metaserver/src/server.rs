//! The metaserver: hosts the partitions, answers requests, keeps the map of this node current.
//!
//! Writes become commands and go through the log; reads use the applied state. Followers reject leader-only
//! requests with `StaleEpoch`, and the caller tries the next voter.
//!
//! `core` has the map and the read and write paths. Each service on top of it keeps its state private and names its
//! dependencies in its constructor. `assembly` creates them, and `routes` gives each request to one.

mod accessors;
mod accounts;
mod acme;
mod addresses;
mod administrators;
mod alarms;
mod approvals;
mod archive;
mod assembly;
mod attempts;
mod audit;
mod backup;
mod backup_scheduler;
mod bootstrap;
mod catalog;
mod change;
mod cluster;
mod comments;
mod conflicts;
mod copies;
mod core;
mod detector;
mod digest;
mod directory;
mod documents;
mod drives;
mod duty;
mod entry;
mod erasure;
mod expiry;
mod feed;
mod forwards;
mod gc;
mod groups;
mod growth;
mod guests;
mod handouts;
mod handover;
mod history;
mod holder;
mod holds;
mod homes;
mod hooks;
mod idle_uploads;
mod imports;
mod index;
mod indexing;
mod item_routes;
mod key_aliases;
mod keys;
mod known;
mod lapsed_locks;
mod layout;
mod ldap;
mod link_rows;
mod load;
mod mail;
mod marks;
mod migrations;
mod mover;
mod namespace;
mod notices;
mod objects;
mod origin;
mod outbox;
mod outside_routes;
mod people;
mod privilege;
mod protection;
mod push;
mod quotas;
mod regions;
mod remount;
mod replicator;
mod replies;
mod restore;
mod retention;
mod revocations;
mod rewinds;
mod roster;
mod routes;
mod rules;
mod scopes;
mod seen;
mod served;
mod service;
mod shares;
mod sharing;
mod sign_in;
mod slots;
mod slowdowns;
mod status;
mod streaming;
mod teams;
mod tenure;
mod ties;
mod traffic;
mod typing;
mod uncommitted;
mod upkeep;
mod usage;
mod verify;
mod view;
mod voters;
mod writes;

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use net::{RevocationCache, Terms, Web};
use proto::command::Bootstrap;
use proto::seal::ClusterSecret;
use raft::Host;
use types::{Millis, Result};

use crate::keychain::UnlockKeys;
use crate::links::{Archives, Backups, Links};
use crate::provider::ProviderConfig;
use crate::push::PushConfig;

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
    pub unlocking: Arc<UnlockKeys>,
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
    /// Number of processor cores.
    pub core_count: usize,
    /// Interval between garbage collection cycles.
    pub gc_period: Duration,
    /// Grace period before unreferenced chunks are deleted, so that running reads can finish.
    pub gc_grace: Duration,
    /// Minimum tenure before transferring leadership to the preferred leader.
    pub leader_stay: Duration,
    /// This node's revocation cache.
    pub revocation_cache: RevocationCache,
    /// Access to other metaservers.
    pub links: Arc<dyn Links>,
    /// Destination of the automatic backups.
    pub backups: Arc<dyn Backups>,
    /// Access to the continuous archive.
    pub archives: Option<Arc<dyn Archives>>,
    /// Where the jobs that this node drives report their progress, also those of `backups` and `archives`.
    pub jobs: jobs::JobBoard,
    /// The protection window that a new cluster begins with. Zero also keeps an upgrade from adding one.
    pub first_window: Duration,
    /// The identity provider and its HTTP client.
    pub provider: Option<(ProviderConfig, Arc<dyn Web>)>,
    /// HTTP client for webhooks.
    pub web: Arc<dyn Web>,
    /// The push services that notifications may be sent to.
    pub push: PushConfig,
    /// The mail server and the directory.
    pub connected: crate::links::Connected,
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
