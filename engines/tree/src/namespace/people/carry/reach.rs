//! Through which shares, links and policies an entry can be read.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use types::{InodeId, Millis, Slot};

use super::trees::Trees;
use crate::failure::Halt;
use crate::namespace::key::{of_inode, owner_of, table_range};
use crate::namespace::objects::key::setting_of;
use crate::namespace::people::row::SharedLinkRow;
use crate::namespace::row::{InodeRow, RemovedRow};
use crate::namespace::sharing::key::of_root;
use crate::namespace::sharing::row::RootRow;
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// The entries through which others than the owner reach all that is below.
#[derive(Default)]
pub struct Openings {
    pub all: BTreeSet<InodeId>,
    /// The roots of buckets with a policy, which may open only some paths.
    pub by_path: BTreeSet<InodeId>,
}

impl Openings {
    /// Those in one partition. `linked` has the targets of the other partitions' links.
    pub fn of(trees: &Trees<'_>, linked: &BTreeSet<InodeId>) -> Result<Self, Halt> {
        let mut found = Self::default();
        let root_of = |key: &[u8]| {
            Ok::<_, Halt>(
                owner_of(key).map(|id| trees.namespace(id)).transpose()?.flatten().map(|row| row.root),
            )
        };
        for table in [Table::SharedLink, Table::Access, Table::Setting] {
            trees.each(
                table,
                |_| true,
                |_, key, value| {
                    match table {
                        Table::SharedLink => found.all.extend([decode::<SharedLinkRow>(value)?.target.inode]),
                        Table::Access => found.all.extend(root_of(key)?),
                        _ => {
                            found.by_path.extend(root_of(key)?.filter(|_| setting_of(key) == Some("policy")))
                        }
                    }
                    Ok(())
                },
            )?;
        }
        found.all.retain(|inode| trees.has(inode.slot()));
        found.all.extend(found.by_path.iter().chain(linked.iter().filter(|inode| trees.has(inode.slot()))));
        Ok(found)
    }

    /// Those at or above an entry.
    pub fn above(&self, state: &dyn Read, inode: InodeId) -> Result<BTreeSet<InodeId>, Halt> {
        Ok(Ways::live(state).up(inode, false)?.into_iter().filter(|at| self.all.contains(at)).collect())
    }
}

/// An entry of the trash, and the folder that it was removed from.
pub struct Removal {
    pub top: InodeId,
    dir: InodeId,
    pub author: String,
    pub time: Millis,
}

/// A partition, with the trash of one slot.
pub struct Ways<'a> {
    pub rows: &'a dyn Read,
    removed: BTreeMap<InodeId, Removal>,
}

impl<'a> Ways<'a> {
    pub fn live(rows: &'a dyn Read) -> Self {
        Self { rows, removed: BTreeMap::new() }
    }

    pub fn with_trash(rows: &'a dyn Read, slot: Slot) -> Result<Self, Halt> {
        let ((start, end), mut removed) = (table_range(slot, Table::Trash), BTreeMap::new());
        scan_page(rows, (&start, &end, Order::Forward), usize::MAX, |_, value| {
            let row: RemovedRow = decode(value)?;
            removed.insert(
                row.dirent.inode,
                Removal { top: row.dirent.inode, dir: row.dir, author: row.author, time: row.time },
            );
            Ok(())
        })?;
        Ok(Self { rows, removed })
    }

    /// What has taken an entry to a trash, alone or with a folder around it.
    pub fn removal(&self, inode: InodeId) -> Result<Option<&Removal>, Halt> {
        Ok(self.up(inode, true)?.iter().find_map(|at| self.removed.get(at)))
    }

    /// Whether an entry is purged or in a trash.
    pub fn is_deleted(&self, inode: InodeId) -> Result<bool, Halt> {
        let way = self.up(inode, true)?;
        Ok(way.is_empty() || way.iter().any(|at| self.removed.contains_key(at)))
    }

    /// An entry and the folders above it, nearest first; empty if that is no longer known. Access ends at a closed folder,
    /// unless it `passes_closed` ones.
    pub fn up(&self, inode: InodeId, passes_closed: bool) -> Result<Vec<InodeId>, Halt> {
        let (mut way, mut next) = (Vec::new(), Some(inode));
        while let Some(at) = next {
            let Some(row) = load::<InodeRow>(self.rows, &of_inode(at))?.filter(|_| !way.contains(&at)) else {
                return Ok(Vec::new());
            };
            way.push(at);
            next = match row.parent == at {
                true => load::<RootRow>(self.rows, &of_root(at))?
                    .filter(|root| passes_closed || !root.is_closed)
                    .and_then(|root| root.mount),
                false => Some(self.removed.get(&at).map_or(row.parent, |removal| removal.dir)),
            };
        }
        Ok(way)
    }
}
