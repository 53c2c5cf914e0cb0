//! The administrators' cluster overview: nodes, disks and problems, worded as in the CLI.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use client::health::{Health, Slots, disk_problem, disk_report, node_problem};
use proto::cluster::ClusterStatus;
use proto::map::{ClusterMap, DiskState, Role as NodeRole};
use proto::overload::ListSlowdowns;
use proto::upkeep::{JobProgress, ListUpkeep};
use serde::Serialize;
use types::{DiskId, NodeId};
use utoipa::ToSchema;

use crate::app::App;
use crate::problem::{Problem, Reason, Result};
use crate::request::visitor::Visitor;

/// A disk's usage, latency and health.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DiskView {
    id: String,
    /// Its path on the node.
    path: String,
    /// The same for directories on one file system, as far as the node that answers can tell.
    device: String,
    /// The current problem; `null` if healthy.
    #[schema(required = true)]
    problem: Option<String>,
    /// Bytes used.
    used: u64,
    /// Bytes free.
    free: u64,
    /// Average read latency, in microseconds.
    read_micros: u64,
    /// Average durable write latency, in microseconds.
    sync_micros: u64,
}

/// A node and its disks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct NodeView {
    id: String,
    /// The listen address.
    address: String,
    /// Empty in a cluster without regions.
    region: String,
    zone: String,
    /// Whether it stores metadata.
    is_meta: bool,
    /// Whether it has responded in the last few seconds.
    is_up: bool,
    /// The current problem; `null` if healthy.
    #[schema(required = true)]
    problem: Option<String>,
    disks: Vec<DiskView>,
    /// Bytes received from clients since it started.
    received: u64,
    /// Bytes sent to clients since it started.
    sent: u64,
}

/// The whole cluster.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Overview {
    cluster: String,
    /// The erasure coding profile: `4+2` is four data and two parity shards, of which any two may be lost.
    profile: String,
    nodes: Vec<NodeView>,
    /// Problems that need action.
    problems: Vec<String>,
    /// Informational notes.
    notes: Vec<String>,
    /// Number of unique chunks.
    chunks: u64,
    /// Total file size after deduplication, in bytes.
    stored: u64,
    /// The fraction of the placement table whose shards are in place; below 1 during a repair or rebalance.
    in_place: f64,
    /// The jobs that are visiting all partitions now.
    jobs: Vec<RunningJob>,
}

/// How far a job has come.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RunningJob {
    /// `garbage collection`, `backup`, `archive base`, `region audit` or `refill`.
    name: String,
    /// The tasks of its current phase that are done.
    done: u32,
    /// All of them.
    tasks: u32,
    /// The phase's remaining time, in milliseconds; `null` without an estimate.
    #[schema(required = true)]
    left_ms: Option<u64>,
    /// Why a task is being tried again; `null` if none is.
    #[schema(required = true)]
    problem: Option<String>,
}

/// Returns the cluster's status. Administrators only.
#[utoipa::path(get, path = "/cluster", tag = "administration", responses((status = 200, body = Overview), Problem))]
pub async fn show(State(app): State<Arc<App>>, visitor: Visitor) -> Result<Json<Overview>> {
    if !visitor.is_administrator() {
        return Err(Problem::new(Reason::Denied, "only administrators can see this"));
    }
    let status = app.config.cluster.fetch_status().await?;
    let chunks = visitor.blocks().stats().await?;
    let mut health = Health::of(&status);
    health.judge_chunks(&chunks);
    if let Ok(backups) = app.config.cluster.fetch_backup_status().await {
        health.judge_backups(&backups);
    }
    if let Ok(archive) = visitor.cluster.control_archive(proto::archive::ControlArchive::Show).await {
        health.judge_archive(&archive);
    }
    health.judge_slowdowns(&visitor.cluster.ask_root(&ListSlowdowns).await.unwrap_or_default());
    let jobs = visitor.cluster.ask_root(&ListUpkeep).await.unwrap_or_default();
    let running = |JobProgress { name, done_count, task_count, left_ms, problem, .. }| RunningJob {
        name,
        done: done_count,
        tasks: task_count,
        left_ms,
        problem,
    };
    let map = &status.map;
    let Slots { serving, syncing, offline } = Slots::of(map);
    Ok(Json(Overview {
        cluster: map.cluster.to_string(),
        profile: map.profile.to_string(),
        nodes: map.nodes.keys().map(|id| node(&app, &status, *id)).collect(),
        problems: health.problems,
        notes: health.notes,
        chunks: chunks.chunks,
        stored: chunks.plain_bytes,
        in_place: serving as f64 / (serving + syncing + offline).max(1) as f64,
        jobs: jobs.into_iter().map(running).collect(),
    }))
}

fn node(app: &App, status: &ClusterStatus, id: NodeId) -> NodeView {
    let (map, info) = (&status.map, &status.map.nodes[&id]);
    let last = status.nodes.get(&id).and_then(|node| node.last.as_ref());
    let problem = node_problem(status, id);
    let disks = Vec::from_iter(disks_of(map, id).map(|disk| self::disk(app, status, id, disk)));
    NodeView {
        id: id.to_string(),
        address: info.native.to_string(),
        region: map.regions.name(map.region_of(id)).to_owned(),
        zone: info.location().zone.to_owned(),
        is_meta: info.roles.contains(&NodeRole::Meta),
        is_up: problem.is_none(),
        problem,
        disks,
        received: last.map_or(0, |last| last.bytes_received),
        sent: last.map_or(0, |last| last.bytes_sent),
    }
}

fn disks_of(map: &ClusterMap, node: NodeId) -> impl Iterator<Item = DiskId> + '_ {
    map.disks.iter().filter(move |(_, disk)| disk.node == node).map(|(id, _)| *id)
}

fn disk(app: &App, status: &ClusterStatus, node: NodeId, id: DiskId) -> DiskView {
    let report = disk_report(status, id).cloned().unwrap_or_default();
    let is_here = status.map.nodes[&node].native == app.config.node_address;
    // A failed disk may hang whoever looks at it. One that is slow, full or being compared does not.
    let answers = is_here && !report.path.is_empty() && report.state < DiskState::Failed;
    // With the trailing dot, a link to a directory is followed.
    let directory = std::path::Path::new(&report.path).join(".");
    let found = answers.then(|| app.config.env.disk.metadata(&directory).ok()).flatten();
    DiskView {
        id: id.to_string(),
        device: found.map_or_else(|| id.to_string(), |found| format!("{node}/{}", found.device)),
        problem: disk_problem(status, id),
        path: report.path,
        used: report.used_bytes,
        free: report.free_bytes,
        read_micros: report.read_micros,
        sync_micros: report.sync_micros,
    }
}
