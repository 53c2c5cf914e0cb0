//! Rebalances the table with the fewest moves after disks are added, drained or removed.

use types::Epoch;

use crate::solver::{NO_VIOLATIONS, Position, Solver, spread};
use crate::topology::CandidateIndex;
use crate::{Candidate, Coding, SlotState, Table, TableChange};

/// Empties disks that may not hold slots, repairs groups that broke a rule when there was no better disk, and
/// moves slots from disks that hold more than their share to those that hold less. Slots that are being
/// backfilled are left alone unless a rule needs them to move.
pub fn rebalance(table: &Table, coding: impl Into<Coding>, disks: &[Candidate], epoch: Epoch) -> TableChange {
    let mut solver = Solver::new(table, coding.into(), disks, epoch);
    empty_lost_disks(&mut solver);
    repair_groups(&mut solver);
    level(&mut solver, Sweep::Moved);
    level_by_detour(&mut solver, Cost::Free);
    level(&mut solver, Sweep::Coordinators);
    level(&mut solver, Sweep::Others);
    level(&mut solver, Sweep::All);
    level_by_detour(&mut solver, Cost::Moves);
    solver.finish()
}

fn empty_lost_disks(solver: &mut Solver<'_>) {
    for position in solver.positions() {
        if solver.holder(position).is_none_or(|disk| !solver.map.may_keep(disk)) {
            solver.replace(position);
        }
    }
}

/// Also relieves full disks. If the limits allow a better placement, a better disk always exists unless it is full,
/// because the limits nest (zone, node, disk).
fn repair_groups(solver: &mut Solver<'_>) {
    // Start from the last slot, since moving slot 0 discards the coordinator's warm state.
    for position in solver.positions().into_iter().rev() {
        let Some(holder) = solver.holder(position).filter(|&disk| solver.map.may_keep(disk)) else {
            continue;
        };
        // `None`: two slots on one disk, which `build` never produces; any other disk is better.
        if (!solver.map.is_live(holder) || solver.violations(position, holder) != Some(NO_VIOLATIONS))
            && let Some((NO_VIOLATIONS, disk)) = solver.best_disk(position)
        {
            solver.move_slot(position, disk);
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Sweep {
    /// Slots that this change has moved already: moving them again costs nothing.
    Moved,
    /// First slots, moved from disks that coordinate too many groups to those that coordinate too few.
    Coordinators,
    /// All slots but the first.
    Others,
    /// All remaining slots.
    All,
}

#[derive(Clone, Copy, PartialEq)]
enum Cost {
    /// Only slots that this change has moved already.
    Free,
    /// Additional moves are allowed.
    Moves,
}

/// Moves slots straight from disks above their target to disks below it.
fn level(solver: &mut Solver<'_>, sweep: Sweep) {
    let cost = if sweep == Sweep::Moved { Cost::Free } else { Cost::Moves };
    let mut underfull = Vec::from_iter(solver.map.live());
    for source in overfull_disks(solver) {
        underfull.retain(|&disk| solver.held(disk) < solver.target[disk]);
        for position in movable_slots(solver, source, cost) {
            if solver.held(source) <= solver.target[source] {
                break;
            }
            let wanted = match sweep {
                Sweep::Coordinators => {
                    position.1 == 0 && solver.held_first[source] > solver.target_first[source]
                }
                Sweep::Others => position.1 > 0,
                Sweep::Moved | Sweep::All => true,
            };
            if wanted && let Some(target) = emptiest(solver, &underfull, position, sweep) {
                solver.move_slot(position, target);
            }
        }
    }
}

fn overfull_disks(solver: &Solver<'_>) -> Vec<CandidateIndex> {
    solver.map.live().filter(|&disk| solver.held(disk) > solver.target[disk]).collect()
}

/// The slots that a disk can give up: first those that this change moved to it, then the rest in an order
/// that mixes groups.
fn movable_slots(solver: &Solver<'_>, disk: CandidateIndex, cost: Cost) -> Vec<Position> {
    let is_movable = |slot: &Position| {
        solver.is_moved(*slot) || (cost == Cost::Moves && solver.slot(*slot).state == SlotState::Serving)
    };
    let mut slots: Vec<Position> = solver.slots_of(disk).filter(is_movable).collect();
    slots.sort_by_cached_key(|&slot| (!solver.is_moved(slot), spread(slot, disk)));
    slots
}

/// The most underfilled of these disks that may take the slot.
fn emptiest(
    solver: &Solver<'_>,
    disks: &[CandidateIndex],
    position: Position,
    sweep: Sweep,
) -> Option<CandidateIndex> {
    let lacks = |disk: CandidateIndex| solver.target[disk].saturating_sub(solver.held(disk));
    let lacks_first = |disk: CandidateIndex| solver.target_first[disk] > solver.held_first[disk];
    let mut best = None;
    for &disk in
        disks.iter().filter(|&&disk| lacks(disk) > 0 && (sweep != Sweep::Coordinators || lacks_first(disk)))
    {
        let rank = Some((lacks(disk) * 1_000_000 / solver.target[disk], spread(position, disk), disk));
        if rank > best && solver.fits(position, disk) {
            best = rank;
        }
    }
    best.map(|(.., disk)| disk)
}

/// If no slot of an overfull disk fits an underfull one, routes through a third disk. Extra moves are made
/// only for an imbalance above one per cent.
fn level_by_detour(solver: &mut Solver<'_>, cost: Cost) {
    let lacks = |solver: &Solver<'_>, disk: CandidateIndex| {
        let tolerated = if cost == Cost::Free { 0 } else { solver.target[disk] / 100 };
        solver.held(disk) + tolerated < solver.target[disk]
    };
    let underfull: Vec<CandidateIndex> = solver.map.live().filter(|&disk| lacks(solver, disk)).collect();
    let mut donors = surplus_slots(solver, cost);
    for target in underfull {
        while !donors.is_empty() && lacks(solver, target) && detour_to(solver, target, &donors, cost) {
            donors = surplus_slots(solver, cost);
        }
    }
}

fn surplus_slots(solver: &Solver<'_>, cost: Cost) -> Vec<Position> {
    overfull_disks(solver).into_iter().flat_map(|disk| movable_slots(solver, disk, cost)).collect()
}

fn detour_to(solver: &mut Solver<'_>, target: CandidateIndex, donors: &[Position], cost: Cost) -> bool {
    let thirds: Vec<CandidateIndex> = solver.map.live().filter(|&disk| disk != target).collect();
    for third in thirds {
        let second =
            movable_slots(solver, third, cost).into_iter().find(|&position| solver.fits(position, target));
        let Some(second) = second else { continue };
        let may_follow = |position: &Position| {
            position.0 != second.0 && solver.holder(*position) != Some(third) && solver.fits(*position, third)
        };
        if let Some(first) = donors.iter().copied().find(may_follow) {
            solver.move_slot(second, target);
            solver.move_slot(first, third);
            return true;
        }
    }
    false
}
