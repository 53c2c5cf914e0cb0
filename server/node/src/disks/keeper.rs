//! Manages a node's disks: probes directories, executes the decisions of `judge`, and informs the cluster.
//!
//! Owns: concurrency and persistence order. A hung disk never blocks the others.
//! Knows nothing of: the decision rules.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};

use blockserver::{Disks, report_of};
use client::Cluster;
use env::Env;
use env::task::JoinSet;
use env::time::Duration;
use proto::cluster::DiskReport;
use proto::map::DiskState;
use segments::{DiskConfig, DiskStore, IndexShelf, is_slow};
use tokio::sync::Notify;
use tracing::{debug, info, warn};
use types::{DiskId, DiskUuid, Epoch, Result};

use super::dir_state::{DirState, Stage};
use super::judge::{Away, Facts, Finding, Judgement, OPENING, judge};
use super::probe::{find, place_of};
use super::record::Record;
use crate::home::{Home, Membership};
use crate::limits::{DISK_OPEN_WAIT, DISK_PROBE_PERIOD, DISK_PROBE_TIMEOUT};
use crate::platform::Platform;

/// The directory below the data directory for the indexes of disks.
const INDEXES: &str = "indexes";

/// The disk manager's dependencies.
#[derive(Clone)]
pub struct KeeperContext {
    /// Files and randomness.
    pub env: Env,
    /// Opens disk indexes.
    pub platform: Arc<dyn Platform>,
    /// The data directory, which holds the disk record.
    pub home: Arc<Home>,
    /// Identifies the owner of the disks.
    pub membership: Membership,
    /// Assigns disk ids and reports removals.
    pub cluster: Arc<Cluster>,
    /// The configured disk directories.
    pub configured: Vec<PathBuf>,
    /// Whether their indexes are in the data directory.
    pub has_indexes_apart: bool,
}

/// An open disk, with its id and report if it is registered.
type Opened = (Arc<DiskStore>, Option<(DiskId, DiskReport)>);

/// Manages a node's disks.
pub struct DiskKeeper {
    pub(super) context: KeeperContext,
    pub(super) disks: Arc<Disks>,
    pub(super) state: Mutex<State>,
    /// Serializes record writes, so that the newest wins.
    saving: tokio::sync::Mutex<()>,
    /// Triggers an early probe.
    pub(super) wanted: Notify,
    /// New disks are being registered.
    pub(super) is_registering: AtomicBool,
    /// A restored cluster is being asked to take disks in.
    pub(super) is_claiming: AtomicBool,
}

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) record: Record,
    pub(super) dir_states: BTreeMap<PathBuf, DirState>,
    /// Where each directory really is, as of its last probe.
    pub(super) places: BTreeMap<PathBuf, PathBuf>,
    /// Disks that a restored cluster has declined to take in, and the epoch at which it did.
    pub(super) declined: BTreeMap<DiskUuid, Epoch>,
    /// The last reported problems, for the log and heartbeats.
    problems: Vec<String>,
    away: BTreeMap<DiskId, Away>,
}

impl State {
    /// The last problem reported for a directory rather than its disk.
    pub(super) fn problem_in(&self, path: &Path) -> Option<String> {
        let start = format!("{}: ", path.display());
        self.problems.iter().find(|problem| problem.starts_with(&start)).cloned()
    }
}

impl std::fmt::Debug for DiskKeeper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DiskKeeper").field("disks", &self.disks.open().keys()).finish()
    }
}

impl DiskKeeper {
    /// Loads a node's disk record.
    pub async fn new(mut context: KeeperContext) -> Result<Arc<Self>> {
        // The record must not depend on where the node was started.
        for path in &mut context.configured {
            *path = std::path::absolute(&path)?;
        }
        let (home, disk) = (context.home.clone(), context.env.disk.clone());
        let load = move || Record::load(&home).inspect(|record| remove_stray_indexes(&*disk, &home, record));
        let record = env::task::blocking(load).await?;
        let state = Mutex::new(State { record, ..State::default() });
        let (disks, saving, wanted, is_registering, is_claiming) = Default::default();
        Ok(Arc::new(Self { context, disks, state, saving, wanted, is_registering, is_claiming }))
    }

    /// The open disks and the reports on the others.
    pub fn disks(&self) -> &Arc<Disks> {
        &self.disks
    }

