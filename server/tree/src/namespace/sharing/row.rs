//! Rows of shared folders. Format: `docs/internals/formats/metadata-rows.md`.

use kv::Read;
use serde::{Deserialize, Serialize};
use types::{FeatureLevel, InodeId, NamespaceId, Result};

use super::key::of_root;
use crate::failure::Halt;
use crate::namespace::key::{table, table_of};
use crate::namespace::row::Pointer;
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

rows! {
    "roots" = RootRow;
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match table_of(key)? {
        table::ROOT => canonical::<RootRow>,
        table::MOUNT => canonical::<Pointer>,
        _ => return None,
    };
    Some(canonical(value, level))
}
