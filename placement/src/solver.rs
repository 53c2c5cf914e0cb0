//! Working state for changing a table: slot holders, constraint checks, and the only function that moves a
//! slot.

use std::collections::BTreeSet;

use types::Epoch;

use crate::topology::{CandidateIndex, Limits, Topology};
use crate::{Candidate, Coding, PgSlot, SlotState, Table, TableChange};

/// Position of a slot: group and index in it.
pub(crate) type Position = (usize, usize);

/// The rules that placing a slot on a disk would break, worst first; smaller is better. Callers use `None`
/// for a disk already in the group.
pub(crate) type RuleViolations = (bool, bool, bool);

/// Nothing is broken.
pub(crate) const NO_VIOLATIONS: RuleViolations = (false, false, false);

/// How full a disk would be with one more slot, in millionths of its target.
#[derive(Clone, Copy)]
struct Fill {
    /// With a slot 0, for which the groups that it coordinates count too.
    first: usize,
    other: usize,
}

pub(crate) struct Solver<'a> {
    pub(crate) map: Topology<'a>,
    /// The width and limits of the former profile.
    former: Option<(usize, Limits)>,
    /// Epoch of the resulting map.
    epoch: Epoch,
    /// The table before and after the change.
    before: &'a Table,
    pub(crate) table: Table,
    /// Holder of each slot; `None` for a disk that is not in the map any more.
    pub(crate) holders: Vec<Vec<Option<CandidateIndex>>>,
    /// Actual and target slots per disk, in total and for index 0, whose holder coordinates the group.
    slots_of: Vec<BTreeSet<Position>>,
    pub(crate) target: Vec<usize>,
    pub(crate) held_first: Vec<usize>,
    pub(crate) target_first: Vec<usize>,
    /// Cached, since every choice looks at all disks.
    fills: Vec<Fill>,
}

impl<'a> Solver<'a> {
    pub(crate) fn new(table: &'a Table, coding: Coding, disks: &'a [Candidate], epoch: Epoch) -> Self {
        let Coding { profile, former } = coding;
        let former = former.map(|former| (former.n(), Topology::new(former, disks).limits));
        let map = Topology::new(profile, disks);
        let holders: Vec<Vec<Option<CandidateIndex>>> =
            table.pgs.iter().map(|slots| slots.iter().map(|slot| map.index(slot.disk)).collect()).collect();
        let mut slots_of = vec![BTreeSet::new(); map.disks.len()];
        for (pg, slots) in holders.iter().enumerate() {
            for (index, holder) in slots.iter().enumerate() {
                if let Some(disk) = holder {
                    slots_of[*disk].insert((pg, index));
                }
            }
        }
        let held: Vec<usize> = slots_of.iter().map(BTreeSet::len).collect();
        let held_first =
            slots_of.iter().map(|slots| slots.iter().filter(|slot| slot.1 == 0).count()).collect();
        let target = map.targets(table.pgs.len(), &held);
        let n = profile.n();
        let target_first = target.iter().map(|target| target.div_ceil(n)).collect();
        let mut solver = Self {
            map,
            former,
            epoch,
            before: table,
            table: table.clone(),
            holders,
            slots_of,
            target,
            held_first,
            target_first,
            fills: Vec::new(),
        };
        solver.fills = (0..held.len()).map(|disk| solver.fill(disk)).collect();
        solver
    }

    pub(crate) fn positions(&self) -> Vec<Position> {
        let counts = self.holders.iter().map(Vec::len).enumerate();
        counts.flat_map(|(pg, count)| (0..count).map(move |index| (pg, index))).collect()
    }

    /// Number of slots that a disk holds.
    pub(crate) fn held(&self, disk: CandidateIndex) -> usize {
        self.slots_of[disk].len()
    }

