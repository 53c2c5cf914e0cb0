//! Events that have not been announced yet. They are kept in memory only: notifications are best effort.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use env::time::Instant;
use types::{NamespaceId, Principal, Seq};

use crate::limits::{PUSH_BACKLOG_COUNT_MAX, PUSH_QUIET_PERIOD};

/// Queues new grants and coalesces changes per folder.
#[derive(Debug, Default)]
pub struct Backlog(Mutex<Unannounced>);

#[derive(Debug, Default)]
struct Unannounced {
    grants: Vec<(NamespaceId, Principal)>,
    /// For each folder in its quiet period: when the period ends, and the last journal position announced.
    quiet: BTreeMap<NamespaceId, (Instant, Seq)>,
}

impl Backlog {
    /// Records that a folder was shared with these people and groups.
    pub fn add_grants(&self, folder: NamespaceId, grantees: impl Iterator<Item = Principal>) {
        let grants = &mut self.lock().grants;
        let free = PUSH_BACKLOG_COUNT_MAX - grants.len();
        grants.extend(grantees.take(free).map(|grantee| (folder, grantee)));
    }

    /// Removes and returns the queued grants.
    pub fn take_grants(&self) -> BTreeMap<NamespaceId, BTreeSet<Principal>> {
        let grants = std::mem::take(&mut self.lock().grants);
        let mut by_folder = BTreeMap::<_, BTreeSet<_>>::new();
        for (folder, grantee) in grants {
            by_folder.entry(folder).or_default().insert(grantee);
        }
        by_folder
    }

    /// Returns the folders whose journals should be read now: those that changed outside a quiet period, and those whose
    /// quiet period has ended. The latter come with the last position announced.
    pub fn due(&self, changed: Vec<NamespaceId>, now: Instant) -> Vec<(NamespaceId, Option<Seq>)> {
        let quiet = &mut self.lock().quiet;
        let idle = changed.into_iter().filter(|folder| !quiet.contains_key(folder));
        let mut due: Vec<_> = idle.map(|folder| (folder, None)).collect();
        quiet.retain(|folder, (end, announced)| {
            if *end <= now {
                due.push((*folder, Some(*announced)));
            }
            *end > now
        });
        due
    }

    /// Holds back further changes to a folder. Returns false if the backlog is full; the event must then be dropped.
    pub fn start_quiet_period(&self, folder: NamespaceId, announced: Seq, now: Instant) -> bool {
        let quiet = &mut self.lock().quiet;
        let fits = quiet.len() < PUSH_BACKLOG_COUNT_MAX;
        if fits {
            quiet.insert(folder, (now + PUSH_QUIET_PERIOD, announced));
        }
        fits
    }

    fn lock(&self) -> MutexGuard<'_, Unannounced> {
        self.0.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_during_the_quiet_period_are_due_once_at_its_end() {
        let (backlog, start) = (Backlog::default(), env::time::now());
        let (busy, other) = (NamespaceId(1), NamespaceId(2));
        assert_eq!(backlog.due(vec![busy], start), [(busy, None)]);
        assert!(backlog.start_quiet_period(busy, Seq(5), start));
        assert_eq!(backlog.due(vec![busy, other], start + PUSH_QUIET_PERIOD / 2), [(other, None)]);
        assert_eq!(backlog.due(vec![busy], start + PUSH_QUIET_PERIOD), [(busy, Some(Seq(5)))]);
        assert_eq!(backlog.due(vec![], start + PUSH_QUIET_PERIOD * 2), []);
    }
}
