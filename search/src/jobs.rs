//! Runs the jobs that read files: first the thumbnails that somebody waits for, then new files, then old ones.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::task::blocking;
use extract::Task;
use follow::{JobLane, JobQueue, Running};
use proto::search::{NodeJobs, Placeholder, THUMBNAIL_SIZES};
use tokio::sync::{Notify, Semaphore, oneshot};
use tracing::debug;
use types::{Error, Result};

use crate::bucket::{Finished, IndexBucket};
use crate::cache::Derived;
use crate::contents;
use crate::derive::{Deriver, Setback};
use crate::limits::{CRASH_COUNT_MAX, JOB_COUNT_MAX, PENDING_TEXT_KIB_MAX, RENDER_TIMEOUT};
use crate::source::{ContentId, SourceFile};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum JobKey {
    /// A number of its own: the bucket knows what it has queued.
    Index(u64),
    Render(ContentId, u32),
}

struct Job {
    file: SourceFile,
    /// Where an index job's result goes.
    bucket: Option<Arc<IndexBucket>>,
    crashes: u32,
}

#[derive(Default)]
struct State {
    queue: JobQueue<JobKey, Job>,
    viewers: BTreeMap<JobKey, Vec<oneshot::Sender<Result<Derived>>>>,
    queued: u64,
    running: u32,
    done: u64,
}

/// A node's jobs.
pub struct Jobs {
    pub deriver: Deriver,
    state: Mutex<State>,
    wake: Notify,
    pending_text: Arc<Semaphore>,
}

impl Jobs {
    pub fn new(deriver: Deriver) -> Self {
        let pending_text = Arc::new(Semaphore::new(PENDING_TEXT_KIB_MAX as usize));
        Self { deriver, state: Mutex::default(), wake: Notify::new(), pending_text }
    }

    /// How many more jobs the queue takes.
    pub fn capacity(&self) -> usize {
        JOB_COUNT_MAX.saturating_sub(self.state().queue.unfinished())
    }

    /// Queues files whose content the bucket lacks. Those that do not fit are found by its next comparison.
    pub fn index(&self, bucket: &Arc<IndexBucket>, files: Vec<SourceFile>, lane: JobLane) {
        let (capacity, now) = (self.capacity(), env::time::now());
        let (mut of_bucket, mut state) = (bucket.state(), self.state());
        of_bucket.needs_comparing |= files.len() > capacity;
        for file in files.into_iter().take(capacity) {
            if of_bucket
                .unread
                .entry(file.namespace)
                .or_default()
                .insert(file.content().within(file.namespace))
            {
                // A video or PDF may take seconds, and must not hold up a thousand photos.
                let lane = if extract::is_slow(&file.name) { JobLane::Backfill } else { lane };
                state.queued += 1;
                let key = JobKey::Index(state.queued);
                state.queue.push(key, Job { file, bucket: Some(bucket.clone()), crashes: 0 }, lane, now);
            }
        }
        self.wake.notify_waiters();
    }

    /// A thumbnail, made ahead of all other jobs if it is not cached.
    pub async fn render(&self, file: SourceFile, size: u32) -> Result<Derived> {
        if let Some(derived) = self.deriver.cached(&file, Task::Thumbnail(size)).await? {
            return Ok(derived);
        }
        let (key, (viewer, result)) = (JobKey::Render(file.content(), size), oneshot::channel());
        {
            let mut state = self.state();
            state.viewers.entry(key).or_default().push(viewer);
            state.queue.push(key, Job { file, bucket: None, crashes: 0 }, JobLane::Viewed, env::time::now());
        }
        self.wake.notify_waiters();
        match env::time::timeout(RENDER_TIMEOUT, result).await {
            Ok(Ok(derived)) => derived,
            _ => Err(Error::unavailable("the thumbnail is not ready yet: try again")),
        }
    }

    /// Takes jobs down to the lane `lowest`, one at a time, for as long as it runs.
    pub async fn work(self: Arc<Self>, lowest: JobLane) {
        loop {
            let woken = self.wake.notified();
            let (job, due) = {
                let mut state = self.state();
                let job = state.queue.pop(lowest, env::time::now());
                state.running += u32::from(job.is_some());
                (job, state.queue.next_due())
            };
            match (job, due) {
                (Some(job), _) => Box::pin(self.run(job)).await,
                (None, Some(due)) => drop(env::time::timeout_at(due, woken).await),
                (None, None) => woken.await,
            }
        }
    }

