//! What a scan collects before it decides which item an entry is.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use env::volume::FileStatus;
use proto::namespace::Kind;
use types::Nanos;

use crate::item::{Fingerprint, ItemId, Location};

/// An entry that is not the file last seen under its name.
pub(super) struct Arrival {
    pub at: Location,
    pub status: FileStatus,
    pub kind: Kind,
    /// The item that had this name and kind.
    pub predecessor: Option<(ItemId, Fingerprint)>,
}

/// All that `stat` says about a file's content.
pub(super) type Look = (u64, Nanos);

/// What one scan has collected.
#[derive(Default)]
pub(super) struct Evidence {
    pub dirs: Vec<Newcomer>,
    pub files: Vec<Newcomer>,
    /// Directories that may be other ones than before, so that everything below them is hashed again.
    pub distrusted: BTreeSet<ItemId>,
    /// The first file of each look among those that may have traded places.
    pub looks: BTreeMap<Look, ItemId>,
}

/// An entry at a new path. Its origin is decided once the scan knows what has vanished.
pub(super) struct Newcomer {
    pub arrival: Arrival,
    pub dir: PathBuf,
    /// Whether it may be synced as a new item.
    pub is_wanted: bool,
}

impl Evidence {
    pub(super) fn defer(&mut self, arrival: Arrival, dir: &Path, is_wanted: bool) {
        let list = if arrival.kind == Kind::Dir { &mut self.dirs } else { &mut self.files };
        list.push(Newcomer { arrival, dir: dir.to_owned(), is_wanted });
    }
}
