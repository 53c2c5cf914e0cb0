//! Which team a shared folder belongs to, and what is tied to its membership.

use kv::{Order, Read};
use proto::sharing::{FoundTeam, NameFolder};
use types::limits::MOUNT_DEPTH_MAX;
use types::{InodeId, Login, Millis, NamespaceId, Principal, Result};

use super::key::{of_root, of_team, of_tie, of_trashed};
use super::nesting::enclosing;
use super::row::{RootRow, TeamRow, TieRow, TrashedRow};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::key::{of_namespace, rows_of_inode};
use crate::namespace::row::{NamespaceRow, bad_key};
use crate::namespace::table::Table;
use crate::row::{load, scan_page};

/// The folder of the team that owns a namespace, which may be that folder.
pub fn team_of(state: &dyn Read, id: NamespaceId) -> Result<Option<NamespaceId>> {
    Ok(team_around(state, id).map_err(Halt::into_error)?.map(|(team, _)| team))
}

/// Like [`team_of`], with the time of the founding.
pub fn team_around(state: &dyn Read, id: NamespaceId) -> Result<Option<(NamespaceId, Millis)>, Halt> {
    let (mut next, mut owner) = (Some(id), None);
    for _ in 0..MOUNT_DEPTH_MAX {
        let Some(id) = next else { break };
        let Some(row) = load::<NamespaceRow>(state, &of_namespace(id))? else { break };
        let owner = &*owner.get_or_insert(row.owner);
        for id in [id].into_iter().chain(enclosing(state, row.root)?.into_iter().map(|(id, _)| id)) {
            if let Some(team) = load::<TeamRow>(state, &of_team(id))?.filter(|team| team.owner == *owner) {
                return Ok(Some((id, team.founded)));
            }
        }
        next = load::<TrashedRow>(state, &of_trashed(id))?.map(|row| row.holder);
    }
    Ok(None)
}

/// The people whose grant on a shared folder, or share of a file, ends with a membership.
pub fn tied_to(state: &dyn Read, item: InodeId) -> Result<Vec<Login>> {
    let ((start, end), mut people) = (rows_of_inode(item, Table::Tie), Vec::new());
    let scanned = scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, _| {
        let login = std::str::from_utf8(&key[start.len()..]).ok().and_then(|text| Login::parse(text).ok());
        people.push(login.ok_or_else(bad_key::<TieRow>)?);
        Ok(())
    });
    scanned.map(|_| people).map_err(Halt::into_error)
}

pub fn found(draft: &mut Draft<'_>, FoundTeam { folder, team, founded }: FoundTeam) -> Result<(), Halt> {
    let owner = Principal::User(team).to_string();
    if load::<NamespaceRow>(draft, &of_namespace(folder))?.is_some_and(|row| row.owner == owner) {
        draft.put(of_team(folder), &TeamRow { owner, founded });
    }
    Ok(())
}

pub fn name(draft: &mut Draft<'_>, NameFolder(folder, name): NameFolder) -> Result<(), Halt> {
    if let Some(NamespaceRow { root, .. }) = load::<NamespaceRow>(draft, &of_namespace(folder))?
        && let Some(row) = load::<RootRow>(draft, &of_root(root))?
    {
        draft.put(of_root(root), &RootRow { name, ..row });
    }
    Ok(())
}

pub fn tie(draft: &mut Draft<'_>, item: InodeId, team: Option<NamespaceId>, people: &[Login]) {
    for login in people {
        match team {
            Some(team) => draft.put(of_tie(item, login), &TieRow(team)),
            None => draft.delete(of_tie(item, login)),
        }
    }
}
