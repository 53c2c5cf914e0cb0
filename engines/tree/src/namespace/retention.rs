//! Retention and purging.
//!
//! Owns: never purging pinned, held or current versions, and hiding purged data at once while its rows are
//! erased gradually. Purges affect neither directory totals nor journals, so the visible tree is unchanged.
//! Knows nothing of: scan scheduling.

mod erase;
mod golden;
pub mod key;
mod row;
mod scan;
mod thin;

use kv::{Order, Read};
use proto::namespace::Kind;
use proto::retention::{
    PinList, PurgeItem, Purged, Retention, RetentionChange, RetentionCommand, VersionPin,
};
use types::limits::PURGE_COUNT_MAX;
use types::{Error, InodeId, NamespaceId, Path, Result, Seq, VersionId};

use super::key::{of_namespace, of_record, of_removed, of_removed_path, of_version, version_of, versions};
use super::origin;
use super::protection::gate::{self, Clearance, Loss};
use super::protection::hidden::{self, Hidden};
use super::protection::legal_hold;
use super::read::{below, client_read, namespace_row, resolve_file, root_above};
use super::released::release;
use super::row::{NamespaceRow, RemovedRow, VersionRow, bad_key};
use super::sharing::trashed;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::limits::{JOURNAL_CUT_COUNT, VERSION_PIN_COUNT_MAX};
use crate::row::{decode, first_key, load, scan_page};
use erase::erase;
pub(super) use erase::queue_erase;
pub use row::{PinRow, RetentionRow};
pub use scan::{
    ExpiredVersions, RetentionScanParams, expired_trash, next_slot_to_erase, old_versions, overdue,
};

/// Applies a command. Each validates before changing anything.
pub fn carry_out(draft: &mut Draft<'_>, command: RetentionCommand) -> Result<Purged, Failure> {
    let mut results = Vec::new();
    match command {
        RetentionCommand::Set { namespace, change } => set(draft, namespace, change)?,
        RetentionCommand::Purge { namespace, items } => results = purge(draft, namespace, items)?,
        RetentionCommand::PurgeDeleted(namespace) => purge_deleted(draft, namespace)?,
        RetentionCommand::Erase { slot, count } => erase(draft, slot, count)?,
        RetentionCommand::CutJournal { namespace, floor } => cut_journal(draft, namespace, floor)?,
        RetentionCommand::Release { slot, rows } => hidden::release_rows(draft, slot, rows)?,
        RetentionCommand::Undelete(_) => unreachable!("the catalog applies it"),
    }
    Ok(Purged { results })
}

/// A namespace's own policy and hold flag.
pub fn retention(state: &dyn Read, namespace: NamespaceId) -> Result<(Option<Retention>, bool)> {
    client_read(|| {
        namespace_row(state, namespace)?;
        let RetentionRow { own, is_held } = row_of(state, namespace)?;
        Ok((own, is_held))
    })
}

/// The pinned versions of a file, newest first.
pub fn list_pins(state: &dyn Read, namespace: NamespaceId, path: &Path) -> Result<PinList> {
    client_read(|| {
        let file = resolve_file(state, namespace, path)?;
        Ok(PinList { pins: pins(state, file.inode)? })
    })
}

/// A namespace split from another inherits its retention settings.
pub fn copy_retention(draft: &mut Draft<'_>, from: NamespaceId, to: NamespaceId) -> Result<(), Halt> {
    let row = row_of(draft, from)?;
    put(draft, to, &row);
    legal_hold::inherit(draft, from, to)
}

/// The pinned versions of a file or link.
pub fn pins(state: &dyn Read, inode: InodeId) -> Result<Vec<VersionPin>, Halt> {
    let (start, end) = key::pins(inode);
    let mut pins = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), VERSION_PIN_COUNT_MAX, |key, value| {
        let version = version_of(key).ok_or_else(bad_key::<PinRow>)?;
        let PinRow { name, author, time } = decode(value)?;
        pins.push(VersionPin { version, name, author, time });
        Ok(())
    })?;
    Ok(pins)
}

fn row_of(state: &dyn Read, namespace: NamespaceId) -> Result<RetentionRow, Halt> {
    Ok(load(state, &key::of_retention(namespace))?.unwrap_or_default())
}

fn put(draft: &mut Draft<'_>, namespace: NamespaceId, row: &RetentionRow) {
    let key = key::of_retention(namespace);
    if *row == RetentionRow::default() { draft.delete(key) } else { draft.put(key, row) }
}

pub(super) fn set(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    change: RetentionChange,
) -> Result<(), Failure> {
    namespace_row(draft, namespace)?;
    let row = row_of(draft, namespace)?;
    let row = match change {
        RetentionChange::Policy(own) => {
            own.map_or(Ok(()), |own| own.check()).map_err(Failure::Refused)?;
            RetentionRow { own, ..row }
        }
        RetentionChange::Hold(is_held) => RetentionRow { is_held, ..row },
    };
    put(draft, namespace, &row);
    Ok(())
}

fn purge(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    items: Vec<PurgeItem>,
) -> Result<Vec<Result<()>>, Failure> {
    let root = namespace_row(draft, namespace)?.root;
    let clearance = gate::clear(draft, Loss::History(namespace))?;
    if items.len() > PURGE_COUNT_MAX {
        return refuse(Error::invalid(format!("at most {PURGE_COUNT_MAX} items can be purged at once")));
    }
    let mut results = Vec::with_capacity(items.len());
    for item in items {
        results.push(split_refusal(match item {
            PurgeItem::Version(inode, version) => {
                purge_version(draft, (namespace, root), (inode, version), &clearance)
            }
            PurgeItem::Removed(seq) => purge_removed(draft, namespace, seq, &clearance),
        })?);
    }
    Ok(results)
}

