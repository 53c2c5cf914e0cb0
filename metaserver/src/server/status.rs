//! Status reporting for this node's partitions.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proto::audit_chain::AUDIT_YOUNG_COUNT_MAX;
use proto::backup::BackupStatus;
use proto::cluster::PartitionReport;
use raft::{Group, GroupStatus};
use types::{FeatureLevel, PartitionId};

use super::core::Metaserver;
use crate::limits::AUDIT_NOTE_COUNT_MIN;

/// The state of what protects the data. Only the root leader has the optional parts.
#[derive(Clone, Debug, Default)]
pub struct Protection {
    /// Automatic backups.
    pub backups: Option<BackupStatus>,
    /// The continuous archive.
    pub archive: Option<proto::archive::ArchiveStatus>,
    /// Garbage collection.
    pub gc: Option<GcFigures>,
    /// The regions, if the cluster has any.
    pub regions: Option<RegionFigures>,
    /// How long content has waited for its second region, in each namespace that this node leads and that lags.
    pub copy_lags: Vec<Duration>,
}

/// The state of garbage collection.
#[derive(Clone, Copy, Debug, Default)]
pub struct GcFigures {
    /// Time since the last cycle ended, if known.
    pub age_ms: Option<u64>,
    /// How long ago the period ran out.
    pub overdue_ms: u64,
    /// An operator has paused it.
    pub is_paused: bool,
    /// The last attempt at a cycle failed.
    pub is_failing: bool,
    /// Bytes of unexpected garbage that have stopped it.
    pub excess: u64,
}

/// The state of the regions.
#[derive(Clone, Debug, Default)]
pub struct RegionFigures {
    /// Whether each is up, by name.
    pub are_up: BTreeMap<String, bool>,
    /// Number of regions that take new content.
    pub writable_count: u64,
    /// Existing content has yet to be copied after a change.
    pub is_auditing: bool,
    /// Referenced chunks that the last audit found in no reachable region.
    pub missing: u64,
}

/// Status of the local replicas.
pub(super) fn partitions(server: &Metaserver) -> BTreeMap<PartitionId, GroupStatus> {
    let ids = server.host.groups().into_iter().map(|group| group.id());
    ids.filter_map(|id| Some((id, server.host.status(id)?))).collect()
}

/// What this node's heartbeats report about its partitions.
pub(super) fn partition_reports(server: &Metaserver) -> Vec<PartitionReport> {
    let ids = server.host.groups().into_iter().map(|group| group.id());
    let report = |id| {
        let (status, group) = (server.host.status(id)?, server.host.group(id)?);
        Some(PartitionReport {
            id,
            leading: status.role == raft::Role::Leader,
            term: status.term,
            applied: status.applied,
            problem: match status.problem {
                Some(e) => e.message().to_owned(),
                None if status.role == raft::Role::Stopped => "its Raft core has exited".to_owned(),
                None => String::new(),
            },
            restarts: status.restarts,
            // A read error halts the group and is reported there.
            level: group.read(|state| tree::level(state)).unwrap_or(FeatureLevel::FIRST),
            voters: status.voters,
            learners: status.learners,
        })
    };
    ids.filter_map(report).collect()
}

/// Warns of the audit logs that this node leads and that grow towards what a nearly full disk keeps.
pub(super) fn audit_notes(server: &Metaserver) -> Vec<String> {
    let note = |group: &Group| {
        let count = group.read(|state| tree::namespace::count_audit_events(state)).ok()?;
        (count >= AUDIT_NOTE_COUNT_MIN).then(|| {
            format!(
                "partition {} has {count} audit entries, and those beyond {AUDIT_YOUNG_COUNT_MAX} are dropped whenever the \
                 metadata disk is nearly full: keep room on it, set up an archive, or export the log",
                group.id()
            )
        })
    };
    server.led_trees().iter().map(Arc::as_ref).filter_map(note).collect()
}

/// The jobs that the root leader is driving.
pub(super) async fn list_upkeep(
    server: &super::core::Metaserver,
    caller: &net::Caller,
    _: proto::upkeep::ListUpkeep,
) -> types::Result<Vec<proto::upkeep::JobProgress>> {
    access::authorize(caller.who(), access::Action::AdministerCluster)?;
    server.require_root_leader()?;
    Ok(server.jobs.list())
}
