//! The command line. What is read here is valid: bad paths, names and numbers are refused before anything is sent.

mod admin;
mod backup;
mod examples;
mod key;
mod people;
mod retention;
mod several;
mod sharing;
mod support;
#[cfg(test)]
mod tests;
mod transfer;
mod values;

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use types::{Login, Profile, VersionId};

pub use admin::{
    Admin, AdminBloom, AdminCert, AdminCluster, AdminDisk, AdminGc, AdminHeal, AdminKey, AdminLost,
    AdminMeta, AdminNamespace, AdminNode, AdminToken, ScrubOrder, TokenRole,
};

pub use backup::{AdminBackup, RestoreRequest};
pub use key::KeyCommand;
pub use people::{
    AccessCommand, AdminTenant, AdminUser, AuditRequest, BreakGlassRequest, CodesCommand, DeviceCommand,
    GroupCommand, LoginRequest, PasswordArgs, Quota, TokenCommand, Which, bytes,
};
pub use retention::{PolicyArgs, PolicyCommand, RetainCommand, Trash};
pub use several::Several;
pub use sharing::{LinkCommand, ShareRequest, SharedCommand, UnshareRequest, WebhookCommand};
pub use support::{BundleRequest, Support};

use crate::log::Logging;
use crate::output::Format;
use examples::{
    ACCESS_HELP, CAT_HELP, CP_HELP, GET_HELP, HISTORY_HELP, LINK_HELP, LS_HELP, MV_HELP, PUT_HELP,
    RESTORE_HELP, RM_HELP, SHARE_HELP,
};
use people::login;
pub use transfer::TransferArgs;
pub use values::{ListenAddress, NamespaceRef, Remote};
use values::{duration, listen_address, message, namespace_ref, remote, version};

/// Promised to scripts: [`crate::exit::Exit`].
const EXIT_CODES: &str = "\
Exit codes:
  0  all of it was done
  1  it failed, or a part of it: each is named on standard error
  2  the command line is wrong; nothing was done
  3  done, but the cluster is less protected than it should be, or has no quorum
  4  refused because it could destroy something: the message says how to insist
  130, 143  ended by Ctrl-C or SIGTERM";

