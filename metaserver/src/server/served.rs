//! Keeps reads off the slots that a partition does not serve while they move (I-SLOT).

use env::mutant::Mutant;
use raft::State;
use tree::namespace::ServedSlots;

/// A tree partition's state, restricted to the slots that it serves.
pub(super) fn served(state: &State) -> State {
    if Mutant::SlotUnguarded.is_planted() { state.clone() } else { state.through(ServedSlots::new) }
}
