//! Tasks, threads, and blocking work.
//!
//! In a simulation every task belongs to an [`Owner`], a node: tasks inherit it from the task that starts
//! them, and a crash or pause affects all tasks of a node. Blocking work then runs on the simulation's only
//! thread, after a delay drawn from the owner's seed, so that a seed determines all ordering.

mod boxes;
mod owner;
mod pool;
mod queue;

#[cfg(test)]
mod tests;

use std::future::Future;

use types::limits::BLOCKING_THREAD_COUNT_MAX;
use types::{Error, Result};

/// Makes an async function return a boxed future, whose body is compiled in the crate that defines the
/// function. Without it every crate that awaits the function compiles the body again, with all that it calls
/// (decision 0003). Use it on the entry points of large crates.
pub use async_recursion::async_recursion as boxed;
use boxes::{BoxedTask, returning};
pub use owner::Owner;
pub use pool::DiskPool;
pub use queue::DiskQueue;
pub use tokio::task::{AbortHandle, JoinError, JoinHandle};

/// Spawns a task on the current runtime. It inherits the caller's owner.
#[track_caller]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let task: BoxedTask<F::Output> = Box::pin(future);
    match Owner::current() {
        Some(owner) => owner.spawn_boxed(task),
        None => tokio::spawn(task),
    }
}

/// Runs blocking work (a store, a long computation) off the runtime's threads and returns its result. The
/// work runs to completion even when the caller gives up. `Internal` when it panicked.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    let (job, result) = returning(work);
    let task = match Owner::current() {
        Some(owner) => owner.spawn_delayed(owner.draw_delay(), job),
        None => tokio::task::spawn_blocking(job),
    };
    task.await.map_err(|e| Error::internal(format!("a worker thread failed: {e}")))?;
    result.await.map_err(|_| Error::internal("a worker thread ended without a result"))?
}

/// Starts a named thread for work that lasts as long as the process and is not part of a simulation.
pub fn thread<F, T>(name: &str, work: F) -> std::thread::JoinHandle<T>
where
    F: FnOnce() -> T + Send + 'static,
    T: Send + 'static,
{
    std::thread::Builder::new().name(name.to_owned()).spawn(work).expect("the system can start a thread")
}

/// Tasks that are waited for together, and aborted when the set is dropped.
#[derive(Debug)]
pub struct JoinSet<T>(tokio::task::JoinSet<T>);

impl<T> Default for JoinSet<T> {
    fn default() -> Self {
        Self(tokio::task::JoinSet::new())
    }
}

impl<T: Send + 'static> JoinSet<T> {
    /// An empty set.
    pub fn new() -> Self {
        Self::default()
    }

    /// Starts a task in the set, as [`spawn`] does.
    #[track_caller]
    pub fn spawn(&mut self, future: impl Future<Output = T> + Send + 'static) {
        let task: BoxedTask<T> = Box::pin(future);
        match Owner::current() {
            Some(owner) => self.spawn_as(&owner, task),
            None => drop(self.0.spawn(task)),
        }
    }

    /// Starts a task in the set that belongs to `owner`.
    #[track_caller]
    pub fn spawn_as(&mut self, owner: &Owner, future: impl Future<Output = T> + Send + 'static) {
        let task: BoxedTask<T> = Box::pin(future);
        let (id, task) = owner.own(task);
        owner.register_handle(id, self.0.spawn(task));
    }

    /// Waits for the next task to finish; `None` when there is none left.
    pub async fn join_next(&mut self) -> Option<std::result::Result<T, JoinError>> {
        self.0.join_next().await
    }

    /// A task that has finished; `None` when none has.
    pub fn try_join_next(&mut self) -> Option<std::result::Result<T, JoinError>> {
        self.0.try_join_next()
    }

    /// Aborts all tasks.
    pub fn abort_all(&mut self) {
        self.0.abort_all();
    }

    /// Aborts all tasks and waits for them to stop.
    pub async fn shutdown(&mut self) {
        self.0.shutdown().await;
    }

    /// Number of tasks that have not been joined.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// True when all tasks have been joined.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Runs a program on a runtime with one thread per core, or as many as [`crate::process::THREADS_VARIABLE`]
/// specifies. Call it from `main`.
pub fn run<F: Future>(program: F) -> F::Output {
    run_with(BLOCKING_THREAD_COUNT_MAX, program)
}

/// Runs a program with at most `blocking_count` blocking threads.
pub fn run_with<F: Future>(blocking_count: usize, program: F) -> F::Output {
    #[cfg(target_os = "linux")]
    {
        crate::memory::tune();
        crate::process::prefer_throughput();
    }
    #[cfg(windows)]
    crate::process::enable_escape_sequences();
    // Best effort: with a low limit, a busy node only sheds load earlier.
    let _ = crate::process::raise_descriptor_limit();
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.enable_all().max_blocking_threads(blocking_count).build();
    runtime.expect("the system can start a runtime").block_on(program)
}

/// Runs a simulation: one thread, a clock that skips to the next event when idle, and all scheduling drawn
/// from `seed`. Tasks without another owner belong to the simulation.
#[cfg(tokio_unstable)]
pub fn run_simulated<F: Future>(seed: u64, program: F) -> F::Output {
    #[cfg(target_os = "linux")]
    crate::memory::tune();
    let owner = Owner::new("simulation", crate::Random::seeded(seed));
    let seed = tokio::runtime::RngSeed::from_bytes(&seed.to_le_bytes());
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).rng_seed(seed).build();
    runtime.expect("the system can start a runtime").block_on(owner.own(Box::pin(program)).1)
}
