//! Runs the workload, identically for simulated and real clusters.

use std::collections::VecDeque;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use env::Random;
use env::task::JoinHandle;
use env::time::Instant;
use tokio::sync::watch;
use types::{Error, Result};

use crate::follower::Follower;
use crate::history::History;
use crate::mirrors;
use crate::mix::Mix;
use crate::session::Session;
use crate::worker::{Shared, Worker};

/// Workload parameters.
#[derive(Clone, Debug)]
pub struct Workload {
    /// The operation weights.
    pub mix: Mix,
    /// Number of clients, fewer than all, that only make leader reads.
    pub leader_reader_count: usize,
    /// Number of additional clients that only follow the journal.
    pub follower_count: usize,
    /// Number of additional clients that repeatedly start a mirror.
    pub mirror_count: usize,
    /// Slack beyond an operation's request deadlines: almost none in simulated time, a few seconds on a busy
    /// machine.
    pub grace: Duration,
}

impl Default for Workload {
    fn default() -> Self {
        Self {
            mix: Mix::default(),
            leader_reader_count: 0,
            follower_count: 2,
            mirror_count: 1,
            grace: Duration::from_secs(1),
        }
    }
}

/// Runs one client per session until `stop` returns true, then waits for all to finish. `random` determines
/// every choice, so on a paused clock the same cluster gives the same history. Times in the history are
/// relative to `started`.
///
/// Fails only if the initial request does, before anything is written.
pub async fn run(
    sessions: Vec<Session>,
    workload: &Workload,
    random: &Random,
    started: Instant,
    stop: watch::Receiver<bool>,
) -> Result<History> {
    let sessions: Vec<Arc<Session>> = sessions.into_iter().map(Arc::new).collect();
    assert!(workload.leader_reader_count < sessions.len().max(1), "at least one client must write");
    let first = sessions.first().ok_or_else(|| Error::invalid("a run needs a client"))?;
    let began = first.namespace.fetch_namespace().await?.seq;
    let shared = Arc::new(Shared {
        mix: workload.mix.clone(),
        leader_reader_count: workload.leader_reader_count,
        grace: workload.grace,
        started,
        began,
        stop,
        newest: AtomicU64::new(began.0),
        written: AtomicU64::new(0),
        stored: Mutex::new(VecDeque::new()),
    });
    let seed = random.u64();
    let worker = |client| {
        let random = Random::seeded(random.u64());
        Worker::new(client, &sessions, shared.clone(), seed, random)
    };
    let workers: Vec<Worker> = (0..sessions.len()).map(worker).collect();
    let (quiet, is_quiet) = watch::channel(false);
    let follower = |number: usize| {
        let session = sessions[number % sessions.len()].clone();
        Follower::new(sessions.len() + number, session, shared.clone(), is_quiet.clone())
    };
    let followers: Vec<Follower> = (0..workload.follower_count).map(follower).collect();
    let working: Vec<_> = workers.into_iter().map(|worker| Running::start(worker.run())).collect();
    let following: Vec<_> = followers.into_iter().map(|follower| Running::start(follower.run())).collect();
    let mirroring = (0..workload.mirror_count).map(|number| {
        let session = sessions[number % sessions.len()].clone();
        let client = sessions.len() + workload.follower_count + number;
        let random = Random::seeded(random.u64());
        Running::start(mirrors::run(client, session, random, is_quiet.clone()))
    });
    let mirroring: Vec<_> = mirroring.collect();
    let mut history = History { began, ..History::default() };
    for client in working {
        history.operations.extend(client.end().await?);
    }
    let _ = quiet.send(true); // There is no receiver without followers.
    for client in following {
        let (followed, operations) = client.end().await?;
        history.operations.extend(operations);
        history.followed.push(followed);
    }
    for client in mirroring {
        history.mirrored.extend(client.end().await?);
    }
    history.operations.sort_by_key(|operation| (operation.start_ms, operation.client));
    Ok(history)
}

/// Aborts its task on drop, so that a dropped run leaks nothing.
struct Running<T>(JoinHandle<T>);

impl<T: Send + 'static> Running<T> {
    fn start(work: impl Future<Output = T> + Send + 'static) -> Self {
        Self(env::task::spawn(work))
    }

    async fn end(mut self) -> Result<T> {
        (&mut self.0).await.map_err(|e| Error::internal(format!("a client failed: {e}")))
    }
}

impl<T> Drop for Running<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}
