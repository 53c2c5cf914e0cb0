//! Finds the shared folders whose grants and links concern an item.

use kv::Read;
use proto::routes::{RouteItem, RoutePlace};
use types::{Error, InodeId, Name, NamespaceId, Path, Result};

use super::nesting::{enclosing, mounts_below, origins, position};
use super::row::RootRow;
use super::trashed::held_by;
use super::{above, name_at};
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::key::of_inode;
use crate::namespace::read::{client_read, locate, namespace_row};
use crate::namespace::row::InodeRow;
use crate::row::load;

/// A namespace at, above or below an item.
#[derive(Clone, Debug)]
pub struct Around {
    /// A home, a named namespace or a shared folder.
    pub id: NamespaceId,
    /// Its root directory.
    pub root: InodeId,
    /// Where it is, seen from the item.
    pub place: RoutePlace,
    /// It is in the trash, and its members and links would return with it.
    pub is_trashed: bool,
}

/// An item among its shared folders.
#[derive(Clone, Debug)]
pub struct ItemSurvey {
    /// The namespace that the item is in, or that it is.
    pub holder: NamespaceId,
    /// The item's path there.
    pub path: Path,
    /// The item, if it is a file.
    pub file: Option<InodeId>,
    /// For a folder inside another, whether it inherits no access.
    pub is_closed: Option<bool>,
    /// The holder, those that it inherits access from, and then those below, outer ones first.
    pub folders: Vec<Around>,
}

/// A mount stands for its shared folder, which must be in the same slot.
pub fn survey(state: &dyn Read, item: RouteItem, with_below: bool) -> Result<ItemSurvey> {
    let (path, entry) = locate(state, item.namespace, item.inode)?;
    client_read(|| {
        let (holder, path) = entry.mount().map_or((item.namespace, path), |id| (id, Path::root()));
        if holder.slot() != item.namespace.slot() {
            return refuse(Error::invalid("this folder lies elsewhere: ask for its own root"));
        }
        let around = |id, is_here: bool| -> Result<Around, Failure> {
            let row = namespace_row(state, id)?;
            let name = name_at(state, row.root)?.unwrap_or(row.name);
            let place = if is_here { RoutePlace::Here } else { RoutePlace::Above(id, name) };
            Ok(Around { id, root: row.root, place, is_trashed: false })
        };
        let mut folders = vec![around(holder, path.is_root())?];
        let root = folders[0].root;
        for id in above(state, holder)? {
            folders.push(around(id, false)?);
        }
        let file = (!entry.is_folder()).then_some(item.inode);
        if with_below && file.is_none() {
            for mount in mounts_below(state, (holder, root), &path, &origins(state, holder, root)?)? {
                // A path too long to show from here is cut.
                let names = mount.names.iter().skip(path.names().len());
                let below = names.fold(Path::root(), |path, name| path.join(name.clone()).unwrap_or(path));
                let place = RoutePlace::Below(below);
                folders.extend(mount.nested.map(|it| Around {
                    id: mount.target,
                    root: it.row.root,
                    place,
                    is_trashed: false,
                }));
            }
            add_trashed(state, &mut folders, &path)?;
        }
        let is_closed = match (file, path.is_root()) {
            (Some(_), _) => None,
            (None, true) if enclosing(state, root)?.is_empty() => None,
            (None, true) => RootRow::inheritance_disabled(state, root)?,
            (None, false) => Some(false),
        };
        Ok(ItemSurvey { holder, path, file, is_closed, folders })
    })
}

/// Adds the shared folders that were deleted below `path` of the first folder, or in those below it.
fn add_trashed(state: &dyn Read, folders: &mut Vec<Around>, path: &Path) -> Result<(), Halt> {
    let mut next = 0;
    while let Some(Around { id, place, .. }) = folders.get(next).cloned() {
        let is_first = next == 0;
        next += 1;
        if !is_first && !matches!(place, RoutePlace::Below(_)) {
            continue;
        }
        for (id, row, found) in held_by(state, id, None)? {
            let below = match &place {
                RoutePlace::Below(above) => Some(above.concat(&found.path).unwrap_or_else(|_| above.clone())),
                _ => found.path.below(path),
            };
            let below = below.filter(|_| !found.is_purged && folders.iter().all(|known| known.id != id));
            folders.extend(below.map(|it| Around {
                id,
                root: row.root,
                place: RoutePlace::Below(it),
                is_trashed: true,
            }));
        }
    }
    Ok(())
}

impl ItemSurvey {
    /// Whether a namespace among the folders is in the trash.
    pub fn is_trashed(&self, id: NamespaceId) -> bool {
        self.folders.iter().any(|folder| folder.id == id && folder.is_trashed)
    }

    /// The place of a deleted file that would return into one of the folders at or below the item.
    pub fn place_in_trash(&self, state: &dyn Read, file: RouteItem) -> Result<Option<RoutePlace>> {
        let row = client_read(|| match position(state, file.inode)? {
            None => Ok(load::<InodeRow>(state, &of_inode(file.inode))?),
            Some(_) => Ok(None),
        })?;
        let folder = match self.folders.iter().find(|folder| folder.id == file.namespace).map(|it| &it.place)
        {
            Some(RoutePlace::Here) => Path::root(),
            Some(RoutePlace::Below(path)) => path.clone(),
            _ => return Ok(None),
        };
        Ok(row.and_then(|row| folder.join(Name::parse(&row.name).ok()?).ok()).map(RoutePlace::Below))
    }

    /// Where a file is, and in which of the folders; `None` unless it is the item or inside it.
    pub fn place_of(&self, state: &dyn Read, file: InodeId) -> Result<Option<(NamespaceId, RoutePlace)>> {
        if self.file.is_some() || file.slot() != self.holder.slot() {
            return Ok((self.file == Some(file)).then_some((self.holder, RoutePlace::Here)));
        }
        let found = client_read(|| Ok(position(state, file)?))?;
        Ok(found.and_then(|(root, names)| {
            let (folder, inner) =
                (self.folders.iter().find(|it| it.root == root)?, Path::try_from(names).ok()?);
            let path = match &folder.place {
                _ if folder.id == self.holder => inner.below(&self.path)?,
                RoutePlace::Below(above) => above.concat(&inner).unwrap_or_else(|_| above.clone()),
                _ => return None,
            };
            Some((folder.id, RoutePlace::Below(path)))
        }))
    }
}
