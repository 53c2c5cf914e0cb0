//! Tracks which nodes hold a lease, and renews this node's own lease.

use std::sync::{Arc, Mutex};

use client::Cluster;
use env::time::Instant;
use proto::indexing::RenewWorkerLease;
use proto::map::ROOT;
use tokio::sync::watch;
use tracing::debug;
use types::Result;

use crate::limits::LEASE_RENEW_PERIOD;
use crate::ownership::Ownership;

/// The nodes that share the work, as the root leader last reported them.
///
/// Two nodes may briefly both believe that they own a bucket. That repeats work but harms nothing, since each keeps
/// its own copy.
#[derive(Debug)]
pub struct Workers {
    cluster: Arc<Cluster>,
    ownership: watch::Sender<Ownership>,
    fetched: Mutex<Option<Instant>>,
}

impl Workers {
    /// `cluster` has the node's own permissions.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, ownership: watch::Sender::default(), fetched: Mutex::default() }
    }

    /// Keeps renewing this node's lease. Never returns.
    pub async fn hold_lease(&self) {
        loop {
            if let Err(e) = self.fetch(true).await {
                debug!("cannot renew the worker lease: {e}");
            }
            env::time::sleep(LEASE_RENEW_PERIOD).await;
        }
    }

    /// The current ownership, refetched unless it is recent.
    pub async fn current(&self) -> Result<Ownership> {
        let fetched = *self.fetched.lock().expect("lock poisoned");
        if fetched.is_none_or(|at| env::time::now() > at + LEASE_RENEW_PERIOD * 2) {
            self.fetch(false).await?;
        }
        Ok(self.ownership.borrow().clone())
    }

    /// Notifies of each change of ownership.
    pub fn watch(&self) -> watch::Receiver<Ownership> {
        self.ownership.subscribe()
    }

    async fn fetch(&self, is_worker: bool) -> Result<()> {
        let known = self.ownership.borrow().workers.clone();
        let workers = self.cluster.ask(ROOT, &RenewWorkerLease { is_worker, known }).await?;
        *self.fetched.lock().expect("lock poisoned") = Some(env::time::now());
        self.ownership.send_if_modified(|old| std::mem::replace(&mut old.workers, workers) != old.workers);
        Ok(())
    }
}
