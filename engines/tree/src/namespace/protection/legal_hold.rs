//! Legal holds, which add up, and which only administrators lift (I-HOLD).
//!
//! Owns: which holds lie on a namespace. Each has a row on the namespace that it was placed on, and on every shared
//! folder that has been in that since. One that was placed on a home holds the person.
//! Knows nothing of: what a hold forbids, which is for `gate`.

use std::collections::BTreeSet;

use kv::{Order, Read};
use proto::command::LEVEL_KEEP;
use proto::holds::{HeldPeople, NamedHold, former_owner_hold};
use proto::protection::{HeldNamespace, LegalHold};
use types::limits::LABEL_SIZE_MAX;
use types::{Error, Login, NamespaceId, Principal, Result, Slot};

use super::extent::FolderExtents;
use super::tops::namespace_around;
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::HOLD_COUNT_MAX;
use crate::moving::admit_to;
use crate::namespace::drive::volumes_within;
use crate::namespace::key;
use crate::namespace::moves::TreeRows;
use crate::namespace::people::key::of_account;
use crate::namespace::people::row::AccountRow;
use crate::namespace::read::{client_read, each_in_table, namespace_row};
use crate::namespace::row::{NamespaceRow, bad_key};
use crate::namespace::sharing::name_at;
use crate::namespace::table::Table;
use crate::row::{PARTITION, decode, load, scan_page};

/// Key of the partition's copy of the [`HeldPeople`].
pub const HELD_PEOPLE: [u8; 3] = [PARTITION[0], PARTITION[1], Table::HeldPeople.tag()];

/// A row with what its key says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HoldRow {
    /// The namespace that it covers.
    pub id: NamespaceId,
    /// The one that it was placed on, in the same slot; `None` before level 16.
    pub origin: Option<NamespaceId>,
    /// Before level 16, its reason.
    pub name: String,
    pub terms: LegalHold,
}

impl HoldRow {
    pub fn key(&self) -> Vec<u8> {
        match self.origin {
            Some(origin) => {
                key::namespace(self.id, Table::LegalHold, &[&origin.0.to_be_bytes(), self.name.as_bytes()])
            }
            None => key::namespace(self.id, Table::LegalHold, &[]),
        }
    }

    fn read(key: &[u8], value: &[u8]) -> Result<Self, Halt> {
        let (id, terms) = (key::owner_of(key).ok_or_else(bad_key::<LegalHold>)?, decode::<LegalHold>(value)?);
        let (origin, name) = match key[key::HEAD + key::ID..].split_first_chunk::<8>() {
            Some((origin, name)) => {
                (Some(NamespaceId(u64::from_be_bytes(*origin))), String::from_utf8_lossy(name).into_owned())
            }
            None => (None, terms.reason.clone()),
        };
        Ok(Self { id, origin, name, terms })
    }

    /// The same hold on another namespace.
    pub fn copy_for(&self, draft: &Draft<'_>, id: NamespaceId) -> Self {
        Self { id, origin: (draft.at.level >= LEVEL_KEEP).then_some(self.source()), ..self.clone() }
    }

    /// Whether two rows are of one hold.
    pub fn is_same(&self, other: &Self) -> bool {
        self.name == other.name && self.origin.zip(other.origin).is_none_or(|(own, other)| own == other)
    }

    /// The person whom it holds.
    pub fn person(&self, state: &dyn Read) -> Result<Option<Login>, Halt> {
        let row = row_of(state, self.id)?.filter(|_| self.source() == self.id);
        Ok(row.and_then(|row| Login::parse(row.name.strip_prefix('~')?).ok()))
    }

    fn source(&self) -> NamespaceId {
        self.origin.unwrap_or(self.id)
    }

    /// Where it is lifted. A restore may have gone back to before its folder was shared.
    fn placed_on(&self, state: &dyn Read) -> Result<NamespaceId, Halt> {
        let is_there = row_of(state, self.source())?.is_some_and(|row| row.deleted.is_none());
        Ok(if is_there { self.source() } else { self.id })
    }
}

