//! What a purge has hidden. Its rows move to a table that only rewinds and garbage collection read, until the window has
//! passed.

use bytes::Bytes;
use kv::{Order, Read};
use types::{Error, Millis, NamespaceId, Result, Slot};

use super::gate::{self, Clearance, Loss, hindrance};
pub use super::hidden_row::{Hidden, HiddenRow, of_object, of_removed, of_version};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::HIDDEN_PAGE_ROW_COUNT;
use crate::namespace::drive::holder_of;
use crate::namespace::key;
use crate::namespace::objects::horizon::note_loss;
use crate::namespace::objects::key::of_part;
use crate::namespace::objects::row::Body;
use crate::namespace::read::{client_read, first_in_table};
use crate::namespace::released::release;
use crate::namespace::retention::discard_removed;
use crate::namespace::row::{InodeRow, Pointer};
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// Stores the rows that the caller has taken out of their tables.
pub fn hide(draft: &mut Draft<'_>, namespace: NamespaceId, bytes: u64, item: Hidden) {
    let key = match &item {
        Hidden::Version(file, version, _) => of_version(*file, *version),
        Hidden::Removed(seq, _) => of_removed(namespace, *seq),
        Hidden::Object(_, version, ..) => of_object(namespace, *version),
    };
    draft.put(key, &HiddenRow { since: draft.at.time, namespace, bytes, item });
}

/// The hidden row with a key that comes from a command; `None` unless it is one in this slot.
pub fn find(state: &dyn Read, slot: Slot, key: &[u8]) -> Result<Option<HiddenRow>, Halt> {
    if key.starts_with(&key::start_of(slot, Table::Hidden)) { load(state, key) } else { Ok(None) }
}

/// Puts a version or trash entry back. Objects count in their bucket's totals, so they are returned to the caller, who
/// also deletes their hidden row.
pub fn reveal(draft: &mut Draft<'_>, key: &[u8], row: HiddenRow) -> Result<Option<Hidden>, Failure> {
    let successor = match row.item {
        Hidden::Version(file, ..) if load::<InodeRow>(draft, &key::of_inode(file))?.is_none() => {
            return refuse(Error::not_found("its file was deleted for good"));
        }
        Hidden::Version(file, version, found) => {
            draft.put(key::of_version(file, version), &found);
            key::of_version(file, version)
        }
        Hidden::Removed(seq, found) => {
            draft.put(key::of_removed_path(row.namespace, &found.path, seq), &Pointer);
            draft.put(key::of_removed(row.namespace, seq), &found);
            key::of_removed(row.namespace, seq)
        }
        object @ Hidden::Object(..) => return Ok(Some(object)),
    };
    gate::delete_moved(draft, key, &successor)?;
    Ok(None)
}

/// Deletes hidden rows for good, unless they were hidden again since, or are held.
pub fn release_rows(draft: &mut Draft<'_>, slot: Slot, rows: Vec<(Bytes, Millis)>) -> Result<(), Halt> {
    for (key, since) in rows {
        let Some(row) = find(draft, slot, &key)?.filter(|row| row.since == since) else { continue };
        let Ok(clearance) = split_refusal(clear(draft, &row))? else { continue };
        match row.item {
            Hidden::Version(..) => release(draft, row.bytes)?,
            Hidden::Removed(seq, found) => {
                if split_refusal(discard_removed(draft, &clearance, row.namespace, seq, &found))?.is_err() {
                    continue;
                }
            }
            Hidden::Object(.., body) => {
                if let Body::Parts { upload, parts } = body.content {
                    for (number, _) in parts {
                        clearance.delete(draft, of_part(row.namespace, upload, number))?;
                    }
                }
                note_loss(draft, row.namespace, since)?;
                release(draft, row.bytes)?;
            }
        }
        clearance.delete(draft, key)?;
    }
    Ok(())
}

fn clear(draft: &Draft<'_>, row: &HiddenRow) -> Result<Clearance, Failure> {
    if let Some(id) = present_holder(draft, row)? {
        gate::clear(draft, Loss::Hidden(id))?;
    }
    gate::clear(draft, Loss::Hidden(row.namespace))
}

fn is_held(state: &dyn Read, row: &HiddenRow) -> Result<bool, Halt> {
    for id in present_holder(state, row)?.into_iter().chain([row.namespace]) {
        if hindrance(state, Loss::Hidden(id), row.since)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The namespace that a version's file may have moved to.
fn present_holder(state: &dyn Read, row: &HiddenRow) -> Result<Option<NamespaceId>, Halt> {
    match row.item {
        Hidden::Version(file, ..) => holder_of(state, file).map_err(Halt::new),
        _ => Ok(None),
    }
}

/// Visits all hidden rows of a slot.
pub fn each_in_slot(
    state: &dyn Read,
    slot: Slot,
    mut visit: impl FnMut(&[u8], HiddenRow) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let (start, end) = key::table_range(slot, Table::Hidden);
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| visit(key, decode(value)?))
        .map(drop)
}

/// Some hidden rows of one slot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HiddenPage {
    /// Their slot.
    pub slot: Slot,
    /// How many there are.
    pub count: u64,
    /// Their size.
    pub bytes: u64,
    /// Those that may be released, each with the time at which it was hidden.
    pub expired: Vec<(Bytes, Millis)>,
    /// Where to continue; `None` at the end.
    pub next: Option<Bytes>,
}

/// Scans a page of hidden rows from a key on. A row has expired if its time `is_over`, or its namespace was erased.
pub fn scan_hidden(state: &dyn Read, from: &[u8], is_over: impl Fn(Millis) -> bool) -> Result<HiddenPage> {
    client_read(|| {
        let start = from.to_vec().max(key::start_of(Slot::default(), Table::Hidden));
        let first = first_in_table(state, start, Table::Hidden)?;
        let Some((slot, first)) = first.and_then(|first| Some((key::split(&first)?.0, first))) else {
            return Ok(HiddenPage::default());
        };
        let (end, mut weight) = (key::table_range(slot, Table::Hidden).1, 0);
        let mut page = HiddenPage { slot, ..HiddenPage::default() };
        scan_page(state, (&first, &end, Order::Forward), HIDDEN_PAGE_ROW_COUNT, |key, value| {
            if weight >= HIDDEN_PAGE_ROW_COUNT {
                return Ok(());
            }
            let row: HiddenRow = decode(value)?;
            (page.count, page.bytes) = (page.count + 1, page.bytes + row.bytes);
            let is_erased =
                || Ok::<_, Halt>(state.get(&key::of_namespace(row.namespace)).map_err(Halt::new)?.is_none());
            if (is_over(row.since) || is_erased()?) && !is_held(state, &row)? {
                weight += row.item.row_count();
                page.expired.push((Bytes::copy_from_slice(key), row.since));
            }
            page.next = Some([key, &[0]].concat().into());
            Ok(())
        })?;
        Ok(page)
    })
}
