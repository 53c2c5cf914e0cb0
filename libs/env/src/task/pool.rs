//! Per-disk thread pools, so that a hung disk blocks only its own callers.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Mutex, mpsc};

use tokio::sync::Semaphore;

use super::boxes::BoxedJob;
use super::queue::wait_for;
use super::{Owner, thread};
use crate::Disk;

/// Runs one disk's jobs concurrently: on dedicated threads, or after a delay each in a simulation. Dropping
/// it joins idle threads and abandons hung ones.
pub struct DiskPool(Workers);

enum Workers {
    Threads {
        jobs: Option<mpsc::SyncSender<BoxedJob>>,
        threads: Vec<std::thread::JoinHandle<()>>,
        /// Number of running jobs.
        busy: Arc<AtomicUsize>,
    },
    Simulated {
        owner: Owner,
        disk: Arc<dyn Disk>,
        permits: Arc<Semaphore>,
    },
}

impl DiskPool {
    /// Starts `count` threads for `disk`, with a queue of at most `waiting_max` jobs.
    pub fn start(name: &str, disk: &Arc<dyn Disk>, count: usize, waiting_max: usize) -> Self {
        if let Some(owner) = Owner::current() {
            let permits = Arc::new(Semaphore::new(count + waiting_max));
            return Self(Workers::Simulated { owner, disk: disk.clone(), permits });
        }
        let (jobs, queued) = mpsc::sync_channel::<BoxedJob>(waiting_max);
        let (queued, busy) = (Arc::new(Mutex::new(queued)), Arc::new(AtomicUsize::new(0)));
        let start = || {
            let (queued, busy) = (queued.clone(), busy.clone());
            thread(name, move || run(&queued, &busy))
        };
        let threads = std::iter::repeat_with(start).take(count).collect();
        Self(Workers::Threads { jobs: Some(jobs), threads, busy })
    }

    /// Queues a job, or returns false if the queue is full. A queued job always runs to completion.
    #[must_use]
    pub fn try_push(&self, job: impl FnOnce() + Send + 'static) -> bool {
        match &self.0 {
            Workers::Threads { jobs, .. } => {
                let jobs = jobs.as_ref().expect("only drop() takes it");
                jobs.try_send(Box::new(job)).is_ok()
            }
            Workers::Simulated { owner, disk, permits } => {
                let Ok(permit) = permits.clone().try_acquire_owned() else { return false };
                let (inner, disk) = (owner.clone(), disk.clone());
                owner.spawn(async move {
                    wait_for(&inner, &*disk).await;
                    job();
                    drop(permit);
                });
                true
            }
        }
    }
}

fn run(queued: &Mutex<mpsc::Receiver<BoxedJob>>, busy: &AtomicUsize) {
    loop {
        let next = queued.lock().expect("lock poisoned").recv();
        let Ok(job) = next else { return };
        busy.fetch_add(1, SeqCst);
        // The panic has been printed and the caller sees a dropped channel; keep the thread alive.
        let _ = catch_unwind(AssertUnwindSafe(job));
        busy.fetch_sub(1, SeqCst);
    }
}

impl Drop for DiskPool {
    fn drop(&mut self) {
        if let Workers::Threads { jobs, threads, busy } = &mut self.0 {
            *jobs = None;
            if busy.load(SeqCst) == 0 {
                threads.drain(..).for_each(|thread| drop(thread.join()));
            }
        }
    }
}

impl fmt::Debug for DiskPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DiskPool")
    }
}
