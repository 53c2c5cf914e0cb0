//! Keeps the files of a shared folder from being sent to other readers when it has gone or is moved (I-SYNC).

use std::collections::BTreeSet;

use futures::FutureExt;
use types::Result;

use super::{Engine, Event};
use crate::failure::{StepFailure, StepResult};
use crate::item::{Item, ItemId, ROOT, Side};
use crate::limits::{CONSENT_AGE_MAX, HINT_DELAY};
use crate::rewrite::Rewrite;
use crate::trees::Trees;

impl Engine {
    /// Fails if reviving a local item, perhaps `with_contents`, would make such a folder again where others can read it.
    pub(super) fn check_readers(&mut self, id: ItemId, with_contents: bool) -> StepResult {
        let Some(gone) = self.departed_share(id, with_contents)? else { return Ok(()) };
        let above = self.store.lineage(Side::Local, gone)?;
        let is_nested = above.iter().any(|(_, dir)| dir.mount().is_some() && dir.remote.is_some());
        let (remote, top) = (self.remote.clone(), self.journal.top_namespace());
        if !is_nested && self.consent(ROOT, async move { remote.is_private(top).await })? == Ok(true) {
            return Ok(());
        }
        Err(StepFailure::Blocked(format!(
            "it was not sent, since the shared folder {} was deleted or moved, and other people could read it here now: \
             move your changed files out of that folder, or delete them",
            self.store.path(Side::Local, gone)?
        )))
    }

    fn departed_share(&self, id: ItemId, with_contents: bool) -> Result<Option<ItemId>> {
        let above = self.store.lineage(Side::Local, id)?.into_iter().map(|(dir, _)| dir);
        let below = if with_contents { self.store.subtree(Side::Local, id)? } else { Vec::new() };
        for id in above.chain(below) {
            if self.store.item(id)?.has_departed() {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }

    /// Turns a move into a copy and a deletion, unless that would open a closed or received folder to others.
    pub(super) fn detach(&mut self, id: ItemId, item: &Item) -> StepResult {
        let stored = BTreeSet::from_iter(self.store.subtree(Side::Remote, id)?);
        // The cluster judges what it has there, so a shared folder that is only here has to arrive or go first.
        for other in self.store.subtree(Side::Local, id)?.into_iter().filter(|other| !stored.contains(other))
        {
            if self.store.item(other)?.mount().is_some() {
                return Err(StepFailure::After(other));
            }
        }
        if stored.into_iter().any(|id| self.journal.follows(id)) {
            let (remote, (namespace, path)) =
                (self.remote.clone(), self.locate(&item.node(Side::Remote)?.at)?);
            self.consent(id, async move { remote.check_leaving(namespace, &path).await.map(|()| true) })?
                .map_err(|e| StepFailure::Blocked(format!("its move was not sent: {}", e.message())))?;
        }
        self.uncrossable.remove(&id);
        Ok(Rewrite::Detach.apply(&mut self.store, id)?)
    }

    /// The cluster's recent answer about an item. The step waits while it is asked.
    fn consent(
        &mut self,
        id: ItemId,
        question: impl Future<Output = Result<bool>> + Send + 'static,
    ) -> StepResult<Result<bool>> {
        match self.holds.consents.get(&id) {
            Some(Some((answer, until))) if self.now < *until => return Ok(answer.clone()),
            Some(None) => {}
            _ => {
                self.holds.consents.insert(id, None);
                self.jobs.push(question.map(move |answer| Event::Consent(id, answer)).boxed());
            }
        }
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }

    pub(super) fn note_consent(&mut self, id: ItemId, answer: Result<bool>) {
        self.holds.consents.insert(id, Some((answer, self.now + CONSENT_AGE_MAX)));
    }
}
