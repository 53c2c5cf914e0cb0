//! Shared links for users without an account. A link is modelled as a device of its creator: it has a secret,
//! and removing it revokes it immediately.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId};

use crate::accounts::DeviceToken;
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

/// Lists a user's links. For administrators and that user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListLinks {
    /// The link creator.
    pub login: Login,
}

/// Response to [`ListLinks`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkList {
    /// In creation order.
    pub links: Vec<LinkInfo>,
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
