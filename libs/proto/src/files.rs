//! Requests that address a file by id or by path, so that a reference can survive a rename.

use serde::{Deserialize, Serialize};
use types::{InodeId, NamespaceId, Path, VersionId};

use crate::namespace::{Entry, View};

/// A reference to a file, link or directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FileRef {
    /// By path.
    Path(Path),
    /// By inode; `NotFound` if it is not in the namespace.
    Inode(InodeId),
}

/// Requests one entry; `NotFound` if it does not exist. Has the same response as
/// [`Stat`](crate::namespace::Stat).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StatFile {
    /// The namespace and required freshness.
    pub view: View,
    /// The target entry.
    pub file: FileRef,
}

/// Requests the content of a file. Has the same response as [`OpenVersion`](crate::namespace::OpenVersion).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenFile {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub file: FileRef,
    /// The version; `None` for the newest.
    pub version: Option<VersionId>,
}

/// Requests the versions of a file, newest first. Has the same response as
/// [`ListVersions`](crate::namespace::ListVersions).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListFileVersions {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub file: FileRef,
    /// Continue with versions older than this one; `None` to begin.
    pub before: Option<VersionId>,
    /// Page size, 1 to `HISTORY_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// Finds a file in whichever namespace it is now. `NotFound` if it is in the trash, and `Denied` unless the caller may
/// read it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindFile {
    /// The file's id.
    pub inode: InodeId,
    /// The namespace to look in first.
    pub hint: NamespaceId,
}

/// Response to [`FindFile`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileAccess {
    /// The namespace that holds the file.
    pub namespace: NamespaceId,
    /// Its name and newest version.
    pub entry: Entry,
    /// The caller may change it.
    pub can_edit: bool,
    /// The caller may write comments.
    pub can_comment: bool,
    /// The caller may remove others' comments.
    pub can_manage: bool,
}
