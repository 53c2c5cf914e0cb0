//! Finds the mounts in a home whose folders its owner has lost. A folder whose partition does not answer is not lost.

use std::collections::{BTreeMap, BTreeSet};

use access::{Action, authorize};
use futures::future::join_all;
use net::Caller;
use proto::homes::FindLost;
use proto::sharing::Accessor;
use raft::State;
use tree::namespace::{self, ReachJudge, ReachPurpose};
use types::{ErrorKind, NamespaceId, PartitionId, Result};

use super::core::Metaserver;
use super::index::check_count;
use crate::limits::{LOST_QUESTION_COUNT_MAX, LOST_QUESTION_TIMEOUT};

pub(super) async fn find_lost(
    server: &Metaserver,
    caller: &Caller,
    request: FindLost,
) -> Result<Vec<NamespaceId>> {
    authorize(caller.who(), Action::ActAsNode)?;
    let FindLost { partition, who, folders } = request;
    check_count(folders.len(), LOST_QUESTION_COUNT_MAX)?;
    let now = server.env.clock.agreed();
    let read = move |state: &State| {
        let mut lost = Vec::new();
        for id in folders {
            let is_lost = match namespace::head(state, id) {
                Err(e) if e.kind() == ErrorKind::NotFound => true,
                head => {
                    !who.is(&head?.owner)
                        && namespace::trashed(state, id)?.is_none()
                        && (ReachJudge { state, who: &who, now })
                            .since_in(id, ReachPurpose::Presence)?
                            .is_none()
                }
            };
            lost.extend(is_lost.then_some(id));
        }
        Ok(lost)
    };
    server.read_newest(&server.tree_group(partition)?, read).await
}

/// Whether a person has lost each of some folders. Those without an answer are left out.
pub(super) async fn losses(
    server: &Metaserver,
    who: &Accessor,
    folders: &BTreeSet<NamespaceId>,
) -> BTreeMap<NamespaceId, bool> {
    let mut by_partition = BTreeMap::<PartitionId, Vec<NamespaceId>>::new();
    for id in folders {
        by_partition.entry(server.partition_of(*id)).or_default().push(*id);
    }
    let mut asked = Vec::new();
    for (partition, folders) in by_partition {
        for part in folders.chunks(LOST_QUESTION_COUNT_MAX) {
            asked.push(ask(server, FindLost { partition, who: who.clone(), folders: part.to_vec() }));
        }
    }
    join_all(asked).await.into_iter().flatten().collect()
}

async fn ask(server: &Metaserver, question: FindLost) -> Vec<(NamespaceId, bool)> {
    let answer = server.ask_partition(question.partition, &question);
    match env::time::timeout(LOST_QUESTION_TIMEOUT, answer).await {
        Ok(Ok(lost)) => question.folders.iter().map(|id| (*id, lost.contains(id))).collect(),
        _ => Vec::new(),
    }
}
