//! This node's disks, open or not. The set changes at runtime.

use std::collections::BTreeMap;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use env::time::Instant;
use proto::cluster::{DiskErrors, DiskReport};
use proto::map::DiskState;
use segments::DiskStore;
use tokio::sync::Notify;
use types::DiskId;

/// The problem of a disk that has just opened.
pub const BEING_COMPARED: &str = "is being compared with the chunk index";

/// A node's disks.
#[derive(Debug, Default)]
pub struct Disks {
    entries: RwLock<BTreeMap<DiskId, DiskEntry>>,
    /// Signalled when a disk has to be compared with the index.
    pub(crate) comparison_wanted: Arc<Notify>,
}

/// How far an open disk has been compared with the index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Due,
    /// Still running, but long enough without a finding that it is no longer reported.
    Uneventful,
    /// Shards have vanished.
    Incomplete,
    Done,
}

/// The state of one disk.
#[derive(Debug)]
struct DiskEntry {
    /// `None` while it is missing or failed.
    open: Option<Arc<DiskStore>>,
    /// Cached from the last probe, so that a hung disk cannot block status queries.
    report: DiskReport,
    comparison: Comparison,
    /// While other disks may hold shards in its place: when it was last known to be away.
    away: Option<Instant>,
}

impl DiskEntry {
    fn report(&self) -> DiskReport {
        let mut report = self.report.clone();
        if report.problem.is_empty() {
            report.problem.push_str(match self.comparison {
                Comparison::Due => BEING_COMPARED,
                Comparison::Incomplete => {
                    "has lost shards, as a restored image would; they are being rebuilt"
                }
                _ if self.away.is_some() => {
                    "is catching up on the shards that were written while it was away"
                }
                Comparison::Uneventful | Comparison::Done => "",
            });
        }
        report
    }
}

impl Disks {
    /// An open disk.
    pub fn get(&self, id: &DiskId) -> Option<Arc<DiskStore>> {
        self.entries().get(id)?.open.clone()
    }

    /// All open disks.
    pub fn open(&self) -> BTreeMap<DiskId, Arc<DiskStore>> {
        let entries = self.entries();
        entries.iter().filter_map(|(id, entry)| Some((*id, entry.open.clone()?))).collect()
    }

    /// Registers an open disk, replacing any previous entry. `report` comes from [`report_of`].
    pub fn insert(&self, id: DiskId, disk: Arc<DiskStore>, report: DiskReport) {
        let entry = DiskEntry { open: Some(disk), report, comparison: Comparison::Due, away: None };
        self.entries_mut().insert(id, entry);
        self.comparison_wanted.notify_one();
    }

    pub(crate) fn comparison(&self, id: DiskId) -> Comparison {
        self.entries().get(&id).map_or(Comparison::Done, |entry| entry.comparison)
    }

    /// Has no effect if the disk has been closed since `disk` was obtained.
    pub(crate) fn set_comparison(&self, id: DiskId, disk: &Arc<DiskStore>, comparison: Comparison) {
        if let Some(entry) = self.entries_mut().get_mut(&id)
            && entry.open.as_ref().is_some_and(|open| Arc::ptr_eq(open, disk))
            && std::mem::replace(&mut entry.comparison, comparison) == Comparison::Done
            && comparison != Comparison::Done
        {
            self.comparison_wanted.notify_one();
        }
    }

    /// Reports an open disk as catching up, from now until [`Self::caught_up`].
    pub(crate) fn set_away(&self, id: DiskId, now: Instant) {
        if let Some(entry) = self.entries_mut().get_mut(&id).filter(|entry| entry.open.is_some()) {
            entry.away = Some(now);
        }
    }

    /// The disks that are catching up.
    pub(crate) fn catching_up(&self) -> Vec<DiskId> {
        self.entries().iter().filter(|(_, entry)| entry.away.is_some()).map(|(id, _)| *id).collect()
    }

    /// Ends the catching up of each disk whose time of absence `is_covered` by a repair.
    pub(crate) fn caught_up(&self, is_covered: impl Fn(Instant) -> bool) {
        for entry in self.entries_mut().values_mut() {
            entry.away.take_if(|away| is_covered(*away));
        }
    }

