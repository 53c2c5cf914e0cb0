//! A device's one wait for all its folders, and the feed behind it (decision 0073).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{Epoch, NamespaceId, PartitionId, Seq, Slot};

use crate::notices::WatchFolder;

/// Waits at any node until one of some folders has news. Signed-in users only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchFolders {
    /// At most `WATCHED_FOLDER_COUNT_MAX` questions, whose own waits are ignored, each with its latest mark or 0.
    pub folders: Vec<(WatchFolder, u64)>,
    /// Maximum wait in milliseconds.
    pub wait_ms: u32,
    /// That of the caller's map.
    pub epoch: Epoch,
}

/// Response to [`WatchFolders`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoldersWatched {
    /// In the order of the request.
    pub folders: Vec<WaitOutcome>,
    /// A map from before this epoch may have other addresses, or belong to another history.
    pub addresses: Epoch,
}

/// What a node knows about a watched folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitOutcome {
    /// It has no news. With this mark, the same question needs no voter until the folder changes.
    Unchanged(u64),
    /// A voter's encoded answer to the question.
    Changed(Bytes),
    /// The wait ended before it was this folder's turn.
    Unchecked,
    /// The node cannot tell, or the voter has refused. The caller asks a voter itself.
    AskVoter,
}

/// Long-polls a partition's leader for all that can end a device's wait. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchPartition {
    /// The target partition.
    pub partition: PartitionId,
    /// From the previous response; `None` to begin now.
    pub after: Option<FeedCursor>,
    /// Maximum wait in milliseconds.
    pub wait_ms: u32,
}

/// A position in a partition's feed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedCursor {
    /// The log index that was covered.
    pub index: u64,
    /// The number of uploads that had been announced to the replica.
    pub upload_count: u64,
}

/// Response to [`WatchPartition`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionNews {
    /// For the next request.
    pub cursor: FeedCursor,
    /// The journal head of each changed namespace.
    pub heads: Vec<(NamespaceId, Seq)>,
    /// The namespaces that were deleted, or have a new running upload.
    pub others: Vec<NamespaceId>,
    /// The slots in which an alarm was raised or answered.
    pub alarms: Vec<Slot>,
    /// Anything else may have changed too.
    pub has_gap: bool,
}
