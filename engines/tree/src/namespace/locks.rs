//! The rows of file locks, and the locks that cover an entry or lie within it (decision 0061).
//!
//! Owns: the index of locked entries under each folder above them, and their count in a slot.
//! Knows nothing of: which change needs which lock.

mod golden;

use std::collections::BTreeMap;

use kv::{Order, Read};
use proto::command::LEVEL_KEEP;
use proto::locks::LockToken;
use proto::locks::{FileLock, ListLocks, LockList, first_obstacle};
use serde::{Deserialize, Serialize};
use types::{DeviceId, NamespaceId};
use types::{FeatureLevel, InodeId, Millis, Result, Slot};

use super::drive::holder_of;
use super::key;
use super::read::{client_read, resolve};
use super::read::{namespace_row, root_above};
use super::row::{InodeRow, Pointer, bad_key};
use super::sharing::key::of_root;
use super::sharing::row::RootRow;
use crate::draft::Draft;
use crate::failure::Failure;
use crate::failure::Halt;
use crate::limits::LOCK_LIST_COUNT_MAX;
use crate::namespace::table::Table;
use crate::row::Row;
use crate::row::{canonical, load, scan_page};

/// The locks on one entry, some of which may have expired.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct LocksRow {
    locks: Vec<FileLock>,
    /// The folders under which it is indexed, nearest first.
    above: Vec<InodeId>,
    /// The device that took each lock, where that is known. Since version 2.
    devices: Vec<(LockToken, DeviceId)>,
}

impl Row for LocksRow {
    const NAME: &'static str = "locks";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_KEEP { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        if version == 1 {
            proto::encode_plain(&(&self.locks, &self.above))
        } else {
            proto::encode_plain(self)
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (locks, above) = proto::decode_plain(plain)?;
        Ok(Self { locks, above, devices: Vec::new() })
    }
}

impl LocksRow {
    fn device_of(&self, token: LockToken) -> Option<DeviceId> {
        self.devices.iter().find(|(other, _)| *other == token).map(|(_, device)| *device)
    }
}

/// A lock, with what it depends on.
#[derive(Clone, Debug)]
pub struct HeldLock {
    /// The entry that it is on, and its token.
    pub id: (InodeId, LockToken),
    /// The namespace of that entry.
    pub namespace: NamespaceId,
    /// The taker's identity in text form.
    pub holder: String,
    /// The taker's device, if that is known.
    pub device: Option<DeviceId>,
}

/// A lock that covers an entry.
#[derive(Clone, Debug)]
pub struct CoveringLock {
    /// The entry that it is on.
    pub inode: InodeId,
    /// The number of levels that this is further up.
    pub distance: u32,
    pub lock: FileLock,
}

fn of_locks(inode: InodeId) -> Vec<u8> {
    key::inode(inode, Table::Locks, &[])
}

fn of_locked_below(dir: InodeId, inode: InodeId) -> Vec<u8> {
    key::inode(dir, Table::LockedBelow, &[&inode.0.to_be_bytes()])
}

fn of_locked_count(slot: Slot) -> Vec<u8> {
    key::start_of(slot, Table::LockedCount)
}

/// The canonical encoding of a row of these tables; `None` for any other.
pub fn canonical_of(key: &[u8], value: &[u8], level: FeatureLevel) -> Option<Result<Vec<u8>, Halt>> {
    Some(match key::table_of(key)? {
        Table::Locks => canonical::<LocksRow>(value, level),
        Table::LockedBelow => canonical::<Pointer>(value, level),
        Table::LockedCount => canonical::<u64>(value, level),
        _ => return None,
    })
}

/// False if nothing in a slot is locked, which spares most commits any further lookup.
pub fn has_any(state: &dyn Read, slot: Slot) -> Result<bool, Halt> {
    Ok(load::<u64>(state, &of_locked_count(slot))?.is_some())
}

/// The folders above an entry, nearest first. They continue above a nested shared folder, without its mount.
pub fn folders_above(state: &dyn Read, inode: InodeId) -> Result<Vec<InodeId>, Halt> {
    let (mut found, mut at) = (Vec::new(), inode);
    while let Some(row) = load::<InodeRow>(state, &key::of_inode(at))? {
        if at != inode && row.below.is_some() {
            found.push(at);
        }
        let mount = || Ok::<_, Halt>(load::<RootRow>(state, &of_root(at))?.and_then(|row| row.mount));
        let Some(above) = (if row.parent == at { mount()? } else { Some(row.parent) }) else { break };
        at = above;
    }
    Ok(found)
}

/// The locks on an entry itself that still hold.
pub fn on(state: &dyn Read, inode: InodeId, now: Millis) -> Result<Vec<FileLock>, Halt> {
    let LocksRow { locks, .. } = load(state, &of_locks(inode))?.unwrap_or_default();
    Ok(locks.into_iter().filter(|lock| lock.is_live(now)).collect())
}

/// An entry's own locks, and the deep ones above it.
pub fn covering(state: &dyn Read, inode: InodeId, now: Millis) -> Result<Vec<CoveringLock>, Halt> {
    let mut found = Vec::new();
    if has_any(state, inode.slot())? {
        for (distance, inode) in (0..).zip([inode].into_iter().chain(folders_above(state, inode)?)) {
            let locks = on(state, inode, now)?.into_iter().filter(|lock| distance == 0 || lock.terms.is_deep);
            found.extend(locks.map(|lock| CoveringLock { inode, distance, lock }));
        }
    }
    Ok(found)
}