/// Whether a namespace, also a deleted one, or its owner is held.
pub fn applies(state: &dyn Read, id: NamespaceId) -> Result<bool, Halt> {
    Ok(!on(state, id)?.is_empty() || held_owner(state, id)?.is_some())
}

/// The owner of a namespace, if they are held.
pub fn held_owner(state: &dyn Read, id: NamespaceId) -> Result<Option<Login>, Halt> {
    row_of(state, id)?.map_or(Ok(None), |row| held_person(state, &row.owner))
}

/// The person with this identity, if they are held. Their account may be in any partition.
pub fn held_person(state: &dyn Read, who: &str) -> Result<Option<Login>, Halt> {
    let Ok(Principal::User(login)) = Principal::parse(who) else { return Ok(None) };
    Ok(people(state)?.logins.take(&login))
}

/// Whether an account of this partition is held.
pub fn is_on_account(state: &dyn Read, login: &Login) -> Result<bool, Halt> {
    let Some(AccountRow { home, .. }) = load(state, &of_account(login))? else { return Ok(false) };
    Ok(on(state, home)?.iter().any(|hold| hold.source() == home))
}

/// Whether a hold on a namespace holds a person.
pub fn is_home(state: &dyn Read, id: NamespaceId) -> Result<bool> {
    client_read(|| Ok(row_of(state, id)?.is_some_and(|row| row.name.starts_with('~'))))
}

/// The rows on a namespace.
pub fn on(state: &dyn Read, id: NamespaceId) -> Result<Vec<HoldRow>, Halt> {
    within(state, key::rows_of(id, Table::LegalHold))
}

/// All rows of a partition.
pub fn all(state: &dyn Read) -> Result<Vec<HoldRow>, Halt> {
    let mut holds = Vec::new();
    each_in_table(state, Table::LegalHold, |key, value| {
        HoldRow::read(key, value).map(|hold| holds.push(hold))
    })?;
    Ok(holds)
}

/// Places a hold on a namespace, and on the shared folders in it and in its trash.
pub fn place(draft: &mut Draft<'_>, id: NamespaceId, name: &str, terms: &LegalHold) -> Result<(), Failure> {
    if name.len().max(terms.reason.len()) > LABEL_SIZE_MAX {
        return refuse(Error::invalid(format!(
            "a hold's name and reason must be at most {LABEL_SIZE_MAX} bytes each"
        )));
    }
    if on(draft, id)?.iter().filter(|other| other.name != name).count() >= HOLD_COUNT_MAX {
        return refuse(Error::conflict(format!(
            "it has {HOLD_COUNT_MAX} legal holds, which is the limit: lift one"
        )));
    }
    let hold = HoldRow { id, origin: None, name: name.to_owned(), terms: terms.clone() };
    for volume in covered(draft, id)? {
        let key = hold.copy_for(draft, volume).key();
        draft.put(key, terms);
    }
    Ok(())
}

/// Lifts a hold that was placed on a namespace, wherever it has spread, and returns its name. Idempotent.
pub fn lift(draft: &mut Draft<'_>, id: NamespaceId, name: Option<String>) -> Result<String, Failure> {
    let volumes = covered(draft, id)?;
    if draft.at.level < LEVEL_KEEP {
        volumes.into_iter().for_each(|id| draft.delete(key::namespace(id, Table::LegalHold, &[])));
        return Ok(String::new());
    }
    let chosen = choose(draft, id, name.as_deref())?;
    let Some(first) = chosen.first() else { return Ok(name.unwrap_or_default()) };
    let mut rows = within(draft, key::table_range(id.slot(), Table::LegalHold))?;
    rows.retain(|row| row.name == first.name);
    let mut sources = BTreeSet::from_iter(chosen.iter().map(HoldRow::source));
    if first.origin.is_none() {
        sources.extend(
            rows.iter().filter(|row| row.origin.is_none() && volumes.contains(&row.id)).map(|row| row.id),
        );
    }
    rows.iter().filter(|row| sources.contains(&row.source())).for_each(|row| draft.delete(row.key()));
    // A row without an origin may also have stood for the hold of a folder around it.
    complete_slot(draft, id.slot())?;
    Ok(first.name.clone())
}

