//! GC cycles on a single-node cluster, and user latency during collection and compaction.

use std::sync::Arc;
use std::time::Duration;

use env::time::now;
use proto::gc::{ControlGc, GcCommand, GcHaste, GcStatus, GcTally};
use proto::namespace::{Attributes, Expect, Op};
use proto::protection::ControlProtection;
use proto::retention::PurgeItem;
use types::limits::{GC_POLL_PERIOD, KIB};
use types::{Error, Result};

use crate::context::{Bench, log_progress, path};
use crate::data::noise;
use crate::deployment::{Deployment, Kind};
use crate::figure::Figure;
use crate::percentiles::Percentiles;
use crate::session::Session;

/// File size: one chunk, too large to be stored inline.
const FILE_SIZE: usize = 8 * KIB;
/// Size of the files that clients store and read meanwhile.
const PROBE_SIZE: usize = 64 * KIB;
/// Number of concurrent uploads.
const WRITERS: usize = 64;
/// Delete immediately, without a grace period.
const IMMEDIATE: GcHaste = GcHaste { without_grace: true, force: true };

/// Measures GC throughput, and request latency with and without a running cycle.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let deployment = Deployment::start(bench, Kind::Embedded).await?;
    let session = Session::open(&bench.env, &deployment.credentials()).await?;
    // Otherwise a purge frees nothing for a week.
    session.cluster.control_protection(ControlProtection::Window { window_ms: 0, at_once: true }).await?;
    let count = bench.plan.collect_count;
    log_progress(format_args!("space: {count} files"));
    store(&session, "kept", count / 2).await?;
    store(&session, "gone", count / 2).await?;
    let mut idle = probe(&session, bench.plan.commit_time, "before").await?;
    let removed = Op::Remove { path: path(&["gone"])?, expect: Expect::Any, recursive: true };
    session.namespace.apply(removed, 100).await?;
    let trash = session.namespace.list_trash(&path(&[])?, None).await?.removed;
    let items: Vec<PurgeItem> = trash.iter().map(|removed| PurgeItem::Removed(removed.seq)).collect();
    for result in session.cluster.purge(session.namespace.id(), &items).await? {
        result?;
    }
    log_progress("space: GC cycles under user load");
    let (mut rates, mut busy, mut swept) = (Vec::new(), Vec::new(), 0);
    // A large directory's rows are deleted gradually, and recently stored chunks need a third cycle.
    for cycle in 0.. {
        let started = now();
        let during = format!("during-{cycle}");
        let (tally, times) =
            tokio::join!(collect(&session), probe(&session, bench.plan.commit_time, &during));
        let (tally, seconds) = tally.map(|(tally, ended)| (tally, (ended - started).as_secs_f64()))?;
        rates.push((tally.marked + tally.chunks) as f64 / seconds);
        let times = times?;
        let Percentiles { p50, p99 } = Percentiles::of(times.clone());
        log_progress(format_args!(
            "space: cycle {cycle} took {seconds:.2} s, user p50 {p50:.1} ms, p99 {p99:.0} ms"
        ));
        busy.extend(times);
        swept += tally.swept.chunks;
        if swept >= count as u64 / 2 {
            break;
        }
        if cycle > 60 {
            return Err(Error::internal(format!("only {swept} of {} chunks were swept", count / 2)));
        }
    }
    // Disks are compacted now.
    let times = probe(&session, bench.plan.commit_time * 2, "after").await?;
    let Percentiles { p50, p99 } = Percentiles::of(times.clone());
    log_progress(format_args!("space: compaction, user p50 {p50:.1} ms, p99 {p99:.0} ms"));
    busy.extend(times);
    idle.extend(probe(&session, bench.plan.commit_time, "idle").await?);
    deployment.stop().await;
    let (idle, busy) = (Percentiles::of(idle), Percentiles::of(busy));
    Ok(vec![
        Figure::new(format!("GC cycle over {count} chunks: references and chunks"), "1/s", rates),
        Figure::new("64 KiB stored and read, otherwise idle, p99", "ms", vec![idle.p99]),
        Figure::new("the same during cycles and compaction, p99", "ms", vec![busy.p99]),
        Figure::new("ratio to idle", "x", vec![busy.p99 / idle.p99]),
    ])
}

async fn store(session: &Session, dir: &str, count: usize) -> Result<()> {
    let attributes = Attributes::default();
    session.namespace.apply(Op::Mkdir { path: path(&[dir])?, parents: false, attributes }, 100).await?;
    let uploader = Arc::new(session.uploader());
    for first in (0..count).step_by(WRITERS) {
        let put = |n: usize| {
            let (uploader, name) = (uploader.clone(), format!("{n}"));
            async move {
                let bytes = noise(&format!("{dir}/{name}"), FILE_SIZE);
                session.store(&uploader, path(&[dir, &name])?, bytes).await
            }
        };
        futures::future::try_join_all((first..count.min(first + WRITERS)).map(put)).await?;
    }
    Ok(())
}

/// Runs one cycle and returns it with its end time.
async fn collect(session: &Session) -> Result<(GcTally, env::time::Instant)> {
    let ask = async |order| -> Result<GcStatus> { session.cluster.ask_root(&ControlGc { order }).await };
    let cycle = ask(Some(GcCommand::Start(IMMEDIATE))).await?.cycle;
    loop {
        let status = ask(None).await?;
        if let Some(problem) = status.problem {
            return Err(Error::internal(problem));
        }
        if status.cycle > cycle {
            let last = status.ledger.cycles.last().map(|done| done.tally).unwrap_or_default();
            return Ok((last, now()));
        }
        env::time::sleep(GC_POLL_PERIOD / 25).await;
    }
}

/// Repeatedly stores and reads a file, and returns each round's latency in milliseconds.
async fn probe(session: &Session, time: Duration, label: &str) -> Result<Vec<f64>> {
    let (uploader, blocks) = (session.uploader(), session.blocks());
    let (started, mut times) = (now(), Vec::new());
    while started.elapsed() < time {
        let name = format!("probe-{label}-{}", times.len());
        let (bytes, at) = (noise(&name, PROBE_SIZE), path(&[&name])?);
        let start = now();
        session.store(&uploader, at.clone(), bytes.clone()).await?;
        let read = session.read(&blocks, &at).await?;
        times.push(start.elapsed().as_secs_f64() * 1e3);
        if read != bytes {
            return Err(Error::corrupt("a file differs from what was stored"));
        }
    }
    Ok(times)
}
