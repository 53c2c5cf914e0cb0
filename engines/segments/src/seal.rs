//! Seals segments in the background, keeping footer writes off the write path.
//!
//! Owns: tracking segments that need a footer. A crash may leave any without one, which is safe because the
//! next segment's header records its end.
//! Knows nothing of: scheduling.

use std::io;

use env::OpenMode;
use env::disk::Cause;
use tracing::warn;

use crate::segment::{self, SEGMENT_HEADER_SIZE, SegmentHeader, footer, walk};
use crate::shared::Shared;
use crate::space::{self, Purpose};

/// Why a segment has no footer yet.
struct Failure {
    error: io::Error,
    /// A media error on a write is fatal; readers detect read errors themselves.
    is_write: bool,
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self { error, is_write: false }
    }
}

/// Seals the queued segments, stopping at a failure. The rest are retried with the next segment or after a
/// restart.
pub(crate) fn seal_all(shared: &Shared) {
    if shared.is_read_only() {
        return;
    }
    let sealed = seal_old(shared).and_then(|()| {
        loop {
            let Some(next) = shared.unsealed().waiting.pop_front() else { return Ok(()) };
            if let Err(failure) = seal(shared, next.number, next.end, next.headers.as_deref()) {
                shared.unsealed().waiting.push_front(next);
                return Err(failure);
            }
        }
    });
    let Err(Failure { error, is_write }) = sealed else { return };
    shared.unsealed().is_paused = true;
    if is_write && matches!(Cause::of(&error), Cause::Medium | Cause::Device) {
        shared.fail("a segment could not be sealed", &error.into());
    } else {
        warn!("disk {}: sealing a segment failed and will be retried: {error}", shared.root.display());
    }
}

/// Seals segments left by earlier processes, where the next header gives their end.
fn seal_old(shared: &Shared) -> Result<(), Failure> {
    let until = std::mem::take(&mut shared.unsealed().check_until);
    if until == 0 {
        return Ok(());
    }
    let numbers = segment::list(&*shared.disk, &shared.root)?;
    let from = shared.query_index(|tables| tables.sealed_before()).unwrap_or(0);
    for pair in numbers.windows(2).filter(|pair| (from..until).contains(&pair[0]) && pair[0] + 1 == pair[1]) {
        let number = pair[0];
        let file = match shared.files.get(number) {
            Err(error) if Cause::of(&error) == Cause::Medium => continue,
            opened => opened?,
        };
        if footer::read(&*file, shared.segment_id(number))?.is_some() {
            continue;
        }
        let next = segment::read_header(&*shared.files.get(pair[1])?, shared.superblock().uuid, pair[1])?;
        if let SegmentHeader::Good(Some(previous)) = next
            && previous.segment == number
        {
            seal(shared, number, previous.end.into(), None)?;
        }
    }
    // On failure, the next start merely checks them again.
    let _ = shared.query_index(|tables| tables.set_sealed_before(until));
    Ok(())
}

/// Writes a segment's footer. Skips a segment with a bad record header, since the footer would hide the gap,
/// and one that cannot be opened, since it would block the queue.
fn seal(shared: &Shared, number: u32, end: u64, headers: Option<&[u8]>) -> Result<(), Failure> {
    let file = match shared.disk.open(&segment::path(&shared.root, number), OpenMode::ReadWrite) {
        Err(error) if Cause::of(&error) == Cause::Medium => return Ok(()),
        opened => opened?,
    };
    let segment_id = shared.segment_id(number);
    let read = match headers {
        Some(_) => None,
        None => match walk::headers(&*file, segment_id, SEGMENT_HEADER_SIZE, end)? {
            Some(headers) => Some(headers),
            None => return Ok(()),
        },
    };
    let headers = headers.or(read.as_deref()).expect("the headers were either given or read");
    // On a full disk, leave the remaining space to compaction; a footer can wait.
    let space = shared.disk.space(&shared.root)?;
    if !space::has_space(space, footer::size(headers), Purpose::Repair) {
        file.set_len(end)?; // Release the preallocated space.
        return Err(io::Error::from(io::ErrorKind::StorageFull).into());
    }
    footer::write(&*file, segment_id, end, headers).map_err(|error| Failure { error, is_write: true })
}
