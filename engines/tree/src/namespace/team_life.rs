//! Archives, deletes and restores team folders, and keeps their settings (decision 0093).
//!
//! Owns: a deleted team folder is a drive in the trash. Its grants and links stay as they are, and open nothing.
//! Knows nothing of: who may change it, and its purge (`retention`).

use proto::catalog::name_slot;
use proto::gifts::MountPlace;
use proto::teams::{ChangeTeam, ClaimName, TeamChange, TeamState};
use types::{Error, NamespaceId};

use super::key::{of_name, of_namespace};
use super::read::namespace_row;
use super::row::NamespaceRow;
use super::seats;
use super::sharing::key::of_team;
use super::sharing::row::TeamRow;
use crate::draft::Draft;
use crate::failure::{Failure, refuse};
use crate::row::load;

pub fn change(draft: &mut Draft<'_>, ChangeTeam(id, change): ChangeTeam) -> Result<(), Failure> {
    let row = namespace_row(draft, id)?;
    let Some(mut team) = load::<TeamRow>(draft, &of_team(id))?.filter(|team| team.owner == row.owner) else {
        return refuse(Error::invalid(format!("namespace {id} is not a team's folder")));
    };
    let (is_deleted, now) = (matches!(team.state, TeamState::Deleted(_)), draft.at.time);
    let mut attempt = draft.attempt();
    match change {
        TeamChange::Delete if is_deleted => {}
        TeamChange::Delete => {
            seats::carry_drive(&mut attempt, id, (row.root, MountPlace::Trashed))?;
            team.state = TeamState::Deleted(now);
        }
        TeamChange::Restore => {
            seats::carry_drive(&mut attempt, id, (row.root, MountPlace::Live))?;
            team.state = TeamState::Active;
        }
        _ if is_deleted => {
            return refuse(Error::conflict(
                "this team folder is deleted: `cloudsync admin team restore` brings it back",
            ));
        }
        TeamChange::Archive => team.state = TeamState::Archived,
        TeamChange::EditorLinks(are_allowed) => {
            team.editor_links = are_allowed.then(|| team.editor_links.unwrap_or(now));
        }
        // A gateway may still take the name for this folder after somebody else has got it.
        TeamChange::Bucket(name) if !row.name.is_empty() && row.name != name.as_str() => {
            return refuse(Error::conflict(format!(
                "it is the bucket {} already, and a bucket keeps its name",
                row.name
            )));
        }
        TeamChange::Bucket(name) => {
            attempt.put(of_namespace(id), &NamespaceRow { name: name.to_string(), ..row })
        }
    }
    attempt.put(of_team(id), &team);
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(())
}

pub fn claim(draft: &mut Draft<'_>, ClaimName { name, folder, replaces }: ClaimName) -> Result<(), Failure> {
    let key = of_name(name_slot(&name), &name);
    if load::<NamespaceId>(draft, &key)?.is_some_and(|id| id != folder && Some(id) != replaces) {
        return refuse(Error::exists(format!("there is a bucket {name} already: choose another name")));
    }
    draft.put(key, &folder);
    Ok(())
}
