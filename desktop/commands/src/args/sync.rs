//! Arguments for `cloudsync sync`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{ArgGroup, Args, Subcommand, ValueEnum};

use super::lan::LanArgs;
use super::people::{Quota, quota};
use super::values::{ListenAddress, Remote, listen_address, remote};
use crate::log::Logging;

/// The end of `cloudsync sync --help`.
const SYNC_HELP: &str = "\
Changes flow both ways within moments. Files that exist on both sides are not transferred again. If two devices edit \
one file, text is merged where possible, and anything else appears in `cloudsync sync conflicts`. Sync stops and asks \
before anything that looks like an accident, such as an unmounted disk.

A .cloudsyncignore file excludes entries, using .gitignore syntax.

Examples:
  cloudsync sync app
  cloudsync sync ~/CloudSync
  cloudsync sync ~/CloudSync --exclude videos --exclude work/archive
  cloudsync sync --once ~/photos /photos --direction upload
  cloudsync sync status";

const RESUME_HELP: &str = "\
Examples:
  cloudsync sync resume
  cloudsync sync resume --restore ~/CloudSync";

const RESOLVE_HELP: &str = "\
\"Mine\" is the edit that lost, from the device that `sync conflicts` names. \"Theirs\" is the file as it is now. The \
side that you do not keep stays in the file's history or in the trash.

--tool runs COMMAND MINE MERGED THEIRS. MERGED starts as a copy of THEIRS, and becomes the new version if the command \
saves it and succeeds.

Examples:
  cloudsync sync resolve --mine ~/CloudSync/plan.odt
  cloudsync sync resolve --tool meld /notes.txt";

const LIMIT_HELP: &str = "\
Limits apply to all folders together. Without options, shows the current limits.

Examples:
  cloudsync sync limit --upload 500kB --download none
  cloudsync sync limit --metered on";

/// A folder to sync in the foreground, or a subcommand.
#[derive(Debug, Args)]
#[command(after_help = SYNC_HELP, arg_required_else_help = true, override_usage = "\
cloudsync sync [OPTIONS] <DIR> [REMOTE]
       cloudsync sync [OPTIONS] <COMMAND>")]
pub struct SyncArgs {
    /// Local directory; added to the synced folders if it is new
    pub dir: Option<PathBuf>,
    /// What the directory is synced with.
    #[command(flatten)]
    pub binding: FolderBinding,
    /// Sync until nothing is left to do, then exit; exit code 1 if anything is not synced or a conflict is
    /// unresolved, 4 if a safety guard or an alarm needs an answer
    #[arg(long, requires = "dir")]
    pub once: bool,
    /// Has no effect; scripts for earlier releases pass it
    #[arg(long, requires = "once", hide = true)]
    pub strict: bool,
    /// LAN peers.
    #[command(flatten)]
    pub lan: LanArgs,
    /// The subcommand, if there is no directory.
    #[command(subcommand)]
    pub command: Option<SyncCommand>,
}

/// The remote side and the options of a folder.
#[derive(Debug, Args)]
pub struct FolderBinding {
    /// Directory in the cluster; defaults to /
    #[arg(value_parser = remote())]
    pub remote: Option<Remote>,
    /// Where the losing edit of a conflict goes; defaults to `list`
    #[arg(long, value_enum, value_name = "MODE", requires = "dir")]
    pub conflicts: Option<ConflictMode>,
    /// Merge edits to different words of a plain text file; defaults to `on`
    #[arg(long, value_enum, value_name = "on|off", hide_possible_values = true, requires = "dir")]
    pub merge: Option<Switch>,
    /// Which way changes travel; defaults to `both`
    #[arg(long, value_enum, value_name = "WAY", requires = "dir")]
    pub direction: Option<SyncDirection>,
    /// Leave out this directory, relative to the folder, from the first sync on; may be repeated
    #[arg(long, value_name = "DIR", requires = "dir")]
    pub exclude: Vec<PathBuf>,
    /// In the first sync, combine each local directory with the shared folder of its name, whose members then get
    /// your files
    #[arg(long, requires = "dir")]
    pub join: bool,
}

/// Which way a folder's changes travel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SyncDirection {
    /// Each side follows the other
    Both,
    /// The cluster follows this device, whose files are never changed
    Upload,
    /// This device follows the cluster, whose files are never changed
    Download,
}

/// Where the losing edit of a conflict goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum ConflictMode {
    /// Into the list that `cloudsync sync conflicts` shows
    List,
    /// Into a conflicted copy next to the file
    Copies,
}

/// A setting that is on or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    /// Enable the mode
    On,
    /// Disable the mode
    Off,
}

