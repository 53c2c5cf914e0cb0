//! Reads the journals since a time, and works out for each entry what is left once the chosen changes are undone.
//!
//! An entry's place and its content are undone separately, newest change first, and each only as far as the first
//! change that stays.

use std::collections::BTreeMap;

use kv::{Order, Read};
use proto::namespace::{Attributes, Change, Place, Record};
use proto::rewind::{RewindScope, RewindVolume, Undoing};
use types::{DeviceId, InodeId, Millis, Name, NamespaceId, Seq, VersionId};

use super::layout::Layout;
use crate::failure::Halt;
use crate::limits::REWIND_LOOK_BACK_COUNT;
use crate::namespace::key::of_record;
use crate::namespace::origin::Origins;
use crate::row::{damaged, decode, scan_page};

/// Where an entry belongs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Goal {
    /// In this place.
    At(Place),
    /// In the trash. It first appeared in this place.
    Absent(Place),
}

/// What is left of an entry's recent history.
#[derive(Debug, Default)]
pub struct Outcome {
    /// Set if a change of its place is undone.
    pub goal: Option<Goal>,
    /// The version that it had, if a later one is undone.
    pub version: Option<VersionId>,
    /// A change of its attributes is undone.
    pub has_old_attributes: bool,
    /// Somebody else has created, edited or moved it.
    pub is_kept: bool,
    /// Its latest removal.
    pub removal: Option<(NamespaceId, Seq, Place)>,
}

/// The recent history of a drive.
#[derive(Debug, Default)]
pub struct History {
    pub outcomes: BTreeMap<InodeId, Outcome>,
    /// Attributes that were set on a version shortly before the time.
    pub attributes: BTreeMap<(InodeId, VersionId), Attributes>,
}

#[derive(Debug)]
enum Happening {
    Appeared(Place),
    Left(Place),
    MovedFrom(Place),
    Replaced(VersionId),
    Attributed,
}

#[derive(Debug)]
struct Event {
    time: Millis,
    volume: NamespaceId,
    seq: Seq,
    is_undone: bool,
    what: Happening,
}

/// Reads the history. The changes of `job` count as undone, so that a resumed rewind has the same goals.
pub fn read(layout: &Layout<'_>, scope: &RewindScope, job: Option<u64>) -> Result<History, Halt> {
    let (mut events, mut history) = (BTreeMap::<InodeId, Vec<Event>>::new(), History::default());
    for volume in &scope.volumes {
        let origins = Origins::after(layout.state, volume.id, volume.after)?;
        let (mut time, mut is_mount_next) = (Millis(0), false);
        each_record(layout.state, volume, |record| {
            if record.seq <= volume.after {
                if let Change::Attributed { entry, .. } = record.change {
                    history.attributes.insert((record.inode, entry.version), entry.attributes);
                }
                return Ok(());
            }
            let device = origins.of(record.seq);
            let is_undone = (job.is_some() && device == job.map(DeviceId))
                || (record.seq <= volume.head && is_chosen(scope, &record, device));
            // Sharing is not undone. It leaves a mount, which stands for the folder from then on.
            let is_mount =
                std::mem::replace(&mut is_mount_next, matches!(record.change, Change::Split { .. }))
                    && matches!(&record.change, Change::Created { entry, .. } if entry.mount().is_some());
            time = time.max(record.time);
            let seq = record.seq;
            for (inode, what) in happenings(record)?.into_iter().filter(|_| !is_mount) {
                let event = Event { time, volume: volume.id, seq, is_undone, what };
                events.entry(layout.node_of(inode)?).or_default().push(event);
            }
            Ok(())
        })?;
    }
    history.outcomes = events.into_iter().map(|(node, events)| (node, undo(in_order(events)))).collect();
    Ok(history)
}

