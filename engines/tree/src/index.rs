//! The chunk index: which chunks exist, behind a Bloom filter.
//!
//! The rows are replicated; each node derives its own filter from them. A negative needs no row lookup, and a
//! positive needs one. A stale filter can waste bandwidth but never loses data.

mod filter;
mod golden;
mod judge;
mod moves;
mod row;
mod sent;

#[cfg(test)]
pub mod tests;

use bytes::Bytes;
use kv::{Order, Read};
use proto::command::{IndexCommand, LEVEL_GROWTH};
use proto::index::{
    Amendment, ChunkEvent, ChunkState, Exception, IndexStats, KnownChunk, SentChunk, StoredChunk,
};
use types::limits::PIN_COUNT_MAX;
use types::{ChunkId, ChunkKey, Epoch, Error, FeatureLevel, GcEpoch, Generation, Possession, Result, Slot};

use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{CHUNK_PAGE_COUNT, FILTER_PAGE_COUNT};
use crate::moving::{admit_to, custody};
use crate::replica::{Machine, unknown_table};
use crate::row::{decode, first_key, load, scan_page};
pub use filter::{Filters, Round};
pub use judge::{GcCandidate, explain, list_candidates};
pub use moves::IndexRows;
pub use row::Touch;
pub(crate) use row::epoch_key;
use row::{ChunkRow, FlagRow, SentRow, TotalsRow};
pub use sent::{PinGround, list_expired_marks};

/// The result of a pin or registration; `None` means that the chunk must be uploaded.
pub type Touched = Option<Touch>;

/// The state machine of one index partition.
#[derive(Debug, Default)]
pub struct IndexMachine {
    filters: Filters,
}

/// The state of a chunk that is to be pinned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pinning {
    /// It does not exist, or the proof of possession is wrong: upload it.
    Absent,
    /// It was already touched in the current epoch: nothing to write.
    Touched(Touch),
    /// The chunk exists and must be touched through the log.
    Stale,
}

impl IndexMachine {
    /// Looks chunks up, without touching them.
    pub fn look_up(&self, state: &dyn Read, chunks: &[(ChunkKey, Possession)]) -> Result<Vec<Pinning>> {
        let candidates = self.filters.may_contain(chunks.iter().map(|(chunk, _)| &chunk.id));
        let epoch = row::epoch(state).map_err(Halt::into_error)?;
        let look_up_one = |((chunk, proof), candidate): (&(ChunkKey, Possession), bool)| {
            let row = if candidate { load::<ChunkRow>(state, &row::chunk_key(chunk)) } else { Ok(None) };
            let row = row.map_err(Halt::into_error)?;
            if candidate && row.is_none() {
                self.filters.note_false_positive();
            }
            Ok(match row {
                Some(row) if row.accepts_proof(proof) => match row.state {
                    ChunkState::Live if row.touch >= epoch => Pinning::Touched(row.touch()),
                    _ => Pinning::Stale,
                },
                _ => Pinning::Absent,
            })
        };
        chunks.iter().zip(candidates).map(look_up_one).collect()
    }

    /// Like [`IndexMachine::look_up`]. A chunk is also stale if its mark is. Without ground the chunk's row is not read,
    /// since a pin can be repeated until even that shows in its time.
    pub fn look_up_sent(
        &self,
        state: &dyn Read,
        chunks: &[SentChunk],
        ground: PinGround,
    ) -> Result<Vec<Pinning>> {
        let epoch = row::epoch(state).map_err(Halt::into_error)?;
        let mut found = vec![Pinning::Absent; chunks.len()];
        let mut wanted: Vec<(ChunkKey, Possession)> = Vec::new();
        let mut places: Vec<(usize, bool)> = Vec::new();
        for (at, (chunk, proof, mark)) in chunks.iter().enumerate() {
            let sent = mark.map_or(Ok(None), |mark| load::<SentRow>(state, &row::sent_key(mark)));
            let sent = sent.map_err(Halt::into_error)?;
            if ground == PinGround::Given || sent.is_some_and(|sent| !sent.has_expired(epoch)) {
                wanted.push((*chunk, *proof));
                places.push((at, mark.is_some() && sent != Some(SentRow(epoch))));
            }
        }
        for ((at, is_mark_stale), pinning) in places.into_iter().zip(self.look_up(state, &wanted)?) {
            found[at] = if is_mark_stale && pinning != Pinning::Absent { Pinning::Stale } else { pinning };
        }
        Ok(found)
    }

