//! Backups capture all partitions at a single point in time.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use proto::backup::{BackUp, BackupList, BackupStep, BackupStepDone, FetchBackupStatus, ListBackups};
use proto::cluster::{FetchDigest, RegisterDisks};
use proto::gc::GcCommand;
use proto::map::ClusterMap;
use proto::namespace::Stat;
use raft::decode_rows;
use tree::Digest;
use types::limits::COMMAND_PAUSE_MAX;
use types::{DiskUuid, Error, ErrorKind, Identity, Millis, NodeId, PartitionId, Result};

use super::fixtures::{ANN_HOME, admin, ann, eventually, mkdir, newest, node, p, refused};
use super::gc::control;
use super::people::UserCluster;
use super::world::World;
use crate::limits::{CONCURRENT_BACKUP_COUNT_MAX, GC_IDLE_MAX};

const PERIOD: Duration = Duration::from_secs(600);

/// Counts a node's scheduled backups while there is space for them.
#[derive(Debug, Default)]
pub struct CountedBackups {
    pub capacity: AtomicUsize,
    pub made: AtomicUsize,
    /// Backups wait while it is held.
    pub pause: tokio::sync::Mutex<()>,
}

#[async_trait]
impl crate::Backups for CountedBackups {
    fn period(&self) -> Duration {
        PERIOD
    }

    async fn newest(&self) -> Result<Option<(Millis, ClusterMap)>> {
        Ok(None)
    }

