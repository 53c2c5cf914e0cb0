//! An organisation's people, rules, team folders and service accounts.

use std::collections::{BTreeMap, BTreeSet};

use access::{Acl, LinkFacts, Policy, Ruling};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::MessageTail;
use proto::accounts::{AccountState, CreateDevice, DeviceToken, KeyCreated, login_slot};
use proto::groups::{GroupChange, GroupInfo, group_slot};
use proto::inbox::{ChangeAccessWith, ChangeInbox, FetchInbox, InboxChange, InboxState, SendWelcome};
use proto::keys::ListKeys;
use proto::links::LinkDetails;
use proto::map::ROOT;
use proto::organisation::{FetchRules, OrganisationRules, RemovalCount, SetRules};
use proto::roster::{
    AccountKind, ControlDirectory, CreateOwner, CreateServiceKey, DirectoryStatus, FindNamed, GatherHome,
    GiveFolder, GroupEntry, GroupProfile, GroupProfilePage, ListAllLinks, ListGroupProfiles, ListPeople,
    PROVISIONERS, PeopleFilter, PeopleSelection, PersonPage, PersonRecord, Provision, Provisioned,
    RosterStep, folded,
};
use proto::shares::{AccessChanged, AccessRole, ChangeAccess, ReachedNamespace};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{
    Error, ErrorKind, GroupName, Login, NamespaceId, NamespaceName, PartitionId, Principal, Result, TenantId,
};

use crate::cluster::Cluster;
use crate::limits::{DERIVED_NAME_TRY_COUNT_MAX, PREVIEW_IN_FLIGHT_MAX, WELCOME_IN_FLIGHT_MAX};
use crate::roster::{Roster, RosterPlan, RosterReport};

/// Parameters for a new team folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct NewTeam {
    /// What the folder is called in its members' homes.
    pub name: String,
    /// In bytes.
    pub quota: Option<u64>,
    /// People and groups, with their roles.
    pub members: Vec<(Principal, AccessRole)>,
    /// A person's shared folder that becomes the team's, with its name and members.
    pub folder: Option<NamespaceId>,
}

/// What an account owns, and what else it can use.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Belongings {
    /// Its shared folders and buckets, without its home.
    pub owned: Vec<ReachedNamespace>,
    /// Those of others.
    pub reached: Vec<ReachedNamespace>,
}

/// What new rules would stop or change, beyond what the present ones do.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RulePreview {
    /// The public links that would stop at once.
    pub stopped_links: Vec<LinkDetails>,
    /// Those that would end sooner.
    pub shortened_links: Vec<LinkDetails>,
    /// Whose devices would stop until they set up an authenticator.
    pub without_codes: Vec<Login>,
    /// Whose devices would stop until they sign in through the provider.
    pub without_provider: Vec<Login>,
    /// Who could no longer invite guests.
    pub former_inviters: Vec<Login>,
    /// Whose buckets could no longer be public, if they have any.
    pub former_publishers: Vec<Login>,
    /// Whose quota would change.
    pub with_other_quota: Vec<Login>,
}

impl Cluster {
    pub(crate) async fn provision(&self, tenant: TenantId, step: RosterStep) -> Result<Provisioned> {
        let request = Provision(tenant, step, MessageTail::default());
        self.change(request.slot(), &request).await
    }

    /// The account that a login, a user name or a proved address stands for. For nodes and administrators.
    pub async fn find_named(&self, name: &str) -> Result<Option<Login>> {
        let slot = login_slot(&Login::derived(name, 0));
        match self.ask(slot, &FindNamed(name.to_owned(), MessageTail::default())).await {
            Err(e) if e.is_unknown_method() => Ok(Login::parse(name).ok()),
            found => found,
        }
    }

    /// Those of these accounts that exist. For nodes and administrators.
    pub async fn fetch_people(&self, logins: &[Login]) -> Result<Vec<PersonRecord>> {
        let fetch = || async {
            let (mut by_partition, mut found) = (BTreeMap::<PartitionId, Vec<Login>>::new(), Vec::new());
            for login in logins {
                by_partition
                    .entry(self.map().tree_partition(login_slot(login)))
                    .or_default()
                    .push(login.clone());
            }
            for (partition, logins) in by_partition {
                for logins in logins.chunks(ACCESS_CHANGE_COUNT_MAX) {
                    let (selection, tail) =
                        (PeopleSelection::Logins(logins.to_vec()), MessageTail::default());
                    found.extend(self.ask(partition, &ListPeople { partition, selection, tail }).await?.0);
                }
            }
            Ok(found)
        };
        net::rerouted(self.watch_map(), fetch).await
    }

