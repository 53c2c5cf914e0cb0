//! Streaming sync: devices download a large file while it is still being uploaded (decision 0060).

use chunk::manifest::ChunkRef;
use serde::{Deserialize, Serialize};
use types::{ChunkId, NamespaceId, Path};

use crate::namespace::{JournalPage, PullJournal};
use crate::seal::{Receipt, Ticket};

/// Maximum number of chunks in one announcement. A replica remembers as many of an upload's latest chunks.
pub const ANNOUNCED_CHUNK_COUNT_MAX: usize = 1024;

/// A new file that is being uploaded. It may never be committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningUpload {
    /// Chosen at random by the uploader.
    pub id: u64,
    /// Where the file is going to appear.
    pub path: Path,
    /// Its size in bytes.
    pub size: u64,
}

/// Tells one replica of a namespace about chunks that an upload has just stored. `NotFound` if it has forgotten the
/// upload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnnounceChunks {
    /// The namespace of the upload.
    pub namespace: NamespaceId,
    /// The same in all of its announcements.
    pub upload: RunningUpload,
    /// Number of chunks that were announced before.
    pub first: u64,
    /// Each with its offset in the file.
    pub chunks: Vec<(u64, ChunkId, Receipt)>,
    /// The upload has ended, in whatever way.
    pub is_last: bool,
}

/// A [`PullJournal`] that also stops waiting for an upload that the caller does not know of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowJournal {
    /// The long poll.
    pub pull: PullJournal,
    /// The ids of the uploads in the previous response.
    pub known: Vec<u64>,
}

/// Response to [`FollowJournal`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalNews {
    /// The new records, if any.
    pub page: JournalPage,
    /// All announced uploads.
    pub uploads: Vec<RunningUpload>,
}

/// Requests an upload's next chunks. `NotFound` once it has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAnnounced {
    /// The namespace of the upload.
    pub namespace: NamespaceId,
    /// A [`RunningUpload::id`].
    pub upload: u64,
    /// 0, or the `next` of the previous response.
    pub first: u64,
}

/// Response to [`ListAnnounced`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Announced {
    /// Each with its offset in the file. Empty if there are no new ones yet.
    pub chunks: Vec<(u64, ChunkRef, Ticket)>,
    /// Where to continue.
    pub next: u64,
}
