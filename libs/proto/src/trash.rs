//! Trash messages.

use serde::{Deserialize, Serialize};
use types::{Millis, Name, Path, Seq};

use crate::entry::{Contents, Entry};
use crate::namespace::View;

/// Lists the trash, most recent first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListTrash {
    /// The namespace and required freshness.
    pub view: View,
    /// Only entries removed from below this path; `/` for all.
    pub under: Path,
    /// Continue with entries removed before this position; `None` to begin.
    pub before: Option<Seq>,
    /// Entries to scan for this page, 1 to `TRASH_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// An entry in the trash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removed {
    /// Journal position of the removal, which identifies it in the trash.
    pub seq: Seq,
    /// The original path.
    pub path: String,
    /// The entry at the time of deletion.
    pub entry: Entry,
    /// Event time, by the leader's clock.
    pub time: Millis,
    /// The identity that removed it.
    pub author: String,
    /// Counts and totals, for a directory.
    pub contents: Option<Contents>,
}

/// Response to [`ListTrash`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrashPage {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// Most recent first.
    pub removed: Vec<Removed>,
    /// Continuation cursor; `None` on the last page.
    pub next: Option<Seq>,
}

/// Lists a trashed directory by name. The response is an ordinary listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListRemoved {
    /// The namespace and required freshness.
    pub view: View,
    /// The trash entry removed at this position.
    pub removed: Seq,
    /// The directory's path relative to that entry.
    pub path: Path,
    /// Exclusive start of the page; `None` for the first page.
    pub after: Option<Name>,
    /// Page size, 1 to `LIST_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}
