//! Change notifications: partition feeds for nodes, and webhooks.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proto::hooks::{CreateHook, HookCreated, HookInfo, ListHooks, RemoveHook};
use types::{NamespaceId, Result};

use crate::cluster::Cluster;

/// Formats a secret for Standard Webhooks libraries.
pub fn hook_secret_text(created: &HookCreated) -> String {
    format!("whsec_{}", STANDARD.encode(created.secret))
}

impl Cluster {
    /// Registers a webhook on a namespace. Managers only. The secret is returned only once.
    pub async fn create_hook(&self, namespace: NamespaceId, url: String) -> Result<HookCreated> {
        self.ask(namespace.slot(), &CreateHook { namespace, url }).await
    }

    /// Lists a namespace's webhooks.
    pub async fn list_hooks(&self, namespace: NamespaceId) -> Result<Vec<HookInfo>> {
        Ok(self.ask(namespace.slot(), &ListHooks { namespace }).await?.hooks)
    }

    /// Removes a webhook.
    pub async fn remove_hook(&self, namespace: NamespaceId, id: u64) -> Result<()> {
        self.ask(namespace.slot(), &RemoveHook { namespace, id }).await
    }
}
