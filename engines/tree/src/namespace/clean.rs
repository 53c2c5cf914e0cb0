//! Caches which namespaces need no cleanup, since checking would cost every write several row reads.

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard};

use types::NamespaceId;

/// Cache capacity. Namespaces beyond it are checked again.
const COUNT_MAX: usize = 10_000;

/// Namespaces that this replica found to have no orphaned parts. Only a cache: it may differ between replicas
/// without affecting their rows (I-DET).
#[derive(Debug, Default)]
pub struct CleanNamespaces(Mutex<BTreeSet<NamespaceId>>);

impl CleanNamespaces {
    pub fn has(&self, namespace: NamespaceId) -> bool {
        self.known().contains(&namespace)
    }

    /// Records that a namespace is clean.
    pub fn add(&self, namespace: NamespaceId) {
        let mut known = self.known();
        if known.len() >= COUNT_MAX {
            known.clear();
        }
        known.insert(namespace);
    }

    /// Records that a namespace has orphaned parts.
    pub fn remove(&self, namespace: NamespaceId) {
        self.known().remove(&namespace);
    }

    /// Clears the cache after the state was replaced.
    pub fn clear(&self) {
        self.known().clear();
    }

    fn known(&self) -> MutexGuard<'_, BTreeSet<NamespaceId>> {
        self.0.lock().expect("lock poisoned")
    }
}
