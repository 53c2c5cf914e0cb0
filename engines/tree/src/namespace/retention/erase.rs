//! Erases purged rows incrementally. One command purges a directory of a million files; a few thousand later
//! ones erase its rows.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use types::{InodeId, NamespaceId, Result, Slot};

use super::key::{self, PendingErase};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::key::{
    inode_in, of_inode, of_namespace, owner_of, rows_of, rows_of_inode, table_range,
};
use crate::namespace::objects::row::{ObjectRow, UploadRow};
use crate::namespace::people::key::{last_name, last_number, of_hooked, of_reach};
use crate::namespace::protection::gate::{self, Clearance};
use crate::namespace::released::release;
use crate::namespace::row::{ConflictRow, DirentRow, NamespaceRow, Pointer, RemovedRow, VersionRow, bad_key};
use crate::namespace::sharing::key::of_root;
use crate::namespace::sharing::trashed;
use crate::namespace::table::{OnErasure, Table};
use crate::namespace::{documents, locks};
use crate::row::{decode, load, scan_page};

/// The tables in the order in which their rows go.
static IN_ORDER: LazyLock<Vec<(OnErasure, Table)>> = LazyLock::new(|| {
    let mut tables = Vec::from_iter(Table::all().map(|table| (table.life().erasure, table)));
    tables.sort();
    tables
});

/// Queues an unreachable item for [`erase`].
pub fn queue_erase(draft: &mut Draft<'_>, clearance: &Clearance, what: PendingErase) -> Result<(), Halt> {
    let own_row = match what {
        PendingErase::Inode(inode) => of_inode(inode),
        PendingErase::Namespace(id) => of_namespace(id),
    };
    clearance.check(draft, &own_row)?;
    draft.put(key::of_pending_erase(what), &Pointer);
    Ok(())
}

/// Erases roughly the given number of purged rows in a slot, in key order.
pub fn erase(draft: &mut Draft<'_>, slot: Slot, count: u32) -> Result<(), Halt> {
    let (start, end) = table_range(slot, Table::Doomed);
    let mut left = count as usize;
    // Scan once, since repeatedly seeking the first row would step over every earlier tombstone. Each item
    // consumes at least one unit of `left`, so this reads enough.
    let mut waiting = BTreeMap::new();
    scan_page(draft, (&start, &end, kv::Order::Forward), left, |key, _| {
        waiting.insert(key.to_vec(), key::pending_erase_of(key).ok_or_else(bad_key::<Pointer>)?);
        Ok(())
    })?;
    while left > 0
        && let Some((key, what)) = waiting.pop_first()
    {
        let (clearance, mut children) = (gate::clear_queued(draft, what)?, Vec::new());
        let is_gone = match what {
            PendingErase::Inode(inode) => erase_inode(draft, &clearance, inode, &mut left, &mut children)?,
            PendingErase::Namespace(namespace) => {
                erase_namespace(draft, &clearance, namespace, &mut left, &mut children)?
            }
        };
        if is_gone {
            draft.delete(key);
            left = left.saturating_sub(1);
        }
        for what in children {
            let key = key::of_pending_erase(what);
            draft.put(&key, &Pointer);
            if (&start..&end).contains(&&key) {
                waiting.insert(key, what);
            }
        }
    }
    Ok(())
}

/// Returns true once the inode is fully erased. A directory's children go to `children`.
fn erase_inode(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    inode: InodeId,
    left: &mut usize,
    children: &mut Vec<PendingErase>,
) -> Result<bool, Halt> {
    for &(_, table) in IN_ORDER.iter().filter(|(rule, _)| matches!(rule, OnErasure::InFile(_))) {
        if !clear(draft, clearance, table, rows_of_inode(inode, table), left, children)? {
            return Ok(false);
        }
    }
    locks::store(draft, inode, Vec::new())?;
    erased(OnErasure::WithFile)
        .try_for_each(|table| clearance.delete(draft, rows_of_inode(inode, table).0))?;
    Ok(true)
}

/// Erases a namespace and its trash. Returns true when done.
fn erase_namespace(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    id: NamespaceId,
    left: &mut usize,
    children: &mut Vec<PendingErase>,
) -> Result<bool, Halt> {
    for &(_, table) in IN_ORDER.iter().filter(|(rule, _)| matches!(rule, OnErasure::InSpace(_))) {
        if !clear(draft, clearance, table, rows_of(id, table), left, children)? {
            return Ok(false);
        }
    }
    if let Some(row) = load::<NamespaceRow>(draft, &of_namespace(id))? {
        draft.delete(of_reach(&row.owner, id));
        draft.delete(of_root(row.root));
    }
    if let Some(row) = trashed::row_of(draft, id)? {
        trashed::unmark(draft, id, &row);
    }
    erased(OnErasure::WithSpace).try_for_each(|table| clearance.delete(draft, rows_of(id, table).0))?;
    Ok(true)
}

fn erased(wanted: OnErasure) -> impl Iterator<Item = Table> {
    IN_ORDER.iter().filter(move |(rule, _)| *rule == wanted).map(|(_, table)| *table)
}

/// Deals with what a row counts towards or leads to, before it goes.
fn unlink(
    draft: &mut Draft<'_>,
    table: Table,
    (key, value): (&[u8], &[u8]),
    children: &mut Vec<PendingErase>,
) -> Result<(), Halt> {
    let id = || owner_of(key).ok_or_else(bad_key::<Pointer>);
    match table {
        Table::Dirent => children.push(PendingErase::Inode(decode::<DirentRow>(value)?.inode)),
        Table::Trash => children.push(PendingErase::Inode(decode::<RemovedRow>(value)?.dirent.inode)),
        Table::Version => release(draft, decode::<VersionRow>(value)?.content.stored())?,
        Table::Conflict => release(draft, decode::<ConflictRow>(value)?.manifest.size)?,
        Table::Object => release(draft, decode::<ObjectRow>(value)?.size)?,
        Table::Upload => release(draft, decode::<UploadRow>(value)?.bytes)?,
        Table::Document => documents::forget(draft, inode_in(key, &[table]).ok_or_else(bad_key::<Pointer>)?),
        Table::Access => draft.delete(of_reach(last_name(key).ok_or_else(bad_key::<Pointer>)?, id()?)),
        Table::Hook => draft.delete(of_hooked(id()?, last_number(key).ok_or_else(bad_key::<Pointer>)?)),
        _ => {}
    }
    Ok(())
}

/// Deletes up to `left` rows of a range. Returns true if none remain.
fn clear(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    table: Table,
    (start, end): (Vec<u8>, Vec<u8>),
    left: &mut usize,
    children: &mut Vec<PendingErase>,
) -> Result<bool, Halt> {
    if *left == 0 {
        return Ok(false);
    }
    let mut rows = Vec::new();
    let more = scan_page(draft, (&start, &end, kv::Order::Forward), *left, |key, value| {
        rows.push((key.to_vec(), value.to_vec()));
        Ok(())
    })?;
    *left -= rows.len();
    for (key, value) in rows {
        unlink(draft, table, (&key[..], &value[..]), children)?;
        clearance.delete(draft, key)?;
    }
    Ok(!more)
}
