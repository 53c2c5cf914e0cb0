//! Backs up a running cluster.
//!
//! All partitions pause commands until every one has paused, then take a snapshot, so that the snapshots
//! share one instant. This takes two round trips; the rest is only reading.

use std::convert::Infallible;
use std::ops::ControlFlow;
use std::sync::Arc;

use bytes::Bytes;
use client::Cluster;
use env::task::boxed;
use futures::future::{FutureExt, join_all, select_ok, try_join_all};
use jobs::{Advance, Job, JobBoard};
use net::Request;
use proto::backup::{BackUp, BackupInfo, BackupStep, BackupStepDone, Captured};
use proto::map::{ClusterMap, Partition, ROOT};
use proto::upkeep::{BackupPart, BackupTarget, JobKind, WriteBackupPart};
use tracing::{info, warn};
use tree::Digest;
use types::limits::{BACKUP_STEP_TIMEOUT, LEADER_ATTEMPT_TIMEOUT};
use types::{Error, ErrorKind, Millis, NodeId, PartitionId, Result};

use crate::carry::{self, Carried};
use crate::crew::Crew;
use crate::limits::{BACKUP_KEEPALIVE_PERIOD, BACKUP_PAUSE, BACKUP_TRY_COUNT_MAX, OWN_FILE_COUNT_MAX};
use crate::location::BackupLocation;
use crate::part::{ask_holder, write_part};
use crate::record::{self, BackupRecord, CopiedPartition};
use crate::{file, locations};

/// Creates and verifies a backup, restarting if a node loses its snapshot. The chunk index of a region that is down
/// comes from the previous backup.
pub async fn make(cluster: &Cluster, location: &dyn BackupLocation) -> Result<BackupInfo> {
    back_up(cluster, (location, None), Occasion::Asked, &JobBoard::default()).await
}

/// Like [`make`], for an automatic backup, which is pruned later. If the location is a `bucket` that all meta nodes
/// have, each leader writes its own partitions.
pub async fn make_scheduled(
    cluster: &Cluster,
    location: &dyn BackupLocation,
    bucket: Option<String>,
    board: &JobBoard,
) -> Result<BackupInfo> {
    back_up(cluster, (location, bucket.map(BackupTarget::Bucket)), Occasion::Scheduled, board).await
}

/// Why a backup is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// An administrator has asked for it.
    Asked,
    /// It is due.
    Scheduled,
    /// It is a base of the archive, which has no chunk index of a region that is down. A restore from it needs none.
    Base,
}

#[boxed]
pub(crate) async fn back_up(
    cluster: &Cluster,
    destination: (&dyn BackupLocation, Option<BackupTarget>),
    occasion: Occasion,
    board: &JobBoard,
) -> Result<BackupInfo> {
    let (location, mut target) = destination;
    let kind = if occasion == Occasion::Base { JobKind::Base } else { JobKind::Backup };
    let (mut attempt, crew) = (1, Crew::new(OWN_FILE_COUNT_MAX));
    loop {
        cluster.refresh_map(cluster.map().epoch).await;
        let map = cluster.map();
        let carried = if occasion == Occasion::Base { None } else { Carried::find(location, &map).await? };
        target = target.filter(|_| !crew.workers(&map).is_empty());
        let (progress, backup) = (&board.begin(kind), cluster.env.random.u64());
        let job = BackupJob {
            cluster,
            location,
            target: target.as_ref(),
            crew: &crew,
            progress,
            map,
            carried,
            occasion,
            backup,
        };
        job.check_quorums()?;
        let made = job.run().await;
        // The partitions cannot know that the backup is over.
        job.release_all().await;
        match made {
            Ok((name, record)) => {
                info!(
                    name,
                    rows = record.row_count(),
                    bytes = record.size(),
                    "a backup was made and verified"
                );
                return Ok(locations::info(name, &record));
            }
            Err(e)
                if (e.is_transient() || e.kind() == ErrorKind::Conflict)
                    && attempt < BACKUP_TRY_COUNT_MAX =>
            {
                warn!("restarting the backup: {e}");
                env::time::sleep(BACKUP_PAUSE).await;
                attempt += 1;
            }
            // The same name may lead each node to another place.
            Err(e) if e.kind() == ErrorKind::Corrupt && target.take().is_some() => {
                warn!("restarting the backup on this node alone: {e}");
            }
            Err(e) => return Err(e),
        }
    }
}

/// A partition's next file, and its copy so far.
type Copying = (BackupPart, CopiedPartition);

