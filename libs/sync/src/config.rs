//! Settings for one synced folder.

use std::path::PathBuf;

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
    /// Starts paused.
    pub is_paused: bool,
    /// Overrides the location of the SQLite database, which is otherwise inside the folder. For simulations.
    pub database: Option<PathBuf>,
}
