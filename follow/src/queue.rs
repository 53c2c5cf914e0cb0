//! Orders jobs by lane and age, and spaces out their retries. Pure.
//!
//! The queue is not stored. Its owner refills it from the difference between the journal's state and its results.

use std::collections::{BTreeMap, BTreeSet};

use env::time::{Duration, Instant};

use crate::limits::{RETRY_PAUSE_MAX, RETRY_PAUSE_MIN};

/// A job's urgency, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobLane {
    /// Somebody is waiting for the result.
    Viewed,
    /// The file has just arrived.
    New,
    /// The file was there before.
    Backfill,
}

/// A job that has been handed out. Its key stays taken until [`JobQueue::finish`].
#[derive(Debug)]
pub struct Running<K, J> {
    /// Identifies the job.
    pub key: K,
    /// What to do.
    pub job: J,
    /// Number of earlier attempts.
    pub attempts: u32,
    lane: JobLane,
    queued: Instant,
}

/// Jobs, each queued at most once.
#[derive(Debug)]
pub struct JobQueue<K, J> {
    keys: BTreeSet<K>,
    /// By lane, then in order of arrival.
    ready: BTreeMap<(JobLane, u64), Running<K, J>>,
    /// By the end of their pause.
    paused: BTreeMap<(Instant, u64), Running<K, J>>,
    waiting: [u64; 3],
    count: u64,
}

impl<K, J> Default for JobQueue<K, J> {
    fn default() -> Self {
        Self {
            keys: BTreeSet::new(),
            ready: BTreeMap::new(),
            paused: BTreeMap::new(),
            waiting: [0; 3],
            count: 0,
        }
    }
}

impl<K: Ord + Clone, J> JobQueue<K, J> {
    /// Queues a job; false if its key is already waiting or running.
    pub fn push(&mut self, key: K, job: J, lane: JobLane, now: Instant) -> bool {
        if !self.keys.insert(key.clone()) {
            return false;
        }
        self.count += 1;
        self.waiting[lane as usize] += 1;
        self.ready.insert((lane, self.count), Running { key, job, attempts: 0, lane, queued: now });
        true
    }

    /// Hands out the most urgent job that is due, down to the lane `lowest`.
    pub fn pop(&mut self, lowest: JobLane, now: Instant) -> Option<Running<K, J>> {
        while let Some(due) = self.paused.first_entry().filter(|entry| entry.key().0 <= now) {
            let ((_, number), job) = due.remove_entry();
            self.ready.insert((job.lane, number), job);
        }
        let job = self.ready.first_entry().filter(|entry| entry.key().0 <= lowest)?.remove();
        self.waiting[job.lane as usize] -= 1;
        Some(job)
    }

    /// Ends a job for good, whatever its outcome.
    pub fn finish(&mut self, key: &K) {
        self.keys.remove(key);
    }

    /// Queues a job again after a pause that grows with its attempts.
    pub fn retry(&mut self, mut job: Running<K, J>, now: Instant) {
        let pause = RETRY_PAUSE_MIN.saturating_mul(4u32.saturating_pow(job.attempts)).min(RETRY_PAUSE_MAX);
        job.attempts += 1;
        self.count += 1;
        self.waiting[job.lane as usize] += 1;
        self.paused.insert((now + pause, self.count), job);
    }

    /// When the next pause ends.
    pub fn next_due(&self) -> Option<Instant> {
        self.paused.first_key_value().map(|((due, _), _)| *due)
    }

    /// Number of waiting jobs per lane.
    pub fn waiting(&self) -> [u64; 3] {
        self.waiting
    }

    /// Number of jobs that are waiting or running.
    pub fn unfinished(&self) -> usize {
        self.keys.len()
    }

    /// How long the oldest job has waited.
    pub fn oldest(&self, now: Instant) -> Duration {
        let first = |lane| self.ready.range((lane, 0)..).next().map(|(_, job)| job);
        let firsts = [JobLane::Viewed, JobLane::New, JobLane::Backfill].into_iter().filter_map(first);
        let oldest = firsts.chain(self.paused.values()).map(|job| job.queued).min();
        oldest.map(|queued| now.saturating_duration_since(queued)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_looked_at_comes_first_and_nothing_is_queued_twice() {
        let (mut queue, now) = (JobQueue::default(), env::time::now());
        for (key, lane) in
            [(1, JobLane::Backfill), (2, JobLane::New), (3, JobLane::New), (4, JobLane::Viewed)]
        {
            assert!(queue.push(key, (), lane, now));
        }
        assert_eq!(queue.waiting(), [1, 2, 1]);
        assert_eq!(queue.pop(JobLane::Viewed, now).unwrap().key, 4);
        assert!(queue.pop(JobLane::Viewed, now).is_none());
        assert!(!queue.push(4, (), JobLane::New, now), "it is running");
        queue.finish(&4);
        assert!(queue.push(4, (), JobLane::New, now));
        let order = std::iter::from_fn(|| queue.pop(JobLane::Backfill, now).map(|job| job.key));
        assert_eq!(order.collect::<Vec<_>>(), [2, 3, 4, 1]);
    }

    #[test]
    fn pauses_grow_up_to_a_limit_and_the_job_keeps_its_age() {
        let (mut queue, start) = (JobQueue::default(), env::time::now());
        queue.push(1, (), JobLane::New, start);
        let (mut now, mut pauses) = (start, Vec::new());
        for attempts in 0..40 {
            let job = queue.pop(JobLane::Backfill, now).unwrap();
            assert_eq!(job.attempts, attempts);
            queue.retry(job, now);
            assert!(queue.pop(JobLane::Backfill, now).is_none());
            let due = queue.next_due().unwrap();
            pauses.push((due - now).as_millis());
            now = due;
        }
        assert_eq!(pauses[..7], [500, 2000, 8000, 32_000, 128_000, 300_000, 300_000]);
        assert_eq!(queue.oldest(now), now - start);
    }
}
