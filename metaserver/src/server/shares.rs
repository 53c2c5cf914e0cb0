//! Handlers for groups and namespace grants.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, Privilege, authorize, explain, principals};
use env::mutant::Mutant;
use net::Caller;
use proto::audit::BreakGlass;
use proto::groups::{
    ChangeGroup, FindGroups, FindGroupsOf, FindMemberships, GroupChange, GroupChanged, GroupsFound,
    ListMembers, MemberPage, MembershipsFound, gives_power, group_slot,
};
use proto::handouts::Handout;
use proto::organisation::{Affiliation, OfferFolder};
use proto::people::{PeopleChange, PeopleChanged};
use proto::revocations::About;
use proto::roster::DirectoryFeed;
use proto::shares::{
    AccessChanged, AccessExplained, AccessGrant, AccessList, AccessRole, ChangeAccess, CloseFolder,
    ExplainAccess, ListAccess, ListReach, ReachPage, SetQuota, ShareFolder, Told,
};
use proto::sharing::{Accessor, SharingChange};
use raft::State;
use tree::namespace::{self, Head, ReachJudge};
use types::limits::{ACCESS_CHANGE_COUNT_MAX, LABEL_SIZE_MAX};
use types::{Error, ErrorKind, GroupName, NamespaceId, PartitionId, Principal, Result, TenantId};

use super::administrators::{self, Departure};
use super::audit::actor;
use super::core::Metaserver;
use super::mail::{Announcement, Postman};
use super::origin::Origin;
use super::revocations::Revoker;
use super::ties::{self, Ties};
use super::{accessors, handouts, idle_uploads, people};
use crate::limits::BREAK_GLASS_MS_MAX;
use crate::push::Backlog;

/// Manages access lists and groups.
#[derive(Debug)]
pub(super) struct Shares {
    server: Arc<Metaserver>,
    revoker: Arc<Revoker>,
    push_backlog: Arc<Backlog>,
    postman: Arc<Postman>,
}

impl Shares {
    pub(super) fn new(
        server: Arc<Metaserver>,
        revoker: Arc<Revoker>,
        push_backlog: Arc<Backlog>,
        postman: Arc<Postman>,
    ) -> Self {
        Self { server, revoker, push_backlog, postman }
    }

    pub(super) async fn change_access(
        &self,
        caller: &Caller,
        request: ChangeAccess,
    ) -> Result<AccessChanged> {
        let (namespace, changes) = (request.namespace, &request.changes);
        check_count(changes.len())?;
        super::sharing::check_message(&request.message)?;
        let head = match &changes[..] {
            // Any member may leave, regardless of role.
            [(who @ Principal::User(login), None)]
                if principals(caller.who()).first() == Some(who)
                    && authorize(caller.who(), Action::ActForAccount(login)).is_ok() =>
            {
                self.server.newest_head(namespace).await?
            }
            _ => self.server.authorize_steward(caller, namespace, Privilege::Manage).await?,
        };
        let own = principals(caller.who());
        let is_joining = changes.iter().any(|(who, role)| role.is_some() && own.contains(who))
            && self.server.authorize_newest(caller, namespace, Privilege::See).await.is_err();
        let changed = self.grant(caller, &head, request, Origin::Person).await?;
        if is_joining && changed.results.iter().any(Result::is_ok) {
            self.announce_joining(caller, namespace, &head).await?;
        }
        Ok(changed)
    }

