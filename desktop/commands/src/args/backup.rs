//! Arguments for `cloudsync admin backup`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

/// Commands of `admin backup`. A location is a directory or s3://BUCKET/PREFIX. S3 access uses the standard variables,
/// such as AWS_ENDPOINT_URL and AWS_ACCESS_KEY_ID.
#[derive(Debug, Subcommand)]
pub enum AdminBackup {
    /// Write and verify a consistent snapshot of all metadata while the cluster runs
    Create {
        /// Local directory, or s3://BUCKET/PREFIX
        place: String,
    },
    /// List the backups in a location, or the cluster's automatic backups
    List {
        /// Local directory, or s3://BUCKET/PREFIX
        place: Option<String>,
    },
    /// Read a backup and verify its integrity
    Verify {
        /// Local directory, or s3://BUCKET/PREFIX
        place: String,
        /// Backup name; defaults to the newest
        name: Option<String>,
    },
    /// Restore lost metadata onto one stopped node, from which the others replicate
    ///
    /// The disks are still required: a backup contains only metadata and inline files. Changes made after the backup
    /// are lost.
    Restore(RestoreRequest),
}

/// Arguments of `admin backup restore`.
#[derive(Debug, Args)]
pub struct RestoreRequest {
    /// Local directory, or s3://BUCKET/PREFIX
    pub place: String,
    /// Backup name; defaults to the newest
    pub name: Option<String>,
    /// Configuration file of the stopped node (TOML)
    #[arg(long, value_name = "FILE", conflicts_with = "data")]
    pub config: Option<PathBuf>,
    /// Data directory of a cluster created by `cloudsync up`
    #[arg(long, value_name = "DIR", default_value = "./cloudsync-data")]
    pub data: PathBuf,
    /// Id of the node to recreate, if its data directory is lost
    #[arg(long, value_name = "N")]
    pub node: Option<u64>,
    /// Copy of keys/cluster.key, required if the data directory is lost
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
}
