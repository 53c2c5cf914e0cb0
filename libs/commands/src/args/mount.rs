//! Arguments for `cloudsync mount`.

use std::path::PathBuf;

use clap::Args;

use super::lan::LanArgs;
use super::people::bytes;
use super::values::{Remote, remote};

const MOUNT_HELP: &str = "\
Runs until Ctrl-C, SIGTERM or `fusermount3 -u DIR`. Content is downloaded when it is read. Changes are saved in the \
state directory and uploaded after the file is closed, or at the next start if the cluster is unreachable. If any \
remain at exit, the exit code is 1.

Examples:
  cloudsync mount ~/Cloud
  cloudsync mount --cache-size 50GB --pin /docs/current ~/Docs /docs";

/// What to mount, and where.
#[derive(Debug, Args)]
#[command(after_help = MOUNT_HELP)]
pub struct MountArgs {
    /// Mount point: an empty directory, created if necessary
    pub dir: PathBuf,
    /// Remote folder to mount
    #[arg(value_parser = remote(), default_value = "/")]
    pub remote: Remote,
    /// Keep this remote file or folder in the cache, for offline use; repeatable
    #[arg(long, value_name = "PATH", value_parser = remote())]
    pub pin: Vec<Remote>,
    /// Disk space for cached content, including pinned folders
    #[arg(long, value_name = "SIZE", default_value = "10GB", value_parser = bytes)]
    pub cache_size: u64,
    /// Directory for the cache and unsent changes; defaults to one below ~/.local/state/cloudsync/mounts
    #[arg(long, value_name = "DIR")]
    pub state: Option<PathBuf>,
    /// Refuse all changes
    #[arg(long)]
    pub read_only: bool,
    /// LAN peers.
    #[command(flatten)]
    pub lan: LanArgs,
}
