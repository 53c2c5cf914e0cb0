//! Chunk I/O on eight nodes: healthy, with a slow disk, with a missing disk, and during repair.

use std::path::Path;
use std::time::Duration;

use types::{NodeId, Result};

use super::chunks::{self, StoredFile};
use super::repair::{self, BusyRepair, Speeds};
use super::slow::Slowdown;
use super::table::{Row, Section};
use super::{have, slow};
use crate::context::{Bench, log_progress};
use crate::deployment::{Deployment, Kind};
use crate::percentiles::Percentiles;

/// The nodes to remove: storage-only, in two zones.
const FIRST: NodeId = NodeId(7);
const SECOND: NodeId = NodeId(8);
/// How long nodes may take to read new rules.
const RULES_TIME: Duration = Duration::from_millis(50);

/// The samples of all runs.
#[derive(Default)]
struct Rounds {
    put: Vec<Percentiles>,
    get: Vec<Percentiles>,
    put_slow: Vec<Percentiles>,
    get_slow: Vec<Percentiles>,
    get_degraded: Vec<Percentiles>,
    get_busy: Vec<Percentiles>,
    idle: Vec<f64>,
    busy: Vec<f64>,
}

/// Measures on a dedicated cluster whose disks can be slowed down.
pub async fn measure(bench: &Bench, speeds: Speeds) -> Result<Vec<Section>> {
    // Probe first, since concurrent writes would distort the disk's latency.
    let slowdown = slow::probe(bench).await?;
    let rules = bench.scratch.join("rules");
    let deployment = Deployment::start_with_faults(bench, Kind::Cluster, &rules).await?;
    let have = have::measure(bench, &deployment).await?;
    log_progress("blocks: storing a file");
    let file = StoredFile::put(bench, &deployment).await?;
    let mut rounds = Rounds::default();
    for run in 0..bench.plan.runs {
        measure_healthy_and_slow(bench, &deployment, &file, (&rules, slowdown), run, &mut rounds).await?;
        measure_degraded(bench, &deployment, &file, run, &mut rounds).await?;
        if run + 1 < bench.plan.runs {
            repair::replace_disks(bench, &deployment, &[FIRST, SECOND]).await?;
        }
    }
    deployment.stop().await;
    Ok(vec![chunk_section(&rounds, slowdown, have), repair::section(speeds, rounds.idle, rounds.busy)])
}

async fn measure_healthy_and_slow(
    bench: &Bench,
    deployment: &Deployment,
    file: &StoredFile,
    (rules, slowdown): (&Path, Slowdown),
    run: usize,
    rounds: &mut Rounds,
) -> Result<()> {
    log_progress("blocks: put and get chunks");
    rounds.put.push(chunks::put(bench, deployment, &format!("whole {run}")).await?);
    rounds.get.push(chunks::get(bench, deployment, file).await?);
    log_progress(format_args!("blocks: the same with a slow disk, {}", slowdown.describe()));
    bench.env.disk.write_atomic(rules, slowdown.rules(&deployment.disk_dir(FIRST)?).as_bytes())?;
    env::time::sleep(RULES_TIME).await;
    rounds.put_slow.push(chunks::put(bench, deployment, &format!("slow {run}")).await?);
    rounds.get_slow.push(chunks::get(bench, deployment, file).await?);
    Ok(bench.env.disk.remove_file(rules)?)
}

async fn measure_degraded(
    bench: &Bench,
    deployment: &Deployment,
    file: &StoredFile,
    run: usize,
    rounds: &mut Rounds,
) -> Result<()> {
    log_progress("blocks: get chunks without a disk");
    repair::kill_node(bench, deployment, FIRST).await?;
    rounds.get_degraded.push(chunks::get(bench, deployment, file).await?);
    log_progress("blocks: repair, idle and busy");
    rounds.idle.push(repair::repair(bench, deployment, FIRST).await?);
    repair::kill_node(bench, deployment, SECOND).await?;
    let BusyRepair { rate, gets } =
        repair::repair_busy(bench, deployment, file, SECOND, &format!("busy {run}")).await?;
    rounds.busy.push(rate);
    rounds.get_busy.push(gets);
    Ok(())
}

fn chunk_section(rounds: &Rounds, slowdown: Slowdown, have: Vec<Row>) -> Section {
    let p50 = |all: &[Percentiles]| all.iter().map(|one| one.p50).collect::<Vec<f64>>();
    let p99 = |all: &[Percentiles]| all.iter().map(|one| one.p99).collect::<Vec<f64>>();
    let row = |what: &str, samples| Row::new(what, "ms", samples);
    let slower = slowdown.describe();
    let mut rows = vec![
        row("put 1 MiB: p50", p50(&rounds.put)),
        row("put 1 MiB: p99", p99(&rounds.put)),
        row("get: p50", p50(&rounds.get)),
        row("get: p99", p99(&rounds.get)),
        row(&format!("put 1 MiB, one disk slower by {slower}: p50"), p50(&rounds.put_slow))
            .baseline(p50(&rounds.put)),
        row("the same: p99", p99(&rounds.put_slow)).baseline(p99(&rounds.put)),
        row("get, the same disk: p50", p50(&rounds.get_slow)).baseline(p50(&rounds.get)),
        row("the same: p99", p99(&rounds.get_slow)).baseline(p99(&rounds.get)),
        row("get, one node killed: p50", p50(&rounds.get_degraded)).baseline(p50(&rounds.get)),
        row("the same: p99", p99(&rounds.get_degraded)).baseline(p99(&rounds.get)),
        row("get while a disk is repaired: p50", p50(&rounds.get_busy)).baseline(p50(&rounds.get)),
        row("the same: p99", p99(&rounds.get_busy)).baseline(p99(&rounds.get)),
    ];
    rows.extend(have);
    let title = format!("Chunks, {}", Kind::Cluster.title());
    Section { title, baseline: "without the fault".to_owned(), rows }
}