    pub(super) async fn share_folder(&self, caller: &Caller, request: ShareFolder) -> Result<AccessChanged> {
        let ShareFolder { mut change, closes, with_history, keeps_grants } = request;
        let (namespace, partly) = (change.namespace, change.partly);
        // Judged once, since the change may lower the caller's own role.
        let mut head = None;
        if closes || with_history {
            let allowed =
                self.server.authorize_steward(caller, namespace, Privilege::Own).await.map_err(|e| {
                    match e.kind() {
                        ErrorKind::Denied if !closes => e.reworded(
                            "only its owner, or a manager of its team, opens a folder's past".to_owned(),
                        ),
                        _ => e,
                    }
                });
            head = Some(allowed?);
        }
        if closes && self.stored_access(namespace).await?.is_closed.is_none() {
            return Err(Error::invalid("it is not inside another folder, so it inherits no access"));
        }
        let named = Vec::from_iter(change.changes.iter().map(|(who, _)| who.clone()));
        let mut kept = BTreeSet::new();
        if keeps_grants {
            let (grants, now) = (
                self.list_access(caller, ListAccess { namespace }).await?.grants,
                self.server.env.clock.agreed(),
            );
            kept.extend(
                grants.into_iter().filter(|it| it.until.is_none_or(|until| now <= until)).map(|it| it.who),
            );
            change.changes.retain(|(who, _)| !kept.contains(who));
        }
        let mut changed = match change.changes.is_empty() && !kept.is_empty() {
            true => AccessChanged { results: Vec::new(), told: Told::default() },
            false => self.change_access(caller, change).await?,
        };
        let mut done = changed.results.into_iter();
        changed.results = named
            .iter()
            .map(|who| if kept.contains(who) { Ok(()) } else { done.next().unwrap_or(Ok(())) })
            .collect();
        if !partly && changed.results.iter().any(Result::is_err) {
            return Ok(changed);
        }
        if with_history {
            self.open_history(caller, namespace, named).await?;
        }
        if let Some(head) = head.filter(|_| closes) {
            changed.told =
                self.close_staying(caller, head, CloseFolder { namespace, is_closed: true }).await?;
        }
        Ok(changed)
    }

    async fn open_history(&self, caller: &Caller, id: NamespaceId, who: Vec<Principal>) -> Result<()> {
        let change = PeopleChange::Sharing(SharingChange::OpenHistory(id, who));
        self.server.change_people(self.server.partition_of(id), actor(caller), change).await.map(drop)
    }

    /// Tells a closed folder's members that somebody who controls it has let themselves in.
    async fn announce_joining(&self, caller: &Caller, id: NamespaceId, head: &Head) -> Result<()> {
        let group = self.server.group(self.server.partition_of(id))?;
        let name = self.server.read(&group, move |state| namespace::shown_name(state, id)).await?;
        let members = ties::in_force(&self.server, id, self.stored_access(id).await?.grants).await?;
        self.postman.announce(Announcement {
            tenant: head.tenant,
            to: members.into_iter().map(|grant| grant.who).collect(),
            by: Some(caller.identity.to_string()),
            sentence: format!("joined the closed folder {name}"),
            path: format!("/shared/{id}"),
            message: String::new(),
            is_urgent: true,
        });
        Ok(())
    }

    async fn stored_access(&self, id: NamespaceId) -> Result<AccessList> {
        let group = self.server.group(self.server.partition_of(id))?;
        self.server.read_newest(&group, move |state: &State| namespace::list_access(state, id)).await
    }

