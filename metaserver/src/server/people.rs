//! Looks up accounts and groups, in whichever partition holds them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use proto::accounts::{AccountState, FindAccounts};
use proto::directory::{FindPeople, PeopleQuery};
use proto::groups::{FindGroups, FindGroupsOf, ListMembers, group_slot};
use proto::map::PartitionKind;
use proto::organisation::Affiliation;
use proto::provider::FindSubject;
use proto::roster::{AccountKind, DirectoryFeed, ListPeople, PeopleSelection, PersonRecord, name_subject};
use raft::State;
use tree::namespace::{self, Account};
use types::{Error, ErrorKind, GroupName, Login, PartitionId, Principal, Result, TenantId};

use super::core::Metaserver;
use crate::batches::Batches;
use crate::limits::GROUP_LOOKUP_COUNT_MAX;

pub(super) async fn account(server: &Metaserver, partition: PartitionId, login: &Login) -> Result<Account> {
    let (login, has_provider) = (login.clone(), server.has_provider);
    let read = move |state: &State| read_account(state, &login, has_provider);
    server.read_newest(&server.group(partition)?, read).await
}

/// An account, without its password if LDAP or the identity provider decides who its user is.
pub(super) fn read_account(state: &State, login: &Login, has_provider: bool) -> Result<Account> {
    let (account, person) = (namespace::account(state, login)?, namespace::person(state, login)?);
    match person.profile.is_from(DirectoryFeed::Ldap) || person.belongs_to_provider(has_provider) {
        true => Ok(Account { password: String::new(), is_temporary: false, ..account }),
        false => Ok(account),
    }
}

/// The tenant of an account in any partition.
pub(super) async fn tenant_of(server: &Metaserver, login: &Login) -> Result<Option<TenantId>> {
    let find = || async {
        let partition = server.login_partition(login);
        server.ask_partition(partition, &FindAccounts { partition, logins: vec![login.clone()] }).await
    };
    Ok(net::rerouted(server.watch_map(), find).await?.tenants.pop().flatten())
}

/// An account in any partition.
pub(super) async fn record_of(server: &Metaserver, login: &Login) -> Result<Option<PersonRecord>> {
    let find = || async {
        let (partition, selection) =
            (server.login_partition(login), PeopleSelection::Logins(vec![login.clone()]));
        server.ask_partition(partition, &ListPeople { partition, selection }).await
    };
    Ok(net::rerouted(server.watch_map(), find).await?.0.pop())
}

/// The team that an owner is, if it is one.
pub(super) async fn team_of(server: &Metaserver, owner: &str) -> Result<Option<PersonRecord>> {
    let Ok(Principal::User(login)) = Principal::parse(owner) else { return Ok(None) };
    Ok(record_of(server, &login).await?.filter(|record| record.profile.kind == AccountKind::Team))
}

/// What people call an identity: its display name, or else its login.
pub(super) async fn name_of(server: &Metaserver, who: &str) -> String {
    let Ok(Principal::User(login)) = Principal::parse(who) else { return "An administrator".to_owned() };
    let name = record_of(server, &login).await.ok().flatten().map(|record| record.info.name);
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| login.to_string())
}

/// The account that a user name stands for. A login stands for its account as long as nobody else has taken it as their name.
pub(super) async fn find_by_name(server: &Metaserver, name: &str) -> Result<Option<Login>> {
    let login = Login::parse(name.trim()).ok();
    let own = match &login {
        Some(login) => record_of(server, login).await?,
        None => None,
    };
    if own.as_ref().is_some_and(|own| own.is_called(name) && own.info.state == AccountState::Active) {
        return Ok(login);
    }
    Ok(find_renamed(server, name).await?.or(own).map(|record| record.info.login))
}

/// The account that was given this user name, if it still has it.
pub(super) async fn find_renamed(server: &Metaserver, name: &str) -> Result<Option<PersonRecord>> {
    let subject = name_subject(name);
    let noted = server.ask_slot(subject.slot(), &FindSubject { subject, login: None }).await?.login;
    let Some(noted) = noted else { return Ok(None) };
    Ok(record_of(server, &noted).await?.filter(|record| record.is_called(name)))
}

