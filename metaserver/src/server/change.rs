//! Map changes are computed here and installed by `apply` unless another change came first (decision 0015).

use std::sync::Arc;

use proto::command::{MapChange, MapChanged};
use proto::map::ROOT;
use tokio::sync::{Mutex, MutexGuard};
use tree::root;
use types::{ErrorKind, Result};

use super::core::Metaserver;
use crate::limits::MAP_CHANGE_TRY_COUNT_MAX;

/// The only way to change the cluster map.
#[derive(Debug)]
pub(super) struct MapChanges {
    server: Arc<Metaserver>,
    /// Serializes computing and proposing map changes.
    changing: Mutex<()>,
}

impl MapChanges {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, changing: Mutex::default() }
    }

    /// Computes a change's consequences and proposes both. Changes are serialized, so a conflict requires two
    /// leaders.
    pub(super) async fn change_map(&self, change: MapChange) -> Result<MapChanged> {
        self.server.require_root_leader()?;
        let _one = self.changing.lock().await;
        let mut tries = 1;
        loop {
            let (root, change) = (self.server.root()?, change.clone());
            let plan = move || root.read_snapshot(|state, _| root::plan_change(state, change));
            let command = env::task::blocking(plan).await?;
            match self.server.propose(ROOT, command).await {
                Err(e) if e.kind() == ErrorKind::Conflict && tries < MAP_CHANGE_TRY_COUNT_MAX => {
                    tries += 1;
                    self.server.root()?.linearize().await?;
                }
                done => return done,
            }
        }
    }

    /// Holds up map changes until the guard is dropped.
    pub(super) async fn pause(&self) -> MutexGuard<'_, ()> {
        self.changing.lock().await
    }
}
