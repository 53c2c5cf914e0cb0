//! Identifies a metadata store, so that peers can detect a cloned, rolled-back or foreign one.

use serde::{Deserialize, Serialize};

use crate::{ReplicaId, StoreUuid};

/// Identifies one startup of a store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The store that was started.
    pub store: StoreUuid,
    /// Number of starts including this one. Persisted before any message is sent.
    pub count: u64,
    /// Random per start. Distinguishes two processes running from copies of one store.
    pub nonce: u64,
}

/// The sender of a message and its durable log position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// The sending node and store.
    pub replica: ReplicaId,
    /// The store start that the sending process belongs to.
    pub start: Start,
    /// Number of the last durable log commit. A decrease means that the store was rolled back.
    pub mark: u64,
}
