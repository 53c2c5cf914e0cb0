//! Retention policies and purging.

use proto::map::ROOT;
use proto::retention::{
    FetchClusterRetention, FetchRetention, PreviewRetention, Purge, PurgeItem, Retention, RetentionChange,
    RetentionFound, RetentionPreview, SetClusterRetention, SetRetention,
};
use types::limits::PURGE_COUNT_MAX;
use types::{NamespaceId, Result};

use crate::cluster::Cluster;

impl Cluster {
    /// Fetches a namespace's retention policy.
    pub async fn fetch_retention(&self, namespace: NamespaceId) -> Result<RetentionFound> {
        self.ask(namespace.slot(), &FetchRetention { namespace }).await
    }

    /// Sets a namespace's retention policy. Managers only.
    pub async fn set_retention(&self, namespace: NamespaceId, change: RetentionChange) -> Result<()> {
        self.ask(namespace.slot(), &SetRetention { namespace, change }).await
    }

    /// The policy of namespaces that have none of their own.
    pub async fn fetch_cluster_retention(&self) -> Result<Retention> {
        self.ask(ROOT, &FetchClusterRetention {}).await
    }

    /// Sets the cluster's default policy. Administrators only.
    pub async fn set_cluster_retention(&self, retention: Retention) -> Result<()> {
        self.ask(ROOT, &SetClusterRetention { retention }).await
    }

    /// Previews everything a policy would purge now; `None` selects the effective policy. Managers only.
    pub async fn preview_retention(
        &self,
        namespace: NamespaceId,
        retention: Option<Retention>,
    ) -> Result<RetentionPreview> {
        let mut sum = RetentionPreview::default();
        loop {
            let question = PreviewRetention { namespace, retention, after: sum.next };
            let page = self.ask(namespace.slot(), &question).await?;
            sum = RetentionPreview {
                versions: sum.versions + page.versions,
                files: sum.files + page.files,
                bytes: sum.bytes + page.bytes,
                removed: sum.removed + page.removed,
                next: page.next,
            };
            if sum.next.is_none() {
                return Ok(sum);
            }
        }
    }

    /// Permanently deletes items and returns a result for each. Managers only.
    pub async fn purge(&self, namespace: NamespaceId, items: &[PurgeItem]) -> Result<Vec<Result<()>>> {
        let mut results = Vec::with_capacity(items.len());
        for items in items.chunks(PURGE_COUNT_MAX) {
            let question = Purge { namespace, items: items.to_vec() };
            results.extend(self.ask(namespace.slot(), &question).await?.results);
        }
        Ok(results)
    }
}