    /// One account; `NotFound` if there is none.
    pub async fn fetch_person(&self, login: &Login) -> Result<PersonRecord> {
        let found = self.fetch_people(std::slice::from_ref(login)).await?.pop();
        found.ok_or_else(|| Error::not_found(format!("there is no account {login}")))
    }

    /// The accounts that pass a filter, by login: as many as its limit, or else all. For nodes and administrators.
    pub async fn list_people(&self, filter: &PeopleFilter) -> Result<Vec<PersonRecord>> {
        let limit = if filter.limit == 0 { usize::MAX } else { filter.limit as usize };
        let list = |partition| async move {
            let (mut found, mut filter) = (Vec::new(), filter.clone());
            loop {
                let (selection, tail) = (PeopleSelection::Page(filter.clone()), MessageTail::default());
                let PersonPage(people, next, _) =
                    self.ask(partition, &ListPeople { partition, selection, tail }).await?;
                found.extend(people);
                if next <= filter.after || found.len() >= limit {
                    return Ok(found);
                }
                filter.after = next;
            }
        };
        let mut found: Vec<PersonRecord> = self.list_between_moves(|| self.list_trees(list)).await?;
        found.sort_by(|a, b| a.info.login.cmp(&b.info.login));
        found.truncate(limit);
        Ok(found)
    }

    /// Gives somebody another name to sign in with. Their login stays. Administrators only.
    pub async fn rename_person(&self, login: &Login, name: &str) -> Result<()> {
        self.provision(TenantId::FIRST, RosterStep::Rename(login.clone(), name.to_owned())).await.map(drop)
    }

    /// All groups of a tenant, with what people call them.
    pub async fn list_group_profiles(&self, tenant: TenantId) -> Result<Vec<(GroupInfo, GroupProfile)>> {
        let (mut found, mut after) = (Vec::new(), None);
        loop {
            let request = ListGroupProfiles(tenant, after.clone(), MessageTail::default());
            let GroupProfilePage(groups, next, _) = match self.ask(group_slot(tenant), &request).await {
                Err(e) if e.is_unknown_method() => {
                    let groups = self.list_groups(tenant).await?.into_iter();
                    return Ok(groups.map(|group| (group, GroupProfile::default())).collect());
                }
                page => page?,
            };
            found.extend(groups);
            if next <= after {
                return Ok(found);
            }
            after = next;
        }
    }

    /// Creates a group that people call this, or renames one, and returns its permanent name. Administrators only.
    pub async fn name_group(
        &self,
        tenant: TenantId,
        group: Option<&GroupName>,
        label: &str,
    ) -> Result<GroupName> {
        let label = label.trim();
        let is_taken = |(info, profile): &(GroupInfo, GroupProfile)| {
            let shown = if profile.label.is_empty() { info.name.as_str() } else { &profile.label };
            Some(&info.name) != group && folded(shown) == folded(label)
        };
        if label.is_empty() {
            return Err(Error::invalid("a group's name cannot be empty"));
        }
        if self.list_group_profiles(tenant).await?.iter().any(is_taken) {
            return Err(Error::exists(format!("there is a group {label} already: choose another name")));
        }
        let (profile, add, remove) = (GroupProfile::new(label.to_owned(), None), Vec::new(), Vec::new());
        let name = group.cloned().unwrap_or_else(|| GroupName::derived(label, 0));
        let entry = GroupEntry { group: name, is_new: group.is_none(), profile, add, remove };
        Ok(self.provision_group(tenant, entry).await?.0)
    }

    /// Creates a group. A text that can be a permanent name becomes that; for any other, one is derived. Administrators only.
    pub async fn create_group(&self, tenant: TenantId, label: &str) -> Result<GroupName> {
        let Ok(name) = GroupName::parse(label) else { return self.name_group(tenant, None, label).await };
        self.change_group(tenant, &name, GroupChange::Create).await?;
        if name.as_str() != label {
            // Its letter case is no reason to fail.
            let _ = self.name_group(tenant, Some(&name), label).await;
        }
        Ok(name)
    }

