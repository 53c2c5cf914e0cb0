//! Argument parsing. Invalid paths, names and numbers are rejected before any request is sent.

mod admin;
mod backup;
mod dev;
mod edge;
mod examples;
mod find;
mod import;
mod key;
mod lan;
mod locks;
mod moment;
mod mount;
mod organisation;
mod people;
mod plan;
mod preview;
mod protection;
mod regions;
mod retention;
mod rewind;
mod several;
mod sharing;
mod slots;
mod support;
mod sync;
#[cfg(test)]
mod tests;
mod transfer;
mod up;
mod values;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use device::{NamespaceRef, SessionOptions};
use types::{Login, VersionId};

pub use admin::{
    Admin, AdminBloom, AdminCert, AdminCluster, AdminDisk, AdminGc, AdminGrow, AdminHeal, AdminKey,
    AdminLost, AdminMeta, AdminNamespace, AdminNode, AdminToken, ScrubAction, TokenRole,
};

pub use backup::{AdminBackup, RestoreRequest};
pub use dev::{Dev, DevCommand};
pub use edge::EdgeArgs;
pub use find::FindArgs;
pub use import::ImportArgs;
pub use key::KeyCommand;
pub use lan::LanArgs;
pub use locks::LockCommand;
pub use moment::MomentArgs;
pub use mount::MountArgs;
pub use organisation::{AdminDirectory, AdminLink, AdminRules, AdminService, AdminTeam, RuleChanges};
pub use people::{
    AccessCommand, AdminTenant, AdminUser, AuditCommand, AuditRequest, BreakGlassRequest, CodesCommand,
    DeviceCommand, DeviceSelector, GroupCommand, ImportRequest, LoginRequest, LoginTarget, PasswordArgs,
    Quota, TokenCommand, bytes,
};
pub use plan::PlanArgs;
pub use preview::ExtractArgs;
pub use protection::{AdminArchive, AdminHold, AdminProtection, ArchiveArgs, OfflineArchive, PointArgs};
pub use regions::{AdminLayout, AdminRegion, Domain, LayoutStage};
pub use retention::{PolicyArgs, PolicyCommand, RetainCommand, Trash};
pub use rewind::{AlarmCommand, RewindArgs};
pub use several::PathList;
pub use sharing::{LinkCommand, ShareRequest, SharedCommand, UnshareRequest, WebhookCommand};
pub use slots::{AdminSlot, SlotRef};
pub use support::{BundleRequest, Support};
pub use sync::{
    ConflictMode, FolderBinding, LimitArgs, MenuCommand, ResolveArgs, Switch, SyncArgs, SyncCommand,
    SyncDirection,
};

use crate::log::Logging;
use crate::output::Format;
use examples::{
    ACCESS_HELP, CAT_HELP, CP_HELP, FIND_HELP, GET_HELP, HISTORY_HELP, LINK_HELP, LS_HELP, MV_HELP, PUT_HELP,
    RESTORE_HELP, RM_HELP, SHARE_HELP,
};
use people::login;
pub use transfer::TransferArgs;
pub use up::UpArgs;
pub use values::{ListenAddress, Remote, RemoteOrLocal};
use values::{duration, namespace_ref, remote, remote_or_local, version};

/// Scripts rely on these; see [`crate::exit::Exit`].
const EXIT_CODES: &str = "\
Exit codes:
  0  success
  1  full or partial failure; details are on standard error
  2  invalid arguments; nothing was done
  3  done, but the cluster is degraded or has no quorum
  4  refused because it could destroy data; the message explains how to override
  130, 143  interrupted by Ctrl-C or SIGTERM";

/// Your files on your own disks.
#[derive(Debug, Parser)]
#[command(name = "cloudsync", version, about, max_term_width = 100, after_help = EXIT_CODES)]
pub struct Cli {
    /// Global options.
    #[command(flatten)]
    pub global: Global,
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
}

/// Options that every command accepts.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// Output format
    #[arg(short = 'o', long = "output", global = true, value_enum, default_value_t = Format::Table)]
    pub format: Format,
    /// Namespace for remote paths: a name, ~LOGIN for a user's home, or id:NUMBER
    #[arg(long, global = true, value_name = "NAME", default_value = "home", value_parser = namespace_ref)]
    pub namespace: NamespaceRef,
    /// Credential file with your identity and the cluster's addresses; defaults to the current login, then to the
    /// administrator of ./cloudsync-data
    #[arg(long, global = true, value_name = "FILE", env = "CLOUDSYNC_CREDENTIALS")]
    pub credentials: Option<PathBuf>,
    /// Request timeout in seconds
    #[arg(long, global = true, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub timeout: u64,
    /// Download file content from this edge, falling back to the cluster
    #[arg(long, global = true, value_name = "ADDR", env = "CLOUDSYNC_EDGE")]
    pub edge: Option<SocketAddr>,
}

