//! Tracks downloads through shared links, so that resuming or seeking does not count as another download.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Mutex;

use env::time::{Instant, now};
use types::DeviceId;

use crate::limits::{LINK_READER_COUNT_MAX, LINK_READER_TIME};

/// A download's link, client address and path.
pub type Reader = (DeviceId, IpAddr, String);

/// The current and previous generation of downloads.
#[derive(Debug, Default)]
pub struct Readers(Mutex<Lists>);

#[derive(Debug, Default)]
struct Lists {
    young: BTreeSet<Reader>,
    old: BTreeSet<Reader>,
    started: Option<Instant>,
}

impl Readers {
    /// Records the start of a download.
    pub fn note(&self, reader: Reader) {
        self.current(|lists| lists.young.insert(reader));
    }

    /// Whether this download started recently and may continue.
    pub fn has_started(&self, reader: &Reader) -> bool {
        self.current(|lists| lists.young.contains(reader) || lists.old.contains(reader))
    }

    fn current<T>(&self, action: impl FnOnce(&mut Lists) -> T) -> T {
        let mut lists = self.0.lock().expect("lock poisoned");
        let age = lists.started.get_or_insert_with(now).elapsed();
        if age >= LINK_READER_TIME || lists.young.len() >= LINK_READER_COUNT_MAX {
            lists.old = std::mem::take(&mut lists.young);
            if age >= LINK_READER_TIME * 2 {
                lists.old.clear();
            }
            lists.started = Some(now());
        }
        action(&mut lists)
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use env::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_started_download_may_continue_for_a_while() {
        let readers = Readers::default();
        let reader = |path: &str| (DeviceId(1), Ipv4Addr::LOCALHOST.into(), path.to_owned());
        readers.note(reader("/a"));
        sleep(LINK_READER_TIME).await;
        assert!(readers.has_started(&reader("/a")));
        assert!(!readers.has_started(&reader("/b")));
        sleep(LINK_READER_TIME).await;
        assert!(!readers.has_started(&reader("/a")));
        (0..3 * LINK_READER_COUNT_MAX).for_each(|number| readers.note(reader(&number.to_string())));
        let lists = readers.0.lock().unwrap();
        assert!(lists.young.len() + lists.old.len() <= 2 * LINK_READER_COUNT_MAX);
    }
}