    /// A new group whose name is taken gets a number.
    pub(crate) async fn provision_group(
        &self,
        tenant: TenantId,
        mut entry: GroupEntry,
    ) -> Result<(GroupName, Provisioned)> {
        for attempt in 1..DERIVED_NAME_TRY_COUNT_MAX {
            match self.provision(tenant, RosterStep::Group(entry.clone())).await {
                Err(e) if e.kind() == ErrorKind::Exists && entry.is_new => {
                    entry.group = GroupName::derived(&entry.profile.label, attempt);
                }
                done => return Ok((entry.group, done?)),
            }
        }
        Err(Error::exists(format!("too many groups are called like {}", entry.profile.label)))
    }

    /// A tenant's rules, and what its directories have removed lately.
    pub async fn fetch_rules(&self, tenant: TenantId) -> Result<(OrganisationRules, RemovalCount)> {
        match self.ask(group_slot(tenant), &FetchRules(tenant, MessageTail::default())).await {
            Err(e) if e.is_unknown_method() => Ok(Default::default()),
            found => found,
        }
    }

    /// Replaces the rules that were fetched. It returns once they hold everywhere. Administrators only.
    pub async fn set_rules(&self, tenant: TenantId, rules: OrganisationRules) -> Result<()> {
        self.change(group_slot(tenant), &SetRules(tenant, rules, MessageTail::default())).await
    }

    /// Asks the rules' own judge about every account and link. Administrators only.
    pub async fn preview_rules(&self, tenant: TenantId, new: &OrganisationRules) -> Result<RulePreview> {
        let (old, now) = (self.fetch_rules(tenant).await?.0, self.env.clock.wall());
        let named = |rules: &OrganisationRules| {
            Vec::from_iter(
                rules.link_makers.iter().chain(&rules.inviters).flatten().chain(&rules.exempt).cloned(),
            )
        };
        let groups = self.groups_by_person(tenant, [named(&old), named(new)].concat()).await?;
        let rulings = |login: &Login| {
            let groups = groups.get(login).map_or(&[][..], Vec::as_slice);
            (Ruling::of(&old, groups), Ruling::of(new, groups))
        };
        let (mut preview, mut people) =
            (RulePreview::default(), self.list_people(&PeopleFilter::default()).await?);
        people.retain(|person| person.info.tenant == tenant && person.info.state == AccountState::Active);
        for person in &people {
            let ((old, new), is_member) = (rulings(&person.info.login), !person.is_guest);
            let is_person = person.profile.kind == AccountKind::Person;
            let lists = [
                (
                    &mut preview.without_codes,
                    new.needs_codes(person) && !old.needs_codes(person) && !person.info.has_codes,
                ),
                (
                    &mut preview.without_provider,
                    new.sign_in(person, false).is_err() && old.sign_in(person, false).is_ok(),
                ),
                (
                    &mut preview.former_inviters,
                    is_person && is_member && new.invite().is_err() && old.invite().is_ok(),
                ),
                (
                    &mut preview.former_publishers,
                    is_member
                        && person.profile.kind != AccountKind::Team
                        && !new.may_publish()
                        && old.may_publish(),
                ),
                (&mut preview.with_other_quota, new.quota(person) != old.quota(person)),
            ];
            lists
                .into_iter()
                .filter(|(_, is_in)| *is_in)
                .for_each(|(list, _)| list.push(person.info.login.clone()));
        }
        let active = BTreeSet::from_iter(people.iter().map(|person| &person.info.login));
        for link in self.list_all_links().await? {
            let ((old, new), info) = (rulings(&link.by), &link.info);
            let facts =
                LinkFacts { created: info.created, expires: info.expires, has_password: info.has_password };
            let Ok(before) = old.link_end(facts, now) else { continue };
            if link.is_lapsed
                || link.terms.recipient.is_some()
                || before.is_some_and(|end| end < now)
                || !active.contains(&link.by)
            {
                continue;
            }
            match new.link_end(facts, now) {
                Err(_) => preview.stopped_links.push(link),
                Ok(Some(end)) if before.is_none_or(|before| end < before) => {
                    preview.shortened_links.push(link)
                }
                Ok(_) => {}
            }
        }
        Ok(preview)
    }

