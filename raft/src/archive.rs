//! Hands sealed segments of the log to an archive, in order, before they may be deleted.

use std::sync::{Arc, Weak};

use types::Result;

use crate::Archive;
use crate::limits::{LOG_ARCHIVE_LAG_SIZE_MAX, LOG_ARCHIVE_PERIOD};
use crate::log::ArchiveEvent;
use crate::shared::Shared;

/// Archives segments until the host is dropped.
pub async fn run(host: Weak<Shared>, archive: Arc<dyn Archive>) {
    loop {
        env::time::sleep(LOG_ARCHIVE_PERIOD).await;
        while let Some(event) = host.upgrade().and_then(|host| host.log.next_archive_event()) {
            if let Err(e) = deliver(&archive, event.clone()).await {
                tracing::warn!(error = %e, ?event, "could not archive the raft log; will try again");
                break;
            }
            let Some(host) = host.upgrade() else { return };
            host.log.archived(&event);
        }
        if host.strong_count() == 0 {
            return;
        }
    }
}

async fn deliver(archive: &Arc<dyn Archive>, event: ArchiveEvent) -> Result<()> {
    let archive = archive.clone();
    env::task::blocking(move || match event {
        ArchiveEvent::Lost(numbers) => archive.report_lost_segments(numbers),
        ArchiveEvent::Sealed(number, path) => archive.take_segment(number, &path),
    })
    .await
}

/// Drops the oldest unarchived segments when the archive lags too far.
pub fn limit(host: &Shared) {
    if let Some(lost) = host.log.limit_archive(LOG_ARCHIVE_LAG_SIZE_MAX) {
        tracing::error!(
            ?lost,
            "these raft log segments were not archived, and there is no space to keep them: the archive has a gap; repair it"
        );
    }
}
