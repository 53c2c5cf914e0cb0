//! Arguments for `admin protection`, `admin hold` and `admin archive`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use device::NamespaceRef;
use types::Login;

use super::moment::{MomentArgs, span};
use super::people::login;
use super::sync::Switch;
use super::values::{Remote, namespace_ref, remote};

/// Commands of `admin protection`.
#[derive(Debug, Subcommand)]
pub enum AdminProtection {
    /// Show the protection window and the space that it costs
    Show,
    /// Set for how long purged history can still be brought back
    ///
    /// A shorter window applies once the present one has passed.
    Window {
        /// Such as 7d, at most 90d, or `off`
        #[arg(value_parser = window)]
        length: Duration,
        /// Apply a shorter window at once, which destroys the history that it no longer covers
        #[arg(long)]
        now: bool,
    },
    /// Show how much space each person's old versions, trash and purged history take
    Usage {
        /// Only this person
        #[arg(value_parser = login)]
        login: Option<Login>,
    },
    /// Destroy what the window keeps of one person, to free its space
    Release {
        /// Login name
        #[arg(value_parser = login)]
        login: Login,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Record every read of content in the audit log
    AuditReads {
        /// Whether to record them
        #[arg(value_enum)]
        switch: Switch,
    },
}

fn window(text: &str) -> Result<Duration, String> {
    if matches!(text, "off" | "0") { Ok(Duration::ZERO) } else { span(text) }
}

/// Commands of `admin hold`.
#[derive(Debug, Subcommand)]
pub enum AdminHold {
    /// Keep all history until an administrator lifts the hold
    Set {
        /// ~LOGIN for all that a person owns now or later, a namespace's name, or id:NUMBER for a shared folder
        #[arg(value_parser = namespace_ref)]
        what: NamespaceRef,
        /// Why, such as a case number
        #[arg(long)]
        reason: String,
        /// What tells it from other holds on the same data; defaults to the reason
        #[arg(long)]
        name: Option<String>,
    },
    /// Lift a legal hold
    Lift {
        /// As for `set`
        #[arg(value_parser = namespace_ref)]
        what: NamespaceRef,
        /// Which one, if there are several
        #[arg(long)]
        name: Option<String>,
    },
    /// List the legal holds
    List,
}

/// Commands of `admin archive`. S3 access uses the standard variables, such as AWS_ENDPOINT_URL and AWS_ACCESS_KEY_ID.
#[derive(Debug, Subcommand)]
pub enum AdminArchive {
    /// Archive all metadata and content continuously, encrypted with the unlock key
    ///
    /// The cluster keeps this command's AWS_ variables, encrypted. Run it again to change them. What is left out stays as the
    /// archive has it.
    Set {
        /// s3://BUCKET/PREFIX, or a directory that every meta node has at this path
        place: String,
        /// Keep every second of this many days; defaults to the protection window, and at least 7
        #[arg(long, value_parser = clap::value_parser!(u32).range(1..=3660))]
        days: Option<u32>,
        /// Keep one point of each of this many days; defaults to 35
        #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(u32).range(0..=3660))]
        daily: Option<u32>,
        /// Keep one point of each month of this many years; defaults to 7
        #[arg(long, value_parser = clap::value_parser!(u32).range(0..=100))]
        years: Option<u32>,
        /// Apply a shorter retention that deletes points; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Make a cluster that was restored with --read-only the real one
    EndRehearsal {
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Stop archiving, and leave the archive as it is
    Off {
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Show how far behind the archive is; exit code 3 if it needs attention
    Status,
    /// Restore a random second into scratch space and check it; exit code 3 if that fails
    Drill {
        /// Read every object instead of a sample
        #[arg(long)]
        full: bool,
    },
    /// List the latest drills with their measured recovery point and time
    Report,
    /// Copy files as they were into a new folder of the namespace given with --namespace
    Recover {
        /// The file or folder at that time
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// `--ago` or `--to`.
        #[command(flatten)]
        moment: MomentArgs,
    },
    /// Commands that need no cluster.
    #[command(flatten)]
    Offline(OfflineArchive),
}

/// Commands of `admin archive` that need only the archive and the key.
#[derive(Debug, Subcommand)]
pub enum OfflineArchive {
    /// Rebuild the whole cluster, beginning with one node on an empty machine
    ///
    /// Without a time, it takes the newest point whose content is archived. Revocations, holds and erasures since the
    /// time stay in force. It can be run again after an interruption.
    Restore {
        /// Where it is, and what opens it.
        #[command(flatten)]
        archive: ArchiveArgs,
        /// Which second to take.
        #[command(flatten)]
        point: PointArgs,
        /// Data directory for `cloudsync up`
        #[arg(long, value_name = "DIR", default_value = "./cloudsync-data", conflicts_with = "config")]
        data: PathBuf,
        /// Rehearse: the new cluster only reads the archive, sends no mail or webhook, and keeps its backups to itself
        #[arg(long)]
        read_only: bool,
        /// Restore only the metadata, onto a stopped node of the cluster whose disks have survived
        #[arg(long, conflicts_with = "read_only")]
        keep_disks: bool,
        /// Which node this was, if its data directory is lost too; defaults to the first meta node
        #[arg(long, value_name = "ID", requires = "keep_disks")]
        node: Option<u64>,
        /// Share the work and the metadata among this many machines, at least 3, each of which runs the same command
        #[arg(long, value_name = "COUNT", requires_all = ["meet", "config"], conflicts_with_all = ["keep_disks", "ago"],
            value_parser = clap::value_parser!(u16).range(3..=types::limits::NODE_COUNT_MAX as i64))]
        machines: Option<u16>,
        /// An empty directory or s3://BUCKET/PREFIX that all those machines can write to, for this restore alone
        #[arg(long, value_name = "PLACE", requires = "machines")]
        meet: Option<String>,
    },
    /// Read files out of the archive, from the namespace given with --namespace
    Get {
        /// Where it is, and what opens it.
        #[command(flatten)]
        archive: ArchiveArgs,
        /// The file or folder at that time; in a bucket, the start of the keys
        #[arg(value_parser = remote())]
        path: Remote,
        /// Local directory, in which no file is replaced
        dest: PathBuf,
        /// Which second to take.
        #[command(flatten)]
        point: PointArgs,
    },
    /// Show the audit log as it was at a time, with the entries that have expired since, and check its chain
    Audit {
        /// Where it is, and what opens it.
        #[command(flatten)]
        archive: ArchiveArgs,
        /// Which second to take.
        #[command(flatten)]
        moment: MomentArgs,
    },
    /// List the times that can be restored
    Points {
        /// Where it is, and what opens it.
        #[command(flatten)]
        archive: ArchiveArgs,
    },
    /// Read and check every object; exit code 3 if one is damaged
    Verify {
        /// Where it is, and what opens it.
        #[command(flatten)]
        archive: ArchiveArgs,
    },
}

/// An archive and its key.
#[derive(Debug, Args)]
pub struct ArchiveArgs {
    /// Directory, or s3://BUCKET/PREFIX
    pub place: String,
    /// Copy of keys/cluster.key
    #[arg(long, value_name = "FILE")]
    pub key: Option<PathBuf>,
    /// Node configuration file (TOML), which also names the passphrase of a cluster that has one
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
}

/// The point to read.
#[derive(Clone, Copy, Debug, Args)]
pub struct PointArgs {
    /// `--ago` or `--to`.
    #[command(flatten)]
    pub moment: MomentArgs,
    /// Also take the last changes whose content has not reached the archive; those files cannot be read
    #[arg(long)]
    pub accept_missing_content: bool,
    /// Take what can be read of a damaged archive, which may be older and lack later revocations
    #[arg(long)]
    pub accept_damage: bool,
}
