//! The locks and alarms that a device is told of while it follows a folder.

use std::collections::BTreeMap;

use kv::{Order, Overlay, Read};
use proto::locks::first_obstacle;
use proto::namespace::{Change, Record};
use proto::notices::{AlarmNotice, LockNotice, NoticeCursor, NoticeUpdate};
use types::{DeviceId, InodeId, Millis, NamespaceId, Result, Seq, Slot};

use super::origin::Origins;
use super::protection::alarm;
use super::read::{client_read, namespace_row, root_above};
use super::row::NamespaceRow;
use super::sharing::veil::last_until;
use super::table::Table;
use super::{key, locks};
use crate::failure::Halt;
use crate::limits::SUSPECT_RECORD_COUNT_MAX;
use crate::row::{decode, scan_page};

/// Who asks for notices.
#[derive(Clone, Debug)]
pub struct NoticeReader {
    /// The identity in text form.
    pub author: String,
    /// Its device, if it has one.
    pub device: Option<DeviceId>,
    /// What it has been told.
    pub seen: NoticeCursor,
}

/// What is new to a reader about a folder, or about the whole namespace. Alarms are left out unless `is_owner`.
pub fn folder_notices(
    state: &dyn Read,
    (id, top): (NamespaceId, Option<InodeId>),
    reader: &NoticeReader,
    is_owner: impl FnOnce() -> Result<bool>,
    now: Millis,
) -> Result<NoticeUpdate> {
    let row = client_read(|| namespace_row(state, id))?;
    let mut alarms = client_read(|| Ok(alarm::all(state, id.slot(), &row.owner)?))?;
    alarms.retain(|alarm| !alarm.is_dismissed);
    if !alarms.is_empty() && !is_owner()? {
        alarms.clear();
    }
    let alarms = Vec::from_iter(alarms.into_iter().map(|alarm| AlarmNotice::new(alarm, reader.device)));
    client_read(|| {
        let locks = locks_in(state, (row.root, top.unwrap_or(row.root)), &reader.author, now)?;
        let digest = digest_of(&locks, &alarms);
        let after = if digest == reader.seen.digest { reader.seen.examined } else { Seq(0) };
        let found = suspects(state, (id, &row), &alarms, after)?;
        let mut update = NoticeUpdate::new(reader.seen, digest, (locks, alarms));
        (update.suspects, update.seen.examined) = found;
        Ok(update)
    })
}

/// The slots in which an alarm has been raised or answered.
pub fn changed_alarms(changes: &Overlay<'_>) -> Vec<Slot> {
    let slot = |key| key::split(key).filter(|(_, table, _)| *table == Table::Alarm).map(|(slot, ..)| slot);
    changes.changed_keys().filter_map(slot).collect()
}

fn locks_in(
    state: &dyn Read,
    (root, top): (InodeId, InodeId),
    author: &str,
    now: Millis,
) -> Result<Vec<LockNotice>, Halt> {
    let is_inside = |inode: InodeId| {
        Ok::<_, Halt>(inode.slot() == root.slot() && root_above(state, inode)? == Some(root))
    };
    if !locks::has_any(state, root.slot())? || !is_inside(top)? {
        return Ok(Vec::new());
    }
    let mut found =
        vec![(top, Vec::from_iter(locks::covering(state, top, now)?.into_iter().map(|it| it.lock)))];
    for inode in locks::locked_below(state, top)? {
        if is_inside(inode)? {
            found.push((inode, locks::on(state, inode, now)?));
        }
    }
    let mut notices = Vec::new();
    for (inode, locks) in found {
        let obstacle = first_obstacle(locks.iter(), author, &[]).map(|lock| lock.terms.token);
        notices.extend(locks.into_iter().map(|lock| {
            let keeps_out = Some(lock.terms.token) == obstacle;
            LockNotice::new(inode, lock, keeps_out)
        }));
    }
    Ok(notices)
}

/// A renewal leaves it as it is.
fn digest_of(locks: &[LockNotice], alarms: &[AlarmNotice]) -> u64 {
    if locks.is_empty() && alarms.is_empty() {
        return 0;
    }
    let locks = Vec::from_iter(locks.iter().map(|it| (it.inode, it.lock.terms.token, it.keeps_out)));
    let hash = blake3::hash(&proto::encode_plain(&(locks, alarms)));
    u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes")).max(1)
}

/// [`NoticeUpdate::suspects`] for some records after a position, and where those end.
fn suspects(
    state: &dyn Read,
    (id, row): (NamespaceId, &NamespaceRow),
    alarms: &[AlarmNotice],
    after: Seq,
) -> Result<(Vec<(InodeId, bool)>, Seq), Halt> {
    let Some(since) = alarms.iter().map(|notice| notice.alarm.since).min() else {
        return Ok((Vec::new(), Seq(0)));
    };
    let after = last_until(state, id, row, since)?.max(after).min(row.seq);
    let last = Seq(after.0 + SUSPECT_RECORD_COUNT_MAX).min(row.seq);
    let (origins, mut found) = (Origins::after(state, id, after)?, BTreeMap::new());
    let (start, end) = (key::of_record(id, after.next()), key::of_record(id, last.next()));
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |_, value| {
        let Record { seq, time, inode, change, .. } = decode(value)?;
        let is_accused = |AlarmNotice { alarm, .. }: &AlarmNotice| {
            origins.of(seq) == Some(alarm.device) && time > alarm.since
        };
        // Another device's move does not vouch for the content.
        let is_suspect = alarms.iter().any(is_accused);
        if is_suspect || !matches!(change, Change::Moved { .. } | Change::Attributed { .. }) {
            found.insert(inode, is_suspect);
        }
        Ok(())
    })?;
    Ok((found.into_iter().collect(), last))
}
