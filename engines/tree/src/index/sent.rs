//! Remembers who has lately sent which chunk. Only they may pin it by its hash (decision 0022).
//!
//! A mark lasts as long as a chunk that nobody refers to. If it lasted longer, a pin would tell whether somebody does.

use kv::{Order, Read};
use proto::index::SentMark;
use types::{GcEpoch, Result};

use super::row::{self, SentRow, Touch};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::FILTER_PAGE_COUNT;
use crate::replica::unknown_table;
use crate::row::{decode, load, scan_page};

/// Why a caller may learn that a chunk is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PinGround {
    /// It has the bytes here, or may read the chunk.
    Given,
    /// Only if its mark says so.
    Mark,
}

impl SentRow {
    /// The chunk is condemned two epochs later, and can be swept in the next.
    pub(super) fn has_expired(self, epoch: GcEpoch) -> bool {
        self.0.next().next() < epoch
    }
}

/// Records the marks of the chunks that were touched.
pub(super) fn note(
    state: &mut Draft<'_>,
    touched: Vec<Option<Touch>>,
    marks: impl IntoIterator<Item = Option<SentMark>>,
) -> Vec<Option<Touch>> {
    for (touch, mark) in touched.iter().zip(marks).filter_map(|(touch, mark)| touch.zip(mark)) {
        state.put(row::sent_key(mark), &SentRow(touch.epoch));
    }
    touched
}

/// Deletes the marks that have not been renewed since they were listed.
pub(super) fn forget(state: &mut Draft<'_>, marks: &[SentMark]) -> Result<(), Halt> {
    let epoch = row::epoch(state)?;
    for key in marks.iter().copied().map(row::sent_key) {
        if load::<SentRow>(state, &key)?.is_some_and(|sent| sent.has_expired(epoch)) {
            state.delete(key);
        }
    }
    Ok(())
}

/// The expired marks in a page of marks after `after`, and the cursor for the next page.
pub fn list_expired_marks(
    state: &dyn Read,
    after: Option<SentMark>,
) -> Result<(Vec<SentMark>, Option<SentMark>)> {
    let epoch = row::epoch(state).map_err(Halt::into_error)?;
    let ((start, end), mut expired, mut last) = (row::sent_range(after), Vec::new(), None);
    let more = scan_page(state, (&start, &end, Order::Forward), FILTER_PAGE_COUNT, |key, value| {
        last = Some(row::mark_of_key(key).ok_or_else(|| unknown_table(key))?);
        let sent: SentRow = decode(value)?;
        expired.extend(last.filter(|_| sent.has_expired(epoch)));
        Ok(())
    });
    let more = more.map_err(Halt::into_error)?;
    Ok((expired, last.filter(|_| more)))
}
