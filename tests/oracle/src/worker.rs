//! One client that runs random operations and records each request, response and time.
//!
//! Owns: mapping operations to client library calls, and their time limits.
//! Knows nothing of: correct responses, which the checkers decide.

mod act;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use env::Random;
use env::time::Instant;
use proto::namespace::{Attributes, Done, Entry, Expect, Mode, Op};
use tokio::sync::watch;
use types::{Error, ErrorKind, Path, Result, Seq, VersionId};

use crate::content::{ContentGenerator, KnownContent, Recipe};
use crate::history::{ClientRequest, Operation, Outcome, ReplyBody, Step, Via};
use crate::mix::{Mix, SizeClass, SizeWeights};
use crate::session::Session;
use crate::work_area::WorkArea;

/// Approximate size in bytes of a change without content.
const STEP_SIZE: usize = 100;
/// Number of contents remembered for storing again.
const CONTENT_COUNT: usize = 32;

/// State shared by all clients of a run.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The operation weights.
    pub mix: Mix,
    /// Number of clients, at the end of the list, that only make leader reads.
    pub leader_reader_count: usize,
    /// How long an operation may take beyond the deadlines of its requests.
    pub grace: Duration,
    /// When the run began.
    pub started: Instant,
    /// The newest position before the run.
    pub began: Seq,
    /// Tells clients to finish their current operation and stop.
    pub stop: watch::Receiver<bool>,
    /// The newest position that any client has seen.
    pub newest: AtomicU64,
    /// Total bytes of generated content.
    pub written: AtomicU64,
    /// Recently stored contents.
    pub stored: Mutex<VecDeque<KnownContent>>,
}

impl Shared {
    /// Milliseconds since the run began.
    pub fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).expect("a run does not last forever")
    }

    /// Whether clients should stop, which includes the sender being gone.
    pub fn is_over(&self) -> bool {
        *self.stop.borrow() || self.stop.has_changed().is_err()
    }

    /// The time limit of an operation with this many requests.
    pub fn allowed(&self, session: &Session, requests: u32) -> Duration {
        session.timeout * requests + self.grace
    }

    /// Runs an operation. After twice the allowed time it counts as hung and is abandoned.
    pub async fn timed(&self, mut noted: Operation, work: impl Future<Output = Outcome>) -> Operation {
        noted.start_ms = self.now_ms();
        let limit = Duration::from_millis(noted.allowed_ms * 2);
        noted.outcome = env::time::timeout(limit, Box::pin(work)).await.unwrap_or(Outcome::Unknown);
        noted.end_ms = self.now_ms();
        if let Some(seq) = noted.seq() {
            self.newest.fetch_max(seq.0, Ordering::Relaxed);
        }
        noted
    }

    fn stored(&self) -> MutexGuard<'_, VecDeque<KnownContent>> {
        self.stored.lock().expect("lock poisoned")
    }
}

/// An operation without an outcome yet.
pub(crate) fn unanswered(client: usize, allowed: Duration, via: Via, request: ClientRequest) -> Operation {
    let allowed_ms = u64::try_from(allowed.as_millis()).expect("a deadline is finite");
    Operation { client, start_ms: 0, end_ms: 0, allowed_ms, via, request, outcome: Outcome::Unknown }
}

/// A client and its state.
pub(crate) struct Worker {
    client: usize,
    session: Arc<Session>,
    /// The opponent in its races: another client's session and number.
    rival: (usize, Arc<Session>),
    shared: Arc<Shared>,
    mix: Mix,
    random: Random,
    generator: ContentGenerator,
    work_area: WorkArea,
    operations: Vec<Operation>,
}

impl Worker {
    /// Creates the worker for the `client`-th session; the last few only make leader reads. `random`
    /// determines its choices, and its contents also depend on the shared `seed`.
    pub fn new(
        client: usize,
        sessions: &[Arc<Session>],
        shared: Arc<Shared>,
        seed: u64,
        random: Random,
    ) -> Self {
        let worker_count = sessions.len() - shared.leader_reader_count;
        let rival = (client + 1) % worker_count;
        let mix = if client < worker_count { shared.mix.clone() } else { shared.mix.leader_reads_only() };
        Self {
            client,
            session: sessions[client].clone(),
            rival: (rival, sessions[rival].clone()),
            random,
            generator: ContentGenerator::new(seed, client),
            work_area: WorkArea::new(client, shared.began, &shared.mix),
            operations: Vec::new(),
            mix,
            shared,
        }
    }

