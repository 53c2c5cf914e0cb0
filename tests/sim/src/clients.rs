//! The workloads of a run: starts them, stops them, and checks what they saw.

use std::collections::BTreeSet;
use std::sync::Arc;

use client::{Bucket, Cluster};
use env::Random;
use env::task::JoinHandle;
use env::time::{self, Instant};
use oracle::{
    Attempt, CheckResult, History, ObjectHistory, Objects, Revokes, Session, Shares, Survey, Workload,
};
use tokio::sync::watch;
use types::{ChunkId, Error, NamespaceName, Result, Slot};

use crate::copies::{Holders, registered};
use crate::plan::Plan;
use crate::slots::Mover;
use crate::world::World;
use crate::{parts, replicas};

/// Gives the main workload its own random stream.
const WORKLOAD_SEED: u64 = 0x0dd5;
/// Seed for the revocation workload's random stream.
const REVOKES_SEED: u64 = 0xac1;
/// Seed for the object workload's random stream.
const OBJECTS_SEED: u64 = 0x0b7;
/// Seed for the sharing workload's random stream.
const SHARES_SEED: u64 = 0x54a2e;
/// Number of object workload clients.
const OBJECT_CLIENT_COUNT: u64 = 2;
/// One additional client only makes leader reads.
const LEADER_READER_COUNT: u64 = 1;
/// Maximum total size in bytes of the chunks that a survey requests from every node.
const SERVED_BYTES_MAX: u64 = 64 << 20;

/// The object workload's history, and its bucket.
type ObjectsSeen = (ObjectHistory, Arc<Bucket>);

/// What the clients do.
#[derive(Clone, Debug)]
pub struct Work {
    /// The namespace of the main workload.
    pub namespace: NamespaceName,
    /// The main workload.
    pub workload: Workload,
    /// Seeds all workloads.
    pub seed: u64,
    /// Also run the workloads with accounts and a bucket, which a cluster can have once.
    pub has_accounts: bool,
}

/// Running workloads.
pub struct Clients {
    /// When they began.
    pub began: Instant,
    /// The slot of the main workload's namespace.
    pub slot: Slot,
    stop: watch::Sender<bool>,
    /// The client number and the namespace of the final survey.
    surveyor: (u64, NamespaceName),
    mover: Mover,
    working: JoinHandle<Result<History>>,
    revoking: Option<JoinHandle<Result<Vec<Attempt>>>>,
    objects: Option<JoinHandle<Result<ObjectsSeen>>>,
    sharing: Option<JoinHandle<Result<Shares>>>,
}

/// What stopped workloads have seen.
pub struct Stopped {
    /// The main workload's history.
    pub history: History,
    surveyor: (u64, NamespaceName),
    mover: Mover,
    attempts: Option<Vec<Attempt>>,
    objects: Option<ObjectsSeen>,
    shares: Option<Shares>,
}

impl Clients {
    /// Starts the workloads on a healthy cluster.
    pub async fn start(world: &World, plan: &Plan, harness: &Arc<Cluster>, work: Work) -> Result<Self> {
        let Work { namespace, workload, seed, has_accounts } = work;
        let mut sessions = Vec::new();
        for client in 1..=plan.clients + LEADER_READER_COUNT {
            sessions.push(Session::new(world.client(client).await?, &namespace).await?);
        }
        let number = plan.clients + LEADER_READER_COUNT + 2;
        let (slot, surveyor) = (sessions[0].namespace.id().slot(), (number - 1, namespace));
        let (stop, stopped) = watch::channel(false);
        let (mut revokes, mut objects, mut shares) = (None, None, None);
        if has_accounts {
            let (owner, dialers) = (world.client(number).await?, world.dialers(number + 1));
            let random = Random::seeded(seed ^ REVOKES_SEED);
            revokes = Some(Revokes::prepare(owner, dialers, random, stopped.clone()).await?);
            objects = Some(prepare_objects(world, seed, number + 2, stopped.clone()).await?);
        }
        if has_accounts && plan.sharing {
            shares =
                Some(prepare_shares(world, plan, number + 2 + OBJECT_CLIENT_COUNT, stopped.clone()).await?);
        }
        let mover = Mover::start(harness, seed, slot, stopped.clone()).await?;
        let (began, random) = (time::now(), Random::seeded(seed ^ WORKLOAD_SEED));
        let workload = Workload { leader_reader_count: LEADER_READER_COUNT as usize, ..workload };
        Ok(Self {
            began,
            slot,
            stop,
            surveyor,
            mover,
            working: env::task::spawn(async move {
                oracle::run(sessions, &workload, &random, began, stopped).await
            }),
            revoking: revokes.map(|revokes| env::task::spawn(revokes.run())),
            objects: objects.map(|objects| env::task::spawn(objects.run())),
            sharing: shares.map(|shares| env::task::spawn(shares.run())),
        })
    }

