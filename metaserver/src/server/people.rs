//! Looks up accounts and groups, in whichever partition holds them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::accounts::FindAccounts;
use proto::groups::{FindGroups, FindGroupsOf, FindMemberships, ListMembers, group_slot};
use raft::State;
use tree::namespace::{self, Account};
use types::{Error, ErrorKind, GroupName, Login, PartitionId, Principal, Result, TenantId};

use super::core::Metaserver;
use crate::batches::Batches;
use crate::limits::GROUP_LOOKUP_COUNT_MAX;

pub(super) async fn account(server: &Metaserver, partition: PartitionId, login: &Login) -> Result<Account> {
    let login = login.clone();
    server
        .read_newest(&server.group(partition)?, move |state: &State| namespace::account(state, &login))
        .await
}

/// The tenant of an account in any partition.
pub(super) async fn tenant_of(server: &Metaserver, login: &Login) -> Result<Option<TenantId>> {
    let find = || async {
        let partition = server.login_partition(login);
        server.ask_partition(partition, &FindAccounts { partition, logins: vec![login.clone()] }).await
    };
    Ok(net::rerouted(server.watch_map(), find).await?.tenants.pop().flatten())
}

/// A user's direct and indirect groups. All sign-ins of a tenant need one leader, so a node asks it once at a time.
pub(super) async fn groups_of(
    server: &Metaserver,
    tenant: TenantId,
    who: &Principal,
) -> Result<Vec<GroupName>> {
    let new = || Arc::new(Batches::new(GROUP_LOOKUP_COUNT_MAX));
    let batches =
        server.group_lookups.lock().expect("lock poisoned").entry(tenant).or_insert_with(new).clone();
    let send = |who| async move {
        server.ask_slot(group_slot(tenant), &FindGroupsOf { tenant, who, tail: Default::default() }).await
    };
    match Box::pin(batches.ask(who.clone(), send)).await {
        // The leader is of an earlier release.
        Err(e) if e.is_unknown_method() => {}
        groups => return groups,
    }
    let question = FindMemberships { tenant, who: who.clone() };
    let found = server.ask_slot(group_slot(tenant), &question).await?;
    Ok(found.memberships.into_iter().map(|membership| membership.group).collect())
}

/// `NotFound` unless the text names an identity in the tenant. Data given to a nonexistent owner would be
/// lost.
pub(super) async fn require_known_user(server: &Metaserver, tenant: TenantId, owner: &str) -> Result<()> {
    let who = Principal::parse(owner)?;
    if !matches!(who, Principal::User(_)) {
        return Err(Error::invalid(format!("{owner} is not a user: only users own namespaces")));
    }
    unknown(server, tenant, std::slice::from_ref(&who)).await?.into_values().next().map_or(Ok(()), Err)
}

/// An error for each principal that does not exist in the tenant.
pub(super) async fn unknown(
    server: &Metaserver,
    tenant: TenantId,
    who: &[Principal],
) -> Result<BTreeMap<Principal, Error>> {
    net::rerouted(server.watch_map(), || find_unknown(server, tenant, who)).await
}

async fn find_unknown(
    server: &Metaserver,
    tenant: TenantId,
    who: &[Principal],
) -> Result<BTreeMap<Principal, Error>> {
    let mut by_partition: BTreeMap<PartitionId, Vec<Login>> = BTreeMap::new();
    let mut groups: Vec<GroupName> = Vec::new();
    for who in who {
        match who {
            Principal::User(login) => {
                by_partition.entry(server.login_partition(login)).or_default().push(login.clone());
            }
            Principal::Group(group) => groups.push(group.clone()),
            Principal::Admin(_) => {}
        }
    }
    let mut unknown = BTreeMap::new();
    let missing = |what: &str| Error::not_found(format!("there is no {what} in this organisation"));
    let pending = by_partition.into_iter().map(async |(partition, logins)| {
        let found =
            server.ask_partition(partition, &FindAccounts { partition, logins: logins.clone() }).await?;
        Ok::<_, Error>((logins, found.tenants))
    });
    for (logins, tenants) in futures::future::try_join_all(pending).await? {
        let others = logins.into_iter().zip(tenants).filter(|(_, found)| *found != Some(tenant));
        unknown.extend(others.map(|(login, _)| {
            let error = missing(&format!("account {login}"));
            (Principal::User(login), error)
        }));
    }
    if !groups.is_empty() {
        let question = FindGroups { tenant, groups: groups.clone() };
        let found = server.ask_slot(group_slot(tenant), &question).await?;
        let others = groups.into_iter().zip(found.are_there).filter(|(_, is_there)| !is_there);
        unknown.extend(others.map(|(group, _)| {
            let error = missing(&format!("group {group}"));
            (Principal::Group(group), error)
        }));
    }
    Ok(unknown)
}

/// Replaces groups by their members, recursively.
pub(super) async fn expand_groups(
    server: &Metaserver,
    tenant: TenantId,
    mut seen: BTreeSet<Principal>,
) -> Result<Vec<Login>> {
    let mut queue: Vec<_> = seen.iter().map(|who| (who.clone(), None)).collect();
    let mut logins = Vec::new();
    while let Some((who, after)) = queue.pop() {
        match who {
            Principal::User(login) => logins.push(login),
            Principal::Admin(_) => {}
            Principal::Group(group) => {
                let request = ListMembers { tenant, group: group.clone(), after };
                let page = match server.ask_slot(group_slot(tenant), &request).await {
                    // A grant can outlive its group.
                    Err(e) if e.kind() == ErrorKind::NotFound => continue,
                    page => page?,
                };
                queue.extend(page.next.map(|next| (Principal::Group(group), Some(next))));
                let unseen = page.members.into_iter().filter(|member| seen.insert(member.who.clone()));
                queue.extend(unseen.map(|member| (member.who, None)));
            }
        }
    }
    Ok(logins)
}
