//! `make bench`: the machine's raw limits, CloudSync's performance, and a CPU time breakdown.
//!
//! Owns: what is measured and how it is reported: medians with their spread, next to the raw limits of the
//! same run and to peers. Clusters are real processes of the `cloudsync` binary, clients are the `client`
//! library in this process.
//! Knows nothing of: the causes of slow results. No crate depends on it.

mod block;
mod caller;
mod context;
mod data;
mod deployment;
mod figure;
mod limits;
mod machine;
mod map;
mod measure;
mod meta;
mod people;
mod percentiles;
mod plan;
mod report;
mod session;
mod sign;
mod space;
mod usage;
mod web;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use env::Env;
use tokio::signal::unix::{SignalKind, signal};
use types::{Error, Result};

use context::Bench;
use data::Scratch;
use deployment::{Deployment, Kind};
use plan::{Part, Plan};
use report::Report;

/// Where `--write` puts the results.
const PAGE: &str = "bench/report.md";

/// Measures CloudSync on this machine.
#[derive(Debug, Parser)]
#[command(name = "bench", max_term_width = 100)]
struct Args {
    /// Number of runs; medians are reported
    #[arg(long, default_value_t = 3, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=99))]
    runs: u8,
    /// Run everything once at a tiny size, only to check that it works
    #[arg(long, conflicts_with_all = ["write", "runs"])]
    smoke: bool,
    /// Run only these parts
    #[arg(long, value_enum, value_name = "PART")]
    only: Vec<Part>,
    /// Number of files stored for the metadata listing, memory and restart measurements
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    meta_files: Option<u32>,
    /// Show where a commit spends its time, instead of comparing the metadata with other systems
    #[arg(long)]
    trace: bool,
    /// Leave out etcd and PostgreSQL, for example while profiling
    #[arg(long, conflicts_with = "write")]
    no_peers: bool,
    /// Number of records in the index that is rebuilt
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    block_records: Option<u32>,
    /// Internal: open a disk with that many records and print its memory use in bytes
    #[arg(long, hide = true, requires = "block_records", value_name = "DIR")]
    occupy: Option<PathBuf>,
    /// Directory for the disks; defaults to the system's temporary directory
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Also write the results to bench/report.md
    #[arg(long)]
    write: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    match env::task::run(Box::pin(run(args))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(e) => {
            eprintln!("bench: {e}");
            ExitCode::FAILURE
        }
    }
}

async fn run(args: Args) -> Result<()> {
    let env = Env::real();
    if let (Some(root), Some(count)) = (&args.occupy, args.block_records) {
        return print(&block::occupy(&env, root, count.into()).await?.to_string());
    }
    let plan = if args.smoke { Plan::smoke() } else { Plan::full(args.runs.into()) };
    let plan = plan.only(&args.only).with_meta_files(args.meta_files.map(|count| count as usize));
    let mut plan = plan.with_block_records(args.block_records.map(|count| count as usize));
    plan.peers &= !args.no_peers;
    plan.trace = args.trace;
    let parent = args.dir.unwrap_or_else(std::env::temp_dir);
    let scratch = Scratch::create(&env, &parent, plan.space_needed())?;
    let command = command_line(std::env::args().skip(1));
    let report = Report::new(machine::describe(&env, &parent), command);
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    // Nodes run in their own sessions, so Ctrl-C does not reach them. Dropping the work stops them.
    let report = tokio::select! {
        report = measure_all(Bench { env: env.clone(), plan, scratch }, report) => report?,
        _ = interrupt.recv() => return Err(Error::unavailable("interrupted; nothing was written")),
        _ = terminate.recv() => return Err(Error::unavailable("terminated; nothing was written")),
    };
    let text = report.render();
    print(&text)?;
    if args.write {
        env.disk.write_atomic(std::path::Path::new(PAGE), text.as_bytes())?;
    }
    Ok(())
}

async fn measure_all(bench: Bench, mut report: Report) -> Result<Report> {
    if bench.plan.has(Part::Limits) {
        report.add_limits(&limits::measure(&bench).await?);
    }
    if bench.plan.has(Part::Passes) {
        report.add("Required passes", limits::passes::measure(&bench).await?);
    }
    for (part, kind) in [(Part::Cluster, Kind::Cluster), (Part::Embedded, Kind::Embedded)] {
        if bench.plan.has(part) {
            let deployment = Deployment::start(&bench, kind).await?;
            let results = measure::all(&bench, &deployment).await?;
            deployment.stop().await;
            report.add_results(kind, results);
        }
    }
    if bench.plan.has(Part::Meta) && bench.plan.trace {
        report.add("The steps of a commit", meta::trace(&bench).await?);
    } else if bench.plan.has(Part::Meta) {
        report.add_table(format!("### Metadata\n\n{}", meta::measure(&bench).await?.render()));
    }
    if bench.plan.has(Part::People) {
        report.add("Access control", people::measure(&bench).await?);
    }
    if bench.plan.has(Part::Web) {
        report.add("Web API", web::measure(&bench).await?);
    }
    if bench.plan.has(Part::Space) {
        report.add("Garbage collection and history", Box::pin(space::measure(&bench)).await?);
    }
    if bench.plan.has(Part::Map) {
        let count = bench.plan.map_node_count;
        let results = env::task::blocking(move || map::measure(count)).await?;
        report.add_table(format!("### Changing the map of {count} nodes\n\n{}", results.events));
        report.add("The settled map", results.figures);
    }
    if bench.plan.has(Part::Block) {
        block::measure(&bench).await?.iter().for_each(|section| report.add_table(section.render()));
    }
    Ok(report)
}

fn print(text: &str) -> Result<()> {
    use std::io::Write as _;
    Ok(std::io::stdout().lock().write_all(text.as_bytes())?)
}

/// The command line that reproduces these results.
fn command_line(args: impl Iterator<Item = String>) -> String {
    let args: Vec<String> = args.collect();
    if args.is_empty() { "make bench".to_owned() } else { format!("make bench ARGS='{}'", args.join(" ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_can_be_typed_again() {
        assert_eq!(command_line(std::iter::empty()), "make bench");
        let args = ["--runs", "5"].map(str::to_owned);
        assert_eq!(command_line(args.into_iter()), "make bench ARGS='--runs 5'");
    }

    #[test]
    fn smoke_test_results_are_never_saved() {
        assert!(Args::try_parse_from(["bench", "--smoke", "--write"]).is_err());
        assert!(Args::try_parse_from(["bench", "--runs", "0"]).is_err());
        assert!(Args::try_parse_from(["bench", "--only", "limits", "--only", "cluster"]).is_ok());
    }
}
