//! Messages for computing storage usage from version manifests.

use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{Path, Seq, VersionId};

use crate::namespace::View;
use crate::seal::Ticket;

/// Lists a page of the manifests of all file versions at or below a location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListManifests {
    /// The namespace and required freshness.
    pub view: View,
    /// The root of the scan.
    pub top: Top,
    /// Continuation cursor; `None` to begin.
    pub from: Option<ManifestPlace>,
}

/// The root of the scan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Top {
    /// A file, or everything below a directory.
    Path(Path),
    /// The trash entry removed at this position.
    Removed(Seq),
}

/// A cursor in a manifest listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestPlace {
    /// The next path, relative to the root.
    pub path: Path,
    /// Within that file, only versions older than this.
    pub before: Option<VersionId>,
}

/// Response to [`ListManifests`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManifestPage {
    /// File by file, each with its newest version first.
    pub versions: Vec<ListedManifest>,
    /// Continuation cursor; `None` at the end.
    pub next: Option<ManifestPlace>,
}

/// The manifest of one version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedManifest {
    /// The version id.
    pub version: VersionId,
    /// Whether this is the current version.
    pub is_newest: bool,
    /// Its chunks; inline content is omitted.
    pub manifest: Manifest,
    /// The read ticket for the root of a manifest tree.
    pub ticket: Option<Ticket>,
}
