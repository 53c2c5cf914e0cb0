//! Makes this node's requests take turns.

use proto::roster::folded;
use tokio::sync::{Mutex, MutexGuard};

use crate::limits::SCIM_LOCK_COUNT;

/// Two keys may share a lock, so a request takes at most one of these.
pub struct Locks([Mutex<()>; SCIM_LOCK_COUNT]);

impl Default for Locks {
    fn default() -> Self {
        Self(std::array::from_fn(|_| Mutex::new(())))
    }
}

impl Locks {
    /// Waits until no other request has this key.
    pub async fn lock(&self, key: &str) -> MutexGuard<'_, ()> {
        self.0[crc32fast::hash(folded(key).as_bytes()) as usize % SCIM_LOCK_COUNT].lock().await
    }
}
