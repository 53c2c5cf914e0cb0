//! Recovery on open: catches the index up with the segments and finds the write position.
//!
//! Owns: whether the index can be caught up, and which segment to continue.
//! Knows nothing of: superblock semantics, queues.

use env::OpenMode;
use env::disk::Cause;
use env::mutant::Mutant;
use types::{Error, ErrorKind, Result};

use crate::active::Active;
use crate::holes::Holes;
use crate::index::Mode;
use crate::replay::{Replay, Writable};
use crate::segment::{self, SEGMENT_HEADER_SIZE, SegmentEnd, SegmentHeader, footer};
use crate::shared::Shared;

/// The position up to which the index is complete.
#[derive(Clone, Copy, Debug)]
struct Position {
    segment: u32,
    offset: u64,
}

/// Completes the index, or begins a new one, and returns the segment to write.
pub(crate) fn recover(shared: &Shared) -> Result<Active> {
    let numbers = usable_segments(shared)?;
    sync_segment_dir(shared);
    let mut holes = Holes::default();
    let known = known_position(shared, &mut holes);
    let completed =
        known.and_then(|known| known.map(|known| catch_up(shared, &numbers, known, holes)).transpose());
    let active = match completed {
        Ok(Some(active)) => active,
        Ok(None) => start_without_index(shared, &numbers)?,
        Err(error) if error.kind() == ErrorKind::Corrupt => {
            shared.lose_index(&shared.index.tables(), &error);
            shared.index.replace(&*shared.disk, 0)?;
            start_without_index(shared, &usable_segments(shared)?)?
        }
        Err(error) => return Err(error),
    };
    assert!(numbers.iter().max() <= Some(&active.number), "no segment comes after the one that is written");
    shared.unsealed().check_until(active.number);
    Ok(active)
}

/// Starts without an index. Existing data is unknown until the background rebuild completes; new writes go to
/// a new segment.
fn start_without_index(shared: &Shared, numbers: &[u32]) -> Result<Active> {
    let tables = shared.index.tables();
    let cleared = tables.clear();
    let is_read_only = shared.is_read_only();
    let active = match is_read_only {
        true => last_segment(shared, numbers)?,
        false => continue_writing(shared, numbers, empty_segment(shared, numbers)?, 0)?,
    };
    if let Err(error) = cleared {
        // The background task replaces it.
        shared.lose_index(&tables, &error);
        return Ok(active);
    }
    if !numbers.is_empty() {
        let root = shared.root.display();
        tracing::warn!("disk {root}: the index is missing; rebuilding it from the segments");
        let before = if is_read_only { u32::MAX } else { active.number };
        shared.index.set_mode(Mode::Rebuilding { before });
        return Ok(active);
    }
    shared.index.set_mode(Mode::Ready);
    shared.commit(shared.change(), Some((active.number, active.end)))?;
    // From now on, a missing index means that it was lost.
    tables.flush()?;
    Ok(active)
}

/// The last segment, if it is empty, as left by an earlier rebuild attempt.
fn empty_segment(shared: &Shared, numbers: &[u32]) -> Result<Option<Writable>> {
    let Some(&last) = numbers.last() else { return Ok(None) };
    let file = match shared.files.get(last) {
        Err(error) if Cause::of(&error) == Cause::Medium => return Ok(None),
        opened => opened?,
    };
    let header = segment::read_header(&*file, shared.superblock().uuid, last)?;
    let is_empty = matches!(header, SegmentHeader::Good(_)) && file.len()? == SEGMENT_HEADER_SIZE;
    Ok(is_empty.then_some((last, SEGMENT_HEADER_SIZE)))
}

/// Replays the records written after the checkpoint.
fn catch_up(shared: &Shared, numbers: &[u32], known: Position, holes: Holes) -> Result<Active> {
    shared.index.set_mode(Mode::Ready);
    let tables = shared.index.tables();
    shared.status().damage = tables.damage()?;
    let last = numbers.last().copied().unwrap_or(0);
    let mut replay = Replay { shared, is_durable: true, last, holes, missing: Vec::new() };
    replay.missing_segments(numbers, known.segment)?;
    // Either of the two devices may have been put back to an earlier state.
    if shared.is_index_apart() && !replay.holes.is_empty() && !Mutant::StaleIndexTrusted.is_planted() {
        return Err(Error::corrupt("it does not fit the segments"));
    }
    let mut writable = None;
    for &number in numbers.iter().filter(|&&number| number >= known.segment) {
        if replay.is_durable && !is_durable(shared, number) {
            // Unsynced data is readable while the process lives, so it may be indexed. Drop the checkpoint,
            // so that the next start rebuilds from the actual disk contents.
            tables.forget_checkpoint()?;
            replay.is_durable = false;
        }
        let offset = if number == known.segment { known.offset } else { SEGMENT_HEADER_SIZE };
        writable = replay.segment(number, offset)?;
    }
    replay.lose_in_holes()?;
    // Extents that were known before and are found again count once.
    shared.status().damage = tables.damage()?;
    if shared.is_read_only() {
        return last_segment(shared, numbers);
    }
    let active = continue_writing(shared, numbers, writable, known.segment)?;
    assert!(active.end >= SEGMENT_HEADER_SIZE, "records begin after the header");
    shared.commit(shared.change(), Some((active.number, active.end)))?;
    Ok(active)
}

