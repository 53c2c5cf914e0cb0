//! Brings later legal holds and erasures into a partition that is restored to an earlier time (I-HOLD, I-ERASE).

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kv::Read;
use proto::command::LEVEL_KEEP;
use proto::holds::HeldPeople;
use types::{Error, Login, NamespaceId, Slot, TenantId};

use super::legal_hold::{self, HELD_PEOPLE, HoldRow};
use super::tops::namespace_around;
use crate::draft::Draft;
use crate::failure::{Halt, split_refusal};
use crate::namespace::key::of_namespace;
use crate::namespace::names::label_of;
use crate::namespace::people::erasure::{self, Occasion};
use crate::namespace::row::NamespaceRow;
use crate::row::load;

/// The people whose homes a partition holds.
pub(in crate::namespace) fn held_people(state: &dyn Read) -> Result<Vec<Login>, Halt> {
    legal_hold::all(state)?.iter().filter_map(|hold| hold.person(state).transpose()).collect()
}

/// Makes a partition's holds those of the later ones, each of which shows only the slots that it owns. `logins` are the
/// held people of all. Returns what has changed, and how.
pub(in crate::namespace) fn carry_holds(
    draft: &mut Draft<'_>,
    (later, logins): (&[&dyn Read], &BTreeSet<Login>),
    has_slot: &dyn Fn(Slot) -> bool,
) -> Result<Vec<(String, String)>, Halt> {
    let mut wanted = BTreeMap::<Vec<u8>, HoldRow>::new();
    for state in later {
        for hold in legal_hold::all(*state)? {
            if !has_slot(hold.id.slot()) {
                continue;
            }
            // A folder that was shared later has a higher id, so the rows of the namespace around it are known by now.
            match earlier_namespace(draft, *state, hold.id)? {
                Some(id) if id == hold.id => drop(wanted.insert(hold.key(), hold)),
                Some(id) if !wanted.values().any(|other| other.id == id && other.is_same(&hold)) => {
                    let copy = hold.copy_for(draft, id);
                    wanted.entry(copy.key()).or_insert(copy);
                }
                _ => {}
            }
        }
    }
    if draft.at.level >= LEVEL_KEEP {
        // A folder that left before the hold came is back in it.
        let copies = legal_hold::missing_copies(draft, &Vec::from_iter(wanted.values().cloned()))?;
        wanted.extend(copies.into_iter().map(|copy| (copy.key(), copy)));
    }
    let (before, mut changes) = (legal_hold::all(draft)?, Vec::new());
    let lifted =
        before.iter().filter(|hold| has_slot(hold.id.slot()) && wanted.get(&hold.key()) != Some(*hold));
    // A history that never had the namespace has lifted nothing.
    let is_known = |id| later.iter().any(|state| state.get(&of_namespace(id)).is_ok_and(|row| row.is_some()));
    for hold in lifted.filter(|hold| is_known(hold.id)) {
        draft.delete(hold.key());
        changes.push((describe(draft, hold)?, "lifted".to_owned()));
    }
    for hold in wanted.values().filter(|hold| !before.contains(hold)) {
        draft.put(hold.key(), &hold.terms);
        changes.push((describe(draft, hold)?, "placed".to_owned()));
    }
    if draft.at.level >= LEVEL_KEEP
        && (!logins.is_empty() || load::<HeldPeople>(draft, &HELD_PEOPLE)?.is_some())
    {
        // Whichever version the restored root has, its next list replaces this one.
        draft.put(HELD_PEOPLE, &HeldPeople { version: 0, logins: logins.clone() });
    }
    Ok(changes)
}

/// Repeats an erasure. It was allowed, so no hold or lock of the restored state stops it.
pub fn erase_again(
    draft: &mut Draft<'_>,
    login: &Login,
    tenant: TenantId,
    has_slot: &dyn Fn(Slot) -> bool,
) -> Result<(), Halt> {
    let (mut from, now) = (Some(Bytes::new()), draft.at.time);
    while let Some(start) = from {
        let (steps, found) =
            erasure::erasure_steps(draft, (login, tenant), (&start[..], now), has_slot).map_err(Halt::new)?;
        for id in found.held {
            legal_hold::on(draft, id)?.iter().for_each(|hold| draft.delete(hold.key()));
        }
        for step in steps {
            let undone = |e: Error| Halt::new(e.context(format!("{login} cannot be erased again")));
            split_refusal(erasure::apply(draft, login, &step, Occasion::Restore))?.map_err(undone)?;
        }
        from = found.next;
    }
    Ok(())
}

/// The namespace that had the files of a later one: itself, or the one around a folder that was shared later.
fn earlier_namespace(
    then: &dyn Read,
    later: &dyn Read,
    id: NamespaceId,
) -> Result<Option<NamespaceId>, Halt> {
    if load::<NamespaceRow>(then, &of_namespace(id))?.is_some() {
        return Ok(Some(id));
    }
    load::<NamespaceRow>(later, &of_namespace(id))?
        .map_or(Ok(None), |row| namespace_around(then, row.root, |_| Ok(true)))
}

fn describe(state: &dyn Read, hold: &HoldRow) -> Result<String, Halt> {
    Ok(format!("the legal hold {:?} on {}", hold.name, label_of(state, hold.id)?))
}
