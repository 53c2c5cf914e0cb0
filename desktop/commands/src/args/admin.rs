//! Arguments for `cloudsync admin`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Subcommand, ValueEnum};
use proto::certificates::Which;
use types::{ChunkId, Identity, NamespaceName, TokenId};

use super::backup::AdminBackup;
use super::import::ImportArgs;
use super::organisation::{AdminDirectory, AdminLink, AdminRules, AdminService, AdminTeam};
use super::people::{AdminTenant, AdminUser, AuditRequest, BreakGlassRequest};
use super::plan::PlanArgs;
use super::protection::{AdminArchive, AdminHold, AdminProtection};
use super::regions::{AdminLayout, AdminRegion};
use super::slots::AdminSlot;
use super::values::{Remote, chunk, duration, holder, namespace, remote, token_id, which};

/// Commands of `admin`.
#[derive(Debug, Subcommand)]
pub enum Admin {
    /// Show cluster status
    #[command(subcommand)]
    Cluster(AdminCluster),
    /// Manage nodes
    #[command(subcommand)]
    Node(AdminNode),
    /// Compare metadata replicas, or repair a stopped node
    #[command(subcommand)]
    Meta(AdminMeta),
    /// Manage disks
    #[command(subcommand)]
    Disk(AdminDisk),
    /// Drain, replace and rebalance disks and nodes
    #[command(subcommand)]
    Layout(AdminLayout),
    /// Manage regions and content policies
    #[command(subcommand)]
    Region(AdminRegion),
    /// Move metadata between partitions
    #[command(subcommand)]
    Slot(AdminSlot),
    /// Show repair progress
    #[command(subcommand)]
    Heal(AdminHeal),
    /// Find unreadable files
    #[command(subcommand)]
    Lost(AdminLost),
    /// Read all files and objects and their old versions, without showing content; exit code 3 if any is unreadable
    Verify {
        /// Read only this many versions, chosen at random; 1000 without a number
        #[arg(long, value_name = "COUNT", num_args = 0..=1, default_missing_value = "1000",
            value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
        sample: Option<u32>,
    },
    /// Manage garbage collection
    #[command(subcommand)]
    Gc(AdminGc),
    /// Show the progress of upkeep, search indexing and thumbnails; exit code 3 if a node cannot index
    Jobs {
        /// Queue the failed jobs again
        #[arg(long)]
        retry: bool,
    },
    /// Back up and restore metadata
    #[command(subcommand)]
    Backup(AdminBackup),
    /// Archive everything continuously, and restore from the archive
    #[command(subcommand)]
    Archive(AdminArchive),
    /// Set the protection window and the audit of reads
    #[command(subcommand)]
    Protection(AdminProtection),
    /// Manage legal holds, which only administrators can lift
    #[command(subcommand)]
    Hold(AdminHold),
    /// Inspect the chunk index's Bloom filters
    #[command(subcommand)]
    Bloom(AdminBloom),
    /// Manage tokens for joining and certificate renewal
    #[command(subcommand)]
    Token(AdminToken),
    /// Manage node and user certificates
    #[command(subcommand)]
    Cert(AdminCert),
    /// Manage user accounts
    #[command(subcommand)]
    User(AdminUser),
    /// Manage folders that the organisation owns
    #[command(subcommand)]
    Team(AdminTeam),
    /// Manage accounts for applications
    #[command(subcommand)]
    Service(AdminService),
    /// Set what people may do
    #[command(subcommand)]
    Rules(AdminRules),
    /// List and revoke everybody's links
    #[command(subcommand)]
    Link(AdminLink),
    /// Feed people and groups from LDAP or SCIM
    #[command(subcommand)]
    Directory(AdminDirectory),
    /// Bring a directory, or the people, files, history and shares of another system
    Import(ImportArgs),
    /// Manage tenants: sets of accounts with their own encryption keys
    #[command(subcommand)]
    Tenant(AdminTenant),
    /// Show the audit log
    Audit(AuditRequest),
    /// Get temporary, audited read access to the namespace given with --namespace
    BreakGlass(BreakGlassRequest),
    /// Manage namespaces
    #[command(subcommand)]
    Namespace(AdminNamespace),
    /// Manage encryption keys
    #[command(subcommand)]
    Key(AdminKey),
    /// Estimate the machines and the monthly cost for a number of users; needs no cluster
    Plan(Box<PlanArgs>),
}

/// Commands of `admin cluster`.
#[derive(Debug, Subcommand)]
pub enum AdminCluster {
    /// Show cluster health; exit code 3 if degraded
    Status,
    /// Widen the erasure profile, or split placement groups or partitions; without options, show the progress
    Grow(AdminGrow),
}

