//! Shared links for users without an account. A link is modelled as a device of its creator: it has a secret,
//! and removing it revokes it immediately.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, PartitionId, Slot};

use crate::accounts::{DeviceToken, login_slot};
use crate::seal::ClusterSecret;
use crate::shares::AccessRole;
pub use crate::shares::LinkTarget;

/// Creates a link owned by the caller.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreateLink {
    /// The link's target.
    pub target: LinkTarget,
    /// An optional password.
    pub password: Option<String>,
    /// Lifetime in milliseconds; `None` for no expiry.
    pub valid_ms: Option<u64>,
    /// Display name.
    pub name: String,
    /// Maximum number of downloads; `None` for unlimited.
    pub download_limit: Option<u32>,
    /// Its message and recipient.
    pub terms: LinkTerms,
}

impl fmt::Debug for CreateLink {
    /// Omits the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CreateLink({:?}, {:?}, {:?})", self.name, self.target, self.valid_ms)
    }
}

/// Response to [`CreateLink`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkCreated {
    /// Shown once.
    pub token: DeviceToken,
}

/// The non-secret details of a link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkInfo {
    /// The device id used to revoke it.
    pub id: DeviceId,
    /// The namespace that it opens, or that its file is in.
    pub namespace: NamespaceId,
    /// The file, or the root directory of the namespace.
    pub inode: InodeId,
    /// The link covers only this file.
    pub is_file: bool,
    /// The link holder's role.
    pub role: AccessRole,
    /// The link requires a password.
    pub has_password: bool,
    /// Display name.
    pub name: String,
    /// Creation time.
    pub created: Millis,
    /// Not valid after this time.
    pub expires: Option<Millis>,
    /// Maximum number of downloads; `None` for unlimited.
    pub download_limit: Option<u32>,
    /// Downloads so far.
    pub download_count: u32,
}

/// The kind of link access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkAction {
    /// A file or archive download started.
    Download,
    /// A file was added or changed.
    Upload,
}

/// `Denied` if a link with this limit allows no more downloads.
pub fn check_download_limit(limit: Option<u32>, count: u32) -> types::Result<()> {
    match limit.is_some_and(|limit| count >= limit) {
        true => Err(types::Error::denied(
            "this link has reached its download limit: ask the sender for a new one",
        )
        .because(types::reason::link_used_up())),
        false => Ok(()),
    }
}

/// A recorded link access.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkUse {
    /// Event time, by the leader's clock.
    pub time: Millis,
    /// The kind of link access.
    pub action: LinkAction,
    /// The accessed path, relative to the link's target.
    pub path: String,
    /// The client's address.
    pub from: IpAddr,
}

/// Records a link access before a front end serves it. `Denied` once the download limit is reached. Nodes
/// only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UseLink {
    /// The target link.
    pub link: DeviceId,
    /// The kind of link access.
    pub action: LinkAction,
    /// The accessed path, relative to the link's target.
    pub path: String,
    /// The client's address.
    pub from: IpAddr,
}

/// Lists a link's accesses. For administrators and the link's creator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListLinkUses {
    /// The link creator.
    pub login: Login,
    /// The target link.
    pub link: DeviceId,
}

/// Response to [`ListLinkUses`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkUses {
    /// The most recent accesses, oldest first.
    pub uses: Vec<LinkUse>,
}

/// What a link says to its guests, and whom it is for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTerms {
    /// Shown on its page; may be empty.
    pub message: String,
    /// The only person who may open it, while signed in. This is how a single file is shared.
    pub recipient: Option<Login>,
}

/// A set of links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkScope {
    /// One link.
    Id(DeviceId),
    /// Those that a person has made.
    Creator(Login),
    /// Those that are for a person.
    Recipient(Login),
    /// Those to anything in a namespace, and in the shared folders nested in it.
    Namespace(NamespaceId),
    /// Those to a file, or to a namespace's root.
    Item(NamespaceId, InodeId),
}

impl LinkScope {
    /// The slot that decides who may list them.
    pub fn slot(&self) -> Slot {
        match self {
            Self::Id(id) => id.slot(),
            Self::Creator(login) | Self::Recipient(login) => login_slot(login),
            Self::Namespace(id) | Self::Item(id, _) => id.slot(),
        }
    }
}

/// Lists links, in creation order. For their creator, their recipient, and the managers of their target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindLinks(pub LinkScope);

/// Lists the links that a partition stores, by the targets that they were made for. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CollectLinks {
    /// The target partition.
    pub partition: PartitionId,
    /// A namespace stands only for itself here.
    pub scopes: Vec<LinkScope>,
}