    /// The proofs of possession of these chunks; `None` for absent or lost ones. The caller must have checked
    /// read access.
    pub fn possessions(&self, state: &dyn Read, chunks: &[ChunkKey]) -> Result<Vec<Option<Possession>>> {
        let look_up_one = |chunk| load::<ChunkRow>(state, &row::chunk_key(chunk)).map_err(Halt::into_error);
        let possession_of = |row: ChunkRow| (row.state != ChunkState::Lost).then_some(row.possession);
        chunks.iter().map(|chunk| Ok(look_up_one(chunk)?.and_then(possession_of))).collect()
    }

    /// The filter in front of the rows.
    pub fn filters(&self) -> &Filters {
        &self.filters
    }

    /// Totals of the partition; the filter's counts are those of this process.
    pub fn stats(&self, state: &dyn Read) -> Result<IndexStats> {
        self.read_stats(state).map_err(Halt::into_error)
    }

    fn read_stats(&self, state: &dyn Read) -> Result<IndexStats, Halt> {
        let (filter_negatives, filter_positives) = self.filters.counts();
        let epoch = row::epoch(state)?;
        let mut stats = IndexStats { epoch, filter_negatives, filter_positives, ..IndexStats::default() };
        let (start, end) = row::totals_range();
        scan_page(state, (&start, &end, Order::Forward), Slot::COUNT.into(), |_, value| {
            let totals: TotalsRow = decode(value)?;
            stats.chunks += totals.chunks;
            stats.plain_bytes += totals.plain_bytes;
            stats.disk_bytes += totals.disk_bytes;
            stats.displaced += totals.displaced;
            stats.thin += totals.thin;
            stats.lost += totals.lost;
            Ok(())
        })?;
        Ok(stats)
    }

    fn dispatch(&self, state: &mut Draft<'_>, command: IndexCommand) -> Result<Bytes, Halt> {
        match command {
            IndexCommand::Register { epoch, chunks } => answer::of(self.register(state, epoch, chunks)),
            IndexCommand::Pin(chunks) => answer::of(self.pin(state, &chunks)),
            IndexCommand::RegisterSent { epoch, chunks, marks } => answer::of(
                self.register(state, epoch, chunks).map(|touched| sent::note(state, touched, marks)),
            ),
            IndexCommand::PinSent(chunks) => {
                let (chunks, marks): (Vec<_>, Vec<_>) =
                    chunks.into_iter().map(|(chunk, proof, mark)| ((chunk, proof), mark)).unzip();
                answer::of(self.pin(state, &chunks).map(|touched| sent::note(state, touched, marks)))
            }
            IndexCommand::ForgetSent(marks) => answer::of(sent::forget(state, &marks).map_err(Failure::from)),
            IndexCommand::Fence(epoch) => answer::of(row::raise_fence(state, epoch).map_err(Failure::from)),
            IndexCommand::Split(command) => answer::of(moves::advance_split(state, &self.filters, command)),
            IndexCommand::Recode { epoch, from, to } => {
                answer::of(check_fence(state, epoch).and_then(|()| Ok(recode(state, from, to)?)))
            }
            IndexCommand::Amend(amendments) => {
                let done = amendments.iter().map(|amendment| amend(state, amendment));
                Ok(answer::encode(&Ok(done.collect::<Result<Vec<bool>, Halt>>()?)))
            }
            IndexCommand::Advance(epoch) => Ok(answer::encode(&Ok(judge::advance(state, epoch)?))),
            IndexCommand::Judge { cycle, verdicts } => {
                let done = verdicts.iter().map(|verdict| judge::judge(state, cycle, verdict));
                Ok(answer::encode(&Ok(done.collect::<Result<Vec<bool>, Halt>>()?)))
            }
        }
    }

    fn register(
        &self,
        state: &mut Draft<'_>,
        map: Epoch,
        chunks: Vec<(StoredChunk, Vec<Exception>)>,
    ) -> Result<Vec<Touched>, Failure> {
        check_fence(state, map)?;
        let epoch = row::epoch(state)?;
        let ids: Vec<ChunkId> = chunks.iter().map(|(new, _)| new.chunk.id).collect();
        let register = |(new, exceptions)| register_one(state, epoch, &new, exceptions);
        let touched = chunks.into_iter().map(register).collect::<Result<_, _>>()?;
        self.filters.insert(&ids);
        Ok(touched)
    }

    fn pin(&self, state: &mut Draft<'_>, chunks: &[(ChunkKey, Possession)]) -> Result<Vec<Touched>, Failure> {
        if chunks.len() > PIN_COUNT_MAX {
            return refuse(Error::invalid(format!(
                "{} chunks in one pin, at most {PIN_COUNT_MAX} are allowed",
                chunks.len()
            )));
        }
        let epoch = row::epoch(state)?;
        chunks
            .iter()
            .map(|(chunk, proof)| {
                let row = load::<ChunkRow>(state, &row::chunk_key(chunk))?;
                Ok(row.filter(|row| row.accepts_proof(proof)).map(|row| touch(state, chunk, row, epoch)))
            })
            .collect()
    }
}

