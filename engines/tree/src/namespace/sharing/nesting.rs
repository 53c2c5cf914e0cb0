//! How shared folders lie in one another: what encloses a namespace, and which mounts are below it.
//!
//! A shared folder is *nested* at the mount that sharing left in its place. Any other mount merely refers to it.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use types::limits::MOUNT_DEPTH_MAX;
use types::{InodeId, Name, NamespaceId, Path};

use super::key::{self, of_root};
use super::row::RootRow;
use crate::failure::Halt;
use crate::namespace::key::{of_dirent, of_inode, of_namespace};
use crate::namespace::row::{DirentRow, InodeRow, NamespaceRow, Pointer, bad_key};
use crate::row::{damaged, load, scan_page};

/// The root above an entry, and the entry's names below it. Unlike a [`Path`], they may be of any length.
type Position = (InodeId, Vec<Name>);

/// A mount below a namespace.
#[derive(Clone, Debug)]
pub struct MountBelow {
    pub inode: InodeId,
    pub target: NamespaceId,
    /// The namespace that it is directly in.
    pub holder: NamespaceId,
    /// Its path from the top, through any nested shared folders.
    pub names: Vec<Name>,
    /// The number of mounts on that path, itself included.
    pub depth: usize,
    /// Set if the target is nested here.
    pub nested: Option<Nested>,
}

/// A shared folder at its own mount.
#[derive(Clone, Debug)]
pub struct Nested {
    pub row: NamespaceRow,
    pub is_closed: bool,
}

/// Where an entry is; `None` if it is in the trash or purged.
pub fn position(state: &dyn Read, inode: InodeId) -> Result<Option<Position>, Halt> {
    let (mut at, mut names) = (inode, Vec::new());
    loop {
        let Some(row) = load::<InodeRow>(state, &of_inode(at))? else { return Ok(None) };
        if row.parent == at {
            names.reverse();
            return Ok(Some((at, names)));
        }
        names.push(name_of(&row)?);
        at = row.parent;
    }
}

fn name_of(row: &InodeRow) -> Result<Name, Halt> {
    Name::parse(&row.name).map_err(|e| damaged::<InodeRow>(e.message()))
}

/// The namespaces around a root, nearest first, each with the root's path in it. Access plays no part.
pub fn enclosing(state: &dyn Read, root: InodeId) -> Result<Vec<(NamespaceId, Vec<Name>)>, Halt> {
    let (mut found, mut below) = (Vec::new(), Vec::new());
    let mut row: Option<RootRow> = load(state, &of_root(root))?;
    while found.len() < MOUNT_DEPTH_MAX
        && let Some(mount) = row.and_then(|row| row.mount)
        && let Some((outer, names)) = position(state, mount)?
    {
        below = [names, below].concat();
        row = load(state, &of_root(outer))?;
        found.extend(row.as_ref().map(|row| (row.namespace, below.clone())));
    }
    Ok(found)
}

/// Whether a root lies below an entry, which may be in the trash.
pub fn is_below(state: &dyn Read, root: InodeId, entry: InodeId) -> Result<bool, Halt> {
    let mut at = root;
    while at != entry {
        let Some(row) = load::<InodeRow>(state, &of_inode(at))? else { return Ok(false) };
        let mount = || Ok(load::<RootRow>(state, &of_root(at))?.and_then(|row| row.mount));
        let above: Result<_, Halt> = if row.parent == at { mount() } else { Ok(Some(row.parent)) };
        let Some(above) = above? else { return Ok(false) };
        at = above;
    }
    Ok(true)
}

/// The namespace that a mount leads to, if it is nested there.
pub fn nested_at(state: &dyn Read, mount: InodeId, target: NamespaceId) -> Result<Option<Nested>, Halt> {
    if target.slot() != mount.slot() {
        return Ok(None);
    }
    let row: Option<NamespaceRow> = load(state, &of_namespace(target))?;
    let Some(row) = row.filter(|row| row.deleted.is_none()) else { return Ok(None) };
    let root: Option<RootRow> = load(state, &of_root(row.root))?;
    Ok(root.filter(|root| root.mount == Some(mount)).map(|root| Nested { row, is_closed: root.is_closed }))
}

