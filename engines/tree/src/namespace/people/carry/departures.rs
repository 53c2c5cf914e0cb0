//! Finds the content that has left each shared folder or lay in a closed part of it, whether the restored state has it or not.

use std::collections::{BTreeMap, BTreeSet};

use kv::Order;
use kv::Read;
use proto::namespace::{Change, Record};
use types::{ChunkId, InodeId, Slot};

use super::copies::LaterCopies;
use super::reach::{Openings, Ways};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::WITHDRAWN_MS_MAX;
use crate::namespace::key::of_inode;
use crate::namespace::key::{file_of, rows_of, table_range};
use crate::namespace::names::namespace_at;
use crate::namespace::row::{VersionRow, bad_key};
use crate::namespace::table::Table;
use crate::namespace::withdrawn;
use crate::row::{decode, scan_page};

/// Keeps that content out of the folders of one slot.
pub fn keep_out(
    draft: &mut Draft<'_>,
    (later, slot): (&Ways<'_>, Slot),
    openings: &Openings,
    copies: &LaterCopies,
) -> Result<(), Halt> {
    let (mut folders, mut removed) = (BTreeMap::new(), BTreeMap::<InodeId, BTreeSet<InodeId>>::new());
    for root in openings.all.range(InodeId::new(slot, 0)..).take_while(|root| root.slot() == slot) {
        let Some(id) = namespace_at(draft, *root)? else { continue };
        folders.insert(*root, id);
        let (start, end) = rows_of(id, Table::Journal);
        scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |_, value| {
            if let Record { inode, change: Change::Removed { .. }, .. } = decode(value)? {
                removed.entry(inode).or_default().insert(*root);
            }
            Ok(())
        })?;
    }

    let mut departed = BTreeSet::new();
    each_version(later, slot, |file, content| {
        let way = later.up(file, true)?;
        if draft.get(&of_inode(file)).map_err(Halt::new)?.is_none() {
            // A subfolder that was made and closed later would return as an open one.
            let beyond = way.iter().skip(later.up(file, false)?.len()).filter(|at| folders.contains_key(at));
            departed.extend(beyond.map(|root| (content, *root)));
        }
        for root in way.iter().filter_map(|at| removed.get(at)).flatten() {
            let was_copied =
                later.removal(file)?.is_some_and(|removal| copies.has_escaped(content, removal, *root));
            if was_copied || !later.up(file, false)?.contains(root) {
                departed.insert((content, *root));
            }
        }
        Ok(())
    })?;
    // The members lose nothing that another file there still has.
    let contents = BTreeSet::from_iter(departed.iter().map(|(content, _)| *content));
    each_version(later, slot, |file, content| {
        if contents.contains(&content) && !later.is_deleted(file)? {
            later.up(file, false)?.into_iter().for_each(|root| _ = departed.remove(&(content, root)));
        }
        Ok(())
    })?;
    let until = draft.at.time.plus(WITHDRAWN_MS_MAX);
    departed.into_iter().for_each(|(content, root)| withdrawn::add(draft, folders[&root], content, until));
    Ok(())
}

/// Visits each version that has content.
fn each_version(
    later: &Ways<'_>,
    slot: Slot,
    mut visit: impl FnMut(InodeId, ChunkId) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let (start, end) = table_range(slot, Table::Version);
    scan_page(later.rows, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        let (file, row) = (file_of(key).ok_or_else(bad_key::<VersionRow>)?, decode::<VersionRow>(value)?);
        if row.content.stored() == 0 { Ok(()) } else { visit(file, row.content.root()) }
    })
    .map(drop)
}
