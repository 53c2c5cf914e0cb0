//! What the rules for ignored files, Git and locks remember.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use client::IgnoreFiles;
use proto::seen::Seen;
use rules::closed_copies::HeldCopies;
use rules::git::ObjectId;
use rules::notices::NoticeBoard;
use rules::office::OfficeLocks;
use serde::{Deserialize, Serialize};
use types::{InodeId, NamespaceId, Path, Result, Seq};

use crate::inode::{Ino, StoredVersion};

/// The part that is saved after the verdicts (docs/internals/formats/mount.md).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SavedRules {
    /// The mounted directory, unless it is the top. Ignore rules start there.
    pub(super) root: Option<Ino>,
    /// By directory, the content of its ignore file or why that cannot be read. It outlasts a removal elsewhere.
    pub(super) ignore_files: BTreeMap<Ino, Result<Vec<u8>, String>>,
    /// By the directory of an index, the commit that it was made for.
    pub(super) index_commits: BTreeMap<Ino, Option<ObjectId>>,
    /// By Git directory, the first removal from elsewhere that arrived while a ref in it was unsent.
    pub(super) removals: BTreeMap<Ino, Seq>,
    /// The Git directories that may have work which no other device can see.
    pub(super) own_work: BTreeSet<Ino>,
    /// The Git directories to restore after their deletion elsewhere.
    pub(super) deleted: BTreeMap<Ino, DeletedRepository>,
}

/// The part that is saved after that.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SavedAccess {
    /// By volume, the latest confirmation of the access under which it was entered. It outlasts a removal elsewhere.
    pub(super) seen: BTreeMap<Ino, Seen>,
    /// The entries that have outlasted their removal elsewhere, with the ids that they had.
    pub(super) removed: BTreeMap<Ino, (NamespaceId, InodeId)>,
    pub(super) held_copies: HeldCopies<Ino>,
}

/// What to take from the trash for one repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DeletedRepository {
    /// Where its Git directory was.
    pub path: Path,
    /// No earlier removal below that belongs to the deletion.
    pub first: Seq,
    /// The removal that took that directory, once one has: the removed path, and its position.
    pub removal: Option<(Path, Seq)>,
}

/// The directories above an entry that have ignore files, with their paths.
pub(super) type RuleChain = Vec<(Ino, String)>;

/// Only `saved` and `access` outlast a restart: the rest is derived again.
#[derive(Debug, Default)]
pub(super) struct LocalState {
    pub(super) saved: SavedRules,
    pub(super) access: SavedAccess,
    /// The volumes whose access was confirmed since the connection last failed.
    pub(super) confirmed_volumes: BTreeSet<Ino>,
    /// The volumes that the user has lost, and the entries that were moved to other readers, until they are cleared away.
    pub(super) ended: BTreeSet<Ino>,
    /// The volumes that the user cannot open.
    pub(super) closed: BTreeSet<Ino>,
    /// The files of the volumes that have gone, which may be cached.
    pub(super) dropped: Vec<StoredVersion>,
    /// The visible ignore files.
    pub(super) rule_files: BTreeSet<Ino>,
    /// By directory, the ignore file that was read and its stamp then.
    pub(super) read_rule_files: BTreeMap<Ino, (Ino, u64)>,
    /// The rules that were compiled last.
    pub(super) compiled: Option<(RuleChain, Result<IgnoreFiles>)>,
    /// The entries that stay local.
    pub(super) kept: BTreeSet<Ino>,
    /// The files that show an older version than the cluster's, because they are in use.
    pub(super) in_use: BTreeSet<Ino>,
    /// The Git directories whose refs were sent after their index.
    pub(super) unindexed: BTreeSet<Ino>,
    /// Those whose own work has changed since it was examined.
    pub(super) unexamined: BTreeSet<Ino>,
    /// The Git directories with unsent changes whose configuration has an unknown extension.
    pub(super) unknown_formats: BTreeSet<Ino>,
    /// The hidden settings that this mount knew under an earlier release, and has yet to ask about.
    pub(super) inherited: Vec<Ino>,
    /// The state directory says that there are none.
    pub(super) has_parted: bool,
    /// The refs that have given way to another device's: the Git directory, the old path in it, and the new name.
    pub(super) renamed_refs: Vec<(Ino, String, String)>,
    /// By Git directory, how often a ref was replaced from elsewhere.
    pub(super) tip_changes: BTreeMap<Ino, u64>,
    /// The processes that have just read a ref, newest first: each with the Git directory, that count, and the time.
    pub(super) tip_readers: VecDeque<((Ino, u32), u64, Duration)>,
    /// By Git directory, until when its refs stay as they are because an index was written.
    pub(super) steady_until: BTreeMap<Ino, Duration>,
    /// By volume.
    pub(super) boards: BTreeMap<Ino, NoticeBoard>,
    /// The visible owner files of office programs.
    pub(super) owner_files: BTreeSet<Ino>,
    pub(super) office: Option<OfficeLocks>,
    /// When the user last confirmed held deletions.
    pub(super) confirmed: Option<Duration>,
    pub(super) is_signed_out: bool,
}