/// The namespaces whose index may name the mounts in this one: a mount stays in the index of the namespace that it was
/// made in when a folder above it is shared.
pub fn origins(state: &dyn Read, id: NamespaceId, root: InodeId) -> Result<Vec<NamespaceId>, Halt> {
    Ok(enclosing(state, root)?.into_iter().map(|(id, _)| id).chain([id]).collect())
}

/// All mounts at or below a path, outer ones first. The cost grows with the mounts in `origins`, not with files.
pub fn mounts_below(
    state: &dyn Read,
    (id, root): (NamespaceId, InodeId),
    under: &Path,
    origins: &[NamespaceId],
) -> Result<Vec<MountBelow>, Halt> {
    let mut index =
        MountIndex { state, dirs: BTreeMap::new(), read: BTreeSet::new(), by_root: BTreeMap::new() };
    origins.iter().try_for_each(|origin| index.read(*origin))?;
    let mut found = Vec::new();
    let mut waiting = vec![(id, root, Vec::new(), 1)];
    while let Some((holder, root, above, depth)) = waiting.pop() {
        for (inode, (target, row, names)) in index.by_root.remove(&root).unwrap_or_default() {
            let names = [&above[..], &names].concat();
            if !names.starts_with(under.names()) || !is_mounted(state, inode, target, &row)? {
                continue;
            }
            let nested = nested_at(state, inode, target)?;
            if let Some(Nested { row, .. }) = &nested {
                index.read(target)?;
                waiting.push((target, row.root, names.clone(), depth + 1));
            }
            found.push(MountBelow { inode, target, holder, names, depth, nested });
        }
    }
    Ok(found)
}

/// The index is not updated when a link gets another target.
fn is_mounted(state: &dyn Read, inode: InodeId, target: NamespaceId, row: &InodeRow) -> Result<bool, Halt> {
    let entry: Option<DirentRow> = load(state, &of_dirent(row.parent, &row.name))?;
    Ok(entry.is_some_and(|entry| entry.inode == inode && entry.mount() == Some(target)))
}

/// A mount's target, its row, and its names below the root.
type Indexed = (NamespaceId, InodeRow, Vec<Name>);

/// Indexed mounts, grouped by the root that is above them now.
struct MountIndex<'a> {
    state: &'a dyn Read,
    dirs: BTreeMap<InodeId, Option<Position>>,
    read: BTreeSet<NamespaceId>,
    by_root: BTreeMap<InodeId, BTreeMap<InodeId, Indexed>>,
}

impl MountIndex<'_> {
    fn read(&mut self, origin: NamespaceId) -> Result<(), Halt> {
        if !self.read.insert(origin) {
            return Ok(());
        }
        for (target, inode) in mounts_created_in(self.state, origin, usize::MAX)? {
            let Some(row) = load::<InodeRow>(self.state, &of_inode(inode))? else { continue };
            if !self.dirs.contains_key(&row.parent) {
                self.dirs.insert(row.parent, position(self.state, row.parent)?);
            }
            let Some((root, mut names)) = self.dirs[&row.parent].clone() else { continue };
            let mounts = self.by_root.entry(root).or_default();
            if !mounts.contains_key(&inode) || is_mounted(self.state, inode, target, &row)? {
                names.push(name_of(&row)?);
                mounts.insert(inode, (target, row, names));
            }
        }
        Ok(())
    }
}

/// The targets and inodes of the mounts that were ever made in a namespace.
pub(super) fn mounts_created_in(
    state: &dyn Read,
    namespace: NamespaceId,
    limit: usize,
) -> Result<Vec<(NamespaceId, InodeId)>, Halt> {
    let (start, end) = key::mounts(namespace);
    let mut known = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), limit, |key, _| {
        known.push(key::mount_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    Ok(known)
}
