//! Which rows of an index partition move with a slot, and what a new partition inherits (I-SLOT).

use proto::command::{IndexCommand, LEVEL_GROWTH};
use proto::growth::SplitCommand;
use proto::slot_moves::SlotStepDone;
use types::{Error, ErrorCode, Slot};

use super::filter::Filters;
use super::{judge, row};
use crate::digest::Digest;
use crate::draft::Draft;
use crate::failure::{Failure, Halt};
use crate::moving::{self, Slotted, slotted};

/// The rows of an index partition.
#[derive(Clone, Copy, Debug)]
pub struct IndexRows;

impl Slotted for IndexRows {
    fn indexes() -> Vec<u8> {
        vec![row::FLAG, row::TOTALS]
    }

    fn slot_of(key: &[u8]) -> Option<Slot> {
        match *key {
            [0xff, 0xff, row::TOTALS, high, low] => Slot::new(u16::from_be_bytes([high, low])),
            _ => row::chunk_of_key(key).or_else(|| row::chunk_of_flag(key)).map(|chunk| chunk.id.slot()),
        }
    }

    fn measure(key: &[u8], value: &[u8]) -> Result<(Digest, usize), Halt> {
        // The level is fixed, since a partition's may rise during a move.
        let (plain, mut digest) = (row::canonical_of(key, value, LEVEL_GROWTH)?, Digest::default());
        digest.add(key, &plain);
        Ok((digest, key.len() + plain.len()))
    }

    /// A request to the index names its partition, so it has to be made anew.
    fn not_served(slot: Slot) -> Error {
        slotted::not_served(slot).with_code(ErrorCode::ChunkIsElsewhere)
    }
}

/// The slots that a command changes.
pub fn slots_of(command: &IndexCommand) -> Vec<Slot> {
    match command {
        IndexCommand::Register { chunks, .. } | IndexCommand::RegisterSent { chunks, .. } => {
            chunks.iter().map(|(new, _)| new.chunk.id.slot()).collect()
        }
        IndexCommand::PinSent(chunks) => chunks.iter().map(|(chunk, ..)| chunk.id.slot()).collect(),
        IndexCommand::Pin(chunks) => chunks.iter().map(|(chunk, _)| chunk.id.slot()).collect(),
        IndexCommand::Amend(amendments) => amendments.iter().map(|each| each.chunk.id.slot()).collect(),
        IndexCommand::Judge { verdicts, .. } => verdicts.iter().map(|each| each.chunk.id.slot()).collect(),
        IndexCommand::Recode { to: (new, _), .. } => vec![new.chunk.id.slot()],
        IndexCommand::Fence(_)
        | IndexCommand::Advance(_)
        | IndexCommand::Split(_)
        | IndexCommand::ForgetSent(_) => Vec::new(),
    }
}

/// Applies a step of a split.
pub fn advance_split(
    draft: &mut Draft<'_>,
    filters: &Filters,
    command: SplitCommand,
) -> Result<SlotStepDone, Failure> {
    match command {
        SplitCommand::Transfer(command, last) => {
            let mut arrived = Vec::new();
            let done = moving::carry_out::<IndexRows>(draft, command, Some(last), &mut |_, key, _| {
                arrived.extend(row::chunk_of_key(key).map(|chunk| chunk.id));
                Ok(())
            })?;
            filters.insert(&arrived);
            Ok(done)
        }
        SplitCommand::Inherit(epoch, gc_epoch) => {
            row::raise_fence(draft, epoch)?;
            // A cycle may be running that does not know this partition, and has advanced the others.
            judge::advance(draft, gc_epoch.next())?;
            Ok(SlotStepDone::Done)
        }
    }
}