    /// Those of some owners' buckets whose policy or ACL is public. `reader` must be allowed to read their settings.
    pub async fn list_public_buckets(
        &self,
        reader: &Cluster,
        owners: &[Login],
    ) -> Result<Vec<NamespaceName>> {
        let (asked, mut found) =
            (Vec::from_iter(owners.iter().map(|login| self.list_belongings(login))), Vec::new());
        let all: Vec<Belongings> = stream::iter(asked).buffered(PREVIEW_IN_FLIGHT_MAX).try_collect().await?;
        for name in Vec::from_iter(
            all.iter().flat_map(|it| &it.owned).filter_map(|it| NamespaceName::parse(&it.name).ok()),
        ) {
            let settings = match reader.fetch_bucket(&name).await {
                Err(e) if e.is_transient() => return Err(e),
                bucket => bucket.map(|bucket| bucket.objects.settings).unwrap_or_default(),
            };
            let text = |name: &str| settings.get(name).map(|text| String::from_utf8_lossy(text));
            let is_public = text("policy")
                .is_some_and(|text| Policy::parse(&text).is_ok_and(|policy| policy.is_public()))
                || text("acl").is_some_and(|text| text.parse().is_ok_and(|acl: Acl| acl.is_public()));
            found.extend(is_public.then_some(name));
        }
        Ok(found)
    }

    /// Which of some groups each of their direct and indirect members is in. Administrators only.
    pub async fn groups_by_person(
        &self,
        tenant: TenantId,
        groups: Vec<GroupName>,
    ) -> Result<BTreeMap<Login, Vec<GroupName>>> {
        let expand = |top: GroupName| async move {
            let (mut seen, mut waiting) = (BTreeSet::new(), vec![top.clone()]);
            while let Some(group) = waiting.pop() {
                let members = match self.list_members(tenant, &group).await {
                    Err(e) if e.kind() == ErrorKind::NotFound => continue,
                    members => members?,
                };
                for member in members.into_iter().filter(|member| seen.insert(member.who.clone())) {
                    waiting.extend(if let Principal::Group(below) = member.who { Some(below) } else { None });
                }
            }
            Ok::<_, Error>((top, seen))
        };
        let asked = Vec::from_iter(BTreeSet::from_iter(groups).into_iter().map(expand));
        let (all, mut found): (Vec<_>, BTreeMap<_, Vec<_>>) =
            (stream::iter(asked).buffered(PREVIEW_IN_FLIGHT_MAX).try_collect().await?, BTreeMap::new());
        for (group, members) in all {
            for login in proto::groups::logins(&Vec::from_iter(members)) {
                found.entry(login.clone()).or_default().push(group.clone());
            }
        }
        Ok(found)
    }

    /// Everybody's links, newest first and without their tokens. Administrators only.
    pub async fn list_all_links(&self) -> Result<Vec<LinkDetails>> {
        let list = |partition| async move {
            let mut found: Vec<LinkDetails> = Vec::new();
            loop {
                let after = found.last().map(|link| link.info.id);
                let page =
                    self.ask(partition, &ListAllLinks(partition, after, MessageTail::default())).await?;
                if page.is_empty() {
                    return Ok(found);
                }
                found.extend(page);
            }
        };
        let mut found: Vec<LinkDetails> = self.list_between_moves(|| self.list_trees(list)).await?;
        found.sort_by_key(|link| std::cmp::Reverse((link.info.created, link.info.id)));
        Ok(found)
    }

    /// Creates a team folder, and returns the account that owns it and the folder. It can be repeated after an interruption.
    /// Administrators only.
    pub async fn create_team(&self, tenant: TenantId, new: NewTeam) -> Result<(Login, NamespaceId)> {
        let NewTeam { name, quota, mut members, folder } = new;
        let (name, kind) = (name.trim().to_owned(), AccountKind::Team);
        if let Some(folder) = folder
            && let Ok(owner @ Principal::User(login)) =
                &Principal::parse(&self.list_access(folder).await?.owner)
        {
            let former = self.fetch_person(login).await?;
            if former.info.home == folder
                || (former.profile.folder == Some(folder) && former.info.name != name)
            {
                return Err(Error::invalid("a home or another team's folder cannot become a team folder"));
            }
            let stays =
                former.info.state == AccountState::Active && former.profile.kind == AccountKind::Person;
            members.extend(stays.then(|| (owner.clone(), AccessRole::Manager)));
        }
        for attempt in 0..DERIVED_NAME_TRY_COUNT_MAX {
            let (login, name, tail) =
                (Login::derived(&format!("team {name}"), attempt), name.clone(), MessageTail::default());
            let request = CreateOwner { login: login.clone(), tenant, kind, name, quota, folder, tail };
            let namespace = match self.change(login_slot(&login), &request).await {
                Err(e) if e.kind() == ErrorKind::Exists => continue,
                made => made?.ok_or_else(|| Error::internal("a team was created without a folder"))?,
            };
            if folder.is_some() {
                self.give_folder(namespace, &login).await?;
                let lasting = self
                    .list_access(namespace)
                    .await?
                    .grants
                    .into_iter()
                    .filter(|grant| grant.until.is_none());
                members.splice(..0, lasting.map(|grant| (grant.who, grant.role)));
            }
            let changes = members.into_iter().map(|(who, role)| (who, Some(role))).collect();
            let changed =
                self.change_access(ChangeAccess { namespace, changes, valid_ms: None, partly: true }).await?;
            let refused = |e: Error| e.context("the team folder stands, but lacks a member");
            return changed
                .results
                .into_iter()
                .collect::<Result<()>>()
                .map_err(refused)
                .map(|()| (login, namespace));
        }
        Err(Error::exists(format!("too many team folders are called like {name}")))
    }

