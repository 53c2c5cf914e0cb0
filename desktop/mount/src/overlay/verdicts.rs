//! The state of the deletion guard.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::inode::Ino;

/// Why deletions wait for the user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum HoldReason {
    /// There are many of them.
    Mass,
    /// They look like an unfinished removal of a received folder.
    Received,
}

/// What the guard and the cluster have decided. It is saved beside the log (docs/internals/formats/mount.md).
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Verdicts {
    /// The deletions that may be sent.
    pub(super) approved: BTreeSet<Ino>,
    /// By group.
    pub(super) held: BTreeMap<Ino, HoldReason>,
    /// Why the cluster last refused an entry's change.
    pub(super) refused: BTreeMap<Ino, String>,
    /// The volumes that belong to the folder around them. Any other may be someone else's.
    pub(super) nested: BTreeSet<Ino>,
    pub(super) read_only: BTreeSet<Ino>,
}

/// The guard's state that is kept only in memory.
#[derive(Debug, Default)]
pub(super) struct DeletionGuard {
    pub(super) is_off: bool,
    /// The mounted directory, once there is one.
    pub(super) root: Option<Ino>,
    pub(super) bursts: BTreeMap<Ino, Burst>,
    /// By received folder, when bursts were approved unasked, and their numbers of files.
    pub(super) recent: BTreeMap<Ino, Vec<(Duration, usize)>>,
    /// By handle, the volumes in which an open directory continues a walk from the volume's top.
    pub(super) walks: BTreeMap<u64, Vec<Ino>>,
    pub(super) next_review: Duration,
}

/// The deletions of one group that have not been judged.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Burst {
    pub(super) first: Duration,
    pub(super) latest: Duration,
    /// Some were made during a walk from the top of the received folder.
    pub(super) is_from_walk: bool,
    /// The number of files that the cluster has in the group's folder.
    pub(super) file_count: Option<u64>,
}
