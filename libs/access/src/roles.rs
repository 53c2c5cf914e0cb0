//! The permissions of namespace roles.

use proto::shares::{AccessGrant, AccessRole};
use types::{Identity, Millis, NamespaceId, TenantId};

use crate::subject::AuthSubject;

/// A permission on a namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Privilege {
    /// Sees names, sizes and changes.
    See,
    /// Reads content.
    Read,
    /// Writes comments.
    Comment,
    /// Creates new entries.
    Add,
    /// Changes and removes existing entries.
    Edit,
    /// Manages access.
    Manage,
    /// Transfers or deletes the namespace.
    Own,
}

impl Privilege {
    /// All privileges.
    pub const ALL: [Self; 7] =
        [Self::See, Self::Read, Self::Comment, Self::Add, Self::Edit, Self::Manage, Self::Own];

    pub(crate) fn verb(self) -> &'static str {
        match self {
            Self::See => "look into",
            Self::Read => "read files in",
            Self::Comment => "comment on files in",
            Self::Add => "add files to",
            Self::Edit => "change files in",
            Self::Manage => "manage access to",
            Self::Own => "transfer, close or delete",
        }
    }
}

/// The facts about a namespace needed for authorization.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NamespaceFacts<'a> {
    /// The namespace's id.
    pub namespace: NamespaceId,
    /// The owner's identity in text form.
    pub owner: &'a str,
    /// The owning tenant.
    pub tenant: TenantId,
    /// The caller's direct and group grants, including inherited ones.
    pub grants: &'a [AccessGrant],
    /// The enclosing namespaces, from which access is inherited.
    pub above: &'a [NamespaceId],
    /// The current time, for expiring grants.
    pub now: Millis,
}

/// Whether a role includes a permission. Multiple roles are additive.
fn allows(role: AccessRole, privilege: Privilege) -> bool {
    match role {
        AccessRole::Viewer => matches!(privilege, Privilege::See | Privilege::Read),
        AccessRole::Commenter => matches!(privilege, Privilege::See | Privilege::Read | Privilege::Comment),
        AccessRole::Uploader => privilege == Privilege::Add,
        AccessRole::Editor => !matches!(privilege, Privilege::Manage | Privilege::Own),
        AccessRole::Manager => privilege != Privilege::Own,
        AccessRole::Owner => true,
    }
}

/// Whether the caller has a permission on a namespace. Not used for nodes.
pub fn may(who: AuthSubject<'_>, privilege: Privilege, facts: &NamespaceFacts<'_>) -> bool {
    let NamespaceFacts { owner, grants, now, .. } = *facts;
    let bounds = who.pass.map(|pass| &pass.bounds);
    let has = |privilege| {
        let is_granted = |grant: &AccessGrant| {
            grant.until.is_none_or(|until| now <= until) && allows(grant.role, privilege)
        };
        owner == who.identity.to_string() || grants.iter().any(is_granted)
    };
    // A link works only while its creator can still manage access.
    let is_link_valid = bounds.is_none_or(|bounds| bounds.opened.is_none() || has(Privilege::Manage));
    // Administrators can see sizes but cannot read files.
    let sees_all = matches!(who.identity, Identity::Admin(_)) && privilege == Privilege::See;
    let is_for_one_folder = who.scope().is_app && bounds.is_some_and(|bounds| !bounds.namespaces.is_empty());
    let is_within_scope =
        !(who.scope().is_guest || is_for_one_folder) || allows(AccessRole::Editor, privilege);
    sees_all
        || (!who.scope().needs_codes
            && is_within_bounds(who, privilege, facts)
            && is_within_scope
            && is_link_valid
            && has(privilege))
}

/// False if the caller's credential is limited to other folders or to a lower role.
pub fn is_within_bounds(who: AuthSubject<'_>, privilege: Privilege, facts: &NamespaceFacts<'_>) -> bool {
    let NamespaceFacts { namespace, above, .. } = *facts;
    who.pass.map(|pass| &pass.bounds).is_none_or(|bounds| {
        // A file link is bound to its file (`links.rs`), which may have moved within the slot.
        let is_file = bounds.opened.is_some_and(|target| target.is_file);
        let is_named = |id: &NamespaceId| {
            *id == namespace || above.contains(id) || (is_file && id.slot() == namespace.slot())
        };
        bounds.role.is_none_or(|role| allows(role, privilege))
            && (bounds.namespaces.is_empty() || bounds.namespaces.iter().any(is_named))
    })
}

/// False for a read-only token.
pub fn may_store(who: AuthSubject<'_>) -> bool {
    !who.scope().needs_codes
        && who.pass.and_then(|pass| pass.bounds.role).is_none_or(|role| allows(role, Privilege::Add))
}
