//! Follows a directory's folders into the team folders that they have become, or were moved to.
//!
//! The notes stay where the import began, and go on naming folders by the ids that they had then.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use proto::import::{ImportKey, ImportTrace, TraceImported, Whereabouts};
use types::{Error, InodeId, NamespaceId, Principal, Result, Slot};

use crate::keys::NoteKind;
use crate::ledger::{Known, Ledger};
use crate::limits::MOVE_COUNT_MAX;

/// What a pass has found outside the drive that has its notes.
#[derive(Debug, Default)]
pub struct Following {
    /// For each namespace there, the right to write in its team folder.
    teams: Mutex<BTreeMap<NamespaceId, Arc<Ledger>>>,
    /// By the present id of each folder that a move has given another, the noted one.
    noted_ids: Mutex<BTreeMap<InodeId, InodeId>>,
}

impl Following {
    pub fn is_empty(&self) -> bool {
        self.teams.lock().expect("lock poisoned").is_empty()
    }

    /// `None` for a namespace of the drive that has the notes.
    pub fn team_of(&self, namespace: NamespaceId) -> Option<Arc<Ledger>> {
        self.teams.lock().expect("lock poisoned").get(&namespace).cloned()
    }

    /// Adds the whereabouts of the items that have gone to a team folder.
    pub async fn complete(&self, own: &Ledger, known: &mut Known) -> Result<()> {
        let lost = known.values().filter(|it| it.here.is_none());
        let mut waiting = Vec::from_iter(lost.map(|it| (it.key, InodeId(it.note.id))));
        for _ in 0..=MOVE_COUNT_MAX {
            let mut by_slot = BTreeMap::<Slot, Vec<(ImportKey, InodeId)>>::new();
            for (key, id) in std::mem::take(&mut waiting) {
                by_slot.entry(id.slot()).or_default().push((key, id));
            }
            for (slot, items) in by_slot {
                let request = TraceImported(slot, items.iter().map(|(_, id)| *id).collect());
                let traces = own.cluster.ask(slot, &request).await?;
                for ((key, id), trace) in items.into_iter().zip(traces) {
                    match trace {
                        ImportTrace::Elsewhere => {}
                        ImportTrace::Forwarded(next) => waiting.push((key, next)),
                        ImportTrace::InTeam(team, here) => {
                            self.enter(own, team, &here).await?;
                            let item = known.get_mut(&key).expect("it was taken from there");
                            if NoteKind::Folder.is_of(key) && id.0 != item.note.id {
                                self.noted_ids
                                    .lock()
                                    .expect("lock poisoned")
                                    .insert(id, InodeId(item.note.id));
                            }
                            item.here = Some(here);
                        }
                    }
                }
            }
        }
        let noted_ids = self.noted_ids.lock().expect("lock poisoned");
        for here in known.values_mut().filter_map(|it| it.here.as_mut()) {
            here.folder = noted_ids.get(&here.folder).copied().unwrap_or(here.folder);
        }
        Ok(())
    }

    async fn enter(&self, own: &Ledger, team: NamespaceId, here: &Whereabouts) -> Result<()> {
        if team == own.namespace {
            return Ok(());
        }
        let ledger = match self.team_of(team) {
            Some(ledger) => ledger,
            None => {
                let owner = own.cluster.list_access(team).await?.owner;
                let Ok(Principal::User(login)) = Principal::parse(&owner) else {
                    return Err(Error::internal("a team folder has no account"));
                };
                own.beside(own.cluster.fetch_account(&login).await?, team)
            }
        };
        let mut teams = self.teams.lock().expect("lock poisoned");
        for namespace in [team, here.namespace].into_iter().chain(here.shared) {
            teams.insert(namespace, ledger.clone());
        }
        Ok(())
    }
}
