//! Reads one record, returning verified bytes or an error that tells whether they are lost.
//!
//! Owns: range reads within a record, and all verification.
//! Knows nothing of: index lookups, handling lost records.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use env::File;
use env::disk::Cause;
use proto::block::ShardKey;
use types::{Error, Result};

use crate::health::DiskFailures;
use crate::index::{Entry, ShardState, index_unavailable};
use crate::limits::RECORD_BLOCK_SIZE;
use crate::record::{self, Blocks, Flaw, HEADER_SIZE, Header};
use crate::segment;
use crate::shared::Shared;
use crate::superblock;

/// Payloads up to this size are read whole even for a range: one I/O instead of three.
const WHOLE_READ_SIZE_MAX: usize = 2 * RECORD_BLOCK_SIZE;

/// Reads and verifies a record. `Corrupt` if it is damaged or still unreadable on retry. `Unavailable` for
/// failures that imply nothing about the record. `Conflict` if compaction has moved it; repeat the lookup.
pub(crate) fn read_record(
    shared: &Shared,
    key: &ShardKey,
    entry: &Entry,
    range: Option<Range<u32>>,
) -> Result<Bytes> {
    let size = entry.payload_size as usize;
    let range = range.map_or(0..size, |range| range.start as usize..range.end as usize);
    if range.start > range.end || range.end > size {
        return Err(Error::invalid(format!("bytes {range:?} of a shard of {size}")));
    }
    let reading = Reading { shared, key, entry, file: open(shared, key, entry)? };
    let at = u64::from(entry.offset);
    if range.len() == size || size <= WHOLE_READ_SIZE_MAX {
        let total = usize::try_from(record::record_size(size)).expect("a record fits in memory");
        let check = |bytes| payload_of(shared, key, entry, bytes).map(|payload| payload.slice(range.clone()));
        // A direct read condemns no record: on older kernels, a `fork` during it can spoil its bytes.
        if !shared.doorkeeper.knock(entry)
            && let Ok(bytes) = check(reading.settle(reading.file.read_uncached(total, at), total, at)?)
        {
            return Ok(bytes);
        }
        return check(reading.read(total, at)?).map_err(|flaw| reading.damaged(flaw));
    }
    reading.check_header(&reading.read(HEADER_SIZE, at)?)?;
    let blocks = Blocks::of(size, &range);
    let bytes = reading.read(blocks.end - blocks.start, at + (HEADER_SIZE + blocks.start) as u64)?;
    let table = reading.read(blocks.table_end - blocks.table_start, at + blocks.table_start as u64)?;
    blocks.check(&bytes, &table).map_err(|flaw| reading.damaged(flaw))?;
    Ok(bytes.slice(range.start - blocks.start..range.end - blocks.start))
}

/// Verifies a whole record.
pub(crate) fn payload_of(
    shared: &Shared,
    key: &ShardKey,
    entry: &Entry,
    record: Bytes,
) -> Result<Bytes, Flaw> {
    let header = parse_header(shared, key, entry, &record[..HEADER_SIZE])?;
    record::check_payload(&header, &record[HEADER_SIZE..])?;
    Ok(record.slice(HEADER_SIZE..HEADER_SIZE + entry.payload_size as usize))
}

fn parse_header(shared: &Shared, key: &ShardKey, entry: &Entry, bytes: &[u8]) -> Result<Header, Flaw> {
    let bytes: &[u8; HEADER_SIZE] = bytes.try_into().expect("HEADER_SIZE bytes were read");
    let header = Header::parse(bytes, shared.segment_id(entry.segment), entry.offset)?;
    let same = header.key == *key && Entry::of(&header, entry.segment) == Some(*entry);
    if same { Ok(header) } else { Err("another record is there") }
}

fn corrupt(key: &ShardKey, entry: &Entry, flaw: &str) -> Error {
    Error::corrupt(format!(
        "slot {} of chunk {} in segment {} at {}: {flaw}",
        key.slot, key.chunk, entry.segment, entry.offset
    ))
}

