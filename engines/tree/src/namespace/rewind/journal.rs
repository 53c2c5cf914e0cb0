//! Reads the records that a rewind concerns, and finds the other rewinds among them.

use std::collections::BTreeMap;
use std::rc::Rc;

use kv::{Order, Read};
use proto::namespace::{Change, ObjectAction, Record};
use proto::rewind::{RewindScope, RewindVolume};
use proto::saves::contributors_of;
use types::{DeviceId, Millis, NamespaceId, Seq};

use super::choice::{Authorship, Chooser};
use super::job;
use crate::failure::{Failure, Halt};
use crate::limits::{REWIND_KEPT_COUNT, REWIND_LOOK_BACK_COUNT, REWIND_RECORD_COUNT_MAX};
use crate::namespace::key::of_record;
use crate::namespace::origin::Origins;
use crate::namespace::read::namespace_row;
use crate::namespace::sharing::nesting::enclosing;
use crate::row::{decode, scan_page};

/// The rewinds that ran since the time, or since the time of one of those, in the scope's namespaces or around them.
pub fn other_rewinds(
    state: &dyn Read,
    scope: &RewindScope,
    own: Option<u64>,
) -> Result<BTreeMap<DeviceId, RewindScope>, Failure> {
    let around = enclosing(state, namespace_row(state, scope.request.namespace)?.root)?;
    let mut jobs = Vec::new();
    for id in scope.volumes.iter().map(|volume| volume.id).chain(around.into_iter().map(|(id, _)| id)) {
        jobs.extend(job::latest(state, id, REWIND_KEPT_COUNT)?);
    }
    jobs.sort_by_key(|job| std::cmp::Reverse(job.id));
    let (mut since, mut others) = (scope.request.time, BTreeMap::new());
    for job in jobs {
        if Some(job.id) != own && job.ended.is_none_or(|ended| ended >= since) {
            since = since.min(job.scope.request.time);
            others.insert(DeviceId(job.id), job.scope);
        }
    }
    Ok(others)
}

/// Visits a volume's records since the time.
pub fn each_later(
    state: &dyn Read,
    volume: &RewindVolume,
    visit: impl FnMut(Authorship, Record) -> Result<(), Halt>,
) -> Result<(), Halt> {
    each_between(state, volume.id, (volume.after, Seq(u64::MAX)), visit)
}

/// Visits its records from shortly before the time, and those that other rewinds went back over.
pub fn each_earlier(
    state: &dyn Read,
    chooser: Chooser<'_>,
    volume: &RewindVolume,
    visit: impl FnMut(Authorship, Record) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let back = |count| Seq(volume.after.0.saturating_sub(count));
    let others =
        chooser.others.values().flat_map(|scope| &scope.volumes).filter(|other| other.id == volume.id);
    let after = others.map(|other| other.after).fold(back(REWIND_LOOK_BACK_COUNT), Seq::min);
    each_between(state, volume.id, (after.max(back(REWIND_RECORD_COUNT_MAX)), volume.after.next()), visit)
}

fn each_between(
    state: &dyn Read,
    volume: NamespaceId,
    (after, before): (Seq, Seq),
    mut visit: impl FnMut(Authorship, Record) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let origins = Origins::after(state, volume, after)?;
    let (mut time, mut author, mut is_mount_next) = (Millis(0), Rc::<str>::from(""), false);
    let (start, end) = (of_record(volume, after.next()), of_record(volume, before));
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |_, value| {
        let record: Record = decode(value)?;
        // Sharing is not undone. It leaves a mount, which stands for the folder from then on.
        if std::mem::replace(&mut is_mount_next, matches!(record.change, Change::Split { .. }))
            && matches!(&record.change, Change::Created { entry, .. } if entry.mount().is_some())
        {
            return Ok(());
        }
        if *author != *record.author {
            author = record.author.as_str().into();
        }
        time = time.max(record.time);
        let is_deletion = matches!(
            record.change,
            Change::Removed { .. }
                | Change::Object { deed: ObjectAction::Marked | ObjectAction::Removed, .. }
        );
        let (seq, device) = (record.seq, origins.of(record.seq));
        let is_joint = device.is_none() && matches!(&record.change, Change::Versioned { entry, .. } if contributors_of(&entry.attributes, entry.content_root).len() > 1);
visit(Authorship { time, volume, seq, author: author.clone(), device, is_deletion, is_joint }, record)
    })
    .map(drop)
}
