//! Nested groups. A tenant's groups share one slot, so cycles can be detected within a single command.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use kv::{Order, Read};
use proto::command::LEVEL_TEAMS;
use proto::groups::{
    GroupChange, GroupInfo, GroupMember, GroupPage, MemberPage, Membership, gives_power, is_outside_grantor,
};
use proto::people::PeopleChanged;
use proto::revocations::About;
use types::{Error, GroupName, Millis, Principal, Result, TenantId, counted};

use super::key;
use super::row::{GroupRow, MemberRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{GROUP_PAGE_COUNT_MAX, MEMBERSHIP_COUNT_MAX};
use crate::namespace::read::client_read;
use crate::namespace::row::{Pointer, bad_key};
use crate::row::{decode, load, scan_page};

/// A principal's direct and indirect groups. No way through a claim or a directory leads into a group that gives power.
pub fn memberships(state: &dyn Read, tenant: TenantId, who: &Principal) -> Result<Vec<Membership>> {
    client_read(|| {
        let mut found = above(state, tenant, who)?;
        if found.iter().any(|membership| gives_power(&membership.group)) {
            let appointed = above_where(state, tenant, who, |group, member| {
                let row: Option<MemberRow> = load(state, &key::of_member(tenant, group, member))?;
                Ok(row.is_some_and(|row| !is_outside_grantor(&row.by)))
            })?;
            found.retain(|it| !gives_power(&it.group) || appointed.iter().any(|own| own.group == it.group));
        }
        Ok(found)
    })
}

/// Since when a principal has been in each of its groups without a break, by whichever way is oldest.
pub fn membership_dates(
    state: &dyn Read,
    tenant: TenantId,
    who: &Principal,
) -> Result<Vec<(GroupName, Millis)>> {
    client_read(|| {
        let (mut dates, mut waiting) = (BTreeMap::new(), BTreeSet::from([(Millis(0), who.clone())]));
        while let Some((since, member)) = waiting.pop_first().filter(|_| dates.len() < MEMBERSHIP_COUNT_MAX) {
            if let Principal::Group(group) = &member {
                if dates.contains_key(group) || find_group(state, tenant, group)?.is_none() {
                    continue;
                }
                dates.insert(group.clone(), since);
            }
            for group in direct(state, tenant, &member)? {
                let row: Option<MemberRow> = load(state, &key::of_member(tenant, &group, &member))?;
                waiting.extend(row.map(|row| (since.max(row.since), Principal::Group(group))));
            }
        }
        Ok(dates.into_iter().collect())
    })
}

fn above(state: &dyn Read, tenant: TenantId, who: &Principal) -> Result<Vec<Membership>, Halt> {
    above_where(state, tenant, who, |_, _| Ok(true))
}

/// Searches upwards breadth-first along the memberships that count, so each group is reported with its shortest path.
fn above_where(
    state: &dyn Read,
    tenant: TenantId,
    who: &Principal,
    counts: impl Fn(&GroupName, &Principal) -> Result<bool, Halt>,
) -> Result<Vec<Membership>, Halt> {
    let mut found: BTreeMap<GroupName, Vec<GroupName>> = BTreeMap::new();
    let mut queue = VecDeque::from([(who.clone(), Vec::new())]);
    while let Some((member, through)) = queue.pop_front() {
        for group in direct(state, tenant, &member)? {
            let is_known = found.contains_key(&group) || found.len() >= MEMBERSHIP_COUNT_MAX;
            if is_known || find_group(state, tenant, &group)?.is_none() || !counts(&group, &member)? {
                continue;
            }
            found.insert(group.clone(), through.clone());
            let through = through.iter().cloned().chain([group.clone()]).collect();
            queue.push_back((Principal::Group(group), through));
        }
    }
    Ok(found.into_iter().map(|(group, through)| Membership { group, through }).collect())
}

/// A principal's direct groups, including deleted ones.
pub(super) fn direct(state: &dyn Read, tenant: TenantId, who: &Principal) -> Result<Vec<GroupName>, Halt> {
    let (start, end) = key::groups_of(tenant, who);
    let mut groups = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), MEMBERSHIP_COUNT_MAX, |key, _| {
        let group = key::last_name(key).and_then(|name| GroupName::parse(name).ok());
        groups.push(group.ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    Ok(groups)
}

/// Checks which of these groups exist.
pub fn find_groups(state: &dyn Read, tenant: TenantId, groups: &[GroupName]) -> Result<Vec<bool>> {
    client_read(|| groups.iter().map(|group| Ok(find_group(state, tenant, group)?.is_some())).collect())
}

/// Checks which principals are direct members of a group.
pub fn are_members(
    state: &dyn Read,
    tenant: TenantId,
    group: &GroupName,
    who: &[Principal],
) -> Result<Vec<bool>> {
    let is_in =
        |who: &Principal| Ok(load::<MemberRow>(state, &key::of_member(tenant, group, who))?.is_some());
    client_read(|| who.iter().map(is_in).collect())
}

/// Whether the principal manages the group.
pub fn is_manager(state: &dyn Read, tenant: TenantId, group: &GroupName, who: &Principal) -> Result<bool> {
    client_read(|| {
        let row: Option<MemberRow> = load(state, &key::of_member(tenant, group, who))?;
        Ok(row.is_some_and(|row| row.is_manager))
    })
}

/// A page of a tenant's groups.
pub fn list_groups(state: &dyn Read, tenant: TenantId, after: Option<&GroupName>) -> Result<GroupPage> {
    client_read(|| {
        let (start, end) = key::groups(tenant, after);
        let (mut groups, mut last) = (Vec::new(), None);
        let more = scan_page(state, (&start, &end, Order::Forward), GROUP_PAGE_COUNT_MAX, |key, value| {
            let name = key::last_name(key).and_then(|name| GroupName::parse(name).ok());
            let name = name.ok_or_else(bad_key::<GroupRow>)?;
            last = Some(name.clone());
            let GroupRow { created, deleted, member_count } = decode(value)?;
            if deleted.is_none() {
                let profile = load(state, &key::of_group_profile(tenant, &name))?.unwrap_or_default();
                groups.push((GroupInfo { name, created, member_count }, profile));
            }
            Ok(())
        })?;
        Ok(GroupPage { groups, next: last.filter(|_| more) })
    })
}

/// A page of a group's members.
pub fn list_members(
    state: &dyn Read,
    tenant: TenantId,
    group: &GroupName,
    after: Option<&Principal>,
) -> Result<MemberPage> {
    client_read(|| {
        group_row(state, tenant, group)?;
        let (start, end) = key::members(tenant, group, after);
        let mut members: Vec<GroupMember> = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), GROUP_PAGE_COUNT_MAX, |key, value| {
            let who = member_of(key)?;
            let MemberRow { is_manager, by, since } = decode(value)?;
            members.push(GroupMember { who, is_manager, by, since });
            Ok(())
        })?;
        let next = members.last().map(|member| member.who.clone()).filter(|_| more);
        Ok(MemberPage { members, next })
    })
}

