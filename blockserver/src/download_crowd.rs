//! Recognises a crowd of downloading devices, and spreads the return of those that get no turn (decision 0069). Pure.

use std::collections::VecDeque;
use std::net::SocketAddr;

use env::time::{Duration, Instant};
use net::CROWD_COUNT_MIN;
use proto::transfer::DownloadGrant;

use crate::limits::{DOWNLOAD_ASK_FACTOR, DOWNLOAD_CROWD_TIME, DOWNLOAD_DEFERRAL_TIMES};

#[derive(Debug, Default)]
pub(crate) struct DownloadCrowd {
    /// The latest devices, each once, and the newest first.
    askers: VecDeque<(SocketAddr, Instant)>,
    /// When the last idle device that was sent away returns, and the last one in use.
    returns: [Option<Instant>; 2],
}

impl DownloadCrowd {
    /// Counts a request, and returns whether the device is one of a crowd.
    pub(crate) fn joins(&mut self, now: Instant, device: SocketAddr) -> bool {
        self.askers.retain(|(other, asked)| *other != device && *asked + DOWNLOAD_CROWD_TIME > now);
        self.askers.push_front((device, now));
        self.askers.truncate(CROWD_COUNT_MIN);
        self.askers.len() == CROWD_COUNT_MIN
    }

    /// Sends a device away until those before it have asked again. Turns are `turn_gap` apart.
    pub(crate) fn defer(&mut self, now: Instant, is_in_use: bool, turn_gap: Duration) -> DownloadGrant {
        let (last, (least, most)) = (&mut self.returns[usize::from(is_in_use)], DOWNLOAD_DEFERRAL_TIMES);
        let wait = (last.unwrap_or(now) + turn_gap / DOWNLOAD_ASK_FACTOR)
            .saturating_duration_since(now)
            .clamp(least, most);
        *last = Some(now + wait);
        DownloadGrant::AskAgainIn(wait.as_millis() as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_is_many_devices_at_one_time() {
        let (mut crowd, now) = (DownloadCrowd::default(), env::time::now());
        let device = |port| SocketAddr::from(([127, 0, 0, 1], port));
        assert!((0..1000).all(|request| !crowd.joins(now, device(request % 63))));
        assert!(crowd.joins(now, device(63)) && crowd.joins(now, device(0)));
        assert!(!crowd.joins(now + DOWNLOAD_CROWD_TIME, device(64)));
    }

    #[test]
    fn deferred_devices_return_one_by_one_and_those_in_use_first() {
        let (mut crowd, now) = (DownloadCrowd::default(), env::time::now());
        let mut defer = |is_in_use, gap| crowd.defer(now, is_in_use, Duration::from_millis(gap));
        let grants = [defer(false, 20), defer(false, 20), defer(false, 2), defer(true, 20)];
        assert_eq!(grants, [1000, 1010, 1011, 1000].map(DownloadGrant::AskAgainIn));
    }
}
