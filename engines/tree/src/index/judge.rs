//! Decides and applies the fate of chunks in a GC cycle (I-GC).
//!
//! Owns: applying a verdict only if the chunk is unchanged, so that a concurrent pin rescues it. Knows
//! nothing of: mark sets.

use kv::{Order, Read};
use proto::block::ChunkKind;
use proto::gc::{Fate, Verdict};
use proto::index::{ChunkState, KnownChunk};
use types::{ChunkId, ChunkKey, GcEpoch, Generation, Result, Slot};

use super::row::{self, ChunkRow, TotalsRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::FILTER_PAGE_COUNT;
use crate::replica::unknown_table;
use crate::row::{decode, load, scan_page};

/// The chunk fields that a GC cycle needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GcCandidate {
    /// The chunk concerned.
    pub chunk: ChunkKey,
    /// The generation that a verdict applies to.
    pub generation: Generation,
    /// The epoch of its last touch.
    pub touch: GcEpoch,
    /// The chunk's availability.
    pub state: ChunkState,
    /// File bytes; 0 for a manifest node.
    pub content: u64,
    /// Size on disk in bytes.
    pub disk: u64,
}

impl GcCandidate {
    /// The chunk's fate in a cycle; `None` for no change. Chunks condemned up to `condemned_by` may be
    /// deleted.
    pub fn fate(&self, cycle: GcEpoch, is_marked: bool, condemned_by: GcEpoch) -> Option<Fate> {
        match (self.state, is_marked) {
            (ChunkState::Condemned(_), true) => Some(Fate::Spared),
            (ChunkState::Condemned(then), false) => {
                (then < cycle && then <= condemned_by).then_some(Fate::Swept)
            }
            (ChunkState::Live | ChunkState::Lost, false) => (self.touch < cycle).then_some(Fate::Condemned),
            (ChunkState::Live | ChunkState::Lost, true) => None,
        }
    }

    /// Whether an earlier cycle must have found it referenced: it existed and was not condemned.
    pub fn was_in_use(&self, cycle: GcEpoch) -> bool {
        // The writer may have been one epoch behind.
        self.generation.epoch().next().next() < cycle
    }
}

/// Chunks in key order, after `after`; also returns whether more follow.
pub fn list_candidates(state: &dyn Read, after: Option<ChunkKey>) -> Result<(Vec<GcCandidate>, bool)> {
    let (start, end) = row::chunk_range(after);
    let mut found = Vec::new();
    let more = scan_page(state, (&start, &end, Order::Forward), FILTER_PAGE_COUNT, |key, value| {
        let chunk = row::chunk_of_key(key).ok_or_else(|| unknown_table(key))?;
        let ChunkRow { generation, touch, state, kind, sizes, .. } = decode(value)?;
        let content = if kind == ChunkKind::Data { sizes.plain.into() } else { 0 };
        found.push(GcCandidate { chunk, generation, touch, state, content, disk: sizes.disk.into() });
        Ok(())
    });
    Ok((found, more.map_err(Halt::into_error)?))
}

/// The rows of a chunk in all scopes, with the epoch of each.
pub fn explain(state: &dyn Read, id: ChunkId) -> Result<Vec<(KnownChunk, GcEpoch)>> {
    let ((start, end), mut found) = (row::chunk_range_of(&id, &id), Vec::new());
    let read = scan_page(state, (&start, &end, Order::Forward), Slot::COUNT.into(), |key, value| {
        let chunk = row::chunk_of_key(key).ok_or_else(|| unknown_table(key))?;
        let row: ChunkRow = decode(value)?;
        let touch = row.touch;
        found.push((row.known(chunk), touch));
        Ok(())
    });
    read.map_err(Halt::into_error)?;
    Ok(found)
}

/// Advances the epoch in which chunks are touched. Never moves it back.
pub(super) fn advance(state: &mut Draft<'_>, epoch: GcEpoch) -> Result<GcEpoch, Halt> {
    let epoch = row::epoch(state)?.max(epoch);
    state.put(row::epoch_key(), &epoch);
    Ok(epoch)
}

/// Applies a verdict. Returns false if the chunk has changed since.
pub(super) fn judge(state: &mut Draft<'_>, cycle: GcEpoch, verdict: &Verdict) -> Result<bool, Halt> {
    let Verdict { chunk, generation, fate } = verdict;
    let key = row::chunk_key(chunk);
    let row = load::<ChunkRow>(state, &key)?.filter(|row| row.generation == *generation);
    let Some(row) = row else { return Ok(false) };
    match (fate, row.state) {
        (Fate::Condemned, ChunkState::Live) if row.touch < cycle => {
            state.put(key, &ChunkRow { state: ChunkState::Condemned(cycle), ..row });
        }
        (Fate::Spared, ChunkState::Condemned(_)) => {
            let touch = row::epoch(state)?.max(row.touch);
            state.put(key, &ChunkRow { state: ChunkState::Live, touch, ..row });
        }
        // A lost chunk cannot be rescued by a pin.
        (Fate::Condemned, ChunkState::Lost) if row.touch < cycle => remove(state, chunk, &row)?,
        (Fate::Swept, ChunkState::Condemned(then)) if then < cycle => remove(state, chunk, &row)?,
        _ => return Ok(false),
    }
    Ok(true)
}

fn remove(state: &mut Draft<'_>, chunk: &ChunkKey, row: &ChunkRow) -> Result<(), Halt> {
    let key = row::totals_key(chunk.id.slot());
    let mut totals = load::<TotalsRow>(state, &key)?.unwrap_or_default();
    totals.remove(row);
    state.put(key, &totals);
    if row.is_flagged() {
        state.delete(row::flag_key(chunk));
    }
    state.delete(row::chunk_key(chunk));
    Ok(())
}
