//! What the engine remembers about changes that it may have missed.

use std::collections::BTreeSet;

use env::time::Instant;
use types::{Nanos, Result};

use crate::item::ItemId;
use crate::store::Store;

/// The setting that holds [`Doubts::open_files`].
pub const OPEN_FILES: &str = "open files";
/// The setting that holds [`Doubts::watched_until`]. It is kept only where timestamps are coarse.
pub const WATCHED_UNTIL: &str = "watched until";

/// What the engine is not sure of.
#[derive(Debug)]
pub struct Doubts {
    /// The files that had a writer when they were read. Through a mapping, it can write without a trace.
    pub open_files: BTreeSet<ItemId>,
    /// The files that have just been hashed in order to be replaced or deleted.
    pub verified: BTreeSet<ItemId>,
    /// When the folder was last known to be watched.
    pub watched_until: Nanos,
    /// When the whole folder is scanned next.
    pub next_scan: Option<Instant>,
    /// When the open files are checked next.
    pub next_check: Option<Instant>,
}

impl Doubts {
    /// Continues from the stored state.
    pub fn load(store: &Store, wall: Nanos) -> Result<Self> {
        Ok(Self {
            open_files: store.setting(OPEN_FILES)?.unwrap_or_default(),
            verified: BTreeSet::new(),
            watched_until: store.setting(WATCHED_UNTIL)?.unwrap_or(wall),
            next_scan: None,
            next_check: None,
        })
    }
}
