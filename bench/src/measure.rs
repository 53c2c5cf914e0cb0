//! End-to-end measurements on one deployment.

mod commits;
mod failover;
mod small;
mod transfer;

use types::Result;

use crate::context::{Bench, log_progress};
use crate::deployment::{Deployment, Kind};
use crate::figure::Figure;

pub use transfer::CpuCost;

/// Everything that was measured on one deployment.
pub struct Results {
    /// The figures, in the order of the table.
    pub figures: Vec<Figure>,
    /// CPU time spent uploading the large file.
    pub put_cpu: CpuCost,
    /// CPU time spent downloading it.
    pub get_cpu: CpuCost,
}

/// Runs all measurements. The disruptive one comes last.
pub async fn all(bench: &Bench, deployment: &Deployment) -> Result<Results> {
    let title = deployment.kind.title();
    log_progress(format_args!("{title}: put and get of a large file"));
    let transfer = transfer::measure(bench, deployment).await?;
    log_progress(format_args!("{title}: small files and listing"));
    let mut figures = vec![transfer.put, transfer.get];
    figures.extend(small::measure(bench, deployment).await?);
    for clients in &bench.plan.commit_clients {
        log_progress(format_args!("{title}: commits by {clients} clients"));
        figures.push(commits::measure(bench, deployment, *clients).await?);
    }
    if deployment.kind == Kind::Cluster {
        log_progress(format_args!("{title}: kill -9 of the leader"));
        figures.push(failover::measure(bench, deployment).await?);
    }
    Ok(Results { figures, put_cpu: transfer.put_cpu, get_cpu: transfer.get_cpu })
}
