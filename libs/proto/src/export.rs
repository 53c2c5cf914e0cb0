//! Reads every version of every file in a folder or a trash entry, for a person's export.

use serde::{Deserialize, Serialize};
use types::Path;

use crate::namespace::Opened;
use crate::usage::{ListManifests, ManifestPlace};

/// Like [`ListManifests`], but opens each version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportFiles(pub ListManifests);

/// Response to [`ExportFiles`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportPage {
    /// File by file, each with its newest version first.
    pub versions: Vec<ExportedVersion>,
    /// Continuation cursor; `None` at the end.
    pub next: Option<ManifestPlace>,
}

/// One version of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportedVersion {
    /// The file's path below the top of the listing.
    pub path: Path,
    /// Whether this is the current version.
    pub is_newest: bool,
    /// Its manifest, with tickets to read the chunks.
    pub opened: Opened,
}
