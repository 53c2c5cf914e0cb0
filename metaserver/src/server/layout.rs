//! Stages, previews and applies the operator's layout.

use access::{Action, authorize};
use net::Caller;
use proto::command::MapChange;
use proto::layout::{ControlLayout, LayoutChange, LayoutPlan};
use raft::State;
use tree::root;
use types::{Error, Result};

use super::Metaserver;
use super::cluster::not_initialised;

impl Metaserver {
    pub(super) async fn control_layout(
        &self,
        caller: &Caller,
        ControlLayout(change): ControlLayout,
    ) -> Result<LayoutPlan> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        if let Some((version, change)) = change {
            if change == (LayoutChange::Apply { force: false }) {
                let problems = self.plan_layout().await?.problems;
                if !problems.is_empty() {
                    return Err(Error::conflict(format!("{} (--force overrides this)", problems.join("; "))));
                }
            }
            let event =
                if matches!(change, LayoutChange::Stage(_)) { "layout.stage" } else { "layout.apply" };
            self.change_map(MapChange::Layout(version, change)).await?;
            self.note(caller, event, &format!("version {version}"));
        }
        self.plan_layout().await
    }

    async fn plan_layout(&self) -> Result<LayoutPlan> {
        let plan = |state: &State| {
            Ok(root::plan_layout(
                &root::map(state)?.ok_or_else(not_initialised)?,
                root::cluster_layout(state)?,
            ))
        };
        self.read_newest(&self.root()?, plan).await
    }
}
