//! Chunk state transitions across GC cycles (I-GC).

use proto::gc::{Fate, Verdict};

use super::*;

impl Bench {
    fn at_level() -> Self {
        let bench = Self::new();
        bench.apply_bytes(&Logged::set_level(LEVEL_GC)).unwrap();
        bench
    }

    /// Runs one cycle in which only the `marked` chunks are in use.
    fn cycle(&self, cycle: u32, marked: &[u32], condemned_by: u32) -> Vec<(u32, Fate)> {
        let cycle = GcEpoch(cycle);
        self.ask::<GcEpoch>(IndexCommand::Advance(cycle.next()));
        let (found, more) = list_candidates(&self.kv, None).unwrap();
        assert!(!more);
        let number = |chunk| (0..9).find(|n| super::chunk(*n) == chunk).unwrap();
        let mut judged: Vec<(u32, GcCandidate, Fate)> = Vec::new();
        for found in found {
            let n = number(found.chunk);
            let fate = found.fate(cycle, marked.contains(&n), GcEpoch(condemned_by));
            judged.extend(fate.map(|fate| (n, found, fate)));
        }
        judged.sort_by_key(|(n, ..)| *n);
        let verdicts = judged.iter().map(|(_, found, fate)| verdict(found, *fate)).collect();
        let done: Vec<bool> = self.ask(IndexCommand::Judge { cycle, verdicts });
        assert!(done.iter().all(|done| *done), "no concurrent change intervened");
        judged.into_iter().map(|(n, _, fate)| (n, fate)).collect()
    }

    fn ask<T: serde::de::DeserializeOwned>(&self, command: IndexCommand) -> T {
        let reply = self.apply_bytes(&Stamped { time: Millis(1), command }.encode());
        answer::decode(&reply.unwrap()).unwrap()
    }
}

fn verdict(found: &GcCandidate, fate: Fate) -> Verdict {
    Verdict { chunk: found.chunk, generation: found.generation, fate }
}

fn written(epoch: u32) -> Generation {
    Generation::new(GcEpoch(epoch), 7)
}

#[test]
fn unreferenced_chunks_are_condemned_in_one_cycle_and_deleted_in_a_later_one() {
    let bench = Bench::at_level();
    bench.apply(register([1, 2, 3].map(|n| new(n, written(0))).into()));
    assert_eq!(bench.cycle(0, &[1], 0), [], "its writer may still reference it");
    assert_eq!(bench.cycle(1, &[1], 0), [(2, Fate::Condemned), (3, Fate::Condemned)]);
    // A pin rescues the chunk, the rows show it, and a late verdict is ignored.
    assert_eq!(bench.apply(IndexCommand::Pin(vec![with_proof(2)]))[0].unwrap().epoch, GcEpoch(2));
    let late = verdict(&list_candidates(&bench.kv, None).unwrap().0[0], Fate::Swept);
    let late = Verdict { chunk: chunk(2), ..late };
    assert_eq!(
        bench.ask::<Vec<bool>>(IndexCommand::Judge { cycle: GcEpoch(2), verdicts: vec![late] }),
        [false]
    );
    assert_eq!(bench.cycle(2, &[1, 2], 0), [], "the grace period is not over");
    assert_eq!(bench.cycle(3, &[1, 2], 1), [(3, Fate::Swept)]);
    assert_eq!(bench.look_up(&[1, 2, 3]), [Pinning::Stale, Pinning::Stale, Pinning::Absent]);
}

#[test]
fn a_chunk_that_is_referenced_again_is_spared() {
    let bench = Bench::at_level();
    bench.apply(register(vec![new(1, written(0))]));
    assert_eq!(bench.cycle(1, &[], 0), [(1, Fate::Condemned)]);
    assert_eq!(bench.cycle(2, &[1], 1), [(1, Fate::Spared)]);
    assert_eq!(bench.row(1).state, ChunkState::Live);
    assert_eq!(bench.cycle(3, &[], 2), [], "it was touched when it was spared");
}

/// A lost chunk cannot be rescued, so its row and flag are removed immediately.
#[test]
fn lost_unreferenced_chunks_are_removed_at_once() {
    let bench = Bench::at_level();
    bench.apply(register(vec![new(1, written(0)), new(2, written(0))]));
    let lost = |n| Amendment { chunk: chunk(n), generation: written(0), event: ChunkEvent::Lost };
    assert_eq!(bench.amend(vec![lost(1), lost(2)]), [true, true]);
    assert_eq!(bench.cycle(1, &[2], 0), [(1, Fate::Condemned)]);
    assert_eq!(bench.flagged(), (vec![chunk(2)], (0, 0, 1)));
}

/// A verdict does not apply to another incarnation.
#[test]
fn a_verdict_does_not_apply_to_a_rewritten_chunk() {
    let bench = Bench::at_level();
    bench.apply(register(vec![new(1, written(0))]));
    let old = list_candidates(&bench.kv, None).unwrap().0[0];
    let lost = Amendment { chunk: chunk(1), generation: written(0), event: ChunkEvent::Lost };
    bench.amend(vec![lost]);
    bench.ask::<GcEpoch>(IndexCommand::Advance(GcEpoch(2)));
    bench.apply(register(vec![new(1, written(2))]));
    let verdicts = vec![verdict(&old, Fate::Condemned)];
    assert_eq!(bench.ask::<Vec<bool>>(IndexCommand::Judge { cycle: GcEpoch(3), verdicts }), [false]);
}

#[test]
fn an_epoch_never_goes_back() {
    let bench = Bench::at_level();
    for (epoch, want) in [(3, 3), (1, 3), (4, 4)] {
        assert_eq!(bench.ask::<GcEpoch>(IndexCommand::Advance(GcEpoch(epoch))), GcEpoch(want));
    }
}

/// A chunk that survived an earlier cycle was in use during it.
#[test]
fn the_age_of_a_chunk_shows_that_it_was_in_use() {
    let found = |epoch| GcCandidate {
        chunk: chunk(1),
        generation: written(epoch),
        touch: GcEpoch(epoch),
        state: ChunkState::Live,
        content: 1,
        disk: 1,
    };
    assert_eq!([0, 1, 2, 3].map(|epoch| found(epoch).was_in_use(GcEpoch(4))), [true, true, false, false]);
}
