//! Arguments for `cloudsync mount`.

use std::ffi::OsString;
use std::path::PathBuf;

#[cfg(target_os = "linux")]
use ::mount::UnsentAction;
use clap::Args;

use super::lan::LanArgs;
use super::people::bytes;
use super::values::{Remote, parse_remote, remote};

const MOUNT_HELP: &str = "\
Runs until Ctrl-C, SIGTERM or `fusermount3 -u DIR`. Content is downloaded when it is read. Changes are saved in the \
state directory and uploaded after the file is closed, or at the next start if the cluster is unreachable. If any \
remain at exit, the exit code is 1.

`mount status` lists the unsent changes of one mount or of all, whether or not they are running. To mount at a \
directory called status, write ./status.

Examples:
  cloudsync mount ~/Cloud
  cloudsync mount --cache-size 50GB --pin /docs/current ~/Docs /docs
  cloudsync mount status ~/Cloud
  cloudsync mount status ~/Cloud --only /team --export ~/rescued --drop";

const STATUS_HEADING: &str = "Options of `mount status`";

/// What to mount, and where.
#[derive(Debug, Args)]
#[command(after_help = MOUNT_HELP, override_usage = "\
cloudsync mount [OPTIONS] <DIR> [REMOTE]
       cloudsync mount status [OPTIONS] [DIR]")]
pub struct MountArgs {
    /// Mount point: an empty directory, created if necessary
    pub dir: PathBuf,
    /// Remote folder to mount; defaults to /
    // After `status`, this is the mount point. A subcommand would break mounts at a directory of that name.
    pub remote: Option<OsString>,
    /// Keep this remote file or folder in the cache, for offline use; repeatable
    #[arg(long, value_name = "PATH", value_parser = remote())]
    pub pin: Vec<Remote>,
    /// Disk space for cached content, including pinned folders; defaults to 10GB
    #[arg(long, value_name = "SIZE", value_parser = bytes)]
    pub cache_size: Option<u64>,
    /// Directory for the cache and unsent changes; defaults to one below ~/.local/state/cloudsync/mounts
    #[arg(long, value_name = "DIR")]
    pub state: Option<PathBuf>,
    /// Refuse all changes
    #[arg(long)]
    pub read_only: bool,
    /// Send mass deletions without asking
    #[arg(long)]
    pub no_deletion_guard: bool,
    /// LAN peers.
    #[command(flatten)]
    pub lan: LanArgs,
    /// The options of `mount status`.
    #[command(flatten)]
    pub status: MountStatusArgs,
}

/// What `cloudsync mount status` does.
#[derive(Debug, Args)]
pub struct MountStatusArgs {
    /// Exit with 1 for any unsent change. Without it, a listing exits with 1 only if work was refused or set aside or the device was signed out, and with 4 if changes are held, an alarm is open or the cluster was restored
    #[arg(long, help_heading = STATUS_HEADING)]
    pub strict: bool,
    /// Only list and act on changes at or below this remote path; repeatable
    #[arg(long, value_name = "PATH", value_parser = remote(), help_heading = STATUS_HEADING)]
    pub only: Vec<Remote>,
    /// Copy the unsent files to this new or empty directory
    #[arg(long, value_name = "DIR", help_heading = STATUS_HEADING)]
    pub export: Option<PathBuf>,
    /// Discard the unsent changes for good, after any export
    #[arg(long, conflicts_with_all = ["delete", "restore"], help_heading = STATUS_HEADING)]
    pub drop: bool,
    /// Confirm the held changes
    #[arg(long, conflicts_with = "restore", help_heading = STATUS_HEADING)]
    pub delete: bool,
    /// Undo the held changes
    #[arg(long, help_heading = STATUS_HEADING)]
    pub restore: bool,
    /// End the notice that the cluster was restored from a backup
    #[arg(long, help_heading = STATUS_HEADING)]
    pub acknowledge: bool,
}

impl MountArgs {
    /// The remote folder to mount.
    pub fn folder(&self) -> types::Result<types::Path> {
        self.remote.as_ref().map_or(Ok(types::Path::root()), |text| Ok(parse_remote(text)?.path))
    }

    /// Whether an option is given that only mounting has.
    pub fn has_mount_option(&self) -> bool {
        let has_flag = self.read_only || self.no_deletion_guard || self.lan.lan.is_some();
        has_flag || !self.pin.is_empty() || self.cache_size.is_some()
    }
}

#[cfg(target_os = "linux")]
impl MountStatusArgs {
    /// What to do with the changes.
    pub fn action(&self) -> Option<UnsentAction> {
        let drop = self.drop.then_some(UnsentAction::Drop);
        drop.or(self.delete.then_some(UnsentAction::Delete)).or(self.restore.then_some(UnsentAction::Restore))
    }

    /// Whether any of these options is given.
    pub fn is_given(&self) -> bool {
        self.strict
            || self.acknowledge
            || !self.only.is_empty()
            || self.export.is_some()
            || self.action().is_some()
    }
}
