//! Log entries and per-group log state.

use bytes::Bytes;
use types::limits::COUNTER_MAX;

/// Identifies an entry. Ordered by term, then index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct EntryId {
    pub term: u64,
    pub index: u64,
}

impl EntryId {
    /// False if the values are too large to increment safely.
    pub fn is_in_range(self) -> bool {
        self.term <= COUNTER_MAX && self.index <= COUNTER_MAX
    }
}

/// An entry of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogEntry {
    pub id: EntryId,
    pub body: Bytes,
}

/// This node's vote in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SavedVote {
    pub term: u64,
    pub node: u64,
    pub committed: bool,
}

/// A group's log state apart from its entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupState {
    pub vote: Option<SavedVote>,
    /// The last purged entry.
    pub purged: Option<EntryId>,
    /// The newest entry; `purged` when there is none.
    pub last: Option<EntryId>,
    /// The newest entry known to be committed; may be stale, or beyond `last`.
    pub committed: Option<EntryId>,
}
