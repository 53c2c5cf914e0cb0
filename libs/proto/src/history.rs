//! The space that a person takes beside their quota: old versions, the trash, what the window hides, and metadata.

use serde::{Deserialize, Serialize};
use types::{Login, Slot};

/// Measures a person's history in one slot. For that person, administrators and nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MeasureHistory(pub Login, pub Slot);

/// Response to [`MeasureHistory`]. Content that several versions share counts once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HistorySpace {
    /// Bytes of old versions and the trash.
    pub visible: u64,
    /// Bytes of what was purged, and of deleted namespaces.
    pub hidden: u64,
    /// The sum at which the person's uploads wait; `None` without a quota. Only the account's slot tells it.
    pub bound: Option<u64>,
    /// The other slots in which they may own something. Only the account's slot tells them.
    pub slots: Vec<Slot>,
    /// Files, folders, symbolic links and versions of objects, also deleted ones that are still kept.
    pub entries: u64,
    /// Bytes of all rows of what they own: entries with their attributes, versions, comments, journals and settings.
    pub metadata: u64,
    /// The size of that at which they can add nothing; `None` without a quota. Only the account's slot tells it.
    pub metadata_bound: Option<u64>,
}

impl HistorySpace {
    /// Adds the bytes of another slot.
    pub fn include(&mut self, other: &Self) {
        (self.visible, self.hidden) = (self.visible + other.visible, self.hidden + other.hidden);
        (self.entries, self.metadata) = (self.entries + other.entries, self.metadata + other.metadata);
    }

    /// The bytes that count towards the bound.
    pub fn total(&self) -> u64 {
        self.visible + self.hidden
    }

    /// Whether the person's uploads wait.
    pub fn is_full(&self) -> bool {
        self.bound.is_some_and(|bound| self.total() >= bound)
    }

    /// Whether their metadata has reached its bound.
    pub fn is_metadata_full(&self) -> bool {
        self.metadata_bound.is_some_and(|bound| self.metadata >= bound)
    }
}

/// Deletes for good what the window hides of a person in one slot, unless it is held. Needs an administrator's
/// certificate, or that of a meta node while the window is one that an upgrade has added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseHidden(pub Login, pub Slot);