    /// Fills in the fields that describe jobs.
    pub fn report(&self, report: &mut NodeJobs) {
        let state = self.state();
        (report.waiting, report.running, report.done) = (state.queue.waiting(), state.running, state.done);
        report.oldest_ms = report.oldest_ms.max(state.queue.oldest(env::time::now()).as_millis() as u64);
    }

    async fn run(&self, mut running: Running<JobKey, Job>) {
        let (key, job) = (running.key, &running.job);
        let is_last_attempt = job.crashes + 1 >= CRASH_COUNT_MAX;
        let outcome = match (key, &job.bucket) {
            (JobKey::Render(_, size), _) if self.has_viewers(key) => {
                self.deriver.derive(&job.file, Task::Thumbnail(size), is_last_attempt).await.map(Some)
            }
            (_, Some(bucket)) if !bucket.state().is_closed => {
                self.read(bucket, &job.file, is_last_attempt).await.map(|()| None)
            }
            _ => Ok(None),
        };
        let mut state = self.state();
        state.running -= 1;
        let answer = match outcome {
            Ok(Some(derived)) => Ok(derived),
            Err(Setback::Gone) => Err(Error::not_found("the file no longer exists")),
            // Somebody has come to wait since the job was skipped.
            Ok(None) if state.viewers.contains_key(&key) => return self.retry(state, running),
            Ok(None) => Err(Error::unavailable("nobody waits for this")),
            Err(Setback::Crashed) => {
                running.job.crashes += 1;
                return self.retry(state, running);
            }
            Err(Setback::Unavailable(e)) => {
                debug!("cannot read a file of namespace {}: {e}", running.job.file.namespace);
                return self.retry(state, running);
            }
        };
        state.queue.finish(&key);
        state.done += 1;
        for viewer in state.viewers.remove(&key).unwrap_or_default() {
            // The viewer may have left.
            let _ = viewer.send(answer.clone());
        }
    }

    fn retry(&self, mut state: MutexGuard<'_, State>, job: Running<JobKey, Job>) {
        state.queue.retry(job, env::time::now());
        self.wake.notify_waiters();
    }

    /// Forgets those who have scrolled on.
    fn has_viewers(&self, key: JobKey) -> bool {
        let mut state = self.state();
        let has_any = state.viewers.get(&key).is_some_and(|all| all.iter().any(|viewer| !viewer.is_closed()));
        if !has_any {
            state.viewers.remove(&key);
        }
        has_any
    }

    /// Derives a file's text and tile, and hands the result to its bucket.
    async fn read(
        &self,
        bucket: &IndexBucket,
        file: &SourceFile,
        is_last_attempt: bool,
    ) -> Result<(), Setback> {
        let (namespace, key) = (file.namespace, file.content().within(file.namespace));
        let tasks = [
            (Task::Text, extract::has_text(&file.name)),
            (Task::Thumbnail(THUMBNAIL_SIZES[0]), extract::has_thumbnail(&file.name)),
        ];
        let (mut text, mut placeholder, mut failure) = (String::new(), None, None);
        for (task, _) in tasks.into_iter().filter(|(_, applies)| *applies) {
            match self.deriver.derive(file, task, is_last_attempt).await {
                Ok(Derived::Text(found)) => text = found,
                Ok(Derived::Picture(tile)) => {
                    placeholder =
                        Some(Placeholder { hash: tile.placeholder, width: tile.width, height: tile.height });
                }
                Ok(Derived::Failed(reason)) => failure = failure.or(Some(reason)),
                Err(Setback::Gone) => {
                    bucket.tell(|state| {
                        state.finished.push(Finished { namespace, key, document: None, _permit: None })
                    });
                    return Ok(());
                }
                Err(setback) => return Err(setback),
            }
        }
        // The words and their stems each take about as much as the text.
        let kib = (text.len() / 512 + 1).min(PENDING_TEXT_KIB_MAX as usize) as u32;
        let _permit = self.pending_text.clone().acquire_many_owned(kib).await.ok();
        let file = file.clone();
        let document =
            Some(blocking(move || Ok(contents::document(&file, &text, placeholder, failure))).await?);
        bucket.tell(|state| {
            state.finished.extend((!state.is_closed).then_some(Finished {
                namespace,
                key,
                document,
                _permit,
            }));
        });
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic while it is held")
    }
}
