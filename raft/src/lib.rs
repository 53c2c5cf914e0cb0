//! A replicated log for any state machine: many groups per process, one log on disk for all of them.
//!
//! Owns: consensus (openraft, named only here), the shared log, applying committed commands to a [`kv`] store,
//! snapshots for nodes that are too far behind, linearizable reads, changes of voters.
//! Knows nothing of: namespaces, chunks, sockets. Commands and replies are opaque bytes, and so are the messages
//! between the nodes of a group.
//!
//! A [`Host`] is one process, with one [`Group`] per partition that it replicates. A command succeeds only
//! once a majority of voters has it on disk (I-ACK). State writes are not synced: after a crash the store
//! holds a prefix, and the log has the rest.
//!
//! An *index* in this crate's interface counts the commands of a group from 1, without gaps and equal on every node
//! (elections and membership changes are not counted), so it can serve as version or sequence number.

mod append_answer;
mod blocking;
mod catch_up;
mod close;
mod codec;
mod config;
#[cfg(test)]
mod conformance;
mod damage;
mod election;
mod engine;
mod error;
mod gap;
mod gather;
#[cfg(test)]
mod golden;
mod group;
mod headroom;
mod heartbeat;
mod host;
mod inspect;
mod label;
mod lease;
mod limits;
mod link;
mod log;
mod log_store;
mod machine;
mod message;
mod outgoing;
mod pacing;
mod peer;
mod pipeline;
mod proposer;
mod reconcile;
pub mod recover;
pub mod refill;
mod reinstall;
mod roster;
mod runtime;
mod shared;
mod skip;
mod snapshot;
mod span;
mod state;
mod supervise;
mod trim;
mod yielding;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use types::{Error, NodeId, PartitionId, ReplicaId, Result};

pub use config::{HostConfig, LogTail};
pub use error::OpenError;
pub use group::{CommandRun, Group, HeldGroup, LogPosition};
pub use host::Host;
pub use inspect::InspectedStore;
pub use label::Last;
pub use link::StoreFailure;
pub use skip::skip;
pub use snapshot::{PieceSplitter, decode_rows};
pub use span::{Spans, VoterSpan};
pub use state::State;

/// The state machine that a group replicates, supplied by the crate's user.
///
/// `apply` is pure: the same state, index and command give the same changes and reply on every node (I-DET).
/// Anything that an implementation keeps in memory in addition to the state must be rebuilt in `restored`.
pub trait StateMachine: Send + Sync + 'static {
    /// Applies one command and returns the proposer's reply, which may be a refusal. Only this group's keys
    /// are accessible. An error or panic is a local failure: the replica stops before the command, and its
    /// batch is reapplied after a restart. `Corrupt` means that the state is damaged; the whole store then
    /// stops and its owner must replace the state.
    fn apply(&self, state: &mut kv::Overlay<'_>, index: u64, command: &[u8]) -> Result<Bytes>;

    /// Whether a nearly full disk refuses this command. The others may use its reserve, so that space can be freed.
    fn adds_data(&self, _command: &[u8]) -> bool {
        true
    }

    /// The reply to a command that the operator has skipped (see [`skip`]); empty by default.
    fn skipped(&self, _index: u64, _reason: &str) -> Bytes {
        Bytes::new()
    }

    /// Called once commands up to `index` are visible to reads, with the last batch's changes.
    fn applied(&self, _index: u64, _changes: &kv::Overlay<'_>) {}

    /// Called when the group opens and whenever a snapshot replaces the state. An error is a local disk
    /// failure and keeps the replica from participating.
    fn restored(&self, _state: &dyn kv::Read) -> Result<()> {
        Ok(())
    }
}

/// Carries messages to the hosts of other nodes.
#[async_trait]
pub trait Network: Send + Sync + 'static {
    /// Sends `message` to [`Host::handle`] on `target` and returns the response. Concurrent messages may be
    /// reordered. Fails after `timeout`.
    async fn send(&self, target: NodeId, message: Bytes, timeout: Duration) -> Result<Bytes>;
}

/// Observes the entries that a host applies, so that a simulation can compare replicas (I-LOG).
pub trait Witness: Send + Sync + Debug + 'static {
    /// Called before `replica` applies the entry at `position`. Equal entries have equal fingerprints.
    fn applying(&self, replica: ReplicaId, group: PartitionId, position: u64, fingerprint: Fingerprint);
}

/// An entry's term and the checksum of its content.
pub type Fingerprint = (u64, u32);

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The command's index in the group.
    pub index: u64,
    /// The return value of `apply`.
    pub reply: Bytes,
}

/// The node's role in the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Accepts commands.
    Leader,
    /// A voter that follows the leader.
    Follower,
    /// A voter that is campaigning for leadership.
    Candidate,
    /// Receives the log but does not vote.
    Learner,
    /// Shut down, or stopped by a disk failure.
    Stopped,
}

/// A group as its node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// The node's role in the group.
    pub role: Role,
    /// The leader this node knows.
    pub leader: Option<ReplicaId>,
    /// Raft's term.
    pub term: u64,
    /// Position of the newest entry of the log; an entry carries many commands.
    pub log_last: u64,
    /// Position of the last entry that is applied here.
    pub log_applied: u64,
    /// Commands applied here.
    pub applied: u64,
    /// Whether the log's disk is so full that only commands that free space are accepted.
    pub is_short_of_space: bool,
    /// Voting replicas.
    pub voters: BTreeSet<ReplicaId>,
    /// Non-voting replicas.
    pub learners: BTreeSet<ReplicaId>,
    /// Why the group has stopped or is waiting for a state, if known.
    pub problem: Option<Error>,
    /// Restarts since its process started.
    pub restarts: u64,
}
