//! Maps openraft's errors to the system's error kinds.

use std::io;

use openraft::errors::{
    ChangeMembershipError, ClientWriteError, Fatal, ForwardToLeader, InitializeError, LinearizableReadError,
    RaftError,
};
use types::{Error, PartitionId, ReplicaId};

use crate::engine::TypeConfig;

/// Why a store cannot be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpenError {
    /// The log is corrupt or differs from when the store was last open. Acknowledged votes and entries may be
    /// lost, so the replica must not participate under this id.
    Log(Error),
    /// The state is corrupt or mismatched. It can be rebuilt from the log and from peers.
    State(Error),
    /// Anything else: another attempt may succeed.
    Other(Error),
}

impl OpenError {
    /// The underlying error.
    pub fn into_error(self) -> Error {
        match self {
            OpenError::Log(e) | OpenError::State(e) | OpenError::Other(e) => e,
        }
    }
}

impl From<Error> for OpenError {
    fn from(e: Error) -> Self {
        OpenError::Other(e)
    }
}

/// The node is not the leader; the message names the leader if there is one.
pub fn not_leader(group: PartitionId, forward: &ForwardToLeader<TypeConfig>) -> Error {
    Error::stale_epoch(match forward.leader_id {
        Some(leader) => {
            format!("this node does not lead partition {group}: ask node {}", ReplicaId(leader).node())
        }
        None => {
            format!("this node knows no leader of partition {group}: ask another node, or try again soon")
        }
    })
}

/// The group has stopped on this node.
pub fn fatal(group: PartitionId, e: &Fatal<TypeConfig>) -> Error {
    Error::unavailable(format!("partition {group} does not run on this node ({e}): ask another node"))
}

/// A command or membership change failed, or its outcome is unknown.
pub fn write(group: PartitionId, e: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> Error {
    match e {
        RaftError::Fatal(e) => fatal(group, &e),
        RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => not_leader(group, &forward),
        RaftError::APIError(ClientWriteError::LogEntryDiscarded(_)) => Error::unavailable(format!(
            "the leader of partition {group} changed; the command may or may not have been applied: try again"
        )),
        RaftError::APIError(ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(
            e,
        ))) => Error::busy(format!("the voters of partition {group} are already being changed: {e}"), 500),
        RaftError::APIError(ClientWriteError::ChangeMembershipError(
            ChangeMembershipError::UncommittedLeaderLog(_),
        )) => Error::busy(format!("the leader of partition {group} was only just elected"), 500),
        RaftError::APIError(e) => {
            Error::invalid(format!("the voters of partition {group} cannot be changed: {e}"))
        }
    }
}

/// A linearizable read is currently impossible on this node.
pub fn read(group: PartitionId, e: RaftError<TypeConfig, LinearizableReadError<TypeConfig>>) -> Error {
    match e {
        RaftError::Fatal(e) => fatal(group, &e),
        RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)) => not_leader(group, &forward),
        RaftError::APIError(LinearizableReadError::QuorumNotEnough(_)) => Error::unavailable(format!(
            "the leader of partition {group} cannot reach a majority of its voters: try again soon"
        )),
    }
}

/// A group cannot be initialized.
pub fn initialize(group: PartitionId, e: RaftError<TypeConfig, InitializeError<TypeConfig>>) -> Error {
    match e {
        RaftError::Fatal(e) => fatal(group, &e),
        RaftError::APIError(InitializeError::NotAllowed(_)) => {
            Error::exists(format!("partition {group} is already initialized"))
        }
        RaftError::APIError(e) => Error::invalid(format!("partition {group} cannot be initialized: {e}")),
    }
}

/// Wraps our errors for openraft's storage interface.
pub fn to_io(e: Error) -> io::Error {
    io::Error::other(e)
}
