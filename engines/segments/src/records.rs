//! Iterates over a segment's records, using its footer or else a scan.
//!
//! Owns: choosing between the two, and where a scan ends. Knows nothing of: the index.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;

use env::File;
use env::disk::Cause;
use types::Result;

use crate::segment::footer::{self, Footer};
use crate::segment::walk::{Step, Walk};
use crate::segment::{self, SegmentHeader};
use crate::shared::Shared;

/// The extent of a segment's records.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) footer: Option<Footer>,
    /// Upper bound on the end of the records.
    pub(crate) end: u64,
    /// The bound is exact: everything before it was durable, and no record follows.
    pub(crate) is_certain: bool,
}

/// Finds the end of an inactive segment's records. Returns only non-media errors.
pub(crate) fn bounds(shared: &Shared, number: u32, file: &dyn File) -> io::Result<Bounds> {
    if let Some(footer) = footer::read(file, shared.segment_id(number))? {
        return Ok(Bounds { end: footer.start, footer: Some(footer), is_certain: true });
    }
    let (len, end) = (file.len()?, end_of(shared, number)?);
    Ok(Bounds { footer: None, end: end.map_or(len, |end| end.min(len)), is_certain: end.is_some() })
}

/// Additional results of a visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Visited {
    pub(crate) has_footer: bool,
    /// Upper bound on the end of the records.
    pub(crate) end: u64,
}

/// Receives each step and returns whether to continue.
pub(crate) type Visit<'a> = dyn FnMut(Step) -> Result<ControlFlow<()>> + 'a;

/// Visits all records of a segment from `offset` on.
pub(crate) fn visit(
    shared: &Shared,
    number: u32,
    file: &dyn File,
    offset: u64,
    visit: &mut Visit<'_>,
) -> Result<Visited> {
    let Bounds { footer, end, .. } = bounds(shared, number, file)?;
    let has_footer = footer.is_some();
    if let Some(footer) = footer {
        for header in footer.headers.into_iter().filter(|header| u64::from(header.offset) >= offset) {
            if visit(Step::Record(header))?.is_break() {
                break;
            }
        }
    } else {
        for step in Walk::new(file, shared.segment_id(number), offset, end) {
            if visit(step?)?.is_break() {
                break;
            }
        }
    }
    Ok(Visited { has_footer, end })
}

/// The end of a segment's records, if the next segment's header gives it.
fn end_of(shared: &Shared, number: u32) -> io::Result<Option<u64>> {
    let next = number + 1;
    let file: Arc<dyn File> = match shared.files.get(next) {
        Err(error) if error.kind() == io::ErrorKind::NotFound || Cause::of(&error) == Cause::Medium => {
            return Ok(None);
        }
        opened => opened?,
    };
    Ok(match segment::read_header(&*file, shared.superblock().uuid, next)? {
        SegmentHeader::Good(Some(previous)) if previous.segment == number => Some(previous.end.into()),
        _ => None,
    })
}
