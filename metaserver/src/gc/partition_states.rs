//! Per-partition state of a GC cycle, locked by one step at a time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::Instant;
use tokio::sync::OwnedMutexGuard;
use types::limits::GC_RETRY_MS;
use types::{Error, PartitionId, Result};

use crate::limits::GC_IDLE_MAX;

/// One `T` for each partition.
#[derive(Debug)]
pub struct PartitionStates<T>(Mutex<BTreeMap<PartitionId, Entry<T>>>);

#[derive(Debug)]
struct Entry<T> {
    content: Arc<tokio::sync::Mutex<Option<T>>>,
    used: Instant,
}

impl<T> Default for PartitionStates<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T> PartitionStates<T> {
    /// Locks a partition's state, waiting if necessary.
    pub async fn lock_state(&self, partition: PartitionId) -> OwnedMutexGuard<Option<T>> {
        self.content(partition).lock_owned().await
    }

    /// Locks a partition's state, or returns `Busy` while another step, possibly a duplicate, holds it.
    pub fn try_lock_state(&self, partition: PartitionId) -> Result<OwnedMutexGuard<Option<T>>> {
        let busy = |_| Error::busy(format!("partition {partition} is busy with another step"), GC_RETRY_MS);
        self.content(partition).try_lock_owned().map_err(busy)
    }

    /// Drops idle entries, since an open snapshot keeps deleted rows on disk.
    pub fn forget_idle(&self) {
        let now = env::time::now();
        self.lock().retain(|_, entry| {
            now.saturating_duration_since(entry.used) < GC_IDLE_MAX || entry.content.try_lock().is_err()
        });
    }

    fn content(&self, partition: PartitionId) -> Arc<tokio::sync::Mutex<Option<T>>> {
        let (mut entries, now) = (self.lock(), env::time::now());
        let entry = entries.entry(partition).or_insert_with(|| Entry { content: Arc::default(), used: now });
        entry.used = now;
        entry.content.clone()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PartitionId, Entry<T>>> {
        self.0.lock().expect("lock poisoned")
    }
}
