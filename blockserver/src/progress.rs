//! Tracks repair progress, rate and bottleneck from the events that repair tasks report.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use env::time::{Duration, Instant};
use proto::disks::{DiskHealing, HealLimit};
use types::{ChunkId, DiskId, PgId};

use crate::limits::{HEAL_LOG_PERIOD, HEAL_RATE_TIME};
use crate::task::Task;

/// A phase of repairing a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Querying the index for the expected shards.
    Index,
    /// Yielding to user requests.
    Users,
    /// Reading the shard or those needed to rebuild it.
    Sources,
    /// Making it durable on its own disk.
    Write,
}

/// Repair state of each disk.
#[derive(Debug, Default)]
pub(crate) struct Progress(Mutex<BTreeMap<DiskId, Repair>>);

#[derive(Debug, Default)]
struct Repair {
    /// Slots to backfill, and how much of each is done, in thousandths.
    slots: BTreeMap<(PgId, u8), u64>,
    /// Slots completed since the backlog was last empty.
    complete: u64,
    started: Option<Instant>,
    made: u64,
    bytes: u64,
    /// Per slot, the shards that could not be rebuilt in the last pass.
    unrepaired: BTreeMap<(PgId, u8), u64>,
    /// The shards that the disk lists as damaged. A pass may count them too.
    damaged: u64,
    rate: Rate,
    /// Recent time spent in each step.
    spent: [Duration; 4],
    /// When a failure was last logged.
    logged: Option<Instant>,
}

/// Bytes per second over the last complete [`HEAL_RATE_TIME`] window.
#[derive(Debug, Default)]
struct Rate {
    started: Option<Instant>,
    bytes: u64,
    last: u64,
}

impl Rate {
    fn add(&mut self, now: Instant, bytes: u64) {
        let started = *self.started.get_or_insert(now);
        self.bytes += bytes;
        let took = now.saturating_duration_since(started);
        if took >= HEAL_RATE_TIME {
            self.last = (self.bytes as f64 / took.as_secs_f64()) as u64;
            (self.started, self.bytes) = (Some(now), 0);
        }
    }
}

impl Progress {
    /// Sets the node's slots, both those to backfill and the rest, and drops state for any others.
    pub(crate) fn plan(&self, now: Instant, to_backfill: &[Task], others: &[Task]) {
        let mut all = self.all();
        let mut held: BTreeMap<DiskId, BTreeSet<(PgId, u8)>> = BTreeMap::new();
        // An idle node plans again and again, with thousands of slots.
        let is_needed = all.values().any(|repair| !repair.unrepaired.is_empty());
        for task in to_backfill.iter().chain(others).take_while(|_| is_needed) {
            held.entry(task.disk).or_default().insert((task.pg, task.slot));
        }
        for task in to_backfill {
            all.entry(task.disk).or_default();
        }
        for (id, repair) in all.iter_mut() {
            let wanted = to_backfill.iter().filter(|task| task.disk == *id).map(|task| (task.pg, task.slot));
            let before = std::mem::take(&mut repair.slots);
            repair.slots = wanted.map(|slot| (slot, before.get(&slot).copied().unwrap_or(0))).collect();
            repair.unrepaired.retain(|slot, _| held.get(id).is_some_and(|held| held.contains(slot)));
            if repair.slots.is_empty() {
                (repair.started, repair.complete) = (None, 0);
            } else {
                repair.started.get_or_insert(now);
            }
        }
    }

    /// Records that a slot's scan has reached a chunk.
    pub(crate) fn advance(&self, task: Task, (first, last): (ChunkId, ChunkId), chunk: ChunkId) {
        let position = |id: ChunkId| u64::from_be_bytes(id.0[..8].try_into().expect("eight bytes"));
        let done = u128::from(position(chunk).saturating_sub(position(first))) * 1000;
        let share = done / u128::from((position(last) - position(first)).max(1));
        if let Some(known) = self.of(task.disk).slots.get_mut(&(task.pg, task.slot)) {
            *known = u64::try_from(share).expect("at most a thousand");
        }
    }

    /// Records a finished scan and the number of shards that failed.
    pub(crate) fn end(&self, task: Task, failed: u64) {
        let mut repair = self.of(task.disk);
        let slot = (task.pg, task.slot);
        match failed {
            0 => {
                repair.unrepaired.remove(&slot);
                repair.complete += u64::from(repair.slots.remove(&slot).is_some());
            }
            failed => drop(repair.unrepaired.insert(slot, failed)),
        }
    }

