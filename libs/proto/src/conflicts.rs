//! Conflicts: edits that lost to another, and wait under their file for a decision.

use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{InodeId, Path, VersionId};

use crate::entry::{Attributes, Entry};
use crate::seal::Receipt;

/// Conflicts are numbered from here to twice this: above every version, and exact in JavaScript.
pub const CONFLICT_NUMBER_MIN: u64 = 1 << 52;

/// Whether a number names a conflict of a file. Its content is opened like a version's.
pub fn is_conflict(number: VersionId) -> bool {
    number.0 >= CONFLICT_NUMBER_MIN
}

/// An edit that lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LosingEdit {
    /// What people are told about its origin, at most `LABEL_SIZE_MAX` bytes.
    pub device: String,
    /// The identities whose text it holds; empty for the writer's own.
    pub authors: Vec<String>,
    /// The attributes that it would have had as a version.
    pub attributes: Attributes,
    /// The bytes that lost, or their chunks.
    pub manifest: Manifest,
    /// As for a version.
    pub receipts: Vec<Receipt>,
}

/// An unresolved conflict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenConflict {
    /// The path of its file.
    pub path: Path,
    /// The path of the entry that holds it: its file or, while that is gone, the directory that it was in.
    pub holder: Path,
    /// As in [`LosingEdit`].
    pub device: String,
    /// The edit that lost, with the conflict's id as its name, the holder's inode, and its number as the version.
    pub mine: Entry,
    /// What is at `path` now.
    pub theirs: Option<Entry>,
}

/// The id by which people and programs name a conflict.
pub fn conflict_id(file: InodeId, number: VersionId) -> String {
    format!("{file}-{:016x}", number.0)
}
