//! The rows and keys of what a purge has hidden.

use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{InodeId, Millis, NamespaceId, ObjectKey, Seq, VersionId};

use crate::namespace::key;
use crate::namespace::objects::row::{Body, BodyRow, ObjectRow};
use crate::namespace::row::{RemovedRow, VersionContent, VersionRow};
use crate::namespace::table::Table;
use crate::row::rows;

/// Something that was purged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenRow {
    /// When it was purged.
    pub since: Millis,
    /// The namespace that it was in.
    pub namespace: NamespaceId,
    /// The length of its content; for a folder, of all files in it.
    pub bytes: u64,
    /// Its former rows.
    pub item: Hidden,
}

/// The former rows of something that was purged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hidden {
    /// An old version of a file or link.
    Version(InodeId, VersionId, VersionRow),
    /// A trash entry. The rows below it stay where they are.
    Removed(Seq, RemovedRow),
    /// A version of an object. Its parts stay where they are.
    Object(ObjectKey, VersionId, ObjectRow, BodyRow),
}

rows! { "purged items" = HiddenRow; }

impl Hidden {
    /// The manifest that is in the row itself.
    pub fn manifest(&self) -> Option<&Manifest> {
        match self {
            Self::Version(.., VersionRow { content: VersionContent::File(manifest), .. })
            | Self::Object(.., BodyRow { content: Body::Whole(manifest), .. }) => Some(manifest),
            _ => None,
        }
    }

    /// About how many rows its release deletes.
    pub fn row_count(&self) -> usize {
        match self {
            Self::Object(.., BodyRow { content: Body::Parts { parts, .. }, .. }) => 1 + parts.len(),
            _ => 1,
        }
    }
}

/// Key of a hidden version.
pub fn of_version(file: InodeId, version: VersionId) -> Vec<u8> {
    key::key(file.slot(), Table::Hidden, &[&[0], &key::without_slot(file.0), &version.0.to_be_bytes()])
}

/// Key of a hidden trash entry.
pub fn of_removed(id: NamespaceId, seq: Seq) -> Vec<u8> {
    key::key(id.slot(), Table::Hidden, &[&[1], &key::without_slot(id.0), &seq.0.to_be_bytes()])
}

/// Key range of a namespace's hidden trash entries.
pub fn removed_from(id: NamespaceId) -> (Vec<u8>, Vec<u8>) {
    (of_removed(id, Seq(0)), of_removed(id, Seq(u64::MAX)))
}

/// Key of a hidden object.
pub fn of_object(id: NamespaceId, version: VersionId) -> Vec<u8> {
    key::key(id.slot(), Table::Hidden, &[&[2], &key::without_slot(id.0), &version.0.to_be_bytes()])
}
