//! What the rules for ignored files, Git and locks remember.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use client::IgnoreFiles;
use rules::git::ObjectId;
use rules::notices::NoticeBoard;
use rules::office::OfficeLocks;
use serde::{Deserialize, Serialize};
use types::{Path, Result, Seq};

use crate::inode::Ino;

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

/// Only `saved` outlasts a restart: the rest is derived again.
#[derive(Debug, Default)]
pub(super) struct LocalState {
    pub(super) saved: SavedRules,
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
