//! Tracks downloads through shared links, so that resuming or seeking does not count as another download.
//!
//! Only whoever began a download may continue it. An address would not tell: many people can share one.

use std::collections::BTreeSet;
use std::sync::Mutex;

use env::Random;
use env::time::{Instant, now};
use http::{HeaderMap, HeaderValue};
use types::DeviceId;

use crate::limits::{LINK_READER_COUNT_MAX, LINK_READER_TIME};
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
    use env::time::sleep;

    use super::*;

    #[test]
    fn a_ticket_returns_in_its_cookie() {
        let read =
            |value: HeaderValue| DownloadTicket::of(&HeaderMap::from_iter([(http::header::COOKIE, value)]));
        assert_eq!(read(DownloadTicket(u128::MAX).cookie("/", true)), Some(DownloadTicket(u128::MAX)));
        assert_eq!(read(HeaderValue::from_static("cloudsync-download=")), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_started_download_may_continue_for_a_while() {
        let recent_downloads = RecentDownloads::default();
        let guest = |ticket| DownloadHolder::Guest(DownloadTicket(ticket));
        let download = |path: &str| (DeviceId(1), guest(1), path.to_owned());
        recent_downloads.record(download("/a"));
        sleep(LINK_READER_TIME).await;
        assert!(recent_downloads.has_started(&download("/a")));
        assert!(!recent_downloads.has_started(&download("/b")));
        assert!(!recent_downloads.has_started(&(DeviceId(1), guest(2), "/a".to_owned())));
        sleep(LINK_READER_TIME).await;
        assert!(!recent_downloads.has_started(&download("/a")));
        (0..3 * LINK_READER_COUNT_MAX)
            .for_each(|number| recent_downloads.record(download(&number.to_string())));
        let generations = recent_downloads.0.lock().unwrap();
        assert!(generations.young.len() + generations.old.len() <= 2 * LINK_READER_COUNT_MAX);
    }
}
