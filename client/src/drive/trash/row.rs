//! The rows of a drive's trash, and their order.

use proto::namespace::Removed;
use types::{InodeId, Millis, NamespaceId, Path, Seq};

/// A row of the trash.
#[derive(Clone, Debug)]
pub struct TrashRow {
    /// Identifies it in the drive, for [`Drive::restore`] and [`Drive::purge`].
    pub id: u64,
    /// The volume whose trash holds it.
    pub volume: NamespaceId,
    /// Its path in the drive when it was deleted.
    pub path: Path,
    /// The entry, as its volume knows it. A folder's totals include its shared folders and its parts.
    pub removed: Removed,
    /// Whether it was deleted from a folder that someone else has shared.
    pub is_received: bool,
    /// For a folder that was emptied entry by entry, what was in it; each folder precedes its entries.
    pub parts: Vec<TrashRow>,
    /// The directory that it was in, if the cluster says.
    pub(in crate::drive) dir: Option<InodeId>,
}

impl TrashRow {
    /// The size of its files.
    pub fn bytes(&self) -> u64 {
        match self.removed.contents {
            Some(contents) => contents.totals.bytes,
            None if self.removed.entry.is_folder() => 0,
            None => self.removed.entry.size,
        }
    }

    /// Whether it comes after a place in a listing.
    pub(in crate::drive) fn follows(&self, place: &Place) -> bool {
        match self.volume == place.volume {
            true => self.removed.seq < place.seq,
            false => (self.removed.time, place.volume) < (place.time, self.volume),
        }
    }
}

/// Where a row is or was in a listing.
pub(in crate::drive) struct Place {
    pub volume: NamespaceId,
    pub seq: Seq,
    pub time: Millis,
}
