//! Webhooks that are notified of namespace changes.

use serde::{Deserialize, Serialize};
use types::{Millis, NamespaceId, Seq};

use crate::seal::ClusterSecret;

/// Registers a webhook on a namespace. Managers only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateHook {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The delivery URL: `https://…`.
    pub url: String,
}

/// Response to [`CreateHook`].
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookCreated {
    /// The webhook's id.
    pub id: u64,
    /// The signing secret. Returned only once.
    pub secret: [u8; 32],
}

impl std::fmt::Debug for HookCreated {
    /// Omits the secret.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "HookCreated({})", self.id)
    }
}

/// Lists a namespace's webhooks. Managers only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListHooks {
    /// The target namespace.
    pub namespace: NamespaceId,
}

/// Response to [`ListHooks`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookList {
    /// In creation order.
    pub hooks: Vec<HookInfo>,
}

/// The non-secret details of a webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HookInfo {
    /// The webhook's id.
    pub id: u64,
    /// The delivery URL.
    pub url: String,
    /// The creator's identity in text form.
    pub by: String,
    /// Creation time, by the leader's clock.
    pub created: Millis,
    /// The last journal position delivered.
    pub delivered: Seq,
    /// The current delivery error, or empty.
    pub problem: String,
}

/// Removes a webhook. Managers only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveHook {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The webhook's id.
    pub id: u64,
}

/// A change to a namespace's webhooks. Part of the persisted command format: variants are append-only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HookChange {
    /// Adds a webhook. Its id is the command's log index.
    Create {
        /// The delivery URL.
        url: String,
        /// The salt from which the secret is derived.
        salt: u64,
    },
    /// Removes a webhook.
    Remove(u64),
    /// Records delivery up to this position.
    Delivered(u64, Seq),
}

impl ClusterSecret {
    /// Derives a webhook's signing secret.
    pub fn hook_secret(&self, salt: u64) -> [u8; 32] {
        self.derive(b"hook", &salt.to_le_bytes())
    }
}
