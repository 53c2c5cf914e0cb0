//! What the engine remembers about the steps that it holds back.

use env::time::Instant;
use types::Result;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::git_steps::GitSteps;
use crate::item::ItemId;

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
    /// Whether an item may get other readers, and until when that counts. `None` while the cluster is asked.
    pub consents: BTreeMap<ItemId, Option<(Result<bool>, Instant)>>,
}

impl Holds {
    /// Drops the state kept for an item.
    pub fn forget(&mut self, id: ItemId) {
        self.blocked.remove(&id);
        self.consents.remove(&id);
        self.git.forget(id);
    }
}
