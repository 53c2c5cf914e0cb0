//! The root leader's work for one state of the [`ArchiveLedger`]. Dropping it stops that work.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use env::mutant::Mutant;
use env::task::JoinSet;
use env::time::{Instant, sleep, timeout};
use proto::archive::{
    ArchiveChange, ArchiveLedger, ArchivePlace, ArchiveProgress, ArchiveRetention, ArchiveTask,
    ArchiveTaskDone,
};
use proto::map::ClusterMap;
use proto::upkeep::LongTask;
use tokio::sync::{Notify, watch};
use tracing::info;
use types::{Error, Result, counted};

use super::objects::Archive;
use super::session::{Session, SessionState, SessionTerms};
use super::settings::if_intact;
use super::site::{ArchiverSite, Problems};
use super::timeline::Timeline;
use crate::crew::Crew;
use crate::limits::{
    ARCHIVE_CONTEST_TIME, ARCHIVE_RETRY_PAUSE, DRILL_CATCH_UP_TIMEOUT, RECOVERY_LEASE, REFILL_PAUSE_FACTOR,
    REFILL_PAUSE_MAX, REFILL_PAUSE_MIN, TASK_RESULT_TIME,
};

/// The name of the problem that files need content which cannot be fetched.
const ABSENT: &str = "absent content";

/// Writes to the ledger's target, and refills the cluster from its source.
#[derive(Debug)]
pub struct Archiver {
    target: Option<(ArchivePlace, ArchiveRetention)>,
    source: Option<ArchivePlace>,
    started: Instant,
    shared: Arc<Shared>,
    tasks: JoinSet<()>,
    /// Another task was refused since the last one began.
    is_awaited: bool,
}

/// A task's id, and its result once it has one.
type Task = (u64, Option<Result<ArchiveTaskDone>>);

#[derive(Debug)]
struct Shared {
    site: Arc<ArchiverSite>,
    problems: Problems,
    session: watch::Sender<Option<Arc<Session>>>,
    refilled: AtomicU64,
    task: Mutex<Option<Task>>,
    /// When the last task got its result, until the only command that can be waiting has fetched it.
    ended: Mutex<Option<Instant>>,
    /// See [`Archiver::note_waiting`].
    waiting: Notify,
}

impl Archiver {
    /// Starts the work.
    pub fn start(site: Arc<ArchiverSite>, ledger: &ArchiveLedger) -> Self {
        let ArchiveLedger { target, source, .. } = ledger.clone();
        let (problems, session, refilled, task, ended, waiting) = Default::default();
        let (shared, mut tasks) =
            (Arc::new(Shared { site, problems, session, refilled, task, ended, waiting }), JoinSet::new());
        if let Some((place, retention)) = target.clone() {
            let awaits_content = source.as_ref().is_some_and(|source| source.location != place.location);
            tasks.spawn(
                shared
                    .clone()
                    .write(place, SessionTerms { retention, is_refilling: source.is_some(), awaits_content }),
            );
        }
        // A restore may have ended without some content: by an operator's choice, or in an older release.
        if source.is_some()
            || (shared.site.cluster.map().epoch.is_restored() && !Mutant::RestoreGivesUp.is_planted())
        {
            let place = source.clone().or(target.clone().map(|(place, _)| place));
            tasks.spawn(shared.clone().refill(place, source.is_some()));
        }
        Self { target, source, started: env::time::now(), shared, tasks, is_awaited: false }
    }

    /// Whether it does what a ledger asks for.
    pub fn serves(&self, ledger: &ArchiveLedger) -> bool {
        self.target == ledger.target && self.source == ledger.source
    }

    /// Whether a restore has fetched all that it can, and waits for objects that the archive lacks.
    pub fn is_restore_stuck(&self) -> bool {
        self.source.is_some() && self.shared.problems.of(ABSENT).is_some()
    }

    /// The state of the work.
    pub fn progress(&self) -> ArchiveProgress {
        let Shared { problems, session, refilled, task, .. } = &*self.shared;
        let (metadata_lag_ms, content_lag_ms) =
            session.borrow().as_ref().map_or((None, None), |session| session.lags());
        let since = session.borrow().as_ref().and_then(|session| session.state.borrow().restorable_at);
        let since = since.filter(|_| metadata_lag_ms.is_none()).unwrap_or(self.started);
        ArchiveProgress {
            metadata_lag_ms,
            content_lag_ms,
            running_ms: (env::time::now() - since).as_millis() as u64,
            problem: problems.first(),
            refilled: refilled.load(Ordering::Relaxed),
            task: task.lock().expect("lock poisoned").clone(),
        }
    }

