//! Map changes are computed here and installed by `apply` unless another change came first (decision 0015).

use std::sync::{Arc, Weak};

use proto::command::{MapChange, MapChanged};
use proto::map::ROOT;
use tokio::sync::{Mutex, OnceCell};
use tree::root;
use types::{ErrorKind, Result};

use super::audit::RootEntry;
use super::core::Metaserver;
use crate::limits::{MAP_CHANGE_TRY_COUNT_MAX, MERGED_SLOT_COUNT_MAX};

/// The only way to change the cluster map.
#[derive(Debug)]
pub(super) struct MapChanges {
    server: Arc<Metaserver>,
    /// Serializes computing and proposing map changes.
    changing: Mutex<()>,
    pending: std::sync::Mutex<Vec<Pending>>,
}

/// Shared by all who wait for the same change.
type Outcome = OnceCell<Result<MapChanged>>;

/// A change that waits for its turn, or is being committed.
#[derive(Debug)]
struct Pending {
    change: MapChange,
    entry: RootEntry,
    has_begun: bool,
    outcome: Weak<Outcome>,
}

impl Pending {
    /// Takes on a retry of this change, or more filled slots. Without that, nodes that repeat their requests
    /// would lengthen the queue faster than a slow leader can shorten it.
    fn absorb(&mut self, other: &MapChange) -> Option<Arc<Outcome>> {
        let outcome = self.outcome.upgrade().filter(|outcome| !outcome.initialized())?;
        match (&mut self.change, other) {
            (MapChange::FinishSync { slots }, MapChange::FinishSync { slots: more })
                if !self.has_begun && slots.len() + more.len() <= MERGED_SLOT_COUNT_MAX =>
            {
                slots.extend(more);
                Some(outcome)
            }
            (change, _) => (change == other).then_some(outcome),
        }
    }
}

impl MapChanges {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, changing: Mutex::default(), pending: Default::default() }
    }

    /// Computes a change's consequences and proposes both. Changes are serialized, so a conflict requires two
    /// leaders.
    pub(super) async fn change_map(&self, change: MapChange) -> Result<MapChanged> {
        self.change_audited(change, RootEntry::default()).await
    }

    /// Like [`MapChanges::change_map`], for a change that somebody has asked for.
    pub(super) async fn change_audited(&self, change: MapChange, entry: RootEntry) -> Result<MapChanged> {
        self.server.require_root_leader()?;
        let (outcome, mut turn) = (self.enqueue(change, entry.clone()), None);
        let commit = async {
            // Held until the outcome is set, so that no retry gets it after a later change.
            turn = Some(self.changing.lock().await);
            self.commit(self.begin(&outcome), &entry).await
        };
        outcome.get_or_init(|| commit).await.clone()
    }

    fn enqueue(&self, change: MapChange, entry: RootEntry) -> Arc<Outcome> {
        let mut pending = self.pending.lock().expect("lock poisoned");
        pending.retain(|each| each.outcome.strong_count() > 0);
        let shared =
            pending.iter_mut().filter(|each| each.entry == entry).find_map(|each| each.absorb(&change));
        shared.unwrap_or_else(|| {
            let outcome = Arc::default();
            pending.push(Pending { change, entry, has_begun: false, outcome: Arc::downgrade(&outcome) });
            outcome
        })
    }

    fn begin(&self, outcome: &Arc<Outcome>) -> MapChange {
        let mut pending = self.pending.lock().expect("lock poisoned");
        let own = pending.iter_mut().find(|each| each.outcome.as_ptr() == Arc::as_ptr(outcome));
        let own = own.expect("it is listed while anyone waits for it");
        own.has_begun = true;
        own.change.clone()
    }

    async fn commit(&self, change: MapChange, entry: &RootEntry) -> Result<MapChanged> {
        let mut tries = 1;
        loop {
            let (root, change) = (self.server.root()?, change.clone());
            let plan = move || root.read_snapshot(|state, _| root::plan_change(state, change));
            let command = env::task::blocking(plan).await?;
            match self.server.propose(ROOT, entry.clone().with(command)).await {
                Err(e) if e.kind() == ErrorKind::Conflict && tries < MAP_CHANGE_TRY_COUNT_MAX => {
                    tries += 1;
                    self.server.root()?.linearize().await?;
                }
                done => return done,
            }
        }
    }
}
