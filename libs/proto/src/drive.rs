//! Messages about a drive: a namespace together with the shared folders that are nested in it (decision 0037).

use serde::{Deserialize, Serialize};
use types::{InodeId, Millis, NamespaceId, Path, Seq};

use crate::entry::Contents;
use crate::namespace::{Expect, View, WriteNamespace};
use crate::trash::Removed;

/// `removed` in the record of an entry that was moved here from another namespace.
pub const MOVED_IN: Seq = Seq(0);
/// `removed` in the record of an entry that came out of another namespace's trash. No journal starts with a removal.
pub const RESTORED_IN: Seq = Seq(1);
/// The author of what a restore changes, such as the moves that it repeats.
pub const RESTORE_AUTHOR: &str = "admin/restore";

/// An entry that leaves a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Leaving {
    /// The entry at a path.
    Entry(Path, Expect),
    /// The trash entry that was removed at this position.
    Removed(Seq),
}

/// Asks whether entries can move between two namespaces in one command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckMove {
    /// The namespace that they would leave.
    pub source: NamespaceId,
    /// The namespace that they would enter.
    pub target: NamespaceId,
}

/// Applies atomic writes to namespaces of one slot and owner, all or none. The response ends with the first write that
/// was refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteTogether {
    /// In order, each with a request id of its own.
    pub writes: Vec<WriteNamespace>,
}

/// Lists the mounts below a path, also those inside nested shared folders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListVolumes {
    /// The namespace and required freshness.
    pub view: View,
    /// Only mounts at or below this path.
    pub under: Path,
    /// Adds the shared folders that are in the trash, and each volume's [`VolumeHistory`].
    pub with_history: bool,
    /// Continues after this mount.
    pub after: Option<InodeId>,
}

/// Response to [`ListVolumes`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumePage {
    /// The namespace that was asked.
    pub top: VolumeStats,
    /// In the order of their inodes.
    pub mounts: Vec<DriveMount>,
    /// Continuation cursor; `None` on the last page.
    pub next: Option<InodeId>,
}

/// A mount in a drive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DriveMount {
    /// The mount's own inode.
    pub inode: InodeId,
    /// The namespace that it leads to.
    pub target: NamespaceId,
    /// Its path in the drive; in the trash, its last one.
    pub path: Path,
    /// The namespace whose trash it is in, and the position of that removal.
    pub trashed: Option<(NamespaceId, Seq)>,
    /// `None` unless the target is nested here and the caller may see it.
    pub volume: Option<VolumeStats>,
    /// The target is nested here, and inherits no access.
    pub is_closed: bool,
}

/// One namespace of a drive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeStats {
    /// Its root directory.
    pub root: InodeId,
    /// The totals of that directory, in which a mount counts as a link.
    pub contents: Contents,
    /// The default unless it was asked for.
    pub history: VolumeHistory,
}

/// The extent of a volume's journal and trash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeHistory {
    /// Records up to here have been trimmed, or are from before the caller's access.
    pub floor: Seq,
    /// The floor is where the caller's access began, so its state is what they were given.
    pub begins_with_access: bool,
    /// The newest position.
    pub head: Seq,
    /// The time of the newest record.
    pub changed: Millis,
    /// Whether anything is in its trash.
    pub has_trash: bool,
}

/// Lists a volume's trash, most recent first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListDiscarded {
    /// The volume and required freshness.
    pub view: View,
    /// The top of the drive.
    pub drive: NamespaceId,
    /// Continues with entries removed before this position.
    pub before: Option<Seq>,
    /// Starts at the newest entry that was removed at or before this time.
    pub until: Option<Millis>,
    /// Page size, 1 to `TRASH_PAGE_COUNT_MAX`; clamped.
    pub limit: u32,
}

/// Response to [`ListDiscarded`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiscardedPage {
    /// Most recent first.
    pub entries: Vec<Discarded>,
    /// Continuation cursor; `None` on the last page.
    pub next: Option<Seq>,
}

/// An entry in a volume's trash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discarded {
    /// The entry, with its path in the volume.
    pub removed: Removed,
    /// The directory that it was in.
    pub dir: InodeId,
    /// The volume's path in the drive at that time, if it was recorded.
    pub volume_path: Option<Path>,
}

/// Finds an entry by its id, in whichever namespace of the slot it is now. `NotFound` if it is in the trash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Locate {
    /// The top of the drive and required freshness.
    pub view: View,
    /// The id of a file, a folder or a mount.
    pub inode: InodeId,
}

/// Response to [`Locate`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Located {
    /// The namespace that holds it, or whose root it is.
    pub namespace: NamespaceId,
    /// Its path in the drive; `None` if it is outside.
    pub path: Option<Path>,
    /// Its name. A shared folder's root has the folder's name.
    pub name: String,
}
