//! Adapts the state machines of `tree` for `raft`.

mod space;

use std::sync::Arc;

use bytes::Bytes;
use kv::{Overlay, Read};
use raft::StateMachine;
use tree::namespace::{self, NamespaceMachine};
use tree::{Halt, Machine, Replica};
use types::{Error, Result};

use crate::board::Board;
use crate::feed::Feed;
use crate::polls::Polls;
use space::SpaceUse;

/// A machine that a Raft group replicates.
#[derive(Debug)]
pub struct Replicated<M>(pub Arc<Replica<M>>);

impl<M: Machine<Command: SpaceUse>> StateMachine for Replicated<M> {
    fn adds_data(&self, command: &[u8]) -> bool {
        space::adds_data::<M::Command>(command)
    }

    fn apply(&self, state: &mut Overlay<'_>, index: u64, command: &[u8]) -> Result<Bytes> {
        self.0.apply(state, index, command).map_err(Halt::into_error)
    }

    fn skipped(&self, index: u64, reason: &str) -> Bytes {
        tree::encode_refusal(Error::internal(format!(
            "command {index} was skipped by the operator: {reason}"
        )))
    }

    fn applied(&self, _index: u64, _changes: &Overlay<'_>) {
        self.0.machine().applied();
    }

    fn restored(&self, state: &dyn Read) -> Result<()> {
        self.0.restored(state).map_err(Halt::into_error)
    }
}

/// A tree partition's state machine, with change notifications.
#[derive(Debug)]
pub struct NotifyingMachine {
    machine: Replicated<NamespaceMachine>,
    polls: Polls,
    feed: Feed,
    board: Arc<Board>,
}

impl NotifyingMachine {
    /// Reports the changes made by `machine` to `polls`, `feed` and `board`.
    pub fn new(machine: Arc<Replica<NamespaceMachine>>, polls: Polls, feed: Feed, board: Arc<Board>) -> Self {
        Self { machine: Replicated(machine), polls, feed, board }
    }
}

impl StateMachine for NotifyingMachine {
    fn adds_data(&self, command: &[u8]) -> bool {
        self.machine.adds_data(command)
    }

    fn apply(&self, state: &mut Overlay<'_>, index: u64, command: &[u8]) -> Result<Bytes> {
        self.machine.apply(state, index, command)
    }

    fn skipped(&self, index: u64, reason: &str) -> Bytes {
        self.machine.skipped(index, reason)
    }

    fn applied(&self, index: u64, changes: &Overlay<'_>) {
        let moved = tree::moving::moved_slots(changes);
        if !moved.is_empty() {
            self.feed.interrupt(index);
            moved.into_iter().for_each(|slot| self.polls.wake_slot(slot));
            self.board.touch_all();
        }
        let (changed, alarms) = (namespace::changed(changes), namespace::changed_alarms(changes));
        self.feed.note_alarms(index, &alarms);
        self.feed.note(index, &changed);
        self.polls.wake(&changed);
        alarms.into_iter().for_each(|slot| self.polls.wake_slot(slot));
        self.board.touch(namespace::changed_files(changes));
        if namespace::has_due_change(changes) {
            self.board.due.notify_one();
        }
    }

    fn restored(&self, state: &dyn Read) -> Result<()> {
        self.machine.restored(state)?;
        self.feed.reset();
        self.polls.wake_all();
        self.board.touch_all();
        Ok(())
    }
}
