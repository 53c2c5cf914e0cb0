//! The handle to a synced folder, and the task that runs its engine.
//!
//! Owns: pausing, restarting after errors, and the loop that feeds events to the engine.
//! Knows nothing of: the engine's decisions.

use std::sync::Arc;

use env::Env;
use env::task::JoinSet;
use env::time::{self, Duration, Instant};
use env::volume::Volume;
use futures::future::OptionFuture;
use tokio::sync::{mpsc, oneshot, watch};
use types::{Error, Result};

use crate::config::FolderConfig;
use crate::engine::{Engine, Event, Request};
use crate::failure::EngineStop;
use crate::hints::Inbox;
use crate::limits::{COMMAND_COUNT_MAX, HINT_DELAY, RESTART_DELAY, SUSPEND_TIME_MIN};
use crate::remote::Remote;
use crate::status::{Explanation, FolderState, FolderStatus, Guard, GuardAnswer};
use crate::withdrawn::clear_withdrawn;

/// A folder that is being synced. Syncing stops when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct SyncedFolder {
    commands: mpsc::Sender<Command>,
    status: watch::Receiver<FolderStatus>,
}

#[derive(Debug)]
enum Command {
    Pause,
    Resume(Option<GuardAnswer>),
    HoldLarge(bool),
    Flush(oneshot::Sender<FolderStatus>),
    Ask(Request),
    Stop,
}

impl SyncedFolder {
    /// Starts syncing. Errors appear in the status and are retried.
    pub fn start(env: Env, volume: Arc<dyn Volume>, remote: Arc<dyn Remote>, config: FolderConfig) -> Self {
        let (commands, receiver) = mpsc::channel(COMMAND_COUNT_MAX);
        let (sender, status) = watch::channel(FolderStatus::default());
        let is_paused = config.is_paused;
        let runner = Runner {
            env,
            volume,
            remote,
            config,
            commands: receiver,
            status: sender,
            is_paused,
            holds_large: false,
        };
        env::task::spawn(runner.run());
        Self { commands, status }
    }

    /// The current status, and notification of changes.
    pub fn status(&self) -> watch::Receiver<FolderStatus> {
        self.status.clone()
    }

    /// Stops all work and closes the folder's files, so that its disk can be unmounted.
    pub async fn pause(&self) {
        self.send(Command::Pause).await;
    }

    /// Continues after a pause, answers a guard, and retries failed entries now.
    pub async fn resume(&self, answer: Option<GuardAnswer>) {
        self.send(Command::Resume(answer)).await;
    }

    /// Starts no transfer of a file above 1 MiB while set. For metered networks and low batteries.
    pub async fn hold_large_transfers(&self, hold: bool) {
        self.send(Command::HoldLarge(hold)).await;
    }

    /// Rescans the folder, fetches the cluster's changes, and returns once nothing more can be done: the folder
    /// is synced, paused or offline, or only problems and guards remain.
    pub async fn flush(&self) -> FolderStatus {
        self.ask(Command::Flush).await.unwrap_or_else(|| self.status.borrow().clone())
    }

    /// Explains the state of a path, given relative to the folder with `/` as the separator.
    pub async fn why(&self, path: &str) -> Explanation {
        let answer = self.ask(|reply| Command::Ask(Request::Why(path.to_owned(), reply))).await;
        answer.unwrap_or_else(|| Explanation::not_synced(self.why_stopped()))
    }

    /// Leaves a directory out on this device, or takes it back in. Local changes in it are uploaded before it
    /// is removed. The setting is stored with the folder and follows renames.
    pub async fn set_excluded(&self, path: &str, is_excluded: bool) -> Result<()> {
        let answer =
            self.ask(|reply| Command::Ask(Request::Exclude(path.to_owned(), is_excluded, reply))).await;
        answer.unwrap_or_else(|| Err(Error::conflict(self.why_stopped())))
    }

    /// Stops syncing, and returns when the folder's files are closed.
    pub async fn stop(&self) {
        self.send(Command::Stop).await;
        self.commands.closed().await;
    }

    async fn send(&self, command: Command) {
        let _ = self.commands.send(command).await; // A stopped folder ignores commands.
    }

    /// `None` if the engine is not running.
    async fn ask<T>(&self, request: impl FnOnce(oneshot::Sender<T>) -> Command) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        self.send(request(reply)).await;
        answer.await.ok()
    }

    fn why_stopped(&self) -> String {
        let status = self.status.borrow();
        let cause = status.guard.as_ref().map(Guard::to_string).or_else(|| status.error.clone());
        cause.map_or_else(|| "the folder is paused".to_owned(), |cause| format!("sync has stopped: {cause}"))
    }
}

struct Runner {
    env: Env,
    volume: Arc<dyn Volume>,
    remote: Arc<dyn Remote>,
    config: FolderConfig,
    commands: mpsc::Receiver<Command>,
    status: watch::Sender<FolderStatus>,
    is_paused: bool,
    holds_large: bool,
}

/// Why the engine ended without an error.
enum End {
    Paused,
    Stopped,
}

