//! Checks what every command of every test changes against what the tables declare.

use std::collections::BTreeMap;

use bytes::Bytes;
use kv::Read;
use proto::command::{LEVEL_KEEP, NamespaceCommand};
use proto::people::PeopleChange;
use proto::retention::RetentionCommand;
use types::Slot;

use crate::namespace::key::{head_of, table_of};
use crate::namespace::protection::{legal_hold, tops};
use crate::namespace::table::{OnErasure, OnHold, OnRewind, Table};
use crate::{Draft, Halt};

#[derive(Clone, Copy, PartialEq)]
enum Job {
    Rewind,
    ErasePerson,
    /// These rows were unreadable before any hold came.
    ErasePurged,
    MoveSlot,
    Other,
}

fn job_of(command: &NamespaceCommand) -> Job {
    match command {
        NamespaceCommand::OnDevice(_, inner)
        | NamespaceCommand::AsAccessor(_, inner)
        | NamespaceCommand::Audited(_, inner) => job_of(inner),
        NamespaceCommand::Rewind(..) => Job::Rewind,
        NamespaceCommand::People(inner) if matches!(inner.change, PeopleChange::Erase(..)) => {
            Job::ErasePerson
        }
        NamespaceCommand::Retention(RetentionCommand::Erase { .. }) => Job::ErasePurged,
        NamespaceCommand::Transfer(_) | NamespaceCommand::Split(_) => Job::MoveSlot,
        _ => Job::Other,
    }
}

/// Applies a command, and panics if that contradicts a table's life.
pub fn checked(
    draft: &mut Draft<'_>,
    command: NamespaceCommand,
    apply: impl FnOnce(&mut Draft<'_>, NamespaceCommand) -> Result<Bytes, Halt>,
) -> Result<Bytes, Halt> {
    let (job, mut after) = (job_of(&command), draft.attempt());
    let reply = apply(&mut after, command)?;
    assert_eq!(after.breach(), None, "only the gate deletes kept rows");
    let mut growth = BTreeMap::<(Option<Slot>, Table), i64>::new();
    for (key, table) in after.changed_keys().filter_map(|key| Some((key, table_of(key)?))) {
        let (old, new) = (draft.get(key).map_err(Halt::new)?, after.get(key).map_err(Halt::new)?);
        if old != new {
            *growth.entry((head_of(key).map(|(slot, _)| slot), table)).or_default() +=
                i64::from(new.is_some()) - i64::from(old.is_some());
        }
    }
    for ((slot, table), growth) in growth {
        let life = table.life();
        assert!(job != Job::Rewind || life.rewind == OnRewind::Written, "a rewind wrote to {table:?}");
        let is_erasure = matches!(job, Job::ErasePerson | Job::ErasePurged);
        assert!(
            !is_erasure || growth >= 0 || life.erasure != OnErasure::Remains,
            "an erasure took from {table:?}"
        );
        let is_loss = match life.hold {
            OnHold::Free => false,
            OnHold::Kept => growth < 0,
            OnHold::Shut => growth > 0,
        };
        let is_bound = draft.at.level >= LEVEL_KEEP && !matches!(job, Job::ErasePurged | Job::MoveSlot);
        if let Some(slot) = slot.filter(|_| is_loss && is_bound) {
            assert!(!is_all_held(draft, slot)?, "{table:?} changed by {growth} rows under a legal hold");
        }
    }
    let changes = after.into_changes();
    draft.absorb(changes);
    Ok(reply)
}

fn is_all_held(state: &dyn Read, slot: Slot) -> Result<bool, Halt> {
    let namespaces = tops::namespaces_in(state, slot)?;
    namespaces
        .iter()
        .try_fold(!namespaces.is_empty(), |all, (id, _)| Ok(all && legal_hold::applies(state, *id)?))
}
