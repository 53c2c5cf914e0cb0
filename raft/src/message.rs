//! Messages between Raft hosts. Opaque to the transport.

use std::collections::BTreeSet;

use bytes::Bytes;
use openraft::raft::VoteRequest;
use openraft::raft::{AppendEntriesRequest, TransferLeaderRequest};
use serde::{Deserialize, Serialize};
use types::{Error, PartitionId, ReplicaId, Result, Stamp};

use crate::codec;
use crate::engine::{LogId, SnapshotMeta, TypeConfig, Vote};
use crate::log::{self, EntryId};

/// A message with its address.
#[derive(Debug, Serialize, Deserialize)]
pub struct Envelope {
    /// The sender's stamp.
    pub source: Stamp,
    /// The intended recipient, since addresses can be reassigned.
    pub target: ReplicaId,
    /// The newest stamp seen from the target's node, which lets a store detect its own rollback.
    pub known: Option<Stamp>,
    pub body: Body,
}

/// A message's payload.
#[derive(Debug, Serialize, Deserialize)]
pub enum Body {
    /// A message for one group.
    Group(PartitionId, Message),
    /// Heartbeats of several groups. Response: for each, in order, an encoded `AppendAnswer`, or
    /// `None` if the group rejects it.
    Heartbeats(Vec<(PartitionId, Append)>),
    /// [`Body::Group`] from a WAN host. Only another WAN host may respond, since the sender relies on its
    /// longer promise.
    WanGroup(PartitionId, Message),
    /// [`Body::Heartbeats`] from a WAN host.
    WanHeartbeats(Vec<(PartitionId, Append)>),
    /// A step of the recovery from a lost quorum.
    Recovery(Recovery),
}

/// A request from the coordinator of a recovery.
#[derive(Debug, Serialize, Deserialize)]
pub enum Recovery {
    /// Response: a [`CopyReport`] for each group with a log.
    Survey,
    /// Rejects these stores from now on.
    Fence(Vec<ReplicaId>),
    /// Asks the replica with the longest log to replace the membership.
    TakeOver(TakeOver),
}

/// One replica's log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopyReport {
    pub last: LogId,
    /// The highest term that it has seen.
    pub term: u64,
    /// One set, or two during a change.
    pub voters: Vec<BTreeSet<ReplicaId>>,
    pub learners: BTreeSet<ReplicaId>,
    /// It lacks committed entries, so its membership may be obsolete.
    pub is_filling: bool,
}

/// A membership change without a majority.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TakeOver {
    pub group: PartitionId,
    /// The voters that the target reported. It refuses if they have changed.
    pub replaced: Vec<BTreeSet<ReplicaId>>,
    pub voters: BTreeSet<ReplicaId>,
    /// The highest term that any survivor has seen.
    pub term: u64,
}

impl Body {
    /// The same payload from a WAN host.
    pub fn with_wan_timing(self) -> Self {
        match self {
            Body::Group(group, message) => Body::WanGroup(group, message),
            Body::Heartbeats(beats) => Body::WanHeartbeats(beats),
            other => other,
        }
    }
}

/// A response envelope.
#[derive(Debug, Serialize, Deserialize)]
pub enum Answer {
    /// The response to the message.
    Given { source: Stamp, body: Bytes },
    /// The sender's stamp contradicts the one on record.
    Refused(String),
}

/// A request between replicas. The response type depends on the variant and is encoded separately.
#[derive(Debug, Serialize, Deserialize)]
pub enum Message {
    /// Entries. Response: `AppendAnswer`.
    Append(Append),
    /// Response: `VoteResponse`.
    Vote(VoteRequest<TypeConfig>),
    /// Asks whether a vote would be given, without changing anything. Response: `VoteResponse`.
    PreVote(VoteRequest<TypeConfig>),
    /// Asks the target to take over. Response: `TransferLeaderResponse`.
    TransferLeader(TransferLeaderRequest<TypeConfig>),
    /// Asks whether the target's log disk has space for all commands. Response: `bool`.
    HasSpace,
    /// Asks the leader whether a replica is a member. Response: `bool`.
    HasMember(ReplicaId),
    /// Asks how much of a snapshot the target already has. Response: [`Received`].
    Receive(LogId),
    /// A block of a snapshot. Response: [`PieceAnswer`].
    Piece(Piece),
    /// Requests the next block of the target's state. Response: [`Piece`].
    Fetch(Fetch),
    /// Like [`Message::Append`], while the preceding entries may still be in flight.
    EarlyAppend(Append),
}