    /// Changes the grants of a namespace that the caller may manage.
    pub(super) async fn grant(
        &self,
        caller: &Caller,
        head: &Head,
        request: ChangeAccess,
        origin: Origin,
    ) -> Result<AccessChanged> {
        let (ChangeAccess { namespace, changes, valid_ms, partly, message }, tenant) = (request, head.tenant);
        if changes.iter().any(|(who, _)| matches!(who, Principal::Admin(_))) {
            return Err(Error::invalid("an administrator gets access with `cloudsync admin break-glass`"));
        }
        // Who has a whole home is a matter of its account. A member may still leave.
        if caller.pass.as_ref().is_some_and(|pass| pass.scope.is_app)
            && changes
                .iter()
                .any(|(who, role)| role.is_some() || principals(caller.who()).first() != Some(who))
        {
            let group = self.server.group(self.server.partition_of(namespace))?;
            if self.server.read(&group, move |state: &State| namespace::is_home(state, namespace)).await? {
                return Err(Error::denied(
                    "an app password or a limited token does not share or unshare all your files: choose a folder, or sign in",
                ));
            }
        }
        let partition = self.server.partition_of(namespace);
        let named: Vec<Principal> = changes.iter().map(|(who, _)| who.clone()).collect();
        let mut unknown = people::unknown(&self.server, tenant, &named).await?;
        // A grant can be revoked even if its principal no longer exists.
        let existing = move |state: &State| namespace::grants(state, namespace, &named);
        let existing = self.server.read_newest(&self.server.group(partition)?, existing).await?;
        let members: BTreeSet<Principal> = existing.iter().map(|grant| grant.who.clone()).collect();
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
        let known = Vec::from_iter(changes.iter().filter(|(who, _)| !unknown.contains_key(who)).cloned());
        let lasting = BTreeSet::from_iter(
            existing.into_iter().filter(|old| old.until.is_none()).map(|old| (old.who, Some(old.role))),
        );
        let given = known
            .iter()
            .filter(|change| change.1.is_some() && !lasting.contains(change))
            .map(|(who, _)| Handout::Share(namespace, who.clone()));
        handouts::declare(&self.server, caller, given.collect()).await?;
        let people = known.iter().filter_map(|change| match change {
            (Principal::User(login), Some(_)) => Some(login.clone()),
            _ => None,
        });
        let ties = Ties::prepare(&self.server, (namespace, tenant), people.collect()).await?;
        let change = PeopleChange::ChangeAccess { namespace, changes: known, until, partly };
        let is_announced = origin.is_announced();
        let changed: PeopleChanged = self.server.propose(partition, origin.command(caller, change)).await?;
        let told = self.revoker.publish_revocations(partition, &changed).await?;
        ties.finish(&self.server).await?;
        if !changed.about.is_empty() {
            idle_uploads::end_lapsed(&self.server, namespace).await;
        }
        let mut done = changed.results.into_iter();
        let result = |(who, _): &(Principal, Option<AccessRole>)| match unknown.get(who) {
            Some(error) => Err(error.clone()),
            None => done.next().unwrap_or(Ok(())),
        };
        let results = Vec::from_iter(changes.iter().map(result));
        if is_announced && (partly || results.iter().all(Result::is_ok)) {
            let done = changes.into_iter().zip(&results).filter(|(_, result)| result.is_ok());
            let done = Vec::from_iter(done.map(|((who, role), _)| (who, role.is_some())));
            self.announce(caller, (namespace, head), (done, &members), message).await?;
        }
        Ok(AccessChanged { results, told })
    }

    /// Tells the new members of a folder, and offers a team's folder to all of them.
    async fn announce(
        &self,
        caller: &Caller,
        (folder, head): (NamespaceId, &Head),
        (changes, members): (Vec<(Principal, bool)>, &BTreeSet<Principal>),
        message: String,
    ) -> Result<()> {
        let (server, tenant, by) = (&*self.server, head.tenant, caller.identity.to_string());
        let added = changes.iter().filter(|(who, is_member)| *is_member && !members.contains(who));
        let to = BTreeSet::from_iter(added.map(|(who, _)| who.clone()));
        self.push_backlog.add_grants(folder, to.iter().cloned());
        if !to.is_empty() && self.postman.is_configured() {
            let group = server.group(server.partition_of(folder))?;
            let name = server.read(&group, move |state| namespace::folder_name(state, folder)).await?;
            let sentence = format!("shared {} with you", name.as_deref().unwrap_or("a folder"));
            let (by, path) = (Some(by.clone()), format!("/shared/{folder}"));
            self.postman.announce(Announcement { tenant, to, by, sentence, path, message, is_urgent: false });
        }
        if head.owner == by
            || people::team_of(server, &head.owner).await?.is_none_or(|it| it.profile.folder != Some(folder))
        {
            return Ok(());
        }
        server
            .ask_slot(
                group_slot(tenant),
                &OfferFolder { tenant, folder, changes, reserved: Default::default() },
            )
            .await
    }

    pub(super) async fn list_access(&self, caller: &Caller, request: ListAccess) -> Result<AccessList> {
        let namespace = request.namespace;
        if authorize(caller.who(), Action::AdministerCluster).is_err() {
            self.server.authorize_steward(caller, namespace, Privilege::Manage).await?;
        }
        let list = self.stored_access(namespace).await?;
        Ok(AccessList { grants: ties::in_force(&self.server, namespace, list.grants).await?, ..list })
    }

    /// When closing a folder, returns only once inherited access is revoked.
    pub(super) async fn close_folder(&self, caller: &Caller, request: CloseFolder) -> Result<Told> {
        let head = self.server.authorize_steward(caller, request.namespace, Privilege::Own).await?;
        self.close_staying(caller, head, request).await
    }