    /// Sets the number of a disk's damaged shards that have not been replaced.
    pub(crate) fn set_damaged(&self, disk: DiskId, count: u64) {
        if count > 0 || self.all().contains_key(&disk) {
            self.of(disk).damaged = count;
        }
    }

    /// Records a restored shard.
    pub(crate) fn record_restored(&self, now: Instant, disk: DiskId, bytes: u64) {
        let mut repair = self.of(disk);
        repair.made += 1;
        repair.bytes += bytes;
        repair.rate.add(now, bytes);
    }

    /// Whether to log a failure on this disk. During an outage every chunk fails for the same reason.
    pub(crate) fn should_log(&self, now: Instant, disk: DiskId) -> bool {
        let mut repair = self.of(disk);
        repair.logged.take_if(|last| now.saturating_duration_since(*last) >= HEAL_LOG_PERIOD);
        let is_due = repair.logged.is_none();
        repair.logged.get_or_insert(now);
        is_due
    }

    /// Records time spent in a phase.
    pub(crate) fn spend(&self, disk: DiskId, step: Step, time: Duration) {
        let mut repair = self.of(disk);
        repair.spent[step as usize] += time;
        // Older measurements decay.
        if repair.spent.iter().sum::<Duration>() > 4 * HEAL_RATE_TIME {
            repair.spent.iter_mut().for_each(|time| *time /= 2);
        }
    }

    /// The number of slots left to backfill.
    pub(crate) fn slot_count(&self) -> u32 {
        self.all().values().map(|repair| repair.slots.len() as u32).sum()
    }

    /// Repair progress per disk.
    pub(crate) fn report(&self, now: Instant) -> BTreeMap<DiskId, DiskHealing> {
        self.all().iter_mut().map(|(id, repair)| (*id, repair.report(now))).collect()
    }

    fn of(&self, disk: DiskId) -> impl std::ops::DerefMut<Target = Repair> + '_ {
        let mut all = self.all();
        all.entry(disk).or_default();
        Entry { all, disk }
    }

    fn all(&self) -> MutexGuard<'_, BTreeMap<DiskId, Repair>> {
        self.0.lock().expect("lock poisoned")
    }
}

struct Entry<'a> {
    all: MutexGuard<'a, BTreeMap<DiskId, Repair>>,
    disk: DiskId,
}

impl std::ops::Deref for Entry<'_> {
    type Target = Repair;
    fn deref(&self) -> &Repair {
        &self.all[&self.disk]
    }
}

impl std::ops::DerefMut for Entry<'_> {
    fn deref_mut(&mut self) -> &mut Repair {
        self.all.get_mut(&self.disk).expect("the entry was inserted with the guard")
    }
}

impl Repair {
    fn report(&mut self, now: Instant) -> DiskHealing {
        self.rate.add(now, 0);
        let total = (self.complete + self.slots.len() as u64) * 1000;
        let done = self.complete * 1000 + self.slots.values().sum::<u64>();
        let per_mille = (done * 1000).checked_div(total).unwrap_or(1000);
        let elapsed = self.started.map(|started| now.saturating_duration_since(started));
        let left = elapsed.filter(|_| done > 0).map(|elapsed| elapsed.as_secs() * (total - done) / done);
        DiskHealing {
            slots: self.slots.len() as u32,
            per_mille: per_mille as u16,
            aside: self.unrepaired.values().sum::<u64>().max(self.damaged),
            made: self.made,
            bytes: self.bytes,
            bytes_per_second: self.rate.last,
            seconds_left: left,
            limit: self.limit(),
        }
    }

    fn limit(&self) -> HealLimit {
        if self.slots.is_empty() && self.unrepaired.is_empty() {
            return HealLimit::Nothing;
        }
        if !self.unrepaired.is_empty() && self.unrepaired.len() >= self.slots.len() {
            return HealLimit::Missing;
        }
        let steps = [HealLimit::Index, HealLimit::Users, HealLimit::Sources, HealLimit::Write];
        let longest = steps.into_iter().zip(self.spent).max_by_key(|(_, spent)| *spent);
        longest.expect("the list of steps is not empty").0
    }
}

#[cfg(test)]
mod tests {
    use types::Epoch;

    use super::*;

    const DISK: DiskId = DiskId(3);

