//! `make chaos`: injects faults into a cluster of real processes and checks the invariants.
//!
//! Owns: faults on real `cloudsync` processes, the run and its report. The workload and checkers are in
//! `oracle`.
//! Knows nothing of: library use, server internals.

mod cluster;
mod fault;
mod inject;
mod progress;
mod report;
mod revoke;
mod run;
mod write;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::{Parser, Subcommand};
use env::Env;
use tokio::signal::unix::{SignalKind, signal};
use types::{Error, Result};

use progress::progress;
use report::Report;
use run::{Plan, Until};

/// The seed of the smoke test.
const SMOKE_SEED: u64 = 7;

/// Injects faults into a cluster and checks the invariants.
#[derive(Debug, Parser)]
#[command(name = "chaos", max_term_width = 100)]
struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Clone, Debug, Subcommand)]
enum Command {
    /// Random faults; the default
    Run {
        /// Decides the workload and the faults; random unless given
        #[arg(long)]
        seed: Option<u64>,
        /// How many minutes to inject faults for
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..))]
        minutes: u16,
        /// Number of nodes in the cluster
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(8..=64))]
        nodes: u16,
        /// Where the cluster's files go; the system's temporary directory unless given
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
    /// Grants and revokes access on a running cluster, and checks that revocations hold
    Revoke(revoke::Revokes),
    /// Uploads files to a running cluster and prints when each was acknowledged
    Write(write::Writes),
    /// A short, fixed fault schedule that must exercise every invariant
    Smoke {
        /// Where the cluster's files go; the system's temporary directory unless given
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
}

fn main() -> ExitCode {
    let args = Args::parse();
    match env::task::run(Box::pin(run_command(args))) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(e) => {
            progress(e);
            ExitCode::FAILURE
        }
    }
}

/// True if no invariant broke. The smoke test also requires that all were exercised.
async fn run_command(args: Args) -> Result<bool> {
    let env = Env::real();
    let default = Command::Run { seed: None, minutes: 3, nodes: 8, dir: None };
    match args.command.unwrap_or(default) {
        Command::Run { seed, minutes, nodes, dir } => {
            // Short enough to be retyped.
            let seed = seed.unwrap_or_else(|| env.random.below(1_000_000));
            let until = Until::Time(Duration::from_secs(60 * u64::from(minutes)));
            let report = run_in(&env, Plan { seed, node_count: nodes, until }, dir).await?;
            print(&report.to_string())?;
            Ok(report.is_good())
        }
        Command::Revoke(revokes) => {
            let (is_good, text) = revoke::run(&env, &revokes).await?;
            print(&text)?;
            Ok(is_good)
        }
        Command::Write(writes) => write::run(&env, &writes, print).await.map(|()| true),
        Command::Smoke { dir } => {
            let until = Until::Faults(fault::SMOKE.to_vec());
            let report = run_in(&env, Plan { seed: SMOKE_SEED, node_count: 8, until }, dir).await?;
            let (passed, failed) = report.counts();
            print(&format!("{report}{passed} passed, {failed} failed\n"))?;
            Ok(failed == 0)
        }
    }
}

/// Runs a plan. Its directory is removed on success, unless the user named it.
async fn run_in(env: &Env, plan: Plan, dir: Option<PathBuf>) -> Result<Report> {
    let named = dir.is_some();
    let dir = dir
        .unwrap_or_else(|| std::env::temp_dir().join(format!("cloudsync-chaos-{:016x}", env.random.u64())));
    let report = unless_interrupted(env, &plan, &dir).await?;
    if report.is_good() && !named {
        env.disk.remove_dir_all(&dir)?;
    } else {
        progress(format_args!("the logs are in {}/cluster/node*/log", dir.display()));
    }
    Ok(report)
}

/// Nodes run in their own sessions, so Ctrl-C does not reach them. Dropping the run stops them.
async fn unless_interrupted(env: &Env, plan: &Plan, dir: &Path) -> Result<Report> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        report = Box::pin(run::run(env, plan, dir)) => report,
        _ = interrupt.recv() => Err(Error::unavailable("interrupted")),
        _ = terminate.recv() => Err(Error::unavailable("terminated")),
    }
}

fn print(text: &str) -> Result<()> {
    Ok(std::io::stdout().write_all(text.as_bytes())?)
}
