//! What the engine remembers about the steps that it holds back.

use env::time::Instant;
use types::Result;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use crate::item::ItemId;

/// The setting that lists the reflogs that this device has united and not examined yet.
pub const UNITED_LOGS: &str = "united reflogs";

/// What steps are waiting for.
#[derive(Debug, Default)]
pub struct Holds {
    /// The items that wait for a program or the user, each with the directory in which that would show.
    pub blocked: BTreeMap<ItemId, PathBuf>,
    /// The ignore files that may be newer in the cluster.
    pub rule_files: BTreeSet<ItemId>,
    /// An ignore file has been downloaded since the last scan.
    pub has_new_rules: bool,
    /// The Git objects that have yet to reach the other side.
    pub git_objects: BTreeSet<ItemId>,
    /// The other files of Git that may proceed.
    pub git_released: BTreeSet<ItemId>,
    /// Whether an item may get other readers, and until when that counts. `None` while the cluster is asked.
    pub consents: BTreeMap<ItemId, Option<(Result<bool>, Instant)>>,
}

impl Holds {
    /// Drops the state kept for an item.
    pub fn forget(&mut self, id: ItemId) {
        self.blocked.remove(&id);
        self.consents.remove(&id);
        self.git_objects.remove(&id);
        self.git_released.remove(&id);
    }
}
