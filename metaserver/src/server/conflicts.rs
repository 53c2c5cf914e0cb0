//! Lists conflicts for whoever reaches their files now.

use access::{Action, Privilege, authorize};
use env::mutant::Mutant;
use net::Caller;
use proto::conflicts::OpenConflict;
use proto::namespace::ListConflicts;
use raft::State;
use tree::namespace;
use types::{Path, Result};

use super::audit::author;
use super::core::Metaserver;
use super::guests::link_of;

/// A link shows only the present. Of the conflicts, those who edit through it reach the ones with this author's text.
pub(super) fn only_author(caller: &Caller) -> Option<String> {
    link_of(caller).map(|_| author(caller))
}

pub(super) async fn list(
    server: &Metaserver,
    caller: &Caller,
    request: ListConflicts,
) -> Result<Vec<OpenConflict>> {
    let ListConflicts { view, file } = request;
    authorize(caller.who(), Action::NameFile(file))?;
    let (only, is_file_link) = (only_author(caller), link_of(caller).is_some_and(|link| link.is_file));
    let privilege = if only.is_some() { Privilege::Edit } else { Privilege::See };
    let list = move |state: &State, _| -> Result<Vec<OpenConflict>> {
        let mut found = namespace::list_conflicts(state, view.namespace, file, only.as_deref())?;
        if Mutant::ConflictByNamespace.is_planted() {
            for (inner, _) in namespace::list_mounts(state, view.namespace, |_| Ok(true))? {
                found.extend(namespace::list_conflicts(state, inner, file, only.as_deref())?);
            }
        }
        if is_file_link {
            // Such a session knows nothing of the directories above its file.
            found.retain(|conflict| Some(conflict.mine.inode) == file);
            found
                .iter_mut()
                .for_each(|conflict| (conflict.path, conflict.holder) = (Path::root(), Path::root()));
        }
        Ok(found)
    };
    server.ask_namespace(caller, privilege, view, list).await
}