    /// Creates an account for an application. Administrators only.
    pub async fn create_service(
        &self,
        tenant: TenantId,
        login: &Login,
        name: &str,
        quota: Option<u64>,
    ) -> Result<()> {
        let name = if name.trim().is_empty() { login.to_string() } else { name.trim().to_owned() };
        let (kind, tail) = (AccountKind::Service, MessageTail::default());
        let request = CreateOwner { login: login.clone(), tenant, kind, name, quota, folder: None, tail };
        self.change(login_slot(login), &request).await.map(drop)
    }

    /// Creates an S3 key, or else a token with that secret, for a service account. Administrators only.
    pub async fn create_service_key(
        &self,
        login: &Login,
        new: CreateDevice,
        is_token: bool,
    ) -> Result<KeyCreated> {
        let request = CreateServiceKey { login: login.clone(), new, is_token, tail: MessageTail::default() };
        self.change(login_slot(login), &request).await
    }

    /// Gives a shared folder or a bucket, with its owner's shared folders inside it, to an account. Administrators only.
    pub async fn give_folder(&self, folder: NamespaceId, heir: &Login) -> Result<()> {
        self.change(folder.slot(), &GiveFolder(folder, heir.clone(), MessageTail::default())).await
    }

    /// For administrators and the account's owner.
    pub async fn list_belongings(&self, login: &Login) -> Result<Belongings> {
        let (who, home) = (Principal::User(login.clone()), self.fetch_account(login).await?.home);
        let all = self.list_reach(&who).await?.into_iter().filter(|found| found.id != home);
        let (owned, reached) = all.partition(|found| found.owner == who.to_string());
        Ok(Belongings { owned, reached })
    }

    /// Gives all that a disabled account owns to a successor: its files as one folder, and its other folders and buckets.
    /// Members keep their access. It can be repeated after an interruption. Returns how many it gave. Administrators only.
    pub async fn hand_over(&self, login: &Login, heir: &Login) -> Result<usize> {
        let successor = self.check_successor(login, heir).await?;
        let request = GatherHome(login.clone(), MessageTail::default());
        let gathered = self.ask_slowly(self.map().tree_partition(login_slot(login)), &request).await?;
        let (owner, mut count) = (Principal::User(login.clone()).to_string(), 0);
        let owned =
            Vec::from_iter(self.list_belongings(login).await?.owned.into_iter().map(|found| found.id));
        // A folder that lies in none goes first, and takes along those inside it.
        for takes_nested in [false, true] {
            for id in &owned {
                let access = self.list_access(*id).await?;
                if access.owner == owner
                    && (takes_nested || access.is_closed.is_none() || Some(*id) == gathered)
                {
                    self.give_folder(*id, &successor).await?;
                    count += 1;
                }
            }
        }
        Ok(count)
    }

    /// `Invalid` unless somebody can take over what this account owns. Administrators only.
    pub async fn check_successor(&self, login: &Login, heir: &Login) -> Result<Login> {
        let (own, next) = (self.fetch_person(login).await?, self.fetch_person(heir).await?);
        let is_member =
            next.profile.kind == AccountKind::Person && !next.is_guest && next.info.tenant == own.info.tenant;
        match is_member && next.info.state == AccountState::Active && login != heir {
            true => Ok(next.info.login),
            false => {
                Err(Error::invalid(format!("{heir} cannot take over: choose another member who can sign in")))
            }
        }
    }

    /// Shows how the LDAP directory was last read, after reading it now if asked to. Administrators only.
    pub async fn control_directory(&self, reads_now: bool) -> Result<DirectoryStatus> {
        self.ask_slowly(ROOT, &ControlDirectory(reads_now, MessageTail::default())).await
    }

