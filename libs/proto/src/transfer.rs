//! Requests that make syncing cheap: patches, batched opens and paced downloads (decision 0047).
//!
//! Signatures and patches are those of `chunk::delta`.

use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, Scope, VersionId};

use crate::block::ChunkKind;
pub use crate::limits::{DOWNLOAD_GRANT_SIZE_MAX, OPEN_FILE_COUNT_MAX, PATCH_BASE_COUNT_MAX};
use crate::namespace::View;
use crate::seal::{Receipt, Ticket};

/// Opens several versions. The response has one item for each, in order. An item is `None` if
/// [`OpenFile`](crate::files::OpenFile) would fail; call that to get the error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenFiles {
    /// The namespace and required freshness.
    pub view: View,
    /// At most [`OPEN_FILE_COUNT_MAX`].
    pub files: Vec<(InodeId, VersionId)>,
}

/// A chunk that the caller may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketedChunk {
    /// The chunk's id.
    pub id: ChunkId,
    /// Gives the scope and authorizes the read.
    pub ticket: Ticket,
}

/// Asks for the signature of a data chunk, which is the reply's body.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SignChunk {
    /// The chunk to sign.
    pub chunk: TicketedChunk,
    /// Bytes per block.
    pub block_size: u32,
}

/// Like [`PutChunk`](crate::block::PutChunk), but the body is a patch against stored chunks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PatchChunk {
    /// The scope of the new chunk and of its bases.
    pub scope: Scope,
    /// Hash of the patched bytes.
    pub id: ChunkId,
    /// The kind of the new chunk and of its bases.
    pub kind: ChunkKind,
    /// Stores only in the node's region, like [`PutLocal`](crate::replication::PutLocal).
    pub is_local: bool,
    /// At most [`PATCH_BASE_COUNT_MAX`].
    pub bases: Vec<TicketedChunk>,
    /// Bytes per block.
    pub block_size: u32,
    /// For a manifest node, one per entry. `None` has the server pin a data chunk that a base lists; `NotFound` if it is
    /// no longer stored.
    pub receipts: Vec<Option<Receipt>>,
    /// Where the new chunk is to be committed.
    pub namespace: Option<types::NamespaceId>,
}

/// Reads a chunk that other devices are likely to read too, so the node keeps it in memory for a while.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GetDelta {
    /// The chunk to read.
    pub chunk: TicketedChunk,
    /// Its kind. A manifest node comes without tickets; see [`IssueTickets`].
    pub kind: ChunkKind,
    /// If set, the body is a signature with blocks of this size and the reply's body a patch against it. Otherwise the
    /// reply's body is the whole chunk.
    pub block_size: Option<u32>,
}

/// Asks for the tickets of consecutive entries of a manifest node. The range is clamped to the node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssueTickets {
    /// `Invalid` unless its id proves that it is a manifest node.
    pub node: TicketedChunk,
    /// Index of the first entry.
    pub first: u32,
    /// Number of entries.
    pub count: u32,
}

/// Asks when a background download may read its next bytes. The response is advisory: reads are not checked
/// against it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduleDownload {
    /// The first chunk that it will read.
    pub chunk: TicketedChunk,
    /// At most [`DOWNLOAD_GRANT_SIZE_MAX`].
    pub size: u32,
    /// The device is in active use, which puts it ahead of idle ones.
    pub is_in_use: bool,
}

/// Response to [`ScheduleDownload`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DownloadGrant {
    /// Start after this many milliseconds.
    StartIn(u32),
    /// The queue is full: ask again after this many milliseconds.
    AskAgainIn(u32),
}
