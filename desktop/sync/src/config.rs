//! Settings for one synced folder.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use types::{NamespaceId, Path};

/// Binds a local directory to a directory in the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FolderConfig {
    /// The local directory: absolute, and itself not a symlink. [`crate::prepare`] must have run on it.
    pub root: PathBuf,
    /// The namespace that `path` starts in.
    pub namespace: NamespaceId,
    /// The directory in the cluster, which the first sync creates. It may lead through shared folders.
    pub path: Path,
    /// The device's name, shown in conflicts.
    pub device: String,
    /// Identifies this machine, so that a clone is noticed. Any stable text will do.
    pub machine: String,
    /// Keeps the local side of a conflict as a file beside the original, instead of in the conflict list.
    pub conflict_copies: bool,
    /// Merges edits to different lines of a text file.
    pub merges: bool,
    /// Which side may be changed.
    pub direction: Direction,
    /// Directories, relative to the folder, that the first sync excludes before it downloads anything.
    pub excluded_at_first: Vec<String>,
    /// The first sync combines a local directory with the shared folder of its name, whose members then get its files.
    pub joins: bool,
    /// Starts paused.
    pub is_paused: bool,
    /// Overrides the location of the SQLite database, which is otherwise inside the folder. For simulations.
    pub database: Option<PathBuf>,
}

impl FolderConfig {
    /// What the whole folder is called when it is set aside.
    pub(crate) fn name(&self) -> String {
        self.root.file_name().map_or_else(|| "folder".to_owned(), |name| name.to_string_lossy().into_owned())
    }
}

/// The way in which a folder's changes travel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    /// Each side follows the other.
    #[default]
    Both,
    /// The local files are never changed.
    Upload,
    /// The cluster's files are never changed.
    Download,
}
