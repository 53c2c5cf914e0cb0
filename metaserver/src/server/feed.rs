//! Serves a partition's change feed to nodes.

use std::time::Duration;

use access::{Action, authorize};
use net::Caller;
use proto::feed::{ChangedNamespaces, FollowPartition};
use raft::State;
use tree::namespace;
use types::limits::JOURNAL_WAIT_MS_MAX;
use types::{ErrorKind, NamespaceId, Result, Seq};

use super::Metaserver;
use crate::feed::Changes;

impl Metaserver {
    /// Returns changes since the previous response, or an empty result once the capped wait has elapsed.
    pub(super) async fn follow_partition(
        &self,
        caller: &Caller,
        request: FollowPartition,
    ) -> Result<ChangedNamespaces> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FollowPartition { partition, after, wait_ms } = request;
        let group = self.tree_group(partition)?;
        let feed = self.feeds().get(&partition).cloned().ok_or_else(|| self.stopped())?;
        let wait = Duration::from_millis(u64::from(wait_ms.min(JOURNAL_WAIT_MS_MAX)));
        let deadline = env::time::now() + wait;
        let (mut newest, applied) = (feed.watch(), group.watch_applied());
        loop {
            newest.borrow_and_update();
            let Changes { index, namespaces, has_gap } = feed.after(after, group.applied());
            if !namespaces.is_empty() || has_gap || env::time::now() >= deadline {
                let heads = self.read(&group, move |state| heads(state, &namespaces)).await?;
                return Ok(ChangedNamespaces { index, heads, has_gap });
            }
            if self.is_retired() || applied.has_changed().is_err() {
                return Err(self.stopped());
            }
            let _ = net::without_permit(env::time::timeout_at(deadline, newest.changed())).await?;
        }
    }
}

/// Each namespace's journal head, omitting those deleted or not served. The feed has a gap when service resumes.
fn heads(state: &State, namespaces: &[NamespaceId]) -> Result<Vec<(NamespaceId, Seq)>> {
    let head = |id: &NamespaceId| match namespace::head(state, *id) {
        Ok(head) => Some(Ok((*id, head.seq))),
        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::StaleEpoch) => None,
        Err(e) => Some(Err(e)),
    };
    namespaces.iter().filter_map(head).collect()
}
