//! The liveness half of I-GC: once writes stop, garbage is collected promptly.

use crate::search::{Next, Step};
use crate::setting::Setting;
use crate::state::{CYCLE, Chunk, GRACE, Marking, Row, State, Tombstone, bit};
use crate::{cycle, people};

/// From any state between cycles, three more cycles with their grace periods remove all garbage. Two suffice
/// for chunks that were untouched since the last cycle began and have no tombstone.
pub fn check(state: &State, setting: &Setting) {
    let is_idle = |chunk: &Chunk| chunk.epoch == CYCLE && chunk.marking == Marking::NEW;
    if !state.chunks.iter().all(is_idle) || state.fences.iter().any(|fence| *fence >= CYCLE) {
        return;
    }
    let kept = state.roots(setting, u8::MAX);
    let mut now = *state;
    for cycles in 1..=3 {
        run_cycle(&mut now, setting);
        let roots = now.roots(setting, u8::MAX);
        for (at, chunk) in now.chunks.iter().enumerate().filter(|(at, _)| roots & bit(*at) == 0) {
            let is_young = matches!(state.chunks[at].row, Row::Live { touch: CYCLE.., .. });
            let is_due = cycles == 3 || cycles == 2 && !is_young && kept & bit(at) == 0;
            assert!(!is_due || chunk.row == Row::Absent, "garbage after {cycles} cycles: {state:?}");
        }
    }
    let is_clean = |chunk: &Chunk| chunk.shards.on_disk & !chunk.own() == 0;
    assert!(now.chunks.iter().all(is_clean), "orphans stay: {state:?}");
    assert!(now.slots.iter().all(|slot| slot.tombstone == Tombstone::Nothing), "tombstones stay: {state:?}");
}

/// Delivers in-flight messages, then runs a full cycle and its grace period.
fn run_cycle(state: &mut State, setting: &Setting) {
    let mut found = Vec::new();
    let mut last = None;
    while last != Some(Step::End) {
        let mut next = Next { state, found: &mut found };
        people::arrive(&mut next, setting);
        cycle::steps(&mut next, setting);
        let (step, after) = found[0];
        found.clear();
        *state = after;
        last = Some(step);
    }
    if setting.has_readers {
        (0..GRACE).for_each(|_| state.tick());
    }
}