fn member_of(key: &[u8]) -> Result<Principal, Halt> {
    let who = key::last_name(key).and_then(|name| Principal::parse(name).ok());
    who.ok_or_else(bad_key::<MemberRow>)
}

pub(super) fn find_group(
    state: &dyn Read,
    tenant: TenantId,
    group: &GroupName,
) -> Result<Option<GroupRow>, Halt> {
    let row: Option<GroupRow> = load(state, &key::of_group(tenant, group))?;
    Ok(row.filter(|row| row.deleted.is_none()))
}

fn group_row(state: &dyn Read, tenant: TenantId, group: &GroupName) -> Result<GroupRow, Failure> {
    match find_group(state, tenant, group)? {
        Some(row) => Ok(row),
        None => refuse(
            Error::not_found(format!("there is no group {group}: see `cloudsync group list`"))
                .because(types::reason::unknown_name(&group)),
        ),
    }
}

/// The detail text of a change's audit event.
pub(super) fn detail(change: &GroupChange) -> String {
    let names = |members: &[Principal]| {
        let names: Vec<String> = members.iter().take(10).map(Principal::to_string).collect();
        let more = members.len().saturating_sub(names.len());
        names.join(" ") + &if more > 0 { format!(" and {more} more") } else { String::new() }
    };
    match change {
        GroupChange::Create | GroupChange::Delete => String::new(),
        GroupChange::Add { members, .. } | GroupChange::Remove(members) => names(members),
    }
}

