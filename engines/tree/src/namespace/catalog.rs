//! The namespace catalog: create (in the name's slot), look up, list, transfer and delete.

use kv::Read;
use proto::catalog::{NamespaceInfo, NamespacePage, name_slot};
use proto::command::LEVEL_KEEP;
use proto::indexing::HeadPage;
use proto::shares::{AccessGrant, AccessRole};
use types::limits::NAMESPACE_PAGE_COUNT_MAX;
use types::{Error, InodeId, Millis, NamespaceId, NamespaceName, Path, Principal, Result, Slot, TenantId};

use super::new::add_namespace;
use super::people::quota_lease;
use super::protection::gate::{self, Clearance, Loss};
use super::protection::legal_hold;
use super::read::{below, client_read, each_in_table, first_in_table, namespace_row, page};
use super::retention::key::{PendingErase, of_pending_erase, of_retention};
use super::retention::queue_erase;
use super::row::{NamespaceRow, Pointer};
use super::sharing::nesting;
use super::sharing::trashed::counted_bytes;
use super::{key, people, sharing};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::table::Table;
use crate::row::{decode, load};

/// A namespace's id; `NotFound` when there is none of that name.
pub fn find_namespace(state: &dyn Read, name: &NamespaceName) -> Result<NamespaceId> {
    client_read(|| match load(state, &key::of_name(name_slot(name), name))? {
        Some(id) => Ok(id),
        None => refuse(Error::not_found(format!("there is no namespace {name}: create it first"))),
    })
}

/// Creates a namespace, or returns the existing one if the owner matches.
pub fn create(
    draft: &mut Draft<'_>,
    name: &NamespaceName,
    owner: String,
    tenant: TenantId,
) -> Result<NamespaceId, Failure> {
    let slot = name_slot(name);
    let name_key = key::of_name(slot, name);
    if let Some(id) = load(draft, &name_key)? {
        let known = namespace_row(draft, id)?;
        if known.owner == owner {
            return Ok(id);
        }
        return refuse(Error::exists(format!(
            "{} already has a namespace {name}: choose another name",
            known.owner
        )));
    }
    quota_lease::charge(draft, slot, &owner, 0)?;
    let id = add_namespace(draft, slot, name.as_str().to_owned(), owner, tenant)?;
    draft.put(name_key, &id);
    Ok(id)
}

/// Transfers ownership of a namespace.
pub fn set_owner(draft: &mut Draft<'_>, id: NamespaceId, owner: String) -> Result<(), Failure> {
    transfer(draft, id, owner, true)
}

/// Transfers a namespace and its owner's shared folders inside it, which keep their places. No member loses access. With
/// `owner_stays`, the former owner goes on as a manager, and so do their links.
pub fn give_folder(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    owner: &str,
    owner_stays: bool,
) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    if row.name.starts_with('~') {
        return refuse(Error::invalid("a home stays with its account: name a shared folder"));
    }
    let mut attempt = draft.attempt();
    let above = sharing::above(&attempt, id)?;
    let manager = |who| AccessGrant {
        who,
        role: AccessRole::Manager,
        by: owner.to_owned(),
        since: Millis(0),
        until: None,
    };
    let former = Principal::parse(&row.owner).ok().filter(|_| owner_stays).map(manager);
    for inner in owned_within(&attempt, id)? {
        transfer(&mut attempt, inner, owner.to_owned(), inner == id)?;
        if inner == id || sharing::above(&attempt, inner)?.is_empty() {
            let above = if inner == id { &above[..] } else { &[] };
            people::keep_access(&mut attempt, inner, above, former.iter().cloned().collect())?;
        }
    }
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(())
}

/// The shared folders of a namespace's owner inside it, innermost first, and then itself.
fn owned_within(state: &dyn Read, id: NamespaceId) -> Result<Vec<NamespaceId>, Failure> {
    let row = namespace_row(state, id)?;
    let mounts =
        nesting::mounts_below(state, (id, row.root), &Path::root(), &nesting::origins(state, id, row.root)?)?;
    let owned =
        mounts.into_iter().filter(|mount| mount.nested.as_ref().is_some_and(|it| it.row.owner == row.owner));
    Ok(owned.rev().map(|mount| mount.target).chain([id]).collect())
}

