//! A person's marks: favourites, recent items, and the shares that they have noticed.

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, Path};

use crate::links::{LinkAction, LinkUse};

/// An account's marks. Items are named by id, so they follow moves; a mark gives no access.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    /// Newest first.
    pub favourites: Vec<InodeId>,
    /// Each with the time at which it was last opened, newest first.
    pub recent: Vec<(InodeId, Millis)>,
    /// The shares that are no longer new.
    pub noticed: Noticed,
    /// When those were recorded; 0 if that is not known. This and the rest are of level 17.
    pub noticed_at: Millis,
    /// Where the shared folders were that left the home with the person's access, newest first.
    pub lost: Vec<(NamespaceId, Path)>,
    /// What the file requests have brought that were removed since, newest first.
    pub arrivals: Vec<Arrival>,
}

/// What a file request has brought.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrival {
    /// The request's name.
    pub name: String,
    /// The team folder that access to has ended.
    pub folder: InodeId,
    /// When the latest files came, oldest first.
    pub times: Vec<Millis>,
    /// The path of the last one.
    pub last: String,
}

impl Arrival {
    /// `None` if nothing has arrived.
    pub fn of(name: String, folder: InodeId, mut uses: Vec<LinkUse>) -> Option<Self> {
        uses.retain(|used| used.action == LinkAction::Upload);
        let times = uses.iter().map(|used| used.time).collect();
        Some(Self { name, folder, times, last: uses.pop()?.path })
    }
}

/// Shares that their recipient knows of.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Noticed {
    /// Shared folders.
    pub folders: Vec<NamespaceId>,
    /// The links of shared files.
    pub files: Vec<DeviceId>,
}

/// Reads an account's marks. For its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchMarks {
    /// The account's login.
    pub login: Login,
}

/// Changes an account's marks. For its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeMarks {
    /// The account's login.
    pub login: Login,
    /// The change to apply.
    pub change: MarkChange,
}

/// A change to an account's marks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MarkChange {
    /// Adds a favourite.
    Favour(InodeId),
    /// Removes favourites.
    Disfavour(Vec<InodeId>),
    /// Makes an item the most recent one.
    Open(InodeId),
    /// Replaces the noticed shares.
    Notice(Noticed),
    /// Removes an item from the recent ones.
    Forget(InodeId),
    /// Notes where a shared folder was when access to it ended, or forgets that. Level 17.
    Lost(NamespaceId, Option<Path>),
}
