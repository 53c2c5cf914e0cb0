//! Handlers for groups and namespace grants.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use access::{Action, Privilege, authorize, explain, principals};
use bytes::Bytes;
use env::mutant::Mutant;
use net::{Caller, Request};
use proto::accounts::FindAccounts;
use proto::audit::{AuditPage, BreakGlass, ListAuditEvents, Remember};
use proto::groups::{
    ChangeGroup, FindGroups, FindMemberships, GroupChange, GroupChanged, GroupPage, GroupsFound, ListGroups,
    ListMembers, MemberPage, MembershipsFound, group_slot,
};
use proto::people::PeopleChange;
use proto::revocations::About;
use proto::shares::{
    AccessChanged, AccessExplained, AccessGrant, AccessList, AccessRole, ChangeAccess, CloseFolder,
    ExplainAccess, ListAccess, ListReach, ReachPage, SetQuota, Told,
};
use raft::State;
use tracing::warn;
use tree::namespace::{self, Head};
use types::limits::{ACCESS_CHANGE_COUNT_MAX, LABEL_SIZE_MAX, LEADER_ATTEMPT_TIMEOUT};
use types::{Error, GroupName, Login, NamespaceId, PartitionId, Principal, Result, Slot, TenantId};

use super::Metaserver;
use super::accounts::actor;
use super::view::permit;
use crate::limits::BREAK_GLASS_MS_MAX;
use crate::push::Backlog;

/// Manages access lists, groups and the audit log.
#[derive(Debug)]
pub(super) struct Shares {
    server: Arc<Metaserver>,
    push_backlog: Arc<Backlog>,
}

impl Shares {
    pub(super) fn new(server: Arc<Metaserver>, push_backlog: Arc<Backlog>) -> Self {
        Self { server, push_backlog }
    }

    pub(super) async fn change_access(
        &self,
        caller: &Caller,
        request: ChangeAccess,
    ) -> Result<AccessChanged> {
        let ChangeAccess { namespace, changes, valid_ms, partly } = request;
        check_count(changes.len())?;
        let tenant = match &changes[..] {
            // Any member may leave, regardless of role.
            [(who @ Principal::User(login), None)]
                if principals(caller.who()).first() == Some(who)
                    && authorize(caller.who(), Action::ActForAccount(login)).is_ok() =>
            {
                let head = move |state: &State| namespace::head(state, namespace);
                self.server
                    .read_newest(&self.server.group(self.server.partition_of(namespace))?, head)
                    .await?
                    .tenant
            }
            _ => self.server.authorize_newest(caller, namespace, Privilege::Manage).await?.tenant,
        };
        if changes.iter().any(|(who, _)| matches!(who, Principal::Admin(_))) {
            return Err(Error::invalid("an administrator gets access with `cloudsync admin break-glass`"));
        }
        let partition = self.server.partition_of(namespace);
        let named: Vec<Principal> = changes.iter().map(|(who, _)| who.clone()).collect();
        let mut unknown = self.server.unknown(tenant, &named).await?;
        // A grant can be revoked even if its principal no longer exists.
        let existing = move |state: &State| namespace::grants(state, namespace, &named);
        let existing = self.server.read_newest(&self.server.group(partition)?, existing).await?;
        let members: BTreeSet<Principal> = existing.into_iter().map(|grant| grant.who).collect();
        unknown.retain(|who, _| !members.contains(who));
        if !unknown.is_empty() && !partly {
            let result =
                |(who, _): &(Principal, Option<AccessRole>)| unknown.get(who).cloned().map_or(Ok(()), Err);
            return Ok(AccessChanged {
                results: changes.iter().map(result).collect(),
                told: Told::default(),
            });
        }
        let until = valid_ms.map(|ms| self.server.env.clock.wall().plus(ms));
        let known = changes.iter().filter(|(who, _)| !unknown.contains_key(who)).cloned().collect();
        let change = PeopleChange::ChangeAccess { namespace, changes: known, until, partly };
        let changed = self.server.change_people(partition, actor(caller), change).await?;
        let added = changes.iter().filter(|(who, role)| role.is_some() && !members.contains(who));
        self.push_backlog.add_grants(namespace, added.map(|(who, _)| who.clone()));
        let told = self.server.publish_revocations(partition, &changed).await?;
        let mut done = changed.results.into_iter();
        let result = |(who, _): &(Principal, Option<AccessRole>)| match unknown.get(who) {
            Some(error) => Err(error.clone()),
            None => done.next().unwrap_or(Ok(())),
        };
        let results = changes.iter().map(result).collect();
        Ok(AccessChanged { results, told })
    }

