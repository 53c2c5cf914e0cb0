//! Chunk encryption keys, fetched from the metaservers and kept only in memory.

use std::sync::{Arc, Mutex};

use chunk::sealed::{SealKey, sealed_with};
use proto::keys::Keys;
use tracing::debug;
use types::{Error, KeyId, Result, TenantId};

use crate::limits::KEYS_REFRESH_PERIOD;
use crate::links::ClusterLinks;

/// This node's key cache.
pub struct KeyCache {
    links: Arc<dyn ClusterLinks>,
    /// Version 0 until first fetched.
    keys: Mutex<Arc<Keys>>,
    /// Serializes fetches; waiters share the result.
    fetch_lock: tokio::sync::Mutex<()>,
}

impl KeyCache {
    /// Creates an empty cache. Once filled, it refreshes periodically while in use, to pick up new keys and
    /// drop destroyed ones.
    pub fn start(links: Arc<dyn ClusterLinks>) -> Arc<Self> {
        let known = Arc::new(Self { links, keys: Mutex::default(), fetch_lock: Default::default() });
        let this = Arc::downgrade(&known);
        env::task::spawn(async move {
            loop {
                env::time::sleep(KEYS_REFRESH_PERIOD).await;
                let Some(known) = this.upgrade() else { return };
                if let Err(e) = known.refresh(&known.get()).await {
                    debug!("the keys could not be refreshed, trying again: {e}");
                }
            }
        });
        known
    }

    /// The key that encrypts a tenant's new data.
    pub async fn current(&self, tenant: TenantId) -> Result<SealKey> {
        let mut known = self.get();
        let has_tenant = |keys: &Keys| {
            let sealing = keys.keys.iter().map(|key| key.tenant);
            sealing.chain(keys.destroyed.iter().map(|(_, owner)| *owner)).any(|owner| owner == tenant)
        };
        // An unknown tenant may be new.
        if !has_tenant(&known) {
            known = self.refresh(&known).await?;
        }
        known.current(tenant).cloned()
    }

    /// The key that a payload is encrypted with; `NotFound` if it was destroyed.
    pub async fn of(&self, sealed: &[u8]) -> Result<SealKey> {
        let (tenant, id) = sealed_with(sealed)?;
        self.by_id(tenant, id).await
    }

    /// The key with this id; `NotFound` if it was destroyed.
    pub async fn by_id(&self, tenant: TenantId, id: KeyId) -> Result<SealKey> {
        let known = self.get();
        if let Some(key) = known.find(tenant, id)? {
            return Ok(key.clone());
        }
        let known = self.refresh(&known).await?;
        known.find(tenant, id)?.cloned().ok_or_else(|| {
            Error::corrupt(format!(
                "key {id} of tenant {tenant} is unknown to this cluster: the data cannot be read"
            ))
        })
    }

    /// Fetches keys newer than `seen`, if any exist.
    async fn refresh(&self, seen: &Arc<Keys>) -> Result<Arc<Keys>> {
        let _guard = self.fetch_lock.lock().await;
        let known = self.get();
        if !Arc::ptr_eq(&known, seen) {
            return Ok(known);
        }
        let fetched = self.links.fetch_keys().await?;
        let mut keys = self.keys.lock().expect("lock poisoned");
        // This metaserver may lag behind one queried earlier.
        if fetched.version >= keys.version {
            *keys = Arc::new(fetched);
        }
        Ok(keys.clone())
    }

    fn get(&self) -> Arc<Keys> {
        self.keys.lock().expect("lock poisoned").clone()
    }
}