    /// Stops the workloads and waits for their last requests.
    pub async fn stop(self) -> Result<Stopped> {
        self.stop.send_replace(true);
        Ok(Stopped {
            history: self.working.await.map_err(|e| Error::internal(e.to_string()))??,
            attempts: finish(self.revoking).await?,
            objects: finish(self.objects).await?,
            shares: finish(self.sharing).await?,
            surveyor: self.surveyor,
            mover: self.mover,
        })
    }
}

impl Stopped {
    /// Surveys a cluster that has recovered, and runs every checker.
    pub async fn judge(self, world: &World, harness: &Cluster) -> Result<(Vec<CheckResult>, Option<Survey>)> {
        let map = harness.map();
        let holders = if map.regions.all.len() > 1 { Some(Holders::find(world, &map).await?) } else { None };
        let surveyor = Session::new(world.client(self.surveyor.0).await?, &self.surveyor.1).await?;
        let moves = self.mover.judge(&surveyor.cluster).await;
        let survey = oracle::survey(&surveyor, SERVED_BYTES_MAX).await;
        let mut verdicts = oracle::check(&self.history, &survey);
        verdicts.extend(self.attempts.iter().flat_map(|attempts| oracle::revoked_in_every_way(attempts)));
        if let Some(shares) = self.shares {
            let shared = shares.end().await.map_err(|e| e.context("checking shared folders"))?;
            verdicts.extend(oracle::shared(&shared));
        }
        if let Some((mut history, bucket)) = self.objects {
            history.observe(&bucket).await.map_err(|e| e.context("checking objects"))?;
            verdicts.extend(oracle::objects(&history));
        }
        verdicts.extend(moves);
        verdicts.push(replicas::judge(harness).await);
        let chunks = survey.iter().flat_map(|survey| &survey.served).map(|served| served.chunk).collect();
        verdicts.extend(holders.map(|holders| holders.judge(&chunks)));
        verdicts.extend(judge_shards(world, harness, &chunks).await?);
        Ok((verdicts, survey.ok()))
    }
}

async fn finish<T>(task: Option<JoinHandle<Result<T>>>) -> Result<Option<T>> {
    let Some(task) = task else { return Ok(None) };
    task.await.map_err(|e| Error::internal(e.to_string()))?.map(Some)
}

/// Checks that each region has all shards of the chunks in its index.
pub async fn judge_shards(
    world: &World,
    harness: &Cluster,
    chunks: &BTreeSet<ChunkId>,
) -> Result<Vec<CheckResult>> {
    let (map, mut verdicts) = (harness.map(), Vec::new());
    for region in map.stores().map(|store| store.region) {
        let own =
            if map.regions.all.len() > 1 { &registered(world, &map, region, chunks).await? } else { chunks };
        verdicts.extend(parts::judge(world, harness, region, own).await);
    }
    Ok(verdicts)
}

/// Creates the object workload's clients, numbered from `first`.
async fn prepare_objects(
    world: &World,
    seed: u64,
    first: u64,
    stopped: watch::Receiver<bool>,
) -> Result<Objects> {
    let mut clusters = Vec::new();
    for client in first..first + OBJECT_CLIENT_COUNT {
        clusters.push(world.client(client).await?);
    }
    Objects::prepare(clusters, &Random::seeded(seed ^ OBJECTS_SEED), stopped).await
}

/// Creates the sharing workload's users, at the front end of a node that is never lost.
async fn prepare_shares(
    world: &World,
    plan: &Plan,
    first: u64,
    stopped: watch::Receiver<bool>,
) -> Result<Shares> {
    let gone = plan.gone();
    let node = world.ids().into_iter().rev().find(|id| !gone.contains(id));
    let node = node.ok_or_else(|| Error::invalid("the plan permanently removes every node"))?;
    let (admin, front_end) = (world.client(first).await?, world.front_end(first + 1, node).await?);
    let random = Random::seeded(plan.seed ^ SHARES_SEED);
    Shares::prepare(admin, front_end, world.dialers(first + 2), random, stopped).await
}
