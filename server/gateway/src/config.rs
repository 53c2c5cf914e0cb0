//! Gateway configuration.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::Cluster;
use env::Env;
use net::{HttpCounters, LocalPort, Trust, Web};
use proto::map::ClusterMap;
use proto::seal::ClusterSecret;
use tokio::sync::watch;

/// Configuration supplied by the hosting node.
#[derive(Debug)]
pub struct Config {
    /// The machine's clock, file system and source of randomness.
    pub env: Env,
    /// The secret from which access key secrets are derived.
    pub secret: ClusterSecret,
    /// The trust anchor for verifying nodes.
    pub trust: Trust,
    /// A cluster view with the node's own permissions.
    pub cluster: Arc<Cluster>,
    /// The way to the node's own services.
    pub local: LocalPort,
    /// Serves read plans to edges in place of downloads.
    pub edges: Arc<edge::EdgeOrigin>,
    /// The cluster map, kept current by the node.
    pub map: watch::Sender<Arc<ClusterMap>>,
    /// The region name, which clients must use in signatures.
    pub region: String,
    /// Base domain for bucket websites; `None` disables them.
    pub web_domain: Option<String>,
    /// The event webhook and its HTTP client.
    pub webhook: Option<(String, Arc<dyn Web>)>,
    /// The directory in which events wait for it.
    pub event_dir: PathBuf,
    /// Trusted reverse proxies.
    pub proxies: Vec<net::Subnet>,
    /// Response counters.
    pub counters: Arc<HttpCounters>,
    /// Flush interval of bucket access logs.
    pub log_period: Duration,
    /// Base domain for virtual-hosted buckets; `None` for path-style only.
    pub domain: Option<String>,
}
