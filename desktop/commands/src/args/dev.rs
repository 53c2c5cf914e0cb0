//! Arguments for `cloudsync dev`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Subcommand;
use clap::builder::ArgPredicate::IsPresent;
use types::Profile;

use super::values::profile;

/// Commands of `dev`.
#[derive(Debug, Subcommand)]
pub enum Dev {
    /// Manage a loopback cluster with one process and directory per node
    Cluster {
        /// Data directory
        #[arg(long, global = true, value_name = "D", default_value = "./dev-cluster")]
        dir: PathBuf,
        /// Subcommand to run
        #[command(subcommand)]
        command: DevCommand,
    },
}

/// Commands of `dev cluster`.
#[derive(Debug, Subcommand)]
pub enum DevCommand {
    /// Start the cluster, creating it if necessary
    Up {
        /// Number of nodes; with --regions, per region and 3 by default
        #[arg(default_value_if("regions", IsPresent, "3"))]
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=64))]
        nodes: u16,
        /// Number of zones
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=64))]
        zones: u16,
        /// Redundancy k+m: data and parity shards per chunk; with --regions, 2+1 by default
        #[arg(default_value_if("regions", IsPresent, "2+1"))]
        #[arg(long, default_value = "4+2", value_parser = profile)]
        profile: Profile,
        /// Regions, 80 to 140 ms apart, such as us-east,us-west,europe
        #[arg(long, value_name = "NAMES", value_delimiter = ',')]
        regions: Vec<String>,
        /// Delay messages in the transport even if this machine allows network namespaces
        #[arg(long, requires = "regions")]
        no_namespaces: bool,
    },
    /// Show the cluster's processes and health
    Status,
    /// Print environment variables that point commands at this cluster
    Env,
    /// Print the node that leads the namespace's partition
    Leader,
    /// Kill nodes with SIGKILL
    Kill {
        /// Node ids
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<u64>,
    },
    /// Start nodes, stopping them first if they are running
    Restart {
        /// Node ids
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<u64>,
    },
    /// Run a command in a region
    Exec {
        /// Name of the region
        region: String,
        /// The program and its arguments, after --
        #[arg(required = true, last = true)]
        command: Vec<OsString>,
    },
    /// Slow down or cut the link between two regions; without options, restore it
    Link {
        /// Name of one region
        from: String,
        /// Name of the other region
        to: String,
        /// One-way delay in milliseconds
        #[arg(long, value_name = "MS")]
        delay: Option<u16>,
        /// Percentage of packets to drop; 100 cuts the link
        #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
        loss: u8,
        /// Change only the direction from the first region to the second
        #[arg(long)]
        one_way: bool,
    },
    /// Carry packets between regions; started by `up`
    #[command(hide = true)]
    Route,
    /// Stop all nodes; `up` starts them again
    Down,
}