    /// Like [`Self::close`], and a team's manager who could open the folder stays its member.
    async fn close_staying(&self, caller: &Caller, head: Head, request: CloseFolder) -> Result<Told> {
        let (namespace, partition) = (request.namespace, self.server.partition_of(request.namespace));
        if let Some(pass) =
            caller.pass.as_ref().filter(|_| request.is_closed && head.owner != caller.identity.to_string())
            && self.server.authorize_newest(caller, namespace, Privilege::Manage).await.is_ok()
            && people::team_of(&self.server, &head.owner).await?.is_some()
        {
            // Or a team's manager would lock everybody out, themselves included.
            let changes = vec![(Principal::User(pass.login.clone()), Some(AccessRole::Manager))];
            let keep = PeopleChange::ChangeAccess { namespace, changes, until: None, partly: false };
            let ties =
                Ties::prepare(&self.server, (namespace, head.tenant), vec![pass.login.clone()]).await?;
            self.server.change_people(partition, actor(caller), keep).await?;
            ties.finish(&self.server).await?;
        }
        self.close(caller, &head, request).await
    }

    /// Closes or opens a folder that the caller may own.
    pub(super) async fn close(&self, caller: &Caller, head: &Head, request: CloseFolder) -> Result<Told> {
        let (namespace, partition) = (request.namespace, self.server.partition_of(request.namespace));
        let former_users = move |state: &State| namespace::inherited_principals(state, namespace);
        let former_users = self.server.read_newest(&self.server.group(partition)?, former_users).await?;
        self.server.change_people(partition, actor(caller), PeopleChange::CloseFolder(request)).await?;
        // Reopening needs no revocation: the next request simply succeeds.
        let former_users = if request.is_closed { former_users } else { BTreeSet::new() };
        self.revoker.revoke_former_access(partition, head.tenant, &former_users).await
    }

    pub(super) async fn explain_access(
        &self,
        caller: &Caller,
        request: ExplainAccess,
    ) -> Result<AccessExplained> {
        let ExplainAccess { namespace, who } = request;
        let is_own = principals(caller.who()).contains(&who);
        if !is_own && authorize(caller.who(), Action::AdministerCluster).is_err() {
            self.server.authorize_steward(caller, namespace, Privilege::Manage).await?;
        }
        let tenant = self.server.newest_head(namespace).await?.tenant;
        let question = FindMemberships { tenant, who: who.clone() };
        let found = self.server.ask_slot(group_slot(tenant), &question).await?;
        let (accessor, now) = (Accessor::of(who.clone(), found.dates), self.server.env.clock.agreed());
        let read = move |state: &State| {
            let (reach, head) =
                (ReachJudge { state, who: &accessor, now }, namespace::head(state, namespace)?);
            let mut access =
                AccessList { owner: head.owner.clone(), grants: reach.grants(namespace)?, is_closed: None };
            for above in namespace::namespaces_above(state, namespace)? {
                let Head { owner, created: since, .. } = namespace::head(state, above)?;
                let owns =
                    |who| AccessGrant { who, role: AccessRole::Owner, by: owner.clone(), since, until: None };
                let other = Principal::parse(&owner).ok().filter(|_| owner != access.owner);
                access.grants.extend(reach.grants(above)?.into_iter().chain(other.map(owns)));
            }
            Ok((head, access))
        };
        let (head, access) =
            self.server.read_newest(&self.server.group(self.server.partition_of(namespace))?, read).await?;
        let reasons = explain(&who, &access, head.created, &found.memberships, now);
        Ok(AccessExplained { reasons })
    }

