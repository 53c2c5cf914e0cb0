//! What a person owns or has left to a successor, by path, and which of it lies in other people's folders.

use std::collections::BTreeSet;

use kv::Read;
use proto::gifts::HeldVolume;
use types::{Login, Name, NamespaceId, Principal, Result};

use super::drive::volumes_within;
use super::key::{of_namespace, owner_of};
use super::people::access::list_access;
use super::people::key::{reach, reached};
use super::protection::extent::FolderExtents;
use super::protection::tops::each_in;
use super::read::{client_read, each_in_table};
use super::row::{NamespaceRow, Pointer, bad_key};
use super::sharing::nesting::enclosing;
use super::sharing::row::HeritageRow;
use super::sharing::{self, trashed};
use super::table::Table;
use crate::failure::{Failure, Halt};
use crate::row::{decode, load};

/// A namespace on the way up from another.
struct Rung {
    id: NamespaceId,
    row: NamespaceRow,
    /// The path in it of the one before.
    names: Vec<Name>,
}

/// See [`proto::gifts::ListHoldings`].
pub fn list_holdings(state: &dyn Read, login: &Login) -> Result<Vec<HeldVolume>> {
    let who = Principal::User(login.clone()).to_string();
    client_read(|| {
        let (mut all, mut left) = (BTreeSet::new(), BTreeSet::new());
        each_in(state, reach(&who, None), |key, _| {
            all.insert(reached(key).ok_or_else(bad_key::<Pointer>)?);
            Ok(())
        })?;
        each_in_table(state, Table::Heritage, |key, value| {
            if decode::<HeritageRow>(value)?.leavers.contains(login) {
                left.insert(owner_of(key).ok_or_else(bad_key::<HeritageRow>)?);
            }
            Ok(())
        })?;
        let mut found = Vec::new();
        for id in all.union(&left).copied() {
            let rungs = climb(state, id)?;
            let Some(Rung { row, .. }) = rungs.first() else { continue };
            let is_handed_over = row.owner != who;
            if row.deleted.is_some() || (is_handed_over && !left.contains(&id)) {
                continue;
            }
            let around = if is_handed_over { None } else { lies_in(state, id)? };
            found.push(HeldVolume {
                id,
                name: row.name.clone(),
                owner: row.owner.clone(),
                top: rungs[own_count(&rungs) - 1].id,
                path: path_of(state, &rungs)?,
                is_handed_over,
                lies_in: around.map(|outer| path_of(state, &climb(state, outer)?)).transpose()?,
            });
        }
        Ok(found)
    })
}

/// Somebody else's folder in which a namespace lies with its drive, if others use that drive there.
pub fn lies_in(state: &dyn Read, id: NamespaceId) -> Result<Option<NamespaceId>, Failure> {
    let rungs = climb(state, id)?;
    let (own, others) = rungs.split_at(own_count(&rungs));
    let Some(top) = own.last().filter(|top| top.row.name.is_empty() && top.row.deleted.is_none()) else {
        return Ok(None);
    };
    let outer = match others.first() {
        Some(outer) => Some(outer.id),
        None => FolderExtents::read(state, id.slot())?.around(top.id),
    };
    let Some(outer) = outer else { return Ok(None) };
    let row: Option<NamespaceRow> = load(state, &of_namespace(outer))?;
    if row.is_none_or(|row| row.deleted.is_some() || row.owner == top.row.owner) {
        return Ok(None);
    }
    let mut is_used = match trashed::row_of(state, top.id)? {
        Some(found) => !found.is_closed,
        None => !sharing::above(state, top.id)?.is_empty(),
    };
    for volume in volumes_within(state, top.id)? {
        let grants = list_access(state, volume).map_err(Halt::new)?.grants;
        is_used |= grants.iter().any(|grant| grant.who.to_string() != top.row.owner);
    }
    Ok(is_used.then_some(outer))
}

/// A namespace and those around it, also through a trash, nearest first. Empty if it is purged.
fn climb(state: &dyn Read, id: NamespaceId) -> Result<Vec<Rung>, Halt> {
    let (mut rungs, mut next) = (Vec::<Rung>::new(), Some((id, Vec::new())));
    while let Some((id, names)) = next.take().filter(|(id, _)| rungs.iter().all(|rung| rung.id != *id))
        && let Some(row) = load::<NamespaceRow>(state, &of_namespace(id))?
    {
        next = match trashed::row_of(state, id)?.filter(|found| !found.is_of_drive()) {
            Some(found) => Some((found.holder, found.path.names().to_vec())),
            None => enclosing(state, row.root)?.into_iter().next(),
        };
        rungs.push(Rung { id, row, names });
    }
    Ok(rungs)
}

/// How many of them have the owner of the first.
fn own_count(rungs: &[Rung]) -> usize {
    rungs.iter().take_while(|rung| rung.row.owner == rungs[0].row.owner).count()
}

fn path_of(state: &dyn Read, rungs: &[Rung]) -> Result<String, Halt> {
    let Some(Rung { id, row, .. }) = rungs.last() else { return Ok(String::new()) };
    let top = match row.name.is_empty() {
        true => sharing::name_at(state, row.root)?.unwrap_or_else(|| format!("id:{id}")),
        false => row.name.clone(),
    };
    let names = rungs.iter().rev().flat_map(|rung| &rung.names);
    Ok(names.fold(top, |path, name| path + "/" + name.as_str()))
}
