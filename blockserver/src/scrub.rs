//! Scrubs each disk completely within a month, or immediately on request.
//!
//! Damaged shards are marked lost and rebuilt like any other (I-DISK, I-HEAL).

use std::collections::BTreeMap;
use std::sync::Arc;

use env::time::Instant;
use proto::disks::{ControlScrub, ScrubMode, ScrubStatus, Scrubbed};
use segments::DiskStore;
use tracing::debug;
use types::{DiskId, Error, NodeId, Result};

use crate::disks::Disks;
use crate::limits::{SCRUB_PASS_TIME, SCRUB_PERIOD, SCRUB_STEP_MIN, SCRUB_STEP_SIZE};
use crate::scrubs::Scrubs;
use crate::throttle::RepairThrottle;

/// Verifies local disks in the background, yielding to user traffic.
pub(crate) struct Scrubber {
    node: NodeId,
    disks: Arc<Disks>,
    throttle: Arc<RepairThrottle>,
    scrubs: Scrubs,
}

/// Scrubs a server's disks until the server is dropped.
pub(crate) fn spawn(scrubber: &Arc<Scrubber>) {
    let this = Arc::downgrade(scrubber);
    env::task::spawn(async move {
        loop {
            let end = env::time::now() + SCRUB_PERIOD;
            {
                let Some(scrubber) = this.upgrade() else { return };
                let (scrubber, reports) = (&scrubber, scrubber.disks.reports());
                let all = scrubber.disks.open().into_iter().map(|(id, disk)| {
                    let used_bytes = reports.get(&id).map_or(0, |report| report.used_bytes);
                    async move {
                        if let Err(e) = scrubber.scrub(id, &disk, used_bytes, end).await {
                            debug!(disk = %id, "cannot scrub the disk at the moment: {e}");
                        }
                    }
                });
                futures::future::join_all(all).await;
            }
            env::time::sleep(end.saturating_duration_since(env::time::now())).await;
        }
    });
}

/// Number of bytes to scrub per period, so that a disk with this usage completes a pass on time.
fn bytes_per_period(used_bytes: u64) -> u64 {
    let periods = (SCRUB_PASS_TIME.as_secs() / SCRUB_PERIOD.as_secs()).max(1);
    if used_bytes == 0 { 0 } else { (used_bytes / periods).max(SCRUB_STEP_MIN) }
}

impl Scrubber {
    pub(crate) fn new(node: NodeId, disks: Arc<Disks>, throttle: Arc<RepairThrottle>) -> Self {
        Self { node, disks, throttle, scrubs: Scrubs::default() }
    }

    /// The mode and progress of each open disk.
    pub(crate) fn status(&self) -> BTreeMap<DiskId, ScrubStatus> {
        self.disks.open().into_keys().map(|id| (id, self.scrubs.control(id, None))).collect()
    }

    /// Scrubs one period's share of a disk, or as much as possible if a full pass was requested.
    async fn scrub(&self, id: DiskId, disk: &DiskStore, used_bytes: u64, end: Instant) -> Result<()> {
        let mut left = bytes_per_period(used_bytes);
        while env::time::now() < end {
            let is_full_pass = match self.scrubs.mode(id) {
                ScrubMode::Paused => return Ok(()),
                ScrubMode::Now => true,
                ScrubMode::Scheduled if left == 0 => return Ok(()),
                ScrubMode::Scheduled => false,
            };
            let budget = if is_full_pass { SCRUB_STEP_SIZE } else { left.min(SCRUB_STEP_SIZE) };
            self.throttle.wait_for_budget(budget).await;
            let progress = disk.scrub_step(budget).await?;
            left = left.saturating_sub(budget);
            self.scrubs.record(id, progress);
        }
        Ok(())
    }

    /// Applies an administrator's scrub command and returns the status.
    pub(crate) fn control_scrub(&self, request: ControlScrub) -> Result<Scrubbed> {
        let open = self.disks.open();
        if let Some(disk) = request.disk.filter(|disk| !open.contains_key(disk)) {
            return Err(Error::not_found(format!("disk {disk} is not open on node {}", self.node)));
        }
        let disks = open.into_keys().filter(|id| request.disk.is_none_or(|disk| disk == *id));
        Ok(Scrubbed { disks: disks.map(|id| (id, self.scrubs.control(id, request.mode))).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_verified_within_the_time_of_a_pass() {
        let periods = SCRUB_PASS_TIME.as_secs() / SCRUB_PERIOD.as_secs();
        assert_eq!(bytes_per_period(0), 0);
        assert_eq!(bytes_per_period(1), SCRUB_STEP_MIN);
        let large = 20_000_000_000_000;
        assert!(bytes_per_period(large) * (periods + 1) >= large && bytes_per_period(large) < large / 100);
    }
}
