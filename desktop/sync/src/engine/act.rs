//! Plans the scheduled items and dispatches their steps.

use proto::namespace::Kind;
use rules::refusal::ends_access;
use types::{Error, Result};

use super::{DOWNLOADS, Engine};
use crate::apply::Applier;
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::item::{ItemId, ROOT, Sent, Side, TreeNode};
use crate::limits::{LARGE_TRANSFER_COUNT_MAX, SMALL_TRANSFER_COUNT_MAX, STEP_ITEM_COUNT_MAX};
use crate::plan::{Plan, Planner, Step};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::trees::Trees;

impl Engine {
    pub(super) fn work(&mut self) -> Result<()> {
        self.holds.copy_finder = None;
        if !self.journal.is_settled() || self.holds.is_ending || !self.choose_directories()? {
            return Ok(());
        }
        for _ in 0..STEP_ITEM_COUNT_MAX {
            match self.schedule.next(self.now, self.takes_backlog()) {
                Some(id) => self.process_item(id)?,
                None if self.find_work()? => {}
                None => return Ok(()),
            }
            if self.holds.is_ending {
                return Ok(());
            }
        }
        self.find_work().map(drop)
    }

    /// Detects disk changes that an interrupted run did not record. This must precede the first update
    /// from the cluster, after which a downloaded file could pass for one that the user has made.
    pub(super) fn recover(&mut self) -> Result<()> {
        let downloads: Vec<ItemId> = self.store.setting(DOWNLOADS)?.unwrap_or_default();
        let mut pending = self.store.dirty()?;
        while let Some(id) = pending.pop() {
            let Some(item) = self.store.find(id)?.filter(|item| item.remote.is_some()) else { continue };
            if let Plan::Take(target, Step::Rewrite(rewrite @ (Rewrite::Agree | Rewrite::Adopt(_)))) =
                self.plan(id)?
                && (rewrite == Rewrite::Agree || self.store.item(target)?.mount().is_none())
            {
                rewrite.apply(&mut self.store, target)?;
                pending.extend(
                    self.store.children(Side::Remote, target, usize::MAX)?.into_iter().chain([target]),
                );
            } else if downloads.contains(&id) {
                self.recognise_download(id, &item)?;
            }
        }
        self.schedule.wake(&self.store.take_changed());
        Ok(())
    }

    /// Bulk work pauses while its pipeline is full, so that memory stays bounded.
    pub(super) fn takes_backlog(&self) -> bool {
        self.schedule.held(WaitReason::Commit).is_empty()
            && self.schedule.held(WaitReason::SmallTransfer).is_empty()
    }

    /// Releases the items that can proceed now. Returns whether there is work.
    fn find_work(&mut self) -> Result<bool> {
        let [small, large] = self.transfer_counts();
        self.schedule.release(WaitReason::SmallTransfer, SMALL_TRANSFER_COUNT_MAX.saturating_sub(small));
        if !self.holds_large {
            self.schedule.release(WaitReason::LargeTransfer, LARGE_TRANSFER_COUNT_MAX.saturating_sub(large));
        }
        if !self.schedule.has_work(true) && self.commits.len() == 0 {
            self.schedule.sweep();
        }
        if !self.schedule.has_work(true) {
            self.release_git_files()?;
        }
        self.release_deletions()?;
        Ok(self.journal.is_settled() && self.schedule.has_work(self.takes_backlog()))
    }

    pub(super) fn plan(&self, id: ItemId) -> Result<Plan> {
        let downloads = self.config.direction != Direction::Upload;
        Planner { trees: &self.store, rules: self.folder.rules, downloads, closed: &self.holds.closed }
            .plan(id)
    }

    fn process_item(&mut self, id: ItemId) -> Result<()> {
        if self.commits.is_busy(id) {
            return Ok(()); // It is woken when its commit is over.
        }
        if self.store.find(id)?.is_some() && !self.journal.is_settled_at(&self.store, id)? {
            self.schedule.hold(id, WaitReason::Journal);
            return Ok(());
        }
        match if self.skips_git_file(id)? { Plan::Idle } else { self.plan(id)? } {
            Plan::Idle => match self.heed_index(id).and_then(|()| self.sync_time(id)) {
                Ok(()) => self.forget(id)?,
                Err(failure) => self.failed(id, id, failure)?,
            },
            Plan::Wait(other) => {
                self.schedule.succeed(id);
                self.holds.forget(id);
                let item = self.store.item(id)?;
                self.wait_in_git(id, &item, other)?;
                match item.base.is_none() && item.destination().is_some_and(|at| at.parent == other) {
                    true => self.schedule.wait_for_parent(id, other),
                    false => self.schedule.wait(id, other),
                }
            }
            Plan::Take(other, _) if self.commits.is_busy(other) => self.schedule.wait(id, other),
            Plan::Take(target, step) => match self.take(target, step) {
                Ok(()) if target == id => {}
                Ok(()) => self.schedule.wait(id, target),
                Err(failure) => self.failed(id, target, failure)?,
            },
        }
        self.schedule.wake(&self.store.take_changed());
        Ok(())
    }

    /// Passes on a change of a file's time alone. Coarse times are not sent: FAT shifts them with the time zone.
    fn sync_time(&mut self, id: ItemId) -> StepResult {
        let Some(side) = self.retimed.get(&id).copied() else { return Ok(()) };
        let Some(item) = self.store.find(id)?.filter(|item| item.is_synced()) else { return Ok(()) };
        let (here, there) =
            (item.fingerprint.unwrap_or_default().modified, item.remote_entry()?.attributes.modified);
        match (side, self.config.direction) {
            _ if self.folder.is_within_tick(here, there) => Ok(()),
            (Side::Local, Direction::Both | Direction::Upload) if !self.folder.is_coarse() => {
                self.push_time(id, &item, here)
            }
            (Side::Remote, Direction::Both | Direction::Download) => self.applier().retime(id, &item, there),
            _ => Ok(()),
        }
    }