/// What a hold on a namespace covers now.
fn covered(draft: &Draft<'_>, id: NamespaceId) -> Result<BTreeSet<NamespaceId>, Failure> {
    if draft.at.level < LEVEL_KEEP {
        return Ok(BTreeSet::from_iter(volumes_within(draft, id)?));
    }
    namespace_row(draft, id)?;
    Ok(FolderExtents::read(draft, id.slot())?.of(id))
}

/// Gives the holds of a namespace to the folders that have arrived in it.
pub fn spread(draft: &mut Draft<'_>, from: NamespaceId) -> Result<(), Halt> {
    if draft.at.level < LEVEL_KEEP || on(draft, from)?.is_empty() {
        return Ok(());
    }
    let folders = FolderExtents::read(draft, from.slot())?.of(from);
    folders.into_iter().try_for_each(|id| inherit(draft, from, id))
}

/// Extends the holds from before level 16 to all that they now cover. A slot that is not served is left out.
pub fn complete(draft: &mut Draft<'_>) -> Result<(), Halt> {
    if draft.at.level < LEVEL_KEEP {
        return Ok(());
    }
    let old = all(draft)?.into_iter().filter(|hold| hold.origin.is_none());
    for slot in BTreeSet::from_iter(old.map(|hold| hold.id.slot())) {
        admit_to::<TreeRows>(draft, [slot], |draft| {
            answer::of(complete_slot(draft, slot).map_err(Failure::Halted))
        })?;
    }
    Ok(())
}

fn complete_slot(draft: &mut Draft<'_>, slot: Slot) -> Result<(), Halt> {
    let holds = within(draft, key::table_range(slot, Table::LegalHold))?;
    for copy in missing_copies(draft, &holds)? {
        draft.put(copy.key(), &copy.terms);
    }
    Ok(())
}

/// The rows that are missing on the folders in held namespaces, given the present ones in the order of their keys.
pub fn missing_copies(draft: &Draft<'_>, holds: &[HoldRow]) -> Result<Vec<HoldRow>, Halt> {
    let mut missing = Vec::<HoldRow>::new();
    for holds in holds.chunk_by(|one, other| one.id.slot() == other.id.slot()) {
        let extents = FolderExtents::read(draft, holds[0].id.slot())?;
        for hold in holds.iter().filter(|hold| hold.source() == hold.id) {
            for id in extents.of(hold.id) {
                if !holds.iter().chain(&missing).any(|other| other.id == id && other.is_same(hold)) {
                    missing.push(hold.copy_for(draft, id));
                }
            }
        }
    }
    Ok(missing)
}

/// The rows on a namespace that a request to lift means. One without an origin comes first.
fn choose(state: &dyn Read, id: NamespaceId, name: Option<&str>) -> Result<Vec<HoldRow>, Failure> {
    let (mut own, mut elsewhere) = (Vec::new(), None);
    for hold in on(state, id)?.into_iter().filter(|hold| name.is_none_or(|name| hold.name == name)) {
        match hold.placed_on(state)? {
            outer if outer != id => elsewhere = Some(outer),
            _ => own.push(hold),
        }
    }
    let names = Vec::from_iter(BTreeSet::from_iter(own.iter().map(|hold| format!("{:?}", hold.name))));
    match (names.len(), elsewhere) {
        (0, Some(outer)) if name.is_none() => {
            refuse(Error::not_found(format!("its legal hold was placed on id:{outer}: lift it there")))
        }
        (0 | 1, _) => Ok(own),
        _ => refuse(Error::invalid(format!(
            "it has the legal holds {}: choose one with `cloudsync admin hold lift --name`",
            names.join(", ")
        ))),
    }
}