/// Refuses shards that were placed by a map from before the fence.
fn check_fence(state: &dyn Read, map: Epoch) -> Result<(), Failure> {
    let fence = row::fence(state)?;
    if map < fence {
        return refuse(Error::stale_epoch(format!(
            "the chunks were placed by the map of epoch {map}, but epoch {fence} is now required: \
                 refresh the map"
        )));
    }
    Ok(())
}

/// The GC epoch in which the partition touches chunks.
pub fn touch_epoch(state: &dyn Read) -> Result<GcEpoch> {
    row::epoch(state).map_err(Halt::into_error)
}

/// Touches a chunk, protecting it from garbage collection.
fn touch(state: &mut Draft<'_>, chunk: &ChunkKey, row: ChunkRow, epoch: GcEpoch) -> Touch {
    let row = ChunkRow { touch: row.touch.max(epoch), state: ChunkState::Live, ..row };
    state.put(row::chunk_key(chunk), &row);
    row.touch()
}

/// A known chunk keeps its generation, and newly written shards of another generation become orphans for GC.
/// A lost chunk becomes live again.
fn register_one(
    state: &mut Draft<'_>,
    epoch: GcEpoch,
    new: &StoredChunk,
    exceptions: Vec<Exception>,
) -> Result<Touched, Halt> {
    let old = load::<ChunkRow>(state, &row::chunk_key(&new.chunk))?;
    let lost = match old {
        Some(row) if row.state != ChunkState::Lost => {
            let is_better = row.generation == new.generation && exceptions.len() < row.exceptions.len();
            let better = ChunkRow { exceptions, ..row.clone() };
            if is_better {
                replace(state, &new.chunk, Some(&row), &better)?;
            }
            return Ok(Some(touch(state, &new.chunk, if is_better { better } else { row }, epoch)));
        }
        lost => lost,
    };
    if new.generation.epoch().next() < epoch {
        return Ok(None); // Its shards may have been reclaimed as orphans by now.
    }
    let row = ChunkRow::new(new, exceptions, epoch);
    replace(state, &new.chunk, lost.as_ref(), &row)?;
    Ok(Some(row.touch()))
}

/// Gives a chunk new shards, and keeps what garbage collection knows of it. Returns whether it has them now.
fn recode(
    state: &mut Draft<'_>,
    from: Generation,
    (new, exceptions): (StoredChunk, Vec<Exception>),
) -> Result<bool, Halt> {
    let Some(old) = load::<ChunkRow>(state, &row::chunk_key(&new.chunk))? else { return Ok(false) };
    let has_expired = new.generation.epoch().next() < row::epoch(state)?;
    if old.generation != from || old.state == ChunkState::Lost || has_expired {
        return Ok(old.generation == new.generation);
    }
    let row = ChunkRow { state: old.state, ..ChunkRow::new(&new, exceptions, old.touch) };
    replace(state, &new.chunk, Some(&old), &row).map(|()| true)
}

/// Replaces a chunk's row and updates the totals.
fn replace(
    state: &mut Draft<'_>,
    chunk: &ChunkKey,
    before: Option<&ChunkRow>,
    after: &ChunkRow,
) -> Result<(), Halt> {
    let key = row::totals_key(chunk.id.slot());
    let mut totals = load::<TotalsRow>(state, &key)?.unwrap_or_default();
    before.into_iter().for_each(|before| totals.remove(before));
    totals.add(after);
    state.put(key, &totals);
    match (before.is_some_and(ChunkRow::is_flagged), after.is_flagged()) {
        (false, true) => state.put(row::flag_key(chunk), &FlagRow),
        (true, false) => state.delete(row::flag_key(chunk)),
        _ => {}
    }
    state.put(row::chunk_key(chunk), after);
    Ok(())
}

/// Applies a node's amendment. Returns false if it is outdated.
fn amend(state: &mut Draft<'_>, amendment: &Amendment) -> Result<bool, Halt> {
    let Amendment { chunk, generation, event } = amendment;
    let before = load::<ChunkRow>(state, &row::chunk_key(chunk))?;
    let Some(before) = before.filter(|row| row.generation == *generation) else { return Ok(false) };
    let mut after = before.clone();
    let is_applied = match *event {
        ChunkEvent::Moved { slot, was, now } => after.move_part(slot, was, now),
        ChunkEvent::Lost => std::mem::replace(&mut after.state, ChunkState::Lost) != ChunkState::Lost,
        ChunkEvent::Found => std::mem::replace(&mut after.state, ChunkState::Live) == ChunkState::Lost,
    };
    if is_applied {
        replace(state, chunk, Some(&before), &after)?;
    }
    Ok(is_applied)
}

