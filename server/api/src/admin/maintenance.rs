//! The state of garbage collection, backups and the archive, for the administrators' cluster page.

use axum::Json;
use proto::archive::{ControlArchive, DrillReport};
use proto::backup::BackupInfo;
use proto::gc::GcStatus;
use serde::Serialize;
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::visitor::Visitor;

/// A completed job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct JobRun {
    /// Milliseconds since 1970.
    time: u64,
    /// Bytes freed by garbage collection, or the size of a backup.
    bytes: u64,
}

/// What garbage collection is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum GcState {
    Idle,
    Running,
    Paused,
    Stuck,
}

/// The cluster's recurring jobs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Maintenance {
    gc: GcState,
    /// The last garbage collection cycle; `null` before the first.
    #[schema(required = true)]
    last_gc: Option<JobRun>,
    /// The newest intact automatic backup on the nodes that answered; `null` if there is none.
    #[schema(required = true)]
    last_backup: Option<JobRun>,
}

/// Returns the state of garbage collection and automatic backups. Administrators only.
#[utoipa::path(get, path = "/cluster/maintenance", tag = "administration", responses((status = 200, body = Maintenance), Problem))]
pub async fn show(visitor: Visitor) -> Result<Json<Maintenance>> {
    let gc = visitor.cluster.control_gc(None).await?;
    let lists = visitor.cluster.list_backups().await.into_iter().filter_map(|(_, list)| list.ok());
    Ok(Json(summarize(&gc, lists.flat_map(|list| list.backups))))
}

/// A recovery drill.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DrillView {
    /// When it began, in milliseconds since 1970.
    time: u64,
    /// Why it failed; `null` if it passed.
    #[schema(required = true)]
    problem: Option<String>,
    /// How much metadata would have been lost, in milliseconds.
    metadata_rpo_ms: u64,
    /// How much content would have been lost.
    content_rpo_ms: u64,
    /// How long restoring the metadata took.
    rto_ms: u64,
}

/// What protects the cluster's history.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ProtectionView {
    /// The protection window, in milliseconds; 0 without one.
    window_ms: u64,
    /// An upper bound on the space that the window costs, in bytes.
    window_bytes: u64,
    /// Where the archive is; `null` without one.
    #[schema(required = true)]
    archive: Option<String>,
    /// Age of the newest point that can be restored, in milliseconds; `null` until a full copy is done.
    #[schema(required = true)]
    metadata_lag_ms: Option<u64>,
    /// The same with all its content.
    #[schema(required = true)]
    content_lag_ms: Option<u64>,
    /// The latest drills, newest first.
    drills: Vec<DrillView>,
}

/// Returns the protection window and the state of the archive. Administrators only.
#[utoipa::path(get, path = "/cluster/protection", tag = "administration", responses((status = 200, body = ProtectionView), Problem))]
pub async fn protection(visitor: Visitor) -> Result<Json<ProtectionView>> {
    let status = visitor.cluster.control_archive(ControlArchive::Show).await?;
    let view = |DrillReport { started, problem, metadata_rpo_ms, content_rpo_ms, rto_ms, .. }| DrillView {
        time: started.0,
        problem,
        metadata_rpo_ms,
        content_rpo_ms,
        rto_ms,
    };
    Ok(Json(ProtectionView {
        window_ms: visitor.cluster.protection_window().await?,
        window_bytes: visitor.cluster.measure_hidden().await?.bytes,
        archive: status.target.map(|(location, _)| location),
        metadata_lag_ms: status.progress.metadata_lag_ms,
        content_lag_ms: status.progress.content_lag_ms,
        drills: status.drills.into_iter().rev().map(view).collect(),
    }))
}

fn summarize(status: &GcStatus, backups: impl Iterator<Item = BackupInfo>) -> Maintenance {
    let gc = if status.problem.is_some() || status.ledger.excess > 0 {
        GcState::Stuck
    } else if !status.step.is_empty() {
        GcState::Running
    } else if status.next_s.is_none() {
        GcState::Paused
    } else {
        GcState::Idle
    };
    let cycle = status.ledger.cycles.last();
    let backup = backups.filter(|backup| backup.row_count > 0).max_by_key(|backup| backup.made);
    Maintenance {
        gc,
        last_gc: cycle.map(|cycle| JobRun { time: cycle.ended.0, bytes: cycle.tally.swept.bytes }),
        last_backup: backup.map(|backup| JobRun { time: backup.made.0, bytes: backup.size }),
    }
}

#[cfg(test)]
mod tests {
    use proto::gc::GcLedger;
    use types::{GcEpoch, Millis};

    use super::*;

    fn idle() -> GcStatus {
        let (ledger, step, problem, trial) = Default::default();
        GcStatus { cycle: GcEpoch(1), ledger, step, problem, trial, next_s: Some(60) }
    }

    #[test]
    fn a_cycle_that_needs_an_operator_is_stuck_even_while_it_runs() {
        let running = GcStatus { step: "marking".into(), ..idle() };
        for (status, state) in [
            (idle(), GcState::Idle),
            (GcStatus { next_s: None, ..idle() }, GcState::Paused),
            (GcStatus { ledger: GcLedger { excess: 1, ..GcLedger::default() }, ..idle() }, GcState::Stuck),
            (GcStatus { problem: Some("no leader".into()), ..running.clone() }, GcState::Stuck),
            (running, GcState::Running),
        ] {
            assert_eq!(summarize(&status, std::iter::empty()).gc, state);
        }
    }

    #[test]
    fn a_damaged_backup_is_not_the_last_one() {
        let backup =
            |(made, row_count)| BackupInfo { name: String::new(), made: Millis(made), row_count, size: 7 };
        let backups = [(2, 1), (3, 0), (1, 1)].into_iter().map(backup);
        assert_eq!(summarize(&idle(), backups).last_backup, Some(JobRun { time: 2, bytes: 7 }));
    }
}
