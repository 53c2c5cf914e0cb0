//! The load generator: the same requests at the same pace for every system.

use std::time::Duration;

use env::Disk;
use env::task::JoinSet;
use futures::stream::{self, StreamExt, TryStreamExt};
use types::{Error, Result};

use super::system::{Client, System};
use crate::percentiles::Percentiles;
use crate::usage;

/// Number of clients that connect concurrently.
const CONNECT_CONCURRENCY: usize = 16;

/// A client that commits one new file, or batch of them, after another.
pub struct Worker {
    client: Box<dyn Client>,
    dir: String,
    next: usize,
}

/// Results of one round of commits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CommitResults {
    /// Files per second.
    pub rate: f64,
    /// Request latency in milliseconds.
    pub latency: Percentiles,
    /// CPU seconds of all server processes, per 1,000 files.
    pub cpu: f64,
}

/// Connects `count` clients, each with its own directory.
pub async fn connect(system: &dyn System, what: &str, count: usize) -> Result<Vec<Worker>> {
    stream::iter(0..count)
        .map(|index| async move {
            let (mut client, dir) = (system.connect().await?, format!("{what}-{index}"));
            client.make_dir(&dir).await?;
            Ok(Worker { client, dir, next: 0 })
        })
        .buffered(CONNECT_CONCURRENCY)
        .try_collect()
        .await
}

/// Runs all clients for `time`, with `batch` files per request.
pub async fn commit(
    disk: &dyn Disk,
    system: &dyn System,
    workers: &mut Vec<Worker>,
    batch: usize,
    time: Duration,
) -> Result<CommitResults> {
    let pids = system.pids();
    let cpu = usage::cpu_seconds(disk, &pids);
    let start = env::time::now();
    let mut tasks = JoinSet::new();
    for mut worker in workers.drain(..) {
        tasks.spawn(async move {
            let mut took = Vec::new();
            while start.elapsed() < time {
                let started = env::time::now();
                worker.commit(batch).await?;
                took.push(started.elapsed().as_secs_f64() * 1000.0);
            }
            Ok::<_, Error>((worker, took))
        });
    }
    let mut latencies = Vec::new();
    while let Some(done) = tasks.join_next().await {
        let (worker, took) = done.map_err(|e| Error::internal(e.to_string()))??;
        workers.push(worker);
        latencies.extend(took);
    }
    let (files, seconds) = ((latencies.len() * batch) as f64, start.elapsed().as_secs_f64());
    let cpu = usage::cpu_seconds(disk, &pids) - cpu;
    Ok(CommitResults {
        rate: files / seconds,
        latency: Percentiles::of(latencies),
        cpu: cpu * 1000.0 / files,
    })
}

impl Worker {
    async fn commit(&mut self, count: usize) -> Result<()> {
        let names: Vec<String> =
            (self.next..self.next + count).map(|number| format!("file-{number:06}")).collect();
        self.next += count;
        self.client.commit(&self.dir, &names).await
    }
}

/// Fills directories named `full-N` with `per_dir` files each, up to a total of `files`. Returns files per
/// second.
pub async fn fill(system: &dyn System, files: usize, per_dir: usize, concurrency: usize) -> Result<f64> {
    let start = env::time::now();
    let dirs = files.div_ceil(per_dir);
    stream::iter(0..concurrency)
        .map(|first| async move {
            let mut client = system.connect().await?;
            for index in (first..dirs).step_by(concurrency) {
                let (dir, count) = (full_dir(index), per_dir.min(files - index * per_dir));
                client.make_dir(&dir).await?;
                let names: Vec<String> = (0..count).map(|number| format!("file-{number:06}")).collect();
                for batch in names.chunks(system.batch_size()) {
                    client.commit(&dir, batch).await?;
                }
            }
            Ok::<_, Error>(())
        })
        .buffer_unordered(concurrency)
        .try_collect::<Vec<()>>()
        .await?;
    Ok(files as f64 / start.elapsed().as_secs_f64())
}

/// One of the directories that [`fill`] made.
pub fn full_dir(index: usize) -> String {
    format!("full-{index}")
}

/// Latency of `times` listings of a full directory, in milliseconds. `Internal` if a response does not have
/// `want` entries.
pub async fn list(
    client: &mut dyn Client,
    dir: &str,
    limit: Option<usize>,
    want: usize,
    times: usize,
) -> Result<Percentiles> {
    let mut took = Vec::new();
    for _ in 0..times {
        let started = env::time::now();
        let count = client.list(dir, limit).await?;
        took.push(started.elapsed().as_secs_f64() * 1000.0);
        if count != want {
            return Err(Error::internal(format!("{count} entries of {dir} were listed instead of {want}")));
        }
    }
    Ok(Percentiles::of(took))
}
