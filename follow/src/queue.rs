//! Orders jobs by lane, lets batches take turns, and spaces out retries. Pure.
//!
//! The queue is not stored. Its owner refills it from the difference between the journal's state and its results.

use std::collections::BTreeMap;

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

/// A job that has been handed out. It must go to [`JobQueue::finish`] or [`JobQueue::retry`].
#[derive(Debug)]
pub struct Running<J> {
    /// What to do.
    pub job: J,
    attempts: u32,
    lane: JobLane,
    /// In order of arrival.
    number: u64,
}

/// Jobs that are waiting or running.
#[derive(Debug)]
pub struct JobQueue<J> {
    /// By lane, round and arrival.
    ready: BTreeMap<(JobLane, u64, u64), Running<J>>,
    /// By the end of their pause.
    paused: BTreeMap<(Instant, u64), Running<J>>,
    /// When each unfinished job arrived.
    arrivals: BTreeMap<u64, Instant>,
    /// The round that each lane is serving.
    rounds: [u64; 3],
    waiting: [u64; 3],
    count: u64,
}

impl<J> Default for JobQueue<J> {
    fn default() -> Self {
        let (ready, paused, arrivals) = Default::default();
        Self { ready, paused, arrivals, rounds: [0; 3], waiting: [0; 3], count: 0 }
    }
}

impl<J> JobQueue<J> {
    /// Queues a batch. Each round serves one job of every batch, so one saved file does not wait for somebody's million.
    pub fn push(&mut self, jobs: impl IntoIterator<Item = J>, lane: JobLane, now: Instant) {
        for (job, round) in jobs.into_iter().zip(self.rounds[lane as usize] + 1..) {
            self.count += 1;
            self.waiting[lane as usize] += 1;
            self.arrivals.insert(self.count, now);
            self.ready
                .insert((lane, round, self.count), Running { job, attempts: 0, lane, number: self.count });
        }
    }

    /// Hands out the most urgent job that is due, down to the lane `lowest`.
    pub fn pop(&mut self, lowest: JobLane, now: Instant) -> Option<Running<J>> {
        while let Some(due) = self.paused.first_entry().filter(|entry| entry.key().0 <= now) {
            let job = due.remove();
            self.ready.insert((job.lane, self.rounds[job.lane as usize] + 1, job.number), job);
        }
        let ((lane, round, _), job) =
            self.ready.first_entry().filter(|entry| entry.key().0 <= lowest)?.remove_entry();
        self.rounds[lane as usize] = round;
        self.waiting[lane as usize] -= 1;
        Some(job)
    }

    /// Ends a job for good, whatever its outcome.
    pub fn finish(&mut self, job: Running<J>) {
        self.arrivals.remove(&job.number);
    }

    /// Queues a job again after a pause that grows with its attempts.
    pub fn retry(&mut self, mut job: Running<J>, now: Instant) {
        let pause = RETRY_PAUSE_MIN.saturating_mul(4u32.saturating_pow(job.attempts)).min(RETRY_PAUSE_MAX);
        job.attempts += 1;
        self.waiting[job.lane as usize] += 1;
        self.paused.insert((now + pause, job.number), job);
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
        self.arrivals.len()
    }

    /// The age of the oldest unfinished job.
    pub fn oldest(&self, now: Instant) -> Duration {
        self.arrivals
            .values()
            .next()
            .map(|arrival| now.saturating_duration_since(*arrival))
            .unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_looked_at_comes_first_and_batches_take_turns() {
        let (mut queue, now) = (JobQueue::default(), env::time::now());
        queue.push([1], JobLane::Backfill, now);
        queue.push(10..15, JobLane::New, now);
        queue.push([2], JobLane::Viewed, now);
        assert_eq!(queue.waiting(), [1, 5, 1]);
        assert_eq!(queue.pop(JobLane::Viewed, now).unwrap().job, 2);
        assert!(queue.pop(JobLane::Viewed, now).is_none());
        assert_eq!(queue.pop(JobLane::Backfill, now).unwrap().job, 10);
        queue.push(20..22, JobLane::New, now);
        let order = std::iter::from_fn(|| queue.pop(JobLane::Backfill, now).map(|running| running.job));
        assert_eq!(order.collect::<Vec<_>>(), [11, 20, 12, 21, 13, 14, 1]);
    }

    #[test]
    fn pauses_grow_up_to_a_limit_and_the_job_keeps_its_age() {
        let (mut queue, start) = (JobQueue::default(), env::time::now());
        queue.push([()], JobLane::New, start);
        let (mut now, mut pauses) = (start, Vec::new());
        for _ in 0..40 {
            let job = queue.pop(JobLane::Backfill, now).unwrap();
            queue.retry(job, now);
            assert!(queue.pop(JobLane::Backfill, now).is_none());
            let due = queue.next_due().unwrap();
            pauses.push((due - now).as_millis());
            now = due;
        }
        assert_eq!(pauses[..7], [500, 2000, 8000, 32_000, 128_000, 300_000, 300_000]);
        assert_eq!(queue.oldest(now), now - start);
        let job = queue.pop(JobLane::Backfill, now).unwrap();
        queue.finish(job);
        assert_eq!((queue.unfinished(), queue.oldest(now)), (0, Duration::ZERO));
    }
}
