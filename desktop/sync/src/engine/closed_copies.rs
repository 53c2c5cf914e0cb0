//! Holds back the new entries of a directory that is a program's copy of a closed folder (I-READERS).

use futures::FutureExt;
use proto::namespace::Kind;
use rules::closed_copies::{CopyFinder, HeldCopies, ReplicaEntry, ReplicaTree};
use types::Result;

use super::{Engine, Event};
use crate::failure::{StepFailure, StepResult};
use crate::holds::Asked;
use crate::item::{Item, ItemId, ROOT, Side};
use crate::limits::HINT_DELAY;
use crate::store::Store;
use crate::trees::Trees;

const HELD_COPIES: &str = "held copies";

impl ReplicaTree<ItemId> for Store {
    fn upwards(&self, dir: ItemId) -> Result<Vec<(ItemId, String)>> {
        let lineage = self.lineage(Side::Local, dir)?.into_iter();
        Ok(lineage.filter_map(|(id, item)| Some((id, item.local.as_ref()?.at.name.clone()))).collect())
    }

    fn entries_of(&self, dir: ItemId) -> Result<Vec<ReplicaEntry<ItemId>>> {
        let mut entries = Vec::new();
        for id in self.children(Side::Local, dir, usize::MAX)? {
            let item = self.item(id)?;
            let name = item.node(Side::Local)?.at.name.clone();
            entries.push(ReplicaEntry {
                id,
                name,
                is_dir: item.kind == Kind::Dir,
                is_new: item.remote.is_none(),
            });
        }
        Ok(entries)
    }
}

impl Engine {
    /// Fails if creating an item in the cluster would publish a part of such a copy.
    pub(super) fn check_closed_copy(&mut self, id: ItemId, item: &Item) -> StepResult {
        let mut finder = match self.holds.copy_finder.take() {
            Some(finder) => finder,
            None => self.copy_finder()?,
        };
        let suspects = finder.suspects(&self.store, item.node(Side::Local)?.at.parent, id)?;
        self.holds.copy_finder = Some(finder);
        for suspect in suspects {
            let mut is_held = suspect.original.map_or(Ok(true), |top| self.inherits_nothing(top))?;
            for fence in &suspect.fences {
                is_held = is_held && !self.inherits_nothing(*fence)?;
            }
            if is_held && !self.is_private_at(id)? {
                let mut held = self.held_copies()?;
                let reason = held.hold(&self.store, id, &suspect)?;
                self.store.set_setting(HELD_COPIES, &held)?;
                return Err(StepFailure::Blocked(reason));
            }
        }
        Ok(())
    }

    fn copy_finder(&self) -> Result<CopyFinder<ItemId>> {
        let mut shared = Vec::new();
        for top in self.journal.tops().filter(|top| *top != ROOT) {
            let local = self.store.find(top)?.and_then(|item| item.local.clone());
            shared.extend(local.map(|node| (top, node.at.name)));
        }
        Ok(CopyFinder::new(shared, self.held_copies()?))
    }

    fn held_copies(&self) -> Result<HeldCopies<ItemId>> {
        Ok(self.store.setting(HELD_COPIES)?.unwrap_or_default())
    }

    /// The cluster's recent answer to whether a shared folder is a closed one. The step waits while it is asked.
    fn inherits_nothing(&mut self, top: ItemId) -> StepResult<bool> {
        match self.holds.closedness.get(&top) {
            Some(Asked::Answered(answer, until)) if self.now < *until => {
                return answer.clone().map_err(StepFailure::Failed);
            }
            Some(Asked::Waiting) => return Err(StepFailure::Later(self.now + HINT_DELAY)),
            Some(Asked::Answered(..)) => {}
            // The journal shows that a copy was shared, but not that it is closed a moment later. So the delays start over.
            None => {
                let blocked = Vec::from_iter(std::mem::take(&mut self.holds.blocked).into_keys());
                blocked.iter().for_each(|id| self.schedule.succeed(*id));
                self.schedule.wake(&blocked);
            }
        }
        let item = self.store.item(top)?;
        let (Some(folder), Some(node)) = (item.mount(), &item.remote) else { return Ok(false) };
        let (remote, outer) = (self.remote.clone(), self.locate(&node.at)?.0);
        self.holds.closedness.insert(top, Asked::Waiting);
        self.jobs
            .push(async move { Event::Closedness(top, remote.is_closed_in(outer, folder).await) }.boxed());
        Err(StepFailure::Later(self.now + HINT_DELAY))
    }
}
