//! `admin gc`: garbage collection status and control.

use std::collections::BTreeSet;
use std::fmt::Write;

use client::lost::lost_versions;
use commands::args::AdminGc;
use commands::exit::{self, Exit};
use commands::output::{Outcome, Table, size, span, time};
use device::Session;
use proto::gc::{ExplainChunk, GcCommand, GcCycle, GcHaste, GcStatus, GcTally};
use proto::index::{ChunkState, KnownChunk};
use serde_json::{Value, json};
use types::limits::GC_POLL_PERIOD;
use types::{ChunkId, GcEpoch, counted};

/// Runs a command.
pub async fn run(session: &Session, command: AdminGc) -> exit::Result<Outcome> {
    let (mut outcome, map) = (carry_out(session, command).await?, session.cluster.map());
    if map.may_have_unregistered_chunks() {
        let warning = "the disks free no space until the restored cluster has found all its content: see `cloudsync \
                       admin region list`";
        outcome.warnings.push(warning.to_owned());
    }
    Ok(outcome)
}

async fn carry_out(session: &Session, command: AdminGc) -> exit::Result<Outcome> {
    match command {
        AdminGc::Status => Ok(describe(&ask(session, None).await?)),
        AdminGc::Start { dry_run: true, .. } => run_dry_cycle(session).await,
        AdminGc::Start { now, force, wait, .. } => {
            let haste = GcHaste { without_grace: now, force };
            start(session, haste, wait).await
        }
        AdminGc::Pause => Ok(describe(&ask(session, Some(GcCommand::Pause)).await?)),
        AdminGc::Resume => Ok(describe(&ask(session, Some(GcCommand::Resume)).await?)),
        AdminGc::Explain { chunk } => explain(session, chunk).await,
    }
}

async fn ask(session: &Session, order: Option<GcCommand>) -> exit::Result<GcStatus> {
    Ok(session.cluster.control_gc(order).await?)
}

async fn start(session: &Session, haste: GcHaste, wait: bool) -> exit::Result<Outcome> {
    let mut status = ask(session, Some(GcCommand::Start(haste))).await?;
    let cycle = status.cycle;
    while wait && status.cycle == cycle && status.problem.is_none() && status.ledger.excess == 0 {
        env::time::sleep(GC_POLL_PERIOD).await;
        status = ask(session, None).await?;
    }
    Ok(describe(&status))
}

/// Waits for a dry-run cycle.
async fn run_dry_cycle(session: &Session) -> exit::Result<Outcome> {
    let mut status = ask(session, Some(GcCommand::Try)).await?;
    while status.trial.is_none() && status.problem.is_none() {
        if status.step.is_empty() {
            // A new leader does not know of the request.
            ask(session, Some(GcCommand::Try)).await?;
        }
        env::time::sleep(GC_POLL_PERIOD).await;
        status = ask(session, None).await?;
    }
    let Some(GcTally { chunks, condemned, .. }) = status.trial else { return Ok(describe(&status)) };
    let text = format!(
        "checked {}, found {} unreferenced: a cycle would condemn them, and a later one would free {}",
        counted(chunks, "chunk"),
        condemned.chunks,
        size(condemned.bytes)
    );
    let json = json!({ "chunks": chunks, "condemned": condemned.chunks, "bytes": condemned.bytes });
    Ok(Outcome::ok(text, json))
}

fn describe(status: &GcStatus) -> Outcome {
    let GcStatus { cycle, ledger, step, problem, trial: _, next_s } = status;
    let mut text = match (step.as_str(), next_s) {
        ("", Some(seconds)) => format!("cycle {cycle} begins in {}\n", span(*seconds)),
        ("", None) => format!("cycle {cycle} must be started manually\n"),
        (step, _) => format!("cycle {cycle} is running: {step}\n"),
    };
    if !ledger.cycles.is_empty() {
        let headings = ["cycle", "ended", ">references", ">chunks", ">condemned", ">given back", ">bytes"];
        let mut table = Table::new(&headings);
        ledger.cycles.iter().rev().take(10).for_each(|done| table.row(row(done)));
        let _ = write!(text, "{}", table.render());
    }
    let mut warnings: Vec<String> = Vec::new();
    warnings.extend(problem.iter().map(|problem| format!("the cycle cannot finish: {problem}")));
    if ledger.excess > 0 {
        warnings.push(format!(
            "the last cycle stopped: it would delete {} more than expected. Check with --dry-run and `explain`; if \
             that is correct, run `cloudsync admin gc start --force`",
            size(ledger.excess)
        ));
    }
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Degraded };
    let json = json!({
        "cycle": cycle.0,
        "step": step,
        "paused": ledger.is_paused,
        "next_s": next_s,
        "problem": problem,
        "excess": ledger.excess,
        "cycles": ledger.cycles.iter().map(as_json).collect::<Vec<_>>(),
    });
    Outcome { text, json, warnings, exit, left: Vec::new() }
}

