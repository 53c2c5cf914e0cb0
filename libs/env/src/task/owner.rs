//! Task ownership in the simulator.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use tokio::time;

use super::boxes::{BoxedJob, BoxedTask};
use super::{AbortHandle, JoinHandle};
use crate::Random;
use crate::limits::SIMULATED_WORK_MS_MAX;

thread_local! {
    static CURRENT: RefCell<Option<Owner>> = const { RefCell::new(None) };
}

/// One incarnation of a simulated node: tasks that are killed, paused and resumed together. Clones share
/// state. A restarted node gets a new owner.
#[derive(Clone)]
pub struct Owner(Arc<Shared>);

struct Shared {
    name: String,
    random: Random,
    state: Mutex<OwnerState>,
}

#[derive(Default)]
struct OwnerState {
    is_dead: bool,
    /// Wakers of tasks that were woken while the owner was paused; `None` while it runs.
    paused: Option<Vec<Waker>>,
    /// Start of the current suspension.
    suspended: Option<time::Instant>,
    /// Total time spent suspended.
    suspended_for: Duration,
    tasks: BTreeMap<u64, Task>,
    next_id: u64,
}

struct Task {
    /// `None` briefly after the task is spawned.
    handle: Option<AbortHandle>,
    /// Where it was started.
    site: &'static Location<'static>,
}

impl fmt::Debug for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Owner({})", self.0.name)
    }
}

impl Owner {
    /// An owner whose delays are drawn from `random`.
    pub fn new(name: impl Into<String>, random: Random) -> Self {
        Self(Arc::new(Shared { name: name.into(), random, state: Mutex::default() }))
    }

    /// The owner of the running task; `None` outside of simulations.
    pub fn current() -> Option<Self> {
        CURRENT.with_borrow(Clone::clone)
    }

    /// The name used in traces.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Starts a task that belongs to this owner. A dead owner's task never runs.
    #[track_caller]
    pub fn spawn<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.spawn_boxed(Box::pin(future))
    }

    #[track_caller]
    pub(super) fn spawn_boxed<T: Send + 'static>(&self, task: BoxedTask<T>) -> JoinHandle<T> {
        let (id, task) = self.own(task);
        let handle = tokio::spawn(task);
        self.register_handle(id, handle.abort_handle());
        handle
    }

    /// Runs `job` in a task of its own after `delay`.
    pub(super) fn spawn_delayed(&self, delay: Duration, job: BoxedJob) -> JoinHandle<()> {
        self.spawn(async move {
            time::sleep(delay).await;
            job();
        })
    }

    /// Draws the duration of a blocking job; deterministic for a given seed.
    pub(crate) fn draw_delay(&self) -> Duration {
        Duration::from_millis(self.0.random.below(SIMULATED_WORK_MS_MAX + 1))
    }

    /// Aborts all tasks, as process exit does. Their values are dropped, and they are never polled again.
    pub fn kill(&self) {
        let tasks = {
            let mut state = self.lock();
            state.is_dead = true;
            state.paused = None;
            std::mem::take(&mut state.tasks)
        };
        tasks.into_values().filter_map(|task| task.handle).for_each(|handle| handle.abort());
    }

    /// Pauses all tasks until [`Owner::resume`]. Time keeps running.
    pub fn pause(&self) {
        self.lock().paused.get_or_insert_default();
    }

    /// Like [`Owner::pause`], but also stops the owner's monotonic clock, as when its machine is suspended.
    pub fn suspend(&self) {
        let mut state = self.lock();
        state.paused.get_or_insert_default();
        state.suspended.get_or_insert_with(time::Instant::now);
    }

    /// Resumes the paused tasks.
    pub fn resume(&self) {
        let held = {
            let mut state = self.lock();
            let suspended_for = state.suspended.take().map_or(Duration::ZERO, |since| since.elapsed());
            state.suspended_for += suspended_for;
            state.paused.take()
        };
        held.into_iter().flatten().for_each(Waker::wake);
    }

    /// How much time the running task's machine has spent suspended.
    pub(crate) fn time_suspended() -> Duration {
        CURRENT.with_borrow(|owner| owner.as_ref().map_or(Duration::ZERO, |owner| owner.lock().suspended_for))
    }

    /// The spawn location of each live task.
    pub fn task_sites(&self) -> Vec<String> {
        let sites = |task: &Task| format!("{}:{}", task.site.file(), task.site.line());
        self.lock().tasks.values().map(sites).collect()
    }

    /// Number of live tasks. A clean shutdown must leave none.
    pub fn task_count(&self) -> usize {
        self.lock().tasks.len()
    }

    /// Wraps `future` as this owner's task. Pass its handle to [`Owner::register_handle`] after spawning.
    #[track_caller]
    pub(super) fn own<F: Future + Unpin>(&self, future: F) -> (u64, Owned<F>) {
        let mut state = self.lock();
        state.next_id += 1;
        let id = state.next_id;
        state.tasks.insert(id, Task { handle: None, site: Location::caller() });
        (id, Owned { id, owner: self.clone(), future: Some(future) })
    }

    pub(super) fn register_handle(&self, id: u64, handle: AbortHandle) {
        let mut state = self.lock();
        if state.is_dead {
            handle.abort();
        } else if let Some(task) = state.tasks.get_mut(&id) {
            task.handle = Some(handle);
        }
    }

    /// Runs `work` with this as the current owner.
    fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        let before = CURRENT.replace(Some(self.clone()));
        let done = work();
        CURRENT.set(before);
        done
    }

    fn lock(&self) -> MutexGuard<'_, OwnerState> {
        self.0.state.lock().expect("lock poisoned")
    }
}

/// A task that belongs to an owner.
pub(super) struct Owned<F> {
    id: u64,
    owner: Owner,
    future: Option<F>,
}

impl<F: Future + Unpin> Future for Owned<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let owner = self.owner.clone();
        {
            let mut state = owner.lock();
            if state.is_dead {
                return Poll::Pending; // Aborted; the runtime drops it next.
            }
            if let Some(held) = &mut state.paused {
                held.push(context.waker().clone());
                return Poll::Pending;
            }
        }
        let future = self.future.as_mut().expect("a task is not polled after it completes");
        let done = owner.enter(|| Pin::new(future).poll(context));
        if done.is_ready() {
            owner.enter(|| self.future = None);
            owner.lock().tasks.remove(&self.id);
        }
        done
    }
}

impl<F> Drop for Owned<F> {
    fn drop(&mut self) {
        // Run destructors under the task's owner.
        let future = self.future.take();
        self.owner.clone().enter(|| drop(future));
        self.owner.lock().tasks.remove(&self.id);
    }
}