/// The bytes that would change their owner with a namespace.
pub fn given_bytes(state: &dyn Read, id: NamespaceId) -> Result<u64> {
    let bytes = |id| Ok(counted_bytes(state, id, &namespace_row(state, id)?)?);
    client_read(|| owned_within(state, id)?.into_iter().map(bytes).sum())
}

/// The mounts in a shared folder may be indexed by the namespaces around it, where nobody looks once it has left them.
fn index_mounts(draft: &mut Draft<'_>, id: NamespaceId, root: InodeId) -> Result<(), Failure> {
    let origins = nesting::origins(draft, id, root)?;
    if draft.at.level >= LEVEL_KEEP && origins.len() > 1 {
        for mount in nesting::mounts_below(draft, (id, root), &Path::root(), &origins)? {
            draft.put(sharing::key::of_mount(mount.holder, mount.target, mount.inode), &Pointer);
        }
    }
    Ok(())
}

fn transfer(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    owner: String,
    leaves_place: bool,
) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    if row.owner != owner {
        let bytes = counted_bytes(draft, id, &row)?;
        quota_lease::charge(draft, id.slot(), &owner, bytes)?;
        quota_lease::credit(draft, id.slot(), &row.owner, bytes)?;
        if leaves_place {
            index_mounts(draft, id, row.root)?;
            sharing::detach(draft, id, row.root)?;
        }
        legal_hold::outlast_owner(draft, id, &row)?;
    }
    people::move_reach(draft, &row.owner, &owner, id);
    draft.put(key::of_namespace(id), &NamespaceRow { owner, ..row });
    Ok(())
}

/// Deletes a namespace. Its name is freed, and its rows are retained as long as trash entries.
pub fn delete(draft: &mut Draft<'_>, id: NamespaceId, force: bool) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    let contents = below(draft, row.root)?.contents;
    let cleared = split_refusal(gate::clear(draft, Loss::Namespace(id)))?;
    // Without `force` this is a preview, which must not suggest that force would help.
    if contents.entries > 0 && !force && (cleared.is_ok() || draft.at.level < LEVEL_KEEP) {
        return refuse(Error::conflict(format!(
            "namespace {id} is not empty: it has {} files and {} directories",
            contents.totals.files, contents.totals.dirs
        )));
    }
    mark_deleted(draft, &cleared.map_err(Failure::Refused)?, id, row)
}

fn mark_deleted(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    id: NamespaceId,
    row: NamespaceRow,
) -> Result<(), Failure> {
    clearance.check(draft, &key::of_namespace(id))?;
    if let Ok(name) = NamespaceName::parse(&row.name) {
        draft.delete(key::of_name(name_slot(&name), &name));
    }
    let bytes = counted_bytes(draft, id, &row)?;
    quota_lease::credit(draft, id.slot(), &row.owner, bytes)?;
    let deleted = Some(draft.at.time);
    draft.put(key::of_namespace(id), &NamespaceRow { deleted, ..row });
    Ok(())
}

/// The owner of a namespace, also of a deleted one.
pub fn last_owner(state: &dyn Read, id: NamespaceId) -> Result<String> {
    let row: Option<NamespaceRow> = load(state, &key::of_namespace(id)).map_err(Halt::into_error)?;
    row.map(|row| row.owner)
        .ok_or_else(|| Error::not_found(format!("namespace {id} does not exist, or was purged")))
}

/// Brings back a deleted namespace that has not been purged.
pub fn undelete(draft: &mut Draft<'_>, id: NamespaceId) -> Result<(), Failure> {
    let row = load::<NamespaceRow>(draft, &key::of_namespace(id))?;
    let is_purged = load::<Pointer>(draft, &of_pending_erase(PendingErase::Namespace(id)))?.is_some();
    let Some(row) = row.filter(|_| !is_purged) else {
        return refuse(Error::not_found(format!("namespace {id} does not exist, or was purged")));
    };
    if row.deleted.is_none() {
        return Ok(());
    }
    let name_key = NamespaceName::parse(&row.name).ok().map(|name| key::of_name(name_slot(&name), &name));
    if name_key.as_ref().map(|key| load::<NamespaceId>(draft, key)).transpose()?.flatten().is_some() {
        return refuse(Error::exists(format!(
            "another namespace is called {} now: delete that first",
            row.name
        )));
    }
    let bytes = counted_bytes(draft, id, &row)?;
    quota_lease::charge(draft, id.slot(), &row.owner, bytes)?;
    name_key.into_iter().for_each(|key| draft.put(key, &id));
    draft.put(key::of_namespace(id), &NamespaceRow { deleted: None, ..row });
    Ok(())
}