    fn task(slot: u8) -> Task {
        Task { pg: PgId(0), slot, disk: DISK, since: Epoch(1) }
    }

    fn chunk(first: u8) -> ChunkId {
        let mut id = [0; 32];
        id[0] = first;
        ChunkId(id)
    }

    #[test]
    fn progress_is_the_share_of_keys_scanned() {
        let (progress, started) = (Progress::default(), env::time::now());
        let at = |seconds| started + Duration::from_secs(seconds);
        progress.plan(started, &[task(0), task(1)], &[]);
        let report_at = |seconds| progress.report(at(seconds)).remove(&DISK).unwrap();
        assert_eq!((report_at(0).slots, report_at(0).per_mille, report_at(0).seconds_left), (2, 0, None));
        let all = (ChunkId([0; 32]), ChunkId([0xff; 32]));
        progress.advance(task(0), all, chunk(128));
        assert_eq!((report_at(10).per_mille, report_at(10).seconds_left), (250, Some(30)));
        progress.end(task(0), 0);
        progress.plan(at(10), &[task(1)], &[task(0)]);
        assert_eq!(
            (report_at(10).slots, report_at(10).per_mille, report_at(10).seconds_left),
            (1, 500, Some(10))
        );
        progress.end(task(1), 0);
        progress.plan(at(20), &[], &[task(0), task(1)]);
        assert_eq!(
            (report_at(20).slots, report_at(20).per_mille, report_at(20).seconds_left),
            (0, 1000, None)
        );
        assert_eq!(report_at(20).limit, HealLimit::Nothing);
    }

    #[test]
    fn the_slowest_step_is_the_bottleneck() {
        let (progress, now) = (Progress::default(), env::time::now());
        progress.plan(now, &[task(0), task(1)], &[]);
        let limit = || progress.report(now)[&DISK].limit;
        progress.spend(DISK, Step::Sources, Duration::from_secs(2));
        progress.spend(DISK, Step::Users, Duration::from_secs(1));
        assert_eq!(limit(), HealLimit::Sources);
        // Older measurements decay.
        (0..100).for_each(|_| progress.spend(DISK, Step::Users, Duration::from_secs(1)));
        assert_eq!(limit(), HealLimit::Users);
        progress.end(task(0), 7);
        assert_eq!((limit(), progress.report(now)[&DISK].aside), (HealLimit::Users, 7));
        progress.end(task(1), 1);
        assert_eq!(limit(), HealLimit::Missing);
        progress.end(task(0), 0);
        progress.end(task(1), 0);
        assert_eq!(limit(), HealLimit::Nothing);
    }

    /// The slot's new holder takes over its repair.
    #[test]
    fn a_reassigned_slot_is_forgotten() {
        let (progress, now) = (Progress::default(), env::time::now());
        progress.plan(now, &[], &[task(0), task(1)]);
        progress.end(task(0), 7);
        progress.end(task(1), 1);
        progress.plan(now, &[], &[task(1)]);
        assert_eq!(progress.report(now)[&DISK].aside, 1);
        progress.plan(now, &[], &[]);
        assert_eq!(
            (progress.report(now)[&DISK].aside, progress.report(now)[&DISK].limit),
            (0, HealLimit::Nothing)
        );
    }

    #[test]
    fn one_failure_is_logged_per_disk_and_period() {
        let (progress, started) = (Progress::default(), env::time::now());
        let logged =
            [0, 0, 1, 2, 3].map(|halves| progress.should_log(started + HEAL_LOG_PERIOD / 2 * halves, DISK));
        assert_eq!(logged, [true, false, false, true, false]);
        assert!(progress.should_log(started, DiskId(4)));
    }

    #[test]
    fn the_rate_covers_the_last_window() {
        let (progress, started) = (Progress::default(), env::time::now());
        let half = HEAL_RATE_TIME / 2;
        let rate = |at| progress.report(at)[&DISK].bytes_per_second;
        progress.record_restored(started, DISK, 1_000_000);
        assert_eq!(rate(started + half), 0, "not known yet");
        let want = (1_000_000.0 / HEAL_RATE_TIME.as_secs_f64()) as u64;
        assert_eq!(rate(started + 2 * half), want);
        assert_eq!(rate(started + 5 * half), 0, "nothing since");
        assert_eq!(
            (progress.report(started)[&DISK].made, progress.report(started)[&DISK].bytes),
            (1, 1_000_000)
        );
    }
}
