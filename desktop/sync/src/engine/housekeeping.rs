//! What the engine does when it has come to rest, or from time to time.

use std::path::PathBuf;

use futures::future::FutureExt;
use types::Result;

use super::{Engine, Event};
use crate::copies::Copies;
use crate::limits::{TRASH_GROWTH_SIZE, TRASH_PURGE_PERIOD};
use crate::open::FirstSync;
use crate::schedule::WaitReason;
use crate::trash::purge;
use crate::unsent::{is_unsent_dir, waiting};

impl Engine {
    /// Ends the first sync, clears the staging directory and purges the trash. Failures on the disk are only logged:
    /// the next attempt may work.
    pub(super) fn run_housekeeping(&mut self, is_idle: bool) -> Result<()> {
        let is_at_rest = is_idle && self.journal.is_settled();
        let is_combined = is_at_rest && self.schedule.held(WaitReason::LargeTransfer).is_empty();
        if is_combined && self.first_sync == FirstSync::Combining {
            self.advance_first_sync(FirstSync::Done)?;
            self.store.commit()?;
        }
        if is_idle {
            self.expire_prefetches();
            self.find_unsent();
        }
        let is_done = is_at_rest && self.schedule.len() == 0 && self.prefetches.is_empty();
        if is_done && std::mem::take(&mut self.has_leftovers) {
            self.prepared.clear();
            self.copies = Copies::default();
            if let Err(error) = self.folder.clear_staging() {
                tracing::warn!(%error, "cannot clear the staging directory");
            }
        }
        if self.now >= self.next_purge || self.trash.growth >= TRASH_GROWTH_SIZE {
            (self.next_purge, self.trash.growth) = (self.now + TRASH_PURGE_PERIOD, 0);
            let (folder, since, now) = (self.folder.clone(), self.trash.spare_since, self.env.clock.wall());
            let purged = env::task::blocking(move || Ok(purge(&folder, since, now, 0)?)).map(|purged| {
                purged
                    .inspect_err(|error| tracing::warn!(%error, "cannot purge the trash"))
                    .map_or(Event::Timer, Event::Purged)
            });
            self.jobs.push(purged.boxed());
        }
        Ok(())
    }

    /// Looks at the work that was set aside, which nothing watches.
    fn find_unsent(&mut self) {
        if self.is_quiescent && self.unsent.is_empty() {
            return;
        }
        let (folder, dirs) = (&self.folder, &mut self.scanner.unsent_dirs);
        dirs.retain(|at| is_unsent_dir(folder, at));
        self.unsent = dirs.iter().flat_map(|at| waiting(folder, at)).collect();
    }

    pub(super) fn purged(&mut self, written: &[PathBuf]) {
        let relative = written.iter().filter_map(|path| path.strip_prefix(&self.folder.root).ok());
        self.late_writes = relative.map(|path| path.to_string_lossy().into_owned()).collect();
    }
}
