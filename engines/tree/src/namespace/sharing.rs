//! Shared folders: namespaces mounted inside another namespace.
//!
//! Owns: a shared folder's mount point and ancestors. Access is inherited from them, so sharing a
//! nested folder copies no grants and revoking above takes effect below at once (I-ACL).
//! Knows nothing of: grants (`people`), mounts in other partitions.

pub(super) mod control;
mod golden;
pub(super) mod key;
pub(super) mod nesting;
pub(super) mod past;
pub(super) mod reach;
pub(super) mod row;
pub(super) mod survey;
pub(super) mod teams;
pub(super) mod trashed;
pub(super) mod unfolded;
pub(super) mod veil;

use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use proto::namespace::mounted;
use proto::shares::{
    AccessList, AccessRole, CloseFolder, ReachPage, ReachedNamespace, SharedFolder, SharedPage,
};
use types::limits::{MOUNT_DEPTH_MAX, PATH_DEPTH_MAX};
use types::{Error, InodeId, Name, NamespaceId, Path, Principal, Result};

use super::key::{of_dirent, of_inode};
use super::objects::bucket_of;
use super::people::key::of_access_count;
use super::people::{list_access, list_reach};
use super::read::{client_read, namespace_row, root_above};
use super::row::{DirentRow, InodeRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::MOUNT_COUNT_MAX;
use crate::row::{damaged, load};
use nesting::mounts_created_in;
use row::RootRow;

/// The enclosing namespaces, nearest first. Empty if the namespace is not nested or its mount is in the
/// trash.
pub fn namespaces_above(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<NamespaceId>> {
    client_read(|| Ok(above(state, namespace)?))
}

pub(super) fn above(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<NamespaceId>, Halt> {
    let mut found = Vec::new();
    let mut at = namespace;
    while found.len() < MOUNT_DEPTH_MAX
        && let Ok(row) = split_refusal(namespace_row(state, at))?
        && let Some(RootRow { mount: Some(mount), is_closed: false, .. }) =
            load(state, &key::of_root(row.root))?
        && let Some(root) = root_above(state, mount)?
        && let Some(RootRow { namespace, .. }) = load(state, &key::of_root(root))?
    {
        found.push(namespace);
        at = namespace;
    }
    Ok(found)
}

/// Whether any user or group has been granted access to the namespace, directly or by inheritance.
pub fn is_shared(state: &dyn Read, namespace: NamespaceId) -> Result<bool> {
    client_read(|| {
        for id in above(state, namespace)?.into_iter().chain([namespace]) {
            if load::<u64>(state, &of_access_count(id))?.is_some_and(|count| count > 0) {
                return Ok(true);
            }
        }
        Ok(false)
    })
}

/// All principals with inherited access to a namespace.
pub fn inherited_principals(state: &dyn Read, namespace: NamespaceId) -> Result<BTreeSet<Principal>> {
    let mut users = BTreeSet::new();
    for above in namespaces_above(state, namespace)? {
        let AccessList { owner, grants, .. } = list_access(state, above)?;
        users.extend(Principal::parse(&owner));
        users.extend(grants.into_iter().map(|grant| grant.who));
    }
    Ok(users)
}

/// Ends inheritance, so that a shared folder's new owner alone controls access. The mount remains but grants
/// nothing.
pub(super) fn detach(draft: &mut Draft<'_>, namespace: NamespaceId, root: InodeId) -> Result<(), Halt> {
    if let Some(row) = load::<RootRow>(draft, &key::of_root(root))?
        && row.mount.is_some()
        && trashed::row_of(draft, namespace)?.is_none()
    {
        let name = name_of(draft, &row)?;
        draft.put(key::of_root(root), &RootRow { name, ..RootRow::of(namespace) });
    }
    Ok(())
}

/// Disables or re-enables inherited access to a shared folder.
pub(super) fn close(draft: &mut Draft<'_>, request: CloseFolder) -> Result<(), Failure> {
    let CloseFolder { namespace, is_closed } = request;
    let key = key::of_root(namespace_row(draft, namespace)?.root);
    let Some(row) = load::<RootRow>(draft, &key)?.filter(|row| row.mount.is_some()) else {
        return refuse(Error::invalid("it is not inside another folder, so it inherits no access"));
    };
    if let Some(mount) = row.mount.filter(|_| row.is_closed && !is_closed) {
        past::arrive(draft, mount, row::Source::Private)?;
    }
    draft.put(key, &RootRow { is_closed, ..row });
    Ok(())
}

/// A shared folder's mount name, or else its name when it was shared; `None` if it never was a folder.
pub fn folder_name(state: &dyn Read, namespace: NamespaceId) -> Result<Option<String>> {
    client_read(|| Ok(name_at(state, namespace_row(state, namespace)?.root)?))
}

pub(super) fn name_at(state: &dyn Read, root: InodeId) -> Result<Option<String>, Halt> {
    let Some(row) = load::<RootRow>(state, &key::of_root(root))? else { return Ok(None) };
    Ok(Some(name_of(state, &row)?).filter(|name| !name.is_empty()))
}

fn name_of(state: &dyn Read, row: &RootRow) -> Result<String, Halt> {
    let mount = row.mount.map(|mount| load::<InodeRow>(state, &of_inode(mount))).transpose()?.flatten();
    Ok(mount.map_or_else(|| row.name.clone(), |mount| mount.name))
}

/// A page of this partition's namespaces that somebody owns, or on which they have a grant that is in force.
pub fn list_reached(reach: &reach::ReachJudge<'_>, after: Option<NamespaceId>) -> Result<ReachPage> {
    let who = Vec::from_iter(reach.who.principals.iter().map(|(who, _)| who.clone()));
    let mut page = list_reach(reach.state, &who, after)?;
    for found in &mut page.namespaces {
        let held = reach.grants(found.id)?;
        found.roles.retain(|(who, role)| *role == AccessRole::Owner || held.iter().any(|it| it.who == *who));
    }
    page.namespaces.retain(|found| !found.roles.is_empty());
    Ok(page)
}

/// Those of them that are shared folders.
pub fn list_shared(reach: &reach::ReachJudge<'_>, after: Option<NamespaceId>) -> Result<SharedPage> {
    let (ReachPage { namespaces, next }, state) = (list_reached(reach, after)?, reach.state);
    let mut folders = Vec::new();
    for ReachedNamespace { id, name, owner, roles } in namespaces {
        if trashed::trashed(state, id)?.is_some() {
            continue;
        }
        let grant_count = client_read(|| Ok(load(state, &of_access_count(id))?.unwrap_or(0)))?;
        let folder = folder_name(state, id)?;
        // A user has no other way to find a namespace that an administrator has made for them.
        let is_beside_home = owner.starts_with("user/")
            && !name.starts_with('~')
            && client_read(|| Ok(bucket_of(state, id)?))?.is_none();
        if grant_count > 0 || folder.is_some() || is_beside_home {
            let name = folder.unwrap_or(name);
            let since = reach.since_in(id, self::reach::ReachPurpose::Presence)?.unwrap_or_default();
            folders.push(SharedFolder { id, name, owner, roles, grant_count, since });
        }
    }
    Ok(SharedPage { folders, next })
}

/// The owner's name for a shared folder, or else the namespace's name.
pub fn shown_name(state: &dyn Read, id: NamespaceId) -> Result<String> {
    folder_name(state, id)?.map_or_else(|| client_read(|| Ok(namespace_row(state, id)?.name)), Ok)
}

/// Lists a namespace's mounts with their paths. A path through a nested shared folder reveals names in that folder, so
/// it is listed only if `may_see` allows the folder.
pub fn list_mounts(
    state: &dyn Read,
    namespace: NamespaceId,
    may_see: impl Fn(NamespaceId) -> Result<bool>,
) -> Result<Vec<(NamespaceId, Path)>> {
    let mounts = client_read(|| {
        let root = namespace_row(state, namespace)?.root;
        let mut found = Vec::new();
        for (target, mount) in mounts_created_in(state, namespace, MOUNT_COUNT_MAX)? {
            found.extend(mount_path(state, root, (target, mount))?.map(|route| (target, route)));
        }
        Ok(found)
    })?;
    let mut visible = Vec::new();
    for (target, (path, nested)) in mounts {
        if nested.into_iter().try_fold(true, |all, id| Ok::<_, Error>(all && may_see(id)?))? {
            visible.push((target, path));
        }
    }
    Ok(visible)
}

/// The mounts that are directly in each of these namespaces, by namespace. Unlike [`list_mounts`], it includes those
/// that were made before the folder was shared, and reveals no path inside a nested folder.
pub fn direct_mounts(
    state: &dyn Read,
    namespaces: &[NamespaceId],
) -> Result<BTreeMap<NamespaceId, Vec<(NamespaceId, Path)>>> {
    client_read(|| {
        let (mut roots, mut origins) = (BTreeMap::new(), BTreeSet::new());
        for id in namespaces {
            let mut root = namespace_row(state, *id)?.root;
            roots.insert(root, *id);
            let mut origin = *id;
            while origins.insert(origin)
                && let Some(RootRow { mount: Some(mount), .. }) = load(state, &key::of_root(root))?
                && let Some(above) = root_above(state, mount)?
                && let Some(RootRow { namespace, .. }) = load(state, &key::of_root(above))?
            {
                (root, origin) = (above, namespace);
            }
        }
        let mut found: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for origin in origins {
            for (target, mount) in mounts_created_in(state, origin, MOUNT_COUNT_MAX)? {
                let root = root_above(state, mount)?;
                let Some((root, id)) = root.and_then(|root| roots.get_key_value(&root)) else { continue };
                found
                    .entry(*id)
                    .or_default()
                    .extend(mount_path(state, *root, (target, mount))?.map(|(path, _)| (target, path)));
            }
        }
        Ok(found)
    })
}

/// A mount's path below a root, and the nested shared folders on it; `None` if it was removed or retargeted.
fn mount_path(
    state: &dyn Read,
    root: InodeId,
    (target, mount): (NamespaceId, InodeId),
) -> Result<Option<(Path, Vec<NamespaceId>)>, Halt> {
    let Some(InodeRow { parent, name, .. }) = load(state, &of_inode(mount))? else { return Ok(None) };
    let entry: Option<DirentRow> = load(state, &of_dirent(parent, &name))?;
    if entry.is_none_or(|entry| entry.inode != mount || mounted(&entry.target) != Some(target)) {
        return Ok(None);
    }
    let (mut names, mut nested, mut at) = (Vec::new(), Vec::new(), mount);
    while at != root && names.len() <= PATH_DEPTH_MAX {
        let Some(row) = load::<InodeRow>(state, &of_inode(at))? else { return Ok(None) };
        if row.parent != at {
            names.push(Name::parse(&row.name).map_err(|e| damaged::<InodeRow>(e.message()))?);
            at = row.parent;
            continue;
        }
        // At a shared folder's root, continue from its mount.
        match load(state, &key::of_root(at))? {
            Some(RootRow { mount: Some(mount), namespace, .. }) => {
                nested.push(namespace);
                at = mount;
            }
            _ => return Ok(None),
        }
    }
    names.reverse();
    // A path too long to address from here is still reachable from its own folder.
    Ok(Path::try_from(names).ok().map(|path| (path, nested)))
}
