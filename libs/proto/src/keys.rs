//! The key ring and messages about it (`docs/internals/formats/keys.md`).
//!
//! There are three layers. The unlock key, held only by meta nodes, encrypts the ring key. The ring key
//! encrypts the tenant keys, which encrypt the data. No key ever appears in plaintext in a command, row or
//! log.

use std::fmt;

use bytes::Bytes;
use chunk::sealed::SealKey;
use serde::{Deserialize, Serialize};
use types::{Error, KeyId, Millis, Result, TenantId};

/// Decrypts a cluster's key ring and secrets. Meta nodes either store it beside their metadata or do not
/// store it at all.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnlockKey(#[serde(with = "serde_bytes")] pub [u8; 32]);

impl fmt::Debug for UnlockKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("UnlockKey(…)")
    }
}

/// How a meta node obtains the unlock key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Unlock {
    /// From a file.
    File(UnlockKey),
    /// Derived from a passphrase supplied to each node separately.
    Passphrase(Derivation),
}

/// Argon2id parameters for deriving a key from a passphrase. Not secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Derivation {
    /// Generated when the cluster was created.
    pub salt: [u8; 16],
    /// Memory cost in KiB.
    pub memory_kib: u32,
    /// Number of passes.
    pub pass_count: u32,
}

/// All keys of a cluster, encrypted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyRing {
    /// Grows by one with every change.
    pub version: u64,
    /// Number of keys ever created; ids are never reused.
    pub key_count: u32,
    /// The key that encrypts the tenant keys.
    pub ring_key: RingKey,
    /// The keys of tenants, in id order.
    pub tenant_keys: Vec<TenantKey>,
}

/// The key that encrypts the tenant keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RingKey {
    /// The key id.
    pub id: KeyId,
    /// Creation time.
    pub created: Millis,
    /// Its 32 bytes, encrypted with the unlock key.
    pub sealed: Bytes,
}

/// A tenant key. The tenant's newest key encrypts new data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantKey {
    /// The key id.
    pub id: KeyId,
    /// The owning tenant.
    pub tenant: TenantId,
    /// Creation time.
    pub created: Millis,
    /// The key material, unless destroyed.
    pub material: KeyMaterial,
}

/// Key material or its tombstone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyMaterial {
    /// Its 32 bytes, encrypted with the ring key.
    Sealed(Bytes),
    /// Destroyed at this time; data encrypted with it is unreadable.
    Destroyed(Millis),
}

/// A storage node's request for the data keys, which it keeps only in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchKeys {
    /// Allows any meta node to respond from local state when there is no quorum.
    pub stale_ok: bool,
}

/// The cluster's plaintext keys, and the response to [`FetchKeys`]. They exist only in memory and in transit
/// between nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys {
    /// Version of the key ring.
    pub version: u64,
    /// In id order.
    pub keys: Vec<SealKey>,
    /// Destroyed keys and their tenants.
    pub destroyed: Vec<(KeyId, TenantId)>,
}

impl Keys {
    /// The key that encrypts a tenant's new data; `NotFound` if all its keys were destroyed.
    pub fn current(&self, tenant: TenantId) -> Result<&SealKey> {
        let current = self.keys.iter().rev().find(|key| key.tenant == tenant);
        current.ok_or_else(|| {
            let had_keys = self.destroyed.iter().any(|(_, owner)| *owner == tenant);
            let why = if had_keys { "its keys were destroyed" } else { "it never had one" };
            Error::not_found(format!("tenant {tenant} has no key ({why}): nothing can be stored for it"))
        })
    }

    /// Looks up a key by id; `None` if it is unknown, `NotFound` if it was destroyed.
    pub fn find(&self, tenant: TenantId, id: KeyId) -> Result<Option<&SealKey>> {
        if self.destroyed.contains(&(id, tenant)) {
            return Err(Error::not_found(format!(
                "key {id} of tenant {tenant} was destroyed: data encrypted with it can no longer be read"
            )));
        }
        Ok(self.keys.iter().find(|key| key.id == id && key.tenant == tenant))
    }
}