fn row(done: &GcCycle) -> [String; 7] {
    let GcCycle { cycle, ended, tally } = done;
    [
        cycle.to_string(),
        time(*ended),
        tally.marked.to_string(),
        tally.chunks.to_string(),
        tally.condemned.chunks.to_string(),
        tally.swept.chunks.to_string(),
        size(tally.swept.bytes),
    ]
}

fn as_json(done: &GcCycle) -> Value {
    let GcCycle { cycle, ended, tally } = done;
    json!({
        "cycle": cycle.0,
        "ended": ended.0,
        "references": tally.marked,
        "chunks": tally.chunks,
        "condemned": { "chunks": tally.condemned.chunks, "bytes": tally.condemned.bytes },
        "swept": { "chunks": tally.swept.chunks, "bytes": tally.swept.bytes },
        "spared": tally.spared,
    })
}

async fn explain(session: &Session, id: ChunkId) -> exit::Result<Outcome> {
    let mut found = Vec::new();
    for partition in Vec::from_iter(session.cluster.map().stores().map(|store| store.partition(&id))) {
        found.extend(session.cluster.ask(partition, &ExplainChunk { partition, id }).await?.found);
    }
    let wanted: BTreeSet<_> = found.iter().map(|(known, _)| known.stored.chunk).collect();
    let versions =
        if wanted.is_empty() { Vec::new() } else { lost_versions(&session.cluster, &wanted).await? };
    let cycle = session.cluster.map().gc_epoch;
    let mut text = match found.is_empty() {
        true => "the chunk is not stored in this cluster\n".to_owned(),
        false => found.iter().map(|(known, touch)| describe_chunk(known, *touch, cycle)).collect(),
    };
    for version in &versions {
        let _ =
            writeln!(text, "needed by version {} of {}:{}", version.version, version.namespace, version.path);
    }
    if versions.is_empty() && !found.is_empty() {
        text.push_str("no file references it, but a trash entry, an object or an upload in progress might\n");
    }
    let files = versions.iter().map(|version| {
        json!({ "namespace": version.namespace, "path": version.path.to_string(), "version": version.version.0 })
    });
    let json = json!({ "known": !found.is_empty(), "files": files.collect::<Vec<_>>() });
    Ok(Outcome::ok(text, json))
}

fn describe_chunk(known: &KnownChunk, touch: GcEpoch, cycle: GcEpoch) -> String {
    let what = format!("{} bytes, {} on disks", known.stored.sizes.plain, known.stored.sizes.disk);
    match known.state {
        ChunkState::Live => {
            format!("stored ({what}), touched in epoch {touch}; the current epoch is {cycle}\n")
        }
        ChunkState::Lost => format!("lost ({what}): too few shards are left\n"),
        ChunkState::Condemned(then) => {
            format!("condemned in cycle {then} ({what}): it will be deleted unless it is stored again\n")
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::gc::{Amount, GcLedger};
    use types::Millis;

    use super::*;

    #[test]
    fn the_status_shows_reclaimed_space_and_blockers() {
        let tally = GcTally {
            marked: 900,
            chunks: 1000,
            condemned: Amount { chunks: 60, bytes: 5_000_000 },
            swept: Amount { chunks: 40, bytes: 3_000_000 },
            ..GcTally::default()
        };
        let cycles = vec![GcCycle { cycle: GcEpoch(3), ended: Millis(1_800_000_000_000), tally }];
        let ledger = GcLedger { cycles, ..GcLedger::default() };
        let (step, problem, trial) = (String::new(), None, None);
        let quiet = GcStatus { cycle: GcEpoch(4), ledger, step, problem, trial, next_s: Some(7300) };
        let excess = GcLedger { excess: 2_000_000_000, ..quiet.ledger.clone() };
        let stopped = GcStatus { ledger: excess, next_s: None, ..quiet.clone() };
        let busy = GcStatus { step: "marking".into(), problem: Some("no leader".into()), ..quiet.clone() };
        let mut text = String::new();
        for (status, exit) in [(quiet, Exit::Ok), (stopped, Exit::Degraded), (busy, Exit::Degraded)] {
            let outcome = describe(&status);
            assert_eq!(outcome.exit, exit);
            text += &outcome.text;
            outcome.warnings.iter().for_each(|line| text += &format!("! {line}\n"));
        }
        expect![[r#"
            cycle 4 begins in 2 h
            cycle  ended                references  chunks  condemned  given back   bytes
            3      2027-01-15 08:00:00         900    1000         60          40  3.0 MB
            cycle 4 must be started manually
            cycle  ended                references  chunks  condemned  given back   bytes
            3      2027-01-15 08:00:00         900    1000         60          40  3.0 MB
            ! the last cycle stopped: it would delete 2.0 GB more than expected. Check with --dry-run and `explain`; if that is correct, run `cloudsync admin gc start --force`
            cycle 4 is running: marking
            cycle  ended                references  chunks  condemned  given back   bytes
            3      2027-01-15 08:00:00         900    1000         60          40  3.0 MB
            ! the cycle cannot finish: no leader
        "#]].assert_eq(&text);
    }
}
