//! The downloads of files that are still being uploaded. Kept in memory only.

use std::collections::BTreeMap;
use std::path::PathBuf;

use env::time::Instant;
use tokio::sync::oneshot;

use crate::item::{ItemId, Location};
use crate::limits::PREFETCH_KEEP_TIME;

/// What a folder knows of other devices' uploads.
#[derive(Debug, Default)]
pub struct Prefetches {
    /// The ids of the uploads that each follower was last told of.
    pub known: BTreeMap<ItemId, Vec<u64>>,
    pub by_upload: BTreeMap<u64, Prefetch>,
}

/// The download of one upload, into the file at `path`.
#[derive(Debug)]
pub struct Prefetch {
    pub at: Location,
    pub path: PathBuf,
    /// Dropping it stops the job.
    pub keep_going: Option<oneshot::Sender<()>>,
    /// Completes once the job has closed the file.
    pub closed: oneshot::Receiver<()>,
    /// Set once the job has ended.
    pub expires: Option<Instant>,
}

impl Prefetches {
    pub fn known(&self, top: ItemId) -> Vec<u64> {
        self.known.get(&top).cloned().unwrap_or_default()
    }

    /// Whether none has a file in staging.
    pub fn is_empty(&self) -> bool {
        self.by_upload.is_empty()
    }

    pub fn stop(&mut self) {
        self.by_upload.values_mut().for_each(|prefetch| prefetch.keep_going = None);
    }

    pub fn ended(&mut self, upload: u64, now: Instant) {
        self.by_upload.entry(upload).and_modify(|prefetch| prefetch.expires = Some(now + PREFETCH_KEEP_TIME));
    }

    pub fn next_due(&self, now: Instant) -> Option<Instant> {
        self.by_upload.values().filter_map(|prefetch| prefetch.expires).filter(|due| *due > now).min()
    }
}
