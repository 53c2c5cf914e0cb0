//! Group messages. All groups of a tenant share one slot, so a single command can detect membership cycles.

use serde::{Deserialize, Serialize};
use types::{GroupName, Login, Millis, Principal, Result, Slot, TenantId};

use crate::shares::Told;

/// Members of this group in the first tenant administer accounts, groups, quotas and the audit log.
/// Administering nodes, disks and keys still requires a certificate.
pub const ADMINISTRATORS: &str = "cloudsync-administrators";

/// Whether a group's members have power over others' accounts.
pub fn gives_power(group: &GroupName) -> bool {
    [ADMINISTRATORS, crate::roster::PROVISIONERS].contains(&group.as_str())
}

/// Whether a membership's grantor is an identity provider or a directory.
pub fn is_outside_grantor(by: &str) -> bool {
    use crate::roster::DirectoryFeed::{Ldap, Scim};
    by.starts_with("provider/") || [Ldap.grantor(), Scim.grantor()].contains(&by)
}

/// The slot that holds a tenant's groups.
pub fn group_slot(tenant: TenantId) -> Slot {
    Slot::of_hash(blake3::hash(format!("groups {tenant}").as_bytes()).as_bytes())
}

/// Changes a group. For its managers and administrators; only administrators create and delete groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeGroup {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The group's name.
    pub group: GroupName,
    /// The change to apply.
    pub change: GroupChange,
}

/// A change to a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupChange {
    /// Creates the group.
    Create,
    /// Deletes the group. Its name is never reused.
    Delete,
    /// Adds members.
    Add {
        /// People and groups.
        members: Vec<Principal>,
        /// Also make them managers.
        as_managers: bool,
    },
    /// Removes members.
    Remove(Vec<Principal>),
}

impl GroupChange {
    /// The action name in the audit log.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Create => "group.create",
            Self::Delete => "group.delete",
            Self::Add { .. } => "group.add",
            Self::Remove(_) => "group.remove",
        }
    }
}

/// Response to [`ChangeGroup`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupChanged {
    /// One result per member, in order. If any failed, nothing changed.
    pub results: Vec<Result<()>>,
    /// The outcome of propagating the revocations.
    pub told: Told,
}

/// Lists a tenant's groups. For its users and administrators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListGroups {
    /// The owning tenant.
    pub tenant: TenantId,
    /// Exclusive start of the page.
    pub after: Option<GroupName>,
}

/// Response to [`ListGroups`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupPage {
    /// In name order.
    pub groups: Vec<(GroupInfo, crate::roster::GroupProfile)>,
    /// Continuation cursor.
    pub next: Option<GroupName>,
}

/// Summary of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupInfo {
    /// The group's name.
    pub name: GroupName,
    /// Creation time.
    pub created: Millis,
    /// Number of member users and groups.
    pub member_count: u64,
}

/// Lists a group's members. For its members and administrators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListMembers {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The group's name.
    pub group: GroupName,
    /// Exclusive start of the page.
    pub after: Option<Principal>,
}

/// Response to [`ListMembers`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberPage {
    /// In name order.
    pub members: Vec<GroupMember>,
    /// Continuation cursor.
    pub next: Option<Principal>,
}

/// A group member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMember {
    /// The user or group.
    pub who: Principal,
    /// Whether the member manages the group.
    pub is_manager: bool,
    /// The identity that added the member, in text form.
    pub by: String,
    /// When this was granted.
    pub since: Millis,
}

/// Lists a principal's direct and indirect groups. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindMemberships {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The user or group.
    pub who: Principal,
}

/// Lists the direct and indirect groups of each of several users. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindGroupsOf {
    /// The owning tenant.
    pub tenant: TenantId,
    /// At most 256 users.
    pub who: Vec<Principal>,
}

/// Response to [`FindMemberships`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipsFound {
    /// In name order.
    pub memberships: Vec<Membership>,
    /// Since when the principal has been in each of them without a break.
    pub dates: Vec<(GroupName, Millis)>,
}

/// A membership in a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// The target group.
    pub group: GroupName,
    /// Intermediate groups, starting from the user; empty for a direct member.
    pub through: Vec<GroupName>,
}

/// Checks which of these groups exist. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindGroups {
    /// The owning tenant.
    pub tenant: TenantId,
    /// The names to check.
    pub groups: Vec<GroupName>,
}

/// Response to [`FindGroups`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupsFound {
    /// Whether each exists, in order.
    pub are_there: Vec<bool>,
}

/// The users among these principals.
pub fn logins(who: &[Principal]) -> impl Iterator<Item = &Login> {
    who.iter().filter_map(|who| if let Principal::User(login) = who { Some(login) } else { None })
}
