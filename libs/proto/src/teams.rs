//! The life and the settings of a team folder, and links that outlast their makers (decision 0093). Level 17.

use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, Millis, NamespaceId, NamespaceName};

use crate::links::{LinkInfo, LinkTerms};

/// How a team folder stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamState {
    /// Its members use it as their roles allow.
    #[default]
    Active,
    /// Nobody changes its files.
    Archived,
    /// Nobody has reached it since this time, and it will be purged.
    Deleted(Millis),
}

impl TeamState {
    /// Its name in lists.
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Archived => "archived",
            Self::Deleted(_) => "deleted",
        }
    }
}

/// A change to a team folder. Each can be repeated. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TeamChange {
    /// Makes it read-only.
    Archive,
    /// Takes it from all who reach it.
    Delete,
    /// Undoes either.
    Restore,
    /// Whether its editors may have view links. Its managers decide this too.
    EditorLinks(bool),
    /// Makes it a folder bucket, which keeps this name.
    Bucket(NamespaceName),
}

/// Changes the team folder with this id. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeTeam(pub NamespaceId, pub TeamChange);

/// Asks about the team folder that a namespace is part of, if any. For administrators and those who may look into it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchTeam(pub NamespaceId);

/// Response to [`FetchTeam`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TeamStatus {
    /// The team's folder.
    pub folder: NamespaceId,
    /// How it stands.
    pub state: TeamState,
    /// Its editors may have view links.
    pub has_editor_links: bool,
    /// Its name in S3.
    pub bucket: Option<String>,
    /// The caller may make view links in the namespace that was asked about.
    pub may_link: bool,
    /// The caller manages the team.
    pub is_manager: bool,
}

/// Lets a name lead to a team folder, which may be in another slot. `Exists` if it leads elsewhere. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimName {
    /// The bucket's name.
    pub name: NamespaceName,
    /// The team's folder.
    pub folder: NamespaceId,
    /// A folder that had the name, and was purged.
    pub replaces: Option<NamespaceId>,
}

/// Like [`FetchBucket`](crate::buckets::FetchBucket), for a bucket that is not in the slot of its name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DescribeBucket(pub NamespaceId, pub NamespaceName);

/// Gives a public link to somebody who may have one to its target, and returns its new id. Its address and terms stay.
/// The managers of its target adopt it themselves, and only administrators name another heir.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptLink(pub DeviceId, pub Login);

/// Stores an adopted link with its heir, and returns its id there. It can be repeated. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiveLink {
    /// In whose name it acts from now on.
    pub heir: Login,
    /// The link as it was.
    pub info: LinkInfo,
    /// BLAKE3 of its secret.
    pub hash: [u8; 32],
    /// The hash of its password.
    pub password: Option<String>,
    /// What its page shows, and who may open it.
    pub terms: LinkTerms,
    /// What its secret is derived from.
    pub salt: Option<u128>,
    /// Since when the heir may have had it.
    pub granted: Millis,
}
