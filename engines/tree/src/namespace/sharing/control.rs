//! Who may rename, move, delete, restore or purge a closed folder.

use proto::shares::AccessRole;
use types::{Error, NamespaceId, Path, Seq};

use super::reach::ReachJudge;
use super::row::RootRow;
use super::trashed::held_by;
use crate::draft::Draft;
use crate::failure::{Failure, refuse};

/// Its owner, its editors and, by an order that they give themselves, the managers of its team.
pub fn check_control(
    reach: ReachJudge<'_>,
    (id, owner): (NamespaceId, &str),
    path: &Path,
) -> Result<(), Failure> {
    let is_inside = reach.who.is(owner) || reach.role_in(id)? >= Some(AccessRole::Editor);
    if (is_inside && !reach.who.is_confined) || (!reach.who.is_replica && reach.is_team_manager(id)?) {
        return Ok(());
    }
    let name = path.names().last().map_or("", |name| name.as_str());
    refuse(
        Error::denied(format!("the folder {name} is closed to you: ask its owner to do that"))
            .because(types::reason::closed(&name)),
    )
}

/// Refuses to restore or purge a trash entry with a closed folder that the command's author does not control.
pub fn check_removed(draft: &Draft<'_>, holder: NamespaceId, removed: Seq) -> Result<(), Failure> {
    let Some(who) = draft.accessor.as_deref() else { return Ok(()) };
    for (id, row, trashed) in held_by(draft, holder, Some(removed))? {
        if trashed.is_closed && RootRow::inheritance_disabled(draft, row.root)? == Some(true) {
            check_control(
                ReachJudge { state: draft, who, now: draft.at.time },
                (id, &row.owner),
                &trashed.path,
            )?;
        }
    }
    Ok(())
}
