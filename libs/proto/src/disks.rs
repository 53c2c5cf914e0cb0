//! Administrative messages for disks, repair, scrubbing and lost data.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use types::{ChunkKey, DiskId, DiskUuid, Millis, NodeId, PartitionId};

/// Adds a directory to a running node as a disk, persistently. It may be empty, a disk that the node knows,
/// or a disk from a down or removed node of this cluster. Served by the target node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdoptDisk {
    /// The directory, on that node's machine; an absolute path.
    pub path: String,
}

/// Response to [`AdoptDisk`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskAdopted {
    /// Which physical disk; `None` when it is still being formatted.
    pub uuid: Option<DiskUuid>,
    /// Its id; `None` when it has none yet.
    pub disk: Option<DiskId>,
    /// Whether the disk is serving; otherwise it is still opening.
    pub is_open: bool,
    /// Its previous node, if it was moved.
    pub from: Option<NodeId>,
}

/// Permanently removes a dead disk. `Conflict` if the disk is present or data would lose redundancy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoveDisk {
    /// The disk to remove.
    pub disk: DiskId,
    /// Remove it even if stored data still relies on it for redundancy.
    pub force: bool,
    /// Report the effect without removing anything.
    pub dry_run: bool,
}

/// Response to [`RemoveDisk`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskRemoved {
    /// The node that it was in.
    pub node: NodeId,
    /// Placement groups that have a slot on it.
    pub group_count: u32,
}

/// Lists a page of an index partition's lost chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListLost {
    /// The target partition.
    pub partition: PartitionId,
    /// Cursor from the previous page.
    pub after: Option<ChunkKey>,
}

/// Response to [`ListLost`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostPage {
    /// Lost chunks, in order. A page may be empty.
    pub chunks: Vec<ChunkKey>,
    /// Continuation cursor; `None` after the last page.
    pub next: Option<ChunkKey>,
}

/// Requests a node's repair progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchHealing {}

/// Response to [`FetchHealing`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Healing {
    /// Progress per disk; omits disks that never needed repair.
    pub disks: BTreeMap<DiskId, DiskHealing>,
}

/// Repair progress of one disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskHealing {
    /// Slots left to backfill.
    pub slots: u32,
    /// Backfill progress, in thousandths.
    pub per_mille: u16,
    /// Shards that cannot be rebuilt now and are deferred for retry.
    pub aside: u64,
    /// Shards rebuilt since the node started.
    pub made: u64,
    /// Bytes rebuilt since the node started.
    pub bytes: u64,
    /// Recent throughput in bytes per second.
    pub bytes_per_second: u64,
    /// Estimated seconds until all slots are backfilled; `None` if unknown.
    pub seconds_left: Option<u64>,
    /// The current bottleneck.
    pub limit: HealLimit,
}

/// The bottleneck of a repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HealLimit {
    /// There is nothing to repair.
    Nothing,
    /// Listing the expected shards from the index.
    Index,
    /// Throttling in favour of user requests.
    Users,
    /// Reading from other disks over the network.
    Sources,
    /// Writing to the disk itself.
    Write,
    /// The remaining chunks have too few readable shards; missing disks must return.
    Missing,
}

/// Sets or queries a node's scrub mode. Administrators only.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlScrub {
    /// The disk; `None` for all of the node's disks.
    pub disk: Option<DiskId>,
    /// The new mode; `None` to only query.
    pub mode: Option<ScrubMode>,
}

/// A disk's scrub mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ScrubMode {
    /// Incremental, completing a pass within a month.
    Scheduled,
    /// One full pass, as fast as user load allows.
    Now,
    /// Paused until the node restarts.
    Paused,
}

/// Response to [`ControlScrub`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scrubbed {
    /// Status of the requested disks.
    pub disks: BTreeMap<DiskId, ScrubStatus>,
}

/// A disk's scrub progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScrubStatus {
    /// The current mode.
    pub mode: ScrubMode,
    /// Bytes that this pass has read.
    pub checked: u64,
    /// Corrupt or unreadable regions found.
    pub found: u64,
    /// Complete passes.
    pub passes: u64,
    /// Time of the last complete pass.
    pub last_pass: Option<Millis>,
}
