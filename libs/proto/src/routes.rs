//! Who reaches an item, and by which route (I-READERS).

use std::fmt;

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, Path, Principal};

use crate::shares::AccessRole;

/// A file, a folder, a mount or the root of a shared folder, with the namespace in which the caller found it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteItem {
    /// The namespace that holds it.
    pub namespace: NamespaceId,
    /// A mount stands for its shared folder.
    pub inode: InodeId,
}

/// Whom a route lets in.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Reacher {
    /// A folder's owner, or a person or group with a grant on it.
    Member(Principal),
    /// A person with whom one file is shared, and that share's id.
    Recipient(Login, DeviceId),
    /// Whoever has the address of this link.
    Link(DeviceId),
    /// Those whom the policy of the bucket with this name may admit.
    BucketPolicy(String, Audience),
    /// Those whom the ACL of the bucket with this name lets list it, or write to it.
    BucketAcl(String, Audience),
    /// Those whom a file's ACL admits through the bucket with this name.
    ObjectAcl(String, Audience),
    /// The receiver of this webhook, which learns that something has changed.
    Webhook(u64),
}

/// Whom S3 admits besides a bucket's members.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Audience {
    /// Also those without an account.
    Everybody,
    /// Whoever has a key.
    SignedIn,
    /// One account.
    Person(Login),
}

impl fmt::Display for Reacher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member(who) => write!(f, "{who}"),
            Self::Recipient(login, _) => write!(f, "user/{login} (this file)"),
            Self::Link(id) => write!(f, "link {id}"),
            Self::BucketPolicy(bucket, who) => write!(f, "{who} (policy of bucket {bucket})"),
            Self::BucketAcl(bucket, who) => write!(f, "{who} (ACL of bucket {bucket})"),
            Self::ObjectAcl(bucket, who) => write!(f, "{who} (this file's ACL in bucket {bucket})"),
            Self::Webhook(id) => write!(f, "webhook {id}"),
        }
    }
}

impl fmt::Display for Audience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Everybody => f.write_str("everybody"),
            Self::SignedIn => f.write_str("everybody with a key"),
            Self::Person(login) => write!(f, "user/{login}"),
        }
    }
}

/// Where a route is, seen from the item that was asked about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RoutePlace {
    /// On the item itself.
    Here,
    /// On a shared folder around it, with that folder's name.
    Above(NamespaceId, String),
    /// On something inside it, with the path from the item.
    Below(Path),
}

/// One way to an item that is in force.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ItemRoute {
    /// Whom it lets in.
    pub who: Reacher,
    /// What they may do.
    pub role: AccessRole,
    /// What it is on.
    pub place: RoutePlace,
    /// The namespace that it is on, or that its file is in.
    pub namespace: NamespaceId,
    /// Its maker's identity in text form.
    pub by: String,
    /// When it began.
    pub since: Millis,
    /// When it ends.
    pub until: Option<Millis>,
    /// It lets nobody in for now, but would again without anybody sharing anew.
    pub is_paused: bool,
}

/// Lists the routes to an item. For whoever opens or manages it, except guests. Links' addresses are not revealed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListRoutes {
    /// The file or folder.
    pub item: RouteItem,
    /// Adds the routes to what is inside it.
    pub with_below: bool,
    /// The people and groups to fill [`RouteList::admitted`] for. Only managers may name any.
    pub about: Vec<Principal>,
}

/// Response to [`ListRoutes`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteList {
    /// Those on the item first, then those above it, then those below.
    pub routes: Vec<ItemRoute>,
    /// For a folder inside another, whether it is closed to that one's members. A plain folder is open.
    pub is_closed: Option<bool>,
    /// The closed folders below it whose routes the caller may not see, by their paths from the item.
    pub unknown: Vec<Path>,
    /// Each of those who were asked about with the index of each route that lets them in.
    pub admitted: Vec<(Principal, usize)>,
    /// The shared folder that the item is, if it is one.
    pub folder: Option<NamespaceId>,
}