/// `Exists` if a new account with this login would take the name that somebody else signs in with.
pub(super) async fn require_unused(server: &Metaserver, login: &Login) -> Result<()> {
    if let Some(holder) = Box::pin(find_named(server, login.as_str())).await?
        && holder != *login
        && tenant_of(server, &holder).await?.is_some()
    {
        return Err(Error::exists(format!("somebody else signs in as {login}: choose another name"))
            .because(types::reason::login_taken()));
    }
    Ok(())
}

/// Like [`find_by_name`], or else the oldest enabled account that has proved this address.
pub(super) async fn find_named(server: &Metaserver, name: &str) -> Result<Option<Login>> {
    let found = find_by_name(server, name).await?;
    if found.is_some() || !name.contains('@') {
        return Ok(found);
    }
    let ask = async |partition| {
        let query = PeopleQuery::Address(name.trim().to_owned());
        server.ask_partition(partition, &FindPeople { partition, tenant: None, query }).await
    };
    let partitions = Vec::from_iter(server.map().of_kind(PartitionKind::Tree));
    let cards = futures::future::try_join_all(partitions.into_iter().map(ask)).await?;
    let mut holders = Vec::new();
    for card in cards.into_iter().flatten() {
        holders.extend(record_of(server, &card.login).await?.map(|record| record.info));
    }
    Ok(holders.into_iter().min_by_key(|it| (it.state != AccountState::Active, it.created)).map(|it| it.login))
}

/// A user's direct and indirect groups.
pub(super) async fn groups_of(
    server: &Metaserver,
    tenant: TenantId,
    who: &Principal,
) -> Result<Vec<GroupName>> {
    Ok(affiliation_of(server, tenant, who).await?.groups)
}

/// All sign-ins of a tenant need one leader, so a node asks it once at a time.
pub(super) async fn affiliation_of(
    server: &Metaserver,
    tenant: TenantId,
    who: &Principal,
) -> Result<Affiliation> {
    let new = || Arc::new(Batches::new(GROUP_LOOKUP_COUNT_MAX));
    let batches =
        server.group_lookups.lock().expect("lock poisoned").entry(tenant).or_insert_with(new).clone();
    let send = |who| async move { server.ask_slot(group_slot(tenant), &FindGroupsOf { tenant, who }).await };
    Box::pin(batches.ask(who.clone(), send)).await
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
            let error = missing(&format!("account {login}")).because(types::reason::unknown_name(&login));
            (Principal::User(login), error)
        }));
    }
    if !groups.is_empty() {
        let question = FindGroups { tenant, groups: groups.clone() };
        let found = server.ask_slot(group_slot(tenant), &question).await?;
        let others = groups.into_iter().zip(found.are_there).filter(|(_, is_there)| !is_there);
        unknown.extend(others.map(|(group, _)| {
            let error = missing(&format!("group {group}")).because(types::reason::unknown_name(&group));
            (Principal::Group(group), error)
        }));
    }
    Ok(unknown)
}

/// Replaces groups by their members, recursively.
pub(super) async fn expand_groups(
    server: &Metaserver,
    tenant: TenantId,
    named: BTreeSet<Principal>,
) -> Result<Vec<Login>> {
    expand_groups_where(server, tenant, named, |_, _| true).await
}

/// Like [`expand_groups`], following only some memberships.
pub(super) async fn expand_groups_where(
    server: &Metaserver,
    tenant: TenantId,
    mut seen: BTreeSet<Principal>,
    counts: impl Fn(&GroupName, &Principal) -> bool,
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
                queue.extend(page.next.map(|next| (Principal::Group(group.clone()), Some(next))));
                let members = page.members.into_iter().filter(|member| counts(&group, &member.who));
                let unseen = members.filter(|member| seen.insert(member.who.clone()));
                queue.extend(unseen.map(|member| (member.who, None)));
            }
        }
    }
    Ok(logins)
}
