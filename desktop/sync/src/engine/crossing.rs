//! Orders a move to another namespace and the changes in what is moved (I-READERS).
//!
//! A scan cannot tell which came first, so the old place's readers must not get the new content, nor the new place's
//! readers the old. The changes are sent on a side that only the user reads. If there is none, the item is detached.

use std::collections::BTreeSet;

use proto::drive::Leaving;
use proto::namespace::{Expect, Op};
use types::Result;

use super::Engine;
use crate::commit::BatchPurpose;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Data, Item, ItemId, ROOT, Sent, Side};
use crate::limits::WAIT_CHAIN_COUNT_MAX;
use crate::plan::{Plan, Step, content_step};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::trees::Trees;

impl Engine {
    /// Moves the item to another namespace, with its history. If the cluster refuses, it is detached instead.
    pub(super) fn push_crossing(&mut self, id: ItemId, item: &Item) -> StepResult {
        let (local, remote) = (item.node(Side::Local)?, item.node(Side::Remote)?);
        let to = local.at.clone();
        let ((from, source), (namespace, target)) = (self.locate(&remote.at)?, self.locate(&to)?);
        if from.slot() != namespace.slot() {
            return self.detach(id, item);
        }
        if let Some(other) = self.change_below(id)? {
            return Err(StepFailure::After(other));
        }
        if self.is_outdated(id)? && !self.is_private_dir(to.parent)? {
            return match item.base.as_ref().and_then(|base| content_step(local, remote, base)) {
                _ if local.data == Data::Unknown => self.take(id, Step::Read),
                Some(step) if self.is_private_dir(remote.at.parent)? => self.take(id, step),
                _ => self.detach(id, item),
            };
        }
        let is_overtaking = self.commits.is_using(from, &source) || self.commits.is_using(namespace, &target);
        if is_overtaking || !self.commits.has_capacity(namespace) {
            return Err(StepFailure::Held(WaitReason::Commit));
        }
        let source = Leaving::Entry(source, Expect::Inode(item.remote_entry()?.inode));
        let parent = self.parent_of(&to)?;
        self.set_sent(id, Some(Sent::Move(to)))?;
        let op = Op::MoveFrom { from, source, target, replace: Expect::Absent };
        self.commits.add(namespace, id, BatchPurpose::Crossing, vec![op], parent);
        self.note_sending(id, ActivityKind::Moved)?;
        Ok(())
    }

    /// What has to reach its new namespace before a step is taken: the item, or a directory around it.
    pub(super) fn awaited_crossing(&mut self, id: ItemId, step: &Step) -> StepResult<Option<ItemId>> {
        let is_edit = matches!(step, Step::Update(Side::Remote) | Step::Reconcile);
        let gives_content =
            is_edit || matches!(step, Step::Create(Side::Remote) | Step::Rewrite(Rewrite::Detach));
        if !gives_content && *step != Step::Rewrite(Rewrite::Revive) {
            return Ok(None);
        }
        for (dir, item) in self.store.lineage(Side::Local, id)?.into_iter().skip(usize::from(!is_edit)).rev()
        {
            let (Some(local), Some(base)) = (&item.local, &item.base) else { continue };
            if local.at.parent == base.at.parent {
                continue;
            }
            // On its way, it is out of the remote tree for a moment, with all that it holds.
            if self.commits.is_busy(dir) {
                return Ok(Some(dir));
            }
            if gives_content
                && item.remote.as_ref().is_some_and(|remote| remote.at == base.at)
                && self.store.enclosing_mount(base.at.parent)? != self.follower_around(dir)?
                && !self.is_private_dir(base.at.parent)?
            {
                return Ok(Some(dir));
            }
        }
        Ok(None)
    }

    /// Has an item wait for the move of `top`. That is detached if the two might wait for each other.
    pub(super) fn await_crossing(&mut self, id: ItemId, item: &Item, top: ItemId) -> StepResult {
        if self.commits.is_busy(top) {
            return Err(StepFailure::After(top));
        }
        if is_unread(item) {
            return self.take(id, Step::Read);
        }
        // An edit is planned before the file's own move only if the new directory is missing, or the name is taken.
        let parent = item.node(Side::Local)?.at.parent;
        if top == id && (parent == ROOT || self.store.item(parent)?.remote.is_some()) {
            return self.detach(id, item);
        }
        let awaited = if top == id { parent } else { top };
        if let Some((first, step)) = self.next_step(awaited)?
            && first != awaited
            && self.awaited_crossing(first, &step)?.is_some()
        {
            let moved = self.store.item(top)?;
            return self.detach(top, &moved);
        }
        Err(StepFailure::After(awaited))
    }

    /// Whether nobody else reads a directory of the remote tree.
    fn is_private_dir(&mut self, dir: ItemId) -> StepResult<bool> {
        Ok(self.store.enclosing_mount(dir)? == ROOT && self.is_private()?)
    }

    /// Whether the cluster has something at or below `top` that the user has replaced, deleted or taken out.
    fn is_outdated(&self, top: ItemId) -> Result<bool> {
        let here = BTreeSet::from_iter(self.store.subtree(Side::Local, top)?);
        for id in self.store.subtree(Side::Remote, top)? {
            let item = self.store.item(id)?;
            let (Some(base), Some(remote)) = (&item.base, &item.remote) else { continue };
            let is_kept = item.local.as_ref().is_some_and(|local| {
                let is_inside = here.contains(&id) || remote.at != base.at;
                is_inside && (local.data.is_same(&base.data) || local.data.is_same(&remote.data))
            });
            if !is_kept {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// An item whose step can be taken now, and which a change below `top` needs. It must go first: a crossing takes the
    /// items out of the remote tree for a moment, and a deletion would be forgotten with them.
    fn change_below(&mut self, top: ItemId) -> StepResult<Option<ItemId>> {
        for id in self.store.subtree(Side::Remote, top)?.into_iter().skip(1).rev() {
            let item = self.store.item(id)?;
            if item.is_synced() || self.schedule.has_problem(id) {
                continue;
            }
            if self.commits.is_busy(id) || is_unread(&item) {
                return Ok(Some(id));
            }
            let Some((first, step)) = self.next_step(id)? else { continue };
            // A move from outside may be waiting for this one.
            if (first == id || step != Step::Rewrite(Rewrite::Detach))
                && first != top
                && !self.schedule.has_problem(first)
                && step.side() != Some(Side::Local)
                && self.awaited_crossing(first, &step)?.is_none()
            {
                return Ok(Some(first));
            }
        }
        Ok(None)
    }

    /// An item's own step, or the one that it waits for.
    fn next_step(&self, mut id: ItemId) -> Result<Option<(ItemId, Step)>> {
        for _ in 0..WAIT_CHAIN_COUNT_MAX {
            match self.plan(id)? {
                Plan::Wait(other) => id = other,
                Plan::Take(target, step) => return Ok(Some((target, step))),
                Plan::Idle => break,
            }
        }
        Ok(None)
    }
}

/// Whether it is a file that the cluster has, and that may have been edited.
fn is_unread(item: &Item) -> bool {
    item.remote.is_some() && item.local.as_ref().is_some_and(|local| local.data == Data::Unknown)
}
