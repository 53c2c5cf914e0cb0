//! Decides which item is planned next, so that the work follows the changes and not the folder's size. Pure.

use std::collections::{BTreeMap, BTreeSet};

use env::time::{Duration, Instant};
use rules::refusal::Refusal;
use types::Error;

use crate::item::ItemId;
use crate::limits::{
    LOCKED_RETRY_DELAY_MAX, QUIET_RETRY_COUNT_MAX, RETRY_DELAY_MAX, RETRY_DELAY_MIN, URGENT_COUNT_MAX,
};

/// A resource or approval that many items can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitReason {
    /// Capacity in a commit request.
    Commit,
    /// A slot for a small transfer.
    SmallTransfer,
    /// A slot for a large transfer.
    LargeTransfer,
    /// The go-ahead for deletions in the cluster.
    Deletion,
    /// The journal of a shared folder.
    Journal,
    /// The earlier steps in a Git repository, above all its objects.
    GitObjects,
    /// The user's answer to an alarm.
    Alarm,
}

#[derive(Debug, Default)]
struct Retry {
    failures: u32,
    due: Option<Instant>,
    /// Set once the user should know.
    problem: Option<String>,
    /// A quota caused the latest failure.
    lacks_room: bool,
    is_blocked: bool,
    /// Its delay was ended early, so the problem may be gone.
    is_doubted: bool,
}

/// The items that need attention, by what they wait for.
#[derive(Debug, Default)]
pub struct Schedule {
    urgent: BTreeSet<ItemId>,
    backlog: BTreeSet<ItemId>,
    /// Pairs of an item and one that waits for it.
    waiting: BTreeSet<(ItemId, ItemId)>,
    /// The pairs in which the waiting item can be part of a deadlock.
    contested: BTreeSet<(ItemId, ItemId)>,
    held: [BTreeSet<ItemId>; 7],
    retries: BTreeMap<ItemId, Retry>,
    timers: BTreeSet<(Instant, ItemId)>,
    /// Something has changed since the waiting items were last planned.
    needs_sweep: bool,
}

impl Schedule {
    /// Reschedules these items and those that wait for them.
    pub fn wake(&mut self, ids: &[ItemId]) {
        self.needs_sweep |= !ids.is_empty();
        let waiters = |id: &ItemId| self.waiting.range((*id, ItemId(i64::MIN))..=(*id, ItemId(i64::MAX)));
        let woken: Vec<_> = ids.iter().flat_map(waiters).copied().collect();
        woken.iter().for_each(|pair| _ = self.waiting.remove(pair));
        let queue =
            if ids.len() + woken.len() <= URGENT_COUNT_MAX { &mut self.urgent } else { &mut self.backlog };
        queue.extend(ids.iter().copied().chain(woken.into_iter().map(|(_, id)| id)));
    }

    /// Like [`Schedule::wake`], for changes by users, which also end a retry delay.
    pub fn wake_changed(&mut self, ids: &[ItemId]) {
        ids.iter().for_each(|id| self.end_delay(*id));
        self.wake(ids);
    }

    /// The next item to plan. Bulk work is handed out only if `takes_backlog`.
    pub fn next(&mut self, now: Instant, takes_backlog: bool) -> Option<ItemId> {
        while let Some((_, id)) = self.timers.first().copied().filter(|(due, _)| *due <= now) {
            self.set_due(id, None);
            self.backlog.insert(id);
        }
        loop {
            let id =
                self.urgent.pop_first().or_else(|| takes_backlog.then(|| self.backlog.pop_first())?)?;
            self.backlog.remove(&id);
            self.held.iter_mut().for_each(|held| _ = held.remove(&id));
            if self.retries.get(&id).is_none_or(|retry| retry.due.is_none()) {
                return Some(id);
            }
        }
    }

    /// Parks an item until `other` changes.
    pub fn wait(&mut self, id: ItemId, other: ItemId) {
        self.contested.insert((other, id));
        self.waiting.insert((other, id));
    }

    /// Parks a new item until its directory changes. Sweeps skip it, since there can be very many.
    pub fn wait_for_parent(&mut self, id: ItemId, parent: ItemId) {
        self.waiting.insert((parent, id));
    }

    /// Plans the waiting items again if anything has changed. A deadlock can close without a change to the item
    /// that must break it. Returns whether there is new work.
    pub fn sweep(&mut self) -> bool {
        if std::mem::take(&mut self.needs_sweep) {
            let pairs =
                std::mem::take(&mut self.contested).into_iter().filter(|pair| self.waiting.remove(pair));
            self.backlog.extend(pairs.map(|(_, id)| id));
        }
        !self.backlog.is_empty()
    }

    /// Parks an item until [`Schedule::release`].
    pub fn hold(&mut self, id: ItemId, hold: WaitReason) {
        self.held[hold as usize].insert(id);
    }

    /// The items that wait for this.
    pub fn held(&self, hold: WaitReason) -> &BTreeSet<ItemId> {
        &self.held[hold as usize]
    }

    /// Reschedules up to `count` held items.
    pub fn release(&mut self, hold: WaitReason, count: usize) {
        let held = &mut self.held[hold as usize];
        let queue = if count == usize::MAX { &mut self.backlog } else { &mut self.urgent };
        queue.extend(std::iter::from_fn(|| held.pop_first()).take(count));
    }

    /// Parks an item until `due`. A problem that may be gone is not reported until it shows again.
    pub fn postpone(&mut self, id: ItemId, due: Instant) {
        let retry = self.retries.entry(id).or_default();
        if retry.is_doubted {
            retry.problem = None;
        }
        self.set_due(id, Some(due));
    }

