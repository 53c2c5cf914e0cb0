//! Applies a partition's log on one node, command by command (I-DET).
//!
//! Owns: the partition's feature level, handling commands unknown to this build, and command atomicity.

use bytes::Bytes;
use kv::{Overlay, Read};
use proto::command::{Command, LEVEL_NEWEST, Logged, Stamped};
use types::{Error, FeatureLevel, Millis, PartitionId, Result};

use crate::answer;
use crate::draft::{At, Draft};
use crate::failure::{Halt, refuse};
use crate::level::{self, LEVEL};

/// The state machine of one kind of partition.
pub trait Machine: Send + Sync + 'static {
    /// The command type.
    type Command: Command;

    /// Applies one command and returns its encoded response. Must be deterministic in the state, index and
    /// command.
    fn carry_out(&self, draft: &mut Draft<'_>, command: Self::Command) -> Result<Bytes, Halt>;

    /// Adapts the rows to the feature level that the partition has just reached from another. Must be deterministic.
    fn raised(&self, _draft: &mut Draft<'_>, _from: FeatureLevel) -> Result<(), Halt> {
        Ok(())
    }

    /// Called once all applied commands are visible in the rows.
    fn applied(&self) {}

    /// Rebuilds what the machine keeps in memory after its whole state was opened or replaced.
    fn restored(&self, _state: &dyn Read) -> Result<(), Halt> {
        Ok(())
    }

    /// The canonical encoding of a row at this feature level, independent of compression and stored version.
    fn canonical(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt>;
}

/// A partition's machine on this node.
#[derive(Debug)]
pub struct Replica<M> {
    /// The partition's id.
    partition: PartitionId,
    /// The newest feature level that this build supports.
    newest: FeatureLevel,
    machine: M,
}

impl<M: Machine> Replica<M> {
    /// Creates a replica of `partition` for this build.
    pub fn new(partition: PartitionId, machine: M) -> Self {
        Self { partition, newest: LEVEL_NEWEST, machine }
    }

    /// Creates a replica that emulates a build supporting only levels up to `newest`.
    #[must_use]
    pub fn with_max_level(mut self, newest: FeatureLevel) -> Self {
        self.newest = newest;
        self
    }

    /// Read access to the state machine.
    pub fn machine(&self) -> &M {
        &self.machine
    }

    /// Applies the `index`-th command of the partition. A halt leaves `state` as it was.
    pub fn apply(&self, state: &mut Overlay<'_>, index: u64, logged: &[u8]) -> Result<Bytes, Halt> {
        let (changes, answer) = self.draft(&*state, index, logged).map_err(|halt| {
            halt.context(format!("partition {} stops before command {index}", self.partition))
        })?;
        state.absorb(changes);
        Ok(answer)
    }

    fn draft(&self, state: &dyn Read, index: u64, logged: &[u8]) -> Result<(kv::Changes, Bytes), Halt> {
        let level = level::level_within(state, self.newest)?;
        let at = At { index, time: Millis(0), level };
        match Logged::read(logged).map_err(unreadable)? {
            Logged::SetLevel(wanted) if wanted > self.newest => Err(level::too_old(wanted, self.newest)),
            Logged::SetLevel(wanted) => {
                let mut draft = Draft::new(state, at);
                let reached = wanted.max(level);
                draft.put(LEVEL, &reached);
                if reached > level {
                    draft.at.level = reached;
                    self.machine.raised(&mut draft, level)?;
                }
                self.conclude(state, draft, answer::encode(&Ok(reached)))
            }
            // No build proposes this. Builds reject it alike whether or not they know the command.
            Logged::Command { level: needed, .. } if needed > level => {
                let refused = refuse::<()>(Error::invalid(format!(
                    "the command needs feature level {needed}, partition {} is at {level}",
                    self.partition
                )));
                Ok((Draft::new(state, at).into_changes(), answer::of(refused)?))
            }
            Logged::Command { level: needed, body } => {
                let stamped: Stamped<M::Command> = proto::decode(body).map_err(unreadable)?;
                if stamped.command.level() != needed {
                    return Err(unreadable(Error::invalid(format!("it does not belong to level {needed}"))));
                }
                let mut draft = Draft::new(state, At { time: stamped.time, ..at });
                let answer = self.machine.carry_out(&mut draft, stamped.command)?;
                self.conclude(state, draft, answer)
            }
        }
    }

    /// Refuses a command that tried to delete kept data without a clearance. A halt would stop every replica, and again
    /// at each start.
    fn conclude(
        &self,
        state: &dyn Read,
        mut draft: Draft<'_>,
        answer: Bytes,
    ) -> Result<(kv::Changes, Bytes), Halt> {
        let Some(breach) = draft.breach() else { return Ok((draft.into_changes(), answer)) };
        draft.clear();
        // What the machine remembers may stem from the dropped changes.
        self.machine.restored(state)?;
        Ok((draft.into_changes(), answer::encode::<()>(&Err(breach))))
    }

    /// Rebuilds in-memory state after the state was opened or replaced. Halts if this build is too old or
    /// cannot read it.
    pub fn restored(&self, state: &dyn Read) -> Result<(), Halt> {
        let restored = level::level_within(state, self.newest).and_then(|_| self.machine.restored(state));
        restored.map_err(|halt| halt.context(format!("partition {}", self.partition)))
    }
}

/// The halt for a row in an unknown table.
pub fn unknown_table(key: &[u8]) -> Halt {
    Halt::new(Error::corrupt(format!(
        "no table of this partition has the key {}: update this node, or let its state be replaced",
        key.escape_ascii()
    )))
}

/// Not `Corrupt`: the state is intact, and so is the log, which has checksums of its own.
fn unreadable(error: Error) -> Halt {
    Halt::new(Error::internal(format!(
        "its command cannot be read ({}): update this node, or, if no build can read it, skip it on every voter",
        error.message()
    )))
}
