//! Tells the root leader whom this node is slowing down, so that the cluster's status can show it.

use std::sync::Arc;

use client::Cluster;
use env::time::{Duration, sleep};
use net::Counters;
use proto::overload::ReportSlowdowns;
use tracing::debug;
use types::limits::SLOWDOWN_REPORT_MS;

/// Never returns. It sends nothing while nobody is refused.
pub async fn report(cluster: Arc<Cluster>, counters: Arc<Counters>) {
    loop {
        sleep(Duration::from_millis(SLOWDOWN_REPORT_MS)).await;
        let recent = counters.slowdowns().recent();
        if !recent.is_empty()
            && let Err(e) = cluster.ask_root(&ReportSlowdowns(recent)).await
        {
            debug!("cannot report the overload: {e}");
        }
    }
}
