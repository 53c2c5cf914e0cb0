//! Namespace grants and quotas.

use kv::{Order, Read};
use proto::command::{LEVEL_NEWEST, LEVEL_PEOPLE, LEVEL_TEAMS};
use proto::people::PeopleChanged;
use proto::revocations::About;
use proto::shares::{AccessGrant, AccessList, AccessRole, ReachPage, ReachedNamespace};
use types::{Error, InodeId, Login, Millis, NamespaceId, Principal, Result};

use super::key;
use super::row::{AccessRow, GrantHistory};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{ACCESS_COUNT_MAX, REACH_PAGE_COUNT_MAX};
use crate::namespace::read::{below, client_read, namespace_row};
use crate::namespace::row::{NamespaceRow, Pointer, bad_key};
use crate::namespace::sharing::key::of_tie;
use crate::namespace::sharing::past;
use crate::namespace::sharing::row::{RootRow, TieRow};
use crate::row::{decode, load, scan_page};

/// The grants of these principals on a namespace. One lookup each, regardless of other grants.
pub fn grants(state: &dyn Read, namespace: NamespaceId, who: &[Principal]) -> Result<Vec<AccessGrant>> {
    client_read(|| {
        let mut grants = Vec::new();
        for who in who {
            let row: Option<AccessRow> = load(state, &key::of_access(namespace, who))?;
            grants.extend(row.map(|row| row.grant(who.clone())));
        }
        Ok(grants)
    })
}

/// Lists a namespace's owner and grants.
pub fn list_access(state: &dyn Read, namespace: NamespaceId) -> Result<AccessList> {
    client_read(|| {
        let NamespaceRow { owner, root, .. } = namespace_row(state, namespace)?;
        let is_closed = RootRow::inheritance_disabled(state, root)?;
        Ok(AccessList { owner, grants: all(state, namespace)?, is_closed })
    })
}

fn all(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<AccessGrant>, Halt> {
    Ok(rows(state, namespace)?.into_iter().map(|(who, row)| row.grant(who)).collect())
}

fn rows(state: &dyn Read, namespace: NamespaceId) -> Result<Vec<(Principal, AccessRow)>, Halt> {
    let (start, end) = key::accesses(namespace);
    let mut grants = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), ACCESS_COUNT_MAX, |key, value| {
        let who = key::last_name(key).and_then(|name| Principal::parse(name).ok());
        grants.push((who.ok_or_else(bad_key::<AccessRow>)?, decode(value)?));
        Ok(())
    })?;
    Ok(grants)
}

/// A page of this partition's namespaces that any of these principals may use.
pub fn list_reach(state: &dyn Read, who: &[Principal], after: Option<NamespaceId>) -> Result<ReachPage> {
    client_read(|| {
        let mut found = std::collections::BTreeSet::new();
        for who in who {
            let (start, end) = key::reach(&who.to_string(), after);
            scan_page(state, (&start, &end, Order::Forward), REACH_PAGE_COUNT_MAX, |key, _| {
                found.insert(key::reached(key).ok_or_else(bad_key::<Pointer>)?);
                Ok(())
            })?;
        }
        // Results past the end of a full page may have gaps.
        let more = found.len() >= REACH_PAGE_COUNT_MAX;
        let mut namespaces = Vec::new();
        let mut next = None;
        for id in found.into_iter().take(REACH_PAGE_COUNT_MAX) {
            next = more.then_some(id);
            let Ok(row) = split_refusal(namespace_row(state, id))? else { continue };
            let grants = who.iter().map(|who| {
                let row: Option<AccessRow> = load(state, &key::of_access(id, who))?;
                Ok(row.map(|row| (who.clone(), row.role)))
            });
            let grants: Vec<Option<(Principal, AccessRole)>> = grants.collect::<Result<_, Halt>>()?;
            let owner = who.iter().find(|who| who.to_string() == row.owner).cloned();
            let owned = owner.map(|who| (who, AccessRole::Owner));
            let roles = owned.into_iter().chain(grants.into_iter().flatten()).collect();
            namespaces.push(ReachedNamespace { id, name: row.name, owner: row.owner, roles });
        }
        Ok(ReachPage { namespaces, next })
    })
}

