//! Breadth-first state search, so the first violation found has the shortest trace.

use std::collections::HashSet;
use std::hash::{BuildHasherDefault, Hasher};

use crate::setting::Setting;
use crate::state::{Order, State, Violation};
use crate::{cycle, end, people};

/// One atomic step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    // Collector steps.
    Raise { chunk: usize },
    Fence { partition: usize },
    Snapshot { partition: usize },
    Conclude { chunk: usize },
    Judge { chunk: usize, order: Order },
    JudgeLate { chunk: usize, order: Order },
    Execute { chunk: usize, order: Order },
    Sweep { chunk: usize },
    End,
    // Writer and reader steps.
    Pin { chunk: usize },
    Put { chunk: usize },
    Commit { slot: usize, chunk: usize },
    Copy { slot: usize, to: usize },
    Purge { slot: usize, chunk: usize },
    Open { chunk: usize },
    Tick,
    // Shard steps.
    Write { chunk: usize, generation: u8 },
    Register { chunk: usize, generation: u8 },
    FlagOrphan { chunk: usize, generation: u8 },
    Reclaim { chunk: usize, generation: u8 },
    // Moves and failures.
    MoveSlot { slot: usize, to: usize },
    NewPartition { partition: usize },
    SendTree { slot: usize, to: usize },
    TakeTree { slot: usize },
    LoseMarks { chunk: usize },
}

/// A state's successors.
pub struct Next<'a> {
    pub state: &'a State,
    pub found: &'a mut Vec<(Step, State)>,
}

impl Next<'_> {
    /// Ignores steps that change nothing.
    pub fn add(&mut self, step: Step, change: impl FnOnce(&mut State)) {
        let mut after = *self.state;
        change(&mut after);
        if after != *self.state {
            self.found.push((step, after));
        }
    }
}

/// Returns the number of reachable states, or the shortest trace to one at least as bad as `violation`.
pub fn search(setting: &Setting, violation: Violation) -> Result<usize, Vec<Step>> {
    let first = State::new(setting);
    let mut seen: HashSet<State, BuildHasherDefault<Mixer>> = HashSet::default();
    seen.insert(first);
    // Each state with its predecessor's index.
    let mut reached = vec![(first, 0, Step::End)];
    let (mut at, mut found) = (0, Vec::new());
    while let Some(&(state, ..)) = reached.get(at) {
        if state.violation(setting) >= Some(violation) {
            return Err(trace(&reached, at));
        }
        if violation == Violation::Condemned {
            end::check(&state, setting);
        }
        let mut next = Next { state: &state, found: &mut found };
        cycle::steps(&mut next, setting);
        assert!(!next.found.is_empty(), "the cycle is stuck: {state:?}");
        people::steps(&mut next, setting);
        for (step, after) in found.drain(..) {
            if seen.insert(after) {
                reached.push((after, at, step));
            }
        }
        at += 1;
    }
    Ok(reached.len())
}

fn trace(reached: &[(State, usize, Step)], mut at: usize) -> Vec<Step> {
    let mut steps = Vec::new();
    while at > 0 {
        steps.push(reached[at].2);
        at = reached[at].1;
    }
    steps.reverse();
    steps
}

/// A fast, deterministic hasher.
#[derive(Default)]
struct Mixer(u64);

impl Hasher for Mixer {
    fn finish(&self) -> u64 {
        self.0 ^ (self.0 >> 32)
    }

    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64(u64::from(*byte)));
    }

    fn write_u8(&mut self, n: u8) {
        self.write_u64(n.into());
    }

    fn write_u64(&mut self, n: u64) {
        self.0 = (self.0.rotate_left(5) ^ n).wrapping_mul(0x517c_c1b7_2722_0a95);
    }

    fn write_usize(&mut self, n: usize) {
        self.write_u64(n as u64);
    }

    fn write_isize(&mut self, n: isize) {
        self.write_u64(n as u64);
    }
}
