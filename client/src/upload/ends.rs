//! Input and output of an upload: the target's prior state and the result.

use proto::namespace::{Entry, Kind};
use types::{Error, Path, Result, Seq, VersionId};

/// The observed state of an upload's target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileState {
    /// There is no entry.
    Absent,
    /// There is this file.
    Present(Entry),
}

impl FileState {
    /// The file, if there is one.
    pub(super) fn entry(&self) -> Option<&Entry> {
        match self {
            FileState::Absent => None,
            FileState::Present(entry) => Some(entry),
        }
    }

    /// Derives the state from a lookup. Returns `Exists` if the entry is not a file, since a file cannot
    /// replace it.
    pub fn of(path: &Path, entry: Option<Entry>) -> Result<Self> {
        match entry {
            None => Ok(FileState::Absent),
            Some(entry) if entry.kind == Kind::File => Ok(FileState::Present(entry)),
            Some(entry) if entry.kind == Kind::Symlink => Err(Error::exists(format!(
                "{path} is a symbolic link and cannot become a file: remove it first"
            ))),
            Some(_) => Err(Error::exists(format!("{path} is a directory; a file cannot replace it"))
                .because(types::reason::is_folder(&path))),
        }
    }
}

/// The result of an upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Uploaded {
    /// The version that now holds the content.
    pub version: VersionId,
    /// File size in bytes.
    pub size: u64,
    /// Journal position of the commit; `None` if the version already existed.
    pub seq: Option<Seq>,
}
