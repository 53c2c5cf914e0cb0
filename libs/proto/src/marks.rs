//! A person's marks: favourites, recent items, and the shares that they have noticed.

use serde::{Deserialize, Serialize};
use types::{DeviceId, InodeId, Login, Millis, NamespaceId};

/// An account's marks. Items are named by id, so they follow moves; a mark gives no access.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marks {
    /// Newest first.
    pub favourites: Vec<InodeId>,
    /// Each with the time at which it was last opened, newest first.
    pub recent: Vec<(InodeId, Millis)>,
    /// The shares that are no longer new.
    pub noticed: Noticed,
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
}
