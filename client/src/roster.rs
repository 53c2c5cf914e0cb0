//! The reconciler: makes a tenant's people and groups what a directory says (I-ROSTER, decision 0080).
//!
//! Owns: reading what the cluster has, and applying a plan. SCIM, LDAP and the account list all come through here.
//! Knows nothing of: how a directory is read.

mod plan;
mod table;

use std::collections::BTreeMap;

use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::CreateAccount;
use proto::groups::GroupMember;
use proto::roster::{
    DirectoryFeed, GroupEntry, GroupProfile, PeopleFilter, PersonEntry, PersonRecord, RosterStep,
};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, ErrorKind, GroupName, Login, Principal, Result, TenantId, counted};

use crate::cluster::Cluster;
use crate::limits::{DERIVED_NAME_TRY_COUNT_MAX, LIST_IN_FLIGHT_MAX, ROSTER_IN_FLIGHT_MAX};
pub use plan::RosterPlan;
use plan::{GroupStep, PersonStep};
pub use table::{from_csv, to_csv};

/// What a directory says of one tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Roster {
    /// Who says so.
    pub feed: DirectoryFeed,
    /// The owning tenant.
    pub tenant: TenantId,
    /// What it means that somebody is missing.
    pub scope: RosterScope,
    /// In any order.
    pub people: Vec<RosterPerson>,
    /// Each with all its members.
    pub groups: Vec<RosterGroup>,
}

impl Roster {
    /// Without people and groups.
    pub fn new(feed: DirectoryFeed, tenant: TenantId, scope: RosterScope) -> Self {
        Self { feed, tenant, scope, people: Vec::new(), groups: Vec::new() }
    }
}

/// How much a [`Roster`] speaks of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RosterScope {
    /// Only new people. One who has an account is a problem.
    Additions,
    /// Those that it names.
    Changes,
    /// All of the [`KnownRoster`] that came from this directory. Only for a read that is known to be complete.
    Complete,
}

/// A person in a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RosterPerson {
    /// Never reused. An account list goes by the user name instead.
    pub id: String,
    /// The name to sign in with.
    pub user_name: String,
    /// Display name.
    pub name: String,
    /// May be empty.
    pub email: String,
    /// They may not sign in.
    pub is_disabled: bool,
    /// In bytes; `None` leaves it as it is.
    pub quota: Option<u64>,
    /// Kept for the directory to read back.
    pub details: String,
    /// Where it stands, for messages: a line, or a distinguished name.
    pub place: String,
}

impl RosterPerson {
    /// Empties a name or an address that could not be stored, so that it keeps nobody out, and says why.
    pub fn drop_unfit_details(&mut self) -> Vec<Error> {
        let blank = || Self { user_name: "any".to_owned(), ..Self::default() };
        let name =
            plan::check(&Self { name: self.name.clone(), ..blank() }).inspect_err(|_| self.name.clear());
        let email =
            plan::check(&Self { email: self.email.clone(), ..blank() }).inspect_err(|_| self.email.clear());
        [name, email].into_iter().filter_map(Result::err).map(|e| e.context(&self.place)).collect()
    }
}

/// A group in a directory.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RosterGroup {
    /// Never reused, also not for a person.
    pub id: String,
    /// What people call it.
    pub label: String,
    /// The ids of people and groups. Unknown ones are left out.
    pub members: Vec<String>,
    /// Kept for the directory to read back.
    pub details: String,
}

/// What the cluster has. For a part of a directory, it needs only those with the same ids or names, and the members.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct KnownRoster {
    /// Of any tenant.
    pub people: Vec<PersonRecord>,
    /// The directory's own, with their direct members.
    pub groups: Vec<(GroupName, GroupProfile, Vec<GroupMember>)>,
}

/// What was done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RosterReport {
    /// New accounts. Those of an account list have a first password.
    pub created: Vec<(Login, Option<String>)>,
    /// Accounts with other details, also those that were taken over or enabled.
    pub changed: Vec<Login>,
    /// Accounts that can no longer sign in.
    pub disabled: Vec<Login>,
    /// Groups that were created or changed.
    pub groups: Vec<GroupName>,
    /// Why entries were left out. Each names its own.
    pub problems: Vec<Error>,
}

impl RosterReport {
    /// One line for people.
    pub fn summary(&self) -> String {
        let (created, changed, disabled) = (self.created.len(), self.changed.len(), self.disabled.len());
        let groups = counted(self.groups.len() as u64, "group");
        format!("{created} created, {changed} changed, {disabled} disabled, {groups} changed")
    }
}

impl Cluster {
    /// All accounts, and the groups that a directory feeds.
    pub async fn read_roster(&self, feed: DirectoryFeed, tenant: TenantId) -> Result<KnownRoster> {
        let people = match self.list_people(&PeopleFilter::default()).await {
            Err(e) if e.is_unknown_method() && feed == DirectoryFeed::List => self
                .list_accounts()
                .await?
                .into_iter()
                .map(|info| PersonRecord::new(info, Default::default()))
                .collect(),
            people => people?,
        };
        let mut own = self.list_group_profiles(tenant).await?;
        own.retain(|(_, profile)| profile.source.as_ref().is_some_and(|source| source.feed == feed));
        let with_members = Vec::from_iter(own.into_iter().map(|(info, profile)| async move {
            let members = self.list_members(tenant, &info.name).await?;
            Ok::<_, Error>((info.name, profile, members))
        }));
        let groups = stream::iter(with_members).buffered(ROSTER_IN_FLIGHT_MAX).try_collect().await?;
        Ok(KnownRoster { people, groups })
    }

