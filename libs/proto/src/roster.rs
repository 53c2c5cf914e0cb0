//! The organisation's people, groups, teams and service accounts, and the directories that feed them (decision 0080).
//! Level 16.

use std::fmt;

use serde::{Deserialize, Serialize};
use types::{
    DeviceId, GroupName, Login, Millis, NamespaceId, PartitionId, Principal, Result, Slot, TenantId,
};

use crate::accounts::{AccountInfo, CreateDevice, login_slot};
use crate::groups::group_slot;
use crate::provider::Subject;

/// Members of this group feed their tenant's people and groups through SCIM, and can do nothing else to them.
pub const PROVISIONERS: &str = "cloudsync-provisioners";

/// Who uses an account.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum AccountKind {
    /// A member or a guest.
    #[default]
    Person,
    /// Nobody: it owns a team folder.
    Team,
    /// An application, with the keys and tokens that an administrator makes for it.
    Service,
}

/// A source of people and groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DirectoryFeed {
    /// An administrator's list of accounts.
    #[default]
    List,
    /// An identity provider's SCIM requests.
    Scim,
    /// An LDAP server or Active Directory.
    Ldap,
}

impl DirectoryFeed {
    /// Its name as the grantor of memberships, and in the audit log.
    pub fn grantor(self) -> &'static str {
        match self {
            Self::List => "directory/list",
            Self::Scim => "directory/scim",
            Self::Ldap => "directory/ldap",
        }
    }
}

impl fmt::Display for DirectoryFeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::List => "the account list",
            Self::Scim => "SCIM",
            Self::Ldap => "LDAP",
        })
    }
}

/// What a directory last said of a person or a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DirectorySource {
    /// The kind of directory that feeds it.
    pub feed: DirectoryFeed,
    /// What it knows them by. Unlike a name, this is never reused.
    pub id: String,
    /// It has them disabled.
    pub is_disabled: bool,
    /// It no longer has them.
    pub is_gone: bool,
    /// Whatever else it expects to read back.
    pub details: String,
}

impl DirectorySource {
    /// For somebody who is there and enabled.
    pub fn new(feed: DirectoryFeed, id: String) -> Self {
        Self { feed, id, ..Self::default() }
    }

    /// Whether the directory lets them in.
    pub fn is_active(&self) -> bool {
        !self.is_disabled && !self.is_gone
    }
}

/// What the organisation knows of an account.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AccountProfile {
    /// Who uses it.
    pub kind: AccountKind,
    /// The name to sign in with; empty for the login.
    pub user_name: String,
    /// `None` unless a directory feeds it.
    pub source: Option<DirectorySource>,
    /// That directory has disabled it, and so may enable it again.
    pub is_disabled_by_source: bool,
    /// An administrator has set its quota, if only to none.
    pub has_own_quota: bool,
    /// The tenant's default quota, as it was last applied.
    pub default_quota: Option<u64>,
    /// Only a team has one.
    pub folder: Option<NamespaceId>,
    /// The offered folders that were put in its home.
    pub placed: Vec<NamespaceId>,
    reserved: crate::Reserved,
}

impl AccountProfile {
    /// Whether this directory feeds it.
    pub fn is_from(&self, feed: DirectoryFeed) -> bool {
        self.source.as_ref().is_some_and(|source| source.feed == feed)
    }

    /// Whether a default quota applies to an account that has this quota now.
    pub fn follows_default(&self, quota: Option<u64>) -> bool {
        self.kind == AccountKind::Person && !self.has_own_quota && quota == self.default_quota
    }
}

/// An account, as administrators and directories see it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PersonRecord {
    /// Its login, name, home and state.
    pub info: AccountInfo,
    /// Its kind, name and directory.
    pub profile: AccountProfile,
    /// It reaches only what is shared with it.
    pub is_guest: bool,
    /// Who created it by an invitation.
    pub invited_by: Option<Login>,
    /// The login is an address that nobody has proved yet.
    pub is_pending: bool,
    /// Its address has been proved, or was set by an administrator or a directory.
    pub is_email_proved: bool,
    /// It has a password here.
    pub has_password: bool,
    /// It is linked to somebody at the identity provider.
    pub is_linked: bool,
    /// It is disabled only until they sign in through that provider.
    pub is_suspended: bool,
    /// When it was last enabled after being disabled or deleted; 0 if never, or before level 17.
    pub returned: types::Millis,
}