/// Options of `admin cluster grow`.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct AdminGrow {
    /// New erasure profile, such as 10+4; stored chunks are recoded in the background
    #[arg(long, value_name = "K+M", value_parser = super::values::profile, conflicts_with = "pg_count")]
    pub profile: Option<types::Profile>,
    /// New number of placement groups, a power of two
    #[arg(long, value_name = "N")]
    pub pg_count: Option<u16>,
    /// New number of tree partitions, at most twice the present one
    #[arg(long, value_name = "N")]
    pub tree_partitions: Option<u32>,
    /// New number of index partitions in each region, at most twice the present one
    #[arg(long, value_name = "N")]
    pub index_partitions: Option<u32>,
    /// Accept a profile that may not fit, or with which fewer nodes or zones may fail
    #[arg(long, requires = "profile")]
    pub force: bool,
}

/// Commands of `admin node`.
#[derive(Debug, Subcommand)]
pub enum AdminNode {
    /// List nodes; exit code 3 if any is unhealthy
    List,
    /// Permanently remove a down node and its disks
    Remove {
        /// Node id
        node: u64,
        /// Remove the node even if stored data still depends on its disks
        #[arg(long)]
        force: bool,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Update a stopped node's peer addresses, when nodes can no longer find each other
    Readdress {
        /// Configuration file of the stopped node (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// New node addresses, such as 2=10.0.0.7:7400
        #[arg(required = true, value_name = "NODE=ADDR", value_parser = address)]
        addresses: Vec<(u64, SocketAddr)>,
    },
}

/// Commands of `admin meta`.
#[derive(Debug, Subcommand)]
pub enum AdminMeta {
    /// Compare the replicas of every partition; exit code 3 if any differ or are unreachable
    Compare {
        /// Compare only this partition
        partition: Option<u32>,
    },
    /// Continue from the longest surviving log after a permanent loss of quorum
    Recover {
        /// Configuration file of the stopped node (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Permanently lost nodes; defaults to all that do not respond when this node starts
        #[arg(long, value_name = "NODE", value_delimiter = ',')]
        lost: Vec<u64>,
        /// Recover; by default, only show this node's state and the possible data loss
        #[arg(long)]
        yes: bool,
    },
    /// Discard a stopped node's metadata so that it is rebuilt from its peers
    Forget {
        /// Configuration file of the stopped node (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Skip a command that no build can apply; repeat on every voter
    Skip {
        /// Configuration file of the stopped node (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Id of the halted partition
        partition: u32,
        /// Command index, as shown in the cluster status
        index: u64,
        /// Reason to record
        #[arg(long)]
        reason: String,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
}

/// Commands of `admin disk`.
#[derive(Debug, Subcommand)]
pub enum AdminDisk {
    /// List disks; exit code 3 if any is unhealthy
    List,
    /// Add a disk to a running node: an empty directory, a returning disk, or a disk from a down or removed node
    Adopt {
        /// Directory on the node's machine
        path: PathBuf,
        /// Node id; optional if only one node has disks
        #[arg(long, value_name = "N")]
        node: Option<u64>,
    },
    /// Show, start, pause or resume disk scrubbing
    Scrub {
        /// Action to take
        #[arg(value_enum, default_value = "status")]
        order: ScrubAction,
        /// Disk id; defaults to all disks
        disk: Option<u32>,
    },
    /// Permanently remove a lost disk
    RemoveLost {
        /// Disk id
        disk: u32,
        /// Remove the disk even if stored data still depends on it
        #[arg(long)]
        force: bool,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
}

/// Commands of `admin heal`.
#[derive(Debug, Subcommand)]
pub enum AdminHeal {
    /// Show each disk's repair backlog, progress and bottleneck; exit code 3 if work remains
    Status,
}

/// Commands of `admin lost`.
#[derive(Debug, Subcommand)]
pub enum AdminLost {
    /// List files that reference lost chunks; exit code 3 if any chunks are lost, or that cannot be told yet
    List,
}

/// Commands of `admin gc`.
#[derive(Debug, Subcommand)]
pub enum AdminGc {
    /// Show recent cycles and the next start time; exit code 3 if a cycle is blocked
    Status,
    /// Start a cycle, which condemns unreferenced chunks for a later cycle to delete
    Start {
        /// Report the garbage without changing anything
        #[arg(long, conflicts_with_all = ["now", "force"])]
        dry_run: bool,
        /// Skip the grace period; reads of deleted data that are still in progress may fail
        #[arg(long)]
        now: bool,
        /// Proceed without a backup, and even if there is more garbage than expected
        #[arg(long)]
        force: bool,
        /// Wait for the cycle to finish
        #[arg(long)]
        wait: bool,
    },
    /// Stop scheduling cycles
    Pause,
    /// Resume scheduling cycles
    Resume,
    /// Show whether a chunk is referenced, and by which files
    Explain {
        /// Chunk id: a BLAKE3 hash of 64 hex digits
        #[arg(value_parser = chunk)]
        chunk: ChunkId,
    },
}

/// Commands of `admin bloom`.
#[derive(Debug, Subcommand)]
pub enum AdminBloom {
    /// Show each filter's size and its false positives since the node started
    Status,
}

/// Actions of `admin disk scrub`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum ScrubAction {
    /// Show progress
    Status,
    /// Scrub everything now, as fast as user traffic allows
    Start,
    /// Pause until resumed or the node restarts
    Pause,
    /// Return to the normal background rate
    Resume,
}

/// Commands of `admin token`.
#[derive(Debug, Subcommand)]
pub enum AdminToken {
    /// Create a token
    Create {
        /// Nodes to admit: block for storage-only nodes, meta for any node
        #[arg(long, value_enum, default_value_t = TokenRole::Block)]
        role: TokenRole,
        /// Admit nodes only in this region
        #[arg(long, value_name = "NAME", conflicts_with = "renew")]
        region: Option<String>,
        /// Number of nodes that can join with the token
        #[arg(long, value_name = "N", default_value_t = 1)]
        uses: u32,
        /// Create a token that renews this node's expired or revoked certificate instead
        #[arg(long, value_name = "NODE", conflicts_with_all = ["role", "uses"])]
        renew: Option<u64>,
        /// Lifetime, such as 90s, 30m, 1h or 2d
        #[arg(long, default_value = "1h", value_parser = duration)]
        valid: Duration,
    },
    /// List unexpired tokens and the nodes that used them
    List,
    /// Revoke a token
    Revoke {
        /// Token id, as listed
        #[arg(value_parser = token_id)]
        id: TokenId,
    },
}

/// The kind of node that a token admits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum TokenRole {
    /// A storage-only node.
    Block,
    /// A node with any roles.
    Meta,
}

/// Commands of `admin cert`.
#[derive(Debug, Subcommand)]
pub enum AdminCert {
    /// List unexpired certificates
    List,
    /// Issue credentials for an administrator, an ordinary user or an edge
    Issue {
        /// Name of an administrator, user/NAME or edge/NAME
        #[arg(value_parser = holder)]
        name: Identity,
        /// Lifetime in days
        #[arg(long, value_name = "N", default_value_t = 365)]
        days: u32,
        /// Output file; defaults to NAME.cred in the current directory
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
    /// Revoke certificates immediately on all nodes
    Revoke {
        /// A serial such as 17, or a holder: node/3, user/ann or an administrator's name
        #[arg(value_name = "SERIAL|HOLDER", value_parser = which)]
        which: Which,
        /// Allow revoking your own certificate or the last administrator certificate
        #[arg(long)]
        force: bool,
    },
    /// Issue one-day administrator credentials on a stopped node that has a root partition replica
    Recover {
        /// Configuration file of the stopped node (TOML)
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// Name of the administrator
        #[arg(value_parser = holder, default_value = "admin")]
        name: Identity,
        /// Output file; defaults to NAME.cred in the current directory
        #[arg(long, value_name = "FILE")]
        out: Option<PathBuf>,
    },
}

/// Commands of `admin namespace`.
#[derive(Debug, Subcommand)]
pub enum AdminNamespace {
    /// Create a namespace
    Create {
        /// Name of the new namespace
        #[arg(value_parser = namespace)]
        name: NamespaceName,
        /// Owner, such as user/ann; defaults to you
        #[arg(long, value_name = "WHO")]
        owner: Option<String>,
    },
    /// List namespaces and their usage
    List,
    /// Transfer a namespace to another owner
    Owner {
        /// Name of the namespace
        #[arg(value_parser = namespace)]
        name: NamespaceName,
        /// New owner, such as user/ann
        #[arg(value_name = "WHO")]
        owner: String,
    },
    /// Delete a namespace and its contents
    Delete {
        /// Name of the namespace
        #[arg(value_parser = namespace)]
        name: NamespaceName,
        /// Delete the namespace even if it is not empty
        #[arg(long)]
        yes: bool,
    },
    /// Bring back a namespace or bucket that was deleted within the protection window
    Undelete {
        /// Its id, from `cloudsync admin audit`
        id: u64,
    },
    /// Turn a directory into a separate namespace
    Split {
        /// Directory in the namespace given with --namespace
        #[arg(value_parser = remote())]
        path: Remote,
    },
}

/// Commands of `admin key`.
#[derive(Debug, Subcommand)]
pub enum AdminKey {
    /// List keys with their owner, creation time and use
    List,
    /// Create a key for new data, and rewrap all keys with a new ring key
    Rotate,
    /// Change to the unlock key in keys/cluster.key.new, which every meta node needs
    ///
    /// With a passphrase, the new one is in the file whose name has `.new` added.
    ChangeUnlock {
        /// Apply the change; by default, only check that it can be made
        #[arg(long)]
        yes: bool,
    },
    /// Destroy a tenant's keys, making its data permanently unreadable
    Destroy {
        /// Tenant id; the first tenant is 1
        tenant: u32,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
}

fn address(text: &str) -> Result<(u64, SocketAddr), String> {
    let bad = || "it must be a node id and an address, such as 2=10.0.0.7:7400".to_owned();
    let (node, address) = text.split_once('=').ok_or_else(bad)?;
    Ok((node.parse().map_err(|_| bad())?, address.parse().map_err(|_| bad())?))
}