    /// Problems not tied to a single disk.
    pub fn problems(&self) -> Vec<String> {
        self.state().problems.clone()
    }

    /// Manages the disks until the node stops.
    pub async fn run(self: Arc<Self>) {
        loop {
            self.round().await;
            tokio::select! {
                () = env::time::sleep(DISK_PROBE_PERIOD) => {}
                () = self.wanted.notified() => {}
            }
        }
    }

    /// Waits briefly for all present disks to open. The node starts serving without the slow ones.
    pub async fn wait_for_disks(&self) {
        let deadline = env::time::now() + DISK_OPEN_WAIT;
        while env::time::now() < deadline && !self.is_settled() {
            env::time::sleep(DISK_PROBE_TIMEOUT / 20).await;
        }
    }

    fn is_settled(&self) -> bool {
        let (state, now) = (self.state(), env::time::now());
        let directories = state.record.directories(&self.context.configured);
        let is_done = |path| match state.dir_states.get(path) {
            Some(dir) => dir.finding(now).is_some() && !matches!(dir.stage, Stage::Opening | Stage::New(_)),
            None => false,
        };
        // Evaluate the findings before reporting completion.
        directories.iter().all(is_done) && self.judge(&state).is_idle()
    }

    async fn round(self: &Arc<Self>) {
        self.probe_all().await;
        self.flag_slow_disks();
        let judgement = {
            // Hold the lock, so that no disk opens or closes between deciding and reporting.
            let mut state = self.state();
            let mut judgement = self.judge(&state);
            for path in std::mem::take(&mut judgement.close) {
                self.close(&mut state, &path);
            }
            self.report_silent(&state);
            self.publish(&mut state, &judgement);
            judgement
        };
        self.perform(judgement).await;
    }

    /// Flags open disks that are much slower than the others.
    fn flag_slow_disks(&self) {
        let reports = self.disks.reports();
        for (id, store) in self.disks.open() {
            let Some(own) = reports.get(&id) else { continue };
            let peers = reports.iter().filter(|(peer, report)| **peer != id && report.read_micros > 0);
            let peers: Vec<u64> = peers.map(|(_, report)| report.read_micros).collect();
            store.set_slow(is_slow(own.read_micros, &peers));
        }
    }

    fn judge(&self, state: &State) -> Judgement {
        let now = env::time::now();
        let finding = |(path, dir): (&PathBuf, &DirState)| Some((path.clone(), dir.finding(now)?));
        let used = |(path, dir): (&PathBuf, &DirState)| Some((path.clone(), dir.used(now)?));
        judge(&Facts {
            cluster: self.context.membership.cluster,
            node: self.context.membership.node,
            record: &state.record,
            findings: &state.dir_states.iter().filter_map(finding).collect(),
            uses: &state.dir_states.iter().filter_map(used).collect(),
            places: &state.places,
            declined: &state.declined,
            map: &self.context.cluster.map(),
        })
    }

    /// Probes all directories concurrently, without waiting for slow ones.
    async fn probe_all(self: &Arc<Self>) {
        let mut probes = JoinSet::new();
        for (path, number) in self.begin_probes() {
            let keeper = self.clone();
            probes.spawn(async move { keeper.probe_dir(path, number).await });
        }
        let all = async { while probes.join_next().await.is_some() {} };
        let _ = env::time::timeout(DISK_PROBE_TIMEOUT, all).await;
        // Dropping the set would abort the probes, and these directories would never be probed again.
        env::task::spawn(async move { while probes.join_next().await.is_some() {} });
    }

    fn begin_probes(&self) -> Vec<(PathBuf, u64)> {
        let (mut state, now) = (self.state(), env::time::now());
        let directories = state.record.directories(&self.context.configured);
        let State { dir_states, places, .. } = &mut *state;
        dir_states.retain(|path, dir| {
            directories.contains(path) || !matches!(dir.stage, Stage::Idle | Stage::Failed { .. })
        });
        places.retain(|path, _| dir_states.contains_key(path));
        let mut begin = |path: PathBuf| {
            let number = dir_states.entry(path.clone()).or_default().begin_probe(now)?;
            Some((path, number))
        };
        directories.into_iter().filter_map(&mut begin).collect()
    }

