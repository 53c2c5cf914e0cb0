//! Group commit: whatever queues up while the disk is syncing becomes the next batch.
//!
//! Owns: the bounded change queue, and delivering each change's result.
//! Knows nothing of: what a change does to the disk.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use env::task::DiskQueue;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use types::limits::DISK_QUEUE_COUNT_MAX;
use types::{Error, Result};

use crate::background::Background;
use crate::change::Change;
use crate::engine::Engine;
use crate::health::{Health, Kind, Operation};
use crate::limits::{DISK_QUEUE_RETRY_MS, GROUP_COMMIT_SIZE_MAX};

/// Maximum queued bytes: one batch being written and three waiting.
const QUEUE_SIZE_MAX: usize = 4 * GROUP_COMMIT_SIZE_MAX;

/// A disk's only writer. Dropping it waits until all queued changes are durable.
#[derive(Debug)]
pub(crate) struct Committer {
    shared: Arc<CommitState>,
    root: PathBuf,
    health: Arc<Health>,
    queue_bytes: Arc<Semaphore>,
    queue: DiskQueue,
}

#[derive(Debug)]
struct CommitState {
    /// Declared before the engine, which unlocks the disk when it is dropped.
    background: Background,
    engine: Arc<Mutex<Engine>>,
    changes: Mutex<Changes>,
}

#[derive(Debug, Default)]
struct Changes {
    waiting: VecDeque<WaitingChange>,
    /// A commit job is queued or running.
    is_scheduled: bool,
}

/// A change in the queue.
#[derive(Debug)]
struct WaitingChange {
    change: Change,
    done: oneshot::Sender<Result<()>>,
    _permit: OwnedSemaphorePermit,
    _operation: Operation,
}

impl Committer {
    pub(crate) fn start(engine: Engine) -> Self {
        let queue = DiskQueue::start("disk-committer", &engine.shared.disk);
        let root = engine.shared.root.clone();
        let disk = engine.shared.clone();
        let health = disk.health.clone();
        let engine = Arc::new(Mutex::new(engine));
        let background = Background::start(&disk, &engine);
        let shared = Arc::new(CommitState { background, engine, changes: Mutex::default() });
        Self { shared, root, health, queue_bytes: Arc::new(Semaphore::new(QUEUE_SIZE_MAX)), queue }
    }

    /// Applies a change durably. `Busy` if the queue is full.
    pub(crate) async fn submit(&self, change: Change) -> Result<()> {
        let answer = self.enqueue(change)?;
        answer.await.map_err(|_| stopped())?
    }

    /// Applies all changes, even after a failure, and returns the first error.
    pub(crate) async fn submit_all(&self, changes: Vec<Change>) -> Result<()> {
        let answers: Vec<_> = changes.into_iter().map(|change| self.enqueue(change)).collect();
        let mut result = Ok(());
        for answer in answers {
            let answer = match answer {
                Ok(answer) => answer.await.unwrap_or_else(|_| Err(stopped())),
                Err(busy) => Err(busy),
            };
            result = result.and(answer);
        }
        result
    }

    /// Queues a change without waiting for it.
    pub(crate) fn enqueue(&self, change: Change) -> Result<oneshot::Receiver<Result<()>>> {
        let weight =
            u32::try_from(change.weight()).map_err(|_| Error::invalid("a shard of more than 4 GiB"))?;
        let permit = self.queue_bytes.clone().try_acquire_many_owned(weight);
        let permit = permit.map_err(|_| self.full("too many bytes are queued for writing"))?;
        let (done, answer) = oneshot::channel();
        let must_schedule = {
            let mut changes = self.shared.changes();
            if changes.waiting.len() >= DISK_QUEUE_COUNT_MAX {
                return Err(self.full("too many writes are queued"));
            }
            let kind = if change.is_foreground() { Kind::Sync } else { Kind::Maintenance };
            let _operation = self.health.begin(kind);
            changes.waiting.push_back(WaitingChange { change, done, _permit: permit, _operation });
            !std::mem::replace(&mut changes.is_scheduled, true)
        };
        if must_schedule {
            let shared = self.shared.clone();
            self.queue.push(move || shared.run());
        }
        Ok(answer)
    }

    /// Schedules pending background work.
    pub(crate) fn wake(&self) {
        self.shared.background.wake();
    }

    /// Runs a long job in the background, where it delays only the caller.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.shared.background.run(work).await
    }

    /// Waits for background work to finish.
    pub(crate) async fn idle(&self) {
        self.shared.background.idle().await;
    }

    fn full(&self, what: &str) -> Error {
        Error::busy(format!("disk {}: {what}", self.root.display()), DISK_QUEUE_RETRY_MS)
    }
}

fn stopped() -> Error {
    Error::internal("the disk's committer stopped")
}

impl CommitState {
    /// Commits until the queue is empty.
    fn run(&self) {
        let mut engine = self.engine.lock().expect("a panicking job poisoned the disk's engine");
        while let Some(batch) = self.next_batch() {
            let (changes, waiting): (Vec<Change>, Vec<_>) = batch
                .into_iter()
                .map(|WaitingChange { change, done, _permit, _operation }| {
                    (change, (done, _permit, _operation))
                })
                .unzip();
            let results = engine.commit(&changes);
            assert_eq!(results.len(), waiting.len(), "every waiter gets a response (I-ACK)");
            for (result, (done, _permit, operation)) in results.into_iter().zip(waiting) {
                drop(operation);
                // The caller may be gone.
                let _ = done.send(result);
            }
            self.background.wake();
        }
    }

    /// Takes up to one batch from the queue.
    fn next_batch(&self) -> Option<Vec<WaitingChange>> {
        let mut changes = self.changes();
        let mut batch = Vec::new();
        let mut size = 0;
        while size < GROUP_COMMIT_SIZE_MAX
            && let Some(next) = changes.waiting.pop_front()
        {
            size += next.change.weight();
            batch.push(next);
        }
        changes.is_scheduled = !batch.is_empty();
        (!batch.is_empty()).then_some(batch)
    }

    fn changes(&self) -> MutexGuard<'_, Changes> {
        self.changes.lock().expect("lock poisoned")
    }
}
