//! The results of a survey.

use proto::namespace::{Entry, NamespaceStats, Record};
use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, NodeId, Path, Result, VersionId};

use crate::content::Hash;

/// The results of a survey.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Survey {
    /// The root directory.
    pub root: InodeId,
    /// The journal when the clients had stopped.
    pub early: Vec<Record>,
    /// Every entry of a recursive listing at that time, including duplicates.
    pub early_tree: Vec<(Path, Entry)>,
    /// The journal after the trash was restored.
    pub journal: Vec<Record>,
    /// Every entry of a recursive listing after the restore.
    pub tree: Vec<(Path, Entry)>,
    /// Every version of every file in that tree.
    pub kept: Vec<FoundVersion>,
    /// Chunks of these versions, as served by individual nodes.
    pub served: Vec<Served>,
    /// One set of digests per round of requests.
    pub digests: Vec<Vec<ReplicaDigest>>,
    /// Entries that were not restored intact from the trash.
    pub bad_restores: Vec<String>,
}

/// A version as it was found.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct FoundVersion {
    /// The file's inode.
    pub inode: InodeId,
    /// The version number, counted from 1 within the file.
    pub version: VersionId,
    /// The version it replaced; `None` for the first.
    pub base: Option<VersionId>,
    /// Hash of its bytes, or why they cannot be read.
    pub hash: Result<Hash>,
}

/// One node's response to a chunk request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Served {
    /// The chunk concerned.
    pub chunk: ChunkId,
    /// The node's id.
    pub node: NodeId,
    /// Success, or the error or mismatch.
    pub outcome: Result<()>,
}

/// The state of a namespace on one voter.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplicaDigest {
    /// The voter's id.
    pub node: NodeId,
    /// Its newest position, and the set hash of all its rows.
    pub state: Result<NamespaceStats>,
}
