//! Keeps the files of a shared folder from being sent to other readers when it has gone (I-SYNC).

use futures::FutureExt;
use types::Result;

use super::{Engine, Event};
use crate::failure::{StepFailure, StepResult};
use crate::holds::Asked;
use crate::item::{ItemId, Side};
use crate::limits::HINT_DELAY;
use crate::trees::Trees;

impl Engine {
    /// Fails if reviving a local item, perhaps `with_contents`, would make such a folder again where others can read it.
    pub(super) fn check_readers(&mut self, id: ItemId, with_contents: bool) -> StepResult {
        let Some(gone) = self.departed_share(id, with_contents)? else { return Ok(()) };
        let above = self.store.lineage(Side::Local, gone)?;
        let is_nested = above.iter().any(|(_, dir)| dir.mount().is_some() && dir.remote.is_some());
        if !is_nested && self.is_private()? {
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

    /// The cluster's recent answer to whether nobody else reads the folder. The step waits while it is asked.
    fn is_private(&mut self) -> StepResult<bool> {
        match self.holds.privacy {
            Some(Asked::Answered(is_private, until)) if self.now < until => return Ok(is_private),
            Some(Asked::Waiting) => {}
            _ => {
                let (remote, top) = (self.remote.clone(), self.journal.top_namespace());
                self.holds.privacy = Some(Asked::Waiting);
                self.jobs
                    .push(async move { Event::Privacy(remote.is_private(top).await == Ok(true)) }.boxed());
            }
        }
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }
}
