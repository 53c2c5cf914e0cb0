//! The running file system, without the kernel: the overlay with its disk and its connection.
//!
//! Owns: locking and saving the overlay. `calls` serves programs, `follow` reads the cluster, `push` writes to it,
//! `allowance` asks it for rights and quota, `pin` fills the cache, and `rescue` saves what a restore has lost.
//! `conflict` settles two edits, `git` keeps indexes current, `sign_in` continues after a sign-out, and `endings`
//! after a loss of access.

mod allowance;
mod calls;
mod closed_copies;
mod conflict;
mod cross;
mod endings;
mod follow;
mod git;
mod git_removals;
mod pin;
mod push;
mod rescue;
mod sign_in;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use env::Env;
use env::task::blocking;
use env::time::{Instant, now};
use rules::git::ObjectId;
use tokio::sync::watch;
use types::{Error, Nanos, Result};

use crate::allowance::Allowance;
use crate::inode::Ino;
use crate::origin::MountOrigin;
use crate::overlay::Overlay;
use crate::reader::ChunkReader;
use crate::state::StateDir;
use crate::status::{self, MountRequest, MountStatus};
pub(crate) use calls::{AttributeChange, InodeStat};

/// The directory of an index and a process, with the commit for which that has read it.
type IndexReader = ((Ino, u32), Option<ObjectId>);

#[derive(Debug)]
pub(crate) struct MountedDrive {
    env: Env,
    origin: Arc<MountOrigin>,
    reader: Arc<ChunkReader>,
    state: StateDir,
    overlay: Mutex<Overlay>,
    /// The [`types::Epoch::history`] that the journal cursors belong to.
    history: tokio::sync::Mutex<u64>,
    started: Instant,
    /// Signals that there may be something to send, follow or invalidate.
    changes: watch::Sender<()>,
    /// Signals that the cluster's tree has changed.
    remote_changes: watch::Sender<()>,
    pinned_dirs: Mutex<BTreeSet<Ino>>,
    allowances: Mutex<BTreeMap<Ino, Allowance>>,
    /// Held while an index is brought up to date or replaced, and while a ref is. By directory and process, the commit
    /// of the index that was last read.
    index_readers: tokio::sync::Mutex<VecDeque<IndexReader>>,
    /// When the credentials were last tried again.
    sign_in: tokio::sync::Mutex<Option<Instant>>,
    is_draining: AtomicBool,
    /// Why the latest request for the journal found no cluster, if so.
    outage: Mutex<Option<Error>>,
}

impl MountedDrive {
    pub fn new(
        env: Env,
        origin: Arc<MountOrigin>,
        reader: ChunkReader,
        state: StateDir,
        overlay: Overlay,
    ) -> Self {
        let (changes, remote_changes, pinned_dirs, allowances, is_draining, outage) = Default::default();
        let (index_readers, sign_in, started) = (Default::default(), Default::default(), now());
        let (reader, overlay) = (Arc::new(reader), Mutex::new(overlay));
        Self {
            env,
            origin,
            reader,
            history: state.history().into(),
            state,
            overlay,
            started,
            changes,
            remote_changes,
            pinned_dirs,
            allowances,
            index_readers,
            sign_in,
            is_draining,
            outage,
        }
    }

    /// Locks the overlay for a call that needs no follow-up.
    pub fn with<T>(&self, call: impl FnOnce(&mut Overlay) -> T) -> T {
        let mut overlay = self.overlay.lock().expect("lock poisoned");
        overlay.set_time(Nanos::from(self.env.clock.wall()), now().saturating_duration_since(self.started));
        call(&mut overlay)
    }

    /// Locks the overlay, and then wakes the tasks that act on changes.
    pub fn change<T>(&self, call: impl FnOnce(&mut Overlay) -> T) -> T {
        let result = self.with(call);
        self.changes.send_replace(());
        result
    }

    pub fn watch(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Logs all changes so far. Only durable ones survive a power cut.
    pub async fn save(self: &Arc<Self>, is_durable: bool) -> io::Result<()> {
        self.on_disk(move |drive| {
            drive.state.save(is_durable, |is_full| drive.with(|overlay| overlay.take_delta(is_full)))
        })
        .await
    }

    /// Saves the guard's and the cluster's decisions, if they have changed.
    pub async fn save_verdicts(self: &Arc<Self>) -> io::Result<()> {
        self.on_disk(|drive| {
            drive.state.save_verdicts(|| drive.with(|overlay| StateDir::encode_verdicts(overlay)))
        })
        .await
    }

    /// Records where the state directory is mounted.
    pub async fn save_mount_point(self: &Arc<Self>, dir: std::path::PathBuf) -> io::Result<()> {
        self.on_disk(move |drive| drive.state.save_mount_point(&dir)).await
    }

    /// Serves a request of `cloudsync mount status`.
    pub async fn serve(self: &Arc<Self>, request: MountRequest) -> Result<MountStatus> {
        let (drive, has_action) = (self.clone(), request.action.is_some());
        self.with(|_| ()); // Sets the overlay's time.
        let status =
            blocking(move || status::serve(&drive.env.disk, &drive.state, &drive.overlay, &request)).await;
        self.changes.send_if_modified(|()| has_action);
        let outage = self.outage.lock().expect("lock poisoned").clone();
        let needs_upgrade = outage.as_ref().filter(|e| e.is_other_protocol()).map(|e| e.message().to_owned());
        Ok(MountStatus { is_offline: outage.is_some(), needs_upgrade, ..status? })
    }

    /// Runs blocking work and keeps its `errno`.
    async fn on_disk<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let drive = self.clone();
        blocking(move || Ok(work(&drive))).await.map_err(io::Error::other)?
    }
}
