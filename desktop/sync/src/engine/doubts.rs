//! Finds the changes that events and timestamps do not show: by periodic scans, and by hashing files again (I-SYNC).

use std::path::Path;

use types::Result;

use super::Engine;
use crate::apply::check_database;
use crate::database::side_file;
use crate::doubts::{OPEN_FILES, WATCHED_UNTIL};
use crate::failure::{StepFailure, StepResult};
use crate::item::{ItemId, ROOT, Side};
use crate::limits::{SCAN_PAUSE_FACTOR, UNWATCHED_SCAN_PERIOD, WATCHED_SCAN_PERIOD, WRITER_CHECK_PERIOD};
use crate::trees::Trees;

impl Engine {
    /// Scans what is due.
    pub(super) fn scan(&mut self) -> Result<()> {
        if self.doubts.next_scan.take_if(|due| *due <= self.now).is_some() {
            self.scanner.trees.insert(ROOT);
        }
        let (hints, began) = (self.debouncer.take_due(self.now), env::time::now());
        let (is_complete, was_watched) = (self.scanner.trees.contains(&ROOT), self.is_watched());
        if !hints.all.is_empty() || !self.scanner.trees.is_empty() {
            if self.scanner.scan(&self.folder, &mut self.store, &hints, self.env.clock.wall().into())? {
                self.deletions.observe(env::time::now());
            }
            self.holds.has_new_rules = false;
            self.scanner.linked.drain(..).for_each(|path| self.debouncer.add_path(path));
            self.scanner.resting.drain(..).for_each(|path| self.debouncer.add_later(self.now, path));
            self.retimed.extend(self.scanner.retimed.drain(..).map(|id| (id, Side::Local)));
        }
        if is_complete
            || !hints.closed.is_empty()
            || self.doubts.next_check.is_some_and(|due| due <= self.now)
        {
            self.check_open_files(false)?;
        }
        self.schedule.wake_changed(&self.store.take_changed());
        let (is_watched, now) = (self.is_watched(), env::time::now());
        if is_complete {
            self.wake_blocked(|_| true);
            let period = if is_watched { WATCHED_SCAN_PERIOD } else { UNWATCHED_SCAN_PERIOD };
            self.doubts.next_scan =
                Some(now + period.max(now.saturating_duration_since(began) * SCAN_PAUSE_FACTOR));
        } else if was_watched && !is_watched {
            self.doubts.next_scan = Some(now + UNWATCHED_SCAN_PERIOD);
        }
        Ok(())
    }

    fn is_watched(&self) -> bool {
        self.folder.guarantees.reports_changes && self.scanner.unwatched.is_none()
    }

    /// Hashes the open files again whose writers have gone, or all of them.
    pub(super) fn check_open_files(&mut self, takes_all: bool) -> Result<()> {
        for id in self.doubts.open_files.clone() {
            if self.store.find(id)?.is_none_or(|item| item.local.is_none()) {
                self.doubts.open_files.remove(&id);
                continue;
            }
            let is_closed = !self.folder.volume.has_writer(&self.folder.path(&self.store, id)?);
            // A running transfer would record what it has read before.
            if (is_closed || takes_all) && !self.transfers.contains_key(&id) {
                self.doubts.open_files.remove(&id);
                self.store.doubt(id)?;
            }
        }
        self.doubts.next_check =
            (!self.doubts.open_files.is_empty()).then_some(self.now + WRITER_CHECK_PERIOD);
        Ok(())
    }

    /// Has a file checked at once whose transfer has ended, since its writer may have gone meanwhile.
    pub(super) fn recheck_after_transfer(&mut self, id: ItemId) {
        if self.doubts.open_files.contains(&id) {
            self.doubts.next_check = Some(self.now);
        }
    }

    /// Fails unless the file's content makes sense on its own. Remembers a writer.
    pub(super) fn check_readable(&mut self, id: ItemId, path: &Path) -> StepResult {
        check_database(&self.folder, path)?;
        if side_file(&*self.folder.volume, path, path).is_some() {
            let text =
                "it is a side file of a database, and goes away once its program has closed the database";
            return Err(StepFailure::Blocked(text.to_owned()));
        }
        if self.folder.volume.has_writer(path) {
            self.doubts.open_files.insert(id);
            self.doubts.next_check.get_or_insert(self.now + WRITER_CHECK_PERIOD);
        }
        Ok(())
    }

    /// Whether a file is known to hold what the tree says, so that it can be replaced or deleted. If not, it is hashed
    /// first and planned again.
    pub(super) fn is_verified(&mut self, id: ItemId) -> Result<bool> {
        let was_open = self.doubts.open_files.remove(&id);
        if !was_open && (!self.folder.may_hide_edits() || self.doubts.verified.remove(&id)) {
            return Ok(true);
        }
        self.doubts.verified.insert(id);
        self.store.doubt(id).map(|()| false)
    }

    /// Stores what must be doubted after a restart.
    pub(super) fn save_doubts(&mut self) -> Result<()> {
        if self.folder.is_coarse() && !self.is_quiescent {
            self.doubts.watched_until = self.env.clock.wall().into();
            self.store.set_setting(WATCHED_UNTIL, &self.doubts.watched_until)?;
        }
        self.store.set_setting(OPEN_FILES, &self.doubts.open_files)
    }
}
