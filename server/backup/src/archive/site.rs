//! What all of an archiver's jobs share: its node's resources, and their failures.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::Cluster;
use jobs::JobBoard;
use proto::archive::ArchivePlace;
use proto::keys::UnlockKey;
use tracing::{info, warn};
use types::{Error, ErrorKind, NodeId, Result};

use super::marks::PruneWorker;
use super::objects::{Archive, ArchiveKey};
use super::scratch::ScratchSpace;

/// What a meta node gives its archiver.
#[derive(Clone, Debug)]
pub struct ArchiverSite {
    /// The node's own connections.
    pub cluster: Arc<Cluster>,
    /// Where other nodes send the marks for its share of pruning.
    pub node: NodeId,
    /// What it holds while the archive is pruned.
    pub pruner: Arc<PruneWorker>,
    /// Where its jobs report their progress.
    pub jobs: JobBoard,
    /// The cluster's unlock key.
    pub unlock: UnlockKey,
    /// Where drills and recoveries put their rows.
    pub scratch: ScratchSpace,
    /// The time from one base to the next, which is a day except in tests.
    pub day: Duration,
    /// Variables that apply where an archive's own do not say.
    pub variables: Vec<(String, String)>,
}

impl ArchiverSite {
    /// The key of this cluster's archives.
    pub fn key(&self) -> ArchiveKey {
        ArchiveKey::new(&self.unlock, self.cluster.map().cluster)
    }

    pub(super) fn day_ms(&self) -> u64 {
        self.day.as_millis().max(1) as u64
    }

    /// Opens an archive of this cluster.
    pub async fn open(&self, place: &ArchivePlace) -> Result<Archive> {
        let (key, env) = (self.key(), &self.cluster.env);
        Archive::open(env, &place.location, &[key.variables(place)?, self.variables.clone()].concat(), &key)
            .await
    }
}

/// The last failure of each job.
#[derive(Clone, Debug, Default)]
pub(super) struct Problems(Arc<Mutex<BTreeMap<&'static str, Error>>>);

impl Problems {
    pub fn of(&self, job: &str) -> Option<String> {
        self.0.lock().expect("lock poisoned").get(job).map(|e| e.message().to_owned())
    }

    pub fn first(&self) -> Option<String> {
        self.0.lock().expect("lock poisoned").values().next().map(|e| e.message().to_owned())
    }

    /// Whether a job has failed because the archive could not be reached.
    pub fn is_unreachable(&self, job: &str) -> bool {
        self.0.lock().expect("lock poisoned").get(job).is_some_and(|e| e.kind() == ErrorKind::Unavailable)
    }

    /// Whether one of these jobs has failed because the archive is full.
    pub fn lack_room(&self, jobs: &[&str]) -> bool {
        self.0
            .lock()
            .expect("lock poisoned")
            .iter()
            .any(|(job, e)| jobs.contains(job) && crate::store::is_full(e))
    }

    /// Records the outcome of a job's attempt, and logs a change.
    pub fn note<T>(&self, job: &'static str, outcome: Result<T>) -> Option<T> {
        let mut all = self.0.lock().expect("lock poisoned");
        match &outcome {
            Ok(_) if all.remove(job).is_some() => info!(job, "the archiver works again"),
            Err(e) if all.insert(job, e.clone()).is_none() => {
                warn!(job, "the archiver fails: {e}")
            }
            _ => {}
        }
        outcome.ok()
    }
}