/// Deletes a namespace and queues its rows for erasure, whatever its owner has set.
pub(super) fn destroy(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    id: NamespaceId,
    row: NamespaceRow,
) -> Result<(), Failure> {
    queue_erase(draft, clearance, PendingErase::Namespace(id))?;
    queue_erase(draft, clearance, PendingErase::Inode(row.root))?;
    draft.delete(of_retention(id));
    if row.deleted.is_none() { mark_deleted(draft, clearance, id, row) } else { Ok(()) }
}

/// The number of files and objects in all namespaces of a partition.
pub fn count_files(state: &dyn Read) -> Result<u64> {
    let mut count = 0;
    let read = each_in_table(state, Table::Namespace, |_, value| {
        let row: NamespaceRow = decode(value)?;
        count += if row.deleted.is_none() { below(state, row.root)?.contents.totals.files } else { 0 };
        Ok(())
    });
    read.map(|()| count).map_err(Halt::into_error)
}

/// Scans up to `limit` namespaces and returns them, optionally filtered by owner.
pub fn list_namespaces(
    state: &dyn Read,
    owner: Option<&str>,
    after: Option<NamespaceId>,
    limit: u32,
) -> Result<NamespacePage> {
    client_read(|| {
        let limit = page(limit, NAMESPACE_PAGE_COUNT_MAX);
        let mut namespaces = Vec::new();
        let mut last = after;
        for _ in 0..limit {
            let Some(id) = next_after(state, last)? else {
                return Ok(NamespacePage { namespaces, next: None });
            };
            last = Some(id);
            // Skip deleted namespaces.
            let row: Option<NamespaceRow> = load(state, &key::of_namespace(id))?;
            let row = row.filter(|row| row.deleted.is_none() && owner.is_none_or(|owner| row.owner == owner));
            if let Some(row) = row {
                namespaces.push(describe(state, id, row)?);
            }
        }
        Ok(NamespacePage { namespaces, next: last })
    })
}

/// A page of the journal heads of all namespaces, including shared folders.
pub fn list_heads(state: &dyn Read, mut after: Option<NamespaceId>) -> Result<HeadPage> {
    client_read(|| {
        let mut heads = Vec::new();
        for _ in 0..NAMESPACE_PAGE_COUNT_MAX {
            let Some(id) = next_after(state, after)? else { return Ok(HeadPage { heads, next: None }) };
            after = Some(id);
            let row: Option<NamespaceRow> = load(state, &key::of_namespace(id))?;
            heads.extend(row.filter(|row| row.deleted.is_none()).map(|row| (id, row.seq)));
        }
        Ok(HeadPage { heads, next: after })
    })
}

fn describe(state: &dyn Read, id: NamespaceId, row: NamespaceRow) -> Result<NamespaceInfo, Halt> {
    let totals = below(state, row.root)?.contents.totals;
    let NamespaceRow { name, owner, created, .. } = row;
    let (files, dirs, bytes) = (totals.files, totals.dirs, totals.bytes);
    Ok(NamespaceInfo { id, name, owner, created, files, dirs, bytes })
}

/// The first namespace after another, in id order.
pub(super) fn next_after(state: &dyn Read, after: Option<NamespaceId>) -> Result<Option<NamespaceId>, Halt> {
    let start = match after {
        // Appending a zero byte gives a key's immediate successor.
        Some(id) => [&key::of_namespace(id)[..], &[0]].concat(),
        None => key::start_of(Slot::default(), Table::Namespace),
    };
    Ok(first_in_table(state, start, Table::Namespace)?.and_then(|key| key::namespace_of(&key)))
}

/// Whether a namespace holds objects rather than files.
pub fn is_bucket(state: &dyn Read, id: NamespaceId) -> Result<bool> {
    client_read(|| Ok(super::objects::bucket_of(state, id)?.is_some()))
}
