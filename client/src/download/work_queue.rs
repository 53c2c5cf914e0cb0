//! The work queue for a tree download.
//!
//! Owns: the limits on running and queued work, so that memory does not grow with the tree.
//! Knows nothing of: the work itself. Pure: no clock, no tasks.

use std::collections::VecDeque;

use crate::limits::{DOWNLOAD_DIR_COUNT_MAX, DOWNLOAD_FILE_COUNT_MAX, DOWNLOAD_WAITING_COUNT_MAX};

/// Queues directory jobs (`D`), which produce further jobs of both kinds, and file jobs (`F`).
#[derive(Debug)]
pub(super) struct WorkQueue<D, F> {
    /// A stack, so the walk is depth-first.
    dirs: Vec<D>,
    files: VecDeque<F>,
    dirs_in_flight: usize,
    files_in_flight: usize,
    dir_count_max: usize,
    file_count_max: usize,
    is_closed: bool,
}

/// A job that is ready to start.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Task<D, F> {
    /// Work on a directory.
    Dir(D),
    /// Work on a file.
    File(F),
}

impl<D, F> WorkQueue<D, F> {
    /// Creates an empty queue with the given file descriptor budget per kind of job.
    pub(super) fn new(descriptor_count: usize) -> Self {
        let (dirs, files) = Default::default();
        let at_most = |count: usize| count.min(descriptor_count).max(1);
        let (dir_count_max, file_count_max) =
            (at_most(DOWNLOAD_DIR_COUNT_MAX), at_most(DOWNLOAD_FILE_COUNT_MAX));
        let (dirs_in_flight, files_in_flight, is_closed) = Default::default();
        Self { dirs, files, dirs_in_flight, files_in_flight, dir_count_max, file_count_max, is_closed }
    }

    /// Queues a directory job ahead of the earlier ones.
    pub(super) fn add_dir(&mut self, dir: D) {
        self.dirs.push(dir);
    }

    /// Adds a file.
    pub(super) fn add_file(&mut self, file: F) {
        self.files.push_back(file);
    }

    /// The next job to start; `None` if a running job must finish first or all work is done.
    pub(super) fn begin(&mut self) -> Option<Task<D, F>> {
        if self.is_closed {
            return None;
        }
        if self.files_in_flight < self.file_count_max
            && let Some(file) = self.files.pop_front()
        {
            self.files_in_flight += 1;
            return Some(Task::File(file));
        }
        if self.dirs_in_flight == self.dir_count_max || self.files.len() >= DOWNLOAD_WAITING_COUNT_MAX {
            return None;
        }
        let dir = self.dirs.pop()?;
        self.dirs_in_flight += 1;
        Some(Task::Dir(dir))
    }

    /// Records that a directory job has finished.
    pub(super) fn end_dir(&mut self) {
        self.dirs_in_flight -= 1;
    }

    /// Records that a file job has finished.
    pub(super) fn end_file(&mut self) {
        self.files_in_flight -= 1;
    }

    /// Stops starting jobs. Returns true if already closed.
    pub(super) fn close(&mut self) -> bool {
        std::mem::replace(&mut self.is_closed, true)
    }

    /// Returns the jobs that never started.
    pub(super) fn into_rest(self) -> (Vec<D>, VecDeque<F>) {
        (self.dirs, self.files)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Walks a tree of `depth` levels in which each directory has `dirs` directories and `files` files. Returns how many
    /// files were fetched, and the peak numbers of queued directories and files.
    fn walk(depth: u32, dirs: usize, files: usize) -> (usize, usize, usize) {
        let mut work_queue = WorkQueue::new(1000);
        work_queue.add_dir(depth);
        let (mut fetched, mut dirs_waiting, mut files_waiting) = (0, 0, 0);
        let mut in_flight = VecDeque::new();
        loop {
            in_flight.extend(std::iter::from_fn(|| work_queue.begin()));
            match in_flight.pop_front() {
                None => return (fetched, dirs_waiting, files_waiting),
                Some(Task::File(())) => {
                    work_queue.end_file();
                    fetched += 1;
                }
                Some(Task::Dir(depth)) => {
                    work_queue.end_dir();
                    (0..files).for_each(|_| work_queue.add_file(()));
                    if depth > 0 {
                        (0..dirs).for_each(|_| work_queue.add_dir(depth - 1));
                    }
                }
            }
            (dirs_waiting, files_waiting) =
                (dirs_waiting.max(work_queue.dirs.len()), files_waiting.max(work_queue.files.len()));
        }
    }

    #[test]
    fn the_queue_stays_small_in_a_large_tree() {
        let (fetched, dirs, files) = walk(4, 20, 5);
        assert_eq!(fetched, (1 + 20 + 400 + 8_000 + 160_000) * 5);
        assert!(dirs <= DOWNLOAD_DIR_COUNT_MAX * 20 * 4, "{dirs}");
        assert!(files <= DOWNLOAD_WAITING_COUNT_MAX + DOWNLOAD_DIR_COUNT_MAX * 5, "{files}");
    }

    #[test]
    fn few_descriptors_mean_few_files() {
        for (descriptors, want) in [(0, 1), (24, 24), (100_000, DOWNLOAD_FILE_COUNT_MAX)] {
            let mut work_queue = WorkQueue::<(), ()>::new(descriptors);
            (0..2 * DOWNLOAD_FILE_COUNT_MAX).for_each(|_| work_queue.add_file(()));
            assert_eq!(std::iter::from_fn(|| work_queue.begin()).count(), want);
            work_queue.end_file();
            assert_eq!(work_queue.begin(), Some(Task::File(())));
            assert_eq!([work_queue.close(), work_queue.close()], [false, true]);
            work_queue.end_file();
            assert_eq!(work_queue.begin(), None);
        }
    }
}
