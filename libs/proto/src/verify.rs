//! Messages for checking that files can be read. They are for administrators, so none carries content.

use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, NamespaceId, Scope, Slot, VersionId};

use crate::block::ChunkKind;

/// Lists a page of the stored versions of all files and objects in a slot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListStored {
    /// The slot of one or more namespaces.
    pub slot: Slot,
    /// Continuation cursor; `None` to begin.
    pub from: Option<StoredCursor>,
}

/// A position in a [`ListStored`] listing.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StoredCursor {
    /// The key of the next row.
    pub row: Vec<u8>,
    /// If that row is a multipart object, the last part already listed.
    pub part: u32,
}

/// Response to [`ListStored`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredPage {
    /// May be empty even if more follow.
    pub versions: Vec<StoredVersion>,
    /// Continuation cursor; `None` at the end. Its `part` is not 0 if the last version continues on the next page.
    pub next: Option<StoredCursor>,
}

/// One version of a file or object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredVersion {
    /// The namespace or bucket that holds it.
    pub namespace: NamespaceId,
    /// The file's path or the object's key.
    pub path: String,
    /// The version's id.
    pub version: VersionId,
    /// Whether this is the current version.
    pub is_newest: bool,
    /// It is in the trash, or was purged within the protection window. A deleted file's path begins at the deleted entry.
    pub is_removed: bool,
    /// Size in bytes.
    pub size: u64,
    /// The scope of its chunks.
    pub scope: Scope,
    /// The chunks that its manifests list directly.
    pub chunks: Vec<(ChunkId, ChunkKind)>,
    /// Why the content that is stored with the metadata cannot be read.
    pub problem: Option<String>,
}

/// Reads a chunk from the disks and checks it against its id. Answered with a manifest node's entries, and with none
/// for a data chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifyChunk {
    /// The chunk to read.
    pub chunk: ChunkKey,
    /// Determines how its id is computed.
    pub kind: ChunkKind,
}
