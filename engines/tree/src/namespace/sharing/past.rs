//! Where an entry has been, as far as that decides who reads its past.
//!
//! Rows do not name their namespace, so a folder's note stands for everything below it.

use std::collections::BTreeMap;

use kv::Read;
use proto::command::LEVEL_NEWEST;
use proto::namespace::Kind;
use types::limits::{MOUNT_DEPTH_MAX, PATH_DEPTH_MAX};
use types::{InodeId, Millis, NamespaceId, Slot};

use super::key::{of_clock, of_past, of_root, of_trashed};
use super::row::{ClockRow, PastRow, Return, RootRow, Source, TrashedRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::limits::ARRIVAL_COUNT_MAX;
use crate::namespace::key::{of_inode, of_namespace};
use crate::namespace::row::{DirentRow, InodeRow, NamespaceRow, RemovedRow, trash_of};
use crate::row::load;

/// What lies on the way from an entry to the top.
#[derive(Clone, Debug)]
pub enum Stop {
    /// The entry, or a folder above it, came here at this time.
    Arrived(Source, Millis),
    /// The root of a namespace, and whether it is closed to the members of those around it.
    Root(NamespaceId, NamespaceRow, bool),
    /// It is unknown which folder the trash has it from, so the way goes on at the top of its namespace.
    Lost,
}

/// The way up from an entry, until the top or a closed folder. It leads out of the trash to where an entry was deleted
/// from, wherever that is now. `hint` is the namespace in which the entry was looked for.
pub fn trail(state: &dyn Read, start: InodeId, hint: NamespaceId) -> Result<Vec<Stop>, Halt> {
    let live = |id| {
        Ok::<_, Halt>(load::<NamespaceRow>(state, &of_namespace(id))?.filter(|row| row.deleted.is_none()))
    };
    // `holder` is the namespace whose trash the way may lead through.
    let (mut stops, mut at, mut settled, mut holder) = (Vec::new(), Some(start), Millis(0), Some(hint));
    for _ in 0..2 * MOUNT_DEPTH_MAX * PATH_DEPTH_MAX {
        let row = at.map_or(Ok(None), |at| load::<InodeRow>(state, &of_inode(at)))?;
        let Some((inode, row)) = at.zip(row) else {
            let Some(top) = holder.take().map_or(Ok(None), live)? else { break };
            stops.push(Stop::Lost);
            at = Some(top.root);
            continue;
        };
        let past: PastRow = load(state, &of_past(inode))?.unwrap_or_default();
        let arrivals = past.arrivals.into_iter().filter(|(_, time)| *time >= settled);
        stops.extend(arrivals.map(|(source, time)| Stop::Arrived(source, time)));
        settled = settled.max(past.settled);
        if row.parent == trash_of(inode) {
            at = past.deleted_from.filter(|_| holder.is_some());
        } else if row.parent != inode {
            at = Some(row.parent);
        } else {
            let root = load(state, &of_root(inode))?.unwrap_or_else(|| RootRow::of(hint));
            let Some(row) = live(root.namespace)?.filter(|row| row.root == inode) else { break };
            let trashed: Option<TrashedRow> = load(state, &of_trashed(root.namespace))?;
            let is_closed = root.is_closed || trashed.as_ref().is_some_and(|it| it.is_purged && it.is_closed);
            stops.push(Stop::Root(root.namespace, row, is_closed));
            if is_closed {
                break;
            }
            (at, settled, holder) = (root.mount, Millis(0), trashed.map(|it| it.holder));
        }
    }
    Ok(stops)
}

/// The root of the nearest closed folder around an entry.
pub fn fence(state: &dyn Read, inode: InodeId, hint: NamespaceId) -> Result<Option<InodeId>, Halt> {
    Ok(match trail(state, inode, hint)?.pop() {
        Some(Stop::Root(_, row, true)) => Some(row.root),
        _ => None,
    })
}

pub fn clock(state: &dyn Read, slot: Slot) -> Result<ClockRow, Halt> {
    Ok(load(state, &of_clock(slot))?.unwrap_or_default())
}

/// A time that nothing in the slot is dated after, even if a clock has gone back.
pub fn stamp(draft: &Draft<'_>, slot: Slot) -> Result<Millis, Halt> {
    Ok(draft.at.time.max(clock(draft, slot)?.latest))
}

/// Notes that the command has dated something.
pub fn tick(draft: &mut Draft<'_>, slot: Slot) -> Result<(), Halt> {
    let old = clock(draft, slot)?;
    if draft.at.level >= LEVEL_NEWEST && draft.at.time > old.latest {
        draft.put(of_clock(slot), &ClockRow { latest: draft.at.time, ..old });
    }
    Ok(())
}

/// Gives an entry that leaves a directory the arrivals of the folders above it, up to their namespace's root.
pub fn settle(draft: &mut Draft<'_>, inode: InodeId, dir: InodeId) -> Result<(), Halt> {
    if !clock(draft, inode.slot())?.has_arrivals {
        return Ok(());
    }
    let own: PastRow = load(draft, &of_past(inode))?.unwrap_or_default();
    let (mut arrivals, mut settled, mut at) = (own.arrivals, own.settled, dir);
    while let Some(row) = load::<InodeRow>(draft, &of_inode(at))? {
        let above: PastRow = load(draft, &of_past(at))?.unwrap_or_default();
        for (source, time) in above.arrivals.into_iter().filter(|(_, time)| *time >= settled) {
            add(&mut arrivals, source, time);
        }
        if row.parent == at {
            break;
        }
        (settled, at) = (settled.max(above.settled), row.parent);
    }
    let settled = stamp(draft, inode.slot())?;
    draft.put(of_past(inode), &PastRow { arrivals, settled, ..own });
    Ok(())
}

/// Notes that an entry has just come within other people's reach.
pub fn arrive(draft: &mut Draft<'_>, inode: InodeId, source: Source) -> Result<(), Halt> {
    if draft.at.level < LEVEL_NEWEST {
        return Ok(());
    }
    let (slot, time) = (inode.slot(), stamp(draft, inode.slot())?);
    let mut row: PastRow = load(draft, &of_past(inode))?.unwrap_or_default();
    add(&mut row.arrivals, source, time);
    draft.put(of_past(inode), &row);
    let old = clock(draft, slot)?;
    draft.put(of_clock(slot), &ClockRow { latest: time, has_arrivals: true, ..old });
    Ok(())
}

/// Notes that an entry goes to the trash from a directory. `dated` is what [`borrowed`] has said.
pub fn note_deletion(
    draft: &mut Draft<'_>,
    entry: &DirentRow,
    dir: InodeId,
    dated: Option<Millis>,
) -> Result<(), Halt> {
    let deleted_from = (entry.kind != Kind::File).then_some(dir);
    if draft.at.level >= LEVEL_NEWEST && (deleted_from.is_some() || dated.is_some()) {
        let row: PastRow = load(draft, &of_past(entry.inode))?.unwrap_or_default();
        draft.put(of_past(entry.inode), &PastRow { deleted_from, dated, ..row });
    }
    Ok(())
}

/// Notes that an entry returns from the trash.
pub fn note_return(draft: &mut Draft<'_>, removed: &RemovedRow, author: &str) -> Result<(), Halt> {
    if draft.at.level >= LEVEL_NEWEST {
        let (inode, time) = (removed.dirent.inode, draft.at.time);
        let returned = Some(Return { by: author.to_owned(), time, deleted: last_seen(draft, removed)? });
        let (row, old) =
            (load::<PastRow>(draft, &of_past(inode))?.unwrap_or_default(), clock(draft, inode.slot())?);
        draft.put(of_past(inode), &PastRow { returned, dated: None, ..row });
        draft.put(of_clock(inode.slot()), &ClockRow { returned: time.max(old.returned), ..old });
    }
    Ok(())
}

/// When an entry had been deleted, if its author has brought it or a folder above it back within a time. To get at one
/// file or version takes several changes, and what they pass over is not meant for those who have joined since.
pub fn borrowed(
    draft: &Draft<'_>,
    entry: &DirentRow,
    (author, within): (&str, u64),
) -> Result<Option<Millis>, Halt> {
    let is_recent = |time: Millis| time > Millis(0) && draft.at.time <= time.plus(within);
    let (mut at, mut found) = (Some(entry.inode), None::<Millis>);
    if !is_recent(clock(draft, entry.inode.slot())?.returned) {
        return Ok(None);
    }
    while let Some(inode) = at
        && let Some(row) = load::<InodeRow>(draft, &of_inode(inode))?
    {
        let returned = load::<PastRow>(draft, &of_past(inode))?.and_then(|row| row.returned);
        let returned =
            returned.filter(|it| it.by == author && is_recent(it.time) && entry.changed <= it.time);
        found = found.into_iter().chain(returned.map(|it| it.deleted)).min();
        at = match row.parent == inode {
            true => load::<RootRow>(draft, &of_root(inode))?.and_then(|root| root.mount),
            false => Some(row.parent),
        };
    }
    Ok(found)
}

/// Until when a trash entry was there for those who read its folder.
pub fn last_seen(state: &dyn Read, RemovedRow { dirent, time, .. }: &RemovedRow) -> Result<Millis, Halt> {
    if dirent.flags & DirentRow::IS_DISCARDED != 0 {
        return Ok(dirent.changed);
    }
    Ok(load::<PastRow>(state, &of_past(dirent.inode))?.and_then(|row| row.dated).unwrap_or(*time))
}

/// Beyond the limit, the oldest arrival holds for everybody.
fn add(arrivals: &mut BTreeMap<Source, Millis>, source: Source, time: Millis) {
    let known = arrivals.entry(source).or_default();
    *known = time.max(*known);
    let folders =
        arrivals.iter().filter(|(source, _)| matches!(source, Source::Folder(_) | Source::Trash(_)));
    if arrivals.len() > ARRIVAL_COUNT_MAX
        && let Some((time, oldest)) = folders.map(|(source, time)| (*time, source.clone())).min()
    {
        arrivals.remove(&oldest);
        add(arrivals, Source::Private, time);
    }
}