/// A request from a replica that has lost its state.
#[derive(Debug, Serialize, Deserialize)]
pub struct Fetch {
    /// The minimum acceptable state position.
    pub least: LogId,
    /// Progress so far. The response continues that snapshot or starts another.
    pub progress: Option<FetchProgress>,
}

/// Progress of a state transfer.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchProgress {
    /// Position of the state.
    pub snapshot: LogId,
    /// Number of consecutive blocks received.
    pub count: u64,
    /// Number of rows in them.
    pub row_count: u64,
    /// Key of the last row.
    pub last: Option<Bytes>,
}

/// Entries in their log encoding.
#[derive(Debug, Serialize, Deserialize)]
pub struct Append {
    vote: Vote,
    prev: Option<LogId>,
    committed: Option<LogId>,
    /// Term, index, content.
    entries: Vec<(u64, u64, Bytes)>,
}

/// A block of a snapshot's keys and values.
#[derive(Debug, Serialize, Deserialize)]
pub struct Piece {
    /// The snapshot's log position. States at equal positions are identical, and so are their blocks.
    pub snapshot: LogId,
    /// Block number, from 0.
    pub count: u64,
    /// Keys and values, see `snapshot.rs`.
    pub rows: Bytes,
    /// CRC32 of `rows`.
    pub crc: u32,
    /// Snapshot metadata; only in the last block.
    pub last: Option<PieceEnd>,
}

/// Metadata that completes a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PieceEnd {
    pub vote: Vote,
    pub meta: SnapshotMeta,
    /// Commands applied to the state.
    pub commands: u64,
    /// Total number of rows.
    pub row_count: u64,
}

/// A receiver's progress on a snapshot.
#[derive(Debug, Serialize, Deserialize)]
pub enum Received {
    /// The first `count` blocks, with `row_count` rows ending at key `last`.
    Pieces { count: u64, row_count: u64, last: Option<Bytes> },
    /// Complete and installed. Carries the receiver's current vote.
    Done(Vote),
}

/// Response to a [`Piece`].
#[derive(Debug, Serialize, Deserialize)]
pub enum PieceAnswer {
    /// Send the next block.
    More,
    /// The snapshot is installed. Carries the receiver's current vote.
    Done(Vote),
}

impl Message {
    /// Whether a replica with a log but no state can handle this message.
    pub fn needs_log_only(&self) -> bool {
        matches!(self, Message::Append(_) | Message::EarlyAppend(_) | Message::Vote(_) | Message::PreVote(_))
    }
}

impl Envelope {
    /// Encodes it for the wire.
    pub fn encode(&self) -> Bytes {
        codec::encode(self)
    }

    /// Decodes it from the wire.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        codec::decode(bytes)
    }
}

impl Answer {
    /// Encodes it for the wire.
    pub fn encode(&self) -> Bytes {
        codec::encode(self)
    }

    /// Decodes it from the wire.
    pub fn decode(bytes: &[u8]) -> Result<Self> {
        codec::decode(bytes)
    }
}

impl Append {
    /// Converts from openraft's request.
    pub fn new(request: AppendEntriesRequest<TypeConfig>) -> Self {
        let entries = request.entries.iter().map(codec::encode_entry);
        Self {
            vote: request.vote,
            prev: request.prev_log_id,
            committed: request.leader_commit,
            entries: entries.map(|entry| (entry.id.term, entry.id.index, entry.body)).collect(),
        }
    }

    /// The entry that precedes these.
    pub fn prev(&self) -> Option<&LogId> {
        self.prev.as_ref()
    }

    /// The leader's commit position.
    pub fn committed(&self) -> Option<EntryId> {
        self.committed.as_ref().map(EntryId::from)
    }

    /// Whether a leader that is not older than `term` has a log without the entry `applied`.
    pub fn contradicts(&self, term: u64, applied: EntryId) -> bool {
        let entries = self.entries.iter().map(|(term, index, _)| EntryId { term: *term, index: *index });
        let is_impossible = |id: EntryId| {
            (id.index <= applied.index && id.term > applied.term)
                || (id.index >= applied.index && id.term < applied.term)
        };
        self.vote.leader_id.term >= term
            && self.prev.iter().map(EntryId::from).chain(entries).any(is_impossible)
    }

    /// Total size of its entries.
    pub fn size(&self) -> usize {
        self.entries.iter().map(|(.., body)| body.len()).sum()
    }

    /// True when it has no entries.
    pub fn is_heartbeat(&self) -> bool {
        self.entries.is_empty()
    }

