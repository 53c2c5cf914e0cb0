//! A partition's steps in moving slots (I-SLOT, decision 0044).
//!
//! Owns: the order of steps, and rejecting late or repeated ones. All progress is in rows, so any leader can continue.
//! Knows nothing of: the other partition, the map.

use proto::slot_moves::{SlotCommand, SlotStep, SlotStepDone};
use proto::slots::SlotSpan;
use types::{Error, Slot};

use super::custody::Custody::{Exporting, Frozen, Gone, Importing, Serving, Verified};
use super::custody::{self, Custody, CustodyRow, ProgressRow, SPAN, SpanRow, key_of, table};
use super::import::OnImport;
use super::page::Page;
use super::slotted::Slotted;
use super::{export, import};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::{first_key, load};

/// Applies a step, entirely or not at all. With a `last` slot, it moves all from the command's up to that one.
pub fn carry_out<S: Slotted>(
    draft: &mut Draft<'_>,
    command: SlotCommand,
    last: Option<Slot>,
    on_import: &mut OnImport<'_>,
) -> Result<SlotStepDone, Failure> {
    let (id, span) = (command.id, SlotSpan { first: command.slot, last: last.unwrap_or(command.slot) });
    if span.last < span.first {
        return refuse(Error::invalid(format!("move {id} has no slots")));
    }
    let done = step::<S>(draft, command, span, on_import).inspect_err(|_| draft.clear())?;
    // A late step of an earlier move must not hide the current one.
    if last.is_some() && load::<SpanRow>(draft, &SPAN)?.is_none_or(|row| row.id < id) {
        draft.put(SPAN, &SpanRow { id, span });
    }
    Ok(done)
}

fn step<S: Slotted>(
    draft: &mut Draft<'_>,
    command: SlotCommand,
    span: SlotSpan,
    on_import: &mut OnImport<'_>,
) -> Result<SlotStepDone, Failure> {
    let SlotCommand { id, slot, step } = command;
    let rows = custody::within(draft, span)?;
    let before = rows.iter().map(|(_, row)| *row).max_by_key(|row| row.id).unwrap_or_default();
    let are_all = |wanted: &[Custody]| rows.iter().all(|(_, row)| wanted.contains(&row.custody));
    let late = || refuse(Error::conflict(format!("this step of move {id} is out of turn for slot {slot}")));
    let custody = match &step {
        _ if id < before.id => return late(),
        _ if id == before.id => before.custody,
        // An aborted move can end at a partition where it never began.
        SlotStep::Export(0) | SlotStep::Serve if are_all(&[Serving]) => Exporting,
        SlotStep::Open | SlotStep::Erase if are_all(&[Serving, Gone]) && is_empty(draft, span)? => Importing,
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
            let page = export::next::<S>(draft, span, &mut progress)?;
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
            import::store::<S>(draft, span, &mut progress, page, on_import)?;
            (custody, SlotStepDone::Done)
        }
        (SlotStep::Serve, Serving | Exporting | Frozen | Verified) => {
            (Serving, finished(Page::default().take_dirty::<S>(draft, slot)?))
        }
        (SlotStep::Erase, Frozen | Importing | Verified | Gone) => {
            if custody != Gone {
                progress = ProgressRow::default();
            }
            let mut page = Page::default();
            let is_done = page.scan::<S>(draft, span, &mut progress.cursor)?;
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
        span.slots().for_each(|slot| draft.put(key_of(table::CUSTODY, slot), &after));
    }
    Ok(done)
}

fn finished(is_done: bool) -> SlotStepDone {
    if is_done { SlotStepDone::Done } else { SlotStepDone::More }
}

fn is_empty(draft: &Draft<'_>, span: SlotSpan) -> Result<bool, Halt> {
    Ok(first_key(draft, &span.first.to_bytes(), &kv::prefix_end(&span.last.to_bytes()))?.is_none())
}
