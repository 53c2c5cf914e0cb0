//! Since when somebody has managed a link's target. A link lasts as long as that does (decision 0051).

use std::collections::BTreeMap;

use access::{Action, authorize};
use net::Caller;
use proto::groups::{FindMemberships, group_slot};
use proto::links::{FetchTenures, LinkTarget};
use proto::shares::{AccessGrant, AccessRole};
use raft::State;
use tree::namespace;
use types::{Error, ErrorKind, Login, Millis, NamespaceId, Principal, Result, Slot, TenantId};

use super::core::Metaserver;
use crate::limits::FOUND_LINK_COUNT_MAX;

/// The owners and managers of a namespace, each with the time since when.
#[derive(Clone, Debug)]
struct Managers {
    tenant: TenantId,
    since: Vec<(Principal, Millis)>,
}

/// Asks the slots of the targets. The answers are in the order of the questions.
pub(super) async fn tenures(
    server: &Metaserver,
    asked: Vec<(Login, LinkTarget)>,
) -> Result<Vec<Option<Millis>>> {
    let mut found = vec![None; asked.len()];
    let mut by_slot = BTreeMap::<Slot, (Vec<usize>, Vec<_>)>::new();
    for (index, (login, target)) in asked.into_iter().enumerate() {
        let (indexes, managers) = by_slot.entry(target.namespace.slot()).or_default();
        indexes.push(index);
        managers.push((login, target));
    }
    for (slot, (indexes, managers)) in by_slot {
        let answers = server.ask_slot(slot, &FetchTenures { slot, managers }).await?;
        indexes.into_iter().zip(answers).for_each(|(index, since)| found[index] = since);
    }
    Ok(found)
}

pub(super) async fn tenure(server: &Metaserver, login: &Login, target: LinkTarget) -> Result<Option<Millis>> {
    Ok(tenures(server, vec![(login.clone(), target)]).await?.pop().flatten())
}

/// The namespace that a link's target is in now. A file may have moved.
pub(super) fn holder(state: &State, target: LinkTarget) -> Result<NamespaceId> {
    let may_have_moved = target.is_file && target.inode.slot() == target.namespace.slot();
    let now = if may_have_moved { namespace::holder_of(state, target.inode)? } else { None };
    Ok(now.unwrap_or(target.namespace))
}

pub(super) async fn fetch_tenures(
    server: &Metaserver,
    caller: &Caller,
    request: FetchTenures,
) -> Result<Vec<Option<Millis>>> {
    authorize(caller.who(), Action::ActAsNode)?;
    let FetchTenures { slot, managers: asked } = request;
    if asked.len() > FOUND_LINK_COUNT_MAX || asked.iter().any(|(_, target)| target.namespace.slot() != slot) {
        return Err(Error::invalid(format!("these are too many targets, or not all are in slot {slot}")));
    }
    let (group, now) = (server.group(server.map().tree_partition(slot))?, server.env.clock.agreed());
    let read = move |state: &State| {
        let (mut known, mut holders) = (BTreeMap::new(), Vec::new());
        for (login, target) in asked {
            let id = holder(state, target)?;
            if let std::collections::btree_map::Entry::Vacant(entry) = known.entry(id) {
                entry.insert(managers_of(state, id, now)?);
            }
            holders.push((Principal::User(login), id));
        }
        Ok((known, holders))
    };
    let (known, holders) = server.read_newest(&group, read).await?;
    let (mut memberships, mut found) = (BTreeMap::new(), Vec::new());
    for (who, id) in holders {
        let Some(Managers { tenant, since }) = &known[&id] else {
            found.push(None);
            continue;
        };
        let direct = since.iter().filter(|(manager, _)| *manager == who).map(|(_, since)| *since).min();
        let has_groups = since.iter().any(|(manager, _)| matches!(manager, Principal::Group(_)));
        if has_groups && direct != Some(Millis(0)) && !memberships.contains_key(&who) {
            let question = FindMemberships { tenant: *tenant, who: who.clone() };
            memberships.insert(
                who.clone(),
                BTreeMap::from_iter(server.ask_slot(group_slot(*tenant), &question).await?.dates),
            );
        }
        let through_group = |(manager, since): &(Principal, Millis)| match manager {
            Principal::Group(group) => Some((*memberships.get(&who)?.get(group)?).max(*since)),
            _ => None,
        };
        found.push(since.iter().filter_map(through_group).chain(direct).min());
    }
    Ok(found)
}

/// `None` if the namespace does not exist.
fn managers_of(state: &State, id: NamespaceId, now: Millis) -> Result<Option<Managers>> {
    let tenant = match namespace::head(state, id) {
        Err(e) if e.kind() == ErrorKind::NotFound => return Ok(None),
        head => head?.tenant,
    };
    // A folder in the trash keeps the managers that it had, so that their links can follow it to another owner.
    let (mut around, mut next) = (Vec::new(), Some(id));
    while let Some(at) = next.filter(|at| !around.contains(at) && namespace::head(state, *at).is_ok()) {
        around.extend(namespace::namespaces_above(state, at)?.into_iter().chain([at]));
        next = namespace::trashed(state, at)?.filter(|row| !row.is_closed).map(|row| row.holder);
    }
    let mut since = Vec::new();
    for id in around {
        let access = namespace::list_access(state, id)?;
        since.extend(Principal::parse(&access.owner).map(|owner| (owner, Millis(0))));
        let manages = |grant: &AccessGrant| {
            grant.role >= AccessRole::Manager && grant.until.is_none_or(|until| now <= until)
        };
        since.extend(access.grants.into_iter().filter(manages).map(|grant| (grant.who, grant.since)));
    }
    Ok(Some(Managers { tenant, since }))
}