/// The subcommands of `cloudsync sync`.
#[derive(Debug, Subcommand)]
pub enum SyncCommand {
    /// Open the app in the browser, starting sync in the background if necessary; it also signs you in
    App,
    /// Stop the daemon until it is started again
    Quit,
    /// Sync all folders until stopped
    Daemon {
        /// Loopback address of the app's page, or `off`; defaults to a free port
        #[arg(long, value_name = "ADDR", value_parser = page_address)]
        page: Option<ListenAddress>,
        /// Do not show a tray icon
        #[arg(long)]
        no_tray: bool,
        /// Also start if nobody is signed in, so that the app can do it
        #[arg(long)]
        wait_for_sign_in: bool,
        /// LAN peers.
        #[command(flatten)]
        lan: LanArgs,
        /// Logging options.
        #[command(flatten)]
        logging: Logging,
    },
    /// Add a folder, or change its options
    Add {
        /// Local directory; created if necessary
        dir: PathBuf,
        /// What the directory is synced with.
        #[command(flatten)]
        binding: FolderBinding,
    },
    /// Stop syncing a folder; its files stay on both sides
    Remove {
        /// The synced folder
        dir: PathBuf,
    },
    /// List the synced folders
    List,
    /// Show what sync is doing
    Status {
        /// A synced folder; defaults to all
        dir: Option<PathBuf>,
        /// First sync everything that has changed so far; exit codes as for `sync --once`
        #[arg(long)]
        wait: bool,
        /// Use those exit codes without waiting
        #[arg(long)]
        strict: bool,
        /// Also list the latest changes
        #[arg(long)]
        recent: bool,
    },
    /// Pause syncing, also across restarts
    Pause {
        /// A synced folder; defaults to all
        dir: Option<PathBuf>,
    },
    /// Resume syncing, retry failed files, or answer a safety guard
    #[command(after_help = RESUME_HELP)]
    Resume {
        /// A synced folder; defaults to all
        dir: Option<PathBuf>,
        /// Answer a guard by merging both sides: nothing is deleted in the cluster, and missing files are restored
        #[arg(long, requires = "dir")]
        restore: bool,
        /// Answer a guard about deleted or emptied files by making the same change in the cluster
        #[arg(long, requires = "dir", conflicts_with = "restore")]
        delete: bool,
    },
    /// Explain why a file is or is not synced
    Why {
        /// A local path in a synced folder
        path: PathBuf,
    },
    /// List unresolved conflicts from all devices
    Conflicts,
    /// Resolve a conflict
    #[command(after_help = RESOLVE_HELP)]
    Resolve(ResolveArgs),
    /// Limit bandwidth, or defer large transfers
    #[command(after_help = LIMIT_HELP)]
    Limit(LimitArgs),
    /// Stop syncing a directory on this device; it stays in the cluster
    Exclude {
        /// A local directory in a synced folder
        path: PathBuf,
    },
    /// Sync an excluded directory again
    Include {
        /// The directory's local path
        path: PathBuf,
    },
    /// Set up the menu in the file manager, or run one of its actions
    #[command(subcommand)]
    Menu(MenuCommand),
}

/// The subcommands of `cloudsync sync menu`. A file manager may pass several paths, which a notification then refuses.
#[derive(Debug, Subcommand)]
pub enum MenuCommand {
    /// Copy the address of a synced file or folder, which works only for people who have access
    CopyLink {
        /// A local path in a synced folder
        #[arg(value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// Copy a public link, with which anyone can view a synced file or folder; an equal link of yours is reused
    CopyPublicLink {
        /// A local path in a synced folder
        #[arg(value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// Open a synced file's versions in the web app
    History {
        /// A local path in a synced folder
        #[arg(value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// Keep everybody else from changing a synced file or folder for a week
    Lock {
        /// A local path in a synced folder
        #[arg(value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// End your lock on a synced file or folder
    Unlock {
        /// A local path in a synced folder
        #[arg(value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// Add the menu to Nautilus and Dolphin, for this user
    Install,
    /// Remove the menu from Nautilus and Dolphin
    Remove,
}

/// A conflict and how to resolve it.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("choice").args(["mine", "theirs", "both", "tool"]).required(true)))]
pub struct ResolveArgs {
    /// The file's local or remote path, or the conflict's id
    #[arg(value_name = "PATH|ID")]
    pub conflict: PathBuf,
    /// Make the losing edit the newest version
    #[arg(long)]
    pub mine: bool,
    /// Keep the file as it is
    #[arg(long)]
    pub theirs: bool,
    /// Save the losing edit as a copy next to the file
    #[arg(long)]
    pub both: bool,
    /// Merge both sides with this shell command
    #[arg(long, value_name = "COMMAND")]
    pub tool: Option<String>,
}

/// Changes to the transfer limits.
#[derive(Clone, Copy, Debug, Args)]
pub struct LimitArgs {
    /// Bytes per second, such as 500kB, or `none`
    #[arg(long, value_name = "RATE", value_parser = quota)]
    pub upload: Option<Quota>,
    /// Bytes per second, such as 2MB, or `none`
    #[arg(long, value_name = "RATE", value_parser = quota)]
    pub download: Option<Quota>,
    /// Defer transfers of files larger than 1 MiB
    #[arg(long, value_enum, value_name = "on|off", hide_possible_values = true)]
    pub metered: Option<Switch>,
    /// Defer large transfers while this machine is on battery power
    #[arg(long, value_enum, value_name = "on|off", hide_possible_values = true)]
    pub battery: Option<Switch>,
}

/// The page is plain HTTP, so it must not leave this machine.
fn page_address(text: &str) -> Result<ListenAddress, String> {
    if text.parse::<SocketAddr>().is_ok_and(|address| !address.ip().is_loopback()) {
        return Err("the app's page must listen on loopback, such as 127.0.0.1:7470".to_owned());
    }
    listen_address(text)
}
