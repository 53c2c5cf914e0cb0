//! Sends a move as a copy and a deletion, where the cluster refuses it or its changes must not reach the old readers.

use std::collections::BTreeSet;

use futures::FutureExt;
use types::NamespaceId;

use super::{Engine, Event};
use crate::failure::{StepFailure, StepResult};
use crate::holds::Asked;
use crate::item::{Item, ItemId, Side};
use crate::limits::HINT_DELAY;
use crate::rewrite::Rewrite;
use crate::status::ActivityKind;
use crate::trees::Trees;

impl Engine {
    /// Turns a move into a copy and a deletion, unless that would give a shared folder other readers.
    pub(super) fn detach(&mut self, id: ItemId, item: &Item) -> StepResult {
        let stored = BTreeSet::from_iter(self.store.subtree(Side::Remote, id)?);
        // The user cannot move a closed folder out of the way, so the move is undone.
        if !stored.is_disjoint(&self.holds.closed) {
            self.uncrossable.remove(&id);
            return Ok(Rewrite::Yield.apply(&mut self.store, id)?);
        }
        // The cluster judges what it has there, so a shared folder that is only here has to arrive or go first.
        for other in self.store.subtree(Side::Local, id)?.into_iter().filter(|other| !stored.contains(other))
        {
            if self.store.item(other)?.mount().is_some() {
                return Err(StepFailure::After(other));
            }
        }
        let namespace = self.locate(&item.node(Side::Remote)?.at)?.0;
        let (has_link, sees_all) = self.has_link(namespace, &stored)?;
        if stored.iter().any(|id| self.journal.follows(*id)) {
            self.survey(id, item)?;
        }
        if has_link || !sees_all {
            let kind = if has_link { ActivityKind::SharingEnded } else { ActivityKind::SharingUnknown };
            self.note_path(self.store.path(Side::Local, id)?, kind);
        }
        self.uncrossable.remove(&id);
        Ok(Rewrite::Detach.apply(&mut self.store, id)?)
    }

    /// Whether some items have a link that the user sees, and whether the user sees all.
    ///
    /// One answer serves all items of a namespace, since thousands of files may be moved one by one.
    fn has_link(&mut self, namespace: NamespaceId, ids: &BTreeSet<ItemId>) -> StepResult<(bool, bool)> {
        match self.holds.linked.get(&namespace) {
            Some(Asked::Answered(linked, until)) if self.now < *until => {
                let (linked, sees_all) =
                    linked.as_ref().map_err(|error| StepFailure::Failed(error.clone()))?;
                for id in ids {
                    if self.store.item(*id)?.entry.as_ref().is_some_and(|entry| linked.contains(&entry.inode))
                    {
                        return Ok((true, *sees_all));
                    }
                }
                return Ok((false, *sees_all));
            }
            Some(Asked::Waiting) => {}
            _ => {
                let remote = self.remote.clone();
                self.holds.linked.insert(namespace, Asked::Waiting);
                self.jobs.push(
                    async move { Event::Linked(namespace, remote.list_linked(namespace).await) }.boxed(),
                );
            }
        }
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }

    fn survey(&mut self, id: ItemId, item: &Item) -> StepResult {
        let (namespace, path) = self.locate(&item.node(Side::Remote)?.at)?;
        match self.holds.surveys.insert(id, Asked::Waiting) {
            Some(Asked::Answered(answer, until)) if self.now < until => {
                self.holds.surveys.remove(&id);
                return answer
                    .map_err(|e| StepFailure::Blocked(format!("its move was not sent: {}", e.message())));
            }
            Some(Asked::Waiting) => {}
            _ => {
                let remote = self.remote.clone();
                self.jobs.push(
                    async move { Event::Surveyed(id, remote.check_copyable(namespace, &path).await) }.boxed(),
                );
            }
        }
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }
}
