//! The changes that a plan consists of.

use proto::roster::{GroupEntry, PersonEntry};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PersonStep {
    pub entry: PersonEntry,
    pub place: String,
    pub disables: bool,
    /// It only notes what an account list says of the account.
    pub is_silent: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GroupStep {
    pub id: String,
    pub entry: GroupEntry,
    /// The ids of new members, who may not exist yet.
    pub add: Vec<String>,
}
