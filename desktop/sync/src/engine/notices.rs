//! Acts on locks and alarms: read-only files, the locks of open documents, and downloads that wait.

use std::collections::{BTreeMap, BTreeSet};

use env::time::Instant;
use futures::future::FutureExt;
use proto::namespace::{Kind, Mode, Op};
use proto::notices::{LockNotice, NoticeUpdate};
use rules::limits::{CONFIRMATION_TIME, OFFICE_LOCK_TIME, SHOWN_LOCK_COUNT_MAX};
use rules::notices::{NoticeBoard, ShownAlarm, ShownLock};
use rules::office::stands_for;
use types::{InodeId, Nanos, Result};

use super::{Engine, Event};
use crate::config::Direction;
use crate::failure::{StepFailure, StepResult};
use crate::item::{Item, ItemId, Location, ROOT, Side};
use crate::limits::ALARM_SETTLE_TIME;
use crate::locked::{self, LOCKED_FILES};
use crate::schedule::WaitReason;
use crate::trees::Trees;

impl Engine {
    /// Takes in what a follower has been told.
    pub(super) fn note_notices(&mut self, top: ItemId, update: NoticeUpdate) {
        let (is_new, board) = (update.changed.is_some(), self.notices.boards.entry(top).or_default());
        if board.absorb(update) {
            self.schedule.release(WaitReason::Alarm, usize::MAX);
        }
        if !is_new {
            return;
        }
        self.notices.are_new = true;
        self.notices.settling = board.alarms().next().map(|_| self.now + ALARM_SETTLE_TIME);
        self.schedule.retry_now();
        let is_confirmed = self.deletions.confirmed.is_some_and(|time| self.now < time + CONFIRMATION_TIME);
        if let Some((device, (namespace, _))) =
            board.own_deletion().filter(|_| is_confirmed).zip(self.journal.cursor(top))
        {
            let remote = self.remote.clone();
            // If that fails, the status shows the alarm.
            self.jobs.push(
                async move { remote.dismiss_alarm(namespace, device).await }.map(|_| Event::Timer).boxed(),
            );
        }
    }

    /// Fails if a change on disk would pass on what an accused device has done.
    pub(super) fn check_alarms(&self, id: ItemId, item: &Item) -> StepResult {
        for (top, board) in self.notices.boards.iter().filter(|(_, board)| board.alarms().next().is_some()) {
            let Some((_, cursor)) = self.journal.cursor(*top) else { continue };
            let lineage =
                self.store.lineage(if item.local.is_some() { Side::Local } else { Side::Remote }, id)?;
            let is_removed = item.remote.is_none();
            let mut entries =
                lineage.iter().take(if is_removed { usize::MAX } else { 1 }).flat_map(|(_, it)| &it.entry);
            if entries.any(|entry| board.is_suspect(entry.inode, cursor)) {
                return Err(StepFailure::Held(WaitReason::Alarm));
            }
        }
        Ok(())
    }

    /// The open alarms, each once.
    pub(super) fn alarms(&self) -> Vec<ShownAlarm> {
        BTreeSet::from_iter(self.notices.boards.values().flat_map(NoticeBoard::alarms)).into_iter().collect()
    }

    /// The first locks, with those that keep the user out before the user's own.
    pub(super) fn shown_locks(&self) -> Result<Vec<ShownLock>> {
        let of_kind = |keeps_out| self.locks().filter(move |(_, notice)| notice.keeps_out == keeps_out);
        let mut shown = Vec::new();
        for (top, notice) in of_kind(true).chain(of_kind(false)).take(SHOWN_LOCK_COUNT_MAX) {
            if let Some(id) = self.locked_item(top, notice.inode)? {
                shown.push(ShownLock::new(self.shown_path(id)?, notice));
            }
        }
        Ok(shown)
    }

    /// The lock on an item or above it.
    pub(super) fn lock_around(&self, id: ItemId) -> Result<Option<ShownLock>> {
        let Some(item) = self.store.find(id)? else { return Ok(None) };
        let lineage =
            self.store.lineage(if item.remote.is_some() { Side::Remote } else { Side::Local }, id)?;
        let places = Vec::from_iter(lineage.iter().map(|(id, _)| *id).chain([ROOT]));
        for (top, notice) in self.locks() {
            let covers =
                |locked: &ItemId| *locked == id || notice.lock.terms.is_deep && places.contains(locked);
            if let Some(locked) = self.locked_item(top, notice.inode)?.filter(covers) {
                return Ok(Some(ShownLock::new(self.shown_path(locked)?, notice)));
            }
        }
        Ok(None)
    }

    /// Brings the files and the cluster's locks in line with each other, when either may have changed.
    pub(super) fn tend_locks(&mut self) -> Result<()> {
        self.notices.boards.retain(|top, _| self.journal.follows(*top));
        self.notices.settling.take_if(|end| *end <= self.now);
        let has_rested = !self.is_quiescent && !self.schedule.has_work(true) && self.transfers.is_empty();
        if self.journal.is_settled() && (std::mem::take(&mut self.notices.are_new) || has_rested) {
            self.protect_locked_files()?;
            self.lock_open_documents()?;
        }
        Ok(())
    }