    pub(crate) fn slots_of(&self, disk: CandidateIndex) -> impl Iterator<Item = Position> + '_ {
        self.slots_of[disk].iter().copied()
    }

    pub(crate) fn slot(&self, (pg, index): Position) -> PgSlot {
        self.table.pgs[pg][index]
    }

    pub(crate) fn holder(&self, (pg, index): Position) -> Option<CandidateIndex> {
        self.holders[pg][index]
    }

    /// The rules broken by moving the slot to `disk`. Counts only the group's slots that can stay where they
    /// are. `None` if the group already uses that disk.
    pub(crate) fn violations(&self, position: Position, disk: CandidateIndex) -> Option<RuleViolations> {
        let all = self.violations_within(position, disk, (self.map.profile.n(), self.map.limits))?;
        let former = self.former.filter(|(width, _)| position.1 < *width);
        let first =
            former.map_or(Some(NO_VIOLATIONS), |former| self.violations_within(position, disk, former))?;
        Some((all.0 || first.0, all.1 || first.1, all.2 || first.2))
    }

    /// The same among a group's first `width` slots.
    fn violations_within(
        &self,
        (pg, index): Position,
        disk: CandidateIndex,
        (width, limits): (usize, Limits),
    ) -> Option<RuleViolations> {
        let (node, zone) = (self.map.node_of[disk], self.map.zone_of[disk]);
        let (mut on_node, mut in_zone, mut in_rack) = (0, 0, 0);
        for (other, holder) in self.holders[pg].iter().take(width).enumerate() {
            let Some(holder) = holder.filter(|_| other != index) else { continue };
            if holder == disk {
                return None;
            }
            if self.map.may_keep(holder) {
                on_node += usize::from(self.map.node_of[holder] == node);
                in_zone += usize::from(self.map.zone_of[holder] == zone);
                in_rack += usize::from(self.map.rack_of[holder] == self.map.rack_of[disk]);
            }
        }
        Some((on_node >= limits.node, in_zone >= limits.zone, in_rack >= limits.rack))
    }

    pub(crate) fn fits(&self, position: Position, disk: CandidateIndex) -> bool {
        self.violations(position, disk) == Some(NO_VIOLATIONS)
    }

    /// The best live disk for a slot other than its holder: the one that breaks the fewest rules, then the
    /// emptiest for its weight.
    pub(crate) fn best_disk(&self, position: Position) -> Option<(RuleViolations, CandidateIndex)> {
        let (mut best, holder) = (None, self.holder(position));
        for disk in self.map.live().filter(|&disk| holder != Some(disk)) {
            let Fill { first, other } = self.fills[disk];
            let rank = (if position.1 == 0 { first } else { other }, spread(position, disk));
            // The rules cost more than the rank, and few of a large cluster's disks can still win.
            if best.is_some_and(|(violations, best, _)| violations == NO_VIOLATIONS && best <= rank) {
                continue;
            }
            let choice = self.violations(position, disk).map(|violations| (violations, rank, disk));
            best = best.into_iter().chain(choice).min();
        }
        best.map(|(violations, _, disk)| (violations, disk))
    }

    fn fill(&self, disk: CandidateIndex) -> Fill {
        let part = |held: usize, target: usize| (held + 1) * 1_000_000 / target.max(1);
        let all = part(self.held(disk), self.target[disk]);
        Fill { first: all + part(self.held_first[disk], self.target_first[disk]), other: all }
    }

    /// Moves a slot to another disk, which must then be backfilled. Moving it again within one change is
    /// free: only its initial and final disks matter.
    pub(crate) fn move_slot(&mut self, position: Position, target: CandidateIndex) {
        assert!(self.map.is_live(target), "a slot moves to a disk that may take it");
        debug_assert!(
            self.violations(position, target).is_some(),
            "no two slots of a group share a disk (I-PLACE)"
        );
        let old = self.before.pgs[position.0][position.1];
        let source = self.holder(position);
        let target_id = self.map.disks[target].id;
        // A holder that was still being backfilled cannot be the source. Its predecessor is, unless the slot
        // returns there.
        let previous = match old.previous {
            Some(previous) if old.state == SlotState::Syncing && previous != target_id => previous,
            _ => old.disk,
        };
        let returns = self.map.index(previous).is_none_or(|disk| self.map.disks[disk].down);
        let new = PgSlot {
            disk: target_id,
            state: SlotState::Syncing,
            previous: Some(previous),
            returns,
            since: self.epoch,
        };
        self.set(position, if target_id == old.disk { old } else { new });
        self.holders[position.0][position.1] = Some(target);
        if let Some(source) = source {
            let held = self.slots_of[source].remove(&position);
            assert!(held, "holders and slots_of agree");
            self.held_first[source] -= usize::from(position.1 == 0);
            self.fills[source] = self.fill(source);
        }
        let new = self.slots_of[target].insert(position);
        assert!(new, "a slot has one holder");
        self.held_first[target] += usize::from(position.1 == 0);
        self.fills[target] = self.fill(target);
    }

    /// Whether this change gave the slot a new holder.
    pub(crate) fn is_moved(&self, position: Position) -> bool {
        self.before.pgs[position.0][position.1].disk != self.slot(position).disk
    }

    pub(crate) fn set(&mut self, (pg, index): Position, slot: PgSlot) {
        self.table.pgs[pg][index] = slot;
    }

    /// Starts a backfill on the current holder.
    pub(crate) fn refill(&mut self, position: Position) {
        let slot = self.slot(position);
        self.set(position, PgSlot { state: SlotState::Syncing, since: self.epoch, ..slot });
    }

    /// Gives a slot whose holder is lost to the best disk; without one, the slot stays where it is and is `Offline`.
    pub(crate) fn replace(&mut self, position: Position) {
        match self.best_disk(position) {
            Some((_, disk)) => self.move_slot(position, disk),
            None => {
                let slot = self.slot(position);
                let down = self.holder(position).is_none_or(|disk| self.map.disks[disk].down);
                // A drained disk that still answers keeps serving.
                if down {
                    self.set(position, PgSlot { state: SlotState::Offline, ..slot });
                }
            }
        }
    }

    pub(crate) fn finish(self) -> TableChange {
        let promised = self.map.promised_limits();
        let relaxed = (0..self.holders.len()).filter(|&pg| self.is_over(pg, promised)).count();
        let moved = self.positions().into_iter().filter(|&position| self.is_moved(position)).count();
        assert_eq!(self.table.pgs.len(), self.before.pgs.len(), "a change moves slots but never adds groups");
        TableChange { table: self.table, moved, relaxed }
    }

    /// True when a group has more slots on a node or in a zone than `limits` allow.
    fn is_over(&self, pg: usize, limits: Limits) -> bool {
        let count = |domain: &[usize], of: CandidateIndex| {
            self.holders[pg].iter().flatten().filter(|&&disk| domain[disk] == domain[of]).count()
        };
        self.holders[pg].iter().flatten().any(|&disk| {
            count(&self.map.node_of, disk) > limits.node || count(&self.map.zone_of, disk) > limits.zone
        })
    }
}