pub(super) fn change(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    group: &GroupName,
    change: GroupChange,
    by: &str,
) -> Result<PeopleChanged, Failure> {
    match change {
        GroupChange::Create => create(draft, tenant, group),
        GroupChange::Delete => delete(draft, tenant, group),
        GroupChange::Add { members, as_managers } => {
            let row = MemberRow { is_manager: as_managers, by: by.to_owned(), since: draft.at.time };
            each(draft, tenant, group, members, |draft, who| add(draft, tenant, group, who, &row))
        }
        GroupChange::Remove(members) => {
            each(draft, tenant, group, members, |draft, who| remove(draft, tenant, group, who))
        }
    }
}

fn create(draft: &mut Draft<'_>, tenant: TenantId, group: &GroupName) -> Result<PeopleChanged, Failure> {
    let key = key::of_group(tenant, group);
    if load::<GroupRow>(draft, &key)?.is_some() {
        return refuse(Error::exists(format!(
            "the group name {group} has already been used, and names are never given twice: choose another"
        )).because(types::reason::login_used_before()));
    }
    draft.put(key, &GroupRow { created: draft.at.time, deleted: None, member_count: 0 });
    Ok(PeopleChanged::default())
}

/// Leaves the member rows, which may be many; a deleted group's members are never read.
fn delete(draft: &mut Draft<'_>, tenant: TenantId, group: &GroupName) -> Result<PeopleChanged, Failure> {
    let row = group_row(draft, tenant, group)?;
    draft.put(key::of_group(tenant, group), &GroupRow { deleted: Some(draft.at.time), ..row });
    let about = vec![About::Group(tenant, group.clone())];
    Ok(PeopleChanged { about, ..PeopleChanged::default() })
}

/// Applies a change to all members or none, with a result for each. A retry publishes its revocations again,
/// in case the first attempt did not.
fn each(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    group: &GroupName,
    members: Vec<Principal>,
    step: impl Fn(&mut Draft<'_>, &Principal) -> Result<i64, Failure>,
) -> Result<PeopleChanged, Failure> {
    let mut row = group_row(draft, tenant, group)?;
    let mut changed = PeopleChanged::default();
    let mut attempt = draft.attempt();
    for who in &members {
        let done = split_refusal(step(&mut attempt, who))?;
        row.member_count = row.member_count.saturating_add_signed(*done.as_ref().unwrap_or(&0));
        changed.about.extend(About::of(tenant, who));
        changed.results.push(done.map(|_| ()));
    }
    if changed.results.iter().any(Result::is_err) {
        return Ok(PeopleChanged { about: Vec::new(), ..changed });
    }
    attempt.put(key::of_group(tenant, group), &row);
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(changed)
}

/// Returns the number of members added.
fn add(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    group: &GroupName,
    who: &Principal,
    row: &MemberRow,
) -> Result<i64, Failure> {
    match who {
        Principal::Admin(_) => {
            return refuse(Error::invalid(format!(
                "{who} is not a user: groups can contain only users and groups"
            )));
        }
        Principal::Group(below) => {
            group_row(draft, tenant, below)?;
            let forms_cycle = below == group
                || above(draft, tenant, &Principal::Group(group.clone()))?
                    .iter()
                    .any(|above| above.group == *below);
            if forms_cycle {
                return refuse(
                    Error::invalid(format!("{group} is in {below}: a group cannot contain itself"))
                        .because(types::reason::group_in_itself()),
                );
            }
        }
        Principal::User(_) => {
            if above(draft, tenant, who)?.len() >= MEMBERSHIP_COUNT_MAX {
                let groups = counted(MEMBERSHIP_COUNT_MAX as u64, "group");
                return refuse(Error::conflict(format!("{who} is in {groups} already, which is the limit")));
            }
        }
    }
    let key = key::of_member(tenant, group, who);
    let old: Option<MemberRow> = load(draft, &key)?;
    let is_new = old.is_none();
    let since = old.filter(|_| draft.at.level >= LEVEL_TEAMS).map_or(row.since, |old| old.since);
    draft.put(key, &MemberRow { since, ..row.clone() });
    draft.put(key::of_member_of(tenant, who, group), &Pointer);
    Ok(i64::from(is_new))
}

fn remove(
    draft: &mut Draft<'_>,
    tenant: TenantId,
    group: &GroupName,
    who: &Principal,
) -> Result<i64, Failure> {
    let key = key::of_member(tenant, group, who);
    let is_member = load::<MemberRow>(draft, &key)?.is_some();
    if is_member {
        draft.delete(key);
        draft.delete(key::of_member_of(tenant, who, group));
    }
    Ok(-i64::from(is_member))
}
