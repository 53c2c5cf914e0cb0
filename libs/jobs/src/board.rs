//! The jobs that a node is driving, and how far each has come.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{Duration, Instant, now};
use proto::upkeep::{JobKind, JobProgress};

/// A node's running jobs. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct JobBoard(Arc<Mutex<Board>>);

#[derive(Debug, Default)]
struct Board {
    running: BTreeMap<u64, Entry>,
    begun_count: u64,
    /// How long each phase took when it last finished.
    durations: BTreeMap<(JobKind, &'static str), Duration>,
}

#[derive(Debug)]
pub(crate) struct Entry {
    kind: JobKind,
    began: Instant,
    phase: &'static str,
    phase_began: Instant,
    task_count: u32,
    pub done_count: u32,
    /// The last failure of each task that is being tried again.
    pub failures: BTreeMap<usize, String>,
}

/// A job, which is on its board until it is dropped.
#[derive(Debug)]
pub struct Job {
    board: JobBoard,
    id: u64,
    pub(crate) kind: JobKind,
    pub(crate) began: Instant,
    pub(crate) is_persistent: bool,
}

impl JobBoard {
    /// Adds a job.
    pub fn begin(&self, kind: JobKind) -> Job {
        let (mut board, began) = (self.lock(), now());
        board.begun_count += 1;
        let (id, failures) = (board.begun_count, BTreeMap::new());
        let entry = Entry {
            kind,
            began,
            phase: "starting",
            phase_began: began,
            task_count: 0,
            done_count: 0,
            failures,
        };
        board.running.insert(id, entry);
        Job { board: self.clone(), id, kind, began, is_persistent: false }
    }

    /// The running jobs, oldest first.
    pub fn list(&self) -> Vec<JobProgress> {
        let board = self.lock();
        let progress = |entry: &Entry| JobProgress {
            name: entry.kind.name().to_owned(),
            phase: entry.phase.to_owned(),
            done_count: entry.done_count,
            task_count: entry.task_count,
            running_ms: entry.began.elapsed().as_millis() as u64,
            left_ms: entry
                .time_left(board.durations.get(&(entry.kind, entry.phase)).copied())
                .map(|left| left.as_millis() as u64),
            problem: entry.failures.values().next().cloned(),
        };
        board.running.values().map(progress).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Board> {
        self.0.lock().expect("lock poisoned")
    }
}

impl Entry {
    /// The last run says more than the tasks that are done, since they may all finish together.
    fn time_left(&self, last: Option<Duration>) -> Option<Duration> {
        let spent = self.phase_began.elapsed();
        let by_tasks = || (spent * (self.task_count - self.done_count)).checked_div(self.done_count);
        last.and_then(|last| last.checked_sub(spent)).or_else(by_tasks).filter(|_| self.failures.is_empty())
    }
}

impl Job {
    /// Makes it try a failed task again for as long as it runs, whatever the error.
    #[must_use]
    pub fn persistent(mut self) -> Self {
        self.is_persistent = true;
        self
    }

    /// Begins a phase.
    pub fn enter(&self, phase: &'static str, task_count: usize) {
        self.update(|entry| {
            (entry.phase, entry.phase_began) = (phase, now());
            (entry.task_count, entry.done_count) = (task_count as u32, 0);
            entry.failures.clear();
        });
    }

    pub(crate) fn finish_phase(&self) {
        let (phase, took) = self.update(|entry| (entry.phase, entry.phase_began.elapsed()));
        self.board.lock().durations.insert((self.kind, phase), took);
    }

    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Entry) -> T) -> T {
        change(self.board.lock().running.get_mut(&self.id).expect("it is removed only when it is dropped"))
    }
}

impl Drop for Job {
    fn drop(&mut self) {
        self.board.lock().running.remove(&self.id);
    }
}
