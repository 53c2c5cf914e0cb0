//! The snapshot that a group is sending to lagging nodes, and the log retained for them.
//!
//! One snapshot serves all receivers. It survives errors, so that transfers can resume, and it retains the
//! log after its position, which receivers need next. Both are released after a timeout or when the log grows
//! too large; a newer snapshot is then sent from the start.

use std::sync::{Mutex, MutexGuard};

use env::time::{Instant, now};
use types::{Error, Result};

use crate::engine::{LogId, SnapshotMeta};
use crate::limits::{SNAPSHOT_AGE_MAX, SNAPSHOT_PAUSE_MAX};
use crate::state::{Meta, State, StateStore};

/// A state at one position of the log. Equal positions mean equal states, on all nodes (I-DET).
#[derive(Clone, Debug)]
pub struct View {
    pub state: State,
    pub meta: SnapshotMeta,
    /// Commands applied to the state.
    pub commands: u64,
}

impl View {
    /// Wraps a state and its metadata.
    pub fn new((state, meta): (State, Meta)) -> Self {
        let commands = meta.commands;
        let meta = SnapshotMeta { last_log_id: meta.log, last_membership: meta.membership };
        Self { state, meta, commands }
    }
}

/// A group's outgoing snapshot. Usually empty.
#[derive(Debug, Default)]
pub struct Outgoing(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    held: Option<Held>,
    /// Entries up to here are purged or about to be.
    floor: Option<u64>,
}

#[derive(Debug)]
struct Held {
    view: View,
    started: Instant,
    used: Instant,
}

impl Outgoing {
    /// The snapshot already being sent, or else a new one.
    pub fn view(&self, store: &StateStore) -> Result<View> {
        let held = self.lock().held.as_ref().map(|held| held.view.clone());
        held.map_or_else(|| store.snapshot().map(View::new), Ok)
    }

    /// Marks `view` as being sent, or refreshes it. `Busy` if another is being sent.
    pub fn keep(&self, view: &View) -> Result<()> {
        let mut inner = self.lock();
        let now = now();
        match &mut inner.held {
            Some(held) if held.view.meta.last_log_id == view.meta.last_log_id => held.used = now,
            Some(_) => return Err(Error::busy("another view of the state is being sent: send that one", 0)),
            none => *none = Some(Held { view: view.clone(), started: now, used: now }),
        }
        Ok(())
    }

    /// Like [`Outgoing::keep`] for a transfer in progress. `Unavailable` if its snapshot was released.
    pub fn keep_sending(&self, position: &LogId) -> Result<()> {
        let mut inner = self.lock();
        let held = inner.held.as_mut().filter(|held| held.view.meta.last_log_id.as_ref() == Some(position));
        let held = held.ok_or_else(|| {
            Error::unavailable("the log after this snapshot was purged: restarting with a newer snapshot")
        })?;
        held.used = now();
        Ok(())
    }

    /// The position from which the log must be retained. Releases an expired or idle snapshot.
    pub fn needed_from(&self) -> Option<u64> {
        let mut inner = self.lock();
        let is_in_time = |held: &mut Held| {
            held.started.elapsed() < SNAPSHOT_AGE_MAX && held.used.elapsed() < SNAPSHOT_PAUSE_MAX
        };
        inner.held.take_if(|held| !is_in_time(held));
        inner.held.as_ref().and_then(|held| held.view.meta.last_log_id.as_ref()).map(LogId::index)
    }

    /// Records a purge up to `index`, which makes older snapshots useless.
    pub fn raise_floor(&self, index: u64) {
        let mut inner = self.lock();
        inner.floor = inner.floor.max(Some(index));
        let floor = inner.floor;
        inner.held.take_if(|held| held.view.meta.last_log_id.as_ref().map(LogId::index) < floor);
    }

    /// `Unavailable` if the receiver needs entries that are being purged, since sending them would block
    /// openraft's purge. It gets a snapshot instead.
    pub fn check(&self, prev: Option<&LogId>) -> Result<()> {
        if prev.map(LogId::index) < self.lock().floor {
            return Err(Error::unavailable(
                "the entries that the follower needs are being purged: it will get a snapshot",
            ));
        }
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("never poisoned: no panic inside")
    }
}
