//! Hands sealed segments of the log to an archive, in order, before they may be deleted.

use std::sync::{Arc, Weak};

use types::Result;

use crate::Archive;
use crate::limits::{LOG_ARCHIVE_LAG_SIZE_MAX, LOG_ARCHIVE_PERIOD};
use crate::log::News;
use crate::shared::Shared;

/// Archives segments until the host is dropped.
pub async fn run(host: Weak<Shared>, archive: Arc<dyn Archive>) {
    loop {
        env::time::sleep(LOG_ARCHIVE_PERIOD).await;
        while let Some(news) = host.upgrade().and_then(|host| host.log.archive_news()) {
            if let Err(e) = tell(&archive, news.clone()).await {
                tracing::warn!(error = %e, ?news, "could not archive the raft log; will try again");
                break;
            }
            let Some(host) = host.upgrade() else { return };
            host.log.archived(&news);
        }
        if host.strong_count() == 0 {
            return;
        }
    }
}

async fn tell(archive: &Arc<dyn Archive>, news: News) -> Result<()> {
    let archive = archive.clone();
    env::task::blocking(move || match news {
        News::Lost(numbers) => archive.lose_segments(numbers),
        News::Sealed(number, path) => archive.take_segment(number, &path),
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
