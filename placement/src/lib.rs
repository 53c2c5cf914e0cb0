//! Chooses the disks of placement groups, and the voters of partitions.
//!
//! Owns: the table "placement group -> ordered sticky slots" and its changes: build, substitute, rebalance,
//! split and widen. Two slots of a group never share a disk. As far as the disks allow, they do not share a node
//! either, and at most `m` share a rack or zone (I-PLACE).
//! Knows nothing of: connections, disk contents, the causes of disk outages. Pure integer arithmetic over
//! ordered collections: it runs inside the replicated state machine and gives the same result on every node.

mod build;
mod check;
mod grow;
mod rebalance;
mod solver;
mod spare_selector;
mod substitute;
mod topology;
mod voters;

use serde::{Deserialize, Serialize};
use types::{DiskId, Epoch, NodeId, PgId, Profile};

pub use build::build;
pub use check::{Violation, check};
pub use grow::{split, widen};
pub use rebalance::rebalance;
pub use spare_selector::{Spare, SpareSelector};
pub use substitute::substitute;
pub use voters::regional::{RegionalSet, change_regional_voters, voters_per_region};
pub use voters::{Availability, VoterCandidate, VoterSet, change_voters};

/// A disk as placement sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Candidate {
    /// Its id in the cluster map.
    pub id: DiskId,
    /// The containing node.
    pub node: NodeId,
    /// The zone its node is in.
    pub zone: String,
    /// The rack its node is in; empty if the node shares no rack with another.
    pub rack: String,
    /// Its share of the slots is proportional to this, normally its capacity in bytes.
    pub weight: u64,
    /// May hold slots: it is in the map, and neither drained nor removed.
    pub usable: bool,
    /// Gets no further slots, and gives up those that another disk can take without breaking a rule.
    pub is_full: bool,
    /// Unreachable for long enough that its slots must move.
    pub down: bool,
}

/// The profiles of the chunks in a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coding {
    /// The profile of new chunks, which has a shard in every slot.
    pub profile: Profile,
    /// The profile of chunks that have yet to be recoded. Its rules hold too, among a group's first slots.
    pub former: Option<Profile>,
}

impl From<Profile> for Coding {
    fn from(profile: Profile) -> Self {
        Self { profile, former: None }
    }
}

/// Whether the slot's disk has all its shards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SlotState {
    /// The disk has every shard of the slot.
    Serving,
    /// The disk accepts new shards while older ones are backfilled.
    Syncing,
    /// The disk is down and has no substitute.
    Offline,
}

/// One position in a group: shard `i` of every stripe in the group is on the disk of slot `i`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PgSlot {
    /// The disk that holds it.
    pub disk: DiskId,
    /// Whether the slot's disk has all its shards.
    pub state: SlotState,
    /// While `Syncing`: the previous holder, which still has the older shards.
    pub previous: Option<DiskId>,
    /// The slot left `previous` only because that disk was down. It moves back if the disk returns before the
    /// backfill is done, which copies far less.
    pub returns: bool,
    /// While `Syncing`: the epoch in which the backfill began. The completion must quote it.
    pub since: Epoch,
}

/// The placement table. Slot order is significant and stable: a slot only ever changes its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    /// The slots of each group, by [`PgId`].
    pub pgs: Vec<Vec<PgSlot>>,
}

/// A new table, and what it costs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableChange {
    /// The table after the change.
    pub table: Table,
    /// Number of slots whose holder changed.
    pub moved: usize,
    /// Groups with less fault tolerance than the profile promises, because too few nodes or zones are up: two
    /// slots on one node, or more than `m` in a zone. Zones are ignored in a single-zone cluster.
    pub relaxed: usize,
}

impl PgSlot {
    /// A slot whose holder has all its shards.
    pub fn serving(disk: DiskId) -> Self {
        Self { disk, state: SlotState::Serving, previous: None, returns: false, since: Epoch(0) }
    }

    /// Whether its holder has all its shards.
    pub fn is_serving(&self) -> bool {
        self.state == SlotState::Serving
    }
}

impl Table {
    /// The slots of a group; empty for a group that is not in the table.
    pub fn slots(&self, pg: PgId) -> &[PgSlot] {
        self.pgs.get(usize::from(pg.0)).map_or(&[], Vec::as_slice)
    }

    /// Marks a slot as complete. Returns false and changes nothing unless `disk` has been backfilling
    /// continuously since the given epoch.
    pub fn finish_sync(&mut self, pg: PgId, index: usize, disk: DiskId, since: Epoch) -> bool {
        match self.pgs.get_mut(usize::from(pg.0)).and_then(|slots| slots.get_mut(index)) {
            Some(slot) if slot.disk == disk && slot.state == SlotState::Syncing && slot.since == since => {
                *slot = PgSlot::serving(disk);
                true
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests;