impl PersonRecord {
    /// A member about whom nothing more is known.
    pub fn new(info: AccountInfo, profile: AccountProfile) -> Self {
        Self {
            info,
            profile,
            is_guest: false,
            invited_by: None,
            is_pending: false,
            is_email_proved: false,
            has_password: false,
            is_linked: false,
            is_suspended: false,
            returned: types::Millis(0),
        }
    }

    /// The name that they sign in with.
    pub fn user_name(&self) -> &str {
        if self.profile.user_name.is_empty() { self.info.login.as_str() } else { &self.profile.user_name }
    }

    /// Whether the identity provider decides who they are, so that no password here counts. SCIM has no sign-in of its own, so
    /// its people need a cluster that has a provider. A pending account may have been linked by its inviter.
    pub fn belongs_to_provider(&self, has_provider: bool) -> bool {
        !self.is_pending && (self.is_linked || (has_provider && self.profile.is_from(DirectoryFeed::Scim)))
    }

    /// Whether they have this name now.
    pub fn is_called(&self, name: &str) -> bool {
        folded(self.user_name()) == folded(name)
            && self.profile.source.as_ref().is_none_or(|source| !source.is_gone)
    }

    /// Whether a directory's person may take over this account. Its address must be theirs, unless an administrator
    /// names its login.
    pub fn may_be_adopted(&self, feed: DirectoryFeed, email: &str) -> bool {
        let is_free = self.profile.source.is_none() || self.profile.is_from(DirectoryFeed::List);
        let is_theirs = self.is_email_proved && self.info.email.eq_ignore_ascii_case(email);
        self.profile.kind == AccountKind::Person
            && is_free
            && !self.is_pending
            && (is_theirs || feed == DirectoryFeed::List)
    }
}

/// A name in the form in which names are compared. It depends on Unicode's tables, so no replica may use it (I-DET).
pub fn folded(name: &str) -> String {
    name.trim().to_lowercase()
}

/// Where the account with this name is noted. Like any subject's, the note is only a hint.
pub fn name_subject(name: &str) -> Subject {
    Subject { issuer: "name".to_owned(), id: folded(name) }
}

/// Finds the account that a login, a user name or a proved address stands for. Any meta node answers. For nodes,
/// administrators and provisioners.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindNamed(pub String);

/// Lists accounts of a partition, by login. For nodes, administrators and provisioners.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListPeople {
    /// The target partition.
    pub partition: PartitionId,
    /// Which of its accounts.
    pub selection: PeopleSelection,
}

/// See [`ListPeople`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleSelection {
    /// These, as far as they exist. Their slots must belong to the partition.
    Logins(Vec<Login>),
    /// A page of those who pass a filter.
    Page(PeopleFilter),
}

/// Which accounts to list. The default is all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PeopleFilter {
    /// Beginnings of words in their names, logins and addresses.
    pub text: String,
    /// `None` for any.
    pub kind: Option<AccountKind>,
    /// Leaves out all but guests.
    pub only_guests: bool,
    /// Exclusive start of the page.
    pub after: Option<Login>,
    /// How many are wanted; 0 for as many as fit.
    pub limit: u32,
}

/// Response to [`ListPeople`]: the accounts, and where to continue. A page may be empty although more follow.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonPage(pub Vec<PersonRecord>, pub Option<Login>);

/// What the organisation knows of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupProfile {
    /// What people call it; empty for its name.
    pub label: String,
    /// `None` unless a directory feeds it.
    pub source: Option<DirectorySource>,
    reserved: crate::Reserved,
}

impl GroupProfile {
    /// With these two fields.
    pub fn new(label: String, source: Option<DirectorySource>) -> Self {
        Self { label, source, reserved: Default::default() }
    }
}

