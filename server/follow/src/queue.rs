//! Orders jobs by lane, lets batches take turns, holds back bulk uploads, and spaces out retries. Pure.
//!
//! The queue is not stored. Its owner refills it from the difference between the journal's state and its results.

use std::collections::BTreeMap;

use env::time::{Duration, Instant};
use types::NamespaceId;

use crate::limits::{HOLD_QUIET_TIME, HOLD_TIME_MAX, RETRY_PAUSE_MAX, RETRY_PAUSE_MIN};

/// A job's urgency, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum JobLane {
    /// A user is waiting for the result.
    Viewed,
    /// The file has just arrived.
    New,
    /// The file was there before.
    Backfill,
    /// The job takes long and may wait for days, so it does not count as a backlog.
    Idle,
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

/// The jobs for a bulk upload that is still in progress.
#[derive(Debug)]
struct HeldBatch<J> {
    jobs: Vec<Running<J>>,
    since: Instant,
    due: Instant,
}

/// Jobs that are waiting or running.
#[derive(Debug)]
pub struct JobQueue<J> {
    /// By lane, round and arrival.
    ready: BTreeMap<(JobLane, u64, u64), Running<J>>,
    /// By the end of their pause.
    paused: BTreeMap<(Instant, u64), Running<J>>,
    held: BTreeMap<NamespaceId, HeldBatch<J>>,
    /// When each unfinished job arrived.
    arrivals: BTreeMap<u64, Instant>,
    /// The round that each lane is serving.
    rounds: [u64; 4],
    waiting: [u64; 4],
    count: u64,
}

impl<J> Default for JobQueue<J> {
    fn default() -> Self {
        let (ready, paused, held, arrivals) = Default::default();
        Self { ready, paused, held, arrivals, rounds: [0; 4], waiting: [0; 4], count: 0 }
    }
}

impl<J> JobQueue<J> {
    /// Queues a batch. Each round serves one job of every batch, so one saved file does not wait for a million others.
    pub fn push(&mut self, jobs: impl IntoIterator<Item = J>, lane: JobLane, now: Instant) {
        let jobs = self.admit(jobs, lane, now);
        self.enqueue(jobs);
    }

    /// Queues a batch of a bulk upload. Its jobs start when the upload has finished, so that they do not slow it down.
    pub fn hold(&mut self, source: NamespaceId, jobs: Vec<J>, lane: JobLane, now: Instant) {
        let jobs = self.admit(jobs, lane, now);
        let hold = self.held.entry(source).or_insert(HeldBatch { jobs: Vec::new(), since: now, due: now });
        hold.jobs.extend(jobs);
        self.extend_hold(source, now);
    }

    /// Takes a bulk upload to be busy until this time.
    pub fn extend_hold(&mut self, source: NamespaceId, until: Instant) {
        if let Some(hold) = self.held.get_mut(&source) {
            hold.due = (until + HOLD_QUIET_TIME).min(hold.since + HOLD_TIME_MAX);
        }
    }

    fn admit(&mut self, jobs: impl IntoIterator<Item = J>, lane: JobLane, now: Instant) -> Vec<Running<J>> {
        let admit = |job| {
            self.count += 1;
            self.waiting[lane as usize] += 1;
            self.arrivals.extend((lane != JobLane::Idle).then_some((self.count, now)));
            Running { job, attempts: 0, lane, number: self.count }
        };
        jobs.into_iter().map(admit).collect()
    }

    fn enqueue(&mut self, batch: Vec<Running<J>>) {
        let mut rounds = self.rounds;
        for job in batch {
            rounds[job.lane as usize] += 1;
            self.ready.insert((job.lane, rounds[job.lane as usize], job.number), job);
        }
    }

    /// Hands out the most urgent job that is due, down to the lane `lowest`.
    pub fn pop(&mut self, lowest: JobLane, now: Instant) -> Option<Running<J>> {
        while let Some(due) = self.paused.first_entry().filter(|entry| entry.key().0 <= now) {
            let job = due.remove();
            self.ready.insert((job.lane, self.rounds[job.lane as usize] + 1, job.number), job);
        }
        let ended: Vec<_> = self.held.iter().filter(|(_, hold)| hold.due <= now).map(|(id, _)| *id).collect();
        for source in ended {
            let hold = self.held.remove(&source);
            self.enqueue(hold.map(|hold| hold.jobs).unwrap_or_default());
        }
        let ((lane, round, _), job) =
            self.ready.first_entry().filter(|entry| entry.key().0 <= lowest)?.remove_entry();
        self.rounds[lane as usize] = round;
        self.waiting[lane as usize] -= 1;
        Some(job)
    }

    /// Removes a job permanently, whatever its outcome.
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

    /// When the next pause or hold ends.
    pub fn next_due(&self) -> Option<Instant> {
        let paused = self.paused.first_key_value().map(|((due, _), _)| *due);
        self.held.values().map(|hold| hold.due).chain(paused).min()
    }

    /// Number of waiting jobs per lane. Idle ones count as backfill.
    pub fn waiting(&self) -> [u64; 3] {
        let [viewed, new, backfill, idle] = self.waiting;
        [viewed, new, backfill + idle]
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
    fn viewed_jobs_come_first_and_batches_take_turns() {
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
    fn a_bulk_upload_is_held_until_it_ends_and_delays_no_other_file() {
        let (mut queue, start) = (JobQueue::default(), env::time::now());
        let later = start + HOLD_QUIET_TIME / 2;
        queue.hold(NamespaceId(1), vec![10, 11], JobLane::New, start);
        queue.hold(NamespaceId(1), vec![12], JobLane::New, later);
        queue.push([1], JobLane::New, later);
        assert_eq!((queue.waiting(), queue.next_due()), ([0, 4, 0], Some(later + HOLD_QUIET_TIME)));
        let mut drain = |now| Vec::from_iter(std::iter::from_fn(|| Some(queue.pop(JobLane::New, now)?.job)));
        assert_eq!(drain(start + HOLD_QUIET_TIME), [1]);
        assert_eq!(drain(later + HOLD_QUIET_TIME), [10, 11, 12]);
    }

    #[test]
    fn an_endless_upload_is_held_only_for_a_while() {
        let (mut queue, start) = (JobQueue::default(), env::time::now());
        let mut now = start;
        while queue.pop(JobLane::New, now).is_none() {
            assert!(now < start + HOLD_TIME_MAX);
            queue.hold(NamespaceId(1), vec![()], JobLane::New, now);
            now += HOLD_QUIET_TIME / 2;
        }
        assert!(now >= start + HOLD_TIME_MAX);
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