/// Opens the segment. A missing file means data loss only if the rest of the disk is present; the file system
/// may just be unmounted.
fn open(shared: &Shared, key: &ShardKey, entry: &Entry) -> Result<Arc<dyn File>> {
    let mut opened = shared.files.get(entry.segment);
    if opened.as_ref().is_err_and(|error| Cause::of(error) == Cause::Medium) {
        shared.health.count(|count| count.media_read_errors += 1);
        opened = shared.files.get(entry.segment);
    }
    opened.map_err(|error| match Cause::of(&error) {
        Cause::Medium => {
            count_once(shared, key, |count| count.unreadable += 1);
            corrupt(key, entry, "the segment cannot be opened")
        }
        _ if error.kind() == io::ErrorKind::NotFound
            && superblock::is_present(&*shared.disk, &shared.root) =>
        {
            missing(shared, key, entry, "the segment is gone")
        }
        _ => unavailable(shared, &error),
    })
}

/// The error for a missing record: lost, unless the index has changed meanwhile.
fn missing(shared: &Shared, key: &ShardKey, entry: &Entry, flaw: &str) -> Error {
    match shared.known(key) {
        Ok(now) if now.record() == Some(*entry) => {
            count_once(shared, key, |count| count.damaged += 1);
            corrupt(key, entry, flaw)
        }
        Ok(ShardState::Unknown) => index_unavailable(),
        Ok(_) => Error::conflict("the shard has moved: look it up again"),
        Err(error) => error,
    }
}

/// Counts a failed shard, unless it is known to be lost and has only been tried again.
fn count_once(shared: &Shared, key: &ShardKey, count: impl FnOnce(&mut DiskFailures)) {
    if !matches!(shared.known(key), Ok(ShardState::Lost(_))) {
        shared.health.count(count);
    }
}

fn unavailable(shared: &Shared, error: &io::Error) -> Error {
    Error::unavailable(format!("disk {}: {error}", shared.root.display()))
}

struct Reading<'a> {
    shared: &'a Shared,
    key: &'a ShardKey,
    entry: &'a Entry,
    file: Arc<dyn File>,
}

impl Reading<'_> {
    fn read(&self, size: usize, at: u64) -> Result<Bytes> {
        self.settle(self.file.read_bytes(size, at), size, at)
    }

    /// The outcome of a read whose first attempt has been made.
    fn settle(&self, mut read: io::Result<Bytes>, size: usize, at: u64) -> Result<Bytes> {
        if read.as_ref().is_err_and(|error| Cause::of(error) == Cause::Medium) {
            // A retry can help with a bad cable or a marginal sector.
            self.shared.health.count(|count| count.media_read_errors += 1);
            read = self.file.read_bytes(size, at);
        }
        match read {
            Ok(bytes) => Ok(bytes),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Err(missing(self.shared, self.key, self.entry, "the segment ends before it"))
            }
            Err(error) if Cause::of(&error) == Cause::Medium => {
                self.shared.health.count(|count| count.media_read_errors += 1);
                count_once(self.shared, self.key, |count| count.unreadable += 1);
                Err(corrupt(self.key, self.entry, "cannot be read"))
            }
            Err(error) => Err(unavailable(self.shared, &error)),
        }
    }

    fn damaged(&self, flaw: &str) -> Error {
        count_once(self.shared, self.key, |count| count.damaged += 1);
        // The wrong bits may be only in the page cache, where the next read would find them again.
        let start = u64::from(self.entry.offset);
        segment::evict(&*self.file, start, start + record::record_size(self.entry.payload_size as usize));
        corrupt(self.key, self.entry, flaw)
    }

    fn check_header(&self, bytes: &[u8]) -> Result<Header> {
        parse_header(self.shared, self.key, self.entry, bytes).map_err(|flaw| self.damaged(flaw))
    }
}