    /// Reads, plans and applies.
    pub async fn reconcile(&self, roster: &Roster) -> Result<RosterReport> {
        let known = self.read_roster(roster.feed, roster.tenant).await?;
        self.apply_roster(RosterPlan::new(roster, &known)?).await
    }

    /// `Conflict`, with nothing changed, for a mass removal. An entry that is refused does not stop the others, and neither
    /// does a failure: the next plan has what is left.
    pub async fn apply_roster(&self, plan: RosterPlan) -> Result<RosterReport> {
        let RosterPlan { feed, tenant, removal_count, people, groups, mut principals, problems } = plan;
        if removal_count > 0 {
            let counted = self.provision(tenant, RosterStep::CountRemovals(removal_count)).await?;
            counted.results.into_iter().collect::<Result<()>>()?;
        }
        let mut report = RosterReport { problems, ..RosterReport::default() };
        let width = if feed == DirectoryFeed::List { LIST_IN_FLIGHT_MAX } else { ROSTER_IN_FLIGHT_MAX };
        // Those who leave or are renamed give up their names first.
        let (new, old): (Vec<_>, Vec<_>) = people.into_iter().partition(|step| step.entry.is_new);
        for steps in [old, new] {
            let applied =
                Vec::from_iter(steps.iter().map(|step| self.apply_person(tenant, step.entry.clone())));
            let applied: Vec<_> = stream::iter(applied).buffered(width).collect().await;
            for (PersonStep { entry, place, disables }, done) in steps.into_iter().zip(applied) {
                let Some((login, password)) = report.note(done, &place) else { continue };
                principals.insert(entry.source.id, Principal::User(login.clone()));
                match (entry.is_new, disables) {
                    (true, _) => report.created.push((login, password)),
                    (false, true) => report.disabled.push(login),
                    (false, false) => report.changed.push(login),
                }
            }
        }
        self.apply_groups(tenant, groups, principals, &mut report).await;
        Ok(report)
    }

    async fn apply_person(
        &self,
        tenant: TenantId,
        mut entry: PersonEntry,
    ) -> Result<(Login, Option<String>)> {
        for attempt in 1..DERIVED_NAME_TRY_COUNT_MAX {
            // An administrator who writes a login means that one.
            let is_chosen =
                entry.source.feed == DirectoryFeed::List && entry.user_name == entry.login.as_str();
            match self.provision(tenant, RosterStep::Person(entry.clone())).await {
                Err(e) if e.kind() == ErrorKind::Exists && entry.is_new && !is_chosen => {
                    entry.login = Login::derived(&entry.user_name, attempt);
                }
                Err(e) if e.is_unknown_method() && entry.is_new && is_chosen => {
                    let PersonEntry { login, name, email, quota, .. } = entry;
                    let new =
                        CreateAccount { login: login.clone(), tenant, name, email, password: None, quota };
                    return Ok((login, self.create_account(new).await?.password));
                }
                done => return Ok((entry.login, done?.password)),
            }
        }
        Err(Error::exists(format!("too many accounts are called like {}", entry.user_name)))
    }

    /// All groups exist and have lost their former members before any gains one, so that no passing cycle is refused.
    async fn apply_groups(
        &self,
        tenant: TenantId,
        steps: Vec<GroupStep>,
        mut principals: BTreeMap<String, Principal>,
        report: &mut RosterReport,
    ) {
        let mut additions = Vec::new();
        for GroupStep { id, mut entry, add } in steps {
            let (place, remove) =
                (format!("group {}", entry.profile.label), std::mem::take(&mut entry.remove));
            let parts = remove.chunks(ACCESS_CHANGE_COUNT_MAX).map(<[Principal]>::to_vec);
            for remove in parts.chain(remove.is_empty().then(Vec::new)) {
                let done = self.provision_group(tenant, GroupEntry { remove, ..entry.clone() }).await;
                if let Some((name, _)) = report.note(done, &place) {
                    (entry.group, entry.is_new) = (name, false);
                }
            }
            if !entry.is_new {
                principals.insert(id, Principal::Group(entry.group.clone()));
                report.groups.push(entry.group.clone());
                additions.push((place, entry, add));
            }
        }
        for (place, entry, add) in additions {
            let add = Vec::from_iter(add.iter().filter_map(|id| principals.get(id)).cloned());
            for add in add.chunks(ACCESS_CHANGE_COUNT_MAX) {
                let done =
                    self.provision_group(tenant, GroupEntry { add: add.to_vec(), ..entry.clone() }).await;
                for result in report.note(done, &place).map(|(_, done)| done.results).unwrap_or_default() {
                    report.note(result, &place);
                }
            }
        }
    }
}

impl RosterReport {
    fn note<T>(&mut self, done: Result<T>, place: &str) -> Option<T> {
        done.map_err(|e| self.problems.push(e.context(place))).ok()
    }
}
