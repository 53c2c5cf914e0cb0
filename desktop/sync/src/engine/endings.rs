//! Clears a folder from the disk when the user has lost access to it, or it has gone to other readers (I-READERS).
//!
//! What the cluster has is removed, the rest is set aside, and all of it is forgotten, so that nothing is replayed.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use env::mutant::Mutant;
use futures::future::{FutureExt, join};
use proto::namespace::Kind;
use rules::refusal::ends_access;
use types::{NamespaceId, Result};

use super::{Engine, Event};
use crate::apply::check_unused;
use crate::config::Direction;
use crate::failure::{EngineStop, StepFailure};
use crate::holds::Departure;
use crate::item::{Fingerprint, Item, ItemId, ROOT, Side};
use crate::leftovers::is_disposable;
use crate::limits::RESTART_DELAY;
use crate::plan::{Plan, Step};
use crate::rewrite::Rewrite;
use crate::schedule::WaitReason;
use crate::status::ActivityKind;
use crate::trees::Trees;
use crate::unsent;

impl Engine {
    /// Ends what is due, once every follower has heard from the cluster: a folder that was only moved turns up by then.
    pub(super) fn end_pairings(&mut self) -> Result<(), EngineStop> {
        let (count, due) = (self.journal.ending.len(), self.due_endings()?);
        self.holds.is_ending = !due.is_empty();
        if self.holds.is_ending && self.journal.is_idle() && self.know_departures(&due)? {
            if !self.holds.departures.is_empty() {
                self.scanner.trees.insert(ROOT);
                self.scan()?;
                // After a crash, the files that were removed must not look like the user's deletions.
                self.commit()?;
            }
            due.into_iter().try_for_each(|(top, _)| self.end_pairing(top))?;
            self.holds.is_ending = false;
        }
        if self.journal.ending.len() < count {
            self.schedule.release(WaitReason::Journal, usize::MAX);
        }
        let closed = self.journal.closed();
        let changed = closed.symmetric_difference(&self.holds.closed).copied();
        self.store.touch(changed.filter(|id| *id != ROOT).collect());
        self.holds.closed = closed;
        self.schedule.wake_changed(&self.store.take_changed());
        Ok(())
    }

    /// The outer folders come first.
    fn due_endings(&mut self) -> Result<Vec<(ItemId, NamespaceId)>> {
        let mut due = Vec::new();
        for (top, namespace) in self.journal.ending.clone() {
            let item = self.store.find(top)?;
            let stays = self.config.direction == Direction::Upload || Mutant::RemakeByName.is_planted();
            match item.as_deref().filter(|_| !self.journal.is_closed(top)) {
                Some(item) if item.remote.is_some() => {
                    self.journal.ending.remove(&top);
                    self.holds.departures.remove(&top);
                }
                Some(item) if item.local.is_some() && (stays || self.check_alarms(top, item).is_err()) => {}
                _ if item.is_some() => {
                    due.push((self.store.lineage(Side::Local, top)?.len(), top, namespace))
                }
                _ => due.push((0, top, namespace)),
            }
        }
        due.sort();
        Ok(due.into_iter().map(|(_, top, namespace)| (top, namespace)).collect())
    }

    fn is_on_disk(&self, top: ItemId) -> Result<bool> {
        let is_there = top == ROOT || self.store.find(top)?.is_some_and(|item| item.local.is_some());
        Ok(is_there && self.config.direction != Direction::Upload)
    }

    /// Asks the cluster about the folders that are on disk. Returns whether it has answered for all.
    fn know_departures(&mut self, due: &[(ItemId, NamespaceId)]) -> Result<bool> {
        let mut knows_all = true;
        for &(top, namespace) in due {
            if !self.is_on_disk(top)? || matches!(self.holds.departures.get(&top), Some(Some(_))) {
                continue;
            }
            knows_all = false;
            if self.holds.departures.insert(top, None).is_some() {
                continue;
            }
            let (remote, pairing) = (self.remote.clone(), self.journal.pairing(namespace));
            let is_closed = self.journal.is_closed(top);
            let ask = async move {
                loop {
                    match join(
                        remote.confirm_access(namespace, pairing.seen),
                        remote.fetch_history(namespace),
                    )
                    .await
                    {
                        (access, Ok(history)) if !access.as_ref().is_err_and(|e| e.is_transient()) => {
                            let is_lost = is_closed || access.is_err_and(|e| ends_access(&e));
                            return Event::Departed(
                                top,
                                Departure { is_lost, is_restored: history != pairing.history },
                            );
                        }
                        _ => env::time::sleep(RESTART_DELAY).await,
                    }
                }
            };
            self.jobs.push(ask.boxed());
        }
        Ok(knows_all)
    }

    fn end_pairing(&mut self, top: ItemId) -> Result<()> {
        let departure = self.holds.departures.remove(&top).flatten();
        if let Some(departure) = departure
            && self.is_on_disk(top)?
        {
            self.clear_away(top, departure)?;
        } else if self.store.find(top)?.is_some_and(|item| item.local.is_none()) {
            Rewrite::Revive.apply(&mut self.store, top)?;
        }
        if self.journal.is_closed(top) || departure.is_some_and(|departure| departure.is_lost) {
            self.drop_moves_out()?;
        }
        self.journal.finish_ending(top);
        Ok(())
    }

