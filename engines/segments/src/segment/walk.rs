//! Scans and verifies a segment's records.
//!
//! Owns: distinguishing torn tails, corruption and unreadable regions.
//! Knows nothing of: the index, record liveness, damage handling.

use std::io;
use std::ops::Range;

use env::File;
use types::limits::KIB;

use super::{ReadOutcome, read_twice};
use crate::record::{self, ALIGNMENT, Flaw, HEADER_SIZE, Header, SegmentId};

/// Number of bytes read at once when searching for the next record.
const SEARCH_SIZE: usize = 4 * KIB;
/// The smallest sector size. An unreadable window is retried sector by sector.
const SECTOR_SIZE: u64 = 512;

/// One item of a scan.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// A record that matches all its checksums.
    Record(Header),
    /// A region that is not a valid record.
    Bad(Bad),
}

impl Step {
    /// The record's header, if that is intact.
    pub(crate) fn header(&self) -> Option<&Header> {
        match self {
            Step::Record(header) => Some(header),
            Step::Bad(bad) => bad.header.as_ref(),
        }
    }

    /// Where the next one begins.
    pub(crate) fn end(&self) -> u64 {
        match self {
            Step::Record(header) => header.end(),
            Step::Bad(bad) => bad.offset + bad.size,
        }
    }
}

/// A region that is not a valid record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bad {
    pub(crate) offset: u64,
    pub(crate) size: u64,
    pub(crate) flaw: Flaw,
    /// The record's header, if that is intact.
    pub(crate) header: Option<Header>,
    /// May be a torn write: everything after it is readable and holds no valid record of a later batch.
    pub(crate) may_be_torn: bool,
    pub(crate) is_unreadable: bool,
}

impl Bad {
    /// Whether a file of this length ends inside the record. No wrong read can feign that.
    pub(crate) fn is_cut_short(&self, len: u64) -> bool {
        self.header.map_or(self.offset + HEADER_SIZE as u64, |header| header.end()) > len
    }
}

/// Walks from one offset to another.
pub(crate) struct Walk<'a> {
    file: &'a dyn File,
    segment_id: SegmentId,
    offset: u64,
    end: u64,
    checks_payloads: bool,
}

/// The result of searching for the next header.
struct Search {
    next: Option<Header>,
    met_unreadable: bool,
}

/// Why a record is bad.
struct Defect {
    flaw: Flaw,
    is_unreadable: bool,
}

impl<'a> Walk<'a> {
    /// Scans the records between `offset` and `end`.
    pub(crate) fn new(file: &'a dyn File, segment_id: SegmentId, offset: u64, end: u64) -> Self {
        Self { file, segment_id, offset, end, checks_payloads: true }
    }

    /// Scans headers only, without verifying payloads.
    pub(crate) fn over_headers(file: &'a dyn File, segment_id: SegmentId, offset: u64, end: u64) -> Self {
        Self { checks_payloads: false, ..Self::new(file, segment_id, offset, end) }
    }

    fn step(&mut self) -> io::Result<Step> {
        let header = match read_header(self.file, self.segment_id, self.offset)? {
            Ok(header) => header,
            Err(fault) => return Ok(Step::Bad(self.bad(fault, None)?)),
        };
        match self.check_record(&header)? {
            Ok(()) => {
                self.offset = header.end();
                Ok(Step::Record(header))
            }
            Err(fault) => Ok(Step::Bad(self.bad(fault, Some(header))?)),
        }
    }

    /// Skips the bad region at the current offset.
    fn bad(&mut self, Defect { flaw, is_unreadable }: Defect, header: Option<Header>) -> io::Result<Bad> {
        let offset = self.offset;
        // An intact header gives the region's length; otherwise it ends at the next valid header.
        let known_end = header.map(|header| header.end().min(self.end));
        let mut search = self.search(known_end.unwrap_or(offset + ALIGNMENT as u64))?;
        let next = search.next.map_or(self.end, |next| next.offset.into());
        let mut met_unreadable = search.met_unreadable;
        let mut is_proven = false;
        while let Some(later) = search.next {
            is_proven = u64::from(later.batch_offset) > offset;
            if is_proven {
                break;
            }
            search = self.search(u64::from(later.offset) + ALIGNMENT as u64)?;
            met_unreadable |= search.met_unreadable;
        }
        self.offset = known_end.unwrap_or(next);
        let may_be_torn = !is_proven && !is_unreadable && !met_unreadable;
        Ok(Bad { offset, size: self.offset - offset, flaw, header, may_be_torn, is_unreadable })
    }

