//! What items leave behind: their new ids after a move to another owner, and places that stay empty. Level 16.

use serde::{Deserialize, Serialize};
use types::{InodeId, Login, Millis, NamespaceId, Path};

/// Names the copies of items that are about to be removed. For those who may edit them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForwardItems {
    /// The namespace that the items are in.
    pub namespace: NamespaceId,
    /// Each item with its copy. At most `BATCH_OP_COUNT_MAX`.
    pub pairs: Vec<(InodeId, InodeId)>,
}

/// Asks which of some items have moved, and for their present ids. For nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchForwards {
    /// All of one slot. At most `BATCH_OP_COUNT_MAX`.
    pub items: Vec<InodeId>,
    /// The number of moves that were followed to get here.
    pub hop_count: u32,
}

/// Makes the members' mounts of a shared folder that has moved lead to its copy. For its managers. The answer is where to
/// continue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FollowFolder {
    /// The original, which is in the trash.
    pub old: NamespaceId,
    /// The copy, which has its members already.
    pub new: NamespaceId,
    /// The previous answer.
    pub after: Option<Login>,
}

/// Asks of each path whether a device's copy of what was there would reach new readers, if it were sent again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckPlaces {
    /// The namespace that the paths are in.
    pub namespace: NamespaceId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub paths: Vec<Path>,
}

/// Asks whether an item that has left a namespace was moved to other readers, rather than deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HasMovedAway {
    /// The namespace that it was in.
    pub namespace: NamespaceId,
    /// Its id there.
    pub item: InodeId,
}

/// Asks for the shared folder with this root, and for the root's copies, also if the original is back. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TraceFolder(pub InodeId);

/// Has the copy of a shared folder refuse what the original keeps out. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeepOut {
    /// The shared folder at its new owner.
    pub namespace: NamespaceId,
    /// At most `BATCH_OP_COUNT_MAX`.
    pub marks: Vec<WithdrawalMark>,
}

/// What a shared folder keeps out, in a form that only `tree` knows, and until when.
pub type WithdrawalMark = (Vec<u8>, Millis);