    pub(super) async fn list_access(&self, caller: &Caller, request: ListAccess) -> Result<AccessList> {
        let namespace = request.namespace;
        if authorize(caller.who(), Action::AdministerCluster).is_err() {
            self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        }
        let group = self.server.group(self.server.partition_of(namespace))?;
        self.server.read_newest(&group, move |state: &State| namespace::list_access(state, namespace)).await
    }

    /// When closing a folder, returns only once inherited access is revoked.
    pub(super) async fn close_folder(&self, caller: &Caller, request: CloseFolder) -> Result<Told> {
        let (namespace, partition) = (request.namespace, self.server.partition_of(request.namespace));
        let head = self.server.authorize_newest(caller, namespace, Privilege::Own).await?;
        let former_users = move |state: &State| namespace::inherited_principals(state, namespace);
        let former_users = self.server.read_newest(&self.server.group(partition)?, former_users).await?;
        self.server.change_people(partition, actor(caller), PeopleChange::CloseFolder(request)).await?;
        // Reopening needs no revocation: the next request simply succeeds.
        let former_users = if request.is_closed { former_users } else { BTreeSet::new() };
        self.server.revoke_former_access(partition, head.tenant, &former_users).await
    }

    pub(super) async fn explain_access(
        &self,
        caller: &Caller,
        request: ExplainAccess,
    ) -> Result<AccessExplained> {
        let ExplainAccess { namespace, who } = request;
        let is_own = principals(caller.who()).contains(&who);
        if !is_own && authorize(caller.who(), Action::AdministerCluster).is_err() {
            self.server.authorize_newest(caller, namespace, Privilege::Manage).await?;
        }
        let group = self.server.group(self.server.partition_of(namespace))?;
        let read = move |state: &State| {
            let mut access = namespace::list_access(state, namespace)?;
            for above in namespace::namespaces_above(state, namespace)? {
                let AccessList { owner, grants, .. } = namespace::list_access(state, above)?;
                let since = namespace::head(state, above)?.created;
                let owns =
                    |who| AccessGrant { who, role: AccessRole::Owner, by: owner.clone(), since, until: None };
                let other = Principal::parse(&owner).ok().filter(|_| owner != access.owner);
                access.grants.extend(grants.into_iter().chain(other.map(owns)));
            }
            Ok((namespace::head(state, namespace)?, access))
        };
        let (head, access) = self.server.read_newest(&group, read).await?;
        let question = FindMemberships { tenant: head.tenant, who: who.clone() };
        let found = self.server.ask_slot(group_slot(head.tenant), &question).await?;
        let now = self.server.env.clock.agreed();
        let reasons = explain(&who, &access, head.created, &found.memberships, now);
        Ok(AccessExplained { reasons })
    }

    pub(super) async fn list_reach(&self, caller: &Caller, request: ListReach) -> Result<ReachPage> {
        let ListReach { partition, who, after } = request;
        let own = principals(caller.who());
        let all = if own.contains(&who) {
            own
        } else {
            authorize(caller.who(), Action::AdministerCluster)?;
            let tenant = match &who {
                Principal::User(login) => self.server.tenant_of(login).await?,
                _ => None,
            };
            let groups = self.server.groups_of(tenant.unwrap_or(TenantId::FIRST), &who).await?;
            std::iter::once(who).chain(groups.into_iter().map(Principal::Group)).collect()
        };
        let group = self.server.tree_group(partition)?;
        self.server.read_newest(&group, move |state: &State| namespace::list_reach(state, &all, after)).await
    }

