//! Rewrites the entries and records of a drive's volumes as if nothing had ever been shared. Pure.
//!
//! A shared folder's root is the directory that it was before, so its mount stands for that directory.

use std::collections::BTreeMap;

use proto::namespace::{Change, Entry, Kind, Record, mounted};
use types::{InodeId, Millis, NamespaceId};

use crate::drive::{Event, Volumes};

/// Sorts the records of several journals by time, keeping each journal's order even if a clock went back.
pub fn in_order(events: Vec<Event>) -> Vec<Event> {
    let mut latest = BTreeMap::<NamespaceId, Millis>::new();
    let mut timed = Vec::from_iter(events.into_iter().map(|event| {
        let time = latest.entry(event.volume).or_default();
        *time = event.record.time.max(*time);
        (*time, event)
    }));
    timed.sort_by_key(|(time, _)| *time);
    timed.into_iter().map(|(_, event)| event).collect()
}

/// The root that a nested mount stands for.
fn root_of(mount: InodeId, volumes: &Volumes) -> Option<InodeId> {
    let found = volumes.mounts.binary_search_by_key(&mount, |mount| mount.inode).ok()?;
    Some(volumes.mounts[found].volume?.root)
}

/// A nested mount as its directory. Its target stays, for [`as_stored`].
pub fn as_seen(entry: Entry, volumes: &Volumes) -> Entry {
    match root_of(entry.inode, volumes) {
        Some(inode) => Entry { inode, kind: Kind::Dir, ..entry },
        None => entry,
    }
}

/// Undoes [`as_seen`].
pub fn as_stored(entry: Entry, volumes: &Volumes) -> Entry {
    let target = mounted(&entry.target).filter(|_| entry.is_dir());
    match target
        .and_then(|id| volumes.mounts.iter().find(|mount| mount.target == id && mount.volume.is_some()))
    {
        Some(mount) => Entry { inode: mount.inode, kind: Kind::Symlink, ..entry },
        None => entry,
    }
}

/// A record of a volume with directories for its nested mounts; `None` if it only says that a folder was shared.
pub fn without_mounts(mut record: Record, volume: NamespaceId, volumes: &Volumes) -> Option<Record> {
    match &mut record.change {
        Change::Base { .. } if volume != volumes.top().id => return None,
        Change::Split { namespace, entry, .. }
            if volumes.get(*namespace).is_some_and(|found| found.root == entry.inode) =>
        {
            return None;
        }
        Change::Created { entry, .. } if root_of(entry.inode, volumes).is_some() => return None,
        Change::Moved { entry, replaced, .. } => {
            *replaced = replaced.map(|inode| root_of(inode, volumes).unwrap_or(inode));
            *entry = as_seen(entry.clone(), volumes);
        }
        Change::Attributed { entry, .. } | Change::Removed { entry, .. } | Change::Returned { entry, .. } => {
            *entry = as_seen(entry.clone(), volumes);
        }
        _ => {}
    }
    Some(record)
}
