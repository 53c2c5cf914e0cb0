//! Lets a command change slots only in the partition that serves them (I-SLOT).

use bytes::Bytes;
use types::Slot;

use super::custody::{Custody, custody_of, span_of};
use super::export;
use super::slotted::Slotted;
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Halt, split_refusal};

/// Runs `apply` if all these slots are served. A refusal is not cached, so the request can be retried anywhere.
pub fn admit_to<S: Slotted>(
    draft: &mut Draft<'_>,
    slots: impl IntoIterator<Item = Slot>,
    apply: impl FnOnce(&mut Draft<'_>) -> Result<Bytes, Halt>,
) -> Result<Bytes, Halt> {
    let refusal = |error| answer::encode::<()>(&Err(error));
    // One move runs at a time, so all exported slots are of one span.
    let mut exported = None;
    for slot in slots {
        let row = custody_of(draft, slot)?;
        match row.custody {
            Custody::Serving => {}
            Custody::Exporting => exported = Some((slot, row.id)),
            _ => return Ok(refusal(S::not_served(slot))),
        }
    }
    let Some((slot, id)) = exported else { return apply(draft) };
    let span = span_of(draft, slot, id)?;
    Ok(split_refusal(export::track::<S>(draft, span, apply))?.unwrap_or_else(refusal))
}
