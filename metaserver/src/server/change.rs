//! Map changes are computed here and installed by `apply` unless another change came first (decision 0015).

use proto::command::{MapChange, MapChanged};
use proto::map::ROOT;
use tree::root;
use types::{ErrorKind, Result};

use super::Metaserver;
use crate::limits::MAP_CHANGE_TRY_COUNT_MAX;

impl Metaserver {
    /// Computes a change's consequences and proposes both. Changes are serialized, so a conflict requires two
    /// leaders.
    pub(super) async fn change_map(&self, change: MapChange) -> Result<MapChanged> {
        self.require_root_leader()?;
        let _one = self.changing.lock().await;
        let mut tries = 1;
        loop {
            let (root, change) = (self.root()?, change.clone());
            let plan = move || root.read_snapshot(|state, _| root::plan_change(state, change));
            let command = env::task::blocking(plan).await?;
            match self.propose(ROOT, command).await {
                Err(e) if e.kind() == ErrorKind::Conflict && tries < MAP_CHANGE_TRY_COUNT_MAX => {
                    tries += 1;
                    self.root()?.linearize().await?;
                }
                done => return done,
            }
        }
    }
}