    pub(super) async fn set_quota(&self, caller: &Caller, request: SetQuota) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let SetQuota { namespace, limit } = request;
        let change = PeopleChange::SetQuota { namespace, limit };
        self.server.change_people(self.server.partition_of(namespace), actor(caller), change).await.map(drop)
    }

    pub(super) async fn break_glass(&self, caller: &Caller, request: BreakGlass) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let BreakGlass { namespace, reason, valid_ms } = request;
        if reason.trim().is_empty() || reason.len() > LABEL_SIZE_MAX {
            return Err(Error::invalid(format!("give a reason of at most {LABEL_SIZE_MAX} bytes")));
        }
        if valid_ms == 0 || valid_ms > BREAK_GLASS_MS_MAX {
            return Err(Error::invalid("access can last at most a day"));
        }
        let partition = self.server.partition_of(namespace);
        let who = principals(caller.who()).remove(0);
        let until = Some(self.server.env.clock.wall().plus(valid_ms));
        let note = PeopleChange::Note {
            action: "access.break-glass".to_owned(),
            target: format!("id:{namespace}"),
            detail: reason,
        };
        self.server.change_people(partition, actor(caller), note).await?;
        let changes = vec![(who, Some(AccessRole::Viewer))];
        let change = PeopleChange::ChangeAccess { namespace, changes, until, partly: false };
        let changed = self.server.change_people(partition, actor(caller), change).await?;
        changed.results.into_iter().collect::<Result<Vec<()>>>().map(drop)
    }

    pub(super) async fn change_group(&self, caller: &Caller, request: ChangeGroup) -> Result<GroupChanged> {
        let ChangeGroup { tenant, group, change } = request;
        let partition = self.server.tenant_partition(tenant);
        if authorize(caller.who(), Action::AdministerCluster).is_err() {
            authorize(caller.who(), Action::ViewTenant(tenant))?;
            self.require_manager(caller, partition, tenant, &group, &change).await?;
        }
        if let GroupChange::Add { members, .. } | GroupChange::Remove(members) = &change {
            check_count(members.len())?;
            let mut unknown = self.server.unknown(tenant, members).await?;
            // A member can be removed even if it no longer exists.
            let (name, missing): (_, Vec<Principal>) = (group.clone(), unknown.keys().cloned().collect());
            let named = missing.clone();
            let membership = move |state: &State| namespace::are_members(state, tenant, &name, &named);
            let membership = self.server.read_newest(&self.server.group(partition)?, membership).await?;
            missing
                .iter()
                .zip(membership)
                .filter(|(_, is_member)| *is_member)
                .for_each(|(who, _)| drop(unknown.remove(who)));
            if !unknown.is_empty() {
                let results =
                    members.iter().map(|who| unknown.get(who).cloned().map_or(Ok(()), Err)).collect();
                return Ok(GroupChanged { results, told: Told::default() });
            }
        }
        let is_delete = matches!(change, GroupChange::Delete);
        let gone = is_delete.then(|| About::Group(tenant, group.clone()));
        let change = PeopleChange::ChangeGroup { tenant, group, change };
        let changed = self.server.change_people(partition, actor(caller), change).await;
        let changed = self.server.republish_if_not_found(partition, gone, changed).await?;
        let told = match Mutant::CachedGroup.is_planted() {
            true => Told::default(),
            false => self.server.publish_revocations(partition, &changed).await?,
        };
        Ok(GroupChanged { results: changed.results, told })
    }

    /// `Denied` unless the caller manages the group and managers may make this change.
    async fn require_manager(
        &self,
        caller: &Caller,
        partition: PartitionId,
        tenant: TenantId,
        group: &GroupName,
        change: &GroupChange,
    ) -> Result<()> {
        let (who, name) = (principals(caller.who()), group.clone());
        let read = move |state: &State| {
            let manages = |who| namespace::is_manager(state, tenant, &name, who);
            who.iter().map(manages).collect::<Result<Vec<bool>>>()
        };
        let manages = self.server.read_newest(&self.server.group(partition)?, read).await?.contains(&true);
        if manages && matches!(change, GroupChange::Add { .. } | GroupChange::Remove(_)) {
            return Ok(());
        }
        Err(Error::denied(format!(
            "only its managers can change the members of {group}, and only administrators can create groups"
        )))
    }

    pub(super) async fn list_groups(&self, caller: &Caller, request: ListGroups) -> Result<GroupPage> {
        let ListGroups { tenant, after } = request;
        authorize(caller.who(), Action::ViewTenant(tenant))?;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        self.server
            .read_newest(&group, move |state: &State| namespace::list_groups(state, tenant, after.as_ref()))
            .await
    }

    pub(super) async fn list_members(&self, caller: &Caller, request: ListMembers) -> Result<MemberPage> {
        let ListMembers { tenant, group: name, after } = request;
        let is_member = principals(caller.who()).contains(&Principal::Group(name.clone()));
        if !is_member && authorize(caller.who(), Action::ActAsNode).is_err() {
            authorize(caller.who(), Action::AdministerCluster)?;
        }
        authorize(caller.who(), Action::ViewTenant(tenant))?;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        let list = move |state: &State| namespace::list_members(state, tenant, &name, after.as_ref());
        self.server.read_newest(&group, list).await
    }

    pub(super) async fn find_memberships(
        &self,
        caller: &Caller,
        request: FindMemberships,
    ) -> Result<MembershipsFound> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindMemberships { tenant, who } = request;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        let find = move |state: &State| namespace::memberships(state, tenant, &who);
        Ok(MembershipsFound { memberships: self.server.read_newest(&group, find).await? })
    }

    pub(super) async fn find_groups(&self, caller: &Caller, request: FindGroups) -> Result<GroupsFound> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindGroups { tenant, groups } = request;
        check_count(groups.len())?;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        let find = move |state: &State| namespace::find_groups(state, tenant, &groups);
        Ok(GroupsFound { are_there: self.server.read_newest(&group, find).await? })
    }

    pub(super) async fn remember(&self, caller: &Caller, request: Remember) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let Remember { actor, action, target } = request;
        let partition = self.server.map.borrow().tree_partition(Slot::default());
        let note = PeopleChange::Note { action, target, detail: String::new() };
        self.server.change_people(partition, actor, note).await.map(drop)
    }

    pub(super) async fn list_audit_events(
        &self,
        caller: &Caller,
        request: ListAuditEvents,
    ) -> Result<AuditPage> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let ListAuditEvents { partition, after } = request;
        let group = self.server.tree_group(partition)?;
        self.server.read_newest(&group, move |state: &State| namespace::list_audit_events(state, after)).await
    }
}

