//! One run: bootstrap a cluster, run clients under faults, let it recover, and check the invariants.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::health::{Complement, missing};
use env::Random;
use env::time::{self, Duration};
use oracle::{CheckResult, Color, Invariant, Inventory, Objects, Revokes, Session, Shares, Workload};
use tokio::sync::watch;
use types::limits::{SIM_HEAL_PERIOD, SIM_HEAL_TIMEOUT, SIM_IDLE_SAMPLE_PERIOD, SIM_STOP_TIMEOUT};
use types::{ChunkId, Error, NamespaceName, Result};

use crate::copies::{Holders, registered};
use crate::inject;
use crate::parts;
use crate::plan::Plan;
use crate::replicas;
use crate::slots::Mover;
use crate::trace::Trace;
use crate::world::World;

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
/// The clients' namespace.
const NAMESPACE: &str = "home";
/// Number of consecutive checks that must find the cluster complete, since a rebalance triggers another backfill.
const HEALTHY_COUNT: usize = 4;
/// Number of voters per partition.
const VOTER_COUNT: usize = 3;
/// One additional client only makes leader reads.
const LEADER_READER_COUNT: u64 = 1;
/// Number of samples taken of an idle cluster's resource use.
const IDLE_SAMPLE_COUNT: usize = 100;
/// Maximum number of samples at the end. Background scans run almost constantly, and a node keeps polling for
/// revocations for a minute after its last user.
const LAST_SAMPLE_COUNT: usize = 2000;
/// Maximum total size in bytes of the chunks that a survey requests from every node.
const SERVED_BYTES_MAX: u64 = 64 << 20;

/// The result of a run.
#[derive(Debug)]
pub struct Report {
    /// The verdict on each invariant.
    pub verdicts: Vec<CheckResult>,
    /// The error that ended the run before it could be checked.
    pub failure: Option<String>,
    /// Number of client operations, and how many were acknowledged.
    pub operations: (u64, u64),
    /// Coverage counts.
    pub counts: BTreeMap<&'static str, u64>,
    /// Simulated time it took.
    pub simulated: Duration,
}

impl Report {
    /// Whether no invariant was violated.
    pub fn is_good(&self) -> bool {
        self.failure.is_none() && self.verdicts.iter().all(|verdict| verdict.color() != Color::Red)
    }

    /// Every panic is a bug, even if it was caught.
    pub fn judge_panics(&mut self, panics: &[String]) {
        let mut verdict = CheckResult::new(Invariant::Processes, "nothing panics");
        verdict.exercised = 1;
        verdict.violations = panics.to_vec();
        self.verdicts.push(verdict);
    }

    /// Every violation as a line.
    pub fn problems(&self) -> Vec<String> {
        let broken = self.verdicts.iter().flat_map(|verdict| {
            verdict.violations.iter().map(move |violation| format!("{}: {violation}", verdict.invariant))
        });
        self.failure.iter().cloned().chain(broken).collect()
    }
}

/// Runs a plan. Call it within [`env::task::run_simulated`].
pub async fn run(plan: &Plan, trace: &Trace) -> Report {
    let started = time::now();
    let world = match plan.regions {
        1 => World::new(plan.seed, plan.shape, trace),
        count => World::regional(plan.seed, count, trace),
    };
    let network = world.network.clone();
    let limit = Duration::from_secs(plan.seconds) + SIM_HEAL_TIMEOUT + SIM_STOP_TIMEOUT;
    let outcome = time::timeout(limit, run_in(world, plan, trace)).await.unwrap_or_else(|_| {
        let calls = network.open_calls();
        Err(Error::internal(format!("the run does not finish; calls in progress: {calls:?}")))
    });
    let mut report = outcome.unwrap_or_else(|e| Report {
        verdicts: Vec::new(),
        failure: Some(e.to_string()),
        operations: (0, 0),
        counts: BTreeMap::new(),
        simulated: Duration::ZERO,
    });
    report.simulated = started.elapsed();
    trace.note(format_args!("end: {} problems", report.problems().len()));
    report
}

