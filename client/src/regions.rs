//! Content policies: the uploader's cache, and the operator's reports.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use env::time::Instant;
use proto::map::PartitionKind;
use proto::replication::{
    ContentCursor, ContentPolicy, Copies, FetchContentPolicy, Lag, ListLag, ListStranded, SetContentPolicy,
};
use tokio::sync::OnceCell;
use types::{NamespaceId, Result, Seq};

use crate::cluster::Cluster;
use crate::limits::{CONTENT_POLICY_KEEP, DIGEST_TIMEOUT};

type Cached = (Instant, Arc<OnceCell<Copies>>);

/// The number of copies that a commit needs, for each recently used namespace.
#[derive(Debug, Default)]
pub(crate) struct PolicyCache(Mutex<BTreeMap<NamespaceId, Cached>>);

impl PolicyCache {
    /// The copies to store for a namespace. Two are always acceptable, so that is the fallback.
    pub(crate) async fn copies(&self, cluster: &Cluster, id: NamespaceId) -> Copies {
        if !cluster.map().has_regions() {
            return Copies::Two;
        }
        let cell = {
            let mut all = self.0.lock().expect("lock poisoned");
            all.retain(|_, (since, _)| since.elapsed() < CONTENT_POLICY_KEEP);
            all.entry(id).or_insert_with(|| (env::time::now(), Arc::default())).1.clone()
        };
        *cell
            .get_or_init(|| async {
                cluster.fetch_content_policy(id).await.unwrap_or_default().copies_at_commit()
            })
            .await
    }
}

impl Cluster {
    /// A namespace's content policy, for a caller who may upload to it.
    pub async fn fetch_content_policy(&self, id: NamespaceId) -> Result<ContentPolicy> {
        self.ask(id.slot(), &FetchContentPolicy(id)).await
    }

    /// Sets a namespace's content policy. Administrators only.
    pub async fn set_content_policy(&self, id: NamespaceId, policy: ContentPolicy) -> Result<()> {
        self.ask(id.slot(), &SetContentPolicy(id, policy)).await
    }

    /// The namespaces whose content may be in only one region. Administrators only.
    pub async fn list_lag(&self) -> Result<Vec<Lag>> {
        self.list_between_moves(|| self.list_lag_once()).await
    }

    async fn list_lag_once(&self) -> Result<Vec<Lag>> {
        let mut found = Vec::new();
        for partition in Vec::from_iter(self.map().of_kind(PartitionKind::Tree)) {
            let mut after = None;
            loop {
                let page = self.ask(partition, &ListLag { partition, after }).await?;
                after = page.last().map(|lag| lag.namespace).filter(|last| after < Some(*last));
                if after.is_none() {
                    break;
                }
                found.extend(page);
            }
        }
        Ok(found)
    }

    /// The paths with a version whose content is in no reachable region, among those written up to the journal position
    /// `head`, optionally only after another. Administrators only.
    pub async fn list_stranded(
        &self,
        id: NamespaceId,
        after: Option<Seq>,
        head: Seq,
    ) -> Result<BTreeSet<String>> {
        let (mut paths, mut from) = (BTreeSet::new(), after.map(ContentCursor::Journal));
        loop {
            let (slot, deadline) = (id.slot(), self.deadline());
            let page = self.ask_until(slot, &ListStranded(id, from), DIGEST_TIMEOUT, deadline).await?;
            paths.extend(page.paths);
            from = page.next.filter(|next| !matches!(next, ContentCursor::Journal(seq) if *seq >= head));
            if from.is_none() {
                return Ok(paths);
            }
        }
    }
}
