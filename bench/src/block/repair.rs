//! Repair speed after losing a disk, compared with the machine's limits.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use client::health::Slots;
use env::task::JoinSet;
use proto::disks::RemoveDisk;
use proto::map::ClusterMap;
use types::{DiskId, Error, NodeId, Result};

use super::chunks::{GetClient, PutClient, StoredFile};
use super::segment_files;
use super::table::{Row, Section};
use crate::context::{Bench, log_progress};
use crate::deployment::Deployment;
use crate::percentiles::Percentiles;
use crate::session::Session;

/// The profile's data shard count, which is how many shards are read to rebuild one.
const K: f64 = 4.0;
/// Number of writers during a repair. There are as many readers.
const CLIENTS: usize = 2;
/// Polling interval and timeout.
const POLL_PERIOD: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(600);

/// The machine's individual limits, in MB/s.
#[derive(Clone, Copy, Debug)]
pub struct Speeds {
    /// Node-to-node throughput, with both ends on this machine.
    pub network: f64,
    /// Durable appends to the disk.
    pub append: f64,
    /// Reads from the disk.
    pub read: f64,
    /// Payload that one core processes to rebuild a shard.
    pub rebuild: f64,
}

/// The results of a repair under client load.
pub struct BusyRepair {
    /// Rate at which lost shards are rebuilt, in MB/s.
    pub rate: f64,
    /// Latency of the clients' gets, in milliseconds.
    pub gets: Percentiles,
}

impl Speeds {
    /// The best possible repair rate in MB/s, and its bottleneck. Rebuilding a shard requires reading, sending and
    /// decoding `k` others.
    fn limit(self) -> (f64, &'static str) {
        let disk = 1.0 / (K / self.read + 1.0 / self.append);
        let limits =
            [(self.network / K, "network"), (disk, "disk"), (self.rebuild / K, "one core's arithmetic")];
        limits.into_iter().min_by(|a, b| a.0.total_cmp(&b.0)).expect("the list of limits is not empty")
    }
}

/// The table, with rows for an idle cluster and for one under client load.
pub fn section(speeds: Speeds, idle: Vec<f64>, busy: Vec<f64>) -> Section {
    let (limit, what) = speeds.limit();
    let baseline = |row: Row, runs: usize| row.baseline(vec![limit; runs]);
    let runs = idle.len();
    let rows = vec![
        baseline(Row::new("idle", "MB/s", idle), runs),
        baseline(Row::new(format!("busy: {CLIENTS} clients put, {CLIENTS} get"), "MB/s", busy), runs),
    ];
    let title = "Repair of a lost disk, to full redundancy".to_owned();
    Section { title, baseline: format!("limit: {what}"), rows }
}

/// Kills a node and waits until the cluster has noticed.
pub async fn kill_node(bench: &Bench, deployment: &Deployment, node: NodeId) -> Result<()> {
    deployment.kill(node).await?;
    wait_until(bench, deployment, |map| map.nodes.get(&node).is_none_or(|info| !info.up)).await
}

/// Removes a killed node's disk from the cluster. Returns the rate in MB/s at which its shards were rebuilt
/// elsewhere.
pub async fn repair(bench: &Bench, deployment: &Deployment, node: NodeId) -> Result<f64> {
    let lost = segment_files::size(&*bench.env.disk, &deployment.disk_dir(node)?)?;
    let session = Session::open(&bench.env, &deployment.credentials()).await?;
    let disk = disk_of(&session.cluster.map(), node)?;
    let start = env::time::now();
    session.cluster.ask_root(&RemoveDisk { disk, force: true, dry_run: false }).await?;
    wait_until(bench, deployment, |map| {
        let slots = Slots::of(map);
        slots.syncing + slots.offline + Slots::on_disk(map, disk) == 0
    })
    .await?;
    Ok(lost as f64 / 1e6 / start.elapsed().as_secs_f64())
}