async fn run_in(mut world: World, plan: &Plan, trace: &Trace) -> Result<Report> {
    world.bootstrap().await.map_err(|e| e.context("bootstrapping the cluster"))?;
    trace.note("the cluster is bootstrapped");
    let expected = Complement {
        nodes: plan.shape.nodes as usize,
        disks: plan.shape.nodes as usize,
        voters: VOTER_COUNT,
    };
    let harness = world.client(0).await?;
    wait_until_healthy(&harness, expected).await?;
    let held = baseline(&world, plan).await?;
    let sites = world.task_sites();
    let name = NamespaceName::parse(NAMESPACE)?;
    let mut sessions = Vec::new();
    for client in 1..=plan.clients + LEADER_READER_COUNT {
        sessions.push(Session::new(world.client(client).await?, &name).await?);
    }
    let survey_session =
        Session::new(world.client(plan.clients + LEADER_READER_COUNT + 1).await?, &name).await?;
    let slot = survey_session.namespace.id().slot();
    let random = Random::seeded(plan.seed ^ WORKLOAD_SEED);
    let (stop, stopped) = watch::channel(false);
    let number = plan.clients + LEADER_READER_COUNT + 2;
    let revoke_random = Random::seeded(plan.seed ^ REVOKES_SEED);
    let revokes = Revokes::prepare(
        world.client(number).await?,
        world.dialers(number + 1),
        revoke_random,
        stopped.clone(),
    )
    .await?;
    let objects = prepare_objects(&world, plan.seed, number + 2, stopped.clone()).await?;
    let shares = match plan.sharing {
        true => Some(prepare_shares(&world, plan, number + 2 + OBJECT_CLIENT_COUNT, stopped.clone()).await?),
        false => None,
    };
    let mover = Mover::start(&harness, plan.seed, slot, stopped.clone()).await?;
    let began = time::now();
    let workload = Workload { leader_reader_count: LEADER_READER_COUNT as usize, ..Workload::default() };
    let working =
        env::task::spawn(async move { oracle::run(sessions, &workload, &random, began, stopped).await });
    let revoking = env::task::spawn(revokes.run());
    let object_task = env::task::spawn(objects.run());
    let sharing = shares.map(|shares| env::task::spawn(shares.run()));

    for scheduled in &plan.schedule {
        time::sleep_until(began + Duration::from_millis(scheduled.at_ms)).await;
        trace.note(format_args!("fault begins: {:?}", scheduled.fault));
        let down =
            inject::begin(&mut world, &scheduled.fault, &harness, harness.map().tree_partition(slot)).await?;
        time::sleep(Duration::from_millis(scheduled.for_ms)).await;
        trace.note(format_args!("fault ends: {:?}", scheduled.fault));
        inject::end(&mut world, &scheduled.fault, &down).await?;
    }
    time::sleep_until(began + Duration::from_secs(plan.seconds)).await;
    trace.note("clients stop");
    stop.send_replace(true);
    let history = working.await.map_err(|e| Error::internal(e.to_string()))??;
    trace.note(format_args!("{} operations", history.operations.len()));
    let attempts = revoking.await.map_err(|e| Error::internal(e.to_string()))??;
    let (mut object_history, bucket) = object_task.await.map_err(|e| Error::internal(e.to_string()))??;
    let shares = match sharing {
        Some(sharing) => Some(sharing.await.map_err(|e| Error::internal(e.to_string()))??),
        None => None,
    };

    let gone = plan.gone().len();
    let disks = expected.disks - world.failed_disk_count() - gone;
    let expected = Complement { disks, nodes: expected.nodes - gone, ..expected };
    let healed = wait_until_healthy(&harness, expected).await;
    trace.note(format_args!("healed: {}", healed.is_ok()));
    let holders = if plan.regions > 1 { Some(Holders::find(&world, &harness.map()).await?) } else { None };
    let moves = mover.judge(&survey_session.cluster).await;
    let survey = oracle::survey(&survey_session, SERVED_BYTES_MAX).await;
    let mut verdicts = oracle::check(&history, &survey);
    verdicts.extend(oracle::revoked(&attempts));
    if let Some(shares) = shares {
        let shared = shares.end().await.map_err(|e| e.context("checking shared folders"))?;
        verdicts.extend(oracle::shared(&shared));
    }
    object_history.observe(&bucket).await.map_err(|e| e.context("checking objects"))?;
    verdicts.extend(oracle::objects(&object_history));
    verdicts.push(heal_verdict(healed));
    verdicts.extend(moves);
    verdicts.push(replicas::judge(&harness).await);
    let chunks = survey.iter().flat_map(|survey| &survey.served).map(|served| served.chunk).collect();
    verdicts.extend(holders.map(|holders| holders.judge(&chunks)));
    verdicts.extend(judge_shards(&world, plan, &harness, &chunks).await?);
    let after = idle_inventory(&world, held, LAST_SAMPLE_COUNT).await;
    trace.note(format_args!("held: {held:?}, {after:?}"));
    let mut leaks = oracle::leaks(held, after);
    if leaks.color() == Color::Red {
        leaks.violations.extend(grown_sites(&sites, &world.task_sites()));
    }
    verdicts.push(leaks);
    Ok(report_of(&world, &history, verdicts))
}