impl Metaserver {
    pub(super) fn tenant_partition(&self, tenant: TenantId) -> PartitionId {
        self.map.borrow().tree_partition(group_slot(tenant))
    }

    /// Authorizes an action against the namespace's latest state.
    pub(super) async fn authorize_newest(
        &self,
        caller: &Caller,
        namespace: NamespaceId,
        privilege: Privilege,
    ) -> Result<Head> {
        let group = self.group(self.partition_of(namespace))?;
        let (who, now) = (caller.clone(), self.env.clock.agreed());
        let read = move |state: &State| {
            let head = namespace::head(state, namespace)?;
            permit(state, &who, namespace, &head, privilege, now)?.allowed.map(|()| head)
        };
        self.read_newest(&group, read).await
    }

    /// An error for each principal that does not exist in the tenant.
    async fn unknown(&self, tenant: TenantId, who: &[Principal]) -> Result<BTreeMap<Principal, Error>> {
        net::rerouted(self.map.subscribe(), || self.find_unknown(tenant, who)).await
    }

    async fn find_unknown(&self, tenant: TenantId, who: &[Principal]) -> Result<BTreeMap<Principal, Error>> {
        let mut by_partition: BTreeMap<PartitionId, Vec<Login>> = BTreeMap::new();
        let mut groups: Vec<GroupName> = Vec::new();
        for who in who {
            match who {
                Principal::User(login) => {
                    by_partition.entry(self.login_partition(login)).or_default().push(login.clone());
                }
                Principal::Group(group) => groups.push(group.clone()),
                Principal::Admin(_) => {}
            }
        }
        let mut unknown = BTreeMap::new();
        let missing = |what: &str| Error::not_found(format!("there is no {what} in tenant {tenant}"));
        let pending = by_partition.into_iter().map(async |(partition, logins)| {
            let found =
                self.ask_partition(partition, &FindAccounts { partition, logins: logins.clone() }).await?;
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
            let found = self.ask_slot(group_slot(tenant), &question).await?;
            let others = groups.into_iter().zip(found.are_there).filter(|(_, is_there)| !is_there);
            unknown.extend(others.map(|(group, _)| {
                let error = missing(&format!("group {group}"));
                (Principal::Group(group), error)
            }));
        }
        Ok(unknown)
    }

    /// `NotFound` unless the text names an identity in the tenant. Data given to a nonexistent owner would be
    /// lost.
    pub(super) async fn require_known_user(&self, tenant: TenantId, owner: &str) -> Result<()> {
        let who = Principal::parse(owner)?;
        if !matches!(who, Principal::User(_)) {
            return Err(Error::invalid(format!("{owner} is not a user: only users own namespaces")));
        }
        self.unknown(tenant, std::slice::from_ref(&who)).await?.into_values().next().map_or(Ok(()), Err)
    }

    /// Asynchronously records an audit event for an action outside the tree partitions.
    pub(super) fn note(&self, caller: &Caller, action: &str, target: &str) {
        if !self.has_people() {
            return;
        }
        let remember =
            Remember { actor: actor(caller), action: action.to_owned(), target: target.to_owned() };
        let (links, request) = (self.links.clone(), Request::of(&remember, Bytes::new()));
        env::task::spawn(async move {
            if let Err(e) = links.ask_slot(Slot::default(), request, LEADER_ATTEMPT_TIMEOUT).await {
                warn!(?remember, "could not write the audit entry: {e}");
            }
        });
    }
}

fn check_count(count: usize) -> Result<()> {
    if count > ACCESS_CHANGE_COUNT_MAX {
        return Err(Error::invalid(format!(
            "{count} names in one request, at most {ACCESS_CHANGE_COUNT_MAX} are allowed: send it in parts"
        )));
    }
    Ok(())
}
