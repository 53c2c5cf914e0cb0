//! Collects the watcher's hints, and holds back files that are still being written.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Included, Unbounded};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use env::time::Instant;
use env::volume::{Hint, HintSink};
use tokio::sync::Notify;

use crate::limits::{HINT_COUNT_MAX, WRITE_QUIET_TIME, WRITE_WAIT_MAX};

/// The hints since the inbox was last emptied.
#[derive(Debug, Default)]
pub struct Hints {
    /// Each path, and whether its latest hint says that it is being written.
    paths: BTreeMap<PathBuf, bool>,
    /// The paths among them that a writer has closed.
    closed: BTreeSet<PathBuf>,
    /// Events were lost, so everything must be scanned.
    pub has_overflowed: bool,
}

impl Hints {
    fn add(&mut self, hint: Hint) {
        match hint {
            _ if self.paths.len() >= HINT_COUNT_MAX => self.has_overflowed = true,
            Hint::Overflow => self.has_overflowed = true,
            Hint::Changed(path) => _ = self.paths.insert(path, false),
            Hint::Writing(path) => _ = self.paths.insert(path, true),
            Hint::Closed(path) => {
                self.closed.insert(path.clone());
                self.paths.insert(path, false);
            }
        }
    }

    /// Whether any hint is about `dir` or something below it.
    pub fn concern(&self, dir: &Path) -> bool {
        let next = self.paths.range::<Path, _>((Included(dir), Unbounded)).next();
        self.has_overflowed || next.is_some_and(|(path, _)| path.starts_with(dir))
    }
}

/// The paths that one scan looks at.
#[derive(Debug, Default)]
pub struct DuePaths {
    /// All of them.
    pub all: BTreeSet<PathBuf>,
    /// Those that a writer has closed. They are hashed again, whatever their fingerprint says.
    pub closed: BTreeSet<PathBuf>,
}

/// Passes hints from the watcher's thread to the engine's task.
#[derive(Debug, Default)]
pub struct Inbox {
    hints: Mutex<Hints>,
    arrived: Notify,
}

impl Inbox {
    /// The watcher's end.
    pub fn sink(self: Arc<Self>) -> HintSink {
        Box::new(move |hint| {
            self.hints.lock().expect("lock poisoned").add(hint);
            self.arrived.notify_one();
        })
    }

    /// Returns when a hint may have arrived.
    pub async fn arrival(&self) {
        self.arrived.notified().await;
    }

    /// Empties the inbox.
    pub fn take(&self) -> Hints {
        std::mem::take(&mut self.hints.lock().expect("lock poisoned"))
    }
}

/// Decides when each hinted path is scanned. Pure.
#[derive(Debug, Default)]
pub struct Debouncer {
    ready: DuePaths,
    /// The first and the latest write to each open file.
    writing: BTreeMap<PathBuf, (Instant, Instant)>,
}

impl Debouncer {
    /// Takes the hints that arrived at about `now`.
    pub fn add(&mut self, now: Instant, hints: Hints) {
        self.ready.closed.extend(hints.closed);
        for (path, is_writing) in hints.paths {
            if is_writing {
                self.writing.entry(path).or_insert((now, now)).1 = now;
            } else {
                self.writing.remove(&path);
                self.ready.all.insert(path);
            }
        }
    }

    /// Adds a path to the next scan.
    pub fn add_path(&mut self, path: PathBuf) {
        self.ready.all.insert(path);
    }

    /// Has a path scanned after a quiet time, as if it had just been written.
    pub fn add_later(&mut self, now: Instant, path: PathBuf) {
        self.writing.insert(path, (now, now));
    }

    /// Removes and returns the paths that are due.
    pub fn take_due(&mut self, now: Instant) -> DuePaths {
        let mut paths = std::mem::take(&mut self.ready);
        self.writing.retain(|path, times| {
            let is_due = due(*times) <= now;
            paths.all.extend(is_due.then(|| path.clone()));
            !is_due
        });
        // A file that is being written again keeps its mark until it is due.
        self.ready.closed.extend(paths.closed.difference(&paths.all).cloned());
        paths
    }

    /// When the next path is due.
    pub fn next_due(&self, now: Instant) -> Option<Instant> {
        if self.ready.all.is_empty() { self.writing.values().copied().map(due).min() } else { Some(now) }
    }

    /// When a file that is being written will be due.
    pub fn writing_until(&self, path: &Path) -> Option<Instant> {
        self.writing.get(path).copied().map(due)
    }
}

fn due((first, latest): (Instant, Instant)) -> Instant {
    (latest + WRITE_QUIET_TIME).min(first + WRITE_WAIT_MAX)
}

#[cfg(test)]
mod tests {
    use env::time::Duration;

    use super::*;

    fn hints(list: impl IntoIterator<Item = Hint>) -> Hints {
        let mut hints = Hints::default();
        list.into_iter().for_each(|hint| hints.add(hint));
        hints
    }

    #[test]
    fn an_open_file_is_due_when_closed_or_quiet_or_written_for_too_long() {
        let (start, path) = (env::time::now(), PathBuf::from("a"));
        let at = |seconds| start + Duration::from_secs(seconds);
        let mut debouncer = Debouncer::default();
        debouncer.add(at(0), hints([Hint::Writing(path.clone())]));
        assert_eq!((debouncer.take_due(at(1)).all.len(), debouncer.next_due(at(1))), (0, Some(at(2))));
        debouncer.add(at(1), hints([Hint::Writing(path.clone()), Hint::Changed(path.clone())]));
        assert_eq!((debouncer.take_due(at(1)).all.len(), debouncer.next_due(at(1))), (1, None));
        let is_due = |second: &u64| {
            debouncer.add(at(*second), hints([Hint::Writing(path.clone())]));
            !debouncer.take_due(at(*second)).all.is_empty()
        };
        assert_eq!((10..80).filter(is_due).collect::<Vec<_>>(), [40, 71]);
    }

    #[test]
    fn too_many_hints_become_an_overflow() {
        let many = |count: usize| hints((0..count).map(|at| Hint::Changed(at.to_string().into())));
        assert!(!many(HINT_COUNT_MAX).has_overflowed && many(HINT_COUNT_MAX + 1).has_overflowed);
    }
}
