//! Arguments for `rewind` and `alarm`.

use clap::{ArgGroup, Args, Subcommand};
use types::Login;

use super::moment::MomentArgs;
use super::people::login;
use super::values::{RemoteOrLocal, remote_or_local};

/// The end of `cloudsync rewind --help`.
pub const REWIND_HELP: &str = "\
Undoes your own changes, and anybody's deletions. Files get their earlier content, name and place, and what was \
added since goes to the trash. What colleagues have edited stays. The rewind runs on the server, also if this \
command is stopped, and --undo takes it back.

Examples:
  cloudsync rewind /projects --ago 2h --dry-run
  cloudsync rewind / --to 'yesterday 17:00' --device laptop --yes
  cloudsync --namespace '~ann' rewind / --ago 1d --yes
  cloudsync --namespace my-bucket rewind /reports --ago 30m --yes";

/// Arguments of `rewind`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("what").required(true).args(["ago", "to", "undo", "list"]))]
pub struct RewindArgs {
    /// Folder or file, in the cluster or in a synced folder; in a bucket, a key or a folder of keys
    #[arg(value_parser = remote_or_local(), default_value = "/")]
    pub path: RemoteOrLocal,
    /// The time to go back to.
    #[command(flatten)]
    pub moment: MomentArgs,
    /// Undo only the changes made on this device, by name or id
    #[arg(long, group = "whose")]
    pub device: Option<String>,
    /// Undo only this person's changes
    #[arg(long, value_name = "LOGIN", value_parser = login, group = "whose")]
    pub by: Option<Login>,
    /// Undo your colleagues' edits too
    #[arg(long, group = "whose")]
    pub everyone: bool,
    /// Take back an earlier rewind
    #[arg(long, value_name = "ID", conflicts_with = "whose")]
    pub undo: Option<u64>,
    /// List the latest rewinds
    #[arg(long, conflicts_with_all = ["whose", "dry_run", "yes"])]
    pub list: bool,
    /// Only show what would change
    #[arg(short = 'n', long)]
    pub dry_run: bool,
    /// Apply the change; by default, only preview it
    #[arg(long)]
    pub yes: bool,
}

/// Commands of `alarm`.
#[derive(Debug, Subcommand)]
pub enum AlarmCommand {
    /// List the open alarms, each with the rewind that undoes its changes; exit code 3 if there is one
    List,
    /// Close an alarm, because the changes were wanted or have been undone
    Dismiss {
        /// The device's id, as listed
        device: u64,
    },
}