    fn clear_away(&mut self, top: ItemId, departure: Departure) -> Result<()> {
        self.move_strangers_out(top)?;
        let (path, shown) = (self.folder.path(&self.store, top)?, self.store.path(Side::Local, top)?);
        let (ids, mut has_removed) = (self.store.subtree(Side::Local, top)?, false);
        for id in ids.iter().rev().filter(|id| **id != ROOT && !departure.is_restored) {
            let (item, path) = (self.store.item(*id)?, self.folder.path(&self.store, *id)?);
            // What cannot be removed is set aside with the rest.
            has_removed |= match item.kind {
                Kind::Dir => self.remove_empty_dir(&path).is_ok(),
                _ => self.is_spare(*id, &item, &path)? && self.remove_file(&path, departure.is_lost).is_ok(),
            };
        }
        let name = path.file_name().filter(|_| top != ROOT).map(|name| name.to_string_lossy().into_owned());
        let kept =
            unsent::set_aside(&self.folder, &self.store, &path, &name.unwrap_or_else(|| self.config.name()))?;
        let above = path.parent().filter(|_| top != ROOT).unwrap_or(&path);
        self.folder.volume.sync_dir(above)?;
        self.forget_local(top)?;
        if has_removed || kept.is_some() {
            let kind = if departure.is_lost { ActivityKind::AccessEnded } else { ActivityKind::DeletedHere };
            self.note_path(if top == ROOT { self.config.name() } else { shown }, kind);
        }
        if let Some(kept) = kept {
            self.note_place(&kept, ActivityKind::Unsent);
            self.scanner.trees.insert(ROOT);
        }
        Ok(())
    }

    /// Lists a change at a path on disk.
    pub(super) fn note_place(&mut self, path: &Path, kind: ActivityKind) {
        let names = path.strip_prefix(&self.folder.root).unwrap_or(path).iter();
        let shown = Vec::from_iter(names.map(|name| name.to_string_lossy())).join("/");
        self.note_path(shown, kind);
    }

    /// Gives the items that the cluster has elsewhere their places there. Any that cannot go now is downloaded again.
    fn move_strangers_out(&mut self, top: ItemId) -> Result<()> {
        for id in self.store.subtree(Side::Local, top)?.into_iter().skip(1) {
            if self.store.item(id)?.remote.is_none()
                || self.store.lineage(Side::Local, id)?.iter().all(|(above, _)| *above != top)
            {
                continue;
            }
            Rewrite::Yield.apply(&mut self.store, id)?;
            if let Plan::Take(target, step @ Step::Move { side: Side::Local, .. }) = self.plan(id)?
                && target == id
                && let Err(StepFailure::Fatal(error)) = self.take(id, step)
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// Whether the cluster has had what a file or link holds.
    fn is_spare(&self, id: ItemId, item: &Item, path: &Path) -> Result<bool> {
        let both = item.local.as_ref().zip(item.base.as_ref());
        let is_agreed = both.is_some_and(|(local, base)| local.data.is_same(&base.data));
        let is_sure = !self.folder.may_hide_edits() && !self.doubts.open_files.contains(&id);
        let is_sent = match item.kind {
            Kind::File if !(is_agreed && is_sure) => {
                unsent::has_base_content(&self.folder, &self.store, id, item)?
            }
            _ => is_agreed,
        };
        let is_unused = item.kind != Kind::File || check_unused(&self.folder, path).is_ok();
        let found = self.folder.volume.stat(path).ok().map(|status| Fingerprint::from(&status));
        Ok((is_sent && is_unused && found == item.fingerprint) || Mutant::LossDeletesUnsent.is_planted())
    }

    fn remove_file(&mut self, path: &Path, is_for_good: bool) -> io::Result<()> {
        if is_for_good {
            return self.folder.volume.remove_file(path);
        }
        let status = self.folder.volume.stat(path)?;
        let trashed = self.trash.place(&self.folder, path, &status, self.env.clock.wall())?;
        self.folder.volume.rename_new(path, &trashed)
    }

    /// Removes a directory that holds nothing worth keeping it for.
    fn remove_empty_dir(&mut self, dir: &Path) -> io::Result<()> {
        let entries = self.folder.volume.list(dir)?;
        if !entries.iter().all(|(name, status)| is_disposable(&self.folder, &dir.join(name), status)) {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        for (name, status) in entries {
            let path = dir.join(name);
            let trashed = self.trash.place_unsent(&self.folder, &path, &status, self.env.clock.wall())?;
            self.folder.volume.rename_new(&path, &trashed)?;
        }
        self.folder.volume.remove_dir(dir)
    }

    /// Takes what has left the disk out of the local tree, without counting it as deleted.
    pub(super) fn forget_local(&mut self, top: ItemId) -> Result<()> {
        let ids = BTreeSet::from_iter(self.store.subtree(Side::Local, top)?);
        for id in ids.iter().filter(|id| **id != ROOT) {
            self.set_sent(*id, None)?;
            self.schedule.succeed(*id);
            self.store.edit(*id, |item| (item.local, item.base, item.fingerprint) = (None, None, None))?;
        }
        self.scanner.skipped.retain(|at, _| !ids.contains(&at.parent));
        // An original that was on its way there from another owner stays.
        for id in self.store.dirty()? {
            if self.store.item(id)?.successor.is_some_and(|copy| ids.contains(&copy)) {
                Rewrite::Revive.apply(&mut self.store, id)?;
            }
        }
        Ok(())
    }

    /// What the user has moved out of a lost folder is a copy. With its ids, the move would be sent when access returns.
    fn drop_moves_out(&mut self) -> Result<()> {
        for top in self.store.dirty()? {
            let item = self.store.item(top)?;
            let both = item.local.as_ref().zip(item.base.as_ref());
            if item.remote.is_some() || both.is_none_or(|(local, base)| local.at == base.at) {
                continue;
            }
            for id in self.store.subtree(Side::Local, top)? {
                self.store.edit(id, |item| {
                    if item.remote.is_none() && item.mount().is_none() {
                        item.entry = None;
                    }
                })?;
            }
        }
        Ok(())
    }
}
