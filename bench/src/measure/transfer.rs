//! One large file, stored and fetched back by the client library.

use std::path::Path;
use std::sync::Arc;

use client::{FileState, Progress, download_file};
use types::Result;

use crate::context::{Bench, path};
use crate::data::{check_equal, write_noise};
use crate::deployment::Deployment;
use crate::figure::Figure;
use crate::session::Session;

/// A transfer's CPU cost, in seconds per GB.
pub struct CpuCost {
    /// Used by the client.
    pub client: Figure,
    /// Used by all servers together.
    pub servers: Figure,
}

/// Large-file results.
pub struct Transfer {
    /// Upload throughput.
    pub put: Figure,
    /// Download throughput.
    pub get: Figure,
    /// CPU cost of the upload.
    pub put_cpu: CpuCost,
    /// CPU cost of the download.
    pub get_cpu: CpuCost,
}

/// Counters sampled before and after a transfer.
struct Meters {
    start: env::time::Instant,
    client: f64,
    servers: f64,
}

/// The change in the counters over a transfer of `size` bytes.
struct Sample {
    rate: f64,
    client: f64,
    servers: f64,
}

/// Stores and fetches a new file in every run, and compares it.
pub async fn measure(bench: &Bench, deployment: &Deployment) -> Result<Transfer> {
    let (mut puts, mut gets) = (Vec::new(), Vec::new());
    for run in 0..bench.plan.runs {
        let (put, get) = run_once(bench, deployment, run).await?;
        puts.push(put);
        gets.push(get);
    }
    let size = format_size(bench.plan.file_size);
    Ok(Transfer {
        put: rate(format!("put {size}, durable"), &puts),
        get: rate(format!("get {size}, durable"), &gets),
        put_cpu: cost(&puts),
        get_cpu: cost(&gets),
    })
}

async fn run_once(bench: &Bench, deployment: &Deployment, run: usize) -> Result<(Sample, Sample)> {
    let (source, target) = (bench.scratch.join("large"), bench.scratch.join("large-back"));
    let label = format!("{:?} large {run}", deployment.kind);
    let (disk, size) = (bench.env.disk.clone(), bench.plan.file_size);
    let (writer_disk, writer_path) = (disk.clone(), source.clone());
    env::task::blocking(move || write_noise(&*writer_disk, &writer_path, &label, size)).await?;
    let session = Session::open(&bench.env, &deployment.credentials()).await?;
    let uploader = session.uploader();
    let stored = path(&[&format!("large-{run}")])?;

    let meters = Meters::read(deployment);
    uploader.upload_file(&source, &stored, &FileState::Absent).await?;
    let put = meters.since(deployment, size);

    let meters = Meters::read(deployment);
    let opened = session.namespace.open_version(&stored, None).await?;
    let progress = Arc::new(Progress::default());
    download_file(disk.clone(), session.blocks(), opened, &target, &progress).await?;
    let get = meters.since(deployment, size);

    env::task::blocking(move || compare_and_remove(&*disk, &source, &target)).await?;
    Ok((put, get))
}

fn compare_and_remove(disk: &dyn env::Disk, source: &Path, target: &Path) -> Result<()> {
    check_equal(disk, source, target)?;
    disk.remove_file(source)?;
    Ok(disk.remove_file(target)?)
}

impl Meters {
    fn read(deployment: &Deployment) -> Self {
        let (user, system) = env::process::cpu_seconds();
        Self { start: env::time::now(), client: user + system, servers: deployment.cpu_seconds() }
    }

    fn since(&self, deployment: &Deployment, size: u64) -> Sample {
        let seconds = self.start.elapsed().as_secs_f64();
        let now = Self::read(deployment);
        let gigabytes = size as f64 / 1e9;
        Sample {
            rate: size as f64 / 1e6 / seconds,
            client: (now.client - self.client) / gigabytes,
            servers: (now.servers - self.servers) / gigabytes,
        }
    }
}

fn rate(what: String, samples: &[Sample]) -> Figure {
    Figure::new(what, "MB/s", samples.iter().map(|s| s.rate).collect())
}

fn cost(samples: &[Sample]) -> CpuCost {
    CpuCost {
        client: Figure::new("client", "s/GB", samples.iter().map(|s| s.client).collect()),
        servers: Figure::new("servers", "s/GB", samples.iter().map(|s| s.servers).collect()),
    }
}

/// Formats a size from the plan, which is a whole number of MiB.
fn format_size(size: u64) -> String {
    use types::limits::{GIB, MIB};
    if size.is_multiple_of(GIB) {
        format!("{} GiB", size / GIB)
    } else {
        format!("{} MiB", size / MIB as u64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_in_words() {
        assert_eq!(format_size(1 << 30), "1 GiB");
        assert_eq!(format_size(20 << 20), "20 MiB");
    }
}
