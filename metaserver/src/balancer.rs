//! Chooses where slots move. Pure.
//!
//! Owns: the model of a node's work, and the hysteresis. Each move lowers the sum of the squares of the nodes' work, so
//! under a steady load the moves come to an end.
//! Knows nothing of: load measurement, the mechanics of slot moves.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use proto::map::{ClusterMap, PartitionKind};
use proto::slot_moves::{SLOT_RANGE_COUNT_MAX, SlotLoad};
use types::{NodeId, PartitionId, RegionId, Slot};

use crate::limits::{
    BALANCE_MARGIN_PERCENT, BALANCE_SAMPLE_COUNT, BALANCE_SLOT_COUNT, BALANCE_SLOT_PERCENT_MIN,
};

/// The latest load samples.
#[derive(Debug, Default)]
pub struct LoadHistory(VecDeque<SlotLoad>);

impl LoadHistory {
    /// Adds a sample and returns each slot's lowest recent rate, so that a burst moves nothing.
    pub fn sustained(&mut self, sample: SlotLoad) -> SlotLoad {
        self.0.push_front(sample);
        self.0.resize(BALANCE_SAMPLE_COUNT, SlotLoad::new());
        let lowest = |slot: &Slot| Some((*slot, *self.0.iter().map(|sample| sample.get(slot)).min()??));
        self.0[0].keys().filter_map(lowest).collect()
    }
}

/// Whether any move could shift work between nodes. Half of the map's ranges are left to the operator.
pub fn can_balance(map: &ClusterMap) -> bool {
    let first = map.voters(map.tree_partition(Slot::default()));
    map.tree.ranges.len() < SLOT_RANGE_COUNT_MAX / 2
        && map.of_kind(PartitionKind::Tree).flat_map(|id| map.voters(id)).any(|voter| !first.contains(voter))
}

/// The commits per second that each node applies. Every voter logs and applies every commit of its partition.
fn work(map: &ClusterMap, load: &SlotLoad) -> BTreeMap<NodeId, i64> {
    let mut work = BTreeMap::new();
    for (slot, rate) in load {
        for voter in map.voters(map.tree_partition(*slot)) {
            *work.entry(*voter).or_default() += i64::from(*rate);
        }
    }
    work
}

/// The move that evens out the work most, among those that relieve a node with at least `threshold` commits
/// per second.
pub fn choose_move(map: &ClusterMap, load: &SlotLoad, threshold: u32) -> Option<(Slot, PartitionId)> {
    let work = work(map, load);
    let mut leads = BTreeMap::<_, u64>::new();
    for (slot, rate) in load {
        *leads.entry(map.voters(map.tree_partition(*slot)).first()).or_default() += u64::from(*rate);
    }
    // The work of the nodes that vote in one partition but not in the other.
    let only_in = |one, other| {
        let voters = map.voters(one).iter().filter(|voter| !map.voters(other).contains(voter));
        Vec::from_iter(voters.map(|voter| work.get(voter).copied().unwrap_or(0)))
    };
    let gain = |source, target, rate: i64| {
        let (relieved, burdened) = (only_in(source, target), only_in(target, source));
        let busiest = *relieved.iter().max()?;
        let surplus = relieved.iter().sum::<i64>() - burdened.iter().map(|work| work + rate).sum::<i64>();
        let is_worthwhile = relieved.len() == burdened.len()
            && busiest >= threshold.into()
            && rate * 100 >= busiest * BALANCE_SLOT_PERCENT_MIN
            && surplus * 100 >= busiest * BALANCE_MARGIN_PERCENT;
        is_worthwhile.then(|| surplus.saturating_mul(rate))
    };
    let healthy = BTreeMap::from_iter(
        map.of_kind(PartitionKind::Tree).filter(|id| is_up(map, *id)).map(|id| (id, home(map, id))),
    );
    let mut busy = Vec::from_iter(load);
    busy.sort_by_key(|(_, rate)| Reverse(**rate));
    let mut best = None;
    for (slot, rate) in busy.into_iter().take(BALANCE_SLOT_COUNT) {
        let source = map.tree_partition(*slot);
        for (target, _) in healthy.iter().filter(|(_, home)| healthy.get(&source) == Some(home)) {
            let led = Reverse(leads.get(&map.voters(*target).first()));
            best = best.max(gain(source, *target, (*rate).into()).map(|gain| (gain, led, *slot, *target)));
        }
    }
    best.map(|(.., slot, target)| (slot, target))
}

/// The region that should lead a partition.
pub fn home(map: &ClusterMap, partition: PartitionId) -> Option<RegionId> {
    let preferred = || map.voters(partition).first().map(|leader| map.region_of(*leader));
    map.regions.homes.get(&partition).copied().or_else(preferred)
}

/// The partition for a slot that should be led in `region`. If no partition has its home there, picks one to
/// rehome from the region that has the most.
pub fn choose_in_region(map: &ClusterMap, slot: Slot, region: RegionId) -> PartitionId {
    let own = map.tree_partition(slot);
    let mut by_home = BTreeMap::<_, Vec<PartitionId>>::new();
    map.of_kind(PartitionKind::Tree).for_each(|id| by_home.entry(home(map, id)).or_default().push(id));
    let best_stocked = || by_home.values().max_by_key(|ids| (ids.len(), ids.contains(&own)));
    match by_home.get(&Some(region)).or_else(best_stocked) {
        Some(ids) if !ids.contains(&own) => ids[usize::from(slot.number()) % ids.len()],
        _ => own,
    }
}

fn is_up(map: &ClusterMap, partition: PartitionId) -> bool {
    map.voters(partition).iter().all(|voter| map.nodes.get(voter).is_some_and(|node| node.up))
}

#[cfg(test)]
pub mod tests;