    async fn probe_dir(&self, path: PathBuf, number: u64) {
        let open = match self.state().dir_states.get(&path).map(|dir| &dir.stage) {
            Some(Stage::Open(store, id)) => Some((store.clone(), *id)),
            _ => None,
        };
        let at = path.clone();
        let (store, id) = open.unzip();
        let probed = self.context.env.disk.submit(move |disk| {
            let report = store.map(|store| report_of(&store, at.display().to_string()));
            Ok((find(disk, &at), Some(place_of(disk, &at)), report))
        });
        let (finding, place, report) = match probed.await {
            Ok(probed) => probed,
            Err(e) => (Finding::Unusable(e.message().to_owned()), None, None),
        };
        report.zip(id).into_iter().for_each(|(report, id)| self.disks.set_report(id, report));
        let mut state = self.state();
        if let Some(dir) = state.dir_states.get_mut(&path) {
            dir.end_probe(number, finding);
            state.places.extend(place.map(|place| (path, place)));
        }
    }

    async fn perform(self: &Arc<Self>, judgement: Judgement) {
        let Judgement { open, format, take, forget, claim, .. } = judgement;
        if !forget.is_empty() {
            forget.iter().for_each(|uuid| self.forget(uuid));
            self.save().await;
        }
        let open = open.into_iter().map(|(path, uuid)| (path, Some(uuid)));
        for (path, uuid) in open.chain(format.into_iter().map(|path| (path, None))) {
            let pause = self.begin_open(&path);
            env::task::spawn(self.clone().open(path, uuid, pause));
        }
        for (path, identity) in take {
            let pause = self.begin_open(&path);
            env::task::spawn(self.clone().take(path, identity, pause));
        }
        self.begin_registration();
        self.begin_claim(claim);
    }

    fn forget(&self, uuid: &DiskUuid) {
        let Some(known) = self.state().record.disks.remove(uuid) else { return };
        let Some((id, _)) = known.id else { return };
        if !self.context.cluster.map().epoch.is_restored() {
            info!(disk = %id, "the cluster has removed this disk, or given it to another node: forgetting it");
        } else if !self.context.configured.contains(&known.path) {
            // Keep looking there: the restored cluster may take the disk in.
            self.state().record.directories.insert(known.path);
        }
        drop_later(self.disks.forget(id));
    }

    fn begin_open(&self, path: &Path) -> Duration {
        self.state().dir_states.entry(path.to_owned()).or_default().begin_open()
    }

    /// Publishes missing disks and other problems, logging the new ones.
    fn publish(&self, reported: &mut State, judgement: &Judgement) {
        let Judgement { away, problems, .. } = judgement;
        for (id, Away { state, why, path }) in away {
            drop_later(self.disks.set_unavailable(*id, *state, why.clone(), path.display().to_string()));
        }
        for (id, Away { state, why, path }) in
            away.iter().filter(|(id, away)| reported.away.get(id) != Some(away))
        {
            match why == OPENING {
                true => debug!(disk = %id, path = %path.display(), "{why}"),
                false => warn!(disk = %id, path = %path.display(), "{}: {why}", state.name()),
            }
        }
        let map = self.context.cluster.map();
        for id in reported.away.keys().filter(|id| !away.contains_key(id) && self.disks.get(id).is_none()) {
            if map.disks.get(id).is_none_or(|disk| disk.node != self.context.membership.node) {
                self.disks.forget(*id);
            }
        }
        for problem in problems.iter().filter(|problem| !reported.problems.contains(problem)) {
            warn!("{problem}");
        }
        (reported.away, reported.problems) = (away.clone(), problems.clone());
    }

    /// Reports open disks that hang and whose condition is unknown.
    fn report_silent(&self, state: &State) {
        let now = env::time::now();
        let mut reports = self.disks.reports();
        for (path, dir) in state.dir_states.iter().filter(|(_, dir)| dir.is_silent(now)) {
            let Stage::Open(_, id) = &dir.stage else { continue };
            let Some(report) = reports.remove(id) else { continue };
            let (problem, path) = ("does not answer".to_owned(), path.display().to_string());
            self.disks.set_report(*id, DiskReport { state: DiskState::Failed, problem, path, ..report });
        }
    }

