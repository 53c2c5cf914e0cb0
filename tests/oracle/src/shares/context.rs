//! Shared state of the sharing workload: folders, current permissions and attempts.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use client::Cluster;
use env::time::Instant;
use proto::accounts::DeviceToken;
use tokio::sync::watch;
use types::{NamespaceId, Path, Result};

use super::rights::{Folder, Rights};
use super::tried::{ShareAttempt, decision};
use crate::revokes::DialerFactory;

/// A file that each folder has from the beginning.
pub const FILE: &str = "/note";

/// The permissions after an acknowledged change.
#[derive(Clone, Debug)]
pub struct Settled {
    /// Sequence number of the change.
    pub number: u64,
    /// The permissions in effect.
    pub rights: Rights,
    /// When the change was acknowledged.
    pub since: Instant,
}

/// The workload's mutable state.
#[derive(Default)]
pub struct ShareState {
    /// `None` while a change is in flight.
    pub settled: Option<Settled>,
    /// The newest link.
    pub link: Option<DeviceToken>,
    /// The recorded attempts.
    pub tried: Vec<ShareAttempt>,
    /// Files whose creation was acknowledged.
    pub added: Vec<(Folder, Path)>,
}

/// State shared by all participants.
pub struct ShareContext {
    /// A front end's view of the cluster.
    pub front_end: Arc<Cluster>,
    /// Direct access to individual nodes.
    pub dialers: DialerFactory,
    /// Each folder's namespace.
    pub folders: BTreeMap<Folder, NamespaceId>,
    /// Whether the workload has been told to stop.
    pub stop: watch::Receiver<bool>,
    /// The workload's mutable state.
    pub state: Mutex<ShareState>,
}

impl ShareContext {
    /// The workload's mutable state.
    pub fn state(&self) -> MutexGuard<'_, ShareState> {
        self.state.lock().expect("lock poisoned")
    }

    /// Whether the workload has been told to stop.
    pub fn is_over(&self) -> bool {
        *self.stop.borrow()
    }

    /// Records the result of an attempt begun under `then`, unless permissions changed meanwhile.
    pub fn note<T>(&self, then: &Settled, tried: ShareAttempt, answer: &Result<T>) {
        let mut state = self.state();
        let is_settled = state.settled.as_ref().is_some_and(|now| now.number == then.number);
        if let Some(is_done) = decision(tried.is_allowed, answer).filter(|_| is_settled) {
            state.tried.push(ShareAttempt { is_done, ..tried });
        }
    }
}
