//! Shared state of the revocation workload: the file, the reader's credentials, and the current revocation.

use std::sync::{Arc, Mutex, MutexGuard};

use client::Cluster;
use env::time::Instant;
use net::Dial;
use proto::block::GetChunk;
use tokio::sync::watch;
use types::{NamespaceId, NodeId, Result};

use super::attempt::{Attempt, Door, Right};

/// The file's path in the shared namespace.
pub const FILE: &str = "/secret";

/// An acknowledged revocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shut {
    /// The revoked right.
    pub lost: Right,
    /// When it was acknowledged.
    pub since: Instant,
}

/// The reader's credentials and attempts.
#[derive(Default)]
pub struct Keys {
    /// `None` while access is allowed or uncertain.
    pub shut: Option<Shut>,
    /// Clients with the last session token from before the revocation, and with later ones.
    pub ways: Vec<Arc<dyn Dial>>,
    /// The chunk, with a ticket from before the revocation.
    pub chunk: Option<GetChunk>,
    /// The attempts made after revocations.
    pub attempts: Vec<Attempt>,
}

/// The shared file and the reader's state.
pub struct Premises {
    /// The cluster as the owner sees it.
    pub owner: Arc<Cluster>,
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// Whether the workload has been told to stop.
    pub stop: watch::Receiver<bool>,
    /// The reader's credentials and attempts.
    pub keys: Mutex<Keys>,
}

impl Premises {
    /// The reader's credentials and attempts.
    pub fn keys(&self) -> MutexGuard<'_, Keys> {
        self.keys.lock().expect("no panic while it is held")
    }

    /// Whether the workload has been told to stop.
    pub fn is_over(&self) -> bool {
        *self.stop.borrow()
    }

    /// Records the result of an attempt begun under `shut`, unless access was restored meanwhile.
    pub fn note<T>(
        &self,
        shut: Option<Shut>,
        begun: Instant,
        door: Door,
        node: Option<NodeId>,
        answer: &Result<T>,
    ) {
        let mut keys = self.keys();
        if let Some(Shut { lost, since, .. }) = shut.filter(|shut| keys.shut == Some(*shut)) {
            keys.attempts.extend(Attempt::of(door, node, lost, begun.duration_since(since), answer));
        }
    }
}
