//! Keeps the nodes' reports of whom they are slowing down, while this node leads the root partition.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_node, authorize};
use env::time::{Instant, now};
use net::Caller;
use proto::overload::{ListSlowdowns, ReportSlowdowns, Slowdown, SlowdownList};
use types::{NodeId, Result};

use super::core::Metaserver;
use crate::limits::SLOWDOWN_MEMORY_TIME;

type Reports = BTreeMap<NodeId, (Instant, Vec<Slowdown>)>;

#[derive(Debug)]
pub(super) struct SlowdownReports {
    server: Arc<Metaserver>,
    reports: Mutex<Reports>,
}

impl SlowdownReports {
    pub(super) fn new(server: Arc<Metaserver>) -> Self {
        Self { server, reports: Mutex::default() }
    }

    pub(super) async fn report(
        &self,
        caller: &Caller,
        ReportSlowdowns(slowdowns): ReportSlowdowns,
    ) -> Result<()> {
        let node = acting_node(&caller.identity)?;
        self.recent()?.insert(node, (now(), slowdowns));
        Ok(())
    }

    /// They name people of every tenant.
    pub(super) async fn list(&self, caller: &Caller, _: ListSlowdowns) -> Result<SlowdownList> {
        authorize(caller.who(), Action::AdministerCluster)?;
        Ok(self.recent()?.iter().map(|(node, (_, slowdowns))| (*node, slowdowns.clone())).collect())
    }

    fn recent(&self) -> Result<MutexGuard<'_, Reports>> {
        self.server.require_root_leader()?;
        let mut reports = self.reports.lock().expect("lock poisoned");
        reports.retain(|_, (at, _)| at.elapsed() < SLOWDOWN_MEMORY_TIME);
        Ok(reports)
    }
}
