//! The history of client requests and responses: the checkers' first input.
//!
//! An outcome is what the client observed. An unknown one may have taken effect, or may still.

use std::fmt;
use std::ops::Range;

use proto::namespace::{Entry, Record, Version};
use serde::{Deserialize, Serialize};
use types::{Error, InodeId, Name, NodeId, Path, Result, Seq, VersionId};

use crate::content::{Hash, KnownContent};
use crate::entry_change::FileVersion;

/// The history of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct History {
    /// The journal head before the first operation. Earlier records are not from this run.
    pub began: Seq,
    /// Ordered by start time.
    pub operations: Vec<Operation>,
    /// The records that a journal follower received.
    pub followed: Vec<Followed>,
    /// State of a mirror that started mid-run.
    pub mirrored: Vec<Mirrored>,
}

/// One client operation. Times are milliseconds since the start of the run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Operation {
    /// The client number, from 0. Each client has one session.
    pub client: usize,
    /// Invocation time.
    pub start_ms: u64,
    /// The time of the response or timeout.
    pub end_ms: u64,
    /// The time limit: the deadlines of its requests, plus slack for a busy machine.
    pub allowed_ms: u64,
    /// The request's route and consistency level.
    pub via: Via,
    /// The request and its arguments.
    pub request: ClientRequest,
    /// The observed outcome.
    pub outcome: Outcome,
}

/// The request's route and consistency level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Via {
    /// Routed by the client library; a read sees at least what this session has seen.
    Session,
    /// The leader; a read sees everything that was acknowledged before it began.
    Leader,
    /// One specific node, given a minimum position that a read must reflect.
    Node {
        /// The node's id.
        node: NodeId,
        /// The position, seen by this client or by another that passed it on.
        shown: Seq,
    },
}

/// The request and its arguments.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ClientRequest {
    /// An atomic batch of changes.
    Write(Vec<Step>),
    /// The entry at a path.
    Stat(Path),
    /// A page of a directory, after a name.
    List(Path, Option<Name>),
    /// A page of a file's versions, older than one.
    Versions(Path, Option<VersionId>),
    /// A file version (the newest by default) and a range of its bytes (all by default).
    Read(Path, Option<VersionId>, Option<Range<u64>>),
    /// The newest position.
    Head,
    /// The journal after a position.
    Pull(Seq),
}

/// One change to the tree, which leaves one record in the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Step {
    /// Creates a directory.
    Mkdir(Path),
    /// Makes a new version of a file.
    Commit {
        /// The target file.
        path: Path,
        /// The version its writer had seen; `None` when there was no file.
        base: Option<FileVersion>,
        /// The content written.
        content: KnownContent,
    },
    /// Moves an entry from the first path to the second.
    Rename(Path, Path),
    /// Moves an entry to the trash, with its descendants only if requested.
    Remove(Path, bool),
    /// Makes an old version the newest again.
    Restore(Path, VersionId),
    /// Restores the entry last removed from a path.
    Undelete(Path),
    /// Makes a directory a namespace of its own.
    Split(Path),
}

/// The outcome that a client observed, with the state's position if the response gave one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// The operation succeeded.
    Done(ReplyBody, Option<Seq>),
    /// The operation definitely failed.
    Refused(Error, Option<Seq>),
    /// No response arrived in time.
    Unknown,
}

/// A response's payload.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReplyBody {
    /// The entries that were changed, one for each step.
    Changed(Vec<InodeId>),
    /// The entry at the path.
    Entry(Entry),
    /// Entries in name order, and whether there are more.
    Entries(Vec<Entry>, bool),
    /// Versions, newest first, and whether there are more.
    Versions(Vec<Version>, bool),
    /// A version, and the hash of the requested bytes or the error from reading them.
    File(Version, Result<Hash>),
    /// The newest position, with no other payload.
    Head,
    /// Number of records returned.
    Records(usize),
}

/// The records that a journal follower received.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Followed {
    /// The client's index.
    pub client: usize,
    /// In arrival order.
    pub records: Vec<Record>,
    /// The last pull followed the last write and returned nothing.
    pub is_at_end: bool,
}

/// State of a mirror that started mid-run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Mirrored {
    /// The client's index.
    pub client: usize,
    /// Its starting position.
    pub began: Seq,
    /// Its position when sampled.
    pub seq: Seq,
    /// Its tree at that position.
    pub tree: Vec<(Path, Entry)>,
}

impl Operation {
    /// The requested changes; empty for a read.
    pub fn steps(&self) -> &[Step] {
        match &self.request {
            ClientRequest::Write(steps) => steps,
            _ => &[],
        }
    }

    /// Whether the operation is a write.
    pub fn is_write(&self) -> bool {
        matches!(self.request, ClientRequest::Write(_))
    }

    /// True when it was acknowledged.
    pub fn is_done(&self) -> bool {
        matches!(self.outcome, Outcome::Done(..))
    }

    /// The position reported in the response.
    pub fn seq(&self) -> Option<Seq> {
        match self.outcome {
            Outcome::Done(_, seq) | Outcome::Refused(_, seq) => seq,
            Outcome::Unknown => None,
        }
    }
}

impl Outcome {
    /// Classifies an error. A transient one leaves the outcome unknown.
    pub fn of(answer: Result<(ReplyBody, Option<Seq>)>) -> Self {
        match answer {
            Ok((shown, seq)) => Outcome::Done(shown, seq),
            Err(e) if e.is_transient() => Outcome::Unknown,
            Err(e) => Outcome::Refused(e, None),
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Operation { client, start_ms, end_ms, via, request, .. } = self;
        write!(f, "client {client}'s {request}")?;
        if let Via::Node { node, shown } = via {
            write!(f, " at node {node}, which was shown position {shown},")?;
        }
        write!(f, " ({start_ms} to {end_ms} ms)")
    }
}

impl fmt::Display for ClientRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientRequest::Write(steps) => {
                let texts: Vec<String> = steps.iter().map(Step::to_string).collect();
                f.write_str(&texts.join(", "))
            }
            ClientRequest::Stat(path) => write!(f, "stat {path}"),
            ClientRequest::List(path, None) => write!(f, "list {path}"),
            ClientRequest::List(path, Some(after)) => write!(f, "list {path} after {after}"),
            ClientRequest::Versions(path, _) => write!(f, "history {path}"),
            ClientRequest::Read(path, version, range) => {
                write!(f, "read {path}")?;
                version.iter().try_for_each(|version| write!(f, " at version {version}"))?;
                range.iter().try_for_each(|range| write!(f, ", bytes {range:?}"))
            }
            ClientRequest::Head => f.write_str("head"),
            ClientRequest::Pull(after) => write!(f, "pull after {after}"),
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Mkdir(path) => write!(f, "mkdir {path}"),
            Step::Commit { path, base: None, .. } => write!(f, "put {path}"),
            Step::Commit { path, base: Some((inode, base)), .. } => {
                write!(f, "put {path} on version {base} of {inode}")
            }
            Step::Rename(source, target) => write!(f, "rename {source} to {target}"),
            Step::Remove(path, _) => write!(f, "remove {path}"),
            Step::Restore(path, version) => write!(f, "restore {path} to version {version}"),
            Step::Undelete(path) => write!(f, "undelete {path}"),
            Step::Split(path) => write!(f, "split {path} off"),
        }
    }
}
