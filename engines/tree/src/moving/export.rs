//! The source's side of a move: one scan of the slot, then the rows that changed behind the scan.

use bytes::Bytes;
use kv::Read;
use proto::slot_moves::{SlotPage, SlotSeal};
use proto::slots::SlotSpan;
use types::{Error, Slot};

use super::custody::{DirtyRow, ProgressRow, SentRow, key_of, table};
use super::page::{Page, measure_in};
use super::slotted::Slotted;
use crate::digest::Digest;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{TRANSFER_DEBT_MAX, TRANSFER_RETRY_MS};
use crate::row::load;

/// The next page. It is sealed if nothing is left.
pub fn next<S: Slotted>(
    draft: &mut Draft<'_>,
    span: SlotSpan,
    progress: &mut ProgressRow,
) -> Result<SlotPage, Halt> {
    let (mut page, slot) = (Page::default(), span.first);
    let is_last = page.scan::<S>(draft, span, &mut progress.cursor)? && page.take_dirty::<S>(draft, slot)?;
    progress.pages += 1;
    progress.digest = Digest::from_bytes(&progress.digest).plus(page.scanned).to_bytes();
    // Writers get half the rate of the export, so that it always catches up.
    progress.debt = progress.debt.saturating_sub(page.rows.len() as u64 / 2);
    draft.put(key_of(table::SENT, slot), &SentRow(page.rows.iter().map(|(key, _)| key.clone()).collect()));
    Ok(SlotPage { rows: page.rows, ..latest(draft, progress, is_last) })
}

/// The latest page again. A row that has changed since is dirty, so the target may store either value.
pub fn repeat(
    draft: &Draft<'_>,
    slot: Slot,
    progress: &ProgressRow,
    is_last: bool,
) -> Result<SlotPage, Halt> {
    let SentRow(keys) = load(draft, &key_of(table::SENT, slot))?.unwrap_or_default();
    let rows = keys.into_iter().map(|key| draft.get(&key).map(|value| (key, value)).map_err(Halt::new));
    Ok(SlotPage { rows: rows.collect::<Result<_, _>>()?, ..latest(draft, progress, is_last) })
}

fn latest(draft: &Draft<'_>, progress: &ProgressRow, is_last: bool) -> SlotPage {
    let seal = is_last.then_some(SlotSeal { digest: progress.digest, frozen_at: draft.at.index });
    SlotPage { number: progress.pages - 1, level: draft.at.level, rows: Vec::new(), seal }
}

/// Applies a command to slots that are being exported, and marks the exported rows that it changes.
pub fn track<S: Slotted>(
    draft: &mut Draft<'_>,
    span: SlotSpan,
    apply: impl FnOnce(&mut Draft<'_>) -> Result<Bytes, Halt>,
) -> Result<Bytes, Failure> {
    let slot = span.first;
    let mut progress: ProgressRow = load(draft, &key_of(table::PROGRESS, slot))?.unwrap_or_default();
    if progress.debt >= TRANSFER_DEBT_MAX {
        return refuse(Error::busy(
            format!("slot {slot} is written faster than it moves: try again"),
            TRANSFER_RETRY_MS,
        ));
    }
    let mut attempt = draft.attempt();
    let answer = apply(&mut attempt)?;
    let (mut digest, mut marks) = (Digest::from_bytes(&progress.digest), Vec::new());
    for key in attempt.changed_keys().filter(|key| S::slot_of(key).is_some_and(|slot| span.contains(slot))) {
        let (old, new) = (measure_in::<S>(draft, key)?, measure_in::<S>(&attempt, key)?);
        if old == new {
            continue;
        }
        progress.debt += 1;
        if *key < *progress.cursor {
            digest = digest.minus(old.0).plus(new.0);
            marks.push([&key_of(table::DIRTY, slot), key].concat());
        }
    }
    let changes = attempt.into_changes();
    draft.absorb(changes);
    marks.iter().for_each(|mark| draft.put(mark, &DirtyRow));
    draft.put(key_of(table::PROGRESS, slot), &ProgressRow { digest: digest.to_bytes(), ..progress });
    Ok(answer)
}