/// A fixed shuffle: breaks ties differently for each slot, so that a lost disk is rebuilt by many others.
pub(crate) fn spread((pg, index): Position, disk: CandidateIndex) -> u64 {
    shuffle((pg as u64) << 40 ^ (index as u64) << 32 ^ disk as u64)
}

/// splitmix64's output function: a permutation of the 64-bit numbers with no visible pattern.
pub(crate) fn shuffle(number: u64) -> u64 {
    let mut z = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    z = (z ^ z >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    z = (z ^ z >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ z >> 31
}

#[cfg(test)]
mod tests {
    use types::{DiskId, Epoch, NodeId, Profile};

    use super::*;

    fn disks(down: u32) -> Vec<Candidate> {
        let disk = |id: u32| Candidate {
            id: DiskId(id),
            node: NodeId(id.into()),
            zone: "z".into(),
            rack: String::new(),
            weight: 1,
            usable: true,
            is_full: false,
            down: id == down,
        };
        (1..=4).map(disk).collect()
    }

    /// One group on disks 1 to 3; moves its first slot to the disk with this index.
    fn move_first(disks: &[Candidate], target: CandidateIndex) -> TableChange {
        let table = Table { pgs: vec![(1..=3).map(|id| PgSlot::serving(DiskId(id))).collect()] };
        let mut solver = Solver::new(&table, Profile { k: 2, m: 1 }.into(), disks, Epoch(7));
        solver.move_slot((0, 0), target);
        solver.finish()
    }

    #[test]
    fn a_slot_that_moves_remembers_where_its_shards_are() {
        let change = move_first(&disks(1), 3);
        let want = PgSlot {
            disk: DiskId(4),
            state: SlotState::Syncing,
            previous: Some(DiskId(1)),
            returns: true,
            since: Epoch(7),
        };
        assert_eq!((change.table.pgs[0][0], change.moved), (want, 1));
        assert!(!move_first(&disks(2), 3).table.pgs[0][0].returns, "its disk is up, so the move is planned");
        let home = move_first(&disks(2), 0);
        assert_eq!((home.table.pgs[0][0], home.moved), (PgSlot::serving(DiskId(1)), 0));
    }

    #[test]
    #[should_panic(expected = "a slot moves to a disk that may take it")]
    fn no_slot_moves_to_a_disk_that_is_down() {
        move_first(&disks(4), 3);
    }

    /// Golden values: different numbers would give different tables on different nodes (I-PLACE).
    #[test]
    fn the_shuffle_is_splitmix64() {
        assert_eq!(shuffle(0), 0xe220_a839_7b1d_cdaf);
        assert_eq!(shuffle(0x9e37_79b9_7f4a_7c15), 0x6e78_9e6a_a1b9_65f4);
        assert_eq!(spread((3, 2), 1), shuffle(3 << 40 ^ 2 << 32 ^ 1));
    }
}
