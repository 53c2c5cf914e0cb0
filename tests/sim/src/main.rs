//! `make sim`: runs seeds, replays and shrinks those that fail.
//!
//! Owns: the command line, and running one process per seed on all cores.
//! Knows nothing of: library use.

mod args;
mod batch;
mod commits;
mod mutants;
mod one;
mod operations;
mod outcome;
mod progress;
mod seeds;
mod shrink;
mod transfers;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

use args::RunArgs;
use one::Files;

/// Whole clusters in one process, replayable from a seed.
#[derive(Debug, Parser)]
#[command(name = "sim", max_term_width = 100)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run one seed
    Run {
        /// The seed, which determines the whole run
        #[arg(long)]
        seed: u64,
        #[command(flatten)]
        args: RunArgs,
        #[command(flatten)]
        files: Files,
        /// One line of JSON instead of a report
        #[arg(long)]
        json: bool,
    },
    /// Run many seeds, each in a process of its own
    Batch {
        /// Number of seeds
        #[arg(long, default_value_t = 200)]
        seeds: u64,
        /// First seed
        #[arg(long, default_value_t = 1)]
        first: u64,
        /// Run this many of the seeds twice; their traces must be equal
        #[arg(long, default_value_t = 20)]
        twice: u64,
        #[command(flatten)]
        args: RunArgs,
    },
    /// Find a smaller run of a seed that still fails
    Shrink {
        /// A failing seed
        #[arg(long)]
        seed: u64,
        #[command(flatten)]
        args: RunArgs,
    },
    /// Commit small files on a healthy cluster, for counting instructions
    Commits {
        /// Number of requests
        #[arg(long)]
        requests: usize,
        /// Files in each request
        #[arg(long, default_value_t = 1)]
        batch: usize,
    },
    /// Store and read one file on a healthy cluster, for counting instructions
    Transfers {
        /// Its size in MiB, at most 32
        #[arg(long)]
        mib: usize,
        /// How often it is read
        #[arg(long, default_value_t = 0)]
        reads: usize,
    },
    /// Upload, archive and download files, and count the operations of the disks
    Operations {
        /// Number of nodes, each with one disk
        #[arg(long, value_parser = clap::value_parser!(u64).range(3..=100))]
        nodes: u64,
        /// Data and parity shards, such as 4+2
        #[arg(long, value_parser = types::Profile::parse)]
        profile: types::Profile,
        /// The size of each file in bytes
        sizes: Vec<usize>,
    },
    /// Plant bugs, one at a time, and report which are found
    Mutants {
        /// Seeds per bug
        #[arg(long, default_value_t = 10)]
        seeds: u64,
        /// Only these, for example stale-read,cached-group
        #[arg(long, value_name = "NAME", value_delimiter = ',')]
        only: Vec<String>,
        #[command(flatten)]
        args: RunArgs,
    },
}

fn main() -> ExitCode {
    let done = match Cli::parse().command {
        Command::Run { seed, args, files, json } => one::run(seed, &args, &files, json),
        Command::Batch { seeds, first, twice, args } => batch::all(first, seeds, twice, &args),
        Command::Shrink { seed, args } => shrink::shrink(seed, &args),
        Command::Commits { requests, batch } => commits::run(requests, batch).map(|()| true),
        Command::Transfers { mib, reads } => transfers::run(mib, reads).map(|()| true),
        Command::Operations { nodes, profile, sizes } => {
            operations::count(nodes, profile, sizes).map(progress::print).map(|()| true)
        }
        Command::Mutants { seeds, only, args } => mutants::run(seeds, &only, &args),
    };
    match done {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(e) => {
            progress::progress(e);
            ExitCode::from(2)
        }
    }
}
