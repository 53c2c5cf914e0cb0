//! What the engine remembers about the steps that it holds back.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use client::LeavingShares;
use env::time::Instant;
use types::{NamespaceId, Result};

use crate::git_steps::GitSteps;
use crate::item::ItemId;
use crate::limits::CONSENT_AGE_MAX;
use crate::remote::LinkedItems;

/// What steps are waiting for.
#[derive(Debug, Default)]
pub struct Holds {
    /// The items that wait for a program or the user, each with the directory in which that would show.
    pub blocked: BTreeMap<ItemId, PathBuf>,
    /// The ignore files that may be newer in the cluster.
    pub rule_files: BTreeSet<ItemId>,
    /// An ignore file has been downloaded since the last scan.
    pub has_new_rules: bool,
    /// The steps in Git repositories.
    pub git: GitSteps,
    /// Whether nobody else reads the folder.
    pub privacy: Option<Asked<bool>>,
    /// By namespace, the entries with links.
    pub linked: BTreeMap<NamespaceId, Asked<Result<LinkedItems>>>,
    /// Whether an item may go to another owner, and what it has to take along.
    pub surveys: BTreeMap<ItemId, Asked<Result<Option<LeavingShares>>>>,
    /// The originals that are on their way there, each with its copy.
    pub leaving: BTreeMap<ItemId, (ItemId, LeavingShares)>,
    /// The number of copies that are being shared.
    pub sharing_count: usize,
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
        self.surveys.remove(&id);
        self.git.forget(id);
    }
}
