//! An organisation's people, groups, links and directories.

use std::collections::BTreeMap;

use proto::accounts::{CreateDevice, DeviceToken, login_slot};
use proto::groups::{GroupChange, GroupInfo, group_slot};
use proto::groups::{GroupPage, ListGroups};
use proto::keys::ListKeys;
use proto::links::LinkDetails;
use proto::map::ROOT;
use proto::roster::{
    AccountKind, ControlDirectory, DirectoryStatus, FindNamed, GroupEntry, GroupProfile, ListAllLinks,
    ListPeople, PROVISIONERS, PeopleFilter, PeopleSelection, PersonPage, PersonRecord, Provision,
    Provisioned, RosterStep, folded,
};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, ErrorKind, GroupName, Login, PartitionId, Principal, Result, TenantId};

use crate::cluster::Cluster;
use crate::limits::DERIVED_NAME_TRY_COUNT_MAX;
use crate::roster::{Roster, RosterPlan, RosterReport};

impl Cluster {
    pub(crate) async fn provision(&self, tenant: TenantId, step: RosterStep) -> Result<Provisioned> {
        let request = Provision(tenant, step);
        self.change(request.slot(), &request).await
    }

    /// The account that a login, a user name or a proved address stands for. For nodes and administrators.
    pub async fn find_named(&self, name: &str) -> Result<Option<Login>> {
        let slot = login_slot(&Login::derived(name, 0));
        self.ask(slot, &FindNamed(name.to_owned())).await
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
                    let selection = PeopleSelection::Logins(logins.to_vec());
                    found.extend(self.ask(partition, &ListPeople { partition, selection }).await?.0);
                }
            }
            Ok(found)
        };
        net::rerouted(self.watch_map(), fetch).await
    }

    /// One account; `NotFound` if there is none.
    pub async fn fetch_person(&self, login: &Login) -> Result<PersonRecord> {
        let found = self.fetch_people(std::slice::from_ref(login)).await?.pop();
        found.ok_or_else(|| {
            Error::not_found(format!("there is no account {login}"))
                .because(types::reason::unknown_name(&login))
        })
    }

    /// The accounts that pass a filter, by login: as many as its limit, or else all. For nodes and administrators.
    pub async fn list_people(&self, filter: &PeopleFilter) -> Result<Vec<PersonRecord>> {
        let limit = if filter.limit == 0 { usize::MAX } else { filter.limit as usize };
        let list = |partition| async move {
            let (mut found, mut filter) = (Vec::new(), filter.clone());
            loop {
                let selection = PeopleSelection::Page(filter.clone());
                let PersonPage(people, next) =
                    self.ask(partition, &ListPeople { partition, selection }).await?;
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
    pub async fn list_groups(&self, tenant: TenantId) -> Result<Vec<(GroupInfo, GroupProfile)>> {
        let (mut found, mut after) = (Vec::new(), None);
        loop {
            let GroupPage { groups, next } =
                self.ask(group_slot(tenant), &ListGroups { tenant, after: after.clone() }).await?;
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
        if self.list_groups(tenant).await?.iter().any(is_taken) {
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

    /// Everybody's links, newest first and without their tokens. Administrators only.
    pub async fn list_all_links(&self) -> Result<Vec<LinkDetails>> {
        let list = |partition| async move {
            let mut found: Vec<LinkDetails> = Vec::new();
            loop {
                let after = found.last().map(|link| link.info.id);
                let page = self.ask(partition, &ListAllLinks(partition, after)).await?;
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

    /// Shows how the LDAP directory was last read, after reading it now if asked to. Administrators only.
    pub async fn control_directory(&self, reads_now: bool) -> Result<DirectoryStatus> {
        self.ask_slowly(ROOT, &ControlDirectory(reads_now)).await
    }

    /// Makes a token for an identity provider's SCIM requests. It belongs to a service account that can do little else.
    /// Administrators only.
    pub async fn create_scim_token(&self, tenant: TenantId) -> Result<DeviceToken> {
        let (login, group) =
            (Login::parse(&format!("cloudsync-scim-{tenant}"))?, GroupName::parse(PROVISIONERS)?);
        match self.create_service(tenant, &login, "SCIM", Some(0)).await {
            Err(e)
                if e.kind() != ErrorKind::Exists
                    || self.fetch_person(&login).await?.profile.kind != AccountKind::Service =>
            {
                return Err(e);
            }
            _ => {}
        }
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
            all.warnings.extend(report.warnings);
            all.values.extend(report.values);
        }
        Ok(all)
    }

    /// Lets a tenant's directories disable any number of people for an hour. Administrators only.
    pub async fn allow_removals(&self, tenant: TenantId) -> Result<()> {
        self.provision(tenant, RosterStep::AllowRemovals).await.map(drop)
    }
}
