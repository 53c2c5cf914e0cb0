//! Which shared folders lie in a namespace, whoever owns them (I-HOLD).
//!
//! A folder lies at the mount that sharing left in its place, also once it is given away, unless that mount is in a
//! home. Any other mount merely refers to it.

use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use types::{InodeId, NamespaceId, Slot, VersionId};

use super::tops::{each_in, namespaces_in, top_of};
use crate::failure::Halt;
use crate::namespace::key::{of_version, table_range};
use crate::namespace::retention::key::{PendingErase, of_pending_erase};
use crate::namespace::row::{NamespaceRow, Pointer, VersionRow, bad_key};
use crate::namespace::sharing::key::{mount_of, of_root};
use crate::namespace::sharing::row::RootRow;
use crate::namespace::sharing::trashed;
use crate::namespace::table::Table;
use crate::row::load;

/// The shared folders in each namespace of a slot, and in its trash. Deleted ones count until they are purged.
pub struct FolderExtents(BTreeMap<NamespaceId, Vec<NamespaceId>>);

impl FolderExtents {
    /// The cost grows with the slot's namespaces and mounts, not with files.
    pub fn read(state: &dyn Read, slot: Slot) -> Result<Self, Halt> {
        let rows = BTreeMap::from_iter(namespaces_in(state, slot)?);
        let roots = BTreeMap::from_iter(rows.iter().map(|(id, row)| (row.root, *id)));
        let around = |mount: InodeId| top_of(state, mount).map(|top| roots.get(&top).copied());
        let mut pairs = Vec::<(NamespaceId, NamespaceId)>::new();
        for (id, row) in &rows {
            pairs.extend(trashed::row_of(state, *id)?.map(|found| (found.holder, *id)));
            if let Some(mount) = load::<RootRow>(state, &of_root(row.root))?.and_then(|root| root.mount) {
                pairs.extend(around(mount)?.map(|outer| (outer, *id)));
            }
        }
        each_in(state, table_range(slot, Table::Mount), |key, _| {
            let (id, mount) = mount_of(key).ok_or_else(bad_key::<Pointer>)?;
            if let Some(row) = rows.get(&id)
                && is_left_by_sharing(state, mount, row)?
                && let Some(outer) = around(mount)?
                && !rows[&outer].name.starts_with('~')
            {
                pairs.push((outer, id));
            }
            Ok(())
        })?;
        let mut inner = BTreeMap::<NamespaceId, Vec<NamespaceId>>::new();
        for (outer, id) in pairs {
            if load::<Pointer>(state, &of_pending_erase(PendingErase::Namespace(id)))?.is_none() {
                inner.entry(outer).or_default().push(id);
            }
        }
        Ok(Self(inner))
    }

    /// A namespace and the folders in it, at any depth.
    pub fn of(&self, top: NamespaceId) -> BTreeSet<NamespaceId> {
        let (mut found, mut waiting) = (BTreeSet::new(), vec![top]);
        while let Some(id) = waiting.pop() {
            if found.insert(id) {
                waiting.extend(self.0.get(&id).into_iter().flatten().copied());
            }
        }
        found
    }
}

/// A folder that is given away forgets its mount, but one command has made both.
fn is_left_by_sharing(state: &dyn Read, mount: InodeId, folder: &NamespaceRow) -> Result<bool, Halt> {
    let first = load::<VersionRow>(state, &of_version(mount, VersionId(1)))?;
    Ok(first.is_some_and(|first| first.committed == folder.created))
}
