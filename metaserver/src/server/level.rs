//! The cluster's feature level, which rises once all meta nodes support it and never falls.

use std::sync::MutexGuard;

use proto::command::{LEVEL_PEOPLE, LEVEL_REGIONS, LEVEL_RESTORE, Logged};
use proto::map::ROOT;
use raft::Group;
use tracing::info;
use types::{FeatureLevel, Result};

use super::Metaserver;

impl Metaserver {
    /// Raises the partitions that this node leads: the root to the level that all meta nodes support, and the
    /// others to the root's. No partition is thus ahead of the root, whose level gates joins.
    pub(super) async fn raise_levels(&self) -> Result<()> {
        if let Some(root) = self.host.group(ROOT) {
            if root.is_leader() {
                self.raise_root(&root).await?;
            }
            self.observe_level(root.read(|state| tree::level(state))?);
        }
        let cluster = *self.lock_level();
        for group in self.host.groups().iter().filter(|group| group.is_leader()) {
            if group.read(|state| tree::level(state))? < cluster {
                self.raise(group, cluster).await?;
            }
        }
        Ok(())
    }

    /// Records the root's level on a node without a root replica. Levels only increase.
    pub fn observe_level(&self, level: FeatureLevel) {
        let mut current = self.lock_level();
        *current = level.max(*current);
    }

    /// Whether the cluster's level supports user sign-in.
    pub(super) fn has_people(&self) -> bool {
        self.has_reached(LEVEL_PEOPLE)
    }

    /// Whether the whole cluster supports a level.
    pub(super) fn has_reached(&self, level: FeatureLevel) -> bool {
        *self.lock_level() >= level
    }

    fn lock_level(&self) -> MutexGuard<'_, FeatureLevel> {
        self.cluster_level.lock().expect("lock poisoned")
    }

    async fn raise_root(&self, root: &Group) -> Result<()> {
        // Prevent joins between checking the nodes and raising the level.
        let _one = self.changing.lock().await;
        let Some(map) = root.read(|state| tree::root::map(state))? else { return Ok(()) };
        let common = {
            let liveness = self.liveness.lock().expect("lock poisoned");
            liveness.as_ref().and_then(|liveness| liveness.level(self.now_ms(), &map))
        };
        // Only a restore needs its level, and reaching it would lock out storage nodes that are not updated yet.
        match common.map(|level| if level == LEVEL_RESTORE { LEVEL_REGIONS } else { level }) {
            Some(level) if level > root.read(|state| tree::level(state))? => self.raise(root, level).await,
            _ => Ok(()),
        }
    }

    async fn raise(&self, group: &Group, level: FeatureLevel) -> Result<()> {
        let reached: FeatureLevel = self.propose_encoded(group, Logged::set_level(level)).await?;
        info!(partition = %group.id(), level = %reached, "raised the feature level");
        Ok(())
    }
}
