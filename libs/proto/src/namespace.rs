//! Messages about files and directories.

use std::collections::BTreeMap;

use bytes::Bytes;
use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{
    ChunkId, Error, FeatureLevel, InodeId, Millis, Name, NamespaceId, Nanos, Path, RequestId, Scope, Seq,
    VersionId,
};

use crate::conflicts::LosingEdit;
use crate::drive::Leaving;
pub use crate::entry::{Attributes, Contents, Entry, HIDDEN_DIR, Kind, Place, Totals, check_link};
pub use crate::journal::{Change, JournalPage, ListOwnChanges, ObjectAction, PullJournal, Record};
use crate::level::{LEVEL_BUCKETS, LEVEL_DRIVES, LEVEL_GC, LEVEL_LOCKS, LEVEL_NEWEST, LEVEL_SHARING};
use crate::locks::{LockOp, LockToken};
pub use crate::mount::{mount_target, mounted};
use crate::objects::ObjectOp;
use crate::seal::{Receipt, Ticket};
pub use crate::trash::{ListRemoved, ListTrash, Removed, TrashPage};

/// A precondition on the entry at a path (I-CAS).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expect {
    /// No precondition.
    Any,
    /// The path must be free; otherwise `Exists`.
    Absent,
    /// This entry, in any version; otherwise `Conflict`.
    Inode(InodeId),
    /// This entry, and this is its newest version; otherwise `Conflict`.
    Version(InodeId, VersionId),
}

/// The content of a new version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NewContent {
    /// Bytes of a file.
    File {
        /// The content's manifest.
        manifest: Manifest,
        /// One receipt per chunk that the manifest lists (for a tree: one for its root).
        receipts: Vec<Receipt>,
    },
    /// A symbolic link.
    Symlink {
        /// The link target.
        target: String,
    },
}

/// One change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Op {
    /// Creates a directory.
    Mkdir {
        /// The path to create.
        path: Path,
        /// Create missing parents too, and succeed if it exists.
        parents: bool,
        /// Attributes of the new directory. Created parents get the current time.
        attributes: Attributes,
    },
    /// Adds a version to a file or link, creating it when there is none. A file does not become a link, nor a link a file.
    CommitVersion {
        /// The file's path. Its parent must exist.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// The new content.
        content: NewContent,
        /// Client-supplied attributes.
        attributes: Attributes,
    },
    /// Replaces the attributes of an entry; no new version.
    SetAttributes {
        /// The target entry.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// The complete new attributes.
        attributes: Attributes,
    },
    /// Moves an entry with everything below it.
    Rename {
        /// The source path.
        source: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// The destination path.
        target: Path,
        /// Precondition on the destination, which moves to the trash atomically. A directory can replace only
        /// an empty directory, and a non-directory only a non-directory.
        replace: Expect,
    },
    /// Copies a file or link without moving data.
    Copy {
        /// The source path.
        source: Path,
        /// The version; `None` for the newest.
        version: Option<VersionId>,
        /// The destination, which is created or gets a new version.
        target: Path,
        /// Precondition on the current entry.
        expect: Expect,
    },
    /// Moves an entry to the trash.
    Remove {
        /// The entry's path.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// Allows removing a non-empty directory.
        recursive: bool,
    },
    /// Commits the content of an old version again, as the newest.
    RestoreVersion {
        /// Path of the file or link.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// The version id.
        version: VersionId,
    },
    /// Restores the entry last removed from this path.
    Undelete {
        /// The original path.
        path: Path,
    },
    /// Restores an entry from the trash.
    RestoreRemoved {
        /// Journal position of the removal.
        removed: Seq,
        /// The destination. `None` restores into the original parent, wherever it is now; if that is gone, to
        /// the original path, creating directories as needed.
        target: Option<Path>,
    },
    /// Moves a directory and its contents out into a new namespace.
    Split {
        /// The target directory.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
    },
    /// An object operation, the only kind that a bucket accepts. Level 4.
    Object(Box<ObjectOp>),
    /// Pins or unpins a version. Retention never removes a pinned version. Level 5.
    PinVersion {
        /// Path of the file or link.
        path: Path,
        /// The version; `None` for the newest.
        version: Option<VersionId>,
        /// The pin's label, which may be empty; `None` unpins.
        pin: Option<String>,
    },
    /// Converts a directory into its own namespace and leaves a mount in its place. For a mount or the root
    /// of a shared folder, returns the existing namespace. Level 6.
    Share {
        /// The target directory.
        dir: DirRef,
    },
    /// Moves an entry here from another namespace, with its inode, versions and pins, if
    /// [`CheckMove`](crate::drive::CheckMove) allows it. Level 10.
    MoveFrom {
        /// The namespace that it leaves.
        from: NamespaceId,
        /// The entry there.
        source: Leaving,
        /// The destination path. For a trash entry, missing directories are created.
        target: Path,
        /// As for `Rename`. A trash entry replaces nothing.
        replace: Expect,
    },
    /// Takes, refreshes or ends a lock. That is not journaled. Level 14.
    Lock {
        /// The file or folder.
        path: Path,
        /// The change to apply.
        op: LockOp,
    },
    /// Presents the tokens of the caller's locks for the rest of the batch, in which it must come first. Level 14.
    PresentTokens(Vec<LockToken>),
    /// Changes some attributes of an entry, and keeps the others. Level 14.
    PatchAttributes {
        /// The target entry.
        path: Path,
        /// Precondition on the current entry.
        expect: Expect,
        /// A new modification time.
        modified: Option<Nanos>,
        /// Extended attributes to set or, with `None`, to remove.
        xattrs: BTreeMap<String, Option<Bytes>>,
    },
    /// Creates a closed folder, to copy another one into. Level 17.
    MkdirClosed {
        /// The path to create. Its parent must exist.
        path: Path,
        /// The closed folder that is copied, whose members it may get.
        like: NamespaceId,
        /// Attributes of the new folder.
        attributes: Attributes,
    },
    /// Says that the author has brought an entry from another owner, so that others do not read its earlier versions.
    /// That is not journaled. Level 17.
    Arrive {
        /// The file or folder.
        path: Path,
    },
    /// Keeps an edit that lost under its file. The same content of the same authors is kept once. Level 17.
    RecordConflict {
        /// The file's path.
        path: Path,
        /// The file that must be there; otherwise `Conflict`.
        file: InodeId,
        /// The side that lost, with who made it.
        edit: Box<LosingEdit>,
    },
    /// Ends a conflict. Its content becomes a version or a trash entry, so it is never lost. Level 17.
    ResolveConflict {
        /// The entry that holds it.
        holder: InodeId,
        /// As in the conflict's listing.
        conflict: VersionId,
        /// Where its content goes. The parent must exist.
        path: Path,
        /// The precondition for a version there. With `None`, it becomes a trash entry with that path, which must be free.
        commit: Option<Expect>,
    },
}

