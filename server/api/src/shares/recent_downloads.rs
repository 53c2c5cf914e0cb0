//! Tracks downloads through shared links, so that resuming or seeking does not count as another download.
//!
//! Only whoever began a download may continue it. An address would not tell: many people can share one.
//! It continues only with the same content and, if the link has a download limit, for a bounded number of bytes.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use env::Random;
use env::time::{Instant, now};
use http::{HeaderMap, HeaderValue};
use types::{ChunkId, DeviceId};

use crate::limits::{
    LINK_PLAYER_COPY_COUNT, LINK_PLAYER_SIZE_MAX, LINK_READER_COPY_COUNT, LINK_READER_COUNT_MAX,
    LINK_READER_TIME,
};
use crate::request::cookie;

const TICKET_COOKIE: &str = "cloudsync-download";

/// A random number that a link's guest keeps in a cookie. It is worth only the downloads that were counted under it,
/// so it needs no signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DownloadTicket(u128);

impl DownloadTicket {
    /// A ticket that nobody else has.
    pub fn new(random: &Random) -> Self {
        Self(u128::from_le_bytes(random.bytes()))
    }

    /// The one that a request presents.
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        u128::from_str_radix(cookie::value_in(headers, TICKET_COOKIE)?, 16).ok().map(Self)
    }

    /// The cookie that keeps it for the URLs below `path`, until the browser closes.
    pub fn cookie(self, path: &str, is_secure: bool) -> HeaderValue {
        let secure = if is_secure { "; Secure" } else { "" };
        let text = format!("{TICKET_COOKIE}={:032x}; Path={path}; HttpOnly; SameSite=Lax{secure}", self.0);
        HeaderValue::from_bytes(text.as_bytes()).expect("a ticket and its path are ASCII")
    }
}

/// Who has begun a download.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DownloadHolder {
    /// A guest at a link's address.
    Guest(DownloadTicket),
    /// The signed-in device of a person with whom a file is shared.
    Device(DeviceId),
}

/// A download's link, holder and path.
pub type DownloadKey = (DeviceId, DownloadHolder, String);

/// A download that a link has counted.
#[derive(Debug)]
pub struct CountedDownload {
    content: ChunkId,
    /// Whether its link has a download limit. Only then are its bytes metered.
    pub is_limited: bool,
    sent: AtomicU64,
}

impl CountedDownload {
    /// One that has sent nothing yet.
    pub fn new(content: ChunkId, is_limited: bool) -> Self {
        Self { content, is_limited, sent: AtomicU64::new(0) }
    }

    /// Whether it is of this content, and has sent less than `sent_max` bytes.
    pub fn covers(&self, content: ChunkId, sent_max: u64) -> bool {
        self.content == content && self.sent.load(Ordering::Relaxed) < sent_max
    }

    /// Meters bytes that are about to be sent, and returns how many came before them.
    pub fn meter(&self, size: u64) -> u64 {
        self.sent.fetch_add(size, Ordering::Relaxed)
    }
}

/// After how many bytes a further range of a file is another download.
pub fn allowance(path: &str, size: u64) -> u64 {
    let media_type = mime_guess::from_path(path).first_raw().unwrap_or_default();
    let is_played = media_type.starts_with("video/") || media_type.starts_with("audio/");
    let seeking = if is_played { size.saturating_mul(LINK_PLAYER_COPY_COUNT) } else { 0 };
    size.saturating_mul(LINK_READER_COPY_COUNT).saturating_add(seeking.min(LINK_PLAYER_SIZE_MAX))
}

/// The current and previous generation of downloads.
#[derive(Debug, Default)]
pub struct RecentDownloads(Mutex<DownloadGenerations>);

#[derive(Debug, Default)]
struct DownloadGenerations {
    young: BTreeMap<DownloadKey, Arc<CountedDownload>>,
    old: BTreeMap<DownloadKey, Arc<CountedDownload>>,
    started: Option<Instant>,
}

impl RecentDownloads {
    /// Records the start of a download.
    pub fn record(&self, key: DownloadKey, download: Arc<CountedDownload>) {
        self.current(|generations| generations.young.insert(key, download));
    }

    /// The last download under this key, if it started recently.
    pub fn find(&self, key: &DownloadKey) -> Option<Arc<CountedDownload>> {
        self.current(|generations| generations.young.get(key).or(generations.old.get(key)).cloned())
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
    use env::time::sleep;

    use super::*;

    #[test]
    fn a_ticket_returns_in_its_cookie() {
        let read =
            |value: HeaderValue| DownloadTicket::of(&HeaderMap::from_iter([(http::header::COOKIE, value)]));
        assert_eq!(read(DownloadTicket(u128::MAX).cookie("/", true)), Some(DownloadTicket(u128::MAX)));
        assert_eq!(read(HeaderValue::from_static("cloudsync-download=")), None);
    }

    #[test]
    fn a_download_covers_its_own_content_up_to_an_allowance() {
        let (content, sent_max) = (ChunkId([1; 32]), allowance("/a.zip", 10));
        let download = CountedDownload::new(content, true);
        assert!(!download.covers(ChunkId([2; 32]), sent_max));
        assert_eq!((download.meter(19), download.covers(content, sent_max)), (0, true));
        assert_eq!((download.meter(1), download.covers(content, sent_max)), (19, false));
        assert_eq!(allowance("/a.mp3", 10), 180);
        assert_eq!(allowance("/a.mp4", LINK_PLAYER_SIZE_MAX), 3 * LINK_PLAYER_SIZE_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn a_started_download_may_continue_for_a_while() {
        let recent_downloads = RecentDownloads::default();
        let guest = |ticket| DownloadHolder::Guest(DownloadTicket(ticket));
        let download = |path: &str| (DeviceId(1), guest(1), path.to_owned());
        let counted = Arc::new(CountedDownload::new(ChunkId([1; 32]), true));
        recent_downloads.record(download("/a"), counted.clone());
        sleep(LINK_READER_TIME).await;
        assert!(recent_downloads.find(&download("/a")).is_some());
        assert!(recent_downloads.find(&download("/b")).is_none());
        assert!(recent_downloads.find(&(DeviceId(1), guest(2), "/a".to_owned())).is_none());
        sleep(LINK_READER_TIME).await;
        assert!(recent_downloads.find(&download("/a")).is_none());
        (0..3 * LINK_READER_COUNT_MAX)
            .for_each(|number| recent_downloads.record(download(&number.to_string()), counted.clone()));
        let generations = recent_downloads.0.lock().unwrap();
        assert!(generations.young.len() + generations.old.len() <= 2 * LINK_READER_COUNT_MAX);
    }
}
