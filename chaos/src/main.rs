//! `make chaos`: injects faults into a cluster of real processes and checks the invariants.
//!
//! Owns: the workloads that use the native client, and starting the scenarios, which are the Python package beside this
//! crate. The checkers are in `oracle`.
//! Knows nothing of: library use, server internals.

mod flood;
mod judge;
mod record;
mod revoke;
mod write;

use std::ffi::OsString;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use env::Env;
use env::mutant::{ARE_PLANTED, Mutant};
use types::{Error, Result};

/// The variable that names the source tree, if that is not the working directory.
const SOURCE_VARIABLE: &str = "CHAOS_SOURCE";

/// Workloads for a running cluster.
#[derive(Debug, Parser)]
#[command(name = "chaos", max_term_width = 100)]
enum Command {
    /// Grants and revokes access on a running cluster, and checks that revocations hold
    Revoke(revoke::Revokes),
    /// Uploads files to a running cluster and prints when each was acknowledged
    Write(write::Writes),
    /// Overloads a running node, and prints what it still does
    Flood(flood::Flood),
    /// Runs random clients on a running cluster and stores their history
    Record(record::RecordOptions),
    /// Checks a history that `record` has stored, and prints the result as JSON
    Judge { history: PathBuf },
}

fn main() -> ExitCode {
    let first = std::env::args_os().nth(1).unwrap_or_default();
    let outcome = match Command::has_subcommand(&first.to_string_lossy()) {
        true => env::task::run(Box::pin(run_command(Command::parse()))),
        false => run_scenario(&Env::real()),
    };
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(e) => {
            eprintln!("chaos: {e}");
            ExitCode::FAILURE
        }
    }
}

/// False if a revocation did not hold.
async fn run_command(command: Command) -> Result<bool> {
    let env = Env::real();
    match command {
        Command::Revoke(revokes) => {
            let (is_good, text) = revoke::run(&env, &revokes).await?;
            print(&text)?;
            Ok(is_good)
        }
        Command::Write(writes) => write::run(&env, &writes, print).await.map(|()| true),
        Command::Flood(flood) => flood::run(&env, &flood, print).await.map(|()| true),
        Command::Record(options) => record::run(&env, &options, print).await.map(|()| true),
        Command::Judge { history } => {
            let recording = proto::decode_plain(&env.disk.read(&history)?)?;
            print(&judge::judge(&recording).to_string()).map(|()| true)
        }
    }
}

/// Replaces this process. Returns only on failure.
fn run_scenario(env: &Env) -> Result<bool> {
    let root = PathBuf::from(std::env::var_os(SOURCE_VARIABLE).unwrap_or(".".into()));
    if !env.disk.exists(&root.join("chaos/__main__.py")) {
        let error = format!("the scenarios are in the source tree: run this there, or set {SOURCE_VARIABLE}");
        return Err(Error::not_found(error));
    }
    let python =
        [root.join("tools/python.sh").into(), "python".into(), "-Pm".into(), OsString::from("chaos")];
    let variables = [
        ("PYTHONPATH", format!("{0}:{0}/tests/e2e", std::path::absolute(&root)?.display())),
        ("CLOUDSYNC_BIN", env::process::current_exe()?.with_file_name("cloudsync").display().to_string()),
        ("CHAOS_MUTANTS", if ARE_PLANTED { Mutant::ALL.map(Mutant::name).join(" ") } else { String::new() }),
    ];
    let command = Vec::from_iter(python.into_iter().chain(std::env::args_os().skip(1)));
    Err(env::process::replace(&command, &variables).into())
}

fn print(text: &str) -> Result<()> {
    Ok(std::io::stdout().write_all(text.as_bytes())?)
}
