//! Runs one disk's blocking jobs in order.

use std::sync::{Arc, mpsc as thread_mpsc};

use tokio::sync::mpsc::{self, error::TrySendError};

use super::boxes::{BoxedJob, returning};
use super::{Owner, thread};
use crate::Disk;
use crate::limits::{DISK_JOB_COUNT_MAX, SIM_HUNG_DISK_PERIOD};
use crate::time;

/// Runs jobs one at a time in arrival order: on a dedicated thread, or after a delay each in a simulation.
/// Dropping it waits for queued jobs, except in a simulation.
#[derive(Debug)]
pub struct DiskQueue(Inner);

#[derive(Debug)]
enum Inner {
    Thread { jobs: Option<thread_mpsc::SyncSender<BoxedJob>>, thread: Option<std::thread::JoinHandle<()>> },
    Simulated(mpsc::Sender<BoxedJob>),
    Inline,
}

impl DiskQueue {
    /// Starts the queue for `disk`.
    pub fn start(name: &str, disk: &Arc<dyn Disk>) -> Self {
        if let Some(owner) = Owner::current() {
            let (jobs, queued) = mpsc::channel(DISK_JOB_COUNT_MAX);
            owner.spawn(run_simulated(owner.clone(), disk.clone(), queued));
            return Self(Inner::Simulated(jobs));
        }
        let (jobs, queued) = thread_mpsc::sync_channel::<BoxedJob>(DISK_JOB_COUNT_MAX);
        let thread = thread(name, move || queued.into_iter().for_each(|job| job()));
        Self(Inner::Thread { jobs: Some(jobs), thread: Some(thread) })
    }

    /// A queue that runs jobs on the calling thread, for tests that need neither threads nor delays.
    pub fn inline() -> Self {
        Self(Inner::Inline)
    }

    /// Queues a job. Callers stay far below the bound, since each job handles all work since the previous
    /// one.
    pub fn push(&self, job: impl FnOnce() + Send + 'static) {
        match &self.0 {
            Inner::Inline => job(),
            Inner::Thread { jobs, .. } => {
                let jobs = jobs.as_ref().expect("only drop() takes it");
                jobs.send(Box::new(job)).expect("a panicking job killed the queue's thread");
            }
            Inner::Simulated(jobs) => match jobs.try_send(Box::new(job)) {
                Err(TrySendError::Full(_)) => {
                    panic!("the disk queue overflowed: callers must wait for their jobs")
                }
                // The node was killed.
                Ok(()) | Err(TrySendError::Closed(_)) => {}
            },
        }
    }
}

impl Drop for DiskQueue {
    fn drop(&mut self) {
        if let Inner::Thread { jobs, thread } = &mut self.0 {
            *jobs = None;
            // Any panic has already been printed.
            thread.take().into_iter().for_each(|thread| drop(thread.join()));
        }
    }
}

async fn run_simulated(owner: Owner, disk: Arc<dyn Disk>, mut jobs: mpsc::Receiver<BoxedJob>) {
    while let Some(job) = jobs.recv().await {
        wait_for(&owner, &*disk).await;
        job();
    }
}

/// Waits out a simulated disk's latency or hang.
pub(super) async fn wait_for(owner: &Owner, disk: &dyn Disk) {
    time::sleep(owner.draw_delay()).await;
    loop {
        match disk.delay() {
            Some(delay) => return time::sleep(delay).await,
            None => time::sleep(SIM_HUNG_DISK_PERIOD).await,
        }
    }
}

impl dyn Disk {
    /// Runs a blocking operation on this disk off the runtime's threads and returns its result. It runs to
    /// completion even when the caller gives up. `Internal` when it panicked.
    pub async fn submit<T: Send + 'static>(
        self: &Arc<Self>,
        operation: impl FnOnce(&dyn Disk) -> types::Result<T> + Send + 'static,
    ) -> types::Result<T> {
        let disk = self.clone();
        let (job, result) = returning(move || operation(&*disk));
        let task = match Owner::current() {
            Some(owner) => {
                let disk = self.clone();
                owner.clone().spawn(async move {
                    wait_for(&owner, &*disk).await;
                    job();
                })
            }
            None => tokio::task::spawn_blocking(job),
        };
        task.await.map_err(|e| types::Error::internal(format!("a disk's thread failed: {e}")))?;
        result.await.map_err(|_| types::Error::internal("a disk's thread ended without a result"))?
    }
}
