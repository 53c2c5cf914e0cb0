//! Takes nodes and disks that joined after a backup into the restored cluster, under the ids that they have.
//!
//! Owns: telling them from those that were removed. An id can be claimed once, and only if the restore skipped it.

use kv::Read;
use proto::command::NewNode;
use proto::location::Location;
use proto::map::StoreInfo;
use proto::restore::{Claim, Readmit};
use types::{DiskId, DiskUuid, NodeId, Result, StoreUuid};

use super::change::{self, Registry};
use super::regions::check_region;
use crate::failure::Failure;
use crate::limits::{READMIT_ID_LEAD_MAX, RESTORE_ID_GAP, RESTORE_STORE_GAP};

/// Whether the request would change the map.
pub fn would_readmit(state: &dyn Read, request: &Readmit) -> Result<bool> {
    let before = super::registry(state).map_err(Failure::into_error)?;
    let mut after = before.clone();
    after.readmit(request)?;
    Ok(after != before)
}

impl Registry {
    /// Adds what may be claimed, and ignores the rest.
    pub(super) fn readmit(&mut self, request: &Readmit) -> Result<()> {
        match &request.claim {
            Claim::Node { node, store_count } => self.readmit_node(request.node, node, *store_count),
            Claim::Disks(disks) => {
                disks.iter().for_each(|disk| self.readmit_disk(request.node, *disk));
                self.check_disk_count(request.node)
            }
        }
    }

    fn readmit_node(&mut self, id: NodeId, new: &NewNode, store_count: u16) -> Result<()> {
        let Some(unclaimed) = &mut self.unclaimed else { return Ok(()) };
        if self.map.nodes.contains_key(&id) || !claim(&mut unclaimed.nodes, &mut self.node_count, id.0) {
            return Ok(());
        }
        self.check_room_for_node()?;
        check_region(&self.map, Location::parse(&new.zone).region)?;
        let mut node = change::node(new);
        // Its present store belongs to the discarded history, so it has to register another.
        let number = store_count.saturating_add(RESTORE_STORE_GAP);
        node.store = node.store.map(|_| StoreInfo { uuid: StoreUuid::default(), number });
        node.confirmed = true;
        self.map.nodes.insert(id, node);
        Ok(())
    }

    fn readmit_disk(&mut self, node: NodeId, (id, uuid, capacity): (DiskId, DiskUuid, u64)) {
        let Some(unclaimed) = self.unclaimed.as_mut().filter(|_| self.map.nodes.contains_key(&node)) else {
            return;
        };
        let map = &self.map;
        let is_taken = match map.disks.iter().find(|(known, disk)| **known == id || disk.uuid == uuid) {
            // It was moved here after the backup.
            Some((known, disk)) => {
                (*known, disk.uuid) == (id, uuid)
                    && disk.node != node
                    && !map.is_readable(id)
                    && map.region_of(disk.node) == map.region_of(node)
            }
            None => claim(&mut unclaimed.disks, &mut self.disk_count, id.0.into()),
        };
        if is_taken {
            self.set_disk(id, node, uuid, capacity);
        }
    }
}

/// Takes an id out of the unclaimed ranges. One beyond the counter comes from an earlier restore that this cluster does
/// not descend from, so its neighbours may be claimed too.
pub(super) fn claim(ranges: &mut Vec<(u64, u64)>, count: &mut u64, id: u64) -> bool {
    if id > *count && id - *count <= READMIT_ID_LEAD_MAX {
        skip(ranges, count, id);
    }
    let Some(at) = ranges.iter().position(|(first, last)| (*first..=*last).contains(&id)) else {
        return false;
    };
    let (first, last) = ranges[at];
    let rest = [(first, id - 1), (id + 1, last)].into_iter().filter(|(first, last)| first <= last);
    ranges.splice(at..=at, rest);
    true
}

/// Moves a counter well past itself and the id `seen`, and leaves the skipped ids to be claimed.
pub(super) fn skip(ranges: &mut Vec<(u64, u64)>, count: &mut u64, seen: u64) {
    let last = seen.max(*count) + RESTORE_ID_GAP;
    ranges.push((*count + 1, last));
    *count = last;
}
