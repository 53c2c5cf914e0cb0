//! Staggers background downloads so that together they keep to a node's budget (decision 0047).
//!
//! Owns: two queues, each represented only by its end time. Devices in use wait for each other; idle devices
//! wait for all devices. Grants are never revoked, so both kinds together can briefly use twice the budget.
//! Pure.

use std::num::NonZeroU64;

use env::time::{Duration, Instant};
use proto::transfer::DownloadGrant;

use crate::limits::{DOWNLOAD_BURST_TIME, DOWNLOAD_QUEUE_TIME_MAX};

#[derive(Debug)]
pub(crate) struct DownloadSchedule {
    /// Bytes per second; `None` is unlimited.
    rate: Option<NonZeroU64>,
    in_use_end: Instant,
    all_end: Instant,
}

impl DownloadSchedule {
    pub(crate) fn new(rate: Option<NonZeroU64>, now: Instant) -> Self {
        Self { rate, in_use_end: now, all_end: now }
    }

    pub(crate) fn grant(&mut self, now: Instant, size: u32, is_in_use: bool) -> DownloadGrant {
        let Some(rate) = self.rate else { return DownloadGrant::StartIn(0) };
        let queue_end = if is_in_use { self.in_use_end } else { self.all_end };
        let wait = queue_end.saturating_duration_since(now + DOWNLOAD_BURST_TIME);
        if wait > DOWNLOAD_QUEUE_TIME_MAX {
            return DownloadGrant::AskAgainIn(DOWNLOAD_QUEUE_TIME_MAX.as_millis() as u32 / 2);
        }
        let cost = Duration::from_nanos(u64::from(size) * 1_000_000_000 / rate);
        self.all_end = self.all_end.max(now) + cost;
        if is_in_use {
            self.in_use_end = self.in_use_end.max(now) + cost;
        }
        DownloadGrant::StartIn(wait.as_millis() as u32)
    }
}

#[cfg(test)]
mod tests {
    use DownloadGrant::{AskAgainIn, StartIn};

    use super::*;

    /// Each request is its time in seconds, its size and whether the device is in use.
    #[track_caller]
    fn check(rate: u64, requests: &[(u64, u32, bool)], want: &[DownloadGrant]) {
        let start = env::time::now();
        let mut schedule = DownloadSchedule::new(NonZeroU64::new(rate), start);
        let grant = |&(at, size, is_in_use)| schedule.grant(start + Duration::from_secs(at), size, is_in_use);
        assert_eq!(Vec::from_iter(requests.iter().map(grant)), want);
    }

    #[test]
    fn starts_follow_the_budget() {
        check(1000, &[(0, 1000, false); 3], &[StartIn(0), StartIn(900), StartIn(1900)]);
        check(1000, &[(0, 1000, false), (60, 1000, false), (60, 1, false)], &[0, 0, 900].map(StartIn));
        check(0, &[(0, u32::MAX, false); 2], &[StartIn(0); 2]);
    }

    #[test]
    fn devices_in_use_go_first() {
        let requests = [(0, 5000, false), (0, 1000, true), (0, 1000, true), (0, 1000, false)];
        check(1000, &requests, &[0, 0, 900, 6900].map(StartIn));
    }

    #[test]
    fn a_full_queue_reserves_nothing() {
        let requests = [(0, 25_000, false), (0, 1000, false), (10, 1000, false)];
        check(1000, &requests, &[StartIn(0), AskAgainIn(10_000), StartIn(14_900)]);
    }
}
