//! Shared state of the revocation workload: the file, the reader's credentials, and the current revocation.

use std::sync::{Arc, Mutex, MutexGuard};

use client::Cluster;
use env::time::Instant;
use net::Dial;
use proto::block::GetChunk;
use tokio::sync::watch;
use types::{NamespaceId, NodeId, Result};

use super::attempt::{AccessKind, Attempt, Right};

/// The file's path in the shared namespace.
pub const FILE: &str = "/secret";

/// An acknowledged revocation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Revoked {
    /// The revoked right.
    pub lost: Right,
    /// When it was acknowledged.
    pub since: Instant,
}

/// The reader's credentials and attempts.
#[derive(Default)]
pub struct ReaderState {
    /// `None` while access is allowed or uncertain.
    pub revoked: Option<Revoked>,
    /// Clients with the last session token from before the revocation, and with later ones.
    pub dials: Vec<Arc<dyn Dial>>,
    /// The chunk, with a ticket from before the revocation.
    pub chunk: Option<GetChunk>,
    /// The attempts made after revocations.
    pub attempts: Vec<Attempt>,
}

/// The shared file and the reader's state.
pub struct RevokeContext {
    /// The cluster as the owner sees it.
    pub owner: Arc<Cluster>,
    /// The file's namespace.
    pub namespace: NamespaceId,
    /// Whether the workload has been told to stop.
    pub stop: watch::Receiver<bool>,
    /// The reader's credentials and attempts.
    pub reader_state: Mutex<ReaderState>,
}

impl RevokeContext {
    /// The reader's credentials and attempts.
    pub fn reader_state(&self) -> MutexGuard<'_, ReaderState> {
        self.reader_state.lock().expect("lock poisoned")
    }

    /// Whether the workload has been told to stop.
    pub fn is_over(&self) -> bool {
        *self.stop.borrow()
    }

    /// Records the result of an attempt begun under `revoked`, unless access was restored meanwhile.
    pub fn note<T>(
        &self,
        revoked: Option<Revoked>,
        started: Instant,
        access_kind: AccessKind,
        node: Option<NodeId>,
        answer: &Result<T>,
    ) {
        let mut reader_state = self.reader_state();
        if let Some(Revoked { lost, since, .. }) =
            revoked.filter(|revoked| reader_state.revoked == Some(*revoked))
        {
            reader_state.attempts.extend(Attempt::of(
                access_kind,
                node,
                lost,
                started.duration_since(since),
                answer,
            ));
        }
    }
}
