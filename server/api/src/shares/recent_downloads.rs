//! Tracks downloads through shared links, so that resuming or seeking does not count as another download.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Mutex;

use env::time::{Instant, now};
use types::DeviceId;

use crate::limits::{LINK_READER_COUNT_MAX, LINK_READER_TIME};

/// A download's link, client address and path.
pub type DownloadKey = (DeviceId, IpAddr, String);

/// The current and previous generation of downloads.
#[derive(Debug, Default)]
pub struct RecentDownloads(Mutex<DownloadGenerations>);

#[derive(Debug, Default)]
struct DownloadGenerations {
    young: BTreeSet<DownloadKey>,
    old: BTreeSet<DownloadKey>,
    started: Option<Instant>,
}

impl RecentDownloads {
    /// Records the start of a download.
    pub fn record(&self, download: DownloadKey) {
        self.current(|generations| generations.young.insert(download));
    }

    /// Whether this download started recently and may continue.
    pub fn has_started(&self, download: &DownloadKey) -> bool {
        self.current(|generations| generations.young.contains(download) || generations.old.contains(download))
    }

    fn current<T>(&self, action: impl FnOnce(&mut DownloadGenerations) -> T) -> T {
        let mut generations = self.0.lock().expect("lock poisoned");
        let age = generations.started.get_or_insert_with(now).elapsed();
        if age >= LINK_READER_TIME || generations.young.len() >= LINK_READER_COUNT_MAX {
            generations.old = std::mem::take(&mut generations.young);
            if age >= LINK_READER_TIME * 2 {
                generations.old.clear();
            }
            generations.started = Some(now());
        }
        action(&mut generations)
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use env::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_started_download_may_continue_for_a_while() {
        let recent_downloads = RecentDownloads::default();
        let download = |path: &str| (DeviceId(1), Ipv4Addr::LOCALHOST.into(), path.to_owned());
        recent_downloads.record(download("/a"));
        sleep(LINK_READER_TIME).await;
        assert!(recent_downloads.has_started(&download("/a")));
        assert!(!recent_downloads.has_started(&download("/b")));
        sleep(LINK_READER_TIME).await;
        assert!(!recent_downloads.has_started(&download("/a")));
        (0..3 * LINK_READER_COUNT_MAX)
            .for_each(|number| recent_downloads.record(download(&number.to_string())));
        let generations = recent_downloads.0.lock().unwrap();
        assert!(generations.young.len() + generations.old.len() <= 2 * LINK_READER_COUNT_MAX);
    }
}
