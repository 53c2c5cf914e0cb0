//! In-memory change feed of a partition: the latest change of each namespace.
//!
//! Owns: reporting either every change since a caller's last request, or a gap.
//! Knows nothing of: the content of changes, callers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::watch;
use types::{NamespaceId, Slot};

use crate::limits::{FEED_COUNT_MAX, FEED_PAGE_COUNT_MAX};

/// The change feed of one replica. Clones share state.
#[derive(Clone, Debug, Default)]
pub struct Feed(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    recent: Mutex<Recent>,
    /// Log index of the last recorded command.
    newest: watch::Sender<u64>,
}

#[derive(Debug, Default)]
struct Recent {
    /// Each namespace once, at its last change.
    changes: BTreeSet<(u64, NamespaceId)>,
    positions: BTreeMap<NamespaceId, u64>,
    /// The last change of each slot's alarms.
    alarms: BTreeMap<Slot, u64>,
    /// Changes up to this index may be missing; `None` before the first is recorded.
    floor: Option<u64>,
}

/// The changes after a log index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Changes {
    /// The last index covered.
    pub index: u64,
    /// The changed namespaces, without duplicates.
    pub namespaces: Vec<NamespaceId>,
    /// Others may have changed, too.
    pub has_gap: bool,
}

impl Feed {
    /// Records the namespaces changed by the command at this index.
    pub fn note(&self, index: u64, changed: &[NamespaceId]) {
        let mut recent = self.recent();
        recent.floor.get_or_insert(index.saturating_sub(1));
        for id in changed {
            if let Some(before) = recent.positions.insert(*id, index) {
                recent.changes.remove(&(before, *id));
            }
            recent.changes.insert((index, *id));
        }
        while recent.changes.len() > FEED_COUNT_MAX {
            let Some((position, id)) = recent.changes.pop_first() else { break };
            recent.positions.remove(&id);
            recent.floor = recent.floor.max(Some(position));
        }
        drop(recent);
        self.0.newest.send_replace(index);
    }

    /// Records the slots whose alarms the command at this index has changed. [`Feed::note`] must follow.
    pub fn note_alarms(&self, index: u64, slots: &[Slot]) {
        self.recent().alarms.extend(slots.iter().map(|slot| (*slot, index)));
    }

    /// The slots whose alarms have changed after an index.
    pub fn alarms_after(&self, after: u64) -> Vec<Slot> {
        self.recent().alarms.iter().filter(|(_, index)| **index > after).map(|(slot, _)| *slot).collect()
    }

    /// Wakes the subscribers for news that is in no command.
    pub fn ring(&self) {
        self.0.newest.send_modify(|_| {});
    }

    /// Reports a gap to every caller who has not seen the command at this index.
    pub fn interrupt(&self, index: u64) {
        self.recent().floor = Some(index);
    }

    /// Clears the feed after the replica's state was replaced.
    pub fn reset(&self) {
        *self.recent() = Recent::default();
    }

    /// Subscribes to new changes.
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.0.newest.subscribe()
    }

    /// Returns a page of changes after an index. `applied` is the replica's applied index.
    pub fn after(&self, after: u64, applied: u64) -> Changes {
        let newest = *self.0.newest.borrow();
        let mut recent = self.recent();
        let floor = *recent.floor.get_or_insert(applied);
        let has_gap = after < floor;
        let start = (after.saturating_add(1), NamespaceId(0));
        let mut changes: Vec<_> =
            recent.changes.range(start..).take(FEED_PAGE_COUNT_MAX + 1).copied().collect();
        let mut index = newest.max(floor).max(after);
        if changes.len() > FEED_PAGE_COUNT_MAX {
            // Never split one command's changes across pages.
            let next = changes.last().map_or(index, |(position, _)| *position);
            changes.retain(|(position, _)| *position < next);
            index = next - 1;
        }
        // Stop at the index read above; the next command may already be recorded.
        changes.retain(|(position, _)| *position <= index);
        Changes { index, namespaces: changes.into_iter().map(|(_, id)| id).collect(), has_gap }
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.0.recent.lock().expect("lock poisoned")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(feed: &Feed, after: u64) -> (u64, Vec<u64>, bool) {
        let Changes { index, namespaces, has_gap } = feed.after(after, 7);
        (index, namespaces.into_iter().map(|id| id.0).collect(), has_gap)
    }

    #[test]
    fn a_caller_learns_of_each_change_once() {
        let feed = Feed::default();
        assert_eq!(found(&feed, 0), (7, vec![], true), "changes from before the feed started are unknown");
        assert_eq!(found(&feed, 7), (7, vec![], false));
        let note = |index, ids: &[u64]| {
            feed.note(index, &ids.iter().map(|id| NamespaceId(*id)).collect::<Vec<_>>());
        };
        note(8, &[1, 2]);
        note(9, &[]);
        note(10, &[2]);
        assert_eq!(found(&feed, 7), (10, vec![1, 2], false));
        assert_eq!(found(&feed, 8), (10, vec![2], false));
        assert_eq!(found(&feed, 10), (10, vec![], false));
        assert_eq!(found(&feed, 3), (10, vec![1, 2], true), "changes before 8 are unknown");
        feed.reset();
        assert_eq!(found(&feed, 3), (10, vec![], true));
    }

    #[test]
    fn an_expired_position_is_a_gap() {
        let feed = Feed::default();
        let count = FEED_COUNT_MAX as u64;
        (1..=count + 5).for_each(|index| feed.note(index, &[NamespaceId(index)]));
        assert!(feed.after(4, 0).has_gap);
        let (mut after, mut seen) = (5, Vec::new());
        while after < count + 5 {
            let Changes { index, namespaces, has_gap } = feed.after(after, 0);
            assert!(!has_gap && index > after && namespaces.len() <= FEED_PAGE_COUNT_MAX);
            seen.extend(namespaces.into_iter().map(|id| id.0));
            after = index;
        }
        assert_eq!(seen, (6..=count + 5).collect::<Vec<_>>());
    }
}
