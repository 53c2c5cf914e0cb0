//! Stages, previews and applies the operator's layout.

use std::collections::BTreeMap;
use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::cluster::FetchStatus;
use proto::command::MapChange;
use proto::layout::{ControlLayout, LayoutChange, LayoutPlan};
use raft::State;
use tree::root;
use types::{Error, Result};

use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::{Metaserver, not_initialised};
use super::detector::FailureDetector;

/// Serves the operator's layout requests.
#[derive(Debug)]
pub(super) struct Layouts {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    detector: Arc<FailureDetector>,
}

impl Layouts {
    pub(super) fn new(
        server: Arc<Metaserver>,
        map_changes: Arc<MapChanges>,
        detector: Arc<FailureDetector>,
    ) -> Self {
        Self { server, map_changes, detector }
    }

    pub(super) async fn control_layout(
        &self,
        caller: &Caller,
        ControlLayout(change): ControlLayout,
    ) -> Result<LayoutPlan> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        if let Some((version, change)) = change {
            if change == (LayoutChange::Apply { force: false }) {
                let problems = self.plan_layout(caller).await?.problems;
                if !problems.is_empty() {
                    return Err(Error::conflict(format!("{} (--force overrides this)", problems.join("; "))));
                }
            }
            let event =
                if matches!(change, LayoutChange::Stage(_)) { "layout.stage" } else { "layout.apply" };
            let entry = RootEntry::of(caller, (event, format!("version {version}")));
            self.map_changes.change_audited(MapChange::Layout(version, change), entry).await?;
        }
        self.plan_layout(caller).await
    }

    async fn plan_layout(&self, caller: &Caller) -> Result<LayoutPlan> {
        let status = self.detector.fetch_status(caller, FetchStatus {}).await?;
        let reports = BTreeMap::from_iter(status.map.disks.iter().filter_map(|(id, disk)| {
            Some((*id, status.nodes.get(&disk.node)?.last.as_ref()?.disks.get(id)?.clone()))
        }));
        let plan = move |state: &State| {
            Ok(root::plan_layout(
                &root::map(state)?.ok_or_else(not_initialised)?,
                root::cluster_layout(state)?,
                &reports,
            ))
        };
        self.server.read_newest(&self.server.root()?, plan).await
    }
}
