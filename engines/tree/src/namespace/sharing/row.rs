//! Rows of shared folders. Format: `docs/internals/formats/metadata-rows.md`.

use std::collections::BTreeMap;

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
    /// Its name when it was shared, or the one that its team has got since.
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

/// Where an entry was before others could read it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Source {
    /// Where only its owner counts as having read it.
    Private,
    /// In another namespace of its owner.
    Folder(NamespaceId),
    /// With another owner, from where this identity has copied its versions.
    Mover(String),
    /// In the trash since this time. Its past is that of those who had access before.
    Trash(Millis),
}

/// What decides who reads the past of an entry, and of all below it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastRow {
    /// When it last came from each place.
    pub arrivals: BTreeMap<Source, Millis>,
    /// It was not in its present folder before this time, so that folder's earlier arrivals are not its own.
    pub settled: Millis,
    /// For a folder, the directory that it was last deleted from.
    pub deleted_from: Option<InodeId>,
    /// Its last return from the trash.
    pub returned: Option<Return>,
    /// It is in the trash, and counts as deleted at this earlier time, since it only passed through the tree.
    pub dated: Option<Millis>,
}

/// A return from the trash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Return {
    /// The restorer's identity in text form.
    pub by: String,
    /// By the leader's clock.
    pub time: Millis,
    /// When the entry had been deleted.
    pub deleted: Millis,
}

/// What a slot remembers about the dates in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockRow {
    /// No change to its files is dated later.
    pub latest: Millis,
    /// Some [`PastRow`] has had an arrival.
    pub has_arrivals: bool,
    /// When an entry last returned from the trash.
    pub returned: Millis,
}

/// Marks a team's folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamRow {
    /// The team's identity in text form. The mark means nothing once the folder has another owner.
    pub owner: String,
    /// Its editors count as members since then.
    pub founded: Millis,
}

/// The folder of the team with whose membership a grant or a file's share ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TieRow(pub NamespaceId);

rows! {
    "entries' pasts" = PastRow;
    "slots' clocks" = ClockRow;
    "teams" = TeamRow;
    "ties" = TieRow;
    "forwarding addresses" = ForwardRow;
    "roots" = RootRow;
    "shared folders in the trash" = TrashedRow;
    "withdrawn content" = WithdrawnRow;
}

/// The canonical encoding of a row at this feature level; `None` for other tables.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    let canonical = match table_of(key)? {
        Table::Forward => canonical::<ForwardRow>,
        Table::Past => canonical::<PastRow>,
        Table::Clock => canonical::<ClockRow>,
        Table::Team => canonical::<TeamRow>,
        Table::Tie => canonical::<TieRow>,
        Table::Root => canonical::<RootRow>,
        Table::Trashed => canonical::<TrashedRow>,
        Table::Withdrawn => canonical::<WithdrawnRow>,
        Table::Mount | Table::TrashedBy => canonical::<Pointer>,
        _ => return None,
    };
    Some(canonical(value, level))
}
