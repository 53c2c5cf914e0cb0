//! Rows of shared folders. Format: `docs/internals/formats/metadata-rows.md`.

use kv::Read;
use serde::{Deserialize, Serialize};
use types::{FeatureLevel, InodeId, Millis, NamespaceId, Path, Result, Seq};

use super::key::of_root;
use crate::failure::Halt;
use crate::namespace::key::table_of;
use crate::namespace::row::Pointer;
use crate::namespace::table::Table;
use crate::row::{canonical, load, rows};

/// Maps a root directory to its namespace. Exists for shared folders and for namespaces that contain one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RootRow {
    /// The namespace with this root.
    pub namespace: NamespaceId,
    /// The mount left at its original location.
    pub mount: Option<InodeId>,
    /// Its name when it was shared.
    pub name: String,
    /// Inherited access is disabled.
    pub is_closed: bool,
}

impl RootRow {
    /// The row of a namespace that was not converted from a directory.
    pub fn of(namespace: NamespaceId) -> Self {
        Self { namespace, mount: None, name: String::new(), is_closed: false }
    }

    /// For the root of a nested shared folder, whether inherited access is disabled.
    pub fn inheritance_disabled(state: &dyn Read, root: InodeId) -> Result<Option<bool>, Halt> {
        let row: Option<Self> = load(state, &of_root(root))?;
        Ok(row.filter(|row| row.mount.is_some()).map(|row| row.is_closed))
    }
}

/// A shared folder that is in the trash, itself or with a folder above it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrashedRow {
    /// The namespace whose trash it is in.
    pub holder: NamespaceId,
    /// The position of the removal there.
    pub removed: Seq,
    /// The mount that sharing left in its place.
    pub mount: InodeId,
    /// Its last path in the holder.
    pub path: Path,
    /// It inherited no access from the holder.
    pub is_closed: bool,
    /// Its files are gone for good, and only its own trash is left.
    pub is_purged: bool,
}

/// The ids of the copies that moves to other owners have made of an item, oldest first. Only a root has several.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ForwardRow(pub Vec<InodeId>);

/// Until when something stays out of a folder. The row that names nothing says that a restore has left others.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct WithdrawnRow(pub Millis);

rows! {
    "forwarding addresses" = ForwardRow;
    "roots" = RootRow;
    "shared folders in the trash" = TrashedRow;
    "withdrawn content" = WithdrawnRow;
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match table_of(key)? {
        Table::Forward => canonical::<ForwardRow>,
        Table::Root => canonical::<RootRow>,
        Table::Trashed => canonical::<TrashedRow>,
        Table::Withdrawn => canonical::<WithdrawnRow>,
        Table::Mount | Table::TrashedBy => canonical::<Pointer>,
        _ => return None,
    };
    Some(canonical(value, level))
}