/// The detail text of a change's audit event.
pub(super) fn detail(changes: &[(Principal, Option<AccessRole>)]) -> String {
    let line = |(who, role): &(Principal, Option<AccessRole>)| match role {
        Some(role) => format!("{who}={role}"),
        None => format!("{who}=none"),
    };
    listed(changes.iter().map(line))
}

/// The first few of some words.
pub(super) fn listed(all: impl ExactSizeIterator<Item = String>) -> String {
    let (count, lines) = (all.len(), Vec::from_iter(all.take(10)));
    let more = count - lines.len();
    lines.join(" ") + &if more > 0 { format!(" and {more} more") } else { String::new() }
}

pub(super) fn change(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    changes: Vec<(Principal, Option<AccessRole>)>,
    until: Option<Millis>,
    by: &str,
) -> Result<PeopleChanged, Failure> {
    let row = namespace_row(draft, namespace)?;
    let count_key = key::of_access_count(namespace);
    let before: u64 = load(draft, &count_key)?.unwrap_or(0);
    let mut count = before;
    let mut changed = PeopleChanged::default();
    for (who, role) in changes {
        let done = match (who.to_string() == row.owner, role) {
            (true, _) => refuse(Error::conflict(format!(
                "it belongs to {who}: transfer ownership first, see `cloudsync access give`"
            ))),
            (false, None) => revoke(draft, namespace, &who, &mut count),
            (false, Some(role)) => {
                let new = AccessRow { role, by: by.to_owned(), since: draft.at.time, until, history: None };
                grant(draft, namespace, &who, new, &mut count)
            }
        };
        let done = split_refusal(done)?;
        changed.about.extend(About::of(row.tenant, &who).filter(|_| done == Ok(true)));
        changed.results.push(done.map(|_| ()));
    }
    if count != before {
        draft.put(count_key, &count);
    }
    Ok(changed)
}

/// Ends a grant, also on a namespace that is deleted.
pub(super) fn withdraw(draft: &mut Draft<'_>, namespace: NamespaceId, who: &Principal) -> Result<(), Halt> {
    let mut count = load(draft, &key::of_access_count(namespace))?.unwrap_or(0);
    drop(split_refusal(revoke(draft, namespace, who, &mut count))?);
    draft.put(key::of_access_count(namespace), &count);
    Ok(())
}

/// Ends all grants on a namespace, and returns whose permissions have changed.
pub(super) fn revoke_all(draft: &mut Draft<'_>, namespace: NamespaceId) -> Result<Vec<About>, Failure> {
    let changes = all(draft, namespace)?.into_iter().map(|grant| (grant.who, None)).collect();
    Ok(change(draft, namespace, changes, None, "")?.about)
}

/// Returns true if a revocation must be published. That includes a missing grant, which an earlier attempt
/// may have removed without publishing.
fn revoke(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    who: &Principal,
    count: &mut u64,
) -> Result<bool, Failure> {
    let key = key::of_access(namespace, who);
    if load::<AccessRow>(draft, &key)?.is_some() {
        draft.delete(key);
        draft.delete(key::of_reach(&who.to_string(), namespace));
        *count = count.saturating_sub(1);
    }
    Ok(true)
}

