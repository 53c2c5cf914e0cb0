//! Chooses where slots move. Pure.
//!
//! Owns: the model of a node's work, and the hysteresis. Each move or pair of moves lowers the sum of the squares of the
//! nodes' work, so under a steady load the moves come to an end.
//! Knows nothing of: load measurement, the mechanics of slot moves.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

use proto::map::{ClusterMap, PartitionKind};
use proto::slot_moves::{SLOT_RANGE_COUNT_MAX, SlotLoad};
use types::{NodeId, PartitionId, RegionId, Slot};

use crate::limits::{
    BALANCE_DETOUR_COUNT, BALANCE_MARGIN_PERCENT, BALANCE_SAMPLE_COUNT, BALANCE_SLOT_COUNT,
    BALANCE_SLOT_PERCENT_MIN,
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

/// Each busy slot's rate and partition.
type Places = BTreeMap<Slot, (u32, PartitionId)>;

fn places(map: &ClusterMap, load: &SlotLoad) -> Places {
    load.iter().map(|(slot, rate)| (*slot, (*rate, map.tree_partition(*slot)))).collect()
}

/// The commits per second that each node applies. Every voter logs and applies every commit of its partition.
fn work(map: &ClusterMap, places: &Places) -> BTreeMap<NodeId, i64> {
    let mut work = BTreeMap::new();
    for (rate, partition) in places.values() {
        for voter in map.voters(*partition) {
            *work.entry(*voter).or_default() += i64::from(*rate);
        }
    }
    work
}

/// A possible move. The greater one is the better.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Move {
    /// Half of what it takes off the sum of the squares; it may be negative.
    gain: i64,
    /// What the target's leader leads already.
    led: Reverse<u64>,
    slot: Slot,
    target: PartitionId,
    /// The least gain that is worth a move.
    margin: i64,
}

/// The move that evens out the work most, among those that relieve a node with at least `threshold` commits
/// per second. If none is worthwhile by itself, it may be the first of two.
pub fn choose_move(map: &ClusterMap, load: &SlotLoad, threshold: u32) -> Option<(Slot, PartitionId)> {
    let best = |moves: &[Move]| moves.iter().copied().filter(|it| it.gain >= it.margin).max();
    let now = places(map, load);
    let mut first = moves(map, &now, threshold);
    let chosen = best(&first).or_else(|| {
        first.sort_unstable_by_key(|it| Reverse(*it));
        let with_second = |first: &Move| {
            let mut then = now.clone();
            then.entry(first.slot).and_modify(|(_, partition)| *partition = first.target);
            let second = best(&moves(map, &then, threshold))?;
            Some(Move {
                gain: first.gain.saturating_add(second.gain),
                margin: first.margin + second.margin,
                ..*first
            })
        };
        best(&Vec::from_iter(first.iter().take(BALANCE_DETOUR_COUNT).filter_map(with_second)))
    });
    chosen.map(|it| (it.slot, it.target))
}

/// The moves that take a fair part of its work off a busy node.
fn moves(map: &ClusterMap, places: &Places, threshold: u32) -> Vec<Move> {
    let work = work(map, places);
    let mut leads = BTreeMap::<_, u64>::new();
    for (rate, partition) in places.values() {
        *leads.entry(map.voters(*partition).first()).or_default() += u64::from(*rate);
    }
    // The work of the nodes that vote in one partition but not in the other.
    let only_in = |one, other| {
        let voters = map.voters(one).iter().filter(|voter| !map.voters(other).contains(voter));
        Vec::from_iter(voters.map(|voter| work.get(voter).copied().unwrap_or(0)))
    };
    let judge = |slot, source, target, rate: i64| {
        let (relieved, burdened) = (only_in(source, target), only_in(target, source));
        let busiest = *relieved.iter().max()?;
        let surplus = relieved.iter().sum::<i64>() - burdened.iter().map(|work| work + rate).sum::<i64>();
        let is_possible = relieved.len() == burdened.len()
            && busiest >= threshold.into()
            && rate * 100 >= busiest * BALANCE_SLOT_PERCENT_MIN;
        let led = Reverse(leads.get(&map.voters(target).first()).copied().unwrap_or(0));
        let margin = (busiest.saturating_mul(rate) / 100 * BALANCE_MARGIN_PERCENT).max(1);
        is_possible.then(|| Move { gain: surplus.saturating_mul(rate), led, slot, target, margin })
    };
    let healthy = BTreeMap::from_iter(
        map.of_kind(PartitionKind::Tree).filter(|id| is_up(map, *id)).map(|id| (id, home(map, id))),
    );
    let mut busy = Vec::from_iter(places);
    busy.sort_by_key(|(_, (rate, _))| Reverse(*rate));
    let mut moves = Vec::new();
    for (slot, (rate, source)) in busy.into_iter().take(BALANCE_SLOT_COUNT) {
        let targets = healthy.iter().filter(|(_, home)| healthy.get(source) == Some(home));
        moves.extend(targets.filter_map(|(target, _)| judge(*slot, *source, *target, (*rate).into())));
    }
    moves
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