    /// A command has asked for the task's result, or may have: it does not say which task it waits for.
    pub fn note_waiting(&self) {
        self.shared.waiting.notify_waiters();
        if !self.is_awaited {
            *self.shared.ended.lock().expect("lock poisoned") = None;
        }
    }

    /// Makes a base that serves as a backup.
    pub fn make_base(&self) -> impl Future<Output = Result<()>> + Send + use<> {
        let (shared, writers) = (Arc::downgrade(&self.shared), self.shared.session.subscribe());
        async move {
            let stopped = || {
                let why = shared.upgrade().and_then(|shared| shared.problems.first());
                Error::unavailable(why.unwrap_or_else(|| "the archiver is starting".to_owned()))
            };
            let session = writers.borrow().clone().ok_or_else(stopped)?;
            let mut writers = writers;
            tokio::select! {
                biased;
                made = session.make_base() => made,
                _ = writers.changed() => Err(stopped()),
            }
        }
    }

    /// Whether a task has yet to be started. `Busy` during another.
    pub fn admit_task(&mut self, id: u64) -> Result<bool> {
        self.place()?;
        let task = self.shared.task.lock().expect("lock poisoned");
        let ended = *self.shared.ended.lock().expect("lock poisoned");
        let is_fresh = ended.is_some_and(|at| at.elapsed() < TASK_RESULT_TIME);
        match &*task {
            Some((known, _)) if *known == id => Ok(false),
            Some((_, done)) if done.is_none() || is_fresh => {
                self.is_awaited = true;
                Err(Error::busy("another drill or recovery is running", 1000))
            }
            _ => Ok(true),
        }
    }

    /// Starts a task, if [`Self::admit_task`] still lets it.
    pub fn start_task(&mut self, id: u64, task: ArchiveTask) -> Result<()> {
        if !self.admit_task(id)? {
            return Ok(());
        }
        let (shared, place) = (self.shared.clone(), self.place()?);
        while self.tasks.try_join_next().is_some() {}
        (*shared.task.lock().expect("lock poisoned"), self.is_awaited) = (Some((id, None)), false);
        self.tasks.spawn(async move {
            let done = shared.carry_out(&place, task).await;
            let mut task = shared.task.lock().expect("lock poisoned");
            *shared.ended.lock().expect("lock poisoned") = Some(env::time::now());
            *task = Some((id, Some(done)));
        });
        Ok(())
    }

    fn place(&self) -> Result<ArchivePlace> {
        let no_archive =
            || Error::not_found("the cluster has no archive: see `cloudsync admin archive set --help`");
        Ok(self.target.clone().ok_or_else(no_archive)?.0)
    }
}

impl Shared {
    async fn write(self: Arc<Self>, place: ArchivePlace, terms: SessionTerms) {
        // A deposed leader can win one segment. Whoever wins two in a short time is another cluster.
        let (mut lost, mut is_contested) = (None::<Instant>, false);
        loop {
            let site = (self.site.clone(), self.problems.clone());
            let begin = async {
                let archive = self.site.open(&place).await?;
                self.adopt_retention(&archive, &place, terms.retention).await?;
                Session::begin(site, (archive, place.clone()), terms, is_contested).await
            };
            let Some((session, end)) = self.problems.note("access", begin.await) else {
                sleep(ARCHIVE_RETRY_PAUSE).await;
                continue;
            };
            self.session.send_replace(Some(session.clone()));
            let why = tokio::select! {
                biased;
                never = session.follow(end.stretch, end.cursors.clone()) => match never {},
                why = session.ship(end) => why,
                never = session.copy() => match never {},
                never = session.keep_locked() => match never {},
                never = session.keep_up() => match never {},
                never = session.keep_pruned() => match never {},
            };
            self.session.send_replace(None);
            info!("the archiver starts again: {why}");
            is_contested = lost
                .replace(env::time::now())
                .is_some_and(|at| (env::time::now() - at) < ARCHIVE_CONTEST_TIME);
        }
    }

    /// A cluster that was restored without the archive may have the retention of an earlier time.
    async fn adopt_retention(
        &self,
        archive: &Archive,
        place: &ArchivePlace,
        own: ArchiveRetention,
    ) -> Result<()> {
        let epoch = self.site.cluster.map().epoch;
        if epoch.is_restored()
            && let Some(timeline) = Timeline::find(archive).await?
            && timeline.newest_epoch().history() < epoch.history()
            && let Some(kept) = if_intact(archive.notes().await)?
                .and_then(|notes| notes.retention)
                .filter(|kept| *kept != own)
        {
            // The change replaces this archiver before it has taken over.
            self.site.cluster.ask_root(&ArchiveChange::Target(Some((place.clone(), kept)))).await?;
        }
        Ok(())
    }

