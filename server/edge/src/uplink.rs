//! An edge's connection to the cluster: its lease, and chunk reads through the cache.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use client::{Blocks, Cluster, Wanted};
use env::time::{self, Duration};
use futures::FutureExt;
use proto::cluster::FetchMap;
use proto::edge::{EdgeKey, EdgeLease, EdgeTicket, RenewEdgeLease};
use proto::map::ROOT;
use tokio::sync::watch;
use tracing::{info, warn};
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Error, Result};

use crate::cache::Cache;
use crate::limits::{LEASE_PERIOD, LEASE_VALIDITY};

/// Shared by all of an edge's listeners.
pub struct Uplink {
    pub cluster: Arc<Cluster>,
    pub cache: Arc<Cache>,
    blocks: Arc<Blocks>,
    lease: watch::Sender<Result<Arc<EdgeLease>>>,
}

impl Uplink {
    /// `Denied` unless `cluster` uses valid edge credentials.
    pub async fn open(cluster: Arc<Cluster>, cache: Arc<Cache>) -> Result<Arc<Self>> {
        let lease = watch::Sender::new(Ok(renew(&cluster).await?));
        Ok(Arc::new(Self { blocks: Arc::new(Blocks::new(cluster.clone())), cluster, cache, lease }))
    }

    /// The current lease; `Unavailable` while the edge is cut off or revoked.
    pub fn lease(&self) -> Result<Arc<EdgeLease>> {
        self.lease.borrow().clone().map_err(|_| cut_off())
    }

    /// Waits until there is no lease.
    pub async fn lost(&self) -> Error {
        let _ = self.lease.subscribe().wait_for(Result::is_err).await; // The sender lives as long as this.
        cut_off()
    }

    /// A monotonic time that keeps running while the machine is suspended.
    pub fn now(&self) -> Duration {
        self.cluster.env.clock.boot()
    }

    /// Keeps the lease and the map current.
    pub async fn run(self: Arc<Self>) {
        loop {
            time::sleep(LEASE_PERIOD).await;
            let renewed = renew(&self.cluster).await;
            match (self.lease.send_replace(renewed.clone()), renewed) {
                (Ok(_), Err(e)) => warn!("rejecting all requests until the cluster accepts this edge: {e}"),
                (Err(_), Ok(_)) => info!("the cluster accepts this edge again"),
                _ => {}
            }
        }
    }

    /// The only way into the cache: a hash alone grants no access (I-AUTH).
    pub async fn read(&self, key: &EdgeKey, ticket: EdgeTicket, range: Range<u32>) -> Result<Bytes> {
        key.check(&ticket)?;
        let blocks = self.blocks.clone();
        let fetch = async move { Ok(blocks.get_chunk(ticket.id, Wanted::Data, ticket.origin).await?.0) };
        self.cache.read(ticket.chunk(), range, fetch.boxed()).await
    }
}

async fn renew(cluster: &Cluster) -> Result<Arc<EdgeLease>> {
    let (deadline, have) = (time::now() + LEASE_VALIDITY, cluster.map().epoch);
    if let Some(map) =
        cluster.ask_until(ROOT, &FetchMap { have }, LEADER_ATTEMPT_TIMEOUT, deadline).await?.map
    {
        cluster.offer_map(map);
    }
    cluster.ask_until(ROOT, &RenewEdgeLease {}, LEADER_ATTEMPT_TIMEOUT, deadline).await.map(Arc::new)
}

fn cut_off() -> Error {
    Error::unavailable("this edge is cut off from its cluster, or was revoked")
}
