//! Chooses the home region of the root and of each tree partition (decision 0043). Pure.

use std::collections::{BTreeMap, BTreeSet};

use env::mutant::Mutant;
use proto::distance::WriteCounts;
use proto::map::{ClusterMap, PartitionKind, ROOT, Role};
use types::{NodeId, PartitionId, RegionId};

use crate::limits::{HOME_SHARE_MIN, HOME_WRITE_COUNT_MIN};

type Assignment = BTreeMap<PartitionId, RegionId>;

/// The origin of writes, as seen by the root leader.
#[derive(Debug, Default)]
pub struct Homes {
    current: WriteCounts,
    /// The last two complete periods, the newer first.
    previous: [WriteCounts; 2],
}

impl Homes {
    /// Counts writes in the current period.
    pub fn count(&mut self, partition: PartitionId, region: RegionId, count: u32) {
        let sum = self.current.entry(partition).or_default().entry(region).or_default();
        *sum = sum.saturating_add(count);
    }

    /// Starts the next period.
    pub fn end_period(&mut self) {
        self.previous.swap(0, 1);
        self.previous[0] = std::mem::take(&mut self.current);
    }

    /// The home changes to apply to the map. A region that is merely down keeps its partitions.
    pub fn changes(&self, map: &ClusterMap, drained: &BTreeSet<NodeId>) -> Assignment {
        let (mut staying, mut live) = (BTreeSet::new(), BTreeSet::new());
        for (id, node) in map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta)) {
            let region = map.region_of(*id);
            if !drained.contains(id)
                && map.regions.all.get(&region).is_some_and(|region| !region.is_evacuating)
            {
                staying.insert(region);
                live.extend(node.up.then_some(region));
            }
        }
        let mut homes = Assignment::new();
        for partition in map.partitions.iter().filter(|partition| partition.kind != PartitionKind::Index) {
            let nearest = || map.voting_regions(partition).into_iter().find(|region| live.contains(region));
            let home = Some(map.home_of(partition)).filter(|home| staying.contains(home)).or_else(nearest);
            homes.extend(home.map(|home| (partition.id, home)));
        }
        let root = homes.remove_entry(&ROOT);
        self.arrange(&mut homes, &live);
        homes.into_iter().chain(root).filter(|(id, home)| map.regions.homes.get(id) != Some(home)).collect()
    }

    /// Moves tree partitions to their writers. Each live region keeps one, so that namespaces can be moved there.
    fn arrange(&self, homes: &mut Assignment, live: &BTreeSet<RegionId>) {
        for region in live {
            if count_in(homes, *region) == 0
                && let Some(spare) = self.spare(homes)
            {
                homes.insert(spare, *region);
            }
        }
        for id in Vec::from_iter(homes.keys().copied()) {
            let Some(wanted) = self.writers_of(id).filter(|region| live.contains(region)) else { continue };
            let left = homes.insert(id, wanted).expect("the id comes from this map");
            if live.contains(&left)
                && count_in(homes, left) == 0
                && let Some(spare) = self.spare(homes)
            {
                // Swap with a partition that loses nothing by it, or else stay.
                let is_free = self.writers_of(spare) != Some(homes[&spare]);
                homes.insert(if is_free { spare } else { id }, left);
            }
        }
    }

    /// The most dispensable partition of a region that has several.
    fn spare(&self, homes: &Assignment) -> Option<PartitionId> {
        let spares = homes.iter().filter(|(_, home)| count_in(homes, **home) > 1);
        let local_writes = |id, home| self.previous[0].get(id).and_then(|counts| counts.get(home));
        let spare =
            spares.min_by_key(|(id, home)| (self.writers_of(**id) == Some(**home), local_writes(*id, *home)));
        spare.map(|(id, _)| *id)
    }

    /// The region that sent most of a partition's writes in both periods.
    fn writers_of(&self, partition: PartitionId) -> Option<RegionId> {
        let [newer, older] = self.previous.each_ref().map(|period| {
            let counts = period.get(&partition)?;
            let total: u64 = counts.values().copied().map(u64::from).sum();
            let (region, _) =
                counts.iter().find(|(_, count)| u64::from(**count) * 100 >= total * HOME_SHARE_MIN)?;
            (total >= HOME_WRITE_COUNT_MIN).then_some(*region)
        });
        newer.filter(|_| newer == older && !Mutant::HomeFixed.is_planted())
    }
}

fn count_in(homes: &Assignment, region: RegionId) -> usize {
    homes.values().filter(|home| **home == region).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The homes of partitions 1, 2 … in three regions, after periods with these (partition, region, writes).
    fn arranged(before: &[u8], writes: &[(u32, u8, u32)], period_count: usize) -> Vec<u8> {
        let mut seen = Homes::default();
        for _ in 0..period_count {
            writes
                .iter()
                .for_each(|(id, region, count)| seen.count(PartitionId(*id), RegionId(*region), *count));
            seen.end_period();
        }
        let mut homes = (1..).map(PartitionId).zip(before.iter().copied().map(RegionId)).collect();
        let live = [0, 1, 2].map(RegionId).into();
        seen.arrange(&mut homes, &live);
        let settled = homes.clone();
        seen.arrange(&mut homes, &live);
        assert_eq!(homes, settled);
        homes.values().map(|home| home.0).collect()
    }

    #[test]
    fn a_home_moves_for_a_clear_and_lasting_majority() {
        let before = [0, 0, 1, 2];
        assert_eq!(arranged(&before, &[(1, 2, 70), (1, 0, 30)], 2), [2, 0, 1, 2]);
        assert_eq!(arranged(&before, &[(1, 2, 69), (1, 0, 31)], 2), before);
        assert_eq!(arranged(&before, &[(1, 2, 9000)], 1), before);
        assert_eq!(arranged(&before, &[(1, 2, 19)], 2), before);
        assert_eq!(arranged(&[0], &[(1, 2, 50)], 2), [2]);
    }

    #[test]
    fn every_region_keeps_a_partition() {
        assert_eq!(arranged(&[0; 4], &[(1, 0, 50)], 2), [0, 1, 2, 0]);
        assert_eq!(arranged(&[0, 1, 2], &[(1, 2, 50)], 2), [2, 1, 0]);
        assert_eq!(arranged(&[0, 1, 2], &[(1, 2, 50), (3, 2, 50)], 2), [0, 1, 2]);
    }
}