impl Op {
    /// The feature level that this requires.
    pub fn level(&self) -> FeatureLevel {
        match self {
            Self::Object(_) => LEVEL_BUCKETS,
            Self::PinVersion { .. } => LEVEL_GC,
            Self::Share { .. } => LEVEL_SHARING,
            Self::MoveFrom { .. } => LEVEL_DRIVES,
            Self::Lock { .. } | Self::PresentTokens(_) | Self::PatchAttributes { .. } => LEVEL_LOCKS,
            Self::MkdirClosed { .. } | Self::Arrive { .. } => LEVEL_NEWEST,
            Self::RecordConflict { .. } | Self::ResolveConflict { .. } => LEVEL_NEWEST,
            _ => FeatureLevel::FIRST,
        }
    }

    /// The operation's content and receipts.
    pub fn content(&self) -> Option<(&Manifest, &[Receipt])> {
        match self {
            Self::CommitVersion { content: NewContent::File { manifest, receipts }, .. } => {
                Some((manifest, receipts))
            }
            Self::RecordConflict { edit, .. } => Some((&edit.manifest, &edit.receipts[..])),
            Self::Object(op) => op.content().map(|content| (&content.manifest, &content.receipts[..])),
            _ => None,
        }
    }

    /// Mutable access to the content and receipts.
    pub fn content_mut(&mut self) -> Option<(&mut Manifest, &mut Vec<Receipt>)> {
        match self {
            Self::CommitVersion { content: NewContent::File { manifest, receipts }, .. } => {
                Some((manifest, receipts))
            }
            Self::RecordConflict { edit, .. } => {
                let LosingEdit { manifest, receipts, .. } = &mut **edit;
                Some((manifest, receipts))
            }
            Self::Object(op) => {
                op.content_mut().map(|content| (&mut content.manifest, &mut content.receipts))
            }
            _ => None,
        }
    }
}

/// How a batch handles a failed operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// The whole batch fails.
    Atomic,
    /// The other operations still apply.
    PerItem,
}

/// Changes a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteNamespace {
    /// The namespace to change.
    pub namespace: NamespaceId,
    /// Idempotency key: a retry gets the original response and is not reapplied.
    pub request: RequestId,
    /// How a batch handles a failed operation.
    pub mode: Mode,
    /// At most `BATCH_OP_COUNT_MAX`, applied in order.
    pub ops: Vec<Op>,
}

/// The result of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Done {
    /// The entry that was changed.
    pub inode: InodeId,
    /// Its newest version; `None` for a directory.
    pub version: Option<VersionId>,
    /// Position of its journal record; 0 for a no-op.
    pub seq: Seq,
    /// The namespace that a directory has become, or else a shared folder that the change moved or put in the trash.
    pub namespace: Option<NamespaceId>,
}

/// Response to [`WriteNamespace`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// The position that includes the changes; a read at or after it sees them.
    pub seq: Seq,
    /// In request order.
    pub results: Vec<Result<Done, Error>>,
}

