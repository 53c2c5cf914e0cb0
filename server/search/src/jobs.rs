//! Runs the jobs that read files: first the thumbnails that users are waiting for, then new files, then old ones,
//! and last OCR.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use env::task::blocking;
use extract::Task;
use follow::{JobLane, JobQueue, Running};
use proto::search::{NodeJobs, Placeholder, THUMBNAIL_SIZES};
use tokio::sync::{Notify, Semaphore, oneshot};
use tracing::debug;
use types::{Error, NamespaceId, Result, TextGap};

use crate::bucket::{Finished, IndexBucket};
use crate::cache::Derived;
use crate::contents::{self, DateColumn, Findings, OcrColumn};
use crate::derive::{DeriveError, Deriver};
use crate::limits::{
    BULK_FILE_COUNT, CRASH_COUNT_MAX, JOB_COUNT_MAX, PENDING_TEXT_KIB_MAX, RENDER_TIMEOUT, RESERVED_JOB_COUNT,
};
use crate::source::{CacheKey, SourceFile};

enum Purpose {
    /// The file's text and tile, for this bucket.
    Index(Arc<IndexBucket>),
    /// The same with OCR.
    Recognize(Arc<IndexBucket>),
    /// A thumbnail or a preview, for its viewers.
    Render(Task),
}

struct Job {
    file: SourceFile,
    purpose: Purpose,
    crashes: u32,
}

