//! Carries later restrictions into a state that is restored to an earlier time (I-ERASE).
//!
//! Access is what both states allowed, and protection what the later one asked for. It compares rows rather than
//! replaying commands, so it also works across a gap in the archive. What the later state no longer knows is closed.

mod buckets;
mod copies;
mod departures;
mod folders;
mod moves;
mod persons;
mod reach;
mod report;
mod trees;

use std::collections::BTreeSet;

use proto::protection::PartitionRules;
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

pub use trees::Trees;

/// Applies a rule to one row, given its key and value.
type Rule<'a> = &'a dyn Fn(&mut Draft<'_>, &Trees<'_>, &[u8], &[u8]) -> Result<(), Failure>;

/// Changes the `draft` of one partition, which is over `then`. Returns the differences that no row shows.
pub fn carry(
    draft: &mut Draft<'_>,
    (partition, then): (PartitionId, &Trees<'_>),
    later: &Trees<'_>,
    narrowing: BucketNarrowing,
) -> Result<Vec<AccessDifference>, Halt> {
    let (state, mut noted) = (then.states[&partition], Vec::new());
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

                noted.extend(moves::move_out(draft, (state, then), later)?);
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
                let changed =
                    restored::carry_holds(draft, &Vec::from_iter(later.states.values().copied()), &has_slot)?;
                noted.extend(changed.into_iter().map(|(what, how)| AccessDifference { what, how }));
            }
            // Those of every history count, so [`Trees::erase`] follows the last one.
            OnRestore::Erasures => {}
            OnRestore::Rules => {
                for rows in later.states.values() {
                    let rules: PartitionRules = protection::partition_rules(*rows).map_err(Halt::new)?;
                    drop(split_refusal(protection::set_rules(draft, rules))?);
                }
            }
        }
    }
    Ok(noted)
}

impl Trees<'_> {
    /// The people who have been erased. Another history may have given a login to somebody else, but no home.
    pub fn erased(&self) -> types::Result<BTreeSet<(Login, NamespaceId)>> {
        let mut found = BTreeSet::new();
        let read = self.each(
            Table::Erased,
            |_| true,
            |_, key, _| {
                let login = trees::login_in(key).ok_or_else(bad_key::<AccountRow>)?;
                found.extend(self.load::<AccountRow>(&key::of_account(&login))?.map(|row| (login, row.home)));
                Ok(())
            },
        );
        read.map(|()| found).map_err(Halt::into_error)
    }

    /// Erases a person from the `draft` of one of these partitions.
    pub(crate) fn erase(
        &self,
        draft: &mut Draft<'_>,
        partition: PartitionId,
        (login, home): &(Login, NamespaceId),
    ) -> Result<(), Halt> {
        let account = self.load::<AccountRow>(&key::of_account(login))?;
        if self.load::<Pointer>(&erasure::of_erased(login))?.is_some()
            || account.as_ref().is_some_and(|row| row.home != *home)
        {
            return Ok(());
        }
        let tenant = account.map_or(TenantId::FIRST, |row| row.tenant);
        restored::erase_again(draft, login, tenant, &|slot| self.owners.partition(slot) == partition)
    }
}