/// How fresh a read must be (I-LIN).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Freshness {
    /// Everything acknowledged before the read began.
    Linearizable,
    /// At least the state at this position.
    AtLeast(Seq),
    /// Any replica state, however old. Only on explicit user request, and never as a basis for changes.
    Stale,
}

/// The namespace and freshness that every read specifies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct View {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// Required freshness.
    pub freshness: Freshness,
}

/// Requests one entry; `NotFound` if it does not exist.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stat {
    /// The namespace and required freshness.
    pub view: View,
    /// The entry's path.
    pub path: Path,
}

/// Response to [`Stat`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// The entry at the path.
    pub entry: Entry,
    /// Counts and totals, for a directory.
    pub contents: Option<Contents>,
}

/// The sort key of a listing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OrderBy {
    /// By name, bytewise.
    #[default]
    Name,
    /// Client-supplied modification time, then name.
    Modified,
    /// Size of the newest version, then name.
    Size,
}

/// A pagination cursor, which stays valid across concurrent insertions and removals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageToken {
    /// The last entry's sort value; 0 when sorting by name.
    pub value: i64,
    /// The last entry's name.
    pub name: Name,
}

/// A reference to a directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DirRef {
    /// By path.
    Path(Path),
    /// By inode; `NotFound` if it is not in the namespace.
    Inode(InodeId),
}

/// Requests a page of a directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDir {
    /// The namespace and required freshness.
    pub view: View,
    /// The target directory.
    pub dir: DirRef,
    /// The sort key. A directory with more than `SORT_ENTRY_COUNT_MAX` entries can be sorted only by name.
    pub order: OrderBy,
    /// Reverses the order.
    pub descending: bool,
    /// Exclusive start of the page; `None` for the first page.
    pub after: Option<PageToken>,
    /// Page size, 1 to `LIST_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// Response to [`ListDir`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// In the requested order.
    pub entries: Vec<Entry>,
    /// Total number of entries in the directory.
    pub count: u64,
    /// Continuation cursor; `None` after the last entry.
    pub next: Option<PageToken>,
}

/// Requests the content of a file; `NotFound` when there is no such file or version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenVersion {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub path: Path,
    /// The version; `None` for the newest.
    pub version: Option<VersionId>,
}

/// Lets an administrator inspect a version when searching for lost data. The response has chunk ids and
/// tickets for manifest nodes, but no content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InspectVersion {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub path: Path,
    /// The version; `None` for the newest.
    pub version: Option<VersionId>,
}

/// One version of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    /// The file or link.
    pub inode: InodeId,
    /// The version number, starting at 1.
    pub id: VersionId,
    /// The version it replaced; `None` for a file's first.
    pub base: Option<VersionId>,
    /// The author's identity.
    pub author: String,
    /// Commit time.
    pub committed: Millis,
    /// Client-supplied attributes.
    pub attributes: Attributes,
    /// Length in bytes.
    pub size: u64,
    /// Identifies the content.
    pub content_root: ChunkId,
    /// The symlink target; empty for a file.
    pub target: String,
}

/// Response to [`OpenVersion`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opened {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// The version that was opened.
    pub version: Version,
    /// Its bytes, or the chunks that hold them; no bytes for a link.
    pub manifest: Manifest,
    /// One ticket per chunk that the manifest lists (for a tree: one for its root).
    pub tickets: Vec<Ticket>,
}

/// Renews tickets, provided that the caller can still read the namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenewTickets {
    /// The namespace that the tickets are for.
    pub view: View,
    /// At most `TICKET_RENEW_COUNT_MAX`, each with its chunk.
    pub tickets: Vec<(ChunkId, Ticket)>,
}

/// Response to [`RenewTickets`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TicketsRenewed {
    /// In request order.
    pub tickets: Vec<Ticket>,
}

/// Requests the versions of a file, newest first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListVersions {
    /// The namespace and required freshness.
    pub view: View,
    /// The target file.
    pub path: Path,
    /// Continue with versions older than this one; `None` to begin.
    pub before: Option<VersionId>,
    /// Page size, 1 to `HISTORY_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// Response to [`ListVersions`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions {
    /// The journal position of the state that was read.
    pub seq: Seq,
    /// Newest first.
    pub versions: Vec<Version>,
    /// Older versions follow.
    pub more: bool,
}

/// Requests the unresolved conflicts of the files that are in a namespace now, at most `CONFLICT_LIST_COUNT_MAX`. A link's
/// session needs the right to edit, and gets only those that hold its own text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListConflicts {
    /// The namespace and required freshness.
    pub view: View,
    /// Only those of this file.
    pub file: Option<InodeId>,
}

/// Requests the totals of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchNamespace {
    /// The namespace and required freshness.
    pub view: View,
}

/// Totals of a namespace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespaceStats {
    /// Newest position of its journal.
    pub seq: Seq,
    /// Records up to here have been trimmed.
    pub floor: Seq,
    /// Its root directory.
    pub root: InodeId,
    /// The scope of its chunks.
    pub scope: Scope,
    /// Recursive totals, identical on all replicas at the same `seq`.
    pub totals: Totals,
}
