//! Distances between regions, and what they mean for the voters of a partition (decision 0043).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use types::{PartitionId, RegionId};

use crate::limits::{ROUND_TRIP_MS_DEFAULT, ROUND_TRIP_MS_MAX};
use crate::map::{ClusterMap, Partition};

/// Write requests by partition and by the region of their client.
pub type WriteCounts = BTreeMap<PartitionId, BTreeMap<RegionId, u32>>;

/// A meta node's observations, for the root leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportTraffic {
    /// Round-trip times from its region that are missing or outdated in the map.
    pub round_trips_ms: BTreeMap<RegionId, u32>,
    /// The writes that it has committed since its last report.
    pub writes: WriteCounts,
}

impl ClusterMap {
    /// The round trip to expect between two regions.
    pub fn round_trip(&self, from: RegionId, to: RegionId) -> Duration {
        let ms = self.regions.round_trip_ms(from, to).unwrap_or(ROUND_TRIP_MS_DEFAULT);
        Duration::from_millis(ms.min(ROUND_TRIP_MS_MAX).into())
    }

    /// The longest round trip between a partition's voters; zero within one region.
    pub fn round_trip_among_voters(&self, partition: PartitionId) -> Duration {
        self.round_trip_among(self.voters(partition).iter().map(|voter| self.region_of(*voter)).collect())
    }

    /// The longest round trip in the cluster; zero without regions.
    pub fn round_trip_max(&self) -> Duration {
        self.round_trip_among(self.regions.all.keys().copied().collect())
    }

    fn round_trip_among(&self, regions: BTreeSet<RegionId>) -> Duration {
        let all = regions.iter().flat_map(|from| regions.iter().map(|to| self.round_trip(*from, *to)));
        all.max().unwrap_or_default()
    }

    /// The region that should lead a root or tree partition. Without an assigned home, it stays where it is.
    pub fn home_of(&self, partition: &Partition) -> RegionId {
        let assigned = self.regions.homes.get(&partition.id).copied();
        assigned.unwrap_or_else(|| self.region_of(partition.preferred_leader()))
    }

    /// The regions that may vote in a partition: its home first, then by distance. An index stays in its own region.
    pub fn voting_regions(&self, partition: &Partition) -> Vec<RegionId> {
        if let Ok(store) = self.store_of(partition.id) {
            return vec![store.region];
        }
        let home = self.home_of(partition);
        let active = self.regions.all.iter().filter(|(_, region)| !region.is_evacuating);
        let mut regions = Vec::from_iter(active.map(|(id, _)| *id));
        regions.sort_by_key(|id| (*id != home, self.round_trip(home, *id)));
        regions
    }
}
