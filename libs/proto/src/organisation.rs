//! An organisation's rules, and the changes to its people that the log carries (decision 0079). Level 16.

use serde::{Deserialize, Serialize};
use types::{GroupName, Login, Millis, NamespaceId, Principal, Slot, TenantId};

use crate::accounts::login_slot;
use crate::groups::group_slot;
use crate::inbox::InboxChange;
use crate::people::NewAccount;
use crate::revocations::About;
use crate::roster::{AccountKind, GroupEntry, PersonEntry};

/// What a tenant allows its people. The default allows everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OrganisationRules {
    /// When they were last set, which also serves as their version.
    pub changed: Millis,
    /// Only these groups may have public links; `None` for everybody.
    pub link_makers: Option<Vec<GroupName>>,
    /// Only these groups may invite guests; `None` for everybody.
    pub inviters: Option<Vec<GroupName>>,
    /// A public link works only with a password.
    pub needs_link_password: bool,
    /// A public link ends this many days after it was made.
    pub link_days_max: Option<u32>,
    /// No policy or ACL opens a bucket to the public.
    pub forbids_public_buckets: bool,
    /// Whoever can sign in with a password needs an authenticator.
    pub needs_second_factor: bool,
    /// Members sign in only through the identity provider.
    pub is_provider_only: bool,
    /// In bytes, for the members who have no quota of their own.
    pub default_quota: Option<u64>,
    /// No rule applies to these groups.
    pub exempt: Vec<GroupName>,
    /// How many people a directory may disable within an hour; `None` for the default.
    pub removal_count_max: Option<u32>,
    reserved: crate::Reserved,
}

impl OrganisationRules {
    /// What both allow, with the version, quota and limit of `later`.
    #[must_use]
    pub fn and(&self, later: &Self) -> Self {
        let common = |one: &[GroupName], other: &[GroupName]| {
            Vec::from_iter(one.iter().filter(|group| other.contains(group)).cloned())
        };
        let both = |one: &Option<Vec<GroupName>>, other: &Option<Vec<GroupName>>| match (one, other) {
            (Some(one), Some(other)) => Some(common(one, other)),
            _ => one.clone().or(other.clone()),
        };
        Self {
            link_makers: both(&self.link_makers, &later.link_makers),
            inviters: both(&self.inviters, &later.inviters),
            needs_link_password: self.needs_link_password || later.needs_link_password,
            link_days_max: self.link_days_max.into_iter().chain(later.link_days_max).min(),
            forbids_public_buckets: self.forbids_public_buckets || later.forbids_public_buckets,
            needs_second_factor: self.needs_second_factor || later.needs_second_factor,
            is_provider_only: self.is_provider_only || later.is_provider_only,
            exempt: if self.changed == Millis(0) {
                later.exempt.clone()
            } else {
                common(&self.exempt, &later.exempt)
            },
            ..later.clone()
        }
    }
}

/// The sessions that one set of rules treats differently from another.
pub fn concerned(one: &OrganisationRules, other: &OrganisationRules, tenant: TenantId) -> Vec<About> {
    let of_links = |rules: &OrganisationRules| {
        (rules.link_makers.clone(), rules.needs_link_password, rules.link_days_max)
    };
    let of_people =
        |rules: &OrganisationRules| (rules.needs_second_factor, rules.is_provider_only, rules.default_quota);
    let is_exempted = one.exempt != other.exempt;
    let differences = [(true, of_links(one) != of_links(other)), (false, of_people(one) != of_people(other))];
    let changed = differences.into_iter().filter(|(_, differs)| *differs || is_exempted);
    changed.map(|(are_links, _)| About::sessions_of(tenant, are_links)).collect()
}

/// How many people the tenant's directories have disabled lately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RemovalCount {
    /// The start of the present hour of counting.
    pub since: Millis,
    /// The people who were disabled in it.
    pub count: u32,
    /// They were too many. Until an administrator allows it, this is reported, and no account list disables anybody.
    pub is_paused: bool,
    /// Until this time, any number may be.
    pub allowed_until: Millis,
}

impl RemovalCount {
    /// What administrators are told, and what they can do about it; `None` unless there were too many.
    pub fn alarm(&self) -> Option<(String, &'static str)> {
        let remedy = "mend the directory if that is a mistake, and its people return; either way, then run \
                      `cloudsync admin directory allow-removals`";
        let accounts = types::counted(self.count.into(), "account");
        let found = format!("a mass removal of people or memberships has suspended {accounts}");
        self.is_paused.then_some((found, remedy))
    }
}

/// Reads a tenant's rules. For its members and administrators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchRules(pub TenantId);

/// Replaces a tenant's rules; `Conflict` if they have changed since they were read. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRules(pub TenantId, pub OrganisationRules);

/// Asks whether an account's buckets may be public. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MayPublish(pub Login);

/// What the slot of a tenant's groups knows of one person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Affiliation {
    /// Direct and indirect, in name order.
    pub groups: Vec<GroupName>,
    /// Since when they have been in each of those.
    pub joined: Vec<types::Millis>,
    /// Those of the tenant.
    pub rules: OrganisationRules,
    /// The folders that belong in their home.
    pub offers: Vec<NamespaceId>,
}

/// Says in whose homes a folder belongs, which gives no access. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferFolder {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The shared folder.
    pub folder: NamespaceId,
    /// People and groups, each with whether it belongs in their homes from now on.
    pub changes: Vec<(Principal, bool)>,
    /// Part of the stored format.
    pub reserved: crate::Reserved,
}

/// A change within [`crate::people::PeopleChange`]. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrganisationChange {
    /// Creates or updates a directory's person. A new one gets this hash of a password.
    Person(TenantId, Box<PersonEntry>, String),
    /// Creates or updates a group.
    Group(TenantId, Box<GroupEntry>),
    /// Creates an account that nobody signs in to.
    CreateOwner(NewAccount, AccountKind),
    /// Changes one thing in an account's profile.
    Profile(Login, ProfileEdit),
    /// Replaces the rules.
    SetRules(TenantId, Box<OrganisationRules>),
    /// Counts people whom an account list is about to disable. Its result is a refusal if they are too many.
    CountRemovals(TenantId, u32),
    /// Lifts that limit for an hour.
    AllowRemovals(TenantId),
    /// Changes the offers of a folder.
    Offer(OfferFolder),
    /// Changes an account's inbox.
    Inbox(Login, InboxChange),
    /// Counts people who have been disabled, and says whether the loss is too large whatever the limit. Level 17.
    NoteRemovals(TenantId, u32, bool),
}

impl OrganisationChange {
    /// The one that it changes.
    pub fn slot(&self) -> Slot {
        match self {
            Self::Person(_, entry, _) => login_slot(&entry.login),
            Self::CreateOwner(NewAccount { login, .. }, _)
            | Self::Profile(login, _)
            | Self::Inbox(login, _) => login_slot(login),
            Self::Group(tenant, _)
            | Self::SetRules(tenant, _)
            | Self::CountRemovals(tenant, _)
            | Self::AllowRemovals(tenant)
            | Self::NoteRemovals(tenant, ..)
            | Self::Offer(OfferFolder { tenant, .. }) => group_slot(*tenant),
        }
    }
}

/// See [`OrganisationChange::Profile`]. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProfileEdit {
    /// Sets the name that the person signs in with.
    Rename(String),
    /// Records a team's folder.
    Folder(NamespaceId),
    /// Records that an offered folder was put in the home, so that it stays away if it is removed.
    Placed(NamespaceId),
    /// Sets the quota to the tenant's default, unless the account has one of its own.
    DefaultQuota(Option<u64>),
}
