//! A tree partition's steps in moving a slot (I-SLOT, decision 0044).
//!
//! Owns: the order of steps, and rejecting late or repeated ones. All progress is in rows, so any leader can continue.
//! Knows nothing of: the other partition, the map.

mod admission;
mod export;
mod import;
mod page;

use proto::slot_moves::{SlotCommand, SlotStep, SlotStepDone};
use types::{Error, Slot};

use super::answers::AnswerLimits;
use super::custody::Custody::{Exporting, Frozen, Gone, Importing, Serving, Verified};
use super::custody::{CustodyRow, ProgressRow, custody_of, key_of};
use super::key::table;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{first_key, load};
pub use admission::{admit, admit_to};
use page::Page;

/// Applies a step, entirely or not at all.
pub fn carry_out(
    draft: &mut Draft<'_>,
    limits: AnswerLimits,
    command: SlotCommand,
) -> Result<SlotStepDone, Failure> {
    step(draft, limits, command).inspect_err(|_| draft.clear())
}

fn step(draft: &mut Draft<'_>, limits: AnswerLimits, command: SlotCommand) -> Result<SlotStepDone, Failure> {
    let SlotCommand { id, slot, step } = command;
    let before = custody_of(draft, slot)?;
    let late = || refuse(Error::conflict(format!("this step of move {id} is out of turn for slot {slot}")));
    let custody = match (&step, before.custody) {
        _ if id < before.id => return late(),
        (_, custody) if id == before.id => custody,
        // An aborted move can end at a partition where it never began.
        (SlotStep::Export(0) | SlotStep::Serve, Serving) => Exporting,
        (SlotStep::Open | SlotStep::Erase, Serving | Gone) if is_empty(draft, slot)? => Importing,
        _ => return late(),
    };
    let progress_key = key_of(table::PROGRESS, slot);
    let mut progress: ProgressRow =
        load(draft, &progress_key)?.filter(|_| id == before.id).unwrap_or_default();
    let (custody, done) = match (step, custody) {
        (SlotStep::Open, Importing) => (custody, SlotStepDone::Wants(progress.pages)),
        // The coordinator needs the seal again.
        (SlotStep::Open, Verified) => (custody, SlotStepDone::Wants(progress.pages - 1)),
        (SlotStep::Export(number), Exporting) if number == progress.pages => {
            let page = export::next(draft, slot, &mut progress)?;
            (if page.seal.is_some() { Frozen } else { Exporting }, SlotStepDone::Page(page))
        }
        (SlotStep::Export(number), Exporting | Frozen) if Some(number) == progress.pages.checked_sub(1) => {
            (custody, SlotStepDone::Page(export::repeat(draft, slot, &progress, custody == Frozen)?))
        }
        (SlotStep::Import(page), Importing | Verified) if page.number < progress.pages => {
            (custody, SlotStepDone::Done)
        }
        (SlotStep::Import(page), Importing) if page.number == progress.pages => {
            let custody = if page.seal.is_some() { Verified } else { Importing };
            import::store(draft, limits, slot, &mut progress, page)?;
            (custody, SlotStepDone::Done)
        }
        (SlotStep::Serve, Serving | Exporting | Frozen | Verified) => {
            (Serving, finished(Page::default().take_dirty(draft, slot)?))
        }
        (SlotStep::Erase, Frozen | Importing | Verified | Gone) => {
            if custody != Gone {
                progress = ProgressRow::default();
            }
            let mut page = Page::default();
            let is_done = page.scan(draft, slot, &mut progress.cursor)?;
            page.rows.iter().for_each(|(key, _)| draft.delete(key));
            (Gone, finished(is_done))
        }
        _ => return late(),
    };
    if matches!((custody, &done), (Serving | Gone, SlotStepDone::Done)) {
        draft.delete(progress_key);
        draft.delete(key_of(table::SENT, slot));
    } else {
        draft.put(progress_key, &progress);
    }
    let after = CustodyRow { id, custody };
    if after != before {
        draft.put(key_of(table::CUSTODY, slot), &after);
    }
    Ok(done)
}

fn finished(is_done: bool) -> SlotStepDone {
    if is_done { SlotStepDone::Done } else { SlotStepDone::More }
}

fn is_empty(draft: &Draft<'_>, slot: Slot) -> Result<bool, Halt> {
    Ok(first_key(draft, &slot.to_bytes(), &kv::prefix_end(&slot.to_bytes()))?.is_none())
}
