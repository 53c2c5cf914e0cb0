//! Raises the feature level of partitions once all meta nodes support a newer one.

use std::sync::Arc;

use proto::command::{LEVEL_KEEP, Logged, RootCommand};
use proto::map::ROOT;
use raft::Group;
use tracing::info;
use types::{FeatureLevel, Result};

use super::change::MapChanges;
use super::core::Metaserver;
use super::detector::FailureDetector;
use super::level::ClusterLevel;

/// Raises the partitions that this node leads.
#[derive(Debug)]
pub(super) struct LevelRaiser {
    server: Arc<Metaserver>,
    level: Arc<ClusterLevel>,
    map_changes: Arc<MapChanges>,
    detector: Arc<FailureDetector>,
}

impl LevelRaiser {
    pub(super) fn new(
        server: Arc<Metaserver>,
        level: Arc<ClusterLevel>,
        map_changes: Arc<MapChanges>,
        detector: Arc<FailureDetector>,
    ) -> Self {
        Self { server, level, map_changes, detector }
    }

    /// Raises the partitions that this node leads: the root to the level that all meta nodes support, and the
    /// others to the root's. No partition is thus ahead of the root, whose level gates joins.
    pub(super) async fn raise_levels(&self) -> Result<()> {
        if let Some(root) = self.server.host.group(ROOT) {
            if root.is_leader() {
                self.raise_root(&root).await?;
                self.date_history(&root).await?;
            }
            self.level.observe_level(root.read(|state| tree::level(state))?);
        }
        let cluster = self.level.current();
        for group in self.server.host.groups().iter().filter(|group| group.is_leader()) {
            if group.read(|state| tree::level(state))? < cluster {
                self.raise(group, cluster).await?;
            }
        }
        Ok(())
    }

    async fn raise_root(&self, root: &Group) -> Result<()> {
        // Prevent joins between checking the nodes and raising the level.
        let _one = self.map_changes.pause().await;
        let Some(map) = root.read(|state| tree::root::map(state))? else { return Ok(()) };
        match self.detector.common_level(&map) {
            Some(level) if level > root.read(|state| tree::level(state))? => self.raise(root, level).await,
            _ => Ok(()),
        }
    }

    /// A restore at a lower level cannot record its time, and a raise has none.
    async fn date_history(&self, root: &Group) -> Result<()> {
        let (known, level) =
            root.read(|state| Ok((tree::root::restores(state)?.histories, tree::level(state)?)))?;
        let is_dated = known.last().map_or(0, |(history, _)| *history) >= self.server.map().epoch.history();
        if is_dated || level < LEVEL_KEEP {
            Ok(())
        } else {
            self.server.propose(ROOT, RootCommand::DateHistory).await
        }
    }

    async fn raise(&self, group: &Group, level: FeatureLevel) -> Result<()> {
        let reached: FeatureLevel = self.server.propose_encoded(group, Logged::set_level(level)).await?;
        info!(partition = %group.id(), level = %reached, "raised the feature level");
        Ok(())
    }
}