#[derive(Default)]
struct State {
    queue: JobQueue<Job>,
    /// The requests that wait for each thumbnail. Each entry has exactly one job.
    viewers: BTreeMap<(CacheKey, Task), Vec<oneshot::Sender<Result<Derived>>>>,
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
        let reserve =
            if lane == JobLane::New && files.len() < BULK_FILE_COUNT { RESERVED_JOB_COUNT } else { 0 };
        let capacity = (JOB_COUNT_MAX + reserve).saturating_sub(self.state().queue.unfinished());
        let now = env::time::now();
        let mut bucket_state = bucket.state();
        bucket_state.needs_comparing |= files.len() > capacity;
        let is_new = |file: &SourceFile| {
            bucket_state
                .unread
                .entry(file.namespace)
                .or_default()
                .insert(file.content().within(file.namespace))
        };
        let job = |file| Job { file, purpose: Purpose::Index(bucket.clone()), crashes: 0 };
        let jobs = files.into_iter().take(capacity).filter(is_new).map(job);
        // A video or PDF may take seconds, and must not hold up a thousand photos.
        let (slow, quick): (Vec<_>, Vec<_>) = jobs.partition(|job| extract::is_slow(&job.file.name));
        let mut batches = BTreeMap::<_, Vec<_>>::new();
        quick
            .into_iter()
            .chain(slow)
            .for_each(|job| batches.entry(job.file.namespace).or_default().push(job));
        let queue = &mut self.state().queue;
        for (namespace, jobs) in batches {
            match jobs.len() >= BULK_FILE_COUNT {
                true => queue.hold(namespace, jobs, lane, now),
                false => queue.push(jobs, lane, now),
            }
        }
        self.wake.notify_waiters();
    }

    /// Queues a bucket's next scans for OCR.
    pub fn recognize(&self, bucket: &Arc<IndexBucket>, files: Vec<SourceFile>) {
        let mut state = bucket.state();
        state.may_have_scans = false;
        state.recognizing.extend(files.iter().map(|file| file.content().within(file.namespace)));
        let job = |file| Job { file, purpose: Purpose::Recognize(bucket.clone()), crashes: 0 };
        self.state().queue.push(files.into_iter().map(job), JobLane::Idle, env::time::now());
        self.wake.notify_waiters();
    }

    /// Keeps back the jobs of a bulk upload whose next names are not indexed before this time.
    pub fn extend_hold(&self, namespace: NamespaceId, until: env::time::Instant) {
        self.state().queue.extend_hold(namespace, until);
    }

    /// A thumbnail or a preview, made ahead of all other jobs if it is not cached.
    pub async fn render(&self, file: SourceFile, task: Task) -> Result<Derived> {
        if let Some(derived) = self.deriver.cached(&file, task).await? {
            return Ok(derived);
        }
        let (viewer, result) = oneshot::channel();
        {
            let mut state = self.state();
            let viewers = state.viewers.entry((file.cache_key(), task)).or_default();
            viewers.push(viewer);
            if viewers.len() == 1 {
                let job = Job { file, purpose: Purpose::Render(task), crashes: 0 };
                state.queue.push([job], JobLane::Viewed, env::time::now());
            }
        }
        self.wake.notify_waiters();
        match env::time::timeout(RENDER_TIMEOUT, result).await {
            Ok(Ok(derived)) => derived,
            _ => Err(Error::unavailable("the preview is not ready yet: try again")),
        }
    }

    /// Runs jobs from the lanes down to `lowest`, one at a time. Never returns.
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

    /// Counts work that has not waited in the queue among the jobs.
    pub async fn count<T>(&self, work: impl Future<Output = T>) -> T {
        self.state().running += 1;
        let outcome = work.await;
        let mut state = self.state();
        state.running -= 1;
        state.done += 1;
        outcome
    }

    /// Fills in the fields that describe jobs.
    pub fn report(&self, report: &mut NodeJobs) {
        let state = self.state();
        (report.waiting, report.running, report.done) = (state.queue.waiting(), state.running, state.done);
        report.oldest_ms = report.oldest_ms.max(state.queue.oldest(env::time::now()).as_millis() as u64);
    }

    async fn run(&self, mut running: Running<Job>) {
        let Job { file, purpose, crashes } = &mut running.job;
        let is_last_attempt = *crashes + 1 >= CRASH_COUNT_MAX;
        let outcome = match purpose {
            Purpose::Render(task) => self.render_for_viewers(file, *task, is_last_attempt).await,
            Purpose::Index(bucket) | Purpose::Recognize(bucket) if bucket.state().is_closed => Ok(()),
            Purpose::Index(bucket) => self.read(bucket, file, false, is_last_attempt).await,
            Purpose::Recognize(bucket) => self.read(bucket, file, true, is_last_attempt).await,
        };
        match &outcome {
            Err(DeriveError::Crashed) => *crashes += 1,
            Err(DeriveError::Unavailable(e)) => {
                debug!("cannot read a file in namespace {}: {e}", file.namespace)
            }
            Ok(()) | Err(DeriveError::Gone) => {}
        }
        let mut state = self.state();
        state.running -= 1;
        if outcome.is_ok() {
            state.queue.finish(running);
            state.done += 1;
        } else {
            state.queue.retry(running, env::time::now());
            self.wake.notify_waiters();
        }
    }

    /// Makes a thumbnail and hands it to its viewers, unless they have all stopped waiting.
    async fn render_for_viewers(
        &self,
        file: &SourceFile,
        task: Task,
        is_last_attempt: bool,
    ) -> Result<(), DeriveError> {
        let key = (file.cache_key(), task);
        {
            let mut state = self.state();
            if state.viewers.get(&key).into_iter().flatten().all(oneshot::Sender::is_closed) {
                state.viewers.remove(&key);
                return Ok(());
            }
        }
        let answer = match self.deriver.derive(file, task, is_last_attempt).await {
            Err(DeriveError::Gone) => Err(Error::not_found("the file no longer exists")),
            derived => Ok(derived?),
        };
        for viewer in self.state().viewers.remove(&key).unwrap_or_default() {
            let _ = viewer.send(answer.clone()); // The viewer may have left.
        }
        Ok(())
    }

    /// Derives a file's text and tile.
    async fn examine(
        &self,
        file: &SourceFile,
        with_ocr: bool,
        is_last_attempt: bool,
    ) -> Result<Findings, DeriveError> {
        let name = &file.name;
        // A document's tile takes seconds, so it waits until somebody looks at it.
        let has_tile = extract::has_thumbnail(name) && !extract::has_preview(name);
        let tasks = [
            (Task::Recognize, with_ocr),
            (Task::Text, extract::has_text(name)),
            (Task::Thumbnail(THUMBNAIL_SIZES[0]), has_tile),
        ];
        let (mut findings, mut taken) = (Findings::default(), None);
        for (task, _) in tasks.into_iter().filter(|(_, applies)| *applies) {
            // OCR's result includes the text layer.
            if task == Task::Text && with_ocr && findings.failure.is_none() {
                continue;
            }
            match self.deriver.derive(file, task, is_last_attempt).await? {
                Derived::Text(text) => findings.text = text,
                Derived::Picture(tile) => {
                    taken = tile.taken;
                    findings.placeholder =
                        Some(Placeholder { hash: tile.placeholder, width: tile.width, height: tile.height });
                }
                Derived::Failed(reason) => {
                    findings.text.gap =
                        findings.text.gap.max((task == Task::Text).then_some(TextGap::Unreadable));
                    findings.failure.get_or_insert(reason);
                }
                Derived::Preview(_) | Derived::Video(_) | Derived::Segment(_) => {}
            }
        }
        findings.date = DateColumn::new(taken.or_else(|| extract::date_in_name(name)));
        let may_have_print = match findings.text.gap {
            Some(gap) => matches!(gap, TextGap::NoTextLayer | TextGap::ScannedPages | TextGap::Embedded),
            None => !extract::has_text(name) && findings.failure.is_none(),
        };
        if with_ocr {
            findings.ocr = OcrColumn::done(&self.deriver.cache.ocr_languages);
        } else if may_have_print && extract::can_have_print(name) {
            findings.ocr = OcrColumn::PENDING;
        }
        Ok(findings)
    }

    /// Examines a file, and hands the result to its bucket.
    async fn read(
        &self,
        bucket: &IndexBucket,
        file: &SourceFile,
        with_ocr: bool,
        is_last_attempt: bool,
    ) -> Result<(), DeriveError> {
        let (namespace, key) = (file.namespace, file.content().within(file.namespace));
        let source = (file.inode, file.version);
        let (document, _permit) = match self.examine(file, with_ocr, is_last_attempt).await {
            Err(DeriveError::Gone) => (None, None),
            findings => {
                let (file, findings) = (file.clone(), findings?);
                // The words and their stems each take about as much as the text.
                let kib = (findings.text.text.len() / 512 + 1).min(PENDING_TEXT_KIB_MAX as usize) as u32;
                let permit = self.pending_text.clone().acquire_many_owned(kib).await.ok();
                (Some(blocking(move || Ok(contents::document(&file, findings))).await?), permit)
            }
        };
        bucket.update(|state| {
            state.finished.extend((!state.is_closed).then_some(Finished {
                namespace,
                key,
                source,
                document,
                _permit,
            }));
        });
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }
}
