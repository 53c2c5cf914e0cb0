//! Counts released bytes. Garbage in excess of this total was never meant to be deleted.
//!
//! Owns: the total. Knows nothing of: deduplication, so the total is an upper bound on the space freed.

use kv::Read;
use types::Result;

use super::key;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::row::load;

/// Counts the bytes of a permanently deleted version, object or part.
pub fn release(draft: &mut Draft<'_>, bytes: u64) -> Result<(), Halt> {
    if bytes > 0 && draft.at.level >= proto::command::LEVEL_GC {
        let before: u64 = load(draft, &key::of_released())?.unwrap_or(0);
        draft.put(key::of_released(), &before.saturating_add(bytes));
    }
    Ok(())
}

/// Total bytes ever released by the partition.
pub fn released(state: &dyn Read) -> Result<u64> {
    Ok(load(state, &key::of_released()).map_err(Halt::into_error)?.unwrap_or(0))
}
