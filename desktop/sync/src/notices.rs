//! What the engine remembers about locks and alarms.

use std::collections::BTreeMap;

use env::time::Instant;
use rules::notices::NoticeBoard;
use rules::office::OfficeLocks;
use types::Result;

use crate::config::FolderConfig;
use crate::item::ItemId;
use crate::locked::{LOCKED_FILES, LockedFiles};
use crate::store::Store;

/// One folder's notices.
#[derive(Debug)]
pub struct Notices {
    /// By follower.
    pub boards: BTreeMap<ItemId, NoticeBoard>,
    /// They have changed since they were acted on.
    pub are_new: bool,
    /// Until then, a new alarm may still be dismissed without the user.
    pub settling: Option<Instant>,
    /// The files that were made read-only.
    pub locked: LockedFiles,
    /// The locks that this folder takes.
    pub office: OfficeLocks,
    /// The start of their time.
    pub started: Instant,
}

impl Notices {
    /// Knows of no lock until the cluster has answered.
    pub fn load(store: &Store, config: &FolderConfig, now: Instant) -> Result<Self> {
        let office = OfficeLocks::new(&format!("{}\n{}", config.machine, config.root.display()));
        let locked = store.setting(LOCKED_FILES)?.unwrap_or_default();
        Ok(Self { boards: BTreeMap::new(), are_new: true, settling: None, locked, office, started: now })
    }
}
