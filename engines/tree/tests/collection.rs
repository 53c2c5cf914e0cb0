//! Goal: garbage collection deletes nothing that is referenced or being read, and deletes all garbage
//! promptly (I-GC). Method: exhaustive search of a protocol model. Each rule is disabled once, which must
//! cause a violation.
//!
//! Epochs fence the collector from writers without clocks or locks. `cycle.rs` models the collector and
//! `people.rs` everyone else. State counts are exact, so that a search cannot shrink unnoticed.

#[path = "collection/cycle.rs"]
mod cycle;
#[path = "collection/end.rs"]
mod end;
#[path = "collection/people.rs"]
mod people;
#[path = "collection/search.rs"]
mod search;
#[path = "collection/setting.rs"]
mod setting;
#[path = "collection/state.rs"]
mod state;

use search::search;
use setting::Mutant::{self, *};
use setting::Setting;
use state::Violation;

/// Writers and the collector, with two partitions of one slot each.
const WRITERS: Setting = Setting {
    chunks: 1,
    slots: 2,
    partitions: 2,
    owners: [0, 1, 1],
    copies: false,
    moves_slots: false,
    moves_trees: false,
    loses_marks: false,
    has_late_orders: false,
    has_readers: false,
    has_orphans: false,
    has_nodes: false,
    has_barrier: false,
    broken: &[],
};
const FAILURES: Setting = Setting { loses_marks: true, has_late_orders: true, ..WRITERS };
const READERS: Setting = Setting { slots: 1, partitions: 1, has_readers: true, ..FAILURES };
const ORPHANS: Setting = Setting { slots: 1, partitions: 1, has_orphans: true, loses_marks: true, ..WRITERS };
const NODES: Setting = Setting { chunks: 2, has_nodes: true, ..WRITERS };
const COPIES: Setting = Setting { slots: 3, owners: [0, 0, 1], copies: true, ..WRITERS };
/// One more partition than slots, so there is always one that can be replaced by a new one.
const SLOTS: Setting = Setting { partitions: 3, copies: true, moves_slots: true, ..WRITERS };
const TREES: Setting = Setting { moves_trees: true, ..WRITERS };

/// Asserts that every state is safe, and the number of states.
#[track_caller]
fn assert_safe(setting: Setting, states: usize) {
    match search(&setting, Violation::Condemned) {
        Ok(found) => assert_eq!(found, states, "states of {setting:?}"),
        Err(steps) => panic!("a chunk that is needed is condemned in {setting:?}:\n{}", lines(&steps)),
    }
}

/// Asserts that disabling these rules loses a needed chunk, and the minimum number of steps.
#[track_caller]
fn assert_loses_data(setting: Setting, broken: &'static [Mutant], steps: usize) {
    match search(&Setting { broken, ..setting }, Violation::Lost) {
        Ok(states) => panic!("{broken:?} does no harm in {states} states of {setting:?}"),
        Err(found) => assert_eq!(found.len(), steps, "steps with {broken:?}:\n{}", lines(&found)),
    }
}

fn lines(steps: &[search::Step]) -> String {
    steps.iter().enumerate().map(|(at, step)| format!("{:3}. {step:?}\n", at + 1)).collect()
}

#[test]
fn writers_and_the_collector() {
    assert_safe(Setting { chunks: 2, loses_marks: true, ..WRITERS }, 89_756);
    assert_safe(FAILURES, 1_962);
    assert_loses_data(WRITERS, &[NoFence], 18);
    assert_loses_data(WRITERS, &[PinWithoutTouch], 25);
    assert_loses_data(FAILURES, &[MarksForgotten], 25);
}

/// The second marking is redundant while all other rules hold. It is defence in depth.
#[test]
fn the_second_marking_is_a_safety_net() {
    assert_safe(Setting { broken: &[SweepWithoutSecondMarking], ..FAILURES }, 1_966);
    assert_safe(Setting { broken: &[SweepWithoutSecondMarking], ..READERS }, 1_187);
    let late = Setting { broken: &[FenceAfterSnapshot], ..WRITERS };
    assert_eq!(search(&late, Violation::Lost), Ok(1_752));
    assert_loses_data(WRITERS, &[FenceAfterSnapshot, SweepWithoutSecondMarking], 15);
}

