//! Stamps, which tell whether anything in a folder has changed, at any depth (decision 0062).

use serde::{Deserialize, Serialize};
use types::{InodeId, Name, NamespaceId, Path, Seq};

use crate::namespace::View;

/// Requests the stamps of a folder and of some of its subfolders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StampFolders {
    /// The namespace and required freshness.
    pub view: View,
    /// The folder's path.
    pub path: Path,
    /// At most `LIST_PAGE_COUNT_MAX`.
    pub names: Vec<Name>,
}

/// Response to [`StampFolders`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderStamps {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// The folder's own.
    pub own: FolderStamp,
    /// In request order; `None` unless the name is a directory, or a nested shared folder that the caller may see.
    pub named: Vec<Option<FolderStamp>>,
}

/// A folder together with the shared folders that are nested in it, as the caller sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderStamp {
    /// Its id; for a shared folder, that of its root.
    pub inode: InodeId,
    /// Differs after every change to its content, or to the caller's rights in it.
    pub digest: u128,
    /// The size of its files.
    pub bytes: u64,
    /// Its owner's identity in text form.
    pub owner: String,
    /// What the caller may do in it.
    pub rights: FolderRights,
    /// The nested shared folders that the digest covers.
    pub nested: Vec<NamespaceId>,
    /// What its other mounts lead to. Each needs a request of its own.
    pub references: Vec<NamespaceId>,
}

/// What somebody may do in a folder, besides seeing it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderRights {
    /// Change its entries.
    pub can_edit: bool,
    /// Decide who else has access.
    pub can_manage: bool,
}
