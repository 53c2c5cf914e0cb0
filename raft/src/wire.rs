//! The layouts of vote requests and append responses between nodes.
//!
//! They are ours, because openraft's change between its versions, and nodes of two releases share a group.

use openraft::raft::{AppendError, AppendResult, VoteRequest};
use serde::{Deserialize, Serialize};
use types::{Error, Result};

use crate::engine::{LogId, TypeConfig, Vote};

/// A request for a vote or a pre-vote.
#[derive(Debug, Serialize, Deserialize)]
pub struct Candidacy {
    vote: Vote,
    /// The end of the candidate's log.
    pub last: Option<LogId>,
    /// The leader of the preceding term has asked the candidate to take over.
    is_transfer: bool,
}

impl Candidacy {
    /// Converts from openraft's request.
    pub fn new(request: VoteRequest<TypeConfig>) -> Self {
        let is_transfer = request.leadership_transfer_from.is_some();
        Self { vote: request.vote, last: request.last_log_id, is_transfer }
    }

    /// Converts to openraft's request for a voter whose vote is `current`. A term has one leader, so the term
    /// identifies who has given up its lease. A transfer that was delayed cannot end a later leader's (I-LIN).
    pub fn into_request(self, current: Vote) -> VoteRequest<TypeConfig> {
        let is_successor = self.vote.leader_id.term.checked_sub(1) == Some(current.leader_id.term);
        let leadership_transfer_from = (self.is_transfer && is_successor).then_some(current);
        VoteRequest { vote: self.vote, last_log_id: self.last, leadership_transfer_from }
    }
}

/// The response to an append or a heartbeat.
#[derive(Debug, Serialize, Deserialize)]
pub enum AppendAnswer {
    /// All entries were accepted.
    Success,
    /// The entries up to this one were accepted. No release sends it.
    PartialSuccess(Option<LogId>),
    /// The follower lacks the preceding entry.
    Conflict,
    /// The follower has this later vote.
    HigherVote(Vote),
}

impl AppendAnswer {
    /// Converts from openraft's result.
    pub fn new(result: AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote),
        }
    }

    /// Converts to openraft's result for a request with the entries after `prev`, up to `last`.
    pub fn into_result(self, prev: Option<LogId>, last: Option<LogId>) -> Result<AppendResult<TypeConfig>> {
        Ok(match self {
            Self::Success => Ok(last),
            Self::PartialSuccess(accepted) => Ok(accepted),
            Self::Conflict => {
                let log_id = prev.ok_or_else(|| Error::invalid("a follower refused the start of the log"))?;
                Err(AppendError::Conflict { log_id, hint: None })
            }
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_ends_only_the_lease_of_the_leader_that_asked_for_it() {
        let authoriser = |from, current| {
            let request =
                VoteRequest { vote: Vote::new(8, 2), last_log_id: None, leadership_transfer_from: from };
            Candidacy::new(request).into_request(current).leadership_transfer_from
        };
        let leader = Vote::new_committed(7, 1);
        assert_eq!(authoriser(Some(leader), leader), Some(leader));
        assert_eq!(authoriser(None, leader), None);
        assert_eq!(authoriser(Some(leader), Vote::new_committed(8, 3)), None);
        assert_eq!(authoriser(Some(leader), Vote::new_committed(6, 3)), None);
    }

    #[test]
    fn a_conflict_without_a_preceding_entry_is_refused() {
        assert!(AppendAnswer::Conflict.into_result(None, None).is_err());
    }
}