    pub(super) async fn list_reach(&self, caller: &Caller, request: ListReach) -> Result<ReachPage> {
        let ListReach { partition, who, after } = request;
        let who = if principals(caller.who()).contains(&who) {
            accessors::of_caller(caller)
        } else {
            authorize(caller.who(), Action::AdministerCluster)?;
            let tenant = match &who {
                Principal::User(login) => people::tenant_of(&self.server, login).await?,
                _ => None,
            };
            let found = people::affiliation_of(&self.server, tenant.unwrap_or(TenantId::FIRST), &who).await?;
            Accessor::of(who, found.groups.into_iter().zip(found.joined))
        };
        let (group, now) = (self.server.tree_group(partition)?, self.server.env.clock.agreed());
        let list = move |state: &State| namespace::list_reached(&ReachJudge { state, who: &who, now }, after);
        self.server.read_newest(&group, list).await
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
        let changes = vec![(who.clone(), Some(AccessRole::Viewer))];
        let change = PeopleChange::ChangeAccess { namespace, changes, until, partly: false };
        let changed = self.server.change_people(partition, actor(caller), change).await?;
        changed.results.into_iter().collect::<Result<Vec<()>>>()?;
        // An administrator's certificate reads the past as it is.
        if matches!(who, Principal::User(_)) {
            self.open_history(caller, namespace, vec![who]).await
        } else {
            Ok(())
        }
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
            let mut unknown = people::unknown(&self.server, tenant, members).await?;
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
        let departure = match &change {
            GroupChange::Delete => Some(Departure::Group(&group)),
            GroupChange::Remove(members) => Some(Departure::Members(&group, members)),
            GroupChange::Create | GroupChange::Add { .. } => None,
        };
        if let Some(departure) = departure {
            administrators::keep_one(&self.server, caller, tenant, departure).await?;
        }
        if let GroupChange::Add { members, .. } = &change {
            let given = members.iter().map(|who| Handout::Membership(tenant, group.clone(), who.clone()));
            handouts::declare(&self.server, caller, given.collect()).await?;
        }
        let is_delete = matches!(change, GroupChange::Delete);
        let gone = is_delete.then(|| About::Group(tenant, group.clone()));
        let change = PeopleChange::ChangeGroup { tenant, group, change };
        let changed = self.server.change_people(partition, actor(caller), change).await;
        let changed = self.revoker.republish_if_not_found(partition, gone, changed).await?;
        let told = match Mutant::CachedGroup.is_planted() {
            true => Told::default(),
            false => self.revoker.publish_revocations(partition, &changed).await?,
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
            let is_manager = who.iter().map(manages).collect::<Result<Vec<bool>>>()?.contains(&true);
            // A manager whom a directory has put there lacks the group's power, and must not hand it out.
            let above = namespace::memberships(state, tenant, &Principal::Group(name.clone()))?;
            let mut powers = above.into_iter().map(|it| it.group).chain([name.clone()]).filter(gives_power);
            Ok(is_manager && powers.all(|power| who.contains(&Principal::Group(power))))
        };
        let manages = self.server.read_newest(&self.server.group(partition)?, read).await?;
        if manages && matches!(change, GroupChange::Add { .. } | GroupChange::Remove(_)) {
            return Ok(());
        }
        Err(Error::denied(format!(
            "only its managers can change the members of {group}, and only administrators can create groups"
        )))
    }

    pub(super) async fn list_members(&self, caller: &Caller, request: ListMembers) -> Result<MemberPage> {
        let ListMembers { tenant, group: name, after } = request;
        let is_member = principals(caller.who()).contains(&Principal::Group(name.clone()));
        if !is_member && authorize(caller.who(), Action::ActAsNode).is_err() {
            authorize(caller.who(), Action::Provision(tenant, DirectoryFeed::Scim))?;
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
        let find = move |state: &State| {
            let memberships = namespace::memberships(state, tenant, &who)?;
            Ok(MembershipsFound { memberships, dates: namespace::membership_dates(state, tenant, &who)? })
        };
        self.server.read_newest(&group, find).await
    }

    pub(super) async fn find_groups_of(
        &self,
        caller: &Caller,
        FindGroupsOf { tenant, who, .. }: FindGroupsOf,
    ) -> Result<Vec<Result<Affiliation>>> {
        authorize(caller.who(), Action::ActAsNode)?;
        super::index::check_count(who.len(), crate::limits::GROUP_LOOKUP_COUNT_MAX)?;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        let find = move |state: &State| {
            let groups = |who| match namespace::affiliation(state, tenant, who) {
                Ok(found) => Ok(Ok(found)),
                // Such as a slot that has moved, which concerns them all.
                Err(e) if e.is_transient() || e.kind() == ErrorKind::Corrupt => Err(e),
                Err(e) => Ok(Err(e)),
            };
            who.iter().map(groups).collect()
        };
        self.server.read_newest(&group, find).await
    }

    pub(super) async fn find_groups(&self, caller: &Caller, request: FindGroups) -> Result<GroupsFound> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindGroups { tenant, groups } = request;
        check_count(groups.len())?;
        let group = self.server.group(self.server.tenant_partition(tenant))?;
        let find = move |state: &State| namespace::find_groups(state, tenant, &groups);
        Ok(GroupsFound { are_there: self.server.read_newest(&group, find).await? })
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
