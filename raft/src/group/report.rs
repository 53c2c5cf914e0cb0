//! Describes a replica's log to the coordinator of a recovery.

use openraft::RaftState;
use types::{ReplicaId, Result};

use super::Group;
use crate::engine::TypeConfig;
use crate::error;
use crate::message::CopyReport;

impl Group {
    /// This replica's log; `None` if it is empty.
    pub(crate) async fn report(&self) -> Result<Option<CopyReport>> {
        let effective =
            |state: &RaftState<TypeConfig>| state.membership_state.effective().membership().clone();
        let membership = self.raft.with_raft_state(effective).await.map_err(|e| error::fatal(self.id, &e))?;
        let state = self.log.state(self.id);
        let terms = [state.vote.map(|vote| vote.term), state.last.max(state.committed).map(|id| id.term)];
        let voters =
            membership.get_joint_config().iter().map(|set| set.iter().copied().map(ReplicaId).collect());
        Ok(state.last.map(|last| CopyReport {
            last: last.into(),
            term: terms.into_iter().flatten().max().unwrap_or_default(),
            voters: voters.collect(),
            learners: membership.non_write_voter_ids().map(ReplicaId).collect(),
            is_filling: self.catch_up.is_filling() || membership.voter_ids().next().is_none(),
        }))
    }
}