    /// Ends only when the cluster has all content that files refer to.
    async fn refill(self: Arc<Self>, place: Option<ArchivePlace>, is_restoring: bool) {
        let cluster = &self.site.cluster;
        let attempt = async || {
            let missing = super::refill::refill(&self.site, &self.refilled).await?;
            let missing = if Mutant::RestoreGivesUp.is_planted() { 0 } else { missing };
            if let Some(place) = place.as_ref().filter(|_| missing > 0) {
                // An archive that has gone away would look as if it had nothing more to give.
                self.site.open(place).await?;
            } else if is_restoring {
                cluster.ask_root(&ArchiveChange::Refilled).await?;
            }
            Ok::<_, Error>(missing)
        };
        // A pass can take days, so progress is what ends a problem.
        let watch = async || loop {
            let before = self.refilled.load(Ordering::Relaxed);
            sleep(ARCHIVE_RETRY_PAUSE).await;
            if self.refilled.load(Ordering::Relaxed) > before {
                self.problems.note("refill", Ok(()));
                self.problems.note(ABSENT, Ok(()));
            }
        };
        // The cluster's own status says that it lacks disks. A region that is down may have what the others lack.
        let is_ready = |map: &Arc<ClusterMap>| {
            map.has_tables() && (is_restoring || map.stores().all(|store| store.has_quorum()))
        };
        loop {
            let _ = cluster.watch_map().wait_for(is_ready).await;
            let started = env::time::now();
            let done = tokio::select! {
                biased;
                done = attempt() => done,
                never = watch() => never,
            };
            match self.problems.note("refill", done.map_err(|e| e.context("fetching the content"))) {
                None => sleep(ARCHIVE_RETRY_PAUSE).await,
                Some(0) => break,
                Some(missing) => {
                    self.problems.note::<()>(ABSENT, Err(absent(missing, place.as_ref(), is_restoring)));
                    let pause = (env::time::now() - started) * REFILL_PAUSE_FACTOR;
                    sleep(pause.clamp(REFILL_PAUSE_MIN, REFILL_PAUSE_MAX)).await;
                }
            }
        }
        self.problems.note(ABSENT, Ok(()));
        info!("the restored cluster has all content that its files refer to");
    }

    async fn carry_out(&self, place: &ArchivePlace, task: ArchiveTask) -> Result<ArchiveTaskDone> {
        match task {
            ArchiveTask::Drill { is_full } => {
                self.site.open(place).await?;
                let session = self.restorable().await?;
                let mut sessions = self.session.subscribe();
                let is_over =
                    |now: &Option<Arc<Session>>| !now.as_ref().is_some_and(|now| Arc::ptr_eq(now, &session));
                tokio::select! {
                    biased;
                    report = session.drill(is_full) => Ok(ArchiveTaskDone::Drilled(report)),
                    _ = sessions.wait_for(is_over) => Err(Error::unavailable("the archiver has restarted: try again")),
                }
            }
            ArchiveTask::Recover { namespace, path, time } => {
                let recover = async {
                    let (archive, task) =
                        (self.site.open(place).await?, LongTask::Recover(namespace, path, time));
                    let outcome = self.site.delegate(&Crew::new(1), (place, &archive), (None, task)).await?;
                    outcome.done.ok_or_else(|| Error::internal("a recovery has ended without a result"))
                };
                let abandoned =
                    async { while timeout(RECOVERY_LEASE, self.waiting.notified()).await.is_ok() {} };
                tokio::select! {
                    biased;
                    done = recover => done,
                    () = abandoned => Err(Error::unavailable(
                        "the recovery was stopped, since its command was silent for too long: delete its folder if \
                         there is one, and run it again",
                    )),
                }
            }
        }
    }

    /// The session, once it has something to restore.
    async fn restorable(&self) -> Result<Arc<Session>> {
        let wait = async {
            let session = self.session.subscribe().wait_for(Option::is_some).await.ok()?.clone()?;
            session.until(SessionState::has_base).await;
            Some(session)
        };
        let early = || {
            Error::unavailable("the archive has nothing to restore yet: see `cloudsync admin archive status`")
        };
        env::time::timeout(DRILL_CATCH_UP_TIMEOUT, wait).await.ok().flatten().ok_or_else(early)
    }
}

fn absent(count: u64, place: Option<&ArchivePlace>, is_restoring: bool) -> Error {
    let otherwise = match is_restoring {
        true => "end the restore without them: `cloudsync admin archive off`",
        false => "delete those files for good",
    };
    Error::not_found(format!(
        "the restore found {} missing or damaged: `cloudsync admin verify` lists the files. Put the objects back into \
         {}, and they are fetched. If they are gone, {otherwise}",
        counted(count, "chunk"),
        place.map_or("the archive and set that again", |place| &place.location)
    ))
}
