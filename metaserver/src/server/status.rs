//! Status reporting for this node's partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use proto::backup::BackupStatus;
use proto::index::IndexStats;
use raft::GroupStatus;
use types::PartitionId;

use super::Metaserver;

/// The state of what protects the data. Only the root leader has the optional parts.
#[derive(Clone, Debug, Default)]
pub struct Protection {
    /// Automatic backups.
    pub backups: Option<BackupStatus>,
    /// Garbage collection.
    pub gc: Option<GcFigures>,
    /// The regions, if the cluster has any.
    pub regions: Option<RegionFigures>,
    /// How long content has waited for its second region, in each namespace that this node leads and that lags.
    pub copy_lags: Vec<Duration>,
}

/// The state of garbage collection.
#[derive(Clone, Copy, Debug, Default)]
pub struct GcFigures {
    /// Time since the last cycle ended, if known.
    pub age_ms: Option<u64>,
    /// How long ago the period ran out.
    pub overdue_ms: u64,
    /// An operator has paused it.
    pub is_paused: bool,
    /// The last attempt at a cycle failed.
    pub is_failing: bool,
    /// Bytes of unexpected garbage that have stopped it.
    pub excess: u64,
}

/// The state of the regions.
#[derive(Clone, Debug, Default)]
pub struct RegionFigures {
    /// Whether each is up, by name.
    pub are_up: BTreeMap<String, bool>,
    /// Number of regions that take new content.
    pub writable_count: u64,
    /// Existing content has yet to be copied after a change.
    pub is_auditing: bool,
    /// Referenced chunks that the last audit found in no reachable region.
    pub missing: u64,
}

impl Metaserver {
    pub(super) fn region_figures(&self) -> Option<RegionFigures> {
        self.require_root_leader().ok()?;
        let map = self.map.borrow().clone();
        let is_up = |id| map.store(id).is_ok_and(|store| store.is_up());
        map.has_regions().then(|| RegionFigures {
            are_up: map.regions.all.iter().map(|(id, region)| (region.name.clone(), is_up(*id))).collect(),
            writable_count: map.writable_regions().len() as u64,
            is_auditing: !map.is_audited(),
            missing: map.regions.audit.missing,
        })
    }

    /// Status of the local replicas.
    pub fn partitions(&self) -> BTreeMap<PartitionId, GroupStatus> {
        let ids = self.host.groups().into_iter().map(|group| group.id());
        ids.filter_map(|id| Some((id, self.host.status(id)?))).collect()
    }

    /// Statistics of the index partitions that this node leads.
    pub fn index_stats(&self) -> BTreeMap<PartitionId, IndexStats> {
        let indexes: Vec<_> = self.indexes().iter().map(|(id, index)| (*id, index.clone())).collect();
        let stats = |(id, index): (PartitionId, std::sync::Arc<tree::Replica<tree::index::IndexMachine>>)| {
            let group = self.host.group(id).filter(|group| group.is_leader())?;
            Some((id, group.read(|state| index.machine().stats(state)).ok()?))
        };
        indexes.into_iter().filter_map(stats).collect()
    }

    /// Number of pending journal long polls.
    pub fn poll_count(&self) -> usize {
        self.polls.count()
    }

    /// Total number of long poll wake-ups.
    pub fn poll_woken_count(&self) -> u64 {
        self.polls.woken()
    }
}
