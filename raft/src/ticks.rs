//! Pauses a group's election timer while it cannot expire.
//!
//! openraft wakes every group five times per heartbeat to check that timer, which is most of the work of an idle node.

use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use env::time::{Instant, now};

use crate::config::HostConfig;
use crate::machine::Raft;

/// Decides whether a group needs its ticks.
#[derive(Debug)]
pub struct Ticks {
    /// Silence after which ticks resume. It is checked once per heartbeat, so they resume a heartbeat before the earliest
    /// election.
    silence: Duration,
    heard: Mutex<Option<Instant>>,
}

impl Ticks {
    pub fn new(config: &HostConfig) -> Self {
        let silence = Duration::from_millis(config.election_ms.start.saturating_sub(2 * config.heartbeat_ms));
        Self { silence, heard: Mutex::default() }
    }

    /// Records that a leader's request, which arrived at `time`, has reset the election timer.
    pub fn note_leader(&self, time: Instant) {
        *self.heard() = Some(time);
    }

    /// Pauses or resumes the ticks. Call it once per heartbeat.
    pub fn adjust(&self, raft: &Raft) {
        let is_led = self.heard().is_some_and(|heard| now() < heard + self.silence);
        raft.runtime_config().tick(!is_led && !raft.is_leader());
    }

    fn heard(&self) -> MutexGuard<'_, Option<Instant>> {
        self.heard.lock().expect("lock poisoned")
    }
}
