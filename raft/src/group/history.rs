//! Reads applied commands back from the log, for as long as it has them.

use bytes::Bytes;
use openraft::EntryPayload;
use types::Result;

use super::Group;
use crate::codec;
use crate::engine::Commands;
use crate::limits::LOG_READ_SIZE_MAX;
use crate::log::EntryId;

/// A position in a group's log, which is the same on every replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPosition {
    /// The term of the last entry.
    pub term: u64,
    /// The index of that entry, which may hold several commands.
    pub entry: u64,
    /// The number of commands up to it.
    pub commands: u64,
}

/// Consecutive commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandRun {
    /// Those that an operator has skipped are empty.
    pub commands: Vec<Bytes>,
    /// Where they end.
    pub end: LogPosition,
}

impl Group {
    /// The position of the last entry that is applied here.
    pub fn applied_position(&self) -> LogPosition {
        let meta = self.store.meta();
        let EntryId { term, index } = meta.log.as_ref().map(EntryId::from).unwrap_or_default();
        LogPosition { term, entry: index, commands: meta.commands }
    }

    /// Some of the commands between a position and an applied one. `None` if the log has been trimmed there, or has
    /// another entry, as it may after a recovery. May read files.
    pub fn commands_between(&self, after: LogPosition, applied: LogPosition) -> Result<Option<CommandRun>> {
        if after.entry >= applied.entry {
            return Ok((after == applied).then(|| CommandRun { commands: Vec::new(), end: after }));
        }
        let last = EntryId { term: after.term, index: after.entry };
        let entries = self.log.read(self.id, last.index + 1, applied.entry + 1, LOG_READ_SIZE_MAX)?;
        if !self.log.has_entry(self.id, last)
            || entries.first().is_none_or(|first| first.id.index != last.index + 1)
        {
            return Ok(None);
        }
        let (mut run, skipped) = (CommandRun { commands: Vec::new(), end: after }, self.skipped()?);
        for entry in entries {
            (run.end.term, run.end.entry) = (entry.id.term, entry.id.index);
            if let EntryPayload::Normal(Commands(commands)) = codec::decode_entry(entry)?.payload {
                for command in commands {
                    run.end.commands += 1;
                    run.commands.push(if skipped.contains_key(&run.end.commands) {
                        Bytes::new()
                    } else {
                        command
                    });
                }
            }
        }
        Ok(Some(run))
    }
}