    /// Closes the disk in a directory. In-flight requests run to completion.
    fn close(&self, state: &mut State, path: &Path) {
        let stage = state.dir_states.get_mut(path).map(|dir| std::mem::take(&mut dir.stage));
        if let Some(Stage::Open(store, id)) = stage {
            warn!(disk = %id, path = %path.display(), "closed: it is not there any more, or not in the cluster map");
            let (why, path) = ("is not there any more".to_owned(), path.display().to_string());
            drop_later(self.disks.set_unavailable(id, DiskState::Missing, why, path));
            drop_later(Some(store));
        }
    }

    /// Opens or formats the disk in a directory, and serves it once it has an id.
    async fn open(self: Arc<Self>, path: PathBuf, uuid: Option<DiskUuid>, pause: Duration) {
        let opened = self.try_open(&path, uuid).await;
        let mut state = self.state();
        match opened {
            Ok((store, Some((id, report)))) => self.serve(&mut state, &path, store, id, report),
            Ok((store, None)) => state.dir_states.entry(path).or_default().enter(Stage::New(store)),
            Err(e) => {
                warn!(path = %path.display(), "the disk cannot be opened: {e}");
                state.dir_states.entry(path).or_default().fail(
                    env::time::now(),
                    e.message().to_owned(),
                    pause,
                );
            }
        }
        self.wanted.notify_one();
    }

    async fn try_open(&self, path: &Path, uuid: Option<DiskUuid>) -> Result<Opened> {
        let KeeperContext { env, platform, home, membership, has_indexes_apart, .. } = self.context.clone();
        let shelf = Some(IndexShelf { dir: home.join(INDEXES), is_used: has_indexes_apart });
        let config = DiskConfig { shelf, ..DiskConfig::new(path, membership.cluster, membership.node, uuid) };
        let at = path.display().to_string();
        let open = move || {
            let store = DiskStore::open(&env, config, move |path| platform.open_kv(path))?;
            let registered = store.id().map(|id| (id, report_of(&store, at)));
            Ok((store, registered))
        };
        let (store, registered) = env::task::blocking(open).await?;
        {
            let mut state = self.state();
            state.record.see(store.uuid(), path);
            if let Some((id, _)) = &registered {
                state.record.name(store.uuid(), *id, self.context.cluster.map().epoch);
            }
        }
        self.save().await;
        Ok((store, registered))
    }

    /// Puts a disk into service.
    pub(super) fn serve(
        &self,
        state: &mut State,
        path: &Path,
        store: Arc<DiskStore>,
        id: DiskId,
        report: DiskReport,
    ) {
        info!(disk = %id, path = %path.display(), "open");
        self.disks.insert(id, store.clone(), report);
        state.dir_states.entry(path.to_owned()).or_default().enter(Stage::Open(store, id));
    }

    /// Persists the record. A failure is only logged, since disks carry their own identity.
    pub(super) async fn save(&self) {
        let _guard = self.saving.lock().await;
        let (home, record) = (self.context.home.clone(), self.state().record.clone());
        if let Err(e) = env::task::blocking(move || record.save(&home)).await {
            warn!("could not save this node's disk inventory: {e}");
        }
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }
}

impl Judgement {
    /// Whether there is no work to do.
    fn is_idle(&self) -> bool {
        self.open.is_empty() && self.format.is_empty() && self.take.is_empty() && self.close.is_empty()
    }
}

/// Removes the indexes of disks that the node no longer has.
fn remove_stray_indexes(disk: &dyn env::Disk, home: &Home, record: &Record) {
    let dir = home.join(INDEXES);
    for name in disk.read_dir(&dir).unwrap_or_default() {
        let is_uuid =
            name.to_str().is_some_and(|name| name.chars().all(|c| c.is_ascii_hexdigit() || c == '-'));
        if is_uuid && !record.disks.keys().any(|uuid| name == *uuid.to_string()) {
            // The next start tries again.
            let _ = disk.remove_dir_all(&dir.join(name));
        }
    }
}

/// Drops a disk in the background, since dropping waits for operations that may hang.
fn drop_later(store: Option<Arc<DiskStore>>) {
    if let Some(store) = store {
        env::task::spawn(async move {
            let _ = env::task::blocking(move || {
                drop(store);
                Ok(())
            })
            .await;
        });
    }
}
