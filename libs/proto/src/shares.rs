//! Messages for namespace access control.

use serde::{Deserialize, Serialize};
use types::{GroupName, InodeId, Millis, NamespaceId, PartitionId, Path, Principal, Result};

use crate::namespace::View;

/// A role on a namespace. Permissions from several grants are additive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccessRole {
    /// Sees and reads everything.
    Viewer,
    /// Adds files but cannot see any, not even their own.
    Uploader,
    /// A viewer who may also comment.
    Commenter,
    /// Changes everything.
    Editor,
    /// An editor who can also manage access.
    Manager,
    /// A manager who can also transfer or delete the namespace.
    Owner,
}

impl AccessRole {
    /// All roles.
    pub const ALL: [Self; 6] =
        [Self::Viewer, Self::Uploader, Self::Commenter, Self::Editor, Self::Manager, Self::Owner];

    /// Display name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Uploader => "uploader",
            Self::Commenter => "commenter",
            Self::Editor => "editor",
            Self::Manager => "manager",
            Self::Owner => "owner",
        }
    }
}

impl std::fmt::Display for AccessRole {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// A grant of access to a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessGrant {
    /// The user or group.
    pub who: Principal,
    /// The granted role.
    pub role: AccessRole,
    /// The grantor's identity in text form.
    pub by: String,
    /// When this was granted.
    pub since: Millis,
    /// Expiry time.
    pub until: Option<Millis>,
}

/// The target of a shared link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTarget {
    /// The containing namespace.
    pub namespace: NamespaceId,
    /// The file, or the root directory of the namespace.
    pub inode: InodeId,
    /// The link covers only this file.
    pub is_file: bool,
    /// The holder's role: viewer, uploader or editor.
    pub role: AccessRole,
}

/// Changes a namespace's grants. Managers only. Revocations take effect everywhere before the response
/// (I-ACL).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeAccess {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Each principal's new role; `None` revokes access. At most `ACCESS_CHANGE_COUNT_MAX`.
    pub changes: Vec<(Principal, Option<AccessRole>)>,
    /// Lifetime of the new grants in milliseconds; `None` for no expiry.
    pub valid_ms: Option<u64>,
    /// Apply the valid changes even if others fail, for example on an unknown name.
    pub partly: bool,
    /// For the new members' emails; may be empty.
    pub message: String,
}

/// Like [`ChangeAccess`], with more changes. Nothing is granted unless the caller may make them all.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareFolder {
    /// The new grants.
    pub change: ChangeAccess,
    /// Also closes the folder to the members of those around it.
    pub closes: bool,
    /// The named members also read the versions, trash and activity from before their access. For those who could close it.
    pub with_history: bool,
    /// Those who have a grant keep it as it is.
    pub keeps_grants: bool,
}

/// Response to [`ChangeAccess`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessChanged {
    /// One result per change, in order. Unless partial success was requested, any failure means that nothing
    /// changed.
    pub results: Vec<Result<()>>,
    /// The outcome of propagating the revocations.
    pub told: Told,
}

/// The outcome of propagating a permission change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Told {
    /// Nodes that were serving users.
    pub nodes: u32,
    /// Connections that were closed because of it.
    pub connections: u32,
}

/// Lists a namespace's grants. For its managers and administrators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListAccess {
    /// The target namespace.
    pub namespace: NamespaceId,
}

/// Response to [`ListAccess`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessList {
    /// The owner's identity in text form.
    pub owner: String,
    /// All other grants, in name order.
    pub grants: Vec<AccessGrant>,
    /// For a nested shared folder, whether inherited access is disabled.
    pub is_closed: Option<bool>,
}

/// Sets whether a shared folder inherits access from its parents. Owner only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CloseFolder {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// True disables inherited access.
    pub is_closed: bool,
}

/// Explains a principal's access to a namespace. For its managers, administrators and that user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExplainAccess {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The user or group.
    pub who: Principal,
}

/// Response to [`ExplainAccess`]: every source of access, if any.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessExplained {
    /// One per applicable grant.
    pub reasons: Vec<AccessReason>,
}

/// One source of access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessReason {
    /// The grant; an implicit one for the owner.
    pub grant: AccessGrant,
    /// The chain of groups from the user to the grantee.
    pub through: Vec<GroupName>,
}

/// Lists a partition's namespaces that a principal can access. For administrators and that user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListReach {
    /// The target partition.
    pub partition: PartitionId,
    /// The principal. A user's groups count too.
    pub who: Principal,
    /// Exclusive start of the page.
    pub after: Option<NamespaceId>,
}

/// Response to [`ListReach`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachPage {
    /// In id order.
    pub namespaces: Vec<ReachedNamespace>,
    /// Continuation cursor.
    pub next: Option<NamespaceId>,
}

/// A namespace that a principal can access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachedNamespace {
    /// The namespace's id.
    pub id: NamespaceId,
    /// Its name; a home is `~` followed by the login name.
    pub name: String,
    /// The owner's identity in text form.
    pub owner: String,
    /// The applicable roles and their grantees.
    pub roles: Vec<(Principal, AccessRole)>,
}

/// Lists a namespace's mounts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListMounts {
    /// The namespace and required freshness.
    pub view: View,
}

/// Response to [`ListMounts`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MountList {
    /// Each mount's namespace and path. At most `MOUNT_COUNT_MAX`.
    pub mounts: Vec<(NamespaceId, Path)>,
}

/// Lists a partition's folders that are shared by or with the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListShared {
    /// The target partition.
    pub partition: PartitionId,
    /// Exclusive start of the page.
    pub after: Option<NamespaceId>,
}

/// Response to [`ListShared`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedPage {
    /// In id order.
    pub folders: Vec<SharedFolder>,
    /// Continuation cursor.
    pub next: Option<NamespaceId>,
}

/// A shared folder, or a namespace that a user has been granted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedFolder {
    /// The namespace's id.
    pub id: NamespaceId,
    /// The owner's name for the folder, or else the namespace's name.
    pub name: String,
    /// The owner's identity in text form.
    pub owner: String,
    /// The caller's applicable roles and their grantees. Roles are additive.
    pub roles: Vec<(Principal, AccessRole)>,
    /// Number of users and groups with a grant.
    pub grant_count: u64,
    /// Since when the caller has had access without a break.
    pub since: Millis,
}

/// Sets how many bytes a namespace may hold. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetQuota {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Limit on the total size of current versions; `None` for unlimited.
    pub limit: Option<u64>,
}
