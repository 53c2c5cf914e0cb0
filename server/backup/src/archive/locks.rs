//! Extends the Object Locks of an archive, which count from each object's creation.

use std::convert::Infallible;

use env::time::{sleep, timeout};
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::upkeep::{ArchiveObjects, JobKind, LongTask};
use types::{Millis, Result};

use super::inventory::Inventory;
use super::objects::Archive;
use super::session::{Session, SessionState};
use crate::limits::{ARCHIVE_BASE_PAUSE, ARCHIVE_LOCK_CHECK_PERIOD, LOCK_TASK_COUNT_MAX, OBJECTS_IN_FLIGHT};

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
        let ranges = self.archive.tag_ranges(LOCK_TASK_COUNT_MAX, self.task_count_min()).await?;
        let mut parts = Vec::from_iter(ranges.into_iter().map(ArchiveObjects::Content));
        for top in ["base/", "log/", "notes/"] {
            parts.extend(extend_in(&self.archive, top, until).await?.into_iter().map(ArchiveObjects::Folder));
        }
        let task = |number: usize| LongTask::ExtendLocks(parts[number].clone(), until);
        self.deal((JobKind::Locks, "extending the locks"), parts.len(), task).await?;
        self.archive.change_notes(|notes| notes.locked = (now, period_ms)).await
    }
}

/// Locks objects at least until a time.
pub async fn extend(archive: &Archive, objects: ArchiveObjects, until: Millis) -> Result<()> {
    match objects {
        ArchiveObjects::Content(range) => {
            extend_each(archive, Inventory::list(archive, range).await?.names, until).await
        }
        ArchiveObjects::Folder(top) => {
            let mut folders = vec![top];
            while let Some(folder) = folders.pop() {
                folders.extend(extend_in(archive, &folder, until).await?);
            }
            Ok(())
        }
    }
}

/// Locks what is directly in a folder, and returns its folders.
async fn extend_in(archive: &Archive, folder: &str, until: Millis) -> Result<Vec<String>> {
    let found = archive.store.list(folder).await?;
    let names = Vec::from_iter(found.objects.keys().map(|name| format!("{folder}{name}")));
    extend_each(archive, names, until).await?;
    Ok(found.folders.iter().map(|name| format!("{folder}{name}/")).collect())
}

async fn extend_each<N: ToString>(archive: &Archive, names: Vec<N>, until: Millis) -> Result<()> {
    let extend = |name: N| {
        let name = name.to_string();
        async move { archive.store.extend_lock(&name, until).await }
    };
    stream::iter(names).map(extend).buffer_unordered(OBJECTS_IN_FLIGHT).try_collect().await
}