/// Sets a grant. Returns true if it reduces the principal's permissions.
fn grant(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    who: &Principal,
    new: AccessRow,
    count: &mut u64,
) -> Result<bool, Failure> {
    if new.role == AccessRole::Owner {
        return refuse(Error::invalid(
            "it can have only one owner: use `cloudsync access give`, or the manager role",
        ));
    }
    let key = key::of_access(namespace, who);
    let old: Option<AccessRow> = load(draft, &key)?;
    if old.is_none() {
        if *count >= ACCESS_COUNT_MAX as u64 {
            return refuse(
                Error::conflict(format!(
                    "{ACCESS_COUNT_MAX} users and groups have access, which is the limit: give access to a \
                 group"
                ))
                .because(types::reason::too_many_members()),
            );
        }
        *count += 1;
        add_reach(draft, &who.to_string(), namespace);
    }
    let reduces_access = old.as_ref().is_some_and(|old| old.role != new.role || new.until.is_some());
    // A manager's links last as long as the grant does, so renewing it must not make it a new one.
    let is_renewal =
        |old: &AccessRow| old.role == new.role && old.until.is_none_or(|until| new.since <= until);
    let renewed = old.as_ref().filter(|old| draft.at.level >= LEVEL_TEAMS && is_renewal(old));
    let since = renewed.map_or(new.since, |old| old.since);
    let history = history_of(draft, namespace, old.as_ref(), &new)?;
    draft.put(key, &AccessRow { since, history, ..new });
    Ok(reduces_access)
}

/// A new grant reaches no earlier change, whatever its date. One that continues another reaches what that did.
fn history_of(
    draft: &Draft<'_>,
    namespace: NamespaceId,
    old: Option<&AccessRow>,
    new: &AccessRow,
) -> Result<Option<GrantHistory>, Halt> {
    if draft.at.level < LEVEL_NEWEST {
        return Ok(None);
    }
    let reads = |row: &AccessRow| row.role != AccessRole::Uploader;
    let continued =
        old.filter(|old| reads(old) == reads(new) && old.until.is_none_or(|until| draft.at.time <= until));
    let kept = continued.map(|old| old.history.unwrap_or(GrantHistory { began: old.since, opened: None }));
    let began = past::stamp(draft, namespace.slot())?;
    Ok(Some(new.history.or(kept).unwrap_or(GrantHistory { began, opened: None })))
}

/// Lets those of these principals that have a grant read all of a namespace's past.
pub(super) fn open_history(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    who: &[Principal],
) -> Result<(), Halt> {
    let opened = Some(past::stamp(draft, namespace.slot())?);
    for key in who.iter().map(|who| key::of_access(namespace, who)) {
        if let Some(row) = load::<AccessRow>(draft, &key)? {
            draft.put(key, &AccessRow { history: Some(GrantHistory { began: row.began(), opened }), ..row });
        }
    }
    Ok(())
}

/// Gives an empty shared folder the grants of another, each given with its root. They end when those would.
pub(in crate::namespace) fn copy_members(
    draft: &mut Draft<'_>,
    (from, from_root): (NamespaceId, InodeId),
    (to, to_root): (NamespaceId, InodeId),
) -> Result<(), Halt> {
    let rows = rows(draft, from)?;
    draft.put(key::of_access_count(to), &(rows.len() as u64));
    for (who, row) in rows {
        draft.put(key::of_access(to, &who), &row);
        add_reach(draft, &who.to_string(), to);
        if let Principal::User(login) = &who
            && let Some(tie) = load::<TieRow>(draft, &of_tie(from_root, login))?
        {
            draft.put(of_tie(to_root, login), &tie);
        }
    }
    Ok(())
}

/// Lets somebody fill the closed folder that they have just made.
pub(in crate::namespace) fn admit_maker(
    draft: &mut Draft<'_>,
    id: NamespaceId,
    maker: &Login,
) -> Result<(), Halt> {
    let who = Principal::User(maker.clone());
    let old: Option<AccessRow> = load(draft, &key::of_access(id, &who))?;
    let count = count(draft, id)? + u64::from(old.is_none());
    let (role, until) =
        old.map_or((AccessRole::Editor, None), |old| (old.role.max(AccessRole::Editor), old.until));
    let row = AccessRow { role, by: who.to_string(), since: draft.at.time, until, history: None };
    draft.put(key::of_access(id, &who), &row);
    draft.put(key::of_access_count(id), &count);
    add_reach(draft, &who.to_string(), id);
    Ok(())
}