/// A person, as a directory wants them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonEntry {
    /// The account that stands for them.
    pub login: Login,
    /// `Exists` if that is somebody else's.
    pub is_new: bool,
    /// The name to sign in with.
    pub user_name: String,
    /// Display name.
    pub name: String,
    /// It counts as proved.
    pub email: String,
    /// In bytes; `None` leaves it as it is.
    pub quota: Option<u64>,
    /// Who says so.
    pub source: DirectorySource,
}

/// A group, as a directory or an administrator wants it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupEntry {
    /// Its permanent name.
    pub group: GroupName,
    /// `Exists` if that name is another group's.
    pub is_new: bool,
    /// Without a source, only a group that has none is changed.
    pub profile: GroupProfile,
    /// New members. One that is refused does not stop the others.
    pub add: Vec<Principal>,
    /// Former members.
    pub remove: Vec<Principal>,
}

/// Changes a tenant's people or groups. For administrators, for nodes on behalf of LDAP, and for provisioners on behalf of
/// SCIM.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provision(pub TenantId, pub RosterStep);

/// See [`Provision`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RosterStep {
    /// Creates or updates a person.
    Person(PersonEntry),
    /// Creates or updates a group.
    Group(GroupEntry),
    /// Gives a person another name to sign in with. Administrators only.
    Rename(Login, String),
    /// Announces that an account list will disable so many people; `Conflict` if they are too many.
    CountRemovals(u32),
    /// Lifts that limit for an hour. Administrators only.
    AllowRemovals,
    /// Reports that so many people were disabled, and whether the loss is too large whatever the limit.
    NoteRemovals(u32, bool),
}

impl Provision {
    /// The one that serves it.
    pub fn slot(&self) -> Slot {
        match &self.1 {
            RosterStep::Person(PersonEntry { login, .. }) | RosterStep::Rename(login, _) => login_slot(login),
            RosterStep::Group(_)
            | RosterStep::CountRemovals(_)
            | RosterStep::AllowRemovals
            | RosterStep::NoteRemovals(..) => group_slot(self.0),
        }
    }
}

/// Response to [`Provision`].
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provisioned {
    /// The first password of somebody new on an account list.
    pub password: Option<String>,
    /// One for each member to add.
    pub results: Vec<Result<()>>,
}

/// Shows how the LDAP directory was last read, after reading it now if asked to. For administrators, at the root.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlDirectory(pub bool);

/// Response to [`ControlDirectory`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DirectoryStatus {
    /// The server's address; empty if none is configured.
    pub server: String,
    /// When the root's present leader last tried.
    pub tried: Option<Millis>,
    /// When it last applied a complete read.
    pub applied: Option<Millis>,
    /// Why the last attempt failed.
    pub failure: Option<String>,
    /// What the last complete read did, in a sentence.
    pub summary: String,
    /// The entries that it left out, each with the reason.
    pub problems: Vec<String>,
}

/// Creates a team with its folder, or a service account. Administrators only. `Exists` unless the login is new, or this
/// request's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateOwner {
    /// Its permanent name.
    pub login: Login,
    /// The owning tenant.
    pub tenant: TenantId,
    /// A team or a service.
    pub kind: AccountKind,
    /// Display name, and that of a team's new folder.
    pub name: String,
    /// In bytes.
    pub quota: Option<u64>,
    /// A shared folder that the team is about to be given, instead of a new one.
    pub folder: Option<NamespaceId>,
}

/// Renames the folder of the team that has this account. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenameTeam(pub Login, pub String);

/// Creates a token, or else an S3 key, for a service account. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateServiceKey {
    /// The service account.
    pub login: Login,
    /// Its name and bounds.
    pub new: CreateDevice,
    /// It is a token.
    pub is_token: bool,
}

/// Moves all files of somebody who can no longer sign in into one shared folder of their home, and returns that, unless there
/// are none. The second login is their successor, for the audit log. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatherHome(pub Login, pub Login);

/// Gives a namespace, with its owner's shared folders inside it, to an account, in whose home it then appears.
/// Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GiveFolder(pub NamespaceId, pub Login);

/// Lists a page of a partition's links after this one, without their tokens. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAllLinks(pub PartitionId, pub Option<DeviceId>);