    /// Runs until stopped and returns the recorded operations.
    pub async fn run(mut self) -> Vec<Operation> {
        while !self.shared.is_over() {
            Box::pin(self.act()).await;
            let pause = &self.mix.pause_ms;
            let ms = pause.start + self.random.below((pause.end - pause.start).max(1));
            env::time::sleep(Duration::from_millis(ms)).await;
        }
        self.operations
    }

    /// Runs an operation with this many requests and records its outcome.
    async fn perform(
        &mut self,
        via: Via,
        request: ClientRequest,
        requests: u32,
        work: impl Future<Output = Outcome>,
    ) -> &Operation {
        let allowed = self.shared.allowed(&self.session, requests);
        let unfinished = unanswered(self.client, allowed, via, request);
        let done = self.shared.timed(unfinished, work).await;
        self.note(done)
    }

    fn note(&mut self, operation: Operation) -> &Operation {
        if operation.is_done() {
            operation.steps().iter().for_each(|step| self.work_area.record_change(step));
        } else if matches!(operation.outcome, Outcome::Unknown) {
            operation.steps().iter().for_each(|step| self.work_area.forget_paths(step));
        }
        self.operations.push(operation);
        self.operations.last().expect("one was pushed")
    }

    /// Changes the tree through the session, or directly at the leader, which then reports the position.
    async fn change(&mut self, steps: Vec<Step>) {
        let (session, request) = (self.session.clone(), ClientRequest::Write(steps.clone()));
        let mut ops: Vec<Op> = steps.iter().map(op).collect();
        if self.random.below(2) == 0 {
            let work = async {
                let mode = if ops.len() == 1 { Mode::PerItem } else { Mode::Atomic };
                match session.write(mode, ops).await {
                    Ok(written) => changed(written.results, Some(written.seq)),
                    Err(e) => Outcome::of(Err(e)),
                }
            };
            self.perform(Via::Leader, request, 1, work).await;
            return;
        }
        let work = async {
            let results = match ops.len() {
                1 => Ok(vec![session.namespace.apply(ops.remove(0), STEP_SIZE).await]),
                _ => session.namespace.apply_all(Mode::Atomic, ops).await,
            };
            results.map_or_else(|e| Outcome::of(Err(e)), |results| changed(results, None))
        };
        self.perform(Via::Session, request, 1, work).await;
    }

    /// Stats an entry. The second value is false if no response arrived.
    async fn stat(&mut self, path: &Path) -> (Option<Entry>, bool) {
        let session = self.session.clone();
        let work = async {
            let found = session.namespace.stat(path).await;
            let found = found.and_then(|entry| entry.ok_or_else(|| Error::not_found(format!("{path}"))));
            Outcome::of(found.map(|entry| (ReplyBody::Entry(entry), None)))
        };
        match &self.perform(Via::Session, ClientRequest::Stat(path.clone()), 1, work).await.outcome {
            Outcome::Done(ReplyBody::Entry(entry), _) => (Some(entry.clone()), true),
            Outcome::Refused(e, _) => (None, e.kind() == ErrorKind::NotFound),
            _ => (None, false),
        }
    }

    /// Stores content as a file's newest version, conditional on the version last seen.
    async fn put(&mut self, path: Path, seen: Option<Entry>, recipe: Recipe) {
        let (bytes, content) = KnownContent::make(recipe);
        let allowed = self.shared.allowed(&self.session, put_requests(&recipe));
        let unfinished = begin_put(self.client, allowed, &path, seen.as_ref(), content);
        let work = Box::pin(put(&self.session, &path, seen, bytes));
        let done = self.shared.timed(unfinished, work).await;
        self.keep(&done, content);
        self.note(done);
    }

    /// Two sessions save changes to the same version at the same time (I-CAS).
    async fn race(&mut self, path: Path, seen: Option<Entry>) {
        let (rival, theirs) = self.rival.clone();
        let sizes = SizeWeights { tree: 0, ..self.shared.mix.sizes };
        let recipes = [self.draw_recipe(sizes), self.draw_recipe(sizes)];
        let [(bytes, content), (other_bytes, other_content)] = recipes.map(KnownContent::make);
        let begin = |client, session: &Session, recipe, content| {
            let allowed = self.shared.allowed(session, put_requests(recipe));
            begin_put(client, allowed, &path, seen.as_ref(), content)
        };
        let ours = begin(self.client, &self.session, &recipes[0], content);
        let others = begin(rival, &theirs, &recipes[1], other_content);
        let ours = self.shared.timed(ours, Box::pin(put(&self.session, &path, seen.clone(), bytes)));
        let others = self.shared.timed(others, Box::pin(put(&theirs, &path, seen.clone(), other_bytes)));
        let (ours, others) = futures::future::join(Box::pin(ours), Box::pin(others)).await;
        for (done, content) in [(ours, content), (others, other_content)] {
            self.keep(&done, content);
            self.note(done);
        }
    }

