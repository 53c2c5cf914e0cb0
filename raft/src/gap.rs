//! Tracks the gap when a group's state ends before its log begins, and the progress of fetching a state from
//! peers.

use std::sync::{Mutex, MutexGuard};

use types::{Error, PartitionId, ReplicaId};

use crate::engine::LogId;
use crate::log::EntryId;

/// A gap between a group's state and its log.
#[derive(Debug)]
pub struct Gap {
    group: PartitionId,
    /// The last entry purged from the log.
    pub begin: LogId,
    filling: Mutex<Filling>,
}

/// Progress of fetching a state.
#[derive(Debug, Default)]
pub struct Filling {
    /// The replica that sent the last block.
    pub source: Option<ReplicaId>,
    /// Outcome of the last attempt.
    pub last: Option<String>,
}

impl Gap {
    /// Creates the gap of a group whose log begins after `begin`.
    pub fn new(group: PartitionId, begin: LogId) -> Self {
        Self { group, begin, filling: Mutex::default() }
    }

    /// The `Unavailable` error for operations that need the state.
    pub fn problem(&self) -> Error {
        let last = self.lock().last.clone().unwrap_or("no node has been asked yet".to_owned());
        Error::unavailable(format!(
            "partition {} has lost its state on this node and is waiting for a copy from a peer: {last}",
            self.group
        ))
    }

    /// Records an attempt's outcome.
    pub fn note(&self, last: String) {
        self.lock().last = Some(last);
    }

    /// Locks the fetch progress.
    pub fn lock(&self) -> MutexGuard<'_, Filling> {
        self.filling.lock().expect("lock poisoned")
    }
}

/// The `Corrupt` error for a gap that no peer can fill.
pub fn lost(group: PartitionId, begin: EntryId) -> Error {
    Error::corrupt(format!(
        "the state of partition {group} is lost: it ends before its log begins, after entry {}, and no other node has one",
        begin.index
    ))
}
