//! Whether a change of access comes from a person or from an import.

use net::Caller;
use proto::command::NamespaceCommand;
use proto::import::NoteChange;
use proto::people::{PeopleChange, PeopleCommand};
use types::NamespaceId;

use super::audit::actor;

/// Who is behind a change of access.
#[derive(Debug)]
pub(super) enum Origin {
    /// Somebody of whom the others are told.
    Person,
    /// An import, which changes a note of this home with it.
    Import(NamespaceId, NoteChange),
}

impl Origin {
    pub(super) fn is_announced(&self) -> bool {
        matches!(self, Self::Person)
    }

    pub(super) fn command(self, caller: &Caller, change: PeopleChange) -> NamespaceCommand {
        let command = NamespaceCommand::People(Box::new(PeopleCommand { actor: actor(caller), change }));
        match self {
            Self::Person => command,
            Self::Import(home, note) => NamespaceCommand::Import(home, vec![Some(note)], Box::new(command)),
        }
    }
}
