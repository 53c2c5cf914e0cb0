//! What the engine remembers about the steps that it holds back.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use client::LeavingShares;
use env::time::Instant;
use rules::closed_copies::CopyFinder;
use types::{NamespaceId, Nanos, Result};

use crate::git_steps::GitSteps;
use crate::item::ItemId;
use crate::limits::CONSENT_AGE_MAX;
use crate::remote::LinkedItems;

/// What steps are waiting for.
#[derive(Debug, Default)]
pub struct Holds {
    /// The items that wait for a program or the user, each with the directory in which that would show.
    pub blocked: BTreeMap<ItemId, PathBuf>,
    /// Since when programs have been writing new files. It stands in for a birth time that is not recorded.
    pub writing_since: BTreeMap<ItemId, Nanos>,
    /// The size and time with which new files were first seen, where their writers cannot be.
    pub first_seen: BTreeMap<ItemId, (u64, Nanos)>,
    /// The ignore files that may be newer in the cluster.
    pub rule_files: BTreeSet<ItemId>,
    /// An ignore file has been downloaded since the last scan.
    pub has_new_rules: bool,
    /// The steps in Git repositories.
    pub git: GitSteps,
    /// Whether nobody else reads the folder.
    pub privacy: Option<Asked<bool>>,
    /// Whether shared folders are closed ones.
    pub closedness: BTreeMap<ItemId, Asked<Result<bool>>>,
    /// For the local tree as it was last scanned.
    pub copy_finder: Option<CopyFinder<ItemId>>,
    /// Whether items that have left the cluster were moved to other readers.
    pub moved: BTreeMap<ItemId, Asked<Result<bool>>>,
    /// Why items have to leave the disk; `None` while the cluster is asked.
    pub departures: BTreeMap<ItemId, Option<Departure>>,
    /// Nothing is planned until those have gone.
    pub is_ending: bool,
    /// The shared folders that the user cannot open.
    pub closed: BTreeSet<ItemId>,
    /// The local directories whose files are compared with a shared folder's, and whether that is done.
    pub compared: BTreeMap<ItemId, bool>,
    /// By namespace, the entries with links.
    pub linked: BTreeMap<NamespaceId, Asked<Result<LinkedItems>>>,
    /// Whether an item may go to another owner, and what it has to take along.
    pub surveys: BTreeMap<ItemId, Asked<Result<Option<LeavingShares>>>>,
    /// The originals that are on their way there, each with its copy.
    pub leaving: BTreeMap<ItemId, (ItemId, LeavingShares)>,
    /// The number of copies that are being shared.
    pub sharing_count: usize,
}

/// The circumstances under which a folder leaves this device.
#[derive(Clone, Copy, Debug, Default)]
pub struct Departure {
    /// The user's access has ended, so no copy goes to the local trash.
    pub is_lost: bool,
    /// The cluster was restored since it had the files, so all count as unsent.
    pub is_restored: bool,
}

/// A question to the cluster.
#[derive(Debug)]
pub enum Asked<T> {
    /// It has been sent.
    Waiting,
    /// The answer, and until when that counts.
    Answered(T, Instant),
}

impl<T> Asked<T> {
    /// An answer that has just come.
    pub fn answered(answer: T, now: Instant) -> Self {
        Self::Answered(answer, now + CONSENT_AGE_MAX)
    }
}

impl Holds {
    /// Drops the state kept for an item.
    pub fn forget(&mut self, id: ItemId) {
        self.blocked.remove(&id);
        self.writing_since.remove(&id);
        self.first_seen.remove(&id);
        self.surveys.remove(&id);
        self.moved.remove(&id);
        self.git.forget(id);
    }
}