fn purge_version(
    draft: &mut Draft<'_>,
    (namespace, root): (NamespaceId, InodeId),
    (inode, version): (InodeId, VersionId),
    clearance: &Clearance,
) -> Result<(), Failure> {
    let at = of_version(inode, version);
    let Some(row) = load::<VersionRow>(draft, &at)? else {
        return refuse(Error::not_found(format!("file {inode} has no version {version}: it may be gone")));
    };
    if inode.slot() != root.slot() || root_above(draft, inode)? != Some(root) {
        return refuse(Error::not_found(format!("file {inode} is not in this namespace")));
    }
    let (start, end) = versions(inode, None);
    if first_key(draft, &start, &end)?.as_ref() == Some(&at) {
        return refuse(Error::conflict("the newest version of a file cannot be purged: remove the file"));
    }
    if load::<PinRow>(draft, &key::of_pin(inode, version))?.is_some() {
        return refuse(Error::conflict(format!("version {version} is pinned: unpin it first")));
    }
    clearance.delete(draft, at)?;
    if clearance.hides() {
        hidden::hide(draft, namespace, row.content.stored(), Hidden::Version(inode, version, row));
        return Ok(());
    }
    Ok(release(draft, row.content.stored())?)
}

/// Makes a trash entry invisible, and unless it is only hidden, unrecoverable.
fn purge_removed(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    seq: Seq,
    clearance: &Clearance,
) -> Result<(), Failure> {
    let at = of_removed(namespace, seq);
    let Some(removed) = load::<RemovedRow>(draft, &at)? else {
        return refuse(Error::not_found(format!("the trash has no entry removed at position {seq}")));
    };
    super::sharing::control::check_removed(draft, namespace, seq)?;
    let by_path = of_removed_path(namespace, &removed.path, seq);
    if clearance.hides() {
        let is_dir = removed.dirent.kind == Kind::Dir;
        let mut bytes = if is_dir {
            below(draft, removed.dirent.inode)?.contents.totals.bytes
        } else {
            removed.dirent.size
        };
        for (id, row, _) in trashed::held_by(draft, namespace, Some(seq))? {
            gate::clear(draft, Loss::History(id))?;
            bytes += below(draft, row.root)?.contents.totals.bytes;
        }
        hidden::hide(draft, namespace, bytes, Hidden::Removed(seq, removed));
    } else {
        discard_removed(draft, clearance, namespace, seq, &removed)?;
    }
    clearance.delete(draft, at)?;
    draft.delete(by_path);
    Ok(())
}

/// Queues what a trash entry holds for erasure, with the shared folders in it.
pub(super) fn discard_removed(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    namespace: NamespaceId,
    seq: Seq,
    removed: &RemovedRow,
) -> Result<(), Failure> {
    let folders = trashed::held_by(draft, namespace, Some(seq))?;
    let clearances = folders
        .iter()
        .map(|(id, ..)| gate::clear(draft, Loss::History(*id)))
        .collect::<Result<Vec<_>, Failure>>()?;
    for ((id, row, found), clearance) in folders.into_iter().zip(clearances) {
        queue_erase(draft, &clearance, key::PendingErase::Inode(row.root))?;
        trashed::purge(draft, id, row, found)?;
    }
    queue_erase(draft, clearance, key::PendingErase::Inode(removed.dirent.inode))?;
    Ok(())
}

fn purge_deleted(draft: &mut Draft<'_>, namespace: NamespaceId) -> Result<(), Failure> {
    let row: Option<NamespaceRow> = load(draft, &of_namespace(namespace))?;
    let is_spent = trashed::is_spent(draft, namespace)?;
    let Some(row) = row.filter(|row| row.deleted.is_some() || is_spent) else {
        return refuse(Error::conflict(format!("namespace {namespace} was not deleted")));
    };
    let clearance = gate::clear(draft, Loss::Namespace(namespace))?;
    if row.deleted.is_none() {
        draft.put(of_namespace(namespace), &NamespaceRow { deleted: Some(draft.at.time), ..row.clone() });
    }
    queue_erase(draft, &clearance, key::PendingErase::Namespace(namespace))?;
    queue_erase(draft, &clearance, key::PendingErase::Inode(row.root))?;
    Ok(())
}

/// Trims a journal. Clients behind the new floor must list the tree again (I-JRN).
fn cut_journal(draft: &mut Draft<'_>, namespace: NamespaceId, floor: Seq) -> Result<(), Failure> {
    let row = namespace_row(draft, namespace)?;
    let clearance = gate::clear(draft, Loss::History(namespace))?;
    if floor >= row.seq || floor <= row.floor || floor.0 - row.floor.0 > JOURNAL_CUT_COUNT {
        return refuse(Error::invalid(format!(
            "cannot trim a journal spanning {} to {} up to {floor}: at most {JOURNAL_CUT_COUNT} records can \
             be trimmed at once",
            row.floor, row.seq
        )));
    }
    for seq in row.floor.0 + 1..=floor.0 {
        clearance.delete(draft, of_record(namespace, Seq(seq)))?;
    }
    for run in origin::ended_by(draft, namespace, floor)? {
        clearance.delete(draft, run)?;
    }
    draft.put(of_namespace(namespace), &NamespaceRow { floor, ..row });
    Ok(())
}
