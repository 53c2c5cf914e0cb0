//! The root leader's work for one state of the [`ArchiveLedger`]. Dropping it stops that work.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use env::task::JoinSet;
use env::time::{Instant, sleep};
use proto::archive::{
    ArchiveChange, ArchiveLedger, ArchivePlace, ArchiveProgress, ArchiveRetention, ArchiveTask,
    ArchiveTaskDone, DrillReport,
};
use tokio::sync::watch;
use tracing::info;
use types::{Error, Result, counted};

use super::session::{Session, SessionState, SessionTerms};
use super::site::{ArchiverSite, Problems};
use crate::limits::{ARCHIVE_RETRY_PAUSE, ARCHIVE_TAKEOVER_TIME, DRILL_CATCH_UP_TIMEOUT};

/// Writes to the ledger's target, and refills the cluster from its source.
#[derive(Debug)]
pub struct Archiver {
    target: Option<(ArchivePlace, ArchiveRetention)>,
    source: Option<ArchivePlace>,
    started: Instant,
    shared: Arc<Shared>,
    tasks: JoinSet<()>,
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
}

impl Archiver {
    /// Starts the work.
    pub fn start(site: Arc<ArchiverSite>, ledger: &ArchiveLedger) -> Self {
        let ArchiveLedger { target, source, .. } = ledger.clone();
        let (problems, session, refilled, task) = Default::default();
        let (shared, mut tasks) =
            (Arc::new(Shared { site, problems, session, refilled, task }), JoinSet::new());
        if let Some((place, retention)) = target.clone() {
            let awaits_content = source.as_ref().is_some_and(|source| source.location != place.location);
            tasks.spawn(
                shared
                    .clone()
                    .write(place, SessionTerms { retention, is_refilling: source.is_some(), awaits_content }),
            );
        }
        source.iter().for_each(|place| tasks.spawn(shared.clone().refill(place.clone())));
        Self { target, source, started: env::time::now(), shared, tasks }
    }

    /// Whether it does what a ledger asks for.
    pub fn serves(&self, ledger: &ArchiveLedger) -> bool {
        self.target == ledger.target && self.source == ledger.source
    }

    /// The state of the work.
    pub fn progress(&self) -> ArchiveProgress {
        let Shared { problems, session, refilled, task, .. } = &*self.shared;
        let (metadata_lag_ms, content_lag_ms) =
            session.borrow().as_ref().map_or((None, None), |session| session.lags());
        ArchiveProgress {
            metadata_lag_ms,
            content_lag_ms,
            running_ms: (env::time::now() - self.started).as_millis() as u64,
            problem: problems.first(),
            refilled: refilled.load(Ordering::Relaxed),
            task: task.lock().expect("lock poisoned").clone(),
        }
    }

    /// Starts a task; false if it has been started before. `Busy` during another.
    pub fn start_task(&mut self, id: u64, task: ArchiveTask) -> Result<bool> {
        let no_archive =
            || Error::not_found("the cluster has no archive: see `cloudsync admin archive set --help`");
        let place = self.target.clone().ok_or_else(no_archive)?.0;
        match &mut *self.shared.task.lock().expect("lock poisoned") {
            Some((known, _)) if *known == id => return Ok(false),
            Some((_, None)) => return Err(Error::busy("another drill or recovery is running", 1000)),
            slot => *slot = Some((id, None)),
        }
        while self.tasks.try_join_next().is_some() {}
        let shared = self.shared.clone();
        self.tasks.spawn(async move {
            let done = shared.carry_out(&place, task).await;
            *shared.task.lock().expect("lock poisoned") = Some((id, Some(done)));
        });
        Ok(true)
    }
}

impl Shared {
    async fn write(self: Arc<Self>, place: ArchivePlace, terms: SessionTerms) {
        // A deposed leader can win one segment. Whoever wins two in a short time is another cluster.
        let (mut lost, mut is_contested) = (None::<Instant>, false);
        loop {
            let site = (self.site.clone(), self.problems.clone());
            let begin =
                async { Session::begin(site, self.site.open(&place).await?, terms, is_contested).await };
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
                never = session.keep_up() => match never {},
            };
            self.session.send_replace(None);
            info!("the archiver starts again: {why}");
            is_contested = lost
                .replace(env::time::now())
                .is_some_and(|at| (env::time::now() - at) < ARCHIVE_TAKEOVER_TIME);
        }
    }

    async fn refill(self: Arc<Self>, place: ArchivePlace) {
        let attempt = async || {
            let missing = super::refill::refill(&self.site.cluster, &self.refilled).await? as u64;
            // An archive that has gone away would look as if it had nothing more to give.
            self.site.open(&place).await?;
            if missing > 0 {
                let chunks = counted(missing, "chunk");
                let problem = Some(format!(
                    "the restore found {chunks} missing or damaged: `cloudsync admin verify` lists the files"
                ));
                let report = DrillReport {
                    started: self.site.cluster.env.clock.agreed(),
                    problem,
                    ..DrillReport::default()
                };
                self.site.cluster.ask_root(&ArchiveChange::Drilled(report)).await?;
            }
            self.site.cluster.ask_root(&ArchiveChange::Refilled).await
        };
        // A pass can take days, so progress is what ends a problem.
        let watch = async || loop {
            let before = self.refilled.load(Ordering::Relaxed);
            sleep(ARCHIVE_RETRY_PAUSE).await;
            if self.refilled.load(Ordering::Relaxed) > before {
                self.problems.note("refill", Ok(()));
            }
        };
        // The cluster's own status says that it lacks disks.
        let _ = self.site.cluster.watch_map().wait_for(|map| map.has_tables()).await;
        loop {
            let done = tokio::select! {
                biased;
                done = attempt() => done,
                never = watch() => never,
            };
            if self.problems.note("refill", done.map_err(|e| e.context("fetching the content"))).is_some() {
                break;
            }
            sleep(ARCHIVE_RETRY_PAUSE).await;
        }
        info!("the restore has fetched all that the archive has");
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
                super::recover::recover(&self.site, &self.site.open(place).await?, (namespace, &path), time)
                    .await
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