/// Your files on your own disks.
#[derive(Debug, Parser)]
#[command(name = "cloudsync", version, about, max_term_width = 100, after_help = EXIT_CODES)]
pub struct Cli {
    /// Options of all commands.
    #[command(flatten)]
    pub global: Global,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

/// Options of all commands.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Options of all commands")]
pub struct Global {
    /// How to print results
    #[arg(short = 'o', long = "output", global = true, value_enum, default_value_t = Format::Table)]
    pub format: Format,
    /// Namespace that paths belong to: its name, ~LOGIN for somebody's home, or id:NUMBER
    #[arg(long, global = true, value_name = "NAME", default_value = "home", value_parser = namespace_ref)]
    pub namespace: NamespaceRef,
    /// Credential file: who you are and where the cluster is; without it, whoever has signed in here, or the administrator of
    /// ./cloudsync-data
    #[arg(long, global = true, value_name = "FILE", env = "CLOUDSYNC_CREDENTIALS")]
    pub credentials: Option<PathBuf>,
    /// Seconds to wait for an answer before a request fails
    #[arg(long, global = true, value_name = "SECONDS", default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub timeout: u64,
}

/// How old an answer may be, for commands that change nothing.
#[derive(Clone, Copy, Debug, Args)]
pub struct Reading {
    /// When no leader answers, show what a replica has, which may be old, and say so
    #[arg(long)]
    pub stale_ok: bool,
}

/// All commands.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Start a whole cluster in this process, with directories as disks
    ///
    /// It ends as `cloudsync node` does.
    Up {
        /// Where everything is kept
        #[arg(long, value_name = "DIR", default_value = "./cloudsync-data")]
        data: PathBuf,
        /// Number of disks: 6 in a new cluster, otherwise those that it has
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(2..=128))]
        disks: Option<u16>,
        /// Where to listen; administration uses the next port
        #[arg(long, value_name = "ADDR", default_value = "127.0.0.1:7400")]
        listen: SocketAddr,
        /// Where clients and other nodes reach it, when it listens everywhere, as on 0.0.0.0:7400 or [::]:7400
        #[arg(long, value_name = "IP")]
        advertise: Option<IpAddr>,
        /// Where programs that speak S3 connect, or `off`: port 7480 beside 7400, if that is free
        #[arg(long, value_name = "ADDR", value_parser = listen_address)]
        s3: Option<ListenAddress>,
        /// Where browsers connect, or `off`: port 7490 beside 7400, if that is free
        #[arg(long, value_name = "ADDR", value_parser = listen_address)]
        web: Option<ListenAddress>,
        /// File with a table [sign_in]: the provider that people sign in through with `cloudsync login --sso`
        #[arg(long, value_name = "FILE")]
        sign_in: Option<PathBuf>,
        /// Create the cluster in a directory that exists already
        #[arg(long)]
        new: bool,
        /// How it logs.
        #[command(flatten)]
        logging: Logging,
    },
    /// Run one node of a cluster
    ///
    /// SIGTERM or Ctrl-C ends it within 5 seconds: exit code 3 says that a disk or a peer did not answer in that time. A
    /// second signal ends it at once.
    Node {
        /// Configuration file of the node, TOML
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// How it logs.
        #[command(flatten)]
        logging: Logging,
    },
    /// Create a cluster with this node as its first
    Init {
        /// Configuration file of the node, TOML
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Add this node to a cluster
    Join {
        /// Configuration file of the node, TOML
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Token printed by `cloudsync admin token create`
        #[arg(long)]
        token: String,
    },
    /// Give a stopped node a new certificate, when its own has run out or was revoked
    Renew {
        /// Configuration file of the node, TOML
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Token printed by `cloudsync admin token create --renew NODE`; a node with a copy of the root partition needs none
        #[arg(long)]
        token: Option<String>,
    },
    /// Clusters of real processes on this machine, for development
    #[command(subcommand)]
    Dev(Dev),
    /// Store a file or a directory
    #[command(after_help = PUT_HELP, override_usage = "cloudsync put [OPTIONS] <FILE|DIR>... <PATH>")]
    Put {
        /// What to store, and where.
        #[command(flatten)]
        paths: Several<PathBuf>,
        /// How the tree is transferred.
        #[command(flatten)]
        transfer: TransferArgs,
        /// Stay out of directories that are on other file systems
        #[arg(short = 'x', long)]
        one_file_system: bool,
        /// Store what a symbolic link leads to in its place
        #[arg(short = 'L', long)]
        follow_links: bool,
        /// Of a file that grows while it is read, store what it had when that began
        #[arg(long)]
        allow_growing: bool,
    },
    /// Fetch a file or a directory
    #[command(after_help = GET_HELP)]
    Get {
        /// What to fetch
        #[arg(value_parser = remote())]
        path: Remote,
        /// Where to put it; `-` is standard output
        dest: PathBuf,
        /// An old version of a file
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// With --delete: empty DEST also when there is nothing in PATH
        #[arg(long, requires = "delete")]
        allow_empty: bool,
        /// Extended attributes of the system too, which can give a file more rights than its writer had
        #[arg(long)]
        system_xattrs: bool,
        /// How the tree is transferred.
        #[command(flatten)]
        transfer: TransferArgs,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// List a directory
    #[command(after_help = LS_HELP)]
    Ls {
        /// Show size, time and version too
        #[arg(short = 'l')]
        long: bool,
        /// List everything below too
        #[arg(short = 'R', conflicts_with = "sort")]
        recursive: bool,
        /// End each name with a NUL byte, exactly as it is, for `xargs -0`
        #[arg(short = '0', long = "null", conflicts_with = "long")]
        null: bool,
        /// In this order
        #[arg(long, value_enum, default_value_t)]
        sort: SortBy,
        /// The other way round
        #[arg(long)]
        reverse: bool,
        /// As it was so long ago, such as 2h
        #[arg(long, value_parser = duration, conflicts_with_all = ["recursive", "sort"])]
        ago: Option<Duration>,
        /// Directory to list, or a file
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// Show what is known about a file or directory
    Stat {
        /// File or directory to show
        #[arg(value_parser = remote())]
        path: Remote,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// Print the content of a file
    #[command(after_help = CAT_HELP)]
    Cat {
        /// An old version
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// Only these bytes: first-last, counted from 0; 'first-' means to the end
        #[arg(long, value_name = "A-B", value_parser = byte_range)]
        range: Option<ByteRange>,
        /// File to print
        #[arg(value_parser = remote())]
        path: Remote,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// Create a directory
    Mkdir {
        /// Create missing parents too; no error if it exists
        #[arg(short = 'p')]
        parents: bool,
        /// Directory to create
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// Move or rename files and directories
    #[command(after_help = MV_HELP, override_usage = "cloudsync mv [OPTIONS] <SRC>... <DST>")]
    Mv {
        /// What has the new path goes to the trash, in the same moment; a directory replaces an empty one only
        #[arg(short = 'f')]
        force: bool,
        /// What to move, and where.
        #[command(flatten)]
        paths: Several<Remote>,
    },
    /// Remove files and directories; `restore` brings them back
    #[command(after_help = RM_HELP)]
    Rm {
        /// Remove a directory with everything in it
        #[arg(short = 'r')]
        recursive: bool,
        /// What to remove
        #[arg(value_name = "PATH", required = true, value_parser = remote())]
        paths: Vec<Remote>,
    },
    /// List the versions of a file, newest first
    #[command(after_help = HISTORY_HELP)]
    History {
        /// File whose versions to list
        #[arg(value_parser = remote())]
        path: Remote,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// Bring back what was removed, or an old version of a file
    #[command(after_help = RESTORE_HELP)]
    Restore {
        /// The version to make the newest again; without it, what was removed from this path comes back
        #[arg(long, value_name = "V", value_parser = version)]
        version: Option<VersionId>,
        /// Bring it back as it was so long ago, such as 2h, with everything in it; what is new since then stays
        #[arg(long, value_parser = duration, conflicts_with = "version")]
        ago: Option<Duration>,
        /// Path of the file, or of what was removed
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// Copy files and directories; no bytes are moved
    #[command(after_help = CP_HELP, override_usage = "cloudsync cp [OPTIONS] <SRC>... <DST>")]
    Cp {
        /// Copy a directory with everything in it
        #[arg(short = 'r')]
        recursive: bool,
        /// The version of a file to copy, the newest if not given
        #[arg(long, value_name = "V", value_parser = version, conflicts_with = "recursive")]
        version: Option<VersionId>,
        /// What to copy, and where.
        #[command(flatten)]
        paths: Several<Remote>,
    },
    /// Create a symbolic link
    Ln {
        /// What it points to: any text, nobody looks whether it is there
        #[arg(value_name = "TEXT")]
        text: String,
        /// Path of the link
        #[arg(value_parser = remote())]
        path: Remote,
    },
    /// What stays, and what goes for good.
    #[command(flatten)]
    Retain(RetainCommand),
    /// Print changes as they happen, one per line
    Watch {
        /// Begin after this position: the cursor of a line printed before
        #[arg(long, value_name = "CURSOR")]
        after: Option<u64>,
        /// End when there is nothing new
        #[arg(long)]
        once: bool,
        /// Only what concerns this path
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
    },
    /// Show how much is stored, and how much of it only old versions and the trash hold
    ///
    /// `unique` counts what several files have in common once. Files of up to 4 KiB are kept with their names and have nothing in
    /// common: each counts, and none of them in `whole cluster`.
    Du {
        /// Only what takes no look at the versions of each file
        #[arg(short = 'q', long)]
        quick: bool,
        /// Directory to add up, or a file
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// How old it may be.
        #[command(flatten)]
        reading: Reading,
    },
    /// Show nodes, disks, rates and healing as they are, again and again; `q` ends it
    Top {
        /// Seconds between two looks
        #[arg(long, value_name = "SECONDS", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..=3600))]
        period: u64,
        /// End after this many; where no terminal is, after one
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
        count: Option<u64>,
    },
    /// Look for what usually goes wrong and say what helps; exit code 3 when something does
    Doctor {
        /// Look at the machine of this node, too: its configuration file
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
    },
    /// For somebody who helps
    #[command(subcommand)]
    Support(Support),
    /// Print what a shell needs to complete commands: source <(cloudsync completions bash)
    Completions {
        /// For which shell
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
    /// Write manual pages, one per command
    Man {
        /// Directory for them, such as /usr/local/share/man/man1
        dir: PathBuf,
    },
    /// Sign in: from then on commands are done as you
    Login(LoginRequest),
    /// Sign this device out
    Logout,
    /// Show who the next command will be done as
    Whoami,
    /// Write all that the cluster has of you into a directory: what it knows, and every file that is yours
    ///
    /// Administrators export what is known of anybody, and files only of who has shared them: see `admin break-glass`.
    Export {
        /// Where to; what is there already is not fetched again
        #[arg(value_name = "DIR")]
        dir: PathBuf,
        /// Of whom, for administrators
        #[arg(long, value_name = "LOGIN", value_parser = login)]
        user: Option<Login>,
    },
    /// Change your password; your other devices, keys and tokens end
    Passwd(PasswordArgs),
    /// Whether a code is asked for besides your password
    #[command(subcommand)]
    Codes(CodesCommand),
    /// What you have signed in on
    #[command(subcommand)]
    Device(DeviceCommand),
    /// Tokens of programs and scripts that work for you
    #[command(subcommand)]
    Token(TokenCommand),
    /// Keys of programs that speak S3 for you
    #[command(subcommand)]
    Key(KeyCommand),
    /// Groups of people
    #[command(subcommand)]
    Group(GroupCommand),
    /// Share a folder with people and groups; it stays where it is
    #[command(after_help = SHARE_HELP)]
    Share(ShareRequest),
    /// Keep people and groups out of a shared folder from now on
    Unshare(UnshareRequest),
    /// What is shared with you, and what you share
    Shared {
        /// What to do with it; without a command, it is listed
        #[command(subcommand)]
        command: Option<SharedCommand>,
    },
    /// Links to files and folders, for people without an account
    #[command(subcommand, after_help = LINK_HELP)]
    Link(LinkCommand),
    /// Web servers that are told when something has changed
    #[command(subcommand)]
    Webhook(WebhookCommand),
    /// Who may use the namespace named with --namespace, your home unless told
    #[command(subcommand, after_help = ACCESS_HELP)]
    Access(AccessCommand),
    /// Administer the cluster
    #[command(subcommand)]
    Admin(Admin),
    /// Show the version of this program
    Version {
        /// Show the libraries that it contains too, with their licences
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
    /// By time of the last change, the oldest first
    Time,
    /// By size, the smallest first
    Size,
}

/// Commands of `dev`.
#[derive(Debug, Subcommand)]
pub enum Dev {
    /// A cluster on loopback, each node a process with its own ports and directory
    Cluster {
        /// Where everything is kept
        #[arg(long, global = true, value_name = "D", default_value = "./dev-cluster")]
        dir: PathBuf,
        /// What to do
        #[command(subcommand)]
        command: DevCommand,
    },
}

/// Commands of `dev cluster`.
#[derive(Debug, Subcommand)]
pub enum DevCommand {
    /// Start it; create it first if there is none
    Up {
        /// Number of nodes
        #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u16).range(1..=64))]
        nodes: u16,
        /// Number of zones
        #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=64))]
        zones: u16,
        /// Redundancy k+m: data and parity shards per chunk
        #[arg(long, default_value = "4+2", value_parser = profile)]
        profile: Profile,
    },
    /// Show its processes and its health
    Status,
    /// Print the variables that point this program at it
    Env,
    /// Print the node that leads the partition of the namespace
    Leader,
    /// Kill nodes with SIGKILL
    Kill {
        /// Numbers of the nodes
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<u64>,
    },
    /// Start nodes again, stopping those that run
    Restart {
        /// Numbers of the nodes
        #[arg(required = true, value_name = "NODE")]
        nodes: Vec<u64>,
    },
    /// Stop all nodes; `up` starts them again
    Down,
}

/// Bytes of a file, first and last, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ByteRange {
    /// Counted from 0.
    pub first: u64,
    /// The last; `None` for the end of the file.
    pub last: Option<u64>,
}

fn profile(text: &str) -> std::result::Result<Profile, String> {
    Profile::parse(text).map_err(message)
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