    /// Makes a token for an identity provider's SCIM requests. It belongs to a service account that can do little else.
    /// Administrators only.
    pub async fn create_scim_token(&self, tenant: TenantId) -> Result<DeviceToken> {
        let (login, group) =
            (Login::parse(&format!("cloudsync-scim-{tenant}"))?, GroupName::parse(PROVISIONERS)?);
        self.create_service(tenant, &login, "SCIM", Some(0)).await?;
        match self.change_group(tenant, &group, GroupChange::Create).await {
            Err(e) if e.kind() != ErrorKind::Exists => return Err(e),
            _ => {}
        }
        let add = GroupChange::Add { members: vec![Principal::User(login.clone())], as_managers: false };
        self.change_group(tenant, &group, add).await?.results.into_iter().collect::<Result<()>>()?;
        let new = CreateDevice { name: "SCIM".to_owned(), bounds: Default::default(), valid_ms: None };
        let made = self.create_service_key(&login, new, true).await?;
        Ok(DeviceToken { id: made.key.device, secret: made.secret })
    }

    /// Applies the rosters of an account list, or only says what that would do. `Invalid`, with nothing changed, if a tenant
    /// is unknown. Administrators only.
    pub async fn import_accounts(&self, rosters: &[Roster], applies: bool) -> Result<RosterReport> {
        if let Some(other) = rosters.iter().find(|roster| roster.tenant != TenantId::FIRST) {
            let needs_file = |e: Error| e.context(format!("the list names tenant {}", other.tenant));
            let keys = self.ask_root(&ListKeys {}).await.map_err(needs_file)?.keys;
            let is_known = |tenant: TenantId| tenant.0 > 0 && keys.iter().any(|key| key.tenant == tenant);
            if let Some(Roster { tenant, people, .. }) =
                rosters.iter().find(|roster| !is_known(roster.tenant))
            {
                let place = people.first().map_or("", |person| &person.place);
                return Err(Error::invalid(format!(
                    "{place}: there is no tenant {tenant}: see `cloudsync admin tenant list`"
                )));
            }
        }
        let mut all = RosterReport::default();
        for roster in rosters {
            let plan = RosterPlan::new(roster, &self.read_roster(roster.feed, roster.tenant).await?)?;
            let report = if applies { self.apply_roster(plan).await? } else { plan.preview() };
            all.created.extend(report.created);
            all.changed.extend(report.changed);
            all.disabled.extend(report.disabled);
            all.problems.extend(report.problems);
        }
        Ok(all)
    }

    /// Mails somebody how to sign in. Administrators only.
    pub async fn welcome(&self, login: &Login) -> Result<()> {
        self.ask_slowly(login_slot(login), &SendWelcome(login.clone(), MessageTail::default())).await
    }

    /// Welcomes the people whom an import has created. The report keeps the passwords only of those who got no email.
    pub async fn welcome_created(&self, report: &mut RosterReport) {
        let asked = Vec::from_iter(report.created.iter().map(|(login, _)| self.welcome(login)));
        let results: Vec<_> = stream::iter(asked).buffered(WELCOME_IN_FLIGHT_MAX).collect().await;
        for ((login, password), result) in report.created.iter_mut().zip(results) {
            match result {
                Ok(()) => *password = None,
                Err(e) => report
                    .problems
                    .push(Error::conflict(format!("{login} was not welcomed: {}", e.message()))),
            }
        }
    }

    /// Lets a tenant's directories disable any number of people for an hour. Administrators only.
    pub async fn allow_removals(&self, tenant: TenantId) -> Result<()> {
        self.provision(tenant, RosterStep::AllowRemovals).await.map(drop)
    }

    /// Like [`Cluster::change_access`], with a message for the new members' emails.
    pub async fn change_access_with(&self, change: ChangeAccess, message: &str) -> Result<AccessChanged> {
        if message.is_empty() {
            return self.change_access(change).await;
        }
        self.change(
            change.namespace.slot(),
            &ChangeAccessWith(change, message.to_owned(), MessageTail::default()),
        )
        .await
    }

    /// How far the caller's inbox was read, and how it is mailed.
    pub async fn fetch_inbox(&self, login: &Login) -> Result<InboxState> {
        match self.ask(login_slot(login), &FetchInbox(login.clone(), MessageTail::default())).await {
            Err(e) if e.is_unknown_method() => Ok(InboxState::default()),
            found => found,
        }
    }

    /// Changes that.
    pub async fn change_inbox(&self, login: &Login, change: InboxChange) -> Result<()> {
        self.ask(login_slot(login), &ChangeInbox(login.clone(), change, MessageTail::default())).await
    }
}