impl From<Global> for SessionOptions {
    fn from(Global { namespace, credentials, timeout, edge, format: _ }: Global) -> Self {
        let timeout = std::time::Duration::from_secs(timeout);
        Self { namespace, credentials, timeout, edge, peers: None, resolved: Default::default() }
    }
}

/// Freshness options for read-only commands.
#[derive(Clone, Copy, Debug, Args)]
pub struct ReadArgs {
    /// If no leader responds, read from a replica and mark the result as possibly stale
    #[arg(long)]
    pub stale_ok: bool,
}

/// All commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a single-process cluster, using directories as disks
    ///
    /// Shuts down in the same way as `cloudsync node`.
    Up {
        /// The data directory and the listeners.
        #[command(flatten)]
        args: Box<UpArgs>,
        /// Logging options.
        #[command(flatten)]
        logging: Logging,
    },
    /// Run one node of a cluster
    ///
    /// SIGTERM or Ctrl-C stops the node within 5 seconds. Exit code 3 means that a disk or peer did not respond in
    /// time. A second signal stops it immediately.
    Node {
        /// Node configuration file (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Logging options.
        #[command(flatten)]
        logging: Logging,
    },
    /// Run a cache close to its clients, using credentials issued to edge/NAME
    Edge {
        /// The cache and the listeners.
        #[command(flatten)]
        args: Box<EdgeArgs>,
        /// Logging options.
        #[command(flatten)]
        logging: Logging,
    },
    /// Create a cluster with this node as its first member
    Init {
        /// Node configuration file (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Add this node to a cluster
    Join {
        /// Node configuration file (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Token printed by `cloudsync admin token create`
        #[arg(long)]
        token: String,
    },
    /// Replace a stopped node's expired or revoked certificate
    Renew {
        /// Node configuration file (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Token from `cloudsync admin token create --renew NODE`; not needed on a node with a root partition replica
        #[arg(long)]
        token: Option<String>,
    },
    /// Run local multi-process clusters for development
    #[command(subcommand)]
    Dev(Dev),
    /// Keep a local folder and the cluster in sync
    Sync(SyncArgs),
    /// Upload files and directories
    #[command(after_help = PUT_HELP, override_usage = "cloudsync put [OPTIONS] <FILE|DIR>... <PATH>")]
    Put {
        /// Sources and destination.
        #[command(flatten)]
        paths: PathList<PathBuf>,
        /// Transfer options.
        #[command(flatten)]
        transfer: TransferArgs,
        /// Do not cross file system boundaries
        #[arg(short = 'x', long)]
        one_file_system: bool,
        /// Upload the targets of symbolic links instead of the links
        #[arg(short = 'L', long)]
        follow_links: bool,
        /// If a file grows during the upload, store it up to its initial size
        #[arg(long)]
        allow_growing: bool,
        /// Allow --delete when a source is empty, or lacks very many of the stored files
        #[arg(long, requires = "delete")]
        allow_mass_delete: bool,
    },
    /// Download a file or directory
    #[command(after_help = GET_HELP)]
    Get {
        /// Remote path to download
        #[arg(value_parser = remote())]
        path: Remote,
        /// Local destination, or `-` for standard output
        dest: PathBuf,
        /// File version to download
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// Allow --delete to empty DEST when PATH is empty
        #[arg(long, requires = "delete")]
        allow_empty: bool,
        /// Also restore system extended attributes, which can grant privileges that the uploader did not have
        #[arg(long)]
        system_xattrs: bool,
        /// Transfer options.
        #[command(flatten)]
        transfer: TransferArgs,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// List a directory
    #[command(after_help = LS_HELP)]
    Ls {
        /// Show size, modification time and version
        #[arg(short = 'l')]
        long: bool,
        /// List subdirectories recursively
        #[arg(short = 'R', conflicts_with = "sort")]
        recursive: bool,
        /// Print unescaped, NUL-terminated names, for `xargs -0`
        #[arg(short = '0', long = "null", conflicts_with = "long")]
        null: bool,
        /// Sort key
        #[arg(long, value_enum, default_value_t)]
        sort: SortBy,
        /// Reverse the order
        #[arg(long)]
        reverse: bool,
        /// List the directory as it was this long ago, such as 2h
        #[arg(long, value_parser = duration, conflicts_with_all = ["recursive", "sort"])]
        ago: Option<Duration>,
        /// Directory or file to list
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Search for files by name and text
    #[command(after_help = FIND_HELP)]
    Find(Box<FindArgs>),
    /// Show the metadata of a file or directory
    Stat {
        /// File or directory to show, in the cluster or in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Print the content of a file
    #[command(after_help = CAT_HELP)]
    Cat {
        /// File version to print
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// Byte range to print: FIRST-LAST, zero-based and inclusive, or FIRST- for the rest of the file
        #[arg(long, value_name = "A-B", value_parser = byte_range)]
        range: Option<ByteRange>,
        /// File to print
        #[arg(value_parser = remote())]
        path: Remote,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Create a directory
    Mkdir {
        /// Create missing parents, and succeed if the directory exists
        #[arg(short = 'p')]
        parents: bool,
        /// Directory to create
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// Move or rename files and directories
    #[command(after_help = MV_HELP, override_usage = "cloudsync mv [OPTIONS] <SRC>... <DST>")]
    Mv {
        /// Atomically replace the destination, moving it to the trash; a directory can replace only an empty directory
        #[arg(short = 'f')]
        force: bool,
        /// Sources and destination.
        #[command(flatten)]
        paths: PathList<Remote>,
    },
    /// Move files and directories to the trash; `restore` undoes this
    #[command(after_help = RM_HELP)]
    Rm {
        /// Remove directories and their contents
        #[arg(short = 'r')]
        recursive: bool,
        /// Paths to remove
        #[arg(value_name = "PATH", required = true, value_parser = remote())]
        paths: Vec<Remote>,
    },
    /// List the versions of a file, newest first
    #[command(after_help = HISTORY_HELP)]
    History {
        /// File to show, in the cluster or in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Restore a deleted entry or an earlier version
    #[command(after_help = RESTORE_HELP)]
    Restore {
        /// Version to make current; by default, restore the entry deleted from this path
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// Restore the path and its contents as they were this long ago, such as 2h; newer entries are kept
        #[arg(long, value_parser = duration, conflicts_with = "version")]
        ago: Option<Duration>,
        /// Path of the file or deleted entry, in the cluster or in a synced folder
        #[arg(value_parser = remote_or_local())]
        path: RemoteOrLocal,
    },
    /// Undo the changes to a folder since a time
    #[command(after_help = rewind::REWIND_HELP)]
    Rewind(Box<RewindArgs>),
    /// Show alarms about a device that encrypts or deletes many of your files
    #[command(subcommand)]
    Alarm(AlarmCommand),
    /// Copy files and directories without transferring content
    #[command(after_help = CP_HELP, override_usage = "cloudsync cp [OPTIONS] <SRC>... <DST>")]
    Cp {
        /// Copy directories recursively
        #[arg(short = 'r')]
        recursive: bool,
        /// File version to copy; defaults to the newest
        #[arg(long, value_name = "V", value_parser = version, conflicts_with = "recursive")]
        version: Option<VersionId>,
        /// Sources and destination.
        #[command(flatten)]
        paths: PathList<Remote>,
    },
    /// Create a symbolic link
    Ln {
        /// Link target, which does not have to exist
        #[arg(value_name = "TEXT")]
        text: String,
        /// Path of the link
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// Retention commands.
    #[command(flatten)]
    Retain(RetainCommand),
    /// Lock commands.
    #[command(flatten)]
    Locking(LockCommand),
    /// List the unfinished uploads of browsers and apps, which take up your quota
    Uploads {
        /// Drop them; one that is still running has to start again
        #[arg(long)]
        drop: bool,
    },
    /// Mount a folder as a local file system that downloads files on demand
    Mount {
        /// What to mount, and where.
        #[command(flatten)]
        args: MountArgs,
        /// Logging options.
        #[command(flatten)]
        logging: Logging,
    },
    /// Print changes as they happen, one per line
    Watch {
        /// Resume after this cursor from earlier output
        #[arg(long, value_name = "CURSOR")]
        after: Option<u64>,
        /// Exit after catching up
        #[arg(long)]
        once: bool,
        /// Show only changes that affect this path
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
    },
    /// Show storage usage, including space used only by old versions and the trash
    ///
    /// `unique` counts shared data once. Files of up to 4 KiB are stored inline and not deduplicated: each counts in
    /// full, and they are excluded from `whole cluster`, which only administrators see.
    Du {
        /// Skip figures that require scanning each file's versions
        #[arg(short = 'q', long)]
        quick: bool,
        /// Directory or file to measure
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// Freshness options.
        #[command(flatten)]
        read: ReadArgs,
    },
    /// Show a live view of nodes, disks, throughput and repair; press `q` to quit
    Top {
        /// Refresh interval in seconds
        #[arg(long, value_name = "SECONDS", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=3600))]
        period: u64,
        /// Exit after this many refreshes; defaults to one when the output is not a terminal
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        count: Option<u64>,
    },
    /// Diagnose common problems and suggest fixes; exit code 3 if any are found
    Doctor {
        /// Also check the local node that uses this configuration file
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
        /// Check only that the file system of this directory can be synced safely
        #[arg(long, value_name = "DIR", conflicts_with = "config")]
        filesystem: Option<PathBuf>,
    },
    /// Print the text that search would index for local files, or make their thumbnails
    #[command(hide = true)]
    Extract(ExtractArgs),
    /// Collect diagnostics for support
    #[command(subcommand)]
    Support(Support),
    /// Print shell completions: source <(cloudsync completions bash)
    Completions {
        /// Shell to generate completions for
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
    /// Write a man page for each command
    Man {
        /// Output directory, such as /usr/local/share/man/man1
        dir: PathBuf,
    },
    /// Sign in and save credentials for later commands
    Login(LoginRequest),
    /// Sign this device out
    Logout,
    /// Show the identity that commands run as
    Whoami,
    /// Export your account data and all files you own, with versions, trash and comments, to a directory
    ///
    /// Administrators can export any user's account data, but only files they have access to; see `admin break-glass`.
    Export {
        /// Output directory; files already there are not downloaded again
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        /// Act on this user's account (administrators only)
        #[arg(long, value_name = "LOGIN", value_parser = login)]
        user: Option<Login>,
    },
    /// Change your password and revoke your other devices, keys and tokens
    Passwd(PasswordArgs),
    /// Manage two-factor authentication
    #[command(subcommand)]
    Codes(CodesCommand),
    /// Manage your signed-in devices
    #[command(subcommand)]
    Device(DeviceCommand),
    /// Manage access tokens for scripts
    #[command(subcommand)]
    Token(TokenCommand),
    /// Manage S3 access keys
    #[command(subcommand)]
    Key(KeyCommand),
    /// Manage groups
    #[command(subcommand)]
    Group(GroupCommand),
    /// Share a folder with users and groups
    #[command(after_help = SHARE_HELP)]
    Share(ShareRequest),
    /// Revoke access to a shared folder
    Unshare(UnshareRequest),
    /// List and manage folders shared with you or by you
    Shared {
        /// Subcommand; by default, list the shared folders
        #[command(subcommand)]
        command: Option<SharedCommand>,
    },
    /// Manage public links to files and folders
    #[command(subcommand, after_help = LINK_HELP)]
    Link(LinkCommand),
    /// Manage webhooks for change notifications
    #[command(subcommand)]
    Webhook(WebhookCommand),
    /// Manage access to a namespace (--namespace, by default your home)
    #[command(subcommand, after_help = ACCESS_HELP)]
    Access(AccessCommand),
    /// Administer the cluster
    #[command(subcommand)]
    Admin(Admin),
    /// Show the program version
    Version {
        /// Also list bundled libraries and their licences
        #[arg(long)]
        licenses: bool,
    },
}

/// The order of a listing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum SortBy {
    /// By name
    #[default]
    Name,
    /// By modification time, oldest first
    Time,
    /// By size, smallest first
    Size,
}

/// An inclusive byte range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteRange {
    /// Zero-based offset of the first byte.
    pub first: u64,
    /// Offset of the last byte; `None` for the end of the file.
    pub last: Option<u64>,
}

fn byte_range(text: &str) -> std::result::Result<ByteRange, String> {
    let bad = || "a range is first-last, such as 0-99, or first-, such as 100-".to_owned();
    let (first, last) = text.split_once('-').ok_or_else(bad)?;
    let first = first.parse().map_err(|_| bad())?;
    let last = if last.is_empty() { None } else { Some(last.parse().map_err(|_| bad())?) };
    if last.is_some_and(|last: u64| last < first) {
        return Err(bad());
    }
    Ok(ByteRange { first, last })
}