/// Measures repair while clients put and get chunks. `label` makes the new chunks unique.
pub async fn repair_busy(
    bench: &Bench,
    deployment: &Deployment,
    file: &StoredFile,
    node: NodeId,
    label: &str,
) -> Result<BusyRepair> {
    let should_stop = Arc::new(AtomicBool::new(false));
    let mut clients = JoinSet::new();
    for client in 0..CLIENTS {
        let (putter, should_stop) = (PutClient::new(bench, deployment).await?, should_stop.clone());
        let label = format!("{label} {client}");
        clients.spawn(async move {
            let mut count = 0;
            while !should_stop.load(Ordering::Relaxed) {
                putter.put(&format!("{label} {count}")).await?;
                count += 1;
            }
            Ok::<_, Error>(Vec::new())
        });
    }
    for client in 0..CLIENTS {
        let (getter, should_stop) = (GetClient::new(bench, deployment, file).await?, should_stop.clone());
        let count = bench.plan.block.chunk_count;
        clients.spawn(async move {
            let (mut took, mut n) = (Vec::new(), client);
            while !should_stop.load(Ordering::Relaxed) || took.is_empty() {
                took.push(getter.get(n, count).await?);
                n += CLIENTS;
            }
            Ok(took)
        });
    }
    let rate = repair(bench, deployment, node).await;
    should_stop.store(true, Ordering::Relaxed);
    let mut gets = Vec::new();
    while let Some(done) = clients.join_next().await {
        gets.extend(done.map_err(|e| Error::internal(e.to_string()))??);
    }
    Ok(BusyRepair { rate: rate?, gets: Percentiles::of(gets) })
}

/// Gives new disks to the killed nodes whose disks were removed, and waits until the cluster is healthy.
pub async fn replace_disks(bench: &Bench, deployment: &Deployment, nodes: &[NodeId]) -> Result<()> {
    log_progress("blocks: replacing the lost disks");
    for node in nodes.iter().copied() {
        let dir = deployment.disk_dir(node)?;
        bench.env.disk.remove_dir_all(&dir)?;
        bench.env.disk.create_dir_all(&dir)?;
        deployment.restart(node).await?;
        wait_until(bench, deployment, |map| map.nodes.get(&node).is_some_and(|info| info.up)).await?;
        let session = Session::open(&bench.env, &deployment.credentials()).await?;
        let deadline = env::time::now() + TIMEOUT;
        // The node may not have probed its disks yet.
        while let Err(e) = session.cluster.adopt_disk(node, dir.display().to_string()).await {
            if env::time::now() >= deadline {
                return Err(e);
            }
            env::time::sleep(POLL_PERIOD).await;
        }
    }
    deployment.bring_up().await
}

fn disk_of(map: &ClusterMap, node: NodeId) -> Result<DiskId> {
    let found = map.disks.iter().find(|(_, info)| info.node == node);
    found.map(|(id, _)| *id).ok_or_else(|| Error::internal(format!("node {node} has no disk")))
}

async fn wait_until(
    bench: &Bench,
    deployment: &Deployment,
    condition: impl Fn(&ClusterMap) -> bool,
) -> Result<()> {
    let session = Session::open(&bench.env, &deployment.credentials()).await?;
    let deadline = env::time::now() + TIMEOUT;
    while !condition(&session.cluster.fetch_status().await?.map) {
        if env::time::now() >= deadline {
            return Err(Error::unavailable("the cluster did not reach the expected state"));
        }
        env::time::sleep(POLL_PERIOD).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(network: f64, append: f64, read: f64, rebuild: f64, want: (f64, &str)) {
        assert_eq!(Speeds { network, append, read, rebuild }.limit(), want);
    }

    #[test]
    fn the_slowest_required_resource_is_the_limit() {
        check(400.0, 1000.0, 4000.0, 4000.0, (100.0, "network"));
        check(4000.0, 1000.0, 4000.0, 4000.0, (500.0, "disk"));
        check(4000.0, 1e12, 4e12, 400.0, (100.0, "one core's arithmetic"));
    }
}
