//! Folders that only upload or only download: what happens instead of a step that would go the wrong way.

use types::Result;

use super::Engine;
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Item, ItemId, Location, Side};
use crate::plan::Step;
use crate::rewrite::Rewrite;
use crate::trees::Trees;

impl Engine {
    /// The step to take instead; `None` if the bookkeeping has changed, and the item is planned again.
    pub(super) fn one_way(&mut self, id: ItemId, item: &Item, step: Step) -> StepResult<Option<Step>> {
        let instead = |rewrite| Ok(Some(Step::Rewrite(rewrite)));
        let is_local_move = |to: &Location| item.local.as_ref().is_some_and(|local| local.at == *to);
        match (self.config.direction, &step) {
            (Direction::Upload, Step::Reconcile) => self.overrule_cluster(id, item)?,
            (Direction::Upload, Step::Delete(Side::Local)) if item.remote.is_none() => {
                return instead(Rewrite::Revive);
            }
            (Direction::Upload, _) if step.side() == Some(Side::Local) => return Err(self.wrong_way()),
            (Direction::Download, Step::Delete(Side::Remote)) => self.restore_deleted(id)?,
            (Direction::Download, Step::Rewrite(Rewrite::Detach)) => return instead(Rewrite::Yield),
            (Direction::Download, Step::Move { side: Side::Remote, to, .. }) if is_local_move(to) => {
                return instead(Rewrite::Yield);
            }
            (Direction::Download, Step::Update(Side::Remote))
                if item.node(Side::Local)?.data == Data::Unknown =>
            {
                return Ok(Some(Step::Read));
            }
            (Direction::Download, _) if step.side() == Some(Side::Remote) => return Err(self.wrong_way()),
            _ => return Ok(Some(step)),
        }
        Ok(None)
    }

    /// Makes the local content the next version. The cluster's edit stays in the history.
    fn overrule_cluster(&mut self, id: ItemId, item: &Item) -> Result<()> {
        let theirs = &item.node(Side::Remote)?.data;
        self.store.edit(id, |item| item.base.iter_mut().for_each(|base| base.data = theirs.clone()))
    }

    /// The failure of a change that this folder does not pass on.
    pub(super) fn wrong_way(&self) -> StepFailure {
        let text = match self.config.direction {
            Direction::Upload => {
                "it was changed in the cluster, but this folder only uploads: undo that there, or make the same \
                change here"
            }
            _ => {
                "it was added or changed here, but this folder only downloads: move it elsewhere to keep it, or \
                delete it"
            }
        };
        StepFailure::Blocked(text.to_owned())
    }
}
