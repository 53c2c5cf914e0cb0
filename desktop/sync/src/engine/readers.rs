//! Keeps what has gone to other readers from being made again under its old name (I-READERS).

use env::mutant::Mutant;
use futures::FutureExt;
use types::Result;

use super::{Engine, Event};
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::holds::Asked;
use crate::item::{ItemId, ROOT, Side};
use crate::limits::HINT_DELAY;
use crate::schedule::WaitReason;
use crate::trees::Trees;

impl Engine {
    /// Fails if reviving a local item, perhaps `with_contents`, would do that where others can read it.
    pub(super) fn check_readers(&mut self, id: ItemId, with_contents: bool) -> StepResult {
        if Mutant::RemakeByName.is_planted() {
            return Ok(());
        }
        // A shared folder that has gone stays on disk only during an alarm, or in a folder that only uploads.
        match self.departed_share(id, with_contents)? {
            Some(gone) if self.is_private_at(gone)? => Ok(()),
            Some(gone) => Err(self.withheld(gone)?),
            None => self.check_moved(id),
        }
    }

    /// Whether nobody else reads the directory of a local item.
    pub(super) fn is_private_at(&mut self, id: ItemId) -> StepResult<bool> {
        Ok(self.follower_around(id)? == ROOT && self.is_private()?)
    }

    pub(super) fn follower_around(&self, id: ItemId) -> Result<ItemId> {
        let mut above = self.store.lineage(Side::Local, id)?.into_iter().skip(1).map(|(dir, _)| dir);
        Ok(above.find(|dir| self.journal.follows(*dir)).unwrap_or(ROOT))
    }

    fn withheld(&self, gone: ItemId) -> Result<StepFailure> {
        Ok(StepFailure::Blocked(format!(
            "it was not sent, since {} was deleted or moved, and other people could read it here now: \
             move your changed files out of that folder, or delete them",
            self.store.path(Side::Local, gone)?
        )))
    }

    /// The journal shows a move to other readers as a deletion. What was moved follows if it turns up, and else is set aside.
    fn check_moved(&mut self, id: ItemId) -> StepResult {
        let item = self.store.item(id)?;
        let Some(inode) = item.entry.as_ref().filter(|_| item.remote.is_none()).map(|entry| entry.inode)
        else {
            return Ok(());
        };
        let Some((namespace, _)) = self.journal.cursor(self.follower_around(id)?) else { return Ok(()) };
        if self.is_private_at(id)? {
            return Ok(());
        }
        let answer = match self.holds.moved.insert(id, Asked::Waiting) {
            Some(Asked::Answered(answer, until)) if self.now < until => answer,
            Some(Asked::Waiting) => return Err(StepFailure::Later(self.now + HINT_DELAY)),
            _ => {
                let remote = self.remote.clone();
                self.jobs.push(
                    async move { Event::Moved(id, remote.has_moved_away(namespace, inode).await) }.boxed(),
                );
                return Err(StepFailure::Later(self.now + HINT_DELAY));
            }
        };
        self.holds.moved.remove(&id);
        if !answer.map_err(StepFailure::Failed)? {
            return Ok(());
        }
        let lineage = self.store.lineage(Side::Local, id)?;
        let gone = lineage.iter().take_while(|(_, item)| item.remote.is_none() && item.base.is_some());
        let top = gone.last().map_or(id, |(top, _)| *top);
        if self.config.direction == Direction::Upload || self.journal.ending.contains_key(&top) {
            return Err(self.withheld(top)?);
        }
        self.journal.ending.insert(top, namespace);
        self.journal.refresh();
        self.holds.is_ending = true;
        Err(StepFailure::Held(WaitReason::Journal))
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
    pub(super) fn is_private(&mut self) -> StepResult<bool> {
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