/// The number of grants on a namespace.
pub(in crate::namespace) fn count(state: &dyn Read, namespace: NamespaceId) -> Result<u64, Halt> {
    Ok(load(state, &key::of_access_count(namespace))?.unwrap_or(0))
}

/// Adds a namespace to a principal's index of accessible namespaces.
pub(in crate::namespace) fn add_reach(draft: &mut Draft<'_>, who: &str, namespace: NamespaceId) {
    if draft.at.level >= LEVEL_PEOPLE {
        draft.put(key::of_reach(who, namespace), &Pointer);
    }
}

/// Moves the index entry from the old owner to the new one.
pub(in crate::namespace) fn move_reach(draft: &mut Draft<'_>, from: &str, to: &str, namespace: NamespaceId) {
    if draft.at.level >= LEVEL_PEOPLE {
        draft.delete(key::of_reach(from, namespace));
        add_reach(draft, to, namespace);
    }
}

/// Makes direct grants of what a shared folder inherits, and of these others, unless their holder has as much already.
pub(in crate::namespace) fn keep_access(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    above: &[NamespaceId],
    others: Vec<AccessGrant>,
) -> Result<(), Failure> {
    let (owner, count_key) = (namespace_row(draft, namespace)?.owner, key::of_access_count(namespace));
    let mut count: u64 = load(draft, &count_key)?.unwrap_or(0);
    let other = |AccessGrant { who, role, by, since, until }| {
        (who, AccessRow { role, by, since, until, history: None })
    };
    let mut kept = Vec::from_iter(others.into_iter().map(other));
    for outer in above {
        kept.extend(rows(draft, *outer)?);
    }
    for (who, row) in kept {
        let old: Option<AccessRow> = load(draft, &key::of_access(namespace, &who))?;
        if who.to_string() != owner
            && old.is_none_or(|old| old.role < row.role && (row.until.is_none() || old.until.is_some()))
        {
            let history = row.history.or(Some(GrantHistory { began: row.since, opened: None }));
            grant(draft, namespace, &who, AccessRow { history, ..row }, &mut count)?;
            draft.put(count_key.clone(), &count);
        }
    }
    Ok(())
}

/// Copies a namespace's grants to one split from it.
pub(in crate::namespace) fn copy_access(
    draft: &mut Draft<'_>,
    owner: &str,
    from: NamespaceId,
    to: NamespaceId,
) -> Result<(), Halt> {
    add_reach(draft, owner, to);
    let grants = rows(draft, from)?;
    if !grants.is_empty() {
        draft.put(key::of_access_count(to), &(grants.len() as u64));
    }
    for (who, row) in grants {
        draft.put(key::of_access(to, &who), &row);
        add_reach(draft, &who.to_string(), to);
    }
    Ok(())
}

pub(super) fn set_quota(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    limit: Option<u64>,
) -> Result<(), Failure> {
    namespace_row(draft, namespace)?;
    match limit {
        Some(limit) => draft.put(key::of_quota(namespace), &limit),
        None => draft.delete(key::of_quota(namespace)),
    }
    Ok(())
}

/// A namespace's quota in bytes; `None` if unlimited.
pub fn quota(state: &dyn Read, namespace: NamespaceId) -> Result<Option<u64>, Halt> {
    load(state, &key::of_quota(namespace))
}

/// The namespace's own quota, for a reader.
pub fn own_quota(state: &dyn Read, namespace: NamespaceId) -> Result<Option<u64>> {
    client_read(|| Ok(quota(state, namespace)?))
}

/// Bytes left under the namespace's own quota; `None` if it has none.
pub fn remaining_quota(state: &dyn Read, namespace: NamespaceId) -> Result<Option<u64>> {
    client_read(|| {
        let held = below(state, namespace_row(state, namespace)?.root)?.contents.totals.bytes;
        Ok(quota(state, namespace)?.map(|limit| limit.saturating_sub(held)))
    })
}
