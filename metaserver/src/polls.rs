//! Tracks long polls for namespace changes.
//!
//! Owns: the table of waiters, its limits, and waking only those whose namespace changed.
//! Knows nothing of: the content of changes, timeouts.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::sync::watch;
use types::{Error, Identity, NamespaceId, Result, Slot};

use crate::limits::{POLL_COUNT_MAX, POLL_RETRY_MS};

/// All waiters on this node. Clones share the table.
#[derive(Clone, Debug, Default)]
pub struct Polls(Arc<Mutex<Table>>);

#[derive(Debug, Default)]
struct Table {
    count: usize,
    /// Number of polls per caller; callers with none are omitted.
    callers: BTreeMap<Identity, usize>,
    /// A wake-up channel per namespace that has waiters.
    namespaces: BTreeMap<NamespaceId, watch::Sender<()>>,
    woken: u64,
}

/// One registered waiter.
#[derive(Debug)]
pub struct Poll {
    polls: Polls,
    caller: Identity,
    namespace: NamespaceId,
    /// `None` only while it is dropped.
    changed: Option<watch::Receiver<()>>,
}

impl Polls {
    /// Registers a waiter for future changes. `Busy` if the table is full or the caller would hold more
    /// entries than remain free.
    pub fn begin(&self, caller: &Identity, namespace: NamespaceId) -> Result<Poll> {
        let mut table = self.lock();
        let (free, own) = (
            env::budget::scaled_count(POLL_COUNT_MAX).saturating_sub(table.count),
            table.callers.get(caller).copied().unwrap_or(0),
        );
        if own >= free {
            let full = format!("{} long polls are pending here, {own} of them from {caller}", table.count);
            return Err(Error::busy(format!("{full}: ask again later"), POLL_RETRY_MS));
        }
        table.count += 1;
        *table.callers.entry(caller.clone()).or_default() += 1;
        let changed = table.namespaces.entry(namespace).or_insert_with(|| watch::channel(()).0).subscribe();
        Ok(Poll { polls: self.clone(), caller: caller.clone(), namespace, changed: Some(changed) })
    }

    /// Wakes the waiters on these namespaces.
    pub fn wake(&self, namespaces: &[NamespaceId]) {
        let mut table = self.lock();
        for namespace in namespaces {
            if let Some(waiting) = table.namespaces.get(namespace) {
                let count = waiting.receiver_count() as u64;
                waiting.send_replace(());
                table.woken += count;
            }
        }
    }

    /// Wakes the waiters on a slot's namespaces.
    pub fn wake_slot(&self, slot: Slot) {
        let namespaces =
            Vec::from_iter(self.lock().namespaces.keys().copied().filter(|id| id.slot() == slot));
        self.wake(&namespaces);
    }

    /// Wakes all waiters, for when the changes are unknown.
    pub fn wake_all(&self) {
        let namespaces: Vec<NamespaceId> = self.lock().namespaces.keys().copied().collect();
        self.wake(&namespaces);
    }

    /// Number of waiters.
    pub fn count(&self) -> usize {
        self.lock().count
    }

    /// Number of waiters on one namespace.
    pub fn count_on(&self, namespace: NamespaceId) -> usize {
        self.lock().namespaces.get(&namespace).map_or(0, watch::Sender::receiver_count)
    }

    /// Total number of wake-ups.
    pub fn woken(&self) -> u64 {
        self.lock().woken
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Poll {
    /// Returns when the namespace has changed since the wait began, or since the previous call returned.
    pub async fn changed(&mut self) {
        let changed = self.changed.as_mut().expect("only `drop` clears the receiver");
        changed.changed().await.expect("a namespace with waiters is listed");
    }
}

impl Drop for Poll {
    fn drop(&mut self) {
        let mut table = self.polls.lock();
        table.count -= 1;
        self.changed = None;
        if let Entry::Occupied(mut own) = table.callers.entry(self.caller.clone()) {
            *own.get_mut() -= 1;
            if *own.get() == 0 {
                own.remove();
            }
        }
        if table.namespaces.get(&self.namespace).is_some_and(|waiting| waiting.receiver_count() == 0) {
            table.namespaces.remove(&self.namespace);
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use types::ErrorKind;

    use super::*;

    fn user(n: usize) -> Identity {
        Identity::User(format!("user{n}"))
    }

    fn is_woken(poll: &mut Poll) -> bool {
        poll.changed().now_or_never().is_some()
    }

    #[test]
    fn a_change_wakes_its_waiters() {
        let polls = Polls::default();
        polls.wake(&[NamespaceId(1)]);
        let mut waiting: Vec<Poll> =
            [1, 1, 2].map(|namespace| polls.begin(&user(1), NamespaceId(namespace)).unwrap()).into();
        let mut woken = || waiting.iter_mut().map(is_woken).collect::<Vec<_>>();
        assert_eq!(woken(), [false, false, false], "earlier changes do not count");
        polls.wake(&[NamespaceId(1), NamespaceId(3)]);
        assert_eq!(woken(), [true, true, false]);
        assert_eq!(woken(), [false, false, false], "once per change");
        polls.wake_all();
        assert_eq!(woken(), [true, true, true]);
        assert_eq!((polls.count(), polls.woken()), (3, 5));
        waiting.clear();
        let table = polls.lock();
        assert_eq!((table.count, table.callers.len(), table.namespaces.len()), (0, 0, 0));
    }

    #[test]
    fn a_new_poll_is_always_admitted() {
        let polls = Polls::default();
        let take = |who: usize| {
            let rows = std::iter::from_fn(|| match polls.begin(&user(who), NamespaceId(1)) {
                Ok(poll) => Some(poll),
                Err(e) => {
                    assert_eq!(e.kind(), ErrorKind::Busy, "{e}");
                    None
                }
            });
            rows.collect::<Vec<_>>()
        };
        let first = take(1);
        let second = take(2);
        assert_eq!((first.len(), second.len()), (POLL_COUNT_MAX / 2, POLL_COUNT_MAX / 4));
        drop(first);
        assert!(take(2).len() > POLL_COUNT_MAX / 8, "a released entry can be reused");
    }
}
