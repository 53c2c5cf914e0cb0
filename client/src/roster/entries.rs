//! What a directory says, what the cluster has, and what was done about it.

use proto::groups::GroupMember;
use proto::roster::{DirectoryFeed, GroupProfile, PersonRecord};
use types::limits::LABEL_SIZE_MAX;
use types::{Error, GroupName, Login, Result, TenantId, counted};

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
    /// What its reader has left out, for the report.
    pub warnings: Vec<String>,
}

impl Roster {
    /// Without people and groups.
    pub fn new(feed: DirectoryFeed, tenant: TenantId, scope: RosterScope) -> Self {
        Self { feed, tenant, scope, people: Vec::new(), groups: Vec::new(), warnings: Vec::new() }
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
        let name = check(&Self { name: self.name.clone(), ..blank() }).inspect_err(|_| self.name.clear());
        let email = check(&Self { email: self.email.clone(), ..blank() }).inspect_err(|_| self.email.clear());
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
    /// The ids of people and groups; in an account list also `user/LOGIN`. Unknown ones are left out.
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

/// What a directory can set in an account.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterValues {
    /// Display name.
    pub name: String,
    /// May be empty.
    pub email: String,
    /// In bytes; `None` for no limit.
    pub quota: Option<u64>,
    /// They can sign in.
    pub is_active: bool,
}

/// An account before and after its entry is applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RosterChange {
    /// For a new account, the first that would be tried.
    pub login: Login,
    /// `None` for a new account.
    pub old: Option<RosterValues>,
    /// With the old values where the entry has none.
    pub new: RosterValues,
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
    /// What was done as it was asked for, but may be a mistake.
    pub warnings: Vec<String>,
    /// Only in a preview: the values of each account that is created, changed or disabled.
    pub values: Vec<RosterChange>,
}

impl RosterReport {
    /// One line for people.
    pub fn summary(&self) -> String {
        let (created, changed, disabled) = (self.created.len(), self.changed.len(), self.disabled.len());
        let groups = counted(self.groups.len() as u64, "group");
        format!("{created} created, {changed} changed, {disabled} disabled, {groups} changed")
    }
}

pub(super) fn check(person: &RosterPerson) -> Result<()> {
    let texts = [("user name", &person.user_name), ("name", &person.name), ("address", &person.email)];
    if let Some((what, _)) =
        texts.iter().find(|(_, text)| text.len() > LABEL_SIZE_MAX || text.contains(char::is_control))
    {
        return Err(Error::invalid(format!(
            "the {what} must have at most {LABEL_SIZE_MAX} bytes, on one line"
        )));
    }
    let is_address = |(user, host): (&str, &str)| {
        !user.is_empty()
            && !host.is_empty()
            && !host.contains([' ', ',', ';', '>'])
            && !user.contains(['@', '<'])
    };
    if !person.email.is_empty() && !person.email.rsplit_once('@').is_some_and(is_address) {
        return Err(Error::invalid(format!(
            "{:?} is not an email address: correct it, or leave it empty",
            person.email
        )));
    }
    match person.user_name.trim().is_empty() {
        true => Err(Error::invalid("it has no user name")),
        false => Ok(()),
    }
}
