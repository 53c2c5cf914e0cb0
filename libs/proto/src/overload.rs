//! Whom an overloaded node is slowing down, and why (decision 0074).

use serde::{Deserialize, Serialize};
use types::{NamespaceId, NodeId};

use crate::Method;

/// What a node has too little of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Shortage {
    /// Time for reading and changing metadata.
    Metadata,
    /// Time for reading and storing content.
    Content,
    /// Room for requests in progress.
    Requests,
    /// Room for connections.
    Connections,
    /// Time for opening connections.
    Handshakes,
}

impl Shortage {
    /// All of them.
    pub const ALL: [Self; 5] =
        [Self::Metadata, Self::Content, Self::Requests, Self::Connections, Self::Handshakes];

    /// The label used in metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Metadata => "metadata",
            Self::Content => "content",
            Self::Requests => "requests",
            Self::Connections => "connections",
            Self::Handshakes => "handshakes",
        }
    }

    /// Completes "the node …".
    pub fn describe(self) -> &'static str {
        match self {
            Self::Metadata => "gets more requests for metadata than it can serve",
            Self::Content => "gets more requests for content than it can serve",
            Self::Requests => "has too many requests in progress",
            Self::Connections => "has as many connections as its memory and its limit on open files allow",
            Self::Handshakes => "gets new connections faster than it can open them",
        }
    }
}

/// Somebody whom a node has recently told to come back later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Slowdown {
    /// What the node had too little of.
    pub shortage: Shortage,
    /// A person, a crowded namespace or an address.
    pub who: String,
    /// How often.
    pub count: u64,
}

impl Slowdown {
    /// `who` was refused `count` times.
    pub fn new(shortage: Shortage, who: String, count: u64) -> Self {
        Self { shortage, who, count }
    }
}

/// Tells the root leader whom the calling node is slowing down most. Nodes only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportSlowdowns(pub Vec<Slowdown>);

/// Requests the nodes' recent reports. Administrators only.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListSlowdowns;

/// Response to [`ListSlowdowns`].
pub type SlowdownList = Vec<(NodeId, Vec<Slowdown>)>;

/// The namespace that a request reads or changes, if it is one of the common ones. They all begin with it.
pub fn namespace_of(method: u16, header: &[u8]) -> Option<NamespaceId> {
    use Method::{
        FetchNamespace, ListDir, ListObjects, OpenFile, OpenFiles, OpenObject, OpenVersion, PullJournal,
        Stat, StatFile, WatchFolder, WriteNamespace,
    };
    let (FetchNamespace | ListDir | ListObjects | OpenFile | OpenFiles | OpenObject | OpenVersion
    | PullJournal | Stat | StatFile | WatchFolder | WriteNamespace) = Method::from_number(method)?
    else {
        return None;
    };
    Some(postcard::take_from_bytes(&crate::open(header).ok()?).ok()?.0)
}
