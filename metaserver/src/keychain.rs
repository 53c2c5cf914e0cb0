//! A meta node's copy of the cluster keys, decrypted with the unlock key and kept only in memory.

use std::sync::{Arc, Mutex, MutexGuard};

use proto::keys::{KeyRing, Keys, Unlock, UnlockKey};
use tree::root;
use types::Result;

/// How this node unlocks the key ring.
#[derive(Clone, Debug)]
pub struct Unlocking {
    /// The unlock key.
    pub key: UnlockKey,
    /// How other meta nodes obtain it.
    pub how: Unlock,
}

/// Cache of the decrypted key ring.
#[derive(Debug)]
pub struct Keychain {
    /// How this node unlocks the key ring.
    pub unlocking: Unlocking,
    open: Mutex<Arc<Keys>>,
    /// The decrypted keys, with the root command index at which they were last checked.
    current: Mutex<Option<(u64, Arc<Keys>)>>,
    /// The newest ring received from the root leader.
    received: Mutex<Option<KeyRing>>,
}

impl Keychain {
    /// Creates an empty cache.
    pub fn new(unlocking: Unlocking) -> Self {
        let (open, current, received) = Default::default();
        Self { unlocking, open, current, received }
    }

    /// The newest ring received from the root leader.
    pub fn received(&self) -> Option<KeyRing> {
        self.lock_received().clone()
    }

    /// Keeps a ring, unless a newer one is known.
    pub fn receive(&self, ring: KeyRing) {
        let mut received = self.lock_received();
        if received.as_ref().is_none_or(|known| known.version < ring.version) {
            *received = Some(ring);
        }
    }

    fn lock_received(&self) -> MutexGuard<'_, Option<KeyRing>> {
        self.received.lock().expect("lock poisoned")
    }

    /// The keys as of the root partition's `applied`-th command; `read` loads the ring. Cached, since every
    /// write needs them and few commands change them.
    pub fn after(&self, applied: u64, read: impl FnOnce() -> Result<KeyRing>) -> Result<Arc<Keys>> {
        let lock = || self.current.lock().expect("lock poisoned");
        let known = lock().as_ref().filter(|(at, _)| *at == applied).map(|(_, keys)| keys.clone());
        if let Some(keys) = known {
            return Ok(keys);
        }
        let keys = self.open(&read()?)?;
        *lock() = Some((applied, keys.clone()));
        Ok(keys)
    }

    /// Decrypts a ring. `Denied` if this node has the wrong unlock key.
    pub fn open(&self, ring: &KeyRing) -> Result<Arc<Keys>> {
        let mut open = self.open.lock().expect("lock poisoned");
        if open.version != ring.version {
            *open = Arc::new(root::open_ring(ring, &self.unlocking.key)?);
        }
        Ok(open.clone())
    }
}