struct BackupJob<'a> {
    cluster: &'a Cluster,
    location: &'a dyn BackupLocation,
    /// The location, if other nodes can write to it.
    target: Option<&'a BackupTarget>,
    crew: &'a Crew,
    progress: &'a Job,
    map: Arc<ClusterMap>,
    carried: Option<Carried>,
    occasion: Occasion,
    /// The backup id sent to partitions.
    backup: u64,
}

impl BackupJob<'_> {
    /// The partitions that take a snapshot.
    fn partitions(&self) -> impl Iterator<Item = &Partition> {
        let down = Vec::from_iter(
            carry::down_regions(&self.map).into_iter().flat_map(|region| self.map.index_of(region)),
        );
        self.map.partitions.iter().filter(move |partition| !down.contains(&partition.id))
    }

    /// Fails while a partition is down, since the live ones would hold all writes until it times out.
    fn check_quorums(&self) -> Result<()> {
        match self.partitions().find(|partition| !self.cluster.map().has_quorum(partition.id)) {
            Some(Partition { id, .. }) => {
                Err(Error::unavailable(format!("partition {id} has no quorum: bring its voters back")))
            }
            None => Ok(()),
        }
    }

    async fn run(&self) -> Result<(String, BackupRecord)> {
        let ids: Vec<PartitionId> = self.partitions().map(|partition| partition.id).collect();
        // The map shows a failed region only seconds later. Until then, writes would be held for its index in vain.
        // Releasing a backup that does not exist waits for it at no cost.
        if self.map.has_regions() {
            let probe = BackupJob { map: self.map.clone(), carried: None, backup: !self.backup, ..*self };
            try_join_all(ids.iter().map(|id| probe.send_step(*id, BackupStep::Release))).await?;
            self.check_quorums()?;
        }
        let hold = |id: &PartitionId| self.send_step(*id, BackupStep::Hold);
        try_join_all(ids.iter().map(hold)).await?;
        let made = self.cluster.env.clock.agreed();
        let capture = |id: &PartitionId| self.send_step(*id, BackupStep::Capture);
        let captured = try_join_all(ids.iter().map(capture)).await?;
        let captured: Vec<Captured> = captured.into_iter().map(|done| done.captured).collect();
        // The captured root may know a partition that this map lacks.
        let newest = self.cluster.fetch_status().await?.map;
        if newest.partitions.iter().any(|partition| self.map.partition(partition.id).is_err()) {
            self.cluster.offer_map(newest);
            return Err(Error::conflict("partitions were added meanwhile"));
        }
        let name = record::name_at(made);
        let parts = ids.iter().zip(&captured).map(|(id, captured)| self.first_part(&name, *id, captured));
        let parts = try_join_all(Vec::from_iter(parts)).await?;
        let copy = async {
            if self.occasion == Occasion::Scheduled {
                self.location.put(&name, record::SCHEDULED_FILE, file::wrap(&[])).await?;
            }
            let mut record = self.record(made, &captured, self.copy_all(&parts, &captured).await?);
            if self.target.is_some() {
                record.check_files(&self.location.sizes(&name).await?)?;
            }
            if let Some(carried) = &self.carried {
                carried.add_to(self.location, &name, &mut record).await?;
            }
            for carried in record.partitions.iter().filter(|partition| !ids.contains(&partition.id)) {
                carried.read(self.location, &name, |_| Ok(ControlFlow::Continue(()))).await?;
            }
            Ok::<_, Error>(record)
        };
        let copied = tokio::select! {
            copied = copy => copied,
            never = self.keep_snapshots_alive(&parts) => match never {},
        };
        if copied.is_err() {
            // Repeated attempts must not fill the destination. What remains is pruned later.
            let _ = self.location.remove(&name).await;
        }
        let record = copied?;
        self.location.put(&name, record::FILE, file::wrap(&record.encode())).await?;
        Ok((name, record))
    }

    fn record(&self, made: Millis, captured: &[Captured], partitions: Vec<CopiedPartition>) -> BackupRecord {
        let derivation = captured.iter().find_map(|captured| captured.derivation);
        let ClusterMap { cluster, epoch, gc_epoch, .. } = *self.map;
        BackupRecord { cluster, made, epoch, gc_epoch, derivation, partitions }
    }

    /// Finds the voter that has the snapshot.
    async fn first_part(
        &self,
        name: &str,
        partition: PartitionId,
        captured: &Captured,
    ) -> Result<BackupPart> {
        let step = BackUp { partition, backup: self.backup, step: BackupStep::Capture };
        let (map, step) = (self.cluster.map(), &step);
        let ask = |voter| async move {
            let has_it = ask_holder(self.cluster, voter, step.clone()).await?.captured == *captured;
            if has_it {
                Ok(voter)
            } else {
                Err(Error::conflict(format!("partition {partition} has another leader")))
            }
        };
        let voters = map.partition(partition)?.voters.iter().map(|voter| ask(*voter).boxed());
        let holder = select_ok(Vec::from_iter(voters)).await?.0;
        Ok(BackupPart {
            name: name.to_owned(),
            backup: self.backup,
            partition,
            holder,
            number: 0,
            after: Bytes::new(),
        })
    }

    async fn copy_all(&self, parts: &[BackupPart], captured: &[Captured]) -> Result<Vec<CopiedPartition>> {
        let mut tasks = Vec::new();
        for (part, &Captured { commands, level, .. }) in parts.iter().zip(captured) {
            let Partition { id, kind, .. } = *self.map.partition(part.partition)?;
            let (digest, files) = (Digest::default().to_bytes(), Vec::new());
            let copied = CopiedPartition { id, kind, level, commands, row_count: 0, digest, files };
            tasks.push((part.holder, (part.clone(), copied)));
        }
        // Others know by the root's files that they see the same place.
        let others = tasks.split_off(1);
        let root = self.progress.run("copying the root", tasks, |task| self.copy_part(task)).await?;
        Ok([root, self.progress.run("copying the partitions", others, |task| self.copy_part(task)).await?]
            .concat())
    }

    /// Adds the next file to a partition's copy.
    async fn copy_part(&self, (part, mut copied): Copying) -> Result<Advance<Copying, CopiedPartition>> {
        let order = |target: &BackupTarget| WriteBackupPart(target.clone(), part.clone());
        let order = self.target.filter(|_| part.partition != ROOT).map(|target| (part.holder, order(target)));
        let written =
            self.crew.take(self.cluster, order, write_part(self.cluster, self.location, &part)).await?;
        copied.digest =
            Digest::from_bytes(&copied.digest).plus(Digest::from_bytes(&written.digest)).to_bytes();
        copied.row_count += written.row_count;
        copied.files.push(written.size);
        if let Some(after) = written.last {
            return Ok(Advance::Next((BackupPart { number: part.number + 1, after, ..part }, copied)));
        }
        // A snapshot keeps deleted rows on disk. If this fails, it goes at the end.
        let _ = self.tell_holder(&part, BackupStep::Release).await;
        Ok(Advance::Done(copied))
    }

    /// Keeps snapshots alive while they wait to be read, since partitions drop idle ones.
    async fn keep_snapshots_alive(&self, parts: &[BackupPart]) -> Infallible {
        loop {
            env::time::sleep(BACKUP_KEEPALIVE_PERIOD).await;
            // A partition that has been read has already released its snapshot.
            join_all(parts.iter().map(|part| self.tell_holder(part, BackupStep::Capture))).await;
        }
    }

    async fn tell_holder(&self, part: &BackupPart, step: BackupStep) -> Result<BackupStepDone> {
        ask_holder(self.cluster, part.holder, BackUp { partition: part.partition, backup: self.backup, step })
            .await
    }

    /// Tells every voter, since a former leader may have the snapshot. One that misses it drops the snapshot later.
    async fn release_all(&self) {
        let (map, mut calls) = (self.cluster.map(), Vec::new());
        for Partition { id, voters, .. } in &map.partitions {
            let release = BackUp { partition: *id, backup: self.backup, step: BackupStep::Release };
            let request = Request::of(&release, Bytes::new());
            let call = |node: &NodeId| self.cluster.call_node(*node, request.clone(), LEADER_ATTEMPT_TIMEOUT);
            calls.extend(
                voters.iter().filter(|node| map.nodes.get(node).is_some_and(|info| info.up)).map(call),
            );
        }
        join_all(calls).await;
    }

    async fn send_step(&self, partition: PartitionId, step: BackupStep) -> Result<BackupStepDone> {
        let request = BackUp { partition, backup: self.backup, step };
        let deadline = env::time::now() + BACKUP_STEP_TIMEOUT;
        let done = self.cluster.ask_until(partition, &request, BACKUP_STEP_TIMEOUT, deadline).await;
        done.map_err(|e| e.context(format!("partition {partition}")))
    }
}