/// The holds on one namespace that another lacks.
pub fn lacking(state: &dyn Read, from: NamespaceId, to: NamespaceId) -> Result<Vec<HoldRow>, Halt> {
    let (mut holds, present) = (on(state, from)?, on(state, to)?);
    holds.retain(|hold| !present.iter().any(|other| hold.is_same(other)));
    Ok(holds)
}

/// Gives a folder the holds of the namespace that it was made in or has moved to.
pub fn inherit(draft: &mut Draft<'_>, from: NamespaceId, to: NamespaceId) -> Result<(), Halt> {
    for hold in lacking(draft, from, to)? {
        let key = hold.copy_for(draft, to).key();
        draft.put(key, &hold.terms);
    }
    Ok(())
}

/// Keeps held what a held person is about to give away. Their home has its own rows.
pub fn outlast_owner(draft: &mut Draft<'_>, id: NamespaceId, row: &NamespaceRow) -> Result<(), Halt> {
    if let Some(login) = held_person(draft, &row.owner)?.filter(|_| !row.name.starts_with('~')) {
        let reason = format!("{login} owned it under a legal hold");
        let terms = LegalHold { reason, by: row.owner.clone(), since: draft.at.time };
        let hold = HoldRow { id, origin: Some(id), name: former_owner_hold(&login), terms };
        draft.put(hold.key(), &hold.terms);
    }
    Ok(())
}

/// Sets the partition's copy of the held people, unless it has a later one.
pub fn set_people(draft: &mut Draft<'_>, new: &HeldPeople) -> Result<(), Failure> {
    if new.version > people(draft)?.version {
        draft.put(HELD_PEOPLE, new);
    }
    Ok(())
}

/// The partition's copy of the held people.
pub fn held_people(state: &dyn Read) -> Result<HeldPeople> {
    people(state).map_err(Halt::into_error)
}

/// Corrects a list of held people by the accounts that this partition has.
pub fn correct_held_people(
    state: &dyn Read,
    listed: BTreeSet<Login>,
    is_here: impl Fn(&Login) -> bool,
) -> Result<BTreeSet<Login>> {
    client_read(|| {
        let mut logins = BTreeSet::new();
        for login in listed {
            // A scan would skip an account that has just moved away, whereas this read fails.
            if !is_here(&login) || is_on_account(state, &login)? {
                logins.insert(login);
            }
        }
        for hold in all(state)? {
            logins.extend(hold.person(state)?);
        }
        Ok(logins)
    })
}

/// All legal holds of a partition.
pub fn list_holds(state: &dyn Read) -> Result<Vec<NamedHold>> {
    client_read(|| {
        let mut found = Vec::new();
        for hold in all(state)? {
            let Some(row) = row_of(state, hold.id)? else { continue };
            let name = name_at(state, row.root)?.unwrap_or(row.name);
            let mut named = NamedHold::unnamed(HeldNamespace {
                id: hold.id,
                name,
                owner: row.owner,
                hold: hold.terms.clone(),
            });
            (named.placed_on, named.person) = (hold.placed_on(state)?, hold.person(state)?);
            (named.is_unnamed, named.name) = (hold.origin.is_none(), hold.name);
            found.push(named);
        }
        Ok(found)
    })
}

fn people(state: &dyn Read) -> Result<HeldPeople, Halt> {
    Ok(load(state, &HELD_PEOPLE)?.unwrap_or_default())
}

fn row_of(state: &dyn Read, id: NamespaceId) -> Result<Option<NamespaceRow>, Halt> {
    load(state, &key::of_namespace(id))
}

fn within(state: &dyn Read, (start, end): (Vec<u8>, Vec<u8>)) -> Result<Vec<HoldRow>, Halt> {
    let mut holds = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
        HoldRow::read(key, value).map(|hold| holds.push(hold))
    })?;
    Ok(holds)
}

/// The namespace that a file belongs to, if that is under a legal hold.
pub fn held_around(state: &dyn Read, file: types::InodeId) -> Result<Option<NamespaceId>, Halt> {
    namespace_around(state, file, |id| applies(state, id))
}
