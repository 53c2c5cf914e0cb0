//! Reads the journals since a time, and works out for each entry what is left once the chosen changes are undone.
//!
//! An entry's place and its content are undone separately, newest change first, and each only as far as the first
//! change that stays.

use std::collections::BTreeMap;

use proto::namespace::{Attributes, Change, Place, Record};
use types::{InodeId, Name, NamespaceId, Seq, VersionId};

use super::choice::{Authorship, Chooser, Undone};
use super::journal::{each_earlier, each_later};
use super::layout::Layout;
use crate::failure::Halt;
use crate::row::damaged;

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
    /// So a change that the rewind is about stays too.
    pub falls_short: bool,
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
    made: Authorship,
    what: Happening,
}

/// Reads the history.
pub fn read(layout: &Layout<'_>, chooser: Chooser<'_>) -> Result<History, Halt> {
    let (mut later, mut history) = (BTreeMap::<InodeId, Vec<Event>>::new(), History::default());
    // The nodes that other rewinds have changed, by each of their inodes. Only these need their earlier events.
    let mut rewound = BTreeMap::<InodeId, InodeId>::new();
    for volume in &chooser.scope.volumes {
        each_later(layout.state, volume, |made, record| {
            for (inode, what) in happenings(record)? {
                let node = layout.node_of(inode)?;
                if chooser.rewind_behind(&made).is_some() {
                    rewound.extend([(node, node), (layout.dir_of(node), node)]);
                }
                later.entry(node).or_default().push(Event { made: made.clone(), what });
            }
            Ok(())
        })?;
    }
    let mut earlier = BTreeMap::<InodeId, Vec<Event>>::new();
    for volume in &chooser.scope.volumes {
        each_earlier(layout.state, chooser, volume, |made, record| {
            if let Change::Attributed { entry, .. } = &record.change {
                history.attributes.insert((record.inode, entry.version), entry.attributes.clone());
            }
            for (inode, what) in happenings(record)? {
                if let Some(node) = rewound.get(&inode) {
                    earlier.entry(*node).or_default().push(Event { made: made.clone(), what });
                }
            }
            Ok(())
        })?;
    }
    for (node, later) in later {
        let mut events = in_order(earlier.remove(&node).unwrap_or_default());
        events.extend(in_order(later));
        history.outcomes.insert(node, undo(chooser, &events));
    }
    Ok(history)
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
        Change::Split { .. } | Change::Base { .. } | Change::Object { .. } | Change::Conflicted { .. } => {
            return Ok(Vec::new());
        }
    };
    Ok(vec![(record.inode, what)])
}

/// Merges an entry's events in several namespaces. Within a millisecond, it leaves one before it appears in the next.
fn in_order(mut events: Vec<Event>) -> Vec<Event> {
    if events.iter().any(|event| event.made.volume != events[0].made.volume) {
        let mut arrives = BTreeMap::new();
        for Event { made, what } in &events {
            arrives.entry((made.time, made.volume)).or_insert(matches!(what, Happening::Appeared(_)));
        }
        events.sort_by_key(|Event { made, .. }| {
            (made.time, arrives[&(made.time, made.volume)], made.volume, made.seq)
        });
    }
    events
}

fn undo(chooser: Chooser<'_>, events: &[Event]) -> Outcome {
    let undo_among = |is_among: fn(&Happening) -> bool| {
        let among = events.iter().enumerate().filter(|(_, event)| is_among(&event.what));
        let (indexes, changes): (Vec<_>, Vec<_>) = among.map(|(at, event)| (at, &event.made)).unzip();
        let Undone { first, kept, falls_short } = chooser.undo(&changes);
        (first.map(|at| &events[indexes[at]].what), kept.map(|at| indexes[at]), falls_short)
    };
    let (moved, kept_move, leaves_move) =
        undo_among(|what| !matches!(what, Happening::Replaced(_) | Happening::Attributed));
    let (replaced, kept_edit, leaves_edit) = undo_among(|what| matches!(what, Happening::Replaced(_)));
    let (attributed, ..) = undo_among(|what| matches!(what, Happening::Attributed));
    let last_attributed = events.iter().rposition(|event| matches!(event.what, Happening::Attributed));
    Outcome {
        goal: match moved {
            Some(Happening::Appeared(place)) if kept_edit.is_none() => Some(Goal::Absent(place.clone())),
            Some(Happening::Appeared(place) | Happening::Left(place) | Happening::MovedFrom(place)) => {
                Some(Goal::At(place.clone()))
            }
            _ => None,
        },
        version: if let Some(Happening::Replaced(base)) = replaced { Some(*base) } else { None },
        has_old_attributes: attributed.is_some() && last_attributed > kept_edit,
        is_kept: kept_move.is_some() || kept_edit.is_some(),
        falls_short: leaves_move
            || leaves_edit
            || (matches!(moved, Some(Happening::Appeared(_))) && kept_edit.is_some()),
        removal: events.iter().rev().find_map(|Event { made, what }| match what {
            Happening::Left(place) => Some((made.volume, made.seq, place.clone())),
            _ => None,
        }),
    }
}
