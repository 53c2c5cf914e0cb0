//! Carries later restrictions into a state that is restored to an earlier time (I-ERASE).
//!
//! Access is what both states allowed, and protection what the later one asked for. It compares rows rather than
//! replaying commands, so it also works across a gap in the archive. What the later state no longer knows is closed.

mod buckets;
mod copies;
mod departures;
mod folders;
mod hindsight;
mod moves;
mod persons;
mod reach;
mod report;
mod trees;

use std::collections::{BTreeMap, BTreeSet};

use kv::Read;
use proto::accounts::login_slot;
use types::{Login, NamespaceId, PartitionId, TenantId};

use super::row::AccountRow;
use super::{erasure, key};
use crate::carried::{AccessDifference, BucketNarrowing};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, split_refusal};
use crate::namespace::protection::{self, restored};
use crate::namespace::read::each_in_table;
use crate::namespace::row::{Pointer, bad_key};
use crate::namespace::table::{OnRestore, Table};
use crate::row::load;

pub use hindsight::Hindsight;
pub use trees::Trees;

/// Applies a rule to one row, given its key and value.
type Rule<'a> = &'a dyn Fn(&mut Draft<'_>, &Trees<'_>, &[u8], &[u8]) -> Result<(), Failure>;

/// Changes the `draft` of one partition, which is over `then`. Returns the differences that no row shows.
pub fn carry(
    draft: &mut Draft<'_>,
    (partition, then): (PartitionId, &Trees<'_>),
    (later, hindsight): (&Trees<'_>, &Hindsight),
    narrowing: BucketNarrowing,
) -> Result<Vec<AccessDifference>, Halt> {
    let (state, mut noted) = (then.states[&partition], Vec::new());
    // The others may be on other machines, so no rule gets to see them.
    let then = &Trees { owners: then.owners, states: BTreeMap::from([(partition, state)]) };
    let owners = BTreeSet::from_iter(then.owners.heirs(partition, later.owners));
    let states = later.states.iter().filter(|(id, _)| owners.contains(id)).map(|(id, rows)| (*id, *rows));
    let later = &Trees { owners: later.owners, states: states.collect() };
    let has_slot = |slot| then.owners.partition(slot) == partition;
    // A refusal means that there is nothing to restrict, as in a deleted group.
    let each = |draft: &mut Draft<'_>, table, rule: Rule<'_>| {
        each_in_table(state, table, |key, value| split_refusal(rule(draft, later, key, value)).map(drop))
    };
    for rule in BTreeSet::from_iter(Table::all().map(|table| table.life().restore)) {
        match rule {
            OnRestore::Past | OnRestore::Newest | OnRestore::Derived | OnRestore::Reported => {}
            OnRestore::Accounts => each(draft, Table::Account, &persons::account)?,
            OnRestore::Providers => each(draft, Table::Link, &persons::provider)?,
            OnRestore::Devices => each(draft, Table::Device, &persons::device)?,
            OnRestore::Links => each(draft, Table::SharedLink, &persons::link)?,
            OnRestore::Groups => each(draft, Table::Group, &persons::group)?,
            OnRestore::Members => each(draft, Table::Member, &persons::member)?,
            OnRestore::Folders => {
                later.each(Table::Root, has_slot, |rows, key, value| {
                    folders::close(draft, rows, key, value)
                })?;

                noted.extend(moves::move_out(draft, (state, then), later, hindsight)?);
            }
            OnRestore::Departures => later
                .each(Table::Withdrawn, has_slot, |_, key, value| folders::keep_out(draft, key, value))?,
            OnRestore::Grants => each(draft, Table::Access, &persons::grant)?,
            OnRestore::Hooks => each(draft, Table::Hook, &persons::hook)?,
            OnRestore::Owners => each(draft, Table::Namespace, &folders::owner)?,
            OnRestore::Buckets => each(draft, Table::Bucket, &buckets::lockable)?,
            OnRestore::Settings => {
                for trees in [then, later] {
                    trees.each(Table::Setting, has_slot, |_, key, _| {
                        buckets::setting(draft, (then, later), key, narrowing)
                    })?;
                }
            }
            OnRestore::Objects => {
                each(draft, Table::Body, &|draft, later, key, value| {
                    buckets::object(draft, later, (key, value), narrowing)
                })?;
                each_in_table(state, Table::Body, |key, _| {
                    buckets::returned(draft, later, key).map(|found| noted.extend(found))
                })?;
            }
            OnRestore::Files => each(draft, Table::Version, &|draft, later, key, value| {
                buckets::file(draft, later, (key, value), narrowing)
            })?,
            OnRestore::Policies => {
                each(draft, Table::Retention, &folders::release)?;
                later.each(Table::Retention, has_slot, |rows, key, value| {
                    folders::hold(draft, rows, key, value)
                })?;
            }
            OnRestore::Holds => {
                let states = Vec::from_iter(later.states.values().copied());
                let changed = restored::carry_holds(draft, (&states, &hindsight.held), &has_slot)?;
                noted.extend(changed.into_iter().map(|(what, how)| AccessDifference { what, how }));
            }
            // Those of every history count, so [`crate::cut::erase_again`] follows the last one.
            OnRestore::Erasures => {}
            OnRestore::Tenants => later.each(Table::Tenant, has_slot, |_, key, value| {
                Ok(super::tenant::carry(draft, key, value)?)
            })?,
            OnRestore::Rules => drop(split_refusal(protection::set_rules(draft, hindsight.rules))?),
        }
    }
    Ok(noted)
}

/// A person, with their home. Another history may have given their login to somebody else, but no home.
pub type Erased = (Login, NamespaceId);

/// The people whom a partition has erased.
pub fn erased(state: &dyn Read) -> types::Result<BTreeSet<Erased>> {
    let mut found = BTreeSet::new();
    let read = each_in_table(state, Table::Erased, |key, _| {
        let login = trees::login_in(key).ok_or_else(bad_key::<AccountRow>)?;
        found.extend(load::<AccountRow>(state, &key::of_account(&login))?.map(|row| (login, row.home)));
        Ok(())
    });
    read.map(|()| found).map_err(Halt::into_error)
}

impl Trees<'_> {
    /// Those of these people who belong in these partitions and are not erased there yet, each with their tenant.
    pub fn unerased(&self, people: &BTreeSet<Erased>) -> types::Result<BTreeMap<Erased, TenantId>> {
        let mut found = BTreeMap::new();
        for person @ (login, home) in people.iter().filter(|(login, _)| self.has(login_slot(login))) {
            let account = self.load::<AccountRow>(&key::of_account(login)).map_err(Halt::into_error)?;
            let mark = self.load::<Pointer>(&erasure::of_erased(login)).map_err(Halt::into_error)?;
            if mark.is_none() && account.as_ref().is_none_or(|row| row.home == *home) {
                found.insert(person.clone(), account.map_or(TenantId::FIRST, |row| row.tenant));
            }
        }
        Ok(found)
    }
}