/// The entries below a folder that have locks, or had until those expired.
pub fn locked_below(state: &dyn Read, dir: InodeId) -> Result<Vec<InodeId>, Halt> {
    let ((start, end), mut found) = (key::rows_of_inode(dir, Table::LockedBelow), Vec::new());
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
        found.push(InodeId(u64::from_be_bytes(*key.last_chunk().ok_or_else(bad_key::<LocksRow>)?)));
        Ok(())
    })?;
    Ok(found)
}

/// Replaces an entry's locks, and indexes it where it is now.
pub fn store(draft: &mut Draft<'_>, inode: InodeId, locks: Vec<FileLock>) -> Result<(), Halt> {
    let old: Option<LocksRow> = load(draft, &of_locks(inode))?;
    if old.is_none() && locks.is_empty() {
        return Ok(());
    }
    let count: u64 = load(draft, &of_locked_count(inode.slot()))?.unwrap_or(0);
    match (count + u64::from(!locks.is_empty())).saturating_sub(u64::from(old.is_some())) {
        0 => draft.delete(of_locked_count(inode.slot())),
        count => draft.put(of_locked_count(inode.slot()), &count),
    }
    old.iter().flat_map(|old| &old.above).for_each(|dir| draft.delete(of_locked_below(*dir, inode)));
    if locks.is_empty() {
        draft.delete(of_locks(inode));
        return Ok(());
    }
    let above = folders_above(draft, inode)?;
    above.iter().for_each(|dir| draft.put(of_locked_below(*dir, inode), &Pointer));
    let old = old.unwrap_or_default();
    let device = |token| {
        if old.locks.iter().any(|lock| lock.terms.token == token) {
            old.device_of(token)
        } else {
            draft.device
        }
    };
    let devices =
        locks.iter().filter_map(|lock| Some((lock.terms.token, device(lock.terms.token)?))).collect();
    draft.put(of_locks(inode), &LocksRow { locks, above, devices });
    Ok(())
}

/// Ends locks, whoever holds them.
pub fn end(draft: &mut Draft<'_>, ended: Vec<(InodeId, LockToken)>) -> Result<(), Failure> {
    for (inode, token) in ended {
        let mut kept = on(draft, inode, draft.at.time)?;
        kept.retain(|lock| lock.terms.token != token);
        store(draft, inode, kept)?;
    }
    Ok(())
}

/// False if nothing in a slot is locked.
pub fn has_locks(state: &dyn Read, slot: Slot) -> Result<bool> {
    client_read(|| Ok(has_any(state, slot)?))
}

/// The locks in the whole drive that a namespace is part of.
pub fn held_locks(state: &dyn Read, id: NamespaceId, now: Millis) -> Result<Vec<HeldLock>> {
    client_read(|| {
        let root = namespace_row(state, id)?.root;
        let top = folders_above(state, root)?.pop().unwrap_or(root);
        let (mut found, mut namespaces) = (Vec::new(), BTreeMap::from([(root, Some(id))]));
        for inode in [top].into_iter().chain(locked_below(state, top)?) {
            let Some((row, root)) = load::<LocksRow>(state, &of_locks(inode))?.zip(root_above(state, inode)?)
            else {
                continue;
            };
            let namespace = namespaces
                .get(&root)
                .map_or_else(|| holder_of(state, root).map_err(Failure::Refused), |known| Ok(*known))?;
            namespaces.insert(root, namespace);
            let live = row.locks.iter().filter(|lock| lock.is_live(now));
            found.extend(live.filter_map(|FileLock { terms, holder, .. }| {
                Some(HeldLock {
                    id: (inode, terms.token),
                    namespace: namespace?,
                    holder: holder.clone(),
                    device: row.device_of(terms.token),
                })
            }));
        }
        Ok(found)
    })
}

/// Whether a lock keeps somebody who has no tokens from changing a file.
pub fn keeps_out(state: &dyn Read, file: InodeId, author: &str, now: Millis) -> Result<bool, Halt> {
    Ok(first_obstacle(covering(state, file, now)?.iter().map(|found| &found.lock), author, &[]).is_some())
}

/// Whether a lock keeps somebody from editing a file in the browser.
pub fn is_locked_against(state: &dyn Read, file: InodeId, author: &str, now: Millis) -> Result<bool> {
    client_read(|| Ok(keeps_out(state, file, author, now)?))
}

/// The locks that cover an entry, and those on its entries.
pub fn list_locks(state: &dyn Read, request: &ListLocks, now: Millis) -> Result<LockList> {
    client_read(|| {
        let inode = resolve(state, request.view.namespace, &request.path)?.inode;
        let covering = covering(state, inode, now)?.into_iter().map(|found| (found.distance, found.lock));
        let mut list = LockList { covering: covering.collect(), entries: Vec::new() };
        if request.with_entries && has_any(state, inode.slot())? {
            for locked in locked_below(state, inode)? {
                if let Some(row) =
                    load::<InodeRow>(state, &key::of_inode(locked))?.filter(|row| row.parent == inode)
                {
                    list.entries
                        .extend(on(state, locked, now)?.into_iter().map(|lock| (row.name.clone(), lock)));
                }
            }
        }
        list.entries.truncate(LOCK_LIST_COUNT_MAX);
        Ok(list)
    })
}