/// Lists the keys. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListKeys {}

/// Response to [`ListKeys`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyList {
    /// In id order. The ring key belongs to tenant 0.
    pub keys: Vec<KeyInfo>,
}

/// The non-secret details of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyInfo {
    /// The key id.
    pub id: KeyId,
    /// The owning tenant; 0 for the ring key.
    pub tenant: TenantId,
    /// Creation time.
    pub created: Millis,
    /// The key's lifecycle state.
    pub state: KeyState,
}

/// The key's lifecycle state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KeyState {
    /// Encrypts new data and decrypts existing data.
    Current,
    /// Only decrypts existing data.
    Old,
    /// Destroyed at this time; data encrypted with it is unreadable.
    Destroyed(Millis),
}

/// Rotates every tenant key and the ring key. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RotateKeys {}

/// Destroys all keys of a tenant, making its data permanently unreadable. Administrators only. `NotFound` if
/// the tenant has no keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DestroyKeys {
    /// The owning tenant.
    pub tenant: TenantId,
    /// Report the effect without removing anything.
    pub dry_run: bool,
}

/// Response to [`DestroyKeys`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeysDestroyed {
    /// The keys that were, or would be, destroyed.
    pub keys: Vec<KeyId>,
}

/// Changes to the unlock key that lies ready on every meta node, and rotates all others. Administrators only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeUnlockKey {
    /// Only checks that it can.
    pub dry_run: bool,
}

/// Has a meta node read its next unlock key, which must open these secrets. Meta nodes only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckUnlockKey {
    /// Sealed with that key.
    pub secrets: Bytes,
    /// The node answers only once it uses that key.
    pub awaits_use: bool,
}

/// Creates a tenant and its first key. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateTenant {}

/// Response to [`CreateTenant`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantCreated {
    /// The new tenant's id.
    pub tenant: TenantId,
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;

    #[test]
    fn a_tenants_newest_key_encrypts_and_all_its_keys_decrypt() {
        let key = |tenant, id| SealKey { tenant: TenantId(tenant), id: KeyId(id), secret: [id as u8; 32] };
        let keys = vec![key(1, 2), key(2, 3), key(1, 5)];
        let keys =
            Keys { version: 4, keys, destroyed: vec![(KeyId(1), TenantId(1)), (KeyId(4), TenantId(3))] };
        assert_eq!(keys.current(TenantId(1)), Ok(&key(1, 5)));
        assert_eq!(keys.current(TenantId(2)), Ok(&key(2, 3)));
        for (tenant, why) in [(3, "its keys were destroyed"), (4, "it never had one")] {
            let error = keys.current(TenantId(tenant)).unwrap_err();
            assert!(error.kind() == ErrorKind::NotFound && error.message().contains(why), "{error}");
        }
        assert_eq!(keys.find(TenantId(1), KeyId(2)), Ok(Some(&key(1, 2))));
        assert_eq!(keys.find(TenantId(2), KeyId(2)), Ok(None), "another tenant's");
        assert_eq!(keys.find(TenantId(1), KeyId(9)), Ok(None));
        let error = keys.find(TenantId(1), KeyId(1)).unwrap_err();
        assert_eq!(
            error.message(),
            "key 1 of tenant 1 was destroyed: data encrypted with it can no longer be read"
        );
    }

    /// Logs and errors show key ids, never key material.
    #[test]
    fn keys_are_not_shown() {
        let key = SealKey { tenant: TenantId(1), id: KeyId(2), secret: [171; 32] };
        let shown = format!("{:?} {:?}", Keys { keys: vec![key], ..Keys::default() }, UnlockKey([171; 32]));
        assert!(!shown.contains("171") && !shown.contains("ab"), "{shown}");
    }
}
