//! Tells administrators what the gate would not let go.

use std::collections::BTreeSet;

use chunk::manifest::Manifest;
use kv::Read;
use proto::comments::Comment;
use proto::holds::Destruction;
use types::{Error, Millis, NamespaceId, Principal, Result};

use super::gate::{Hindrance, Loss, hindrance};
use super::legal_hold::held_around;
use super::{alarm, legal_hold};
use crate::failure::{Halt, refuse};
use crate::limits::OBSTACLE_COUNT_MAX;
use crate::namespace::key::{inode_in, namespace_of};
use crate::namespace::names::label_of;
use crate::namespace::read::{client_read, each_in_table};
use crate::namespace::row::{NamespaceRow, bad_key};
use crate::namespace::table::Table;
use crate::row::decode;

/// A sentence for each of the first few namespaces of a partition that stand in the way.
pub fn find_obstacles(state: &dyn Read, what: &Destruction, now: Millis) -> Result<Vec<String>> {
    client_read(|| {
        let identity = |login: &types::Login| Principal::User(login.clone()).to_string();
        let found = match what {
            Destruction::Tenant(tenant) => {
                hindered(state, |row| row.tenant == *tenant, Loss::Everything, now)?
            }
            Destruction::Person(login) => {
                hindered(state, |row| row.owner == identity(login), Loss::Everything, now)?
            }
            Destruction::Hidden(login) => {
                let is_theirs = |row: &NamespaceRow| row.owner == identity(login);
                let mut found = hindered(state, is_theirs, Loss::Hidden, now)?;
                found.extend(hindered(
                    state,
                    |row| is_theirs(row) && row.deleted.is_some(),
                    Loss::Namespace,
                    now,
                )?);
                found
            }
            Destruction::Comments(login) => commented(state, &identity(login))?,
            _ => return refuse(Error::invalid("this node cannot check that: update it")),
        };
        Ok(found.into_iter().take(OBSTACLE_COUNT_MAX).collect())
    })
}

fn hindered(
    state: &dyn Read,
    is_meant: impl Fn(&NamespaceRow) -> bool,
    loss: fn(NamespaceId) -> Loss<'static>,
    now: Millis,
) -> Result<BTreeSet<String>, Halt> {
    let mut sentences = BTreeSet::new();
    each_in_table(state, Table::Namespace, |key, value| {
        let (id, row) =
            (namespace_of(key).ok_or_else(bad_key::<NamespaceRow>)?, decode::<NamespaceRow>(value)?);
        if sentences.len() < OBSTACLE_COUNT_MAX
            && is_meant(&row)
            && let Some(found) = hindrance(state, loss(id), now)?
            // A release ends the alarms that somebody has dealt with.
            && (found != Hindrance::Alarm || alarm::all(state, id.slot(), &row.owner)?.iter().any(|alarm| !alarm.is_dismissed))
        {
            sentences.insert(describe(state, id, &found)?);
        }
        Ok(())
    })?;
    Ok(sentences)
}

fn commented(state: &dyn Read, author: &str) -> Result<BTreeSet<String>, Halt> {
    let mut sentences = BTreeSet::new();
    each_in_table(state, Table::Comment, |key, value| {
        if decode::<Comment<Manifest>>(value)?.author == author
            && let Some(file) = inode_in(key, &[Table::Comment])
            && let Some(id) = held_around(state, file)?
        {
            sentences.insert(describe(state, id, &Hindrance::LegalHold)?);
        }
        Ok(())
    })?;
    Ok(sentences)
}

fn describe(state: &dyn Read, id: NamespaceId, found: &Hindrance) -> Result<String, Halt> {
    let (label, number) = (label_of(state, id)?, format!(" (id:{id})"));
    let what = if label.ends_with(&number) { label } else { label + &number };
    if *found != Hindrance::LegalHold {
        return Ok(format!("{what}: {}", found.refusal().message()));
    }
    let names = Vec::from_iter(legal_hold::on(state, id)?.iter().map(|hold| format!("{:?}", hold.name)));
    Ok(match legal_hold::held_owner(state, id)? {
        Some(login) if names.is_empty() => format!("{what} is under the legal hold on ~{login}"),
        _ => format!("{what} is under the legal hold {}", names.join(" and ")),
    })
}