fn each_record(
    state: &dyn Read,
    volume: &RewindVolume,
    mut visit: impl FnMut(Record) -> Result<(), Halt>,
) -> Result<(), Halt> {
    let first = Seq(volume.after.0.saturating_sub(REWIND_LOOK_BACK_COUNT));
    let (start, end) = (of_record(volume.id, first), of_record(volume.id, Seq(u64::MAX)));
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |_, value| visit(decode(value)?)).map(drop)
}

fn is_chosen(scope: &RewindScope, record: &Record, device: Option<DeviceId>) -> bool {
    match &scope.request.undoing {
        Undoing::Own => record.author == scope.own || matches!(record.change, Change::Removed { .. }),
        Undoing::Everyone => true,
        Undoing::Person(author) => record.author == *author,
        Undoing::Device(id) => device == Some(*id),
        Undoing::Rewind(id) => device == Some(DeviceId(*id)),
    }
}

fn happenings(record: Record) -> Result<Vec<(InodeId, Happening)>, Halt> {
    let place = |dir, name: &str| match Name::parse(name) {
        Ok(name) => Ok(Place { dir, name }),
        Err(e) => Err(damaged::<Record>(e.message())),
    };
    let what = match record.change {
        Change::Created { dir, entry } | Change::Returned { dir, entry, .. } => {
            Happening::Appeared(place(dir, &entry.name)?)
        }
        Change::Removed { dir, entry } => Happening::Left(place(dir, &entry.name)?),
        Change::Moved { source, dir, entry, replaced: Some(replaced), .. } => {
            let left = Happening::Left(place(dir, &entry.name)?);
            return Ok(vec![(record.inode, Happening::MovedFrom(source)), (replaced, left)]);
        }
        Change::Moved { source, .. } => Happening::MovedFrom(source),
        Change::Versioned { base, .. } => Happening::Replaced(base),
        Change::Attributed { .. } => Happening::Attributed,
        Change::Split { .. } | Change::Base { .. } | Change::Object { .. } => return Ok(Vec::new()),
    };
    Ok(vec![(record.inode, what)])
}

/// Merges an entry's events in several namespaces. Within a millisecond, it leaves one before it appears in the next.
fn in_order(mut events: Vec<Event>) -> Vec<Event> {
    if events.iter().any(|event| event.volume != events[0].volume) {
        let mut arrives = BTreeMap::new();
        for event in &events {
            arrives.entry((event.time, event.volume)).or_insert(matches!(event.what, Happening::Appeared(_)));
        }
        events
            .sort_by_key(|event| (event.time, arrives[&(event.time, event.volume)], event.volume, event.seq));
    }
    events
}

fn undo(events: Vec<Event>) -> Outcome {
    let mut outcome = Outcome::default();
    let (mut is_place_fixed, mut is_content_fixed, mut are_attributes_fixed) = (false, false, false);
    for Event { volume, seq, is_undone, what, .. } in events.into_iter().rev() {
        if let (Happening::Left(place), None) = (&what, &outcome.removal) {
            outcome.removal = Some((volume, seq, place.clone()));
        }
        match what {
            Happening::Attributed => {
                are_attributes_fixed |= !is_undone || is_content_fixed;
                outcome.has_old_attributes |= !are_attributes_fixed;
            }
            Happening::Replaced(_) if !is_undone => (is_content_fixed, outcome.is_kept) = (true, true),
            Happening::Replaced(base) if !is_content_fixed => outcome.version = Some(base),
            Happening::Replaced(_) => {}
            _ if !is_undone => (is_place_fixed, outcome.is_kept) = (true, true),
            _ if is_place_fixed => {}
            Happening::Appeared(place) => outcome.goal = Some(Goal::Absent(place)),
            Happening::Left(place) | Happening::MovedFrom(place) => outcome.goal = Some(Goal::At(place)),
        }
    }
    if let (Some(Goal::Absent(place)), true) = (&outcome.goal, is_content_fixed) {
        outcome.goal = Some(Goal::At(place.clone()));
    }
    outcome
}
