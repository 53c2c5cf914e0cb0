//! The target's side of a move: stores pages, and compares what it holds with the source's digest.

use proto::slot_moves::SlotPage;
use types::{Error, Slot};

use super::page::{measure, measure_in};
use crate::digest::Digest;
use crate::draft::Draft;
use crate::failure::{Failure, refuse};
use crate::limits::TRANSFER_PAGE_COUNT;
use crate::namespace::answers::{self, AnswerLimits};
use crate::namespace::custody::{ProgressRow, slot_of};
use crate::namespace::key::{table, table_of};

/// Stores the next page. Refuses a sealed one unless the copy is complete.
pub fn store(
    draft: &mut Draft<'_>,
    limits: AnswerLimits,
    slot: Slot,
    progress: &mut ProgressRow,
    page: SlotPage,
) -> Result<(), Failure> {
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
        let measured = measure(&key, value.as_deref()).ok().filter(|_| slot_of(&key) == Some(slot));
        let Some((new, size)) = measured else { return malformed() };
        digest = digest.minus(measure_in(draft, &key)?.0).plus(new);
        let Some(value) = value else {
            draft.delete(key);
            continue;
        };
        draft.put_encoded(&key, value);
        if table_of(&key) == Some(table::REQUEST) {
            answers::enqueue(draft, limits, key.to_vec(), size as u64)?;
        }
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
