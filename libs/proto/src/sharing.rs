//! What a tree partition is told about people, so that it can judge what they reach (I-READERS). Level 17.

use serde::{Deserialize, Serialize};
use types::{InodeId, Login, Millis, NamespaceId, Principal};

use crate::routes::RouteItem;

/// Somebody whose access is judged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accessor {
    /// They themselves, and then their groups, each with the time since when they have been in it.
    pub principals: Vec<(Principal, Millis)>,
    /// Their account is a guest's.
    pub is_guest: bool,
    /// They use a link, or a credential for some folders, so they enter no closed folder inside those.
    pub is_confined: bool,
    /// The change was made on a synced copy, which has no folder that is closed to them.
    pub is_replica: bool,
}

impl Accessor {
    /// A person or a group, with its groups and the dates of those.
    pub fn of(who: Principal, groups: impl IntoIterator<Item = (types::GroupName, Millis)>) -> Self {
        let groups = groups.into_iter().map(|(group, joined)| (Principal::Group(group), joined));
        Self { principals: [(who, Millis(0))].into_iter().chain(groups).collect(), ..Self::default() }
    }

    /// Whether they are this identity.
    pub fn is(&self, identity: &str) -> bool {
        self.principals.first().is_some_and(|(own, _)| own.to_string() == identity)
    }

    /// Whether they are a person, rather than a node or an administrator's certificate.
    pub fn is_person(&self) -> bool {
        matches!(self.principals.first(), Some((Principal::User(_), _)))
    }
}

/// A change to what grants mean. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SharingChange {
    /// Notes that a namespace is the folder of the team that owns it.
    FoundTeam(FoundTeam),
    /// Lets these people's grants on a shared folder, or shares of a file, end with their membership of a team. Without
    /// one, they no longer do.
    Tie {
        /// The file, or the root of the folder.
        item: InodeId,
        /// The team's folder.
        team: Option<NamespaceId>,
        /// Those who hold a grant on it or a share of it, or are about to.
        people: Vec<Login>,
    },
    /// Lets these members read all of a shared folder's past.
    OpenHistory(NamespaceId, Vec<Principal>),
    /// Names a shared folder.
    Name(NameFolder),
}

impl SharingChange {
    /// The slot that it changes.
    pub fn slot(&self) -> types::Slot {
        match self {
            Self::FoundTeam(FoundTeam { folder, .. })
            | Self::OpenHistory(folder, _)
            | Self::Name(NameFolder(folder, _)) => folder.slot(),
            Self::Tie { item, .. } => item.slot(),
        }
    }
}

/// Makes a folder known as a team's, and ties what its members hold inside it. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundTeam {
    /// Nothing happens unless the team owns it.
    pub folder: NamespaceId,
    /// The team's account.
    pub team: Login,
    /// When that was created.
    pub founded: Millis,
}

/// Ties a file's share to its recipient's membership of the team around the file, if they have one. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TieShare(pub RouteItem, pub Login);

/// Sets what a shared folder is called while it lies in no other. Nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameFolder(pub NamespaceId, pub String);
