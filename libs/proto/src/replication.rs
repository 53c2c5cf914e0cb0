//! Copies of content in several regions: policies, and the messages that implement them (I-REGION).

use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, Epoch, Millis, NamespaceId, PartitionId, Scope, Seq, Slot};

use crate::block::{ChunkKind, PutChunk};
pub use crate::coverage::{Copies, Coverage};
use crate::index::Pin;

/// When a namespace's content reaches a second region.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContentPolicy {
    /// Before the write is acknowledged.
    #[default]
    RegionSafe,
    /// Soon after the write is acknowledged.
    HomeFirst,
    /// Only when it is read in that region.
    OneRegion,
}

impl ContentPolicy {
    /// All policies, the safest first.
    pub const ALL: [Self; 3] = [Self::RegionSafe, Self::HomeFirst, Self::OneRegion];

    /// The copies that must exist when a write is acknowledged.
    pub fn copies_at_commit(self) -> Copies {
        if self == Self::RegionSafe { Copies::Two } else { Copies::One }
    }

    /// The policy's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::RegionSafe => "region-safe",
            Self::HomeFirst => "home-first",
            Self::OneRegion => "one-region",
        }
    }
}

/// Like [`Pin`], but one copy in the partition's region is enough.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinLocal(pub Pin);

/// Like [`PutChunk`], but stores only in the node's region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutLocal(pub PutChunk);

/// Node to node: reads a chunk from the node's region only. The reply's body is its plaintext.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetLocal(pub ChunkKey);

/// Node to node: fetches a chunk from another region and stores it in the node's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportChunk(pub ChunkKey, pub ChunkKind);

/// Node to node: finds live chunks in an index partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocateChunks {
    /// The partition that all of them belong to.
    pub partition: PartitionId,
    /// At most `PIN_COUNT_MAX`.
    pub chunks: Vec<ChunkId>,
}

/// Like [`LocateChunks`], but also pins the chunks, so that a running garbage collection cycle keeps them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PinCopies(pub LocateChunks);

/// Response to [`LocateChunks`]: the scopes of each chunk, in request order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunksLocated(pub Vec<Vec<Scope>>);

/// A namespace's policy and progress. A namespace without this row is region-safe and has nothing left to copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replication {
    /// The policy for new writes.
    pub policy: ContentPolicy,
    /// Content up to this journal position is in two regions; `None` if any content may be in only one.
    pub cursor: Option<Seq>,
}

/// Changes a namespace's [`Replication`]. Level 8.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplicationChange {
    /// Sets the policy.
    SetPolicy(ContentPolicy),
    /// Moves the cursor forward.
    Advance(Seq),
    /// Like `Advance`, and also marks a region-safe namespace as caught up: no write after this position was
    /// accepted under a weaker policy.
    Settle(Seq),
}

/// Sets a namespace's policy. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetContentPolicy(pub NamespaceId, pub ContentPolicy);

/// Requests a namespace's policy, for a caller who may upload to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchContentPolicy(pub NamespaceId);

/// Lists a page of the namespaces in a partition whose content may be in only one region. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListLag {
    /// The target partition.
    pub partition: PartitionId,
    /// Exclusive start of the page. An empty page is the last.
    pub after: Option<NamespaceId>,
}

/// How far a namespace's second copy is behind.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lag {
    /// The namespace's id.
    pub namespace: NamespaceId,
    /// Its name; empty for a shared folder.
    pub name: String,
    /// Its policy and cursor.
    pub replication: Replication,
    /// Its newest journal position.
    pub head: Seq,
    /// Time of the first change after the cursor.
    pub since: Option<Millis>,
}

/// A position in a walk over a namespace's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ContentCursor {
    /// After this journal position.
    Journal(Seq),
    /// At this row, in a scan that began at this journal position.
    Rows(Vec<u8>, Seq),
}

/// Lists a page of a namespace's files whose content is in no reachable region. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListStranded(pub NamespaceId, pub Option<ContentCursor>);

/// Response to [`ListStranded`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StrandedPage {
    /// The path or object key of each affected version.
    pub paths: Vec<String>,
    /// Continuation cursor; `None` on the last page.
    pub next: Option<ContentCursor>,
}

/// Node to node: creates any missing copies for a page of a tree partition's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditCopies {
    /// The epoch of the oldest map that may be used.
    pub epoch: Epoch,
    /// The slot and row key to start at; an empty key starts at the slot's first row.
    pub from: (Slot, Vec<u8>),
    /// The last slot of interest.
    pub last: Slot,
}

/// Response to [`AuditCopies`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiesAudited {
    /// Referenced chunks that no reachable region has.
    pub missing: u64,
    /// Where to continue; `None` after the last slot.
    pub next: Option<(Slot, Vec<u8>)>,
}
