//! Segment files: naming, headers and creation.
//!
//! Owns: the header, which also records where the previous segment's records end.
//! Knows nothing of: records, the index, record liveness.

pub(crate) mod footer;
pub(crate) mod walk;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::disk::Cause;
use env::{Disk, File, OpenMode};
use types::DiskUuid;

/// Records begin after this.
pub(crate) const SEGMENT_HEADER_SIZE: u64 = HEADER_BLOCK_SIZE as u64;
const HEADER_BLOCK_SIZE: usize = 4096;
const MAGIC: [u8; 8] = *b"CSSEGMT\0";
const VERSION: u16 = 2;
/// magic 8, version 2, zero 2, segment 4, disk uuid 16, segment before 4, its end 4, crc 4.
const USED_SIZE: usize = 44;

pub(crate) fn directory(root: &Path) -> PathBuf {
    root.join("seg")
}

pub(crate) fn path(root: &Path, number: u32) -> PathBuf {
    directory(root).join(format!("{number:08}.seg"))
}

/// A disk's segment numbers, in ascending order.
pub(crate) fn list(disk: &dyn Disk, root: &Path) -> io::Result<Vec<u32>> {
    let names = disk.read_dir(&directory(root))?;
    let number = |name: &std::ffi::OsString| name.to_str()?.strip_suffix(".seg")?.parse().ok();
    let mut numbers: Vec<u32> = names.iter().filter_map(number).collect();
    numbers.sort_unstable();
    Ok(numbers)
}

/// The end of a segment's records. Everything before it was durable when the next segment was created.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentEnd {
    pub(crate) segment: u32,
    pub(crate) end: u32,
}

/// Durably creates an empty segment, removing it on failure. `before` is the previous segment's end, which is
/// needed to tell lost records from a torn footer.
pub(crate) fn create(
    disk: &dyn Disk,
    root: &Path,
    uuid: DiskUuid,
    number: u32,
    before: Option<SegmentEnd>,
) -> io::Result<Arc<dyn File>> {
    let path = path(root, number);
    let file = match disk.open(&path, OpenMode::CreateNew) {
        // Left by a failed attempt; it holds no records.
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            disk.remove_file(&path)?;
            disk.open(&path, OpenMode::CreateNew)?
        }
        opened => opened?,
    };
    let mut header = header_bytes(uuid, number, before);
    header.resize(HEADER_BLOCK_SIZE, 0);
    let made = file.write_at(&[&header], 0).and_then(|()| file.sync_data());
    match made.and_then(|()| disk.sync_dir(&directory(root))) {
        Ok(()) => Ok(file),
        Err(error) => {
            // If removal fails, the next attempt replaces the file.
            let _ = disk.remove_file(&path);
            Err(error)
        }
    }
}

fn header_bytes(uuid: DiskUuid, number: u32, before: Option<SegmentEnd>) -> Vec<u8> {
    let SegmentEnd { segment, end } = before.unwrap_or(SegmentEnd { segment: 0, end: 0 });
    let mut bytes = Vec::with_capacity(HEADER_BLOCK_SIZE);
    bytes.extend_from_slice(&MAGIC);
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&[0; 2]);
    bytes.extend_from_slice(&number.to_le_bytes());
    bytes.extend_from_slice(&uuid.0);
    bytes.extend_from_slice(&segment.to_le_bytes());
    bytes.extend_from_slice(&end.to_le_bytes());
    bytes.extend_from_slice(&crc32fast::hash(&bytes).to_le_bytes());
    bytes
}

/// The result of reading a segment header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SegmentHeader {
    /// Valid, with the previous segment's end.
    Good(Option<SegmentEnd>),
    /// Invalid or truncated.
    Invalid,
    /// The read failed with a media error.
    Unreadable,
}

/// Reads the header. Returns only non-media errors.
pub(crate) fn read_header(file: &dyn File, uuid: DiskUuid, number: u32) -> io::Result<SegmentHeader> {
    let mut bytes = [0; USED_SIZE];
    match read_twice(file, &mut bytes, 0)? {
        ReadOutcome::Read => {}
        ReadOutcome::Missing => return Ok(SegmentHeader::Invalid),
        ReadOutcome::Unreadable => return Ok(SegmentHeader::Unreadable),
    }
    let word = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().expect("four bytes"));
    let before = SegmentEnd { segment: word(32), end: word(36) };
    let before = (before.end > 0).then_some(before);
    match bytes[..] == header_bytes(uuid, number, before) {
        true => Ok(SegmentHeader::Good(before)),
        false => Ok(SegmentHeader::Invalid),
    }
}

/// Drops every page with one of these bytes from the page cache, so that the next read reaches the medium.
pub(crate) fn evict(file: &dyn File, start: u64, end: u64) {
    let page = SEGMENT_HEADER_SIZE;
    file.uncache(start / page * page..end.next_multiple_of(page));
}

/// The outcome of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadOutcome {
    Read,
    /// The file is too short.
    Missing,
    /// Two media errors in a row; the contents are unknown.
    Unreadable,
}

/// Fills `bytes`. Returns only non-media errors, which may be transient.
pub(crate) fn read_twice(file: &dyn File, bytes: &mut [u8], offset: u64) -> io::Result<ReadOutcome> {
    let first = file.read_exact_at(bytes, offset);
    let is_medium = |error: &io::Error| Cause::of(error) == Cause::Medium;
    let read = match first {
        Err(error) if is_medium(&error) => file.read_exact_at(bytes, offset),
        other => other,
    };
    match read {
        Ok(()) => Ok(ReadOutcome::Read),
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(ReadOutcome::Missing),
        Err(error) if is_medium(&error) => Ok(ReadOutcome::Unreadable),
        Err(error) => Err(error),
    }
}
