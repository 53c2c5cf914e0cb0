//! Moves an entry to another owner: as a copy and a deletion, after which its links and members follow as they do for `mv`.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::{LeavingShares, SharingLoss};
use futures::FutureExt;
use types::{NamespaceId, Result};

use super::{Engine, Event};
use crate::failure::{StepFailure, StepResult};
use crate::holds::Asked;
use crate::item::{Item, ItemId, Side};
use crate::limits::HINT_DELAY;
use crate::rewrite::Rewrite;
use crate::status::ActivityKind;
use crate::trees::Trees;

impl Engine {
    /// Turns a move into a copy and a deletion, unless that would open a closed or received folder to others.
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
        let is_shared = has_link || stored.iter().any(|id| self.journal.follows(*id));
        let shares = if is_shared { self.survey(id, item)? } else { None };
        if !sees_all {
            self.note_path(self.store.path(Side::Local, id)?, ActivityKind::SharingUnknown);
        }
        self.uncrossable.remove(&id);
        Rewrite::Detach.apply(&mut self.store, id)?;
        self.holds.leaving.extend(self.store.item(id)?.successor.zip(shares).map(|leaving| (id, leaving)));
        Ok(())
    }

    /// Has the copy take over once the original of such a move has gone. Call it for each idle item.
    pub(super) fn pass_shares_on(&mut self, id: ItemId) -> Result<()> {
        let Some((copy, shares)) = self.holds.leaving.remove(&id) else { return Ok(()) };
        let place = |item: Option<Arc<Item>>| Some(item?.remote.as_ref()?.at.clone());
        let (None, Some(at)) = (place(self.store.find(id)?), place(self.store.find(copy)?)) else {
            return Ok(());
        };
        let (remote, target, shown) =
            (self.remote.clone(), self.journal.locate(&self.store, &at)?, self.shown_path(copy)?);
        let share = async move {
            let (namespace, path) = target?;
            remote.take_shares(namespace, &shares, &path).await
        };
        self.holds.sharing_count += 1;
        self.jobs.push(share.map(|loss| Event::Shared(shown, loss)).boxed());
        Ok(())
    }

    pub(super) fn note_shared(&mut self, path: String, loss: Result<SharingLoss>) {
        self.holds.sharing_count -= 1;
        if loss != Ok(SharingLoss::None) {
            let cause =
                loss.map_or_else(|e| e.to_string(), |_| "you or their makers may not share there".to_owned());
            tracing::warn!(
                "links or shares have ended with the move to {}: {cause}",
                types::printable(&path)
            );
            self.note_path(path, ActivityKind::SharingEnded);
        }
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

    fn survey(&mut self, id: ItemId, item: &Item) -> StepResult<Option<LeavingShares>> {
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
                    async move { Event::Surveyed(id, remote.check_leaving(namespace, &path).await) }.boxed(),
                );
            }
        }
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }
}
