//! The response to an append, for which openraft has no serializable type.

use openraft::raft::{AppendError, AppendResult};
use serde::{Deserialize, Serialize};
use types::{Error, Result};

use crate::engine::{LogId, TypeConfig, Vote};

/// The response to an append or a heartbeat.
#[derive(Debug, Serialize, Deserialize)]
pub enum AppendAnswer {
    /// All entries were accepted.
    Success,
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
    fn a_conflict_without_a_preceding_entry_is_refused() {
        assert!(AppendAnswer::Conflict.into_result(None, None).is_err());
    }
}