    async fn make(&self) -> Result<()> {
        drop(self.pause.lock().await);
        if self.made.load(Ordering::Relaxed) >= self.capacity.load(Ordering::Relaxed) {
            return Err(Error::unavailable("no room for a backup"));
        }
        self.made.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    async fn list(&self) -> Result<BackupList> {
        Ok(BackupList { place: "here".into(), backups: Vec::new() })
    }
}

async fn step(
    world: &World,
    partition: PartitionId,
    backup: u64,
    step: BackupStep,
) -> Result<BackupStepDone> {
    world.ask(1, &admin(), &BackUp { partition, backup, step }).await
}

/// Reads a partition's capture: its keys and the digest of all rows.
async fn read(world: &World, partition: PartitionId, backup: u64) -> (Vec<Bytes>, Digest) {
    let (mut keys, mut digest, mut last) = (Vec::new(), Digest::default(), Bytes::new());
    loop {
        let page = step(world, partition, backup, BackupStep::Read(last)).await.unwrap();
        keys.extend(decode_rows(&page.rows).unwrap().into_iter().map(|(key, _)| key));
        digest = digest.plus(Digest::from_bytes(&page.digest));
        last = page.last;
        if page.is_done {
            return (keys, digest);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn all_partitions_are_captured_at_one_moment() {
    let world = World::one().await;
    world.write(vec![mkdir("/before")]).await;
    let partitions: Vec<PartitionId> = world.map(1).partitions.iter().map(|partition| partition.id).collect();
    for partition in &partitions {
        step(&world, *partition, 7, BackupStep::Hold).await.unwrap();
    }
    let mut before = Vec::new();
    for partition in &partitions {
        before.push(world.ask(1, &admin(), &FetchDigest { partition: *partition }).await.unwrap().digest);
    }
    // A write issued now waits until its partition is captured, and is not in the backup.
    let write = world.write(vec![mkdir("/after")]);
    let capture = async {
        assert!(world.ask(1, &ann(), &Stat { view: newest(), path: p("/after") }).await.is_err());
        for partition in &partitions {
            step(&world, *partition, 7, BackupStep::Capture).await.unwrap();
        }
    };
    tokio::join!(write, capture);
    assert!(world.ask(1, &ann(), &Stat { view: newest(), path: p("/after") }).await.is_ok());
    for (partition, want) in partitions.iter().zip(before) {
        let (keys, digest) = read(&world, *partition, 7).await;
        assert!(keys.is_sorted_by(|a, b| a < b) && digest.to_bytes() == want, "partition {partition}");
        // A retry gets the same response.
        assert!(step(&world, *partition, 7, BackupStep::Capture).await.is_ok());
        step(&world, *partition, 7, BackupStep::Release).await.unwrap();
        let gone = step(&world, *partition, 7, BackupStep::Read(Bytes::new())).await;
        refused(gone, ErrorKind::Conflict, "no longer has the snapshot");
    }
}

#[tokio::test(start_paused = true)]
async fn an_administrators_copy_of_a_partition_is_audited_once() {
    let (cluster, partition) = (UserCluster(World::one().await), PartitionId(0));
    for each in [BackupStep::Hold, BackupStep::Capture] {
        step(&cluster.0, partition, 7, each).await.unwrap();
    }
    for _ in 0..2 {
        read(&cluster.0, partition, 7).await;
    }
    let mut events = cluster.events().await;
    events.retain(|event| event.contains("backup.read partition 0"));
    assert_eq!(events.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_stalled_backup_blocks_no_requests() {
    let world = World::one().await;
    let partition = world.map(1).namespace_partition(ANN_HOME);
    step(&world, partition, 1, BackupStep::Hold).await.unwrap();
    let started = env::time::now();
    world.write(vec![mkdir("/a")]).await;
    assert!(started.elapsed() >= COMMAND_PAUSE_MAX / 2 && started.elapsed() <= COMMAND_PAUSE_MAX * 2);
    refused(step(&world, partition, 1, BackupStep::Capture).await, ErrorKind::Conflict, "changed meanwhile");
    for backup in 1..=CONCURRENT_BACKUP_COUNT_MAX as u64 {
        step(&world, partition, backup, BackupStep::Hold).await.unwrap();
        step(&world, partition, backup, BackupStep::Capture).await.unwrap();
    }
    refused(step(&world, partition, 99, BackupStep::Hold).await, ErrorKind::Busy, "too many backups");
    env::time::sleep(GC_IDLE_MAX * 2).await;
    step(&world, partition, 99, BackupStep::Hold).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn the_late_steps_of_abandoned_backups_block_no_other() {
    let (world, partition) = (World::one().await, PartitionId(0));
    for backup in 1..=CONCURRENT_BACKUP_COUNT_MAX as u64 {
        step(&world, partition, backup, BackupStep::Release).await.unwrap();
        refused(step(&world, partition, backup, BackupStep::Hold).await, ErrorKind::Conflict, "is over");
        let other = backup + 10;
        step(&world, partition, other, BackupStep::Hold).await.unwrap();
        let steps =
            [BackupStep::Capture, BackupStep::Release].map(|each| step(&world, partition, other, each));
        futures::future::join_all(steps).await;
    }
    step(&world, partition, 99, BackupStep::Hold).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn backups_are_for_nodes_with_metadata_and_administrators() {
    let world = World::one().await;
    let question = BackUp { partition: PartitionId(0), backup: 1, step: BackupStep::Release };
    for (who, may) in [(node(1), true), (admin(), true), (ann(), false), (Identity::Anonymous, false)] {
        assert_eq!(world.ask(1, &who, &question).await.is_ok(), may, "{who}");
    }
    assert_eq!(world.ask(1, &admin(), &ListBackups {}).await.unwrap().place, "here");
}

#[tokio::test(start_paused = true)]
async fn backups_are_made_and_watched_while_garbage_collection_is_paused() {
    let world = World::one().await;
    control(&world, Some(GcCommand::Pause)).await;
    let status = async || world.ask(1, &admin(), &FetchBackupStatus {}).await.unwrap();
    let made = || world.backups.made.load(Ordering::Relaxed);
    world.until("the first backup", || made() == 1).await;
    env::time::sleep(PERIOD / 2).await;
    assert_eq!((made(), status().await.age_ms.map(|ms| ms / 1000)), (1, Some(PERIOD.as_secs() / 2)));
    env::time::sleep(PERIOD / 2).await;
    world.until("the next period's backup", || made() == 2).await;
    world.add_disks().await;
    world.until("a backup of the new disks", || made() == 3).await;

    world.backups.capacity.store(0, Ordering::Relaxed);
    let more = RegisterDisks { node: NodeId(1), disks: [(DiskUuid([4; 16]), 100)].into() };
    world.ask(1, &node(1), &more).await.unwrap();
    let failing =
        eventually("a failure", async || Some(status().await).filter(|s| s.failure_count > 0)).await;
    assert_eq!((failing.is_outdated, failing.problem.as_deref()), (true, Some("no room for a backup")));
    world.backups.capacity.store(9, Ordering::Relaxed);
    world.until("a backup of the fourth disk", || made() == 4).await;
    let protection = world.server(1).protection();
    assert_eq!((protection.backups.unwrap().problem, protection.gc.unwrap().is_paused), (None, true));
}