    /// Converts to openraft's request. `Invalid` if it is malformed, since openraft assumes consecutive
    /// entries.
    pub fn into_request(self) -> Result<AppendEntriesRequest<TypeConfig>> {
        self.check()?;
        let decode =
            |(term, index, body)| codec::decode_entry(log::LogEntry { id: EntryId { term, index }, body });
        Ok(AppendEntriesRequest {
            vote: self.vote,
            prev_log_id: self.prev,
            leader_commit: self.committed,
            entries: self.entries.into_iter().map(decode).collect::<Result<_>>()?,
        })
    }

    /// Checks that indexes are consecutive and that terms never decrease or exceed the leader's.
    fn check(&self) -> Result<()> {
        let mut last = self.prev.as_ref().map(EntryId::from);
        let ids = self.entries.iter().map(|(term, index, _)| EntryId { term: *term, index: *index });
        for id in ids {
            let next = last.map_or(Some(0), |last| last.index.checked_add(1));
            if next != Some(id.index) || last.is_some_and(|last| last.term > id.term) {
                return Err(Error::invalid(format!("a raft message has entry {id:?} after {last:?}")));
            }
            last = Some(id);
        }
        if last.is_some_and(|last| last.term > self.vote.leader_id.term) {
            return Err(Error::invalid(format!("a raft message has entry {last:?} from a future term")));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use async_trait::async_trait;
    use env::Env;
    use kv::{MemKv, Overlay};
    use types::{ErrorKind, NodeId, Start};

    use super::*;
    use crate::{Host, HostConfig, Last, Network, Role, StateMachine};

    const GROUP: PartitionId = PartitionId(1);

    fn replica(node: u64) -> ReplicaId {
        ReplicaId::new(NodeId(node), 1)
    }

    struct Nothing;

    impl StateMachine for Nothing {
        fn apply(&self, _state: &mut Overlay<'_>, _index: u64, _command: &[u8]) -> Result<Bytes> {
            Ok(Bytes::new())
        }
    }

    #[async_trait]
    impl Network for Nothing {
        async fn send(&self, _target: NodeId, _message: Bytes, _timeout: Duration) -> Result<Bytes> {
            Err(Error::unavailable("no node is reachable"))
        }
    }

    /// Sends `entries` after `prev`, each as (term, index), from the leader of term 5 to a node
    /// with an empty log.
    async fn answer(prev: Option<(u64, u64)>, entries: &[(u64, u64)]) -> Result<Bytes> {
        let host = HostConfig::new(replica(1), Start::default(), Last::default(), "/log".into());
        let kv = Arc::new(MemKv::new(1));
        let host = Host::open(Env::simulated(1), host, kv, Arc::new(Nothing)).await.unwrap();
        let group = host.open_group(GROUP, Arc::new(Nothing)).await.unwrap();
        let append = Append {
            vote: Vote::new_committed(5, replica(2).0),
            prev: prev.map(|(term, index)| EntryId { term, index }.into()),
            committed: None,
            entries: entries.iter().map(|(term, index)| (*term, *index, Bytes::from_static(&[0]))).collect(),
        };
        let source = Stamp { replica: replica(2), start: Start::default(), mark: 0 };
        let body = Body::Group(GROUP, Message::Append(append));
        let message = Envelope { source, target: replica(1), known: None, body };
        let answer = host.handle(NodeId(2), message.encode()).await;
        assert_ne!(group.status().role, Role::Stopped, "{entries:?} after {prev:?} ended the group");
        answer
    }

    /// Peer messages are untrusted: a malformed one is rejected and the group keeps running.
    #[tokio::test(start_paused = true)]
    async fn entries_that_do_not_follow_each_other_are_refused() {
        for (prev, entries) in [(None, &[(5, 0), (5, 1)][..]), (None, &[]), (Some((3, 7)), &[(4, 8), (5, 9)])]
        {
            answer(prev, entries).await.unwrap();
        }
        for (prev, entries) in [
            (None, &[(5, 1)][..]),
            (None, &[(5, 0), (5, 2)]),
            (None, &[(5, 0), (5, 0)]),
            (None, &[(5, 0), (4, 1)]),
            (None, &[(6, 0)]),
            (None, &[(5, u64::MAX), (5, 0)]),
            (Some((3, 7)), &[(3, 7)]),
            (Some((3, 7)), &[(2, 8)]),
            (Some((3, u64::MAX)), &[(3, 8)]),
            (Some((9, 7)), &[]),
        ] {
            let error = answer(prev, entries).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Invalid, "{entries:?} after {prev:?}: {error}");
        }
    }
}