/// References are copied within a partition, so marking must read it from one snapshot.
#[test]
fn copies_need_no_receipt() {
    assert_safe(COPIES, 1_234);
    assert_loses_data(COPIES, &[SnapshotInPages], 30);
}

#[test]
fn readers_get_a_grace_period() {
    assert_safe(READERS, 1_183);
    assert_loses_data(READERS, &[SweepWithoutGrace], 19);
    assert_loses_data(READERS, &[SweepByGeneration], 30);
    // The second marking protects references, but not readers whose reference is removed.
    assert_loses_data(READERS, &[FenceAfterSnapshot], 21);
}

#[test]
fn shards_without_a_row() {
    assert_safe(ORPHANS, 3_724);
    assert_loses_data(ORPHANS, &[ReclaimTooEarly], 5);
    assert_loses_data(Setting { chunks: 2, ..ORPHANS }, &[ReclaimByHearsay], 6);
    assert_loses_data(ORPHANS, &[RowBeforeEpoch], 6);
    assert_loses_data(ORPHANS, &[IndexAdoptsSmallerEpoch], 7);
}

/// A manifest node's receipt requires receipts for all its entries.
#[test]
fn manifest_nodes() {
    assert_safe(NODES, 30_762);
    assert_loses_data(NODES, &[PinOfNode], 32);
}

#[test]
fn slots_move() {
    assert_safe(SLOTS, 11_250);
    assert_loses_data(SLOTS, &[CoverageByPartition], 31);
    assert_loses_data(SLOTS, &[OnlyMovedSlotMarkedAgain], 30);
    assert_loses_data(SLOTS, &[MovedSlotNotMarkedAgain], 29);
    // If references stay in their slots, a scanned slot needs no rescan.
    assert_safe(Setting { copies: false, broken: &[MovedSlotNotMarkedAgain], ..SLOTS }, 8_928);
}

/// A slot carries the higher fence along, so a new partition's initial fence does not matter. With a barrier,
/// either rule suffices.
#[test]
fn fences_of_slots_that_move() {
    const READ: Setting = Setting { has_readers: true, ..SLOTS };
    const BARRIER: Setting = Setting { has_barrier: true, ..READ };
    assert_safe(READ, 41_118);
    assert_safe(Setting { broken: &[NewPartitionAtZero], ..READ }, 72_543);
    assert_loses_data(READ, &[AdoptSmallerFence], 29);
    assert_safe(Setting { broken: &[AdoptSmallerFence], ..BARRIER }, 20_127);
    assert_loses_data(BARRIER, &[AdoptSmallerFence, NewPartitionAtZero], 29);
}

#[test]
fn subtrees_move() {
    assert_safe(TREES, 8_210);
    assert_safe(Setting { slots: 3, partitions: 3, owners: [0, 1, 2], ..TREES }, 278_144);
    assert_loses_data(TREES, &[MoveWithoutRoot], 27);
    assert_loses_data(TREES, &[TombstoneDroppedEarly], 27);
    assert_loses_data(TREES, &[TombstoneCountedFromLeaving], 34);
    // If all fences are raised before any scan, the first fence after the move is late enough.
    assert_safe(Setting { has_barrier: true, broken: &[TombstoneDroppedEarly], ..TREES }, 3_986);
}

#[test]
fn slots_and_subtrees_move() {
    const BOTH: Setting = Setting { moves_trees: true, ..SLOTS };
    assert_safe(Setting { copies: false, broken: &[MovedSlotNotMarkedAgain], ..BOTH }, 149_856);
    assert_loses_data(BOTH, &[TombstoneDroppedByAdoption, NewPartitionAhead], 30);
}

#[test]
fn everything_at_once() {
    assert_safe(
        Setting { moves_slots: true, moves_trees: true, copies: true, has_readers: true, ..FAILURES },
        450_794,
    );
}
