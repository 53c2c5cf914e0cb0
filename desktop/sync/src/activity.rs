//! What sync is doing and has just done, for the status. Pure.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use env::time::Instant;
use types::Millis;

use crate::item::ItemId;
use crate::limits::{ACTIVITY_COUNT_MAX, PROGRESS_PERIOD};
use crate::status::{ActiveTransfer, ActivityKind, RecentChange};

/// A transfer in the background.
#[derive(Debug)]
pub struct RunningTransfer {
    /// Relative to the folder.
    pub path: String,
    /// The file's size in bytes.
    pub size: u64,
    /// False for a download.
    pub is_upload: bool,
    /// The bytes that the other side has. The transfer adds to it.
    pub done: Arc<AtomicU64>,
    /// When it began.
    pub started: Instant,
}

impl RunningTransfer {
    /// Its progress at `now`.
    pub fn at(&self, now: Instant) -> ActiveTransfer {
        let done = self.done.load(Ordering::Relaxed).min(self.size);
        let time = now.saturating_duration_since(self.started);
        let seconds_left = (done > 0 && time >= PROGRESS_PERIOD)
            .then(|| (time.as_secs_f64() * (self.size - done) as f64 / done as f64).ceil() as u64);
        ActiveTransfer {
            path: self.path.clone(),
            size: self.size,
            is_upload: self.is_upload,
            done,
            seconds_left,
        }
    }
}

/// The latest changes. One in the cluster is listed only once the cluster has confirmed it.
#[derive(Debug, Default)]
pub struct ActivityLog {
    recent: VecDeque<RecentChange>,
    expected: BTreeMap<ItemId, (String, ActivityKind)>,
}

impl ActivityLog {
    /// Lists a change.
    pub fn add(&mut self, activity: RecentChange) {
        // A merge or a conflict ends in a download, which must not push it out of sight.
        if self.recent.len() == ACTIVITY_COUNT_MAX {
            let is_routine = |old: &RecentChange| !old.kind.is_notable();
            let older = self.recent.iter().rposition(is_routine).filter(|at| *at >= ACTIVITY_COUNT_MAX / 2);
            self.recent.remove(older.unwrap_or(ACTIVITY_COUNT_MAX - 1));
        }
        self.recent.push_front(activity);
    }

    /// Notes a change that is being sent.
    pub fn expect(&mut self, id: ItemId, path: String, kind: ActivityKind) {
        self.expected.insert(id, (path, kind));
    }

    /// Lists the change that was sent for an item.
    pub fn confirm(&mut self, id: ItemId, time: Millis) {
        if let Some((path, kind)) = self.expected.remove(&id) {
            self.add(RecentChange { time, path, kind });
        }
    }

    /// Forgets the change that was sent for an item.
    pub fn abandon(&mut self, id: ItemId) {
        self.expected.remove(&id);
    }

    /// Newest first.
    pub fn recent(&self) -> Vec<RecentChange> {
        self.recent.iter().cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use env::time::Duration;

    use super::*;

    #[test]
    fn the_time_left_follows_the_speed_so_far() {
        let (started, done) = (env::time::now(), Arc::new(AtomicU64::new(25)));
        let transfer = RunningTransfer { path: String::new(), size: 100, is_upload: true, done, started };
        let left = |seconds| transfer.at(started + Duration::from_secs(seconds)).seconds_left;
        assert_eq!([left(0), left(10)], [None, Some(30)]);
    }

    #[test]
    fn routine_changes_do_not_push_out_a_merge() {
        let mut log = ActivityLog::default();
        let kinds = [ActivityKind::Merged].into_iter().chain([ActivityKind::Downloaded; 200]);
        kinds.for_each(|kind| log.add(RecentChange { time: Millis(0), path: String::new(), kind }));
        assert_eq!(
            (log.recent().len(), log.recent().pop().unwrap().kind),
            (ACTIVITY_COUNT_MAX, ActivityKind::Merged)
        );
    }
}
