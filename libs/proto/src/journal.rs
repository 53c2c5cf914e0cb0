//! The journal: the ordered changes of a namespace, for clients to follow.

use serde::{Deserialize, Serialize};
use types::{InodeId, Millis, NamespaceId, Seq, VersionId};

use crate::entry::{Entry, Place};

/// Requests the changes after a position.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PullJournal {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// The last position the caller has, 0 for none; `Invalid` beyond the end.
    pub after: Seq,
    /// Page size, 1 to `JOURNAL_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
    /// How long to wait if there are no new records; capped by the server.
    pub wait_ms: u32,
}

/// Requests what the caller's own device has changed, among a journal's latest records and oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListOwnChanges {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Number of records to look at; clamped like a page.
    pub count: u32,
}

/// Response to [`PullJournal`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalPage {
    /// Dense: the first is `after + 1` (I-JRN).
    pub records: Vec<Record>,
    /// The newest position of the namespace.
    pub head: Seq,
    /// Records up to here have been trimmed. A caller behind this position gets no records; it must list the
    /// tree again and continue from `head`.
    pub floor: Seq,
}

/// A change, in enough detail for a client that knows the preceding state. A client lists any directory
/// that it does not know.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// A directory, file or link was created.
    Created {
        /// The parent directory.
        dir: InodeId,
        /// The entry after the change.
        entry: Entry,
    },
    /// A file or link has a new version.
    Versioned {
        /// The parent directory.
        dir: InodeId,
        /// The entry after the change.
        entry: Entry,
        /// The version it replaced.
        base: VersionId,
    },
    /// An entry's attributes changed.
    Attributed {
        /// The parent directory.
        dir: InodeId,
        /// The entry after the change.
        entry: Entry,
    },
    /// An entry moved, with everything below it.
    Moved {
        /// The previous location.
        source: Place,
        /// The previous path.
        source_path: String,
        /// The new parent directory.
        dir: InodeId,
        /// The entry after the change.
        entry: Entry,
        /// The replaced entry, now in the trash.
        replaced: Option<InodeId>,
    },
    /// An entry went to the trash or to another namespace, with everything below it.
    Removed {
        /// The former parent directory.
        dir: InodeId,
        /// The entry before its removal.
        entry: Entry,
    },
    /// An entry was restored from the trash or came from another namespace, with its descendants.
    Returned {
        /// The new parent directory.
        dir: InodeId,
        /// The entry after the change.
        entry: Entry,
        /// Journal position of its removal, or [`MOVED_IN`](crate::drive::MOVED_IN) or
        /// [`RESTORED_IN`](crate::drive::RESTORED_IN).
        removed: Seq,
    },
    /// A directory and its descendants left this namespace to become a namespace of their own.
    Split {
        /// The former parent directory.
        dir: InodeId,
        /// The entry before its removal.
        entry: Entry,
        /// The new namespace.
        namespace: NamespaceId,
    },
    /// First record of a namespace split from a directory. Its initial tree is that directory's contents.
    Base {
        /// The original namespace.
        namespace: NamespaceId,
        /// Position of the `Split` record there.
        seq: Seq,
    },
    /// An object event, the only kind of change in a bucket. The record's path is the key. Level 4.
    /// Below level 17, a tree's journal has them for unfinished uploads, and its readers skip them.
    Object {
        /// The event type.
        deed: ObjectAction,
        /// The affected version or upload.
        version: VersionId,
        /// Size in bytes.
        size: u64,
        /// The entity tag.
        etag: String,
    },
    /// A conflict was recorded or resolved, which changes no entry. The record has its file's path, and the root's inode.
    /// Level 17.
    Conflicted {
        /// The entry that holds it.
        holder: InodeId,
        /// It stands in for a version's when the losing side is opened.
        conflict: VersionId,
    },
}

/// Object event types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ObjectAction {
    /// An object or a new version was stored.
    Stored,
    /// A delete marker was added; the versions remain.
    Marked,
    /// A version was deleted.
    Removed,
    /// A version's metadata changed.
    Described,
    /// The object was renamed; its old key no longer exists.
    Renamed,
    /// A multipart upload started.
    UploadBegun,
    /// A part was uploaded.
    PartStored,
    /// The upload was aborted.
    UploadAborted,
}

/// A change to a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Its position in the journal.
    pub seq: Seq,
    /// When it was proposed, by the leader's clock.
    pub time: Millis,
    /// The author's identity in text form.
    pub author: String,
    /// The target entry.
    pub inode: InodeId,
    /// The entry's new path, or its last path if it left the tree. `/` for `Base`.
    pub path: String,
    /// The change itself.
    pub change: Change,
}