impl Runner {
    async fn run(mut self) {
        let mut restores = false;
        loop {
            // Requests are dropped only after the status says why.
            let mut unanswered = Vec::new();
            let end =
                if self.is_paused { Ok(End::Paused) } else { self.sync(restores, &mut unanswered).await };
            let stopped = FolderStatus { state: FolderState::Attention, ..FolderStatus::default() };
            let (status, retry) = match end {
                Ok(End::Stopped) => return,
                Ok(End::Paused) => (FolderStatus { state: FolderState::Paused, ..stopped }, false),
                Err(EngineStop::Guard(guard)) => {
                    let retry = guard == Guard::FolderMissing;
                    (FolderStatus { guard: Some(guard), ..stopped }, retry)
                }
                Err(EngineStop::Error(error)) => {
                    (FolderStatus { error: Some(error.to_string()), ..stopped }, true)
                }
            };
            let is_guarded = status.guard.is_some();
            self.publish(status);
            drop(unanswered);
            match self.wait(retry.then(|| time::now() + RESTART_DELAY)).await {
                Some(answer) => restores = is_guarded && answer == Some(GuardAnswer::Restore),
                None => return,
            }
        }
    }

    /// Waits with the engine stopped. Returns the user's answer, or `None` to stop for good.
    async fn wait(&mut self, retry: Option<Instant>) -> Option<Option<GuardAnswer>> {
        loop {
            let command = tokio::select! {
                command = self.commands.recv() => command?,
                Some(()) = OptionFuture::from(retry.map(time::sleep_until)) => return Some(None),
            };
            match command {
                Command::Stop => return None,
                Command::Pause => {
                    self.is_paused = true;
                    return Some(None);
                }
                Command::Resume(answer) => {
                    self.is_paused = false;
                    self.publish(FolderStatus::default());
                    return Some(answer);
                }
                Command::HoldLarge(hold) => self.holds_large = hold,
                Command::Flush(_) | Command::Ask(_) => {}
            }
        }
    }

    /// Runs the engine until it is paused or halts. `flushes` holds the requests that wait for it to be idle.
    async fn sync(
        &mut self,
        restores: bool,
        flushes: &mut Vec<oneshot::Sender<FolderStatus>>,
    ) -> Result<End, EngineStop> {
        if restores {
            clear_withdrawn(self.volume.clone(), &*self.remote, self.config.clone(), self.env.clock.wall())
                .await?;
        }
        let inbox = Arc::new(Inbox::default());
        let parts = (self.env.clone(), self.volume.clone(), self.remote.clone(), self.config.clone());
        let sink = inbox.clone().sink();
        let open = move || Ok(Engine::open(parts.0, parts.1, parts.2, parts.3, sink, restores));
        let mut engine = env::task::blocking(open).await??;
        let mut jobs = JoinSet::new();
        let mut events = vec![Event::HoldLarge(self.holds_large)];
        let (mut hints_due, mut clocks, mut has_rechecked) = (None, self.clocks(), false);
        loop {
            let (now, input) = (time::now(), std::mem::take(&mut events));
            let step = move || Ok((engine.step(now, input), engine));
            let output;
            (output, engine) = env::task::blocking(step).await?;
            let output = output?;
            output.jobs.into_iter().for_each(|job| jobs.spawn(job));
            self.publish(output.status.clone());
            if output.is_idle && !flushes.is_empty() {
                // A program may have closed a file during the wait, which not every system reports.
                has_rechecked = !has_rechecked && output.status.problem_count > 0;
                if has_rechecked {
                    events.push(Event::Recheck);
                } else {
                    flushes.drain(..).for_each(|reply| drop(reply.send(output.status.clone())));
                }
            }
            while events.is_empty() {
                tokio::select! {
                    biased;
                    command = self.commands.recv() => match command {
                        None | Some(Command::Stop) => return Ok(End::Stopped),
                        Some(Command::Pause) => {
                            self.is_paused = true;
                            return Ok(End::Paused);
                        }
                        Some(Command::Resume(answer)) => events.push(Event::Resume(answer)),
                        Some(Command::HoldLarge(hold)) => {
                            self.holds_large = hold;
                            events.push(Event::HoldLarge(hold));
                        }
                        Some(Command::Flush(reply)) => {
                            flushes.push(reply);
                            events.push(Event::Refresh);
                        }
                        Some(Command::Ask(request)) => events.push(Event::Request(request)),
                    },
                    Some(()) = OptionFuture::from(hints_due.map(time::sleep_until)) => {
                        hints_due = None;
                        events.push(Event::Hints(inbox.take()));
                    }
                    () = inbox.arrival(), if hints_due.is_none() => hints_due = Some(time::now() + HINT_DELAY),
                    Some(done) = jobs.join_next() => events.push(done.map_err(job_failed)?),
                    Some(()) = OptionFuture::from(output.wake.map(time::sleep_until)) => events.push(Event::Timer),
                }
            }
            while let Some(done) = jobs.try_join_next() {
                events.push(done.map_err(job_failed)?);
            }
            let before = std::mem::replace(&mut clocks, self.clocks());
            if has_slept(before, clocks) {
                events.push(Event::Refresh);
            }
        }
    }

    /// The monotonic clock, which stops during suspend, and the boot-time clock, which does not.
    fn clocks(&self) -> (Instant, Duration) {
        (time::now(), self.env.clock.boot())
    }

    fn publish(&self, status: FolderStatus) {
        self.status.send_if_modified(|old| std::mem::replace(old, status.clone()) != status);
    }
}

fn has_slept(before: (Instant, Duration), after: (Instant, Duration)) -> bool {
    after.1.saturating_sub(before.1) > after.0.saturating_duration_since(before.0) + SUSPEND_TIME_MIN
}

fn job_failed(error: env::task::JoinError) -> Error {
    Error::internal(format!("a transfer task failed: {error}"))
}
