//! Arguments for `cloudsync support`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// Commands of `support`.
#[derive(Debug, Subcommand)]
pub enum Support {
    /// Write a diagnostics file without secrets and, by default, with names redacted
    Bundle(BundleRequest),
}

/// Arguments of `support bundle`.
#[derive(Clone, Debug, Args)]
pub struct BundleRequest {
    /// Output file
    #[arg(long, value_name = "FILE", default_value = "cloudsync-support.json")]
    pub out: PathBuf,
    /// Include the local node that uses this configuration file
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Include the tail of this log file, which has names; can be repeated
    #[arg(long = "log", value_name = "FILE", requires = "names")]
    pub logs: Vec<PathBuf>,
    /// Keep names, paths, addresses and the text of the doctor's findings
    #[arg(long)]
    pub names: bool,
}
