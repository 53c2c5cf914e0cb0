//! The target's side of a move: stores pages, and compares what it holds with the source's digest.

use proto::slot_moves::SlotPage;
use proto::slots::SlotSpan;
use types::Error;

use super::custody::ProgressRow;
use super::page::{measure, measure_in};
use super::slotted::Slotted;
use crate::digest::Digest;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::TRANSFER_PAGE_COUNT;

/// Takes note of a row that has arrived, given its key and size.
pub type OnImport<'a> = dyn FnMut(&mut Draft<'_>, &[u8], usize) -> Result<(), Halt> + 'a;

/// Stores the next page. Refuses a sealed one unless the copy is complete.
pub fn store<S: Slotted>(
    draft: &mut Draft<'_>,
    span: SlotSpan,
    progress: &mut ProgressRow,
    page: SlotPage,
    on_import: &mut OnImport<'_>,
) -> Result<(), Failure> {
    let slot = span.first;
    if page.level > draft.at.level {
        return refuse(Error::unavailable(format!(
            "the target has not reached feature level {} yet",
            page.level
        )));
    }
    let malformed = || refuse(Error::invalid(format!("page {} of slot {slot} is malformed", page.number)));
    if page.rows.len() > TRANSFER_PAGE_COUNT {
        return malformed();
    }
    let mut digest = Digest::from_bytes(&progress.digest);
    for (key, value) in page.rows {
        // These bytes come from the log, so every replica fails to decode them alike.
        let is_inside = S::slot_of(&key).is_some_and(|slot| span.contains(slot));
        let measured = measure::<S>(&key, value.as_deref()).ok().filter(|_| is_inside);
        let Some((new, size)) = measured else { return malformed() };
        digest = digest.minus(measure_in::<S>(draft, &key)?.0).plus(new);
        let Some(value) = value else {
            draft.delete(key);
            continue;
        };
        draft.put_encoded(&key, value);
        on_import(draft, &key, size)?;
    }
    progress.pages += 1;
    progress.digest = digest.to_bytes();
    if page.seal.is_some_and(|seal| seal.digest != progress.digest) {
        return refuse(Error::conflict(format!(
            "the copy of slot {slot} differs from its source: run `cloudsync admin meta compare`"
        )));
    }
    Ok(())
}
