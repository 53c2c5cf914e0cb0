//! Makes the journals of several volumes read like one. Pure.

use std::collections::BTreeMap;

use proto::drive::MOVED_IN;
use proto::namespace::{Change, Place, Record};
use types::{Name, NamespaceId};

use crate::moves::MOVING;
use crate::restore::{BACK, HELD};

/// A journal record with its volume.
#[derive(Clone, Debug)]
pub struct Event {
    pub volume: NamespaceId,
    pub record: Record,
}

/// Turns the records of a move between volumes into the one record that a move within a volume has. If only its
/// arrival is among them, the entry counts as created. `events` are oldest first, and stay so.
pub fn join_moves(events: Vec<Event>) -> Vec<Event> {
    let mut removals = BTreeMap::new();
    for (index, Event { volume, record }) in events.iter().enumerate() {
        if matches!(record.change, Change::Removed { .. }) {
            removals.entry((record.time, record.inode)).or_insert_with(Vec::new).push((*volume, index));
        }
    }
    let mut events = Vec::from_iter(events.into_iter().map(Some));
    let mut previous = BTreeMap::new();
    for index in 0..events.len() {
        let Some(Event { volume, mut record }) = events[index].take() else { continue };
        let before = previous.insert(volume, index);
        if let Change::Returned { dir, entry, removed: MOVED_IN } = record.change.clone() {
            let candidates = removals.get(&(record.time, record.inode)).into_iter().flatten();
            let mut candidates = candidates.filter(|(other, _)| *other != volume);
            let departure = candidates.find_map(|(_, at)| events[*at].take()).and_then(source_of);
            record.change = match departure {
                Some((source, source_path)) => {
                    let is_replaced = |old: &mut Event| {
                        matches!(old.record.change, Change::Removed { .. })
                            && (old.record.seq.next(), old.record.time, &old.record.path)
                                == (record.seq, record.time, &record.path)
                    };
                    let old = before.and_then(|at| events[at].take_if(is_replaced));
                    // The trash knows a replaced entry by the position of the move.
                    record.seq = old.as_ref().map_or(record.seq, |old| old.record.seq);
                    Change::Moved {
                        source,
                        source_path,
                        dir,
                        entry,
                        replaced: old.map(|old| old.record.inode),
                    }
                }
                None => Change::Created { dir, entry },
            };
        }
        events[index] = Some(Event { volume, record });
    }
    events.into_iter().flatten().collect()
}

/// Shows a move by copy, and a restore out of a deleted folder, as the one change that was asked for, without the steps
/// that it took under temporary names. `events` are oldest first, and stay so.
pub fn without_detours(events: Vec<Event>) -> Vec<Event> {
    let mut kept: Vec<Event> = Vec::new();
    let mut events = events.into_iter().peekable();
    while let Some(Event { volume, mut record }) = events.next() {
        if is_temporary(&record.path, BACK) {
            // The folder was restored before this step, and is deleted again after it.
            let is_pair = |before: &Event, after: &Event| {
                matches!(
                    (&before.record.change, &after.record.change),
                    (Change::Returned { .. }, Change::Removed { .. })
                ) && before.record.inode == after.record.inode
            };
            if events.next_if(|after| kept.last().is_some_and(|before| is_pair(before, after))).is_some() {
                kept.pop();
            }
        }
        if [MOVING, HELD, BACK].iter().any(|prefix| is_temporary(&record.path, prefix)) {
            continue;
        }
        record.change = match record.change {
            Change::Moved { source_path, .. } if is_temporary(&source_path, HELD) => continue,
            Change::Moved { source_path, dir, entry, .. } if is_temporary(&source_path, BACK) => {
                Change::Returned { dir, entry, removed: record.seq }
            }
            Change::Moved { source_path, dir, entry, .. } if is_temporary(&source_path, MOVING) => {
                Change::Created { dir, entry }
            }
            change => change,
        };
        kept.push(Event { volume, record });
    }
    kept
}

/// Whether a name in the path is the prefix and a random number.
fn is_temporary(path: &str, prefix: &str) -> bool {
    let mut numbers = path.split('/').filter_map(|name| name.strip_prefix(prefix));
    numbers.any(|number| number.len() == 16 && number.bytes().all(|digit| digit.is_ascii_hexdigit()))
}

fn source_of(Event { record, .. }: Event) -> Option<(Place, String)> {
    let Change::Removed { dir, entry } = record.change else { return None };
    Some((Place { dir, name: Name::parse(&entry.name).ok()? }, record.path))
}

#[cfg(test)]
mod tests {
    use proto::namespace::{Entry, Kind};
    use types::{InodeId, Millis, Seq};

    use super::*;

    /// A file leaves (`-`) or enters (`+`) a volume.
    fn event(volume: u64, seq: u64, sign: char, inode: u64, path: &str) -> Event {
        let (dir, entry) = (InodeId(volume), Entry::new("f", InodeId(inode), Kind::File));
        let change = match sign {
            '-' => Change::Removed { dir, entry },
            _ => Change::Returned { dir, entry, removed: MOVED_IN },
        };
        let (seq, inode, path) = (Seq(seq), InodeId(inode), path.into());
        Event {
            volume: NamespaceId(volume),
            record: Record { seq, time: Millis(5), author: String::new(), inode, path, change },
        }
    }

    #[track_caller]
    fn check(events: Vec<Event>, want: &[&str]) {
        let show = |Event { record, .. }: Event| match record.change {
            Change::Moved { source_path, replaced, .. } => {
                format!("{source_path} -> {} {replaced:?}", record.path)
            }
            Change::Created { .. } => format!("+{}", record.path),
            _ => format!("-{}", record.path),
        };
        assert_eq!(Vec::from_iter(join_moves(events).into_iter().map(show)), want);
    }

    #[test]
    fn a_move_between_volumes_is_one_event() {
        let (left, came) = (event(1, 9, '-', 7, "/f"), event(2, 4, '+', 7, "/a/f"));
        check(vec![left.clone(), came.clone()], &["/f -> /a/f None"]);
        check(vec![came.clone(), left.clone()], &["/f -> /a/f None"]);
        check(
            vec![event(2, 3, '-', 8, "/a/f"), came.clone(), left.clone()],
            &["/f -> /a/f Some(InodeId(8))"],
        );
        check(vec![came], &["+/a/f"]);
        check(vec![left], &["-/f"]);
    }
}