    /// Updates an open disk's report.
    pub fn set_report(&self, id: DiskId, report: DiskReport) {
        if let Some(entry) = self.entries_mut().get_mut(&id).filter(|entry| entry.open.is_some()) {
            entry.report = report;
        }
    }

    /// Marks the disk last seen at `path` as missing or failed because of `why`. Returns its store if it was
    /// open.
    pub fn set_unavailable(
        &self,
        id: DiskId,
        state: DiskState,
        why: String,
        path: String,
    ) -> Option<Arc<DiskStore>> {
        let report = DiskReport { state, problem: why, path, ..DiskReport::default() };
        let entry = DiskEntry { open: None, report, comparison: Comparison::Done, away: None };
        self.entries_mut().insert(id, entry)?.open
    }

    /// Removes a disk. Returns its store if it was open.
    pub fn forget(&self, id: DiskId) -> Option<Arc<DiskStore>> {
        self.entries_mut().remove(&id)?.open
    }

    /// The report on each disk.
    pub fn reports(&self) -> BTreeMap<DiskId, DiskReport> {
        self.entries().iter().map(|(id, entry)| (*id, entry.report())).collect()
    }

    fn entries(&self) -> RwLockReadGuard<'_, BTreeMap<DiskId, DiskEntry>> {
        self.entries.read().expect("lock poisoned")
    }

    fn entries_mut(&self) -> RwLockWriteGuard<'_, BTreeMap<DiskId, DiskEntry>> {
        self.entries.write().expect("lock poisoned")
    }
}

/// For nodes with a fixed set of disks.
impl FromIterator<(DiskId, Arc<DiskStore>)> for Disks {
    fn from_iter<T: IntoIterator<Item = (DiskId, Arc<DiskStore>)>>(open: T) -> Self {
        let disks = Self::default();
        for (id, disk) in open {
            let report = report_of(&disk, String::new());
            disks.insert(id, disk, report);
        }
        disks
    }
}

/// Builds an open disk's report. Queries the file system, so it blocks while the disk hangs.
pub fn report_of(disk: &DiskStore, path: String) -> DiskReport {
    let stats = match disk.stats() {
        Ok(stats) => stats,
        Err(e) => {
            return DiskReport {
                state: DiskState::Failed,
                problem: e.to_string(),
                path,
                ..DiskReport::default()
            };
        }
    };
    let (state, problem) = state_of(&stats);
    let segments::DiskFailures { media_read_errors, media_write_errors, unreadable, damaged, timeouts } =
        stats.failures;
    let errors = DiskErrors {
        media_read: media_read_errors,
        media_write: media_write_errors,
        unreadable,
        damaged,
        timeouts,
    };
    DiskReport {
        state,
        problem,
        path,
        used_bytes: stats.bytes,
        free_bytes: stats.free,
        records: stats.records,
        read_micros: stats.read_micros,
        sync_micros: stats.sync_micros,
        errors,
    }
}

/// A disk's state and problem description.
fn state_of(stats: &segments::DiskStats) -> (DiskState, String) {
    use segments::DiskCondition;
    match &stats.state {
        DiskCondition::Healthy if stats.is_index_full => (
            DiskState::Healthy,
            "takes no new content: free space in the data directory, which has its index".to_owned(),
        ),
        DiskCondition::Healthy if stats.is_rebuilding => {
            (DiskState::Healthy, "its index is being rebuilt".to_owned())
        }
        DiskCondition::Healthy if stats.lost > 0 => {
            (DiskState::Healthy, format!("{} damaged shards are being rebuilt", stats.lost))
        }
        DiskCondition::Healthy => (DiskState::Healthy, String::new()),
        DiskCondition::Slow => (DiskState::Slow, "much slower than the others".to_owned()),
        DiskCondition::BackfillFull => {
            (DiskState::BackfillFull, "nearly full: add disks or free space".to_owned())
        }
        DiskCondition::Full => {
            let risk =
                "Until then its new shards go to other disks, so losing one machine can lose new files";
            (DiskState::Full, format!("full: add disks or free space. {risk}"))
        }
        DiskCondition::ReadOnly(why) => (DiskState::ReadOnly, why.clone()),
        DiskCondition::Failed(why) => (DiskState::Failed, why.clone()),
    }
}