/// The last segment if it can be continued, or else a new one after all indexed segments.
fn continue_writing(
    shared: &Shared,
    numbers: &[u32],
    writable: Option<Writable>,
    known: u32,
) -> Result<Active> {
    let path = |number| segment::path(&shared.root, number);
    if let Some((number, end)) = writable {
        let file = shared.disk.open(&path(number), OpenMode::ReadWrite)?;
        return Ok(Active::resume(shared, number, file, end));
    }
    let Some(&last) = numbers.last() else { return Ok(Active::create(shared, known + 1, None)?) };
    // Keep all its contents, valid or not, since they may have been acknowledged.
    let footer = match shared.files.get(last) {
        Err(error) if Cause::of(&error) == Cause::Medium => None,
        opened => footer::read(&*opened?, shared.segment_id(last))?,
    };
    let end = match footer {
        Some(footer) => footer.start,
        None => shared.disk.metadata(&path(last))?.size,
    };
    let end = u32::try_from(end).unwrap_or(u32::MAX);
    Ok(Active::create(shared, known.max(last) + 1, Some(SegmentEnd { segment: last, end }))?)
}

/// Syncs a segment, since a killed process may have left data only in the page cache. Returns false if the
/// disk has failed.
fn is_durable(shared: &Shared, number: u32) -> bool {
    if shared.is_read_only() {
        return false;
    }
    let synced = match shared.files.get(number) {
        // The segment is already unreadable, so there is nothing more to lose.
        Err(error) if Cause::of(&error) == Cause::Medium => Ok(()),
        opened => opened.and_then(|file| file.sync_data()),
    };
    // Writes now fail; reads continue.
    synced.map_err(|error| shared.fail("a sync failed", &error.into())).is_ok()
}

/// Syncs the directory, in case a killed process created the last segment without doing so.
fn sync_segment_dir(shared: &Shared) {
    if !shared.is_read_only()
        && let Err(error) = shared.disk.sync_dir(&segment::directory(&shared.root))
    {
        // Writes now fail; reads continue.
        shared.fail("a sync failed", &error.into());
    }
}

/// The last segment as it is, for a read-only disk.
fn last_segment(shared: &Shared, numbers: &[u32]) -> Result<Active> {
    let &number = numbers
        .last()
        .ok_or_else(|| Error::unavailable("the disk failed before anything was written; replace it"))?;
    let file = shared.files.get(number)?;
    let end = file.len()?;
    Ok(Active::resume(shared, number, file, end))
}

/// The segments, except for a last one whose creation was interrupted by a crash and that holds no records.
fn usable_segments(shared: &Shared) -> Result<Vec<u32>> {
    let disk = &*shared.disk;
    let mut numbers = segment::list(disk, &shared.root)?;
    if let Some(&last) = numbers.last() {
        let path = segment::path(&shared.root, last);
        let is_left_over = match disk.open(&path, OpenMode::Read) {
            Err(error) if Cause::of(&error) == Cause::Medium => false,
            opened => {
                let file = opened?;
                let header = segment::read_header(&*file, shared.superblock().uuid, last)?;
                header == SegmentHeader::Invalid && file.len()? <= SEGMENT_HEADER_SIZE
            }
        };
        if is_left_over && !shared.is_read_only() {
            disk.remove_file(&path)?;
            numbers.pop();
        }
    }
    if numbers.last() == Some(&u32::MAX) {
        return Err(Error::corrupt(format!(
            "disk {}: no segment can follow {:08}.seg; move that file away, it does not belong to this disk",
            shared.root.display(),
            u32::MAX
        )));
    }
    Ok(numbers)
}

/// The index checkpoint, if plausible. A truncated segment does not invalidate the index, which is the only
/// record of what is missing.
fn known_position(shared: &Shared, holes: &mut Holes) -> Result<Option<Position>> {
    let Some(checkpoint) = shared.index.tables().checkpoint(shared.superblock().uuid)? else {
        return Ok(None);
    };
    let len = match shared.disk.metadata(&segment::path(&shared.root, checkpoint.segment)) {
        Ok(found) => found.size,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => 0,
        Err(error) => return Err(error.into()),
    };
    if len < checkpoint.offset {
        tracing::error!(
            "disk {}: segment {} was written up to {} and ends at {len}: bytes are lost; repair restores them",
            shared.root.display(),
            checkpoint.segment,
            checkpoint.offset
        );
        holes.add(checkpoint.segment, len..u64::MAX);
    }
    shared.status().totals = checkpoint.totals;
    Ok(Some(Position { segment: checkpoint.segment, offset: checkpoint.offset }))
}
