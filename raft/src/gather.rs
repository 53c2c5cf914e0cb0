//! Coalesces the heartbeats of several groups.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use bytes::Bytes;
use tokio::sync::oneshot;
use types::{PartitionId, ReplicaId, Result};

use crate::message::Append;

/// Pending heartbeats per target replica.
#[derive(Debug, Default)]
pub struct HeartbeatBatcher(Mutex<BTreeMap<ReplicaId, Vec<Beat>>>);

/// One pending heartbeat.
#[derive(Debug)]
pub struct Beat {
    pub group: PartitionId,
    pub append: Append,
    pub answer: oneshot::Sender<Result<Bytes>>,
}

impl HeartbeatBatcher {
    /// Queues a heartbeat. Returns `Some` to the first caller, which must send the batch.
    pub fn add(&self, target: ReplicaId, beat: Beat) -> Option<PendingBatch<'_>> {
        let mut waiting = self.lock();
        let beats = waiting.entry(target).or_default();
        beats.push(beat);
        (beats.len() == 1).then(|| PendingBatch { batcher: self, target, is_done: false })
    }

    fn take(&self, target: ReplicaId) -> Vec<Beat> {
        self.lock().remove(&target).unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ReplicaId, Vec<Beat>>> {
        self.0.lock().expect("never poisoned: no panic inside")
    }
}

/// The obligation to send a batch. Dropping it fails the other waiters immediately.
pub struct PendingBatch<'a> {
    batcher: &'a HeartbeatBatcher,
    target: ReplicaId,
    is_done: bool,
}

impl PendingBatch<'_> {
    /// Takes the pending heartbeats.
    pub fn take(mut self) -> Vec<Beat> {
        self.is_done = true;
        self.batcher.take(self.target)
    }
}

impl Drop for PendingBatch<'_> {
    fn drop(&mut self) {
        if !self.is_done {
            self.batcher.take(self.target);
        }
    }
}