    /// Reads a version to its end, or a range of it.
    async fn read(&mut self, path: Path, version: Option<VersionId>, range: Option<std::ops::Range<u64>>) {
        let session = self.session.clone();
        let request = ClientRequest::Read(path.clone(), version, range.clone());
        let work = async {
            let opened = match session.namespace.open_version(&path, version).await {
                Ok(opened) => opened,
                Err(e) => return Outcome::of(Err(e)),
            };
            let (version, seq) = (opened.version.clone(), opened.seq);
            let hash = session.read(opened, range).await;
            Outcome::Done(ReplyBody::File(version, hash), Some(seq))
        };
        self.perform(Via::Session, request, 4, work).await;
    }

    fn keep(&self, done: &Operation, content: KnownContent) {
        if !done.is_done() {
            return;
        }
        let mut stored = self.shared.stored();
        stored.push_back(content);
        if stored.len() > CONTENT_COUNT {
            stored.pop_front();
        }
    }

    /// A recipe for unique content.
    fn new_recipe(&mut self) -> Recipe {
        self.draw_recipe(self.shared.mix.sizes)
    }

    fn draw_recipe(&mut self, mut sizes: SizeWeights) -> Recipe {
        if self.shared.written.load(Ordering::Relaxed) > self.shared.mix.written_bytes_max {
            sizes = SizeWeights { inline: 1, replica: 0, stripe: 0, chunks: 0, tree: 0 };
        }
        let recipe = self.generator.draw(&sizes, &self.random);
        self.shared.written.fetch_add(recipe.size, Ordering::Relaxed);
        recipe
    }
}

async fn put(session: &Session, path: &Path, seen: Option<Entry>, bytes: bytes::Bytes) -> Outcome {
    let uploaded = session.put(path, seen, bytes).await;
    Outcome::of(uploaded.map(|uploaded| (ReplyBody::Changed(Vec::new()), uploaded.seq)))
}

fn begin_put(
    client: usize,
    allowed: Duration,
    path: &Path,
    seen: Option<&Entry>,
    content: KnownContent,
) -> Operation {
    let base = seen.map(|entry| (entry.inode, entry.version));
    let step = Step::Commit { path: path.clone(), base, content };
    unanswered(client, allowed, Via::Session, ClientRequest::Write(vec![step]))
}

/// Counts the lookup, the chunk pins and puts, and the commit. A manifest tree adds its nodes.
fn put_requests(recipe: &Recipe) -> u32 {
    if SizeClass::of(recipe.size) == SizeClass::Tree { 8 } else { 4 }
}

/// A batch's outcome. For an atomic batch, uses the first real error; the others only report the abort.
fn changed(results: Vec<Result<Done>>, seq: Option<Seq>) -> Outcome {
    let errors = results.iter().filter_map(|result| result.as_ref().err());
    let own = errors.clone().find(|e| e.kind() != ErrorKind::Conflict).or(errors.clone().next());
    match own {
        None => {
            let inodes = results.into_iter().filter_map(Result::ok).map(|done| done.inode).collect();
            Outcome::Done(ReplyBody::Changed(inodes), seq)
        }
        Some(e) if e.is_transient() => Outcome::Unknown,
        Some(e) => Outcome::Refused(e.clone(), seq),
    }
}

/// Converts a step to an operation. Commits go through uploads instead.
fn op(step: &Step) -> Op {
    match step.clone() {
        Step::Mkdir(path) => Op::Mkdir { path, parents: false, attributes: Attributes::default() },
        Step::Rename(source, target) => {
            Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent }
        }
        Step::Remove(path, recursive) => Op::Remove { path, expect: Expect::Any, recursive },
        Step::Restore(path, version) => Op::RestoreVersion { path, expect: Expect::Any, version },
        Step::Undelete(path) => Op::Undelete { path },
        Step::Split(path) => Op::Split { path, expect: Expect::Any },
        Step::Commit { .. } => unreachable!("a commit needs an upload"),
    }
}