    /// When [`Engine::tend_locks`] has something to do in any case.
    pub(super) fn locks_due(&self) -> Option<Instant> {
        let renewal = self
            .notices
            .office
            .next_due()
            .map(|due| self.notices.started + due)
            .filter(|due| *due > self.now);
        renewal.into_iter().chain(self.notices.settling).min()
    }

    fn locks(&self) -> impl Iterator<Item = (ItemId, &LockNotice)> {
        self.notices.boards.iter().flat_map(|(top, board)| board.locks().map(|notice| (*top, notice)))
    }

    fn locked_item(&self, top: ItemId, inode: InodeId) -> Result<Option<ItemId>> {
        if self.journal.top_inode(top) == Some(inode) {
            return Ok(Some(top));
        }
        self.store.with_remote_inode(inode)
    }

    fn protect_locked_files(&mut self) -> Result<()> {
        let mut wanted = BTreeSet::new();
        for (top, notice) in
            self.locks().filter(|(_, it)| it.keeps_out && self.config.direction != Direction::Upload)
        {
            match self.locked_item(top, notice.inode)? {
                Some(id) if notice.lock.terms.is_deep => wanted.extend(self.store.subtree(Side::Remote, id)?),
                id => wanted.extend(id),
            }
        }
        let (known, mut new) = (self.notices.locked.clone(), Vec::new());
        for id in wanted.iter().copied().filter(|id| !known.contains_key(id)) {
            if self.store.find(id)?.is_some_and(|item| item.kind == Kind::File) {
                new.extend(locked::write_bits(&self.folder, &self.store, id)?.map(|bits| (id, bits)));
            }
        }
        for (id, bits) in &known {
            // A file that was put back has not been made read-only yet.
            let is_gone = self.store.find(*id)?.is_none_or(|item| item.local.is_none());
            if is_gone || !wanted.contains(id) && self.journal.is_idle() {
                locked::unlock(&self.folder, &mut self.store, *id, *bits)?;
                self.notices.locked.remove(id);
            }
        }
        self.notices.locked.extend(new.iter().copied());
        if self.notices.locked != known {
            // The bits are saved before they are taken away.
            self.store.set_setting(LOCKED_FILES, &self.notices.locked)?;
            self.store.commit()?;
        }
        new.into_iter().try_for_each(|(id, _)| locked::set_write_bits(&self.folder, &mut self.store, id, 0))
    }

    fn lock_open_documents(&mut self) -> Result<()> {
        let mut open = BTreeMap::new();
        for at in self.scanner.owner_files.clone() {
            if let Some((id, inode)) = self.open_document(&at)? {
                open.insert(inode, self.store.enclosing_mount(id)?);
            }
        }
        let (notices, store) = (&mut self.notices, &self.store);
        let open =
            open.into_iter().filter_map(|(inode, top)| Some((inode, notices.boards.get(&top)?))).collect();
        let is_unsent = |inode| {
            let id =
                store.with_remote_inode(inode).ok().flatten().filter(|id| !self.schedule.has_problem(*id));
            id.is_some_and(|id| store.item(id).is_ok_and(|item| !item.is_synced()))
        };
        let now = self.now.saturating_duration_since(notices.started);
        for (inode, op) in notices.office.step(now, &open, notices.boards.values(), is_unsent) {
            let Some(id) = self.store.with_remote_inode(inode)? else { continue };
            let place = self.store.item(id)?.remote.as_ref().and_then(|node| self.locate(&node.at).ok());
            let (Some((namespace, path)), remote) = (place, self.remote.clone()) else { continue };
            // A refusal only leaves the document unlocked.
            let ask = async move { remote.write(namespace, Mode::Atomic, vec![Op::Lock { path, op }]).await };
            self.jobs.push(ask.map(|_| Event::Timer).boxed());
        }
        Ok(())
    }

    /// The document that an owner file stands for, if the cluster has it. A program that crashed has left an old one.
    fn open_document(&mut self, at: &Location) -> Result<Option<(ItemId, InodeId)>> {
        let has_dir = at.parent == ROOT || self.store.find(at.parent)?.is_some_and(|dir| dir.local.is_some());
        let path = has_dir.then(|| self.folder.path_at(&self.store, at)).transpose()?;
        let status = path.and_then(|path| self.folder.volume.stat(&path).ok());
        let Some(status) = status.filter(|_| self.config.direction != Direction::Download) else {
            self.scanner.owner_files.remove(at);
            return Ok(None);
        };
        let age = Nanos::from(self.env.clock.wall()).0.abs_diff(status.modified.0);
        for (id, item) in self.store.local_entries(at.parent)? {
            if let (Some(node), Some(entry), Some(_)) = (&item.local, &item.entry, &item.remote)
                && item.kind == Kind::File
                && stands_for(&at.name, &node.at.name)
                && (u128::from(age) < OFFICE_LOCK_TIME.as_nanos()
                    || self.folder.volume.has_writer(&self.folder.path(&self.store, id)?))
            {
                return Ok(Some((id, entry.inode)));
            }
        }
        Ok(None)
    }
}