    /// Drops the state kept for an idle item.
    fn forget(&mut self, id: ItemId) -> Result<()> {
        if !self.holds.git.tracing.contains(&id) {
            self.schedule.succeed(id);
        }
        self.prepared.remove(&id);
        self.torn_reads.remove(&id);
        self.uncrossable.remove(&id);
        self.deletions.approved.remove(&id);
        self.doubts.verified.remove(&id);
        self.denied.remove(&id);
        self.retimed.remove(&id);
        self.holds.forget(id);
        self.pass_shares_on(id)?;
        self.set_sent(id, None)
    }

    /// Replaces the change that the journal is expected to show for an item.
    pub(super) fn set_sent(&mut self, id: ItemId, sent: Option<Sent>) -> Result<()> {
        let Some(item) = self.store.find(id)?.filter(|item| item.sent != sent) else { return Ok(()) };
        if let Some(Sent::Create(node)) = &item.sent
            && self.journal.creating.get(&node.at) == Some(&id)
        {
            self.journal.creating.remove(&node.at);
        }
        if let Some(Sent::Create(node)) = &sent {
            self.journal.creating.insert(node.at.clone(), id);
        }
        self.store.edit(id, |item| item.sent = sent)
    }

    /// Schedules `id` again after a step for `target` was not taken.
    pub(super) fn failed(&mut self, id: ItemId, target: ItemId, failure: StepFailure) -> Result<()> {
        match failure {
            StepFailure::Later(due) => self.schedule.postpone(id, due),
            StepFailure::Held(shortage) => self.schedule.hold(id, shortage),
            // The item is probably about to leave with its folder, so this is reported only if it lasts.
            StepFailure::Failed(error) if ends_access(&error) => {
                self.journal.doubt_access();
                self.schedule.fail(id, self.now, &Error::conflict(error.message()));
            }
            StepFailure::Failed(error) => self.schedule.fail(id, self.now, &error),
            StepFailure::After(other) => self.schedule.wait(id, other),
            StepFailure::Blocked(text) => self.block(id, text)?,
            StepFailure::Fatal(error) => return Err(error),
            StepFailure::Stale => {
                self.rescan(target)?;
                let error =
                    Error::conflict("it keeps changing, or an entry that is not synced is in the way");
                self.schedule.fail(id, self.now, &error);
            }
        }
        Ok(())
    }

    /// Scans where an item is and where it is going.
    fn rescan(&mut self, id: ItemId) -> Result<()> {
        let Some(item) = self.store.find(id)? else { return Ok(()) };
        for TreeNode { at, .. } in [&item.local, &item.remote].into_iter().flatten() {
            if at.parent == ROOT || self.store.item(at.parent)?.local.is_some() {
                self.debouncer.add_path(self.folder.path_at(&self.store, at)?);
            }
        }
        Ok(())
    }

    pub(super) fn take(&mut self, id: ItemId, step: Step) -> StepResult {
        let item = self.store.item(id)?;
        tracing::debug!(id = id.0, ?step, ?item, "taking a step");
        let Some(step) = self.one_way(id, &item, step)? else { return Ok(()) };
        if let Some(top) = self.awaited_crossing(id, &step)? {
            return self.await_crossing(id, &item, top);
        }
        self.check_holds(id, &item, &step)?;
        // Recovery needs the remote tree that a local change was made for. Downloads start only after a commit.
        let is_download = item.kind == Kind::File && matches!(step, Step::Create(_) | Step::Update(_));
        if self.has_remote_changes && step.side() == Some(Side::Local) && !is_download {
            self.commit().map_err(|_| Error::unavailable("the folder's state cannot be saved"))?;
        }
        match step {
            Step::Rewrite(Rewrite::Detach) if !self.uncrossable.contains(&id) => {
                self.push_crossing(id, &item)
            }
            Step::Rewrite(Rewrite::Detach) => self.detach(id, &item),
            Step::Rewrite(Rewrite::Adopt(twin)) if item.mount().is_some() => self.meet(id, &item, twin),
            Step::Rewrite(rewrite) => Ok(rewrite.apply(&mut self.store, id)?),
            Step::Read => self.read(id, &item),
            Step::Reconcile => self.reconcile(id, &item),
            Step::Create(Side::Remote) | Step::Update(Side::Remote) => self.push_content(id, &item),
            Step::Chmod(Side::Remote) => self.push_mode(id, &item),
            Step::Delete(Side::Remote) => self.push_deletion(id, &item),
            Step::Move { side: Side::Remote, to, is_edit } => self.push_move(id, &item, to, is_edit),
            Step::Create(Side::Local) | Step::Update(Side::Local) => self.pull_content(id, &item),
            Step::Chmod(Side::Local) => self.applier().chmod(id, &item, item.node(Side::Local)?),
            Step::Move { side: Side::Local, to, is_edit } => self.pull_move(id, &item, to, is_edit),
            Step::Delete(Side::Local) => self.pull_deletion(id, &item),
        }
    }

    pub(super) fn applier(&mut self) -> Applier<'_> {
        let Self { folder, store, trash, unsynced, env, .. } = self;
        Applier { folder, store, trash, unsynced, now: env.clock.wall() }
    }
}
