//! The changes that a plan consists of.

use proto::accounts::AccountState;
use proto::roster::{GroupEntry, PersonEntry, PersonRecord};

use super::entries::{RosterChange, RosterValues};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PersonStep {
    pub entry: PersonEntry,
    pub place: String,
    pub disables: bool,
    /// It only notes what an account list says of the account.
    pub is_silent: bool,
    /// The account as it is; `None` for a new one.
    pub old: Option<Box<PersonRecord>>,
}

impl PersonStep {
    pub fn change(&self) -> RosterChange {
        let (entry, record) = (&self.entry, self.old.as_deref());
        let old = record.map(|PersonRecord { info, .. }| RosterValues {
            name: info.name.clone(),
            email: info.email.clone(),
            quota: info.quota,
            is_active: info.state == AccountState::Active,
        });
        // A directory enables only those whom it has disabled.
        let may_be_active =
            record.is_none_or(|it| it.info.state == AccountState::Active || it.profile.is_disabled_by_source);
        let new = RosterValues {
            name: entry.name.clone(),
            email: entry.email.clone(),
            quota: entry.quota.or(record.and_then(|it| it.info.quota)),
            is_active: entry.source.is_active() && may_be_active,
        };
        RosterChange { login: entry.login.clone(), old, new }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct GroupStep {
    pub id: String,
    pub entry: GroupEntry,
    /// The ids of new members, who may not exist yet.
    pub add: Vec<String>,
}
