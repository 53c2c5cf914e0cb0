//! Per-directory state of the disk manager.
//!
//! Owns: probe timing and open retries.
//! Knows nothing of: how findings are acted on.

use std::sync::Arc;

use env::time::{Duration, Instant};
use segments::DiskStore;
use types::DiskId;

use super::judge::{Finding, Use};
use crate::limits::{DISK_OPEN_PAUSE_MAX, DISK_OPEN_PAUSE_MIN, DISK_SILENCE_MAX};

/// A directory's probe result and current use.
#[derive(Debug, Default)]
pub struct DirState {
    /// The last probe result.
    found: Option<Finding>,
    /// Number and start time of the running probe.
    probe: Option<(u64, Instant)>,
    probe_count: u64,
    /// The directory's lifecycle stage.
    pub stage: Stage,
}

/// The directory's lifecycle stage.
#[derive(Debug, Default)]
pub enum Stage {
    /// Not in use.
    #[default]
    Idle,
    /// Its disk is being opened.
    Opening,
    /// Its disk is open and has no id yet.
    New(Arc<DiskStore>),
    /// Its disk is open, under this id.
    Open(Arc<DiskStore>, DiskId),
    /// Its disk could not be opened.
    Failed {
        /// The error message.
        why: String,
        /// Time of the next attempt.
        until: Instant,
        /// The backoff after the next failure.
        pause: Duration,
    },
}

impl DirState {
    /// Starts a probe and returns its number; `None` if one is already running.
    pub fn begin_probe(&mut self, now: Instant) -> Option<u64> {
        if self.probe.is_some() {
            return None;
        }
        self.probe_count += 1;
        self.probe = Some((self.probe_count, now));
        Some(self.probe_count)
    }

    /// Records a probe result, ignoring one that started before the last stage change.
    pub fn end_probe(&mut self, number: u64, found: Finding) {
        if self.probe.is_none_or(|(current, _)| current != number) {
            return;
        }
        self.probe = None;
        if self.found.as_ref() != Some(&found) && matches!(self.stage, Stage::Failed { .. }) {
            // The problem may have cleared.
            self.stage = Stage::Idle;
        }
        self.found = Some(found);
    }

    /// Changes the stage, which invalidates earlier probes.
    pub fn enter(&mut self, stage: Stage) {
        (self.found, self.probe, self.stage) = (None, None, stage);
    }

    /// The current finding, if any.
    pub fn finding(&self, now: Instant) -> Option<Finding> {
        if self.is_silent(now) { Some(Finding::Silent) } else { self.found.clone() }
    }

    /// Whether the running probe has hung.
    pub fn is_silent(&self, now: Instant) -> bool {
        self.probe.is_some_and(|(_, since)| now.saturating_duration_since(since) > DISK_SILENCE_MAX)
    }

    /// The current use. A failure is reported until the retry is due.
    pub fn used(&self, now: Instant) -> Option<Use> {
        match &self.stage {
            Stage::Idle => None,
            Stage::Opening | Stage::New(_) => Some(Use::Opening),
            Stage::Open(store, _) => Some(Use::Open(store.uuid())),
            Stage::Failed { why, until, .. } => (now < *until).then(|| Use::Failed(why.clone())),
        }
    }

    /// Starts opening. Returns the backoff to use if it fails.
    pub fn begin_open(&mut self) -> Duration {
        match std::mem::replace(&mut self.stage, Stage::Opening) {
            Stage::Failed { pause, .. } => pause,
            _ => DISK_OPEN_PAUSE_MIN,
        }
    }

    /// Records a failed open.
    pub fn fail(&mut self, now: Instant, why: String, pause: Duration) {
        let (until, pause) = (now + pause, (pause * 2).min(DISK_OPEN_PAUSE_MAX));
        self.stage = Stage::Failed { why, until, pause };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn probe(dir_state: &mut DirState, now: Instant, found: Finding) {
        let number = dir_state.begin_probe(now).expect("no probe is running");
        dir_state.end_probe(number, found);
    }

    #[test]
    fn a_hung_probe_counts_as_silent() {
        let (mut dir_state, start) = (DirState::default(), env::time::now());
        probe(&mut dir_state, start, Finding::Absent);
        assert_eq!(dir_state.finding(start), Some(Finding::Absent));
        let number = dir_state.begin_probe(start).unwrap();
        assert_eq!(dir_state.begin_probe(start), None, "one at a time");
        assert_eq!(dir_state.finding(start + DISK_SILENCE_MAX), Some(Finding::Absent));
        let late = start + DISK_SILENCE_MAX * 2;
        assert_eq!(dir_state.finding(late), Some(Finding::Silent));
        dir_state.end_probe(number, Finding::Absent);
        assert_eq!(dir_state.finding(late), Some(Finding::Absent));
    }

    #[test]
    fn observations_from_before_a_change_are_ignored() {
        let (mut dir_state, now) = (DirState::default(), env::time::now());
        probe(&mut dir_state, now, Finding::Empty);
        let before = dir_state.begin_probe(now).unwrap();
        dir_state.enter(Stage::Idle);
        assert_eq!(dir_state.finding(now), None);
        dir_state.end_probe(before, Finding::Empty);
        assert_eq!(dir_state.finding(now), None);
        let after = dir_state.begin_probe(now).unwrap();
        dir_state.end_probe(before, Finding::Empty);
        assert_eq!(dir_state.finding(now), None);
        dir_state.end_probe(after, Finding::Absent);
        assert_eq!(dir_state.finding(now), Some(Finding::Absent));
    }

    #[test]
    fn opening_backs_off_and_retries_at_once_after_a_change() {
        let (mut dir_state, mut now) = (DirState::default(), env::time::now());
        let mut pauses = Vec::new();
        probe(&mut dir_state, now, Finding::Empty);
        for _ in 0..10 {
            let pause = dir_state.begin_open();
            assert_eq!(dir_state.used(now), Some(Use::Opening));
            dir_state.fail(now, "x".into(), pause);
            assert_eq!(dir_state.used(now), Some(Use::Failed("x".into())));
            now += pause;
            assert_eq!(dir_state.used(now), None);
            pauses.push(pause);
        }
        assert!(pauses.is_sorted() && pauses[0] == DISK_OPEN_PAUSE_MIN && pauses[9] == DISK_OPEN_PAUSE_MAX);
        probe(&mut dir_state, now, Finding::Empty);
        assert!(matches!(dir_state.stage, Stage::Failed { .. }), "nothing has changed");
        probe(&mut dir_state, now, Finding::Absent);
        assert_eq!(dir_state.begin_open(), DISK_OPEN_PAUSE_MIN);
    }
}
