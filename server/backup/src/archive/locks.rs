//! Extends the Object Locks of an archive, which count from each object's creation.

use std::convert::Infallible;

use env::time::{sleep, timeout};
use futures::stream::{self, StreamExt, TryStreamExt};
use types::Result;

use super::inventory::Inventory;
use super::objects::ContentName;
use super::session::{Session, SessionState};
use crate::limits::{ARCHIVE_BASE_PAUSE, ARCHIVE_LOCK_CHECK_PERIOD, OBJECTS_IN_FLIGHT};

impl Session {
    pub async fn keep_locked(&self) -> Infallible {
        // The first copy can take longer than a lock lasts.
        let _ = timeout(ARCHIVE_LOCK_CHECK_PERIOD, self.until(SessionState::has_base)).await;
        loop {
            let extended = self.extend_locks().await.map_err(|e| e.context("its locks cannot be extended"));
            sleep(
                self.problems
                    .note("locks", extended)
                    .map_or(ARCHIVE_BASE_PAUSE, |()| ARCHIVE_LOCK_CHECK_PERIOD),
            )
            .await;
        }
    }

    /// Twice in each period, so that an object that is written just after one pass is still locked at the next.
    async fn extend_locks(&self) -> Result<()> {
        let store = &self.archive.store;
        let Some(period_ms) = store.lock_period().await?.map(|period| period.as_millis() as u64) else {
            return Ok(());
        };
        let ((last, last_period_ms), now) = (self.archive.notes().await?.locked, self.now());
        if last_period_ms == period_ms && now.0.abs_diff(last.0) < period_ms / 2 {
            return Ok(());
        }
        let until = now.plus(2 * period_ms);
        store.extend_lock("archive", until).await?;
        let extend = |name: String| async move { store.extend_lock(&name, until).await };
        for range in self.archive.tag_ranges(self.site.scratch.budget.name_count, 1).await? {
            let names = Inventory::list(&self.archive, range).await?.names.into_iter();
            let extend = |name: ContentName| extend(name.to_string());
            stream::iter(names).map(extend).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect::<()>().await?;
        }
        let mut folders = ["base/", "log/", "notes/"].map(String::from).to_vec();
        while let Some(folder) = folders.pop() {
            let found = store.list(&folder).await?;
            folders.extend(found.folders.iter().map(|name| format!("{folder}{name}/")));
            let names = Vec::from_iter(found.objects.keys().map(|name| format!("{folder}{name}")));
            stream::iter(names).map(extend).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect::<()>().await?;
        }
        self.archive.change_notes(|notes| notes.locked = (now, period_ms)).await
    }
}