    fn check_record(&self, header: &Header) -> io::Result<Result<(), Defect>> {
        if header.end() > self.end {
            return Ok(Err(Defect { flaw: "the record is cut short", is_unreadable: false }));
        }
        if !self.checks_payloads {
            return Ok(Ok(()));
        }
        let start = u64::from(header.offset) + HEADER_SIZE as u64;
        let size = usize::try_from(header.end() - start).expect("a record fits in memory");
        let mut bytes = vec![0; size];
        Ok(match read_twice(self.file, &mut bytes, start)? {
            ReadOutcome::Read => {
                record::check_payload(header, &bytes).map_err(|flaw| Defect { flaw, is_unreadable: false })
            }
            other => Err(fault(other)),
        })
    }

    /// The first good header at or after `from`.
    fn search(&self, from: u64) -> io::Result<Search> {
        let mut window = vec![0; SEARCH_SIZE + HEADER_SIZE];
        let mut met_unreadable = false;
        let mut at = from;
        while at + HEADER_SIZE as u64 <= self.end {
            let size = window.len().min(usize::try_from(self.end - at).unwrap_or(usize::MAX));
            let holes = match read_twice(self.file, &mut window[..size], at)? {
                ReadOutcome::Read => Vec::new(),
                ReadOutcome::Missing => break,
                ReadOutcome::Unreadable => self.read_sectors(&mut window[..size], at)?,
            };
            met_unreadable |= !holes.is_empty();
            let is_clear = |start: usize| {
                holes.iter().all(|hole| hole.end <= start || start + HEADER_SIZE <= hole.start)
            };
            let last = (size - HEADER_SIZE).min(SEARCH_SIZE - ALIGNMENT);
            let next = (0..=last).step_by(ALIGNMENT).filter(|i| is_clear(*i)).find_map(|i| {
                let bytes = window[i..i + HEADER_SIZE].try_into().expect("HEADER_SIZE bytes");
                Header::parse(bytes, self.segment_id, u32::try_from(at + i as u64).ok()?).ok()
            });
            if next.is_some() {
                return Ok(Search { next, met_unreadable });
            }
            at += SEARCH_SIZE as u64;
        }
        Ok(Search { next: None, met_unreadable })
    }

    /// Reads a window by sector and returns the unreadable ranges.
    fn read_sectors(&self, window: &mut [u8], at: u64) -> io::Result<Vec<Range<usize>>> {
        let (mut holes, mut start) = (Vec::new(), 0);
        while start < window.len() {
            let rest = SECTOR_SIZE - (at + start as u64) % SECTOR_SIZE;
            let end = window.len().min(start + usize::try_from(rest).expect("at most a sector"));
            if read_twice(self.file, &mut window[start..end], at + start as u64)? != ReadOutcome::Read {
                holes.push(start..end);
            }
            start = end;
        }
        Ok(holes)
    }
}

impl Iterator for Walk<'_> {
    type Item = io::Result<Step>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.offset >= self.end {
            return None;
        }
        let before = self.offset;
        let step = self.step();
        if step.is_err() {
            self.offset = self.end; // Not a media error, so the caller must restart the scan.
        }
        assert!(self.offset > before, "a scan always advances: {step:?}");
        Some(step)
    }
}

fn fault(read: ReadOutcome) -> Defect {
    match read {
        ReadOutcome::Unreadable => Defect { flaw: "it cannot be read", is_unreadable: true },
        _ => Defect { flaw: "the segment ends before it", is_unreadable: false },
    }
}

/// The header of the record at `offset`.
fn read_header(file: &dyn File, segment_id: SegmentId, offset: u64) -> io::Result<Result<Header, Defect>> {
    let mut bytes = [0; HEADER_SIZE];
    Ok(match read_twice(file, &mut bytes, offset)? {
        ReadOutcome::Read => u32::try_from(offset)
            .map_err(|_| "no segment is this long")
            .and_then(|offset| Header::parse(&bytes, segment_id, offset))
            .map_err(|flaw| Defect { flaw, is_unreadable: false }),
        other => Err(fault(other)),
    })
}

/// The raw headers of the records from `offset` to `end`; `None` if any is bad. Also verifies the last
/// batch's payloads, since a torn batch remains if the index was lost.
pub(crate) fn headers(
    file: &dyn File,
    segment_id: SegmentId,
    offset: u64,
    end: u64,
) -> io::Result<Option<Vec<u8>>> {
    let (mut bytes, mut at, mut batch) = (Vec::new(), offset, offset);
    while at < end {
        let Ok(header) = read_header(file, segment_id, at)? else { return Ok(None) };
        bytes.extend_from_slice(&header.to_bytes(segment_id));
        (at, batch) = (header.end(), header.batch_offset.into());
    }
    for step in Walk::new(file, segment_id, batch, end) {
        if let Step::Bad(_) = step? {
            return Ok(None);
        }
    }
    Ok((at == end).then_some(bytes))
}