fn report_of(world: &World, history: &oracle::History, verdicts: Vec<CheckResult>) -> Report {
    let acknowledged = history.operations.iter().filter(|operation| operation.is_done()).count();
    Report {
        verdicts,
        failure: None,
        operations: (history.operations.len() as u64, acknowledged as u64),
        counts: world.counts(),
        simulated: Duration::ZERO,
    }
}

/// Checks that each region has all shards of the chunks in its index.
async fn judge_shards(
    world: &World,
    plan: &Plan,
    harness: &client::Cluster,
    chunks: &BTreeSet<ChunkId>,
) -> Result<Vec<CheckResult>> {
    let mut verdicts = Vec::new();
    for region in world.regions() {
        let own = if plan.regions > 1 { &registered(world, region, chunks).await? } else { chunks };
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

/// The idle cluster's resource use. Between regions some heartbeats are always in flight, depending on where the
/// leaders are, so a typical sample stands in for the minimum.
async fn baseline(world: &World, plan: &Plan) -> Result<Inventory> {
    if plan.regions == 1 {
        return Ok(idle_inventory(world, Inventory::default(), IDLE_SAMPLE_COUNT).await);
    }
    world.settle().await?;
    let mut samples = Vec::new();
    for _ in 0..IDLE_SAMPLE_COUNT {
        time::sleep(SIM_IDLE_SAMPLE_PERIOD).await;
        samples.push(world.inventory());
    }
    samples.sort_by_key(|held| held.tasks + held.requests);
    Ok(samples[IDLE_SAMPLE_COUNT * 3 / 4])
}

/// The minimum resource use over many samples, since transient use is not a leak. Stops once it is within
/// `before`.
async fn idle_inventory(world: &World, before: Inventory, sample_count: usize) -> Inventory {
    let mut least = world.inventory();
    for _ in 0..sample_count {
        if least.permits <= before.permits && least.tasks <= before.tasks && least.requests <= before.requests
        {
            break;
        }
        time::sleep(SIM_IDLE_SAMPLE_PERIOD).await;
        let now = world.inventory();
        least = Inventory {
            permits: least.permits.min(now.permits),
            tasks: least.tasks.min(now.tasks),
            requests: least.requests.min(now.requests),
        };
    }
    least
}

/// Spawn sites with more tasks than before.
fn grown_sites(before: &BTreeMap<String, u64>, after: &BTreeMap<String, u64>) -> Vec<String> {
    let grown = after.iter().filter(|(site, count)| before.get(*site).copied().unwrap_or(0) < **count);
    grown.map(|(site, count)| format!("{count} tasks spawned at {site}")).collect()
}

fn heal_verdict(healed: Result<()>) -> CheckResult {
    let mut verdict = CheckResult::new(Invariant::Heal, "the cluster recovers after the last fault");
    verdict.judge(healed.map_err(|e| e.to_string()));
    verdict
}

async fn wait_until_healthy(harness: &Arc<client::Cluster>, expected: Complement) -> Result<()> {
    let deadline = time::now() + SIM_HEAL_TIMEOUT;
    let mut good = 0;
    loop {
        let missing = match harness.fetch_status().await {
            Ok(status) => missing(&status, expected),
            Err(e) => vec![e.to_string()],
        };
        good = if missing.is_empty() { good + 1 } else { 0 };
        if good >= HEALTHY_COUNT {
            return Ok(());
        }
        if time::now() >= deadline {
            let missing = missing.join(", ");
            return Err(Error::unavailable(format!(
                "not healthy after {} s: {missing}",
                SIM_HEAL_TIMEOUT.as_secs()
            )));
        }
        time::sleep(SIM_HEAL_PERIOD).await;
    }
}