/// A link, with what is needed to hand it on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkDetails {
    /// Its target and restrictions.
    pub info: LinkInfo,
    /// The account in whose name it acts.
    pub by: Login,
    /// Its message and recipient.
    pub terms: LinkTerms,
    /// `None` if it was made by an older release and never changed, or for an administrator.
    pub token: Option<DeviceToken>,
    /// It works while its creator has managed the target without a break since this time.
    pub granted: Option<Millis>,
    /// It does not work, because they have not.
    pub is_lapsed: bool,
    /// It does not work until its creator resumes it, because the device that made it was removed.
    pub is_paused: bool,
    /// The rule of its creator's organisation that keeps it from working.
    pub stopped_by: Option<LinkRule>,
    /// Its own end, or the earlier one that a rule gives it.
    pub until: Option<Millis>,
}

/// A rule that can stop a public link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkRule {
    /// Its creator may have none.
    Makers,
    /// It needs a password.
    Password,
    /// It is too old.
    Age,
}

/// What a stored link is to its users. A file request stays one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkKind<'a> {
    /// It opens an item for whoever has its address.
    Link,
    /// It takes files from whoever has its address, and shows none.
    FileRequest,
    /// It opens one file for this person.
    FileShare(&'a Login),
}

impl<'a> LinkKind<'a> {
    /// The kind of a link with this role and these terms.
    pub fn of(role: AccessRole, terms: &'a LinkTerms) -> Self {
        match &terms.recipient {
            Some(recipient) => Self::FileShare(recipient),
            None if role == AccessRole::Uploader => Self::FileRequest,
            None => Self::Link,
        }
    }

    /// Whether its address is enough.
    pub fn is_public(self) -> bool {
        !matches!(self, Self::FileShare(_))
    }
}

impl LinkDetails {
    /// What it is to its users.
    pub fn kind(&self) -> LinkKind<'_> {
        LinkKind::of(self.info.role, &self.terms)
    }

    /// Whether it lets anybody in, provided that its creator's account is active.
    pub fn works(&self, now: Millis) -> bool {
        !self.is_lapsed
            && !self.is_paused
            && self.stopped_by.is_none()
            && self.until.is_none_or(|end| now <= end)
    }
}

impl LinkInfo {
    /// What it opens.
    pub fn target(&self) -> LinkTarget {
        let Self { namespace, inode, is_file, role, .. } = *self;
        LinkTarget { namespace, inode, is_file, role }
    }
}

/// Changes a link and returns its token. For its creator and the managers of its target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeLink {
    /// The target link.
    pub link: DeviceId,
    /// The change to apply.
    pub edit: LinkEdit,
    /// Also ends its pause. Only for its creator.
    pub resumes: bool,
}

/// New values for a link. `None` keeps a value, and `Some(None)` clears it.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkEdit {
    /// The link holder's role.
    pub role: Option<AccessRole>,
    /// The password; in a command, its hash.
    pub password: Option<Option<String>>,
    /// Not valid after this time.
    pub expires: Option<Option<Millis>>,
    /// Maximum number of downloads.
    pub download_limit: Option<Option<u32>>,
    /// Shown on its page.
    pub message: Option<String>,
    /// The copy that has taken its target's place. The caller and the creator must both manage it.
    pub target: Option<(NamespaceId, InodeId)>,
}

impl fmt::Debug for LinkEdit {
    /// Omits the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LinkEdit({:?}, {:?}, {:?})", self.role, self.expires, self.target)
    }
}

/// Asks since when each person has managed a target without a break; `None` if they do not. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchTenures {
    /// The slot of all the targets.
    pub slot: Slot,
    /// The people and their targets.
    pub managers: Vec<TenureQuestion>,
}

/// One question of [`FetchTenures`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenureQuestion {
    /// Whose tenure is asked for, such as the creator of a link.
    pub manager: Login,
    /// What they are to manage.
    pub target: LinkTarget,
    /// When their link was made. Where the target was before does not matter.
    pub created: Millis,
    /// For a file's share, its recipient. The answer is `None` if the share has ended with their membership of a team.
    pub recipient: Option<Login>,
}

impl TenureQuestion {
    /// The question about a person alone.
    pub fn of(manager: Login, target: LinkTarget) -> Self {
        Self { manager, target, created: Millis(0), recipient: None }
    }
}

impl From<&LinkDetails> for TenureQuestion {
    fn from(link: &LinkDetails) -> Self {
        let (created, recipient) = (link.info.created, link.terms.recipient.clone());
        Self { manager: link.by.clone(), target: link.info.target(), created, recipient }
    }
}

impl ClusterSecret {
    /// A link's secret, which the stored salt does not reveal.
    pub fn link_secret(&self, salt: u128) -> [u8; 32] {
        self.derive(b"link", &salt.to_le_bytes())
    }
}
