//! The rules for growing, and the course of a split.

use expect_test::expect;
use proto::command::LEVEL_GROWTH;
use proto::growth::{Growth, Split};
use proto::slot_moves::{SlotChange, SlotLedger};

use super::*;
use crate::golden;

fn cluster(nodes: u64) -> Bench {
    let bench = Bench::new(nodes);
    bench.apply_bytes(&Logged::set_level(LEVEL_GROWTH)).unwrap();
    fill(&bench);
    bench
}

/// Reports slots as filled until none is left.
fn fill(bench: &Bench) {
    loop {
        let (map, mut slots) = (bench.map(), Vec::new());
        for (pg, group) in (0..).map(PgId).zip(map.placement_groups()) {
            let unfilled = (0..).zip(group).filter(|(_, slot)| !slot.is_serving());
            slots.extend(unfilled.map(|(slot, it)| FilledSlot { pg, slot, disk: it.disk, since: it.since }));
        }
        if slots.is_empty() {
            return;
        }
        bench.change(MapChange::FinishSync { slots });
    }
}

fn grow(bench: &Bench, change: GrowthChange) -> Result<(), ErrorKind> {
    bench.try_change(MapChange::Grow(change), 1).map(drop).map_err(|e| e.kind())
}

fn in_progress(bench: &Bench) -> Growth {
    super::super::growth(&bench.0).unwrap()
}

#[test]
fn a_profile_only_widens_and_one_change_follows_another() {
    let bench = cluster(12);
    let (former, wide) = (bench.map().profile, Profile { k: 6, m: 3 });
    let change = |k, m| grow(&bench, GrowthChange::Profile(Profile { k, m }));
    assert_eq!((change(1, 1), change(20, 4)), (Err(ErrorKind::Invalid), Err(ErrorKind::Invalid)));
    assert_eq!(change(6, 3), Ok(()));
    let changed = bench.map();
    assert_eq!((changed.profile, in_progress(&bench).former), (wide, Some(former)));
    assert_eq!((change(6, 3), bench.map()), (Ok(()), changed.clone()), "a retry changes nothing");
    assert_eq!(change(8, 4), Err(ErrorKind::Conflict));
    assert_eq!(grow(&bench, GrowthChange::PgCount(2 * changed.pg_count)), Err(ErrorKind::Conflict));
    fill(&bench);
    assert_eq!((in_progress(&bench).former, change(8, 4)), (None, Ok(())));
}

#[test]
fn a_profile_that_tolerates_less_needs_force() {
    let bench = cluster(12);
    let check =
        |k, m, force| check_profile(&bench.0, Profile { k, m }, force).map_err(|e| e.message().to_owned());
    assert_eq!((check(6, 3, false), check(8, 2, true)), (Ok(()), Ok(())));
    assert!(check(8, 2, false).unwrap_err().contains("survives the loss of 1 zone"));
    assert!(check(10, 4, true).unwrap_err().contains("needs 14 disks"));
    let tight = Bench::new(7);
    tight.change(MapChange::RegisterDisks { node: NodeId(1), disks: vec![(DiskUuid([99; 16]), 1000)] });
    fill(&tight);
    let refusal = check_profile(&tight.0, Profile { k: 6, m: 2 }, false).unwrap_err();
    assert!(refusal.message().contains("needs 7 disks for writing"), "{refusal}");
}

#[test]
fn placement_groups_only_split() {
    let bench = cluster(9);
    let count = bench.map().pg_count;
    let outcomes = [count / 2, count * 3, 1 << 15, count * 4]
        .map(|count| grow(&bench, GrowthChange::PgCount(count)).is_ok());
    assert_eq!((outcomes, bench.map().pg_count), ([false, false, false, true], count * 4));
}

#[test]
fn partitions_double_up_to_the_limit_and_share_the_slots_evenly() {
    let bench = cluster(3);
    for kind in [PartitionKind::Tree, PartitionKind::Index] {
        let count = || bench.map().of_kind(kind).count() as u32;
        assert_eq!(grow(&bench, GrowthChange::Partitions(kind, 2 * count() + 1)), Err(ErrorKind::Invalid));
        while count() < PARTITION_COUNT_MAX {
            let doubled = GrowthChange::Partitions(kind, 2 * count());
            assert_eq!([grow(&bench, doubled), grow(&bench, doubled)], [Ok(()); 2]);
            while let Some(split) = in_progress(&bench).splits.pop() {
                let begin = SlotChange::BeginSpan(split.next_span(&bench.map()).unwrap(), split.child);
                let id = bench.ok::<SlotLedger>(RootCommand::Slots(begin.clone())).count;
                bench.ok::<SlotLedger>(RootCommand::Slots(SlotChange::Commit { id, frozen_at: 1 }));
                bench.ok::<SlotLedger>(RootCommand::Slots(SlotChange::End(id)));
                assert_eq!(bench.ok::<SlotLedger>(RootCommand::Slots(begin)).current, None, "a late retry");
            }
        }
        let map = bench.map();
        assert!(map.of_kind(kind).all(|id| map.slot_count(id) == 64 && map.slots_of(id).len() == 1));
        assert_eq!(grow(&bench, GrowthChange::Partitions(kind, count() + 1)), Err(ErrorKind::Invalid));
    }
}

#[test]
fn the_record_of_growth_is_frozen() {
    let founders = [types::ReplicaId::new(NodeId(3), 1)].into();
    let splits = vec![Split { parent: PartitionId(1), child: PartitionId(9), founders }];
    let span = types::Slot::new(300).map(|last| (7, last));
    let growth = Growth { former: Some(Profile { k: 4, m: 2 }), splits, span };
    golden::check::<RootMachine>(
        &[golden::row("growth", row::GROWTH, &growth)],
        expect![[r#"
        growth: 78 = 0101000104020101090181800c0107ac02
    "#]],
    );
}
