//! Deletes or truncates a dead segment.
//!
//! Owns: what must be durable first. The end of a segment without a footer is recorded only in the next
//! segment's header, so that header is kept.
//! Knows nothing of: which segments these are.

use std::io;

use env::OpenMode;
use env::disk::Cause;
use types::Result;

use crate::index::Usage;
use crate::seal;
use crate::segment::{self, SEGMENT_HEADER_SIZE, footer};
use crate::shared::Shared;

/// Truncates the file at `start`, or deletes it if only an unneeded header would remain. Returns the bytes
/// freed.
pub(super) fn remove(shared: &Shared, number: u32, start: u64) -> Result<u64> {
    // The previous segment may still need its footer, but this one's would list removed records.
    shared.unsealed().forget(number);
    seal::seal_all(shared);
    shared.check_writable()?;
    // A crash must not bring back entries that point into it.
    shared.query_index(|tables| tables.flush())?;
    let size = match shared.disk.metadata(&segment::path(&shared.root, number)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => 0, // Already deleted before a crash.
        found => found?.size,
    };
    let is_truncated = size > 0 && (start > SEGMENT_HEADER_SIZE || is_end_needed(shared, number)?);
    let result = if is_truncated { truncate(shared, number, start) } else { unlink(shared, number) };
    result.map_err(|error| match Cause::of(&error) {
        Cause::Medium | Cause::Device => shared.fail("a segment could not be removed", &error.into()),
        Cause::Space | Cause::Resource => error.into(),
    })?;
    shared.files.close(number);
    if start > SEGMENT_HEADER_SIZE {
        shared.unsealed().push(number, start, None);
    } else {
        shared.query_index(|tables| tables.set_segments([(number, is_truncated.then_some(Usage::EMPTY))]))?;
    }
    shared.compaction().tombstones.remove(&number);
    shared.status().out_of_space = None;
    Ok(if is_truncated { size.saturating_sub(start) } else { size })
}

/// Deletes the file durably, since tombstones for its records are dropped from now on.
fn unlink(shared: &Shared, number: u32) -> io::Result<()> {
    match shared.disk.remove_file(&segment::path(&shared.root, number)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        removed => removed?,
    }
    shared.disk.sync_dir(&segment::directory(&shared.root))
}

fn truncate(shared: &Shared, number: u32, end: u64) -> io::Result<()> {
    let file = shared.disk.open(&segment::path(&shared.root, number), OpenMode::ReadWrite)?;
    if file.len()? > end {
        file.set_len(end)?;
    }
    file.sync_data()
}

/// Whether only this segment's header records where the previous segment ends.
pub(super) fn is_end_needed(shared: &Shared, number: u32) -> io::Result<bool> {
    let before = number - 1;
    let file = match shared.files.get(before) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) if Cause::of(&error) == Cause::Medium => return Ok(true),
        opened => opened?,
    };
    Ok(file.len()? > SEGMENT_HEADER_SIZE && footer::read(&*file, shared.segment_id(before))?.is_none())
}