    /// Retries an item after a growing delay. A lost race or a network error is reported only if it persists.
    pub fn fail(&mut self, id: ItemId, now: Instant, error: &Error) {
        let retry = self.retries.entry(id).or_default();
        // The time that an item has waited for something else does not lengthen its next delays.
        retry.failures = if std::mem::take(&mut retry.is_blocked) { 1 } else { retry.failures + 1 };
        retry.is_doubted = false;
        let refusal = Refusal::of(error);
        let (is_quiet, is_locked) = (refusal.is_passing(), refusal == Refusal::Locked);
        retry.lacks_room = refusal == Refusal::NoRoom;
        retry.problem =
            (!is_quiet || retry.failures > QUIET_RETRY_COUNT_MAX).then(|| error.message().to_owned());
        let due =
            now + backoff(retry.failures, if is_locked { LOCKED_RETRY_DELAY_MAX } else { RETRY_DELAY_MAX });
        self.set_due(id, Some(due));
    }

    /// Like [`Schedule::fail`], for an item that waits for a user or another program.
    pub fn block(&mut self, id: ItemId, now: Instant, text: String) {
        self.retries.entry(id).or_default().is_blocked = false;
        self.fail(id, now, &Error::conflict(text));
        self.retries.entry(id).or_default().is_blocked = true;
    }

    /// Ends the report of what an item was blocked by. Other failures keep their delay.
    pub fn unblock(&mut self, id: ItemId) {
        if self.retries.get(&id).is_some_and(|retry| retry.is_blocked) {
            self.succeed(id);
        }
    }

    /// Forgets an item's failures.
    pub fn succeed(&mut self, id: ItemId) {
        self.set_due(id, None);
        self.retries.remove(&id);
    }

    /// Ends all retry delays.
    pub fn retry_now(&mut self) {
        while let Some((_, id)) = self.timers.first().copied() {
            self.end_delay(id);
            self.backlog.insert(id);
        }
    }

    /// When the next delay ends.
    pub fn next_due(&self) -> Option<Instant> {
        self.timers.first().map(|(due, _)| *due)
    }

    /// Whether [`Schedule::next`] has something to hand out.
    pub fn has_work(&self, takes_backlog: bool) -> bool {
        !self.urgent.is_empty() || (takes_backlog && !self.backlog.is_empty())
    }

    /// Whether an item is delayed for a reason that should pass by itself.
    pub fn has_quiet_delays(&self) -> bool {
        self.retries.values().any(|retry| retry.due.is_some() && retry.problem.is_none())
    }

    /// Whether an item keeps failing.
    pub fn has_problem(&self, id: ItemId) -> bool {
        self.retries.get(&id).is_some_and(|retry| retry.problem.is_some())
    }

    /// The items that keep failing, with the cause.
    pub fn problems(&self) -> impl Iterator<Item = (ItemId, &str)> {
        self.retries.iter().filter_map(|(id, retry)| Some((*id, retry.problem.as_deref()?)))
    }

    /// Whether an item is waiting for room in a quota.
    pub fn lacks_room(&self) -> bool {
        self.retries.values().any(|retry| retry.lacks_room)
    }

    /// The number of scheduled items. One that waits for two things counts twice.
    pub fn len(&self) -> usize {
        let held: usize = self.held.iter().map(BTreeSet::len).sum();
        self.urgent.len() + self.backlog.len() + self.waiting.len() + held + self.timers.len()
    }

    fn end_delay(&mut self, id: ItemId) {
        self.retries.entry(id).and_modify(|retry| retry.is_doubted = true);
        self.set_due(id, None);
    }

    fn set_due(&mut self, id: ItemId, due: Option<Instant>) {
        let Some(retry) = self.retries.get_mut(&id) else { return };
        if let Some(old) = std::mem::replace(&mut retry.due, due) {
            self.timers.remove(&(old, id));
        }
        self.timers.extend(due.map(|due| (due, id)));
    }
}

/// The delay after this many failures in a row.
pub fn backoff(failures: u32, max: Duration) -> Duration {
    RETRY_DELAY_MIN.saturating_mul(2u32.saturating_pow(failures.saturating_sub(1))).min(max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_save_overtakes_bulk_work() {
        let (mut schedule, now) = (Schedule::default(), env::time::now());
        schedule.wake(&(1..1000).map(ItemId).collect::<Vec<_>>());
        schedule.wake_changed(&[ItemId(5000)]);
        let next = [false, false, true].map(|takes_backlog| schedule.next(now, takes_backlog));
        assert_eq!(next, [Some(ItemId(5000)), None, Some(ItemId(1))]);
    }

    #[test]
    fn a_problem_that_may_be_gone_is_waited_for_until_it_shows_again() {
        let (mut schedule, now, id) = (Schedule::default(), env::time::now(), ItemId(1));
        let state = |schedule: &Schedule| (schedule.has_problem(id), schedule.has_quiet_delays());
        (0..=QUIET_RETRY_COUNT_MAX).for_each(|_| schedule.block(id, now, "it is open".to_owned()));
        schedule.postpone(id, now);
        assert_eq!(state(&schedule), (true, false));
        schedule.retry_now();
        schedule.postpone(id, now);
        assert_eq!(state(&schedule), (false, true));
        schedule.block(id, now, "it is open".to_owned());
        assert_eq!(state(&schedule), (true, false));
    }

    #[test]
    fn only_a_users_change_ends_a_retry_delay() {
        let (mut schedule, now, id) = (Schedule::default(), env::time::now(), ItemId(1));
        schedule.fail(id, now, &Error::denied("read-only"));
        schedule.wake(&[id]);
        assert_eq!((schedule.next(now, true), schedule.problems().count()), (None, 1));
        schedule.wake_changed(&[id]);
        assert_eq!(schedule.next(now, true), Some(id));
    }
}
