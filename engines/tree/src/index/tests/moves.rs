//! A span of the index arrives with exactly its rows, and only one partition answers for it (I-SLOT). Recoding changes
//! a chunk's shards and nothing else.

use proto::growth::SplitCommand;
use proto::slot_moves::{SlotCommand, SlotStep, SlotStepDone};
use types::{ErrorCode, ErrorKind};

use super::*;
use crate::moving::{ServedSlots, latest_span};

const EVERYTHING: (ChunkId, ChunkId) = (ChunkId([0; 32]), ChunkId([0xff; 32]));

fn partition() -> Bench {
    let bench = Bench::new();
    bench.apply_bytes(&Logged::set_level(LEVEL_GROWTH)).unwrap();
    bench
}

fn ask<T: serde::de::DeserializeOwned>(bench: &Bench, command: IndexCommand) -> Result<T> {
    answer::decode(&bench.apply_bytes(&Stamped { time: Millis(1), command }.encode()).unwrap())
}

/// Every third chunk lacks a shard.
fn store(bench: &Bench, chunks: impl IntoIterator<Item = u32>) -> Result<Vec<Touched>> {
    let lacking = |n: u32| Vec::from_iter(n.is_multiple_of(3).then_some(Exception { slot: 0, disk: None }));
    let chunks = chunks.into_iter().map(|n| (new(n, Generation(1)), lacking(n))).collect();
    ask(bench, IndexCommand::Register { epoch: Epoch(1), chunks })
}

fn step(bench: &Bench, id: u64, (first, last): (u16, u16), step: SlotStep) -> Result<SlotStepDone> {
    let [slot, last] = [first, last].map(|number| Slot::new(number).unwrap());
    ask(bench, IndexCommand::Split(SplitCommand::Transfer(SlotCommand { id, slot, step }, last)))
}

fn is_upper(n: &u32) -> bool {
    chunk(*n).id.slot().number() >= 8192
}

fn served(bench: &Bench) -> ServedSlots<IndexRows, Overlay<'_>> {
    ServedSlots::new(Overlay::new(&bench.kv))
}

#[test]
fn half_of_the_index_moves_while_chunks_are_stored() {
    let (source, target, upper) = (partition(), partition(), (8192, 16_383));
    store(&source, 0..6000).unwrap();
    assert_eq!(step(&target, 1, upper, SlotStep::Open), Ok(SlotStepDone::Wants(0)));
    let mut count = 6000;
    for number in 0.. {
        let Ok(SlotStepDone::Page(page)) = step(&source, 1, upper, SlotStep::Export(number)) else {
            panic!()
        };
        let is_last = page.seal.is_some();
        step(&target, 1, upper, SlotStep::Import(page)).unwrap();
        if is_last {
            break;
        }
        assert_eq!(target.machine().stats(&served(&target)).unwrap().chunks, 0, "they count at the source");
        store(&source, count..count + 20).unwrap();
        count += 20;
    }
    assert!(count >= 6040, "the rows took several pages");

    let (moved, stayed) = (0..count).partition::<Vec<u32>, _>(is_upper);
    let refusals = |bench: &Bench| {
        let write = store(bench, [stayed[0], moved[0]]).err();
        let read = look_up_entries(&served(bench), &[chunk(moved[0])]).err();
        [write, read, must_serve(&bench.kv, EVERYTHING).err()].map(|error| error.and_then(|e| e.code()))
    };
    let elsewhere = [Some(ErrorCode::ChunkIsElsewhere); 3];
    for undecided in [&source, &target] {
        // A reader waits for the decision where it is.
        let read = look_up_entries(&served(undecided), &[chunk(moved[0])]);
        assert_eq!(read.unwrap_err().kind(), ErrorKind::StaleEpoch);
        assert_eq!(refusals(undecided), [elsewhere[0], None, elsewhere[2]]);
    }
    step(&target, 1, upper, SlotStep::Serve).unwrap();
    while step(&source, 1, upper, SlotStep::Erase) == Ok(SlotStepDone::More) {}
    assert_eq!(refusals(&source), elsewhere);
    for (bench, chunks) in [(&source, stayed), (&target, moved)] {
        let stats = bench.machine().stats(&bench.kv).unwrap();
        let thin = chunks.iter().filter(|n| n.is_multiple_of(3)).count();
        assert_eq!((stats.chunks, stats.thin), (chunks.len() as u64, thin as u64));
        let flagged = std::iter::successors(
            Some(list_known(&bench.kv, EVERYTHING, None, true).unwrap()),
            |(page, more)| {
                more.then(|| {
                    list_known(&bench.kv, EVERYTHING, page.last().map(|last| last.stored.chunk), true)
                        .unwrap()
                })
            },
        );
        assert_eq!(flagged.map(|(page, _)| page.len()).sum::<usize>(), thin);
        assert!(!bench.look_up(&chunks).contains(&Pinning::Absent));
        crate::digest_of(proto::map::PartitionKind::Index, &bench.kv).unwrap();
    }
}

#[test]
fn a_late_step_touches_no_slot_of_a_later_move() {
    let bench = partition();
    step(&bench, 2, (11, 12), SlotStep::Export(0)).unwrap();
    let current = latest_span(&bench.kv).unwrap();
    assert_eq!(step(&bench, 1, (10, 20), SlotStep::Erase).unwrap_err().kind(), ErrorKind::Conflict);
    assert_eq!(step(&bench, 1, (30, 40), SlotStep::Erase), Ok(SlotStepDone::Done));
    assert_eq!(latest_span(&bench.kv), Ok(current));
}

#[test]
fn a_new_partition_inherits_the_fences() {
    let bench = partition();
    let _: SlotStepDone =
        ask(&bench, IndexCommand::Split(SplitCommand::Inherit(Epoch(2), GcEpoch(5)))).unwrap();
    assert_eq!(store(&bench, [1]).unwrap_err().kind(), ErrorKind::StaleEpoch);
    assert_eq!(touch_epoch(&bench.kv), Ok(GcEpoch(6)));
}

#[test]
fn only_the_expected_generation_is_recoded() {
    let bench = partition();
    store(&bench, [3, 6]).unwrap();
    bench.set_state(3, ChunkState::Condemned(GcEpoch(0)));
    let recode = |n, from, to| {
        let to =
            StoredChunk { locator: Locator::Slots(Layout::Shard { k: 4, m: 2 }), ..new(n, Generation(to)) };
        let command = IndexCommand::Recode { epoch: Epoch(1), from: Generation(from), to: (to, Vec::new()) };
        ask::<bool>(&bench, command).unwrap()
    };
    assert_eq!(
        [recode(3, 9, 2), recode(3, 1, 2), recode(3, 1, 2), recode(3, 1, 4), recode(4, 1, 2)],
        [false, true, true, false, false]
    );
    assert_eq!(
        (bench.row(3).generation, bench.row(3).state),
        (Generation(2), ChunkState::Condemned(GcEpoch(0)))
    );
    assert_eq!(bench.flagged().0, [chunk(6)]);
    bench.set_epoch(2);
    assert!(!recode(6, 1, 2), "its new shards may have been deleted as orphans");
}
