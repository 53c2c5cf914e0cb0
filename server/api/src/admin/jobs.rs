//! The progress and failures of indexing and thumbnails, for administrators.

use axum::Json;
use proto::search::{ClusterJobs, FailedJob, NodeJobs};
use serde::Serialize;
use types::NodeId;
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::visitor::Visitor;

/// The indexing and thumbnail work of all nodes.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct JobReport {
    nodes: Vec<NodeJobReport>,
}

/// One node's work. If the node did not answer, `problem` says why and all numbers are 0.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct NodeJobReport {
    node: u64,
    /// The problem that blocks its work, such as a full disk; `null` if there is none.
    #[schema(required = true)]
    problem: Option<String>,
    /// Files and folders in its index.
    names: u64,
    /// Namespaces with changes that are not indexed yet.
    namespaces_behind: u64,
    /// Jobs that have not started.
    waiting: u64,
    running: u32,
    /// Jobs finished since the node started.
    done: u64,
    /// Age of the oldest pending change or job.
    oldest_ms: u64,
    /// Files that could not be read.
    failed: u64,
    /// The first of the failed files.
    failures: Vec<JobFailure>,
    index_bytes: u64,
    /// Size of its thumbnails and extracted text.
    cache_bytes: u64,
}

/// A file whose text or thumbnail could not be extracted.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct JobFailure {
    /// Namespace id.
    ns: String,
    name: String,
    reason: String,
}

impl From<ClusterJobs> for JobReport {
    fn from(cluster: ClusterJobs) -> Self {
        Self { nodes: cluster.nodes.into_iter().map(|(node, jobs)| NodeJobReport::new(node, jobs)).collect() }
    }
}

impl NodeJobReport {
    fn new(node: NodeId, jobs: types::Result<NodeJobs>) -> Self {
        let jobs =
            jobs.unwrap_or_else(|e| NodeJobs { problem: e.message().to_owned(), ..NodeJobs::default() });
        let failure =
            |FailedJob { namespace, name, reason }| JobFailure { ns: namespace.to_string(), name, reason };
        Self {
            node: node.0,
            problem: Some(jobs.problem).filter(|problem| !problem.is_empty()),
            names: jobs.names,
            namespaces_behind: jobs.namespaces_behind,
            waiting: jobs.waiting.iter().sum(),
            running: jobs.running,
            done: jobs.done,
            oldest_ms: jobs.oldest_ms,
            failed: jobs.failed_count,
            failures: jobs.failed.into_iter().map(failure).collect(),
            index_bytes: jobs.index_bytes,
            cache_bytes: jobs.cache_bytes,
        }
    }
}

/// Returns each node's indexing and thumbnail work. Administrators only.
#[utoipa::path(get, path = "/cluster/jobs", tag = "administration", responses((status = 200, body = JobReport), Problem))]
pub async fn show(visitor: Visitor) -> Result<Json<JobReport>> {
    Ok(Json(visitor.cluster.control_jobs(false).await?.into()))
}

/// Requeues the failed jobs. Administrators only.
#[utoipa::path(
    post, path = "/cluster/jobs/retry", tag = "administration", responses((status = 200, body = JobReport), Problem)
)]
pub async fn retry(visitor: Visitor) -> Result<Json<JobReport>> {
    Ok(Json(visitor.cluster.control_jobs(true).await?.into()))
}