/// Looks up the index entries of chunks.
pub fn look_up_entries(state: &dyn Read, chunks: &[ChunkKey]) -> Result<Vec<Option<KnownChunk>>> {
    let look_up_one = |chunk: &ChunkKey| {
        let row = load::<ChunkRow>(state, &row::chunk_key(chunk)).map_err(Halt::into_error)?;
        Ok(row.map(|row| row.known(*chunk)))
    };
    chunks.iter().map(look_up_one).collect()
}

/// The oldest map epoch accepted in registrations.
pub fn fence(state: &dyn Read) -> Result<Epoch> {
    row::fence(state).map_err(Halt::into_error)
}

/// Fails unless the partition serves every chunk in an inclusive id range, so that a listing of them is complete.
pub fn must_serve(state: &dyn Read, (first, last): (ChunkId, ChunkId)) -> Result<()> {
    custody::must_serve::<IndexRows>(state, first.slot(), last.slot().max(first.slot()))
        .map_err(Failure::into_error)
}

/// A page of the chunks in an inclusive id range, after `after`, optionally only degraded ones. Also returns
/// whether more follow.
pub fn list_known(
    state: &dyn Read,
    (first, last): (ChunkId, ChunkId),
    after: Option<ChunkKey>,
    is_flagged: bool,
) -> Result<(Vec<KnownChunk>, bool)> {
    let page = || -> Result<(Vec<KnownChunk>, bool), Halt> {
        type Parse = fn(&[u8]) -> Option<ChunkKey>;
        let (range, key, parse): (_, fn(&ChunkKey) -> Vec<u8>, Parse) = match is_flagged {
            true => (row::flag_range(&first, &last), row::flag_key, row::chunk_of_flag),
            false => (row::chunk_range_of(&first, &last), row::chunk_key, row::chunk_of_key),
        };
        let (mut start, end) = range;
        if let Some(after) = after {
            start = start.max([&key(&after)[..], &[0]].concat());
        }
        let mut chunks = Vec::new();
        let more = scan_page(state, (&start, &end, Order::Forward), CHUNK_PAGE_COUNT, |key, _| {
            chunks.push(parse(key).ok_or_else(|| unknown_table(key))?);
            Ok(())
        })?;
        let row = |chunk: &ChunkKey| {
            let row = load::<ChunkRow>(state, &row::chunk_key(chunk))?;
            Ok(row.ok_or_else(|| crate::row::damaged::<FlagRow>("its chunk has no row"))?.known(*chunk))
        };
        Ok((chunks.iter().map(row).collect::<Result<_, Halt>>()?, more))
    };
    page().map_err(Halt::into_error)
}

/// A page of chunk ids after `after`, with a cursor, for building a filter.
pub fn list_chunks(state: &dyn Read, after: Option<ChunkKey>) -> Result<(Vec<ChunkId>, Option<ChunkKey>)> {
    let (start, end) = row::chunk_range(after);
    let (mut chunks, mut last) = (Vec::new(), None);
    let more = scan_page(state, (&start, &end, Order::Forward), FILTER_PAGE_COUNT, |key, _| {
        last = Some(row::chunk_of_key(key).ok_or_else(|| unknown_table(key))?);
        chunks.extend(last.map(|chunk| chunk.id));
        Ok(())
    });
    let more = more.map_err(Halt::into_error)?;
    Ok((chunks, last.filter(|_| more)))
}

/// The chunk that a row describes; `None` for a row of another table.
pub fn chunk_in_row(key: &[u8], value: &[u8]) -> Result<Option<(ChunkKey, proto::block::ChunkKind)>> {
    let kind = |chunk| decode::<ChunkRow>(value).map(|row| (chunk, row.kind)).map_err(Halt::into_error);
    row::chunk_of_key(key).map(kind).transpose()
}

impl Machine for IndexMachine {
    type Command = IndexCommand;

    fn carry_out(&self, state: &mut Draft<'_>, command: IndexCommand) -> Result<Bytes, Halt> {
        let slots = if state.at.level >= LEVEL_GROWTH { moves::slots_of(&command) } else { Vec::new() };
        admit_to::<IndexRows>(state, slots, |state| self.dispatch(state, command))
    }

    fn applied(&self) {
        self.filters.committed();
    }

    fn restored(&self, state: &dyn Read) -> Result<(), Halt> {
        let (start, end) = row::chunk_range(None);
        self.filters.restart(first_key(state, &start, &end)?.is_none());
        Ok(())
    }

    fn canonical(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
        row::canonical_of(key, value, level)
    }
}
