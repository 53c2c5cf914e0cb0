//! Arguments for `admin region` and `admin layout`.

use clap::Subcommand;
use device::NamespaceRef;
use proto::replication::ContentPolicy;
use types::{DiskId, NodeId};

use super::values::namespace_ref;

/// Commands of `admin region`.
#[derive(Debug, Subcommand)]
pub enum AdminRegion {
    /// List regions; exit code 3 if any is down
    List,
    /// Add a region, so that nodes can join it
    Add {
        /// Name of the new region
        name: String,
        /// Name for the region of the existing nodes, if their configuration has none
        #[arg(long, value_name = "NAME")]
        first: Option<String>,
    },
    /// Set when a namespace's content is copied to a second region
    Policy {
        /// Namespace: a name, ~LOGIN or id:NUMBER
        #[arg(value_name = "NAMESPACE", value_parser = namespace_ref)]
        target: NamespaceRef,
        /// region-safe, home-first or one-region
        #[arg(value_parser = policy)]
        policy: ContentPolicy,
    },
    /// Make a region the leader for a namespace and for the other namespaces in its slot
    Move {
        /// Namespace: a name, ~LOGIN or id:NUMBER
        #[arg(value_name = "NAMESPACE", value_parser = namespace_ref)]
        target: NamespaceRef,
        /// Name of the region
        #[arg(value_name = "REGION")]
        name: String,
    },
    /// List the namespaces that are not region-safe, and how far their second copy is behind
    Lag,
    /// List files whose content is not in any reachable region; exit code 3 if there are any
    Stranded {
        /// Check every file; required after losing two regions
        #[arg(long)]
        all: bool,
    },
    /// Move content and voters out of a region, whether it is up or lost
    Evacuate {
        /// Name of the region
        name: String,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
    /// Use an evacuated region again
    Resume {
        /// Name of the region
        name: String,
    },
    /// Permanently remove an evacuated region with its nodes and disks
    Remove {
        /// Name of the region
        name: String,
        /// Remove it even if some content could not be copied
        #[arg(long)]
        force: bool,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
}

/// Commands of `admin layout`.
#[derive(Debug, Subcommand)]
pub enum AdminLayout {
    /// Show each disk's usage, and whether drained disks can be removed
    Show,
    /// Prepare a change; nothing moves until `apply`
    #[command(subcommand)]
    Stage(LayoutStage),
    /// Show the data that the staged changes would move
    Plan,
    /// Apply the staged changes and rebalance
    Apply {
        /// The layout version that `plan` showed
        #[arg(value_name = "VERSION")]
        layout_version: u64,
        /// Apply even if this reduces fault tolerance
        #[arg(long)]
        force: bool,
    },
    /// Discard the staged changes
    Revert,
}

/// Commands of `admin layout stage`.
#[derive(Debug, Subcommand)]
pub enum LayoutStage {
    /// Move all data and voters off disks or nodes
    Drain {
        /// disk:ID, node:ID, zone:[REGION/]ZONE or rack:[REGION/]ZONE/RACK
        #[arg(required = true, value_parser = domain)]
        domains: Vec<Domain>,
    },
    /// Put drained or held disks or nodes into service
    Use {
        /// disk:ID, node:ID, zone:[REGION/]ZONE or rack:[REGION/]ZONE/RACK
        #[arg(required = true, value_parser = domain)]
        domains: Vec<Domain>,
    },
    /// Drain one disk or node and use a held one instead
    Replace {
        /// The disk or node to drain, such as disk:3
        #[arg(value_parser = domain)]
        old: Domain,
        /// The disk or node to use, such as disk:9
        #[arg(value_parser = domain)]
        new: Domain,
    },
    /// Keep new disks empty until they are named in `stage use` or `stage replace`
    Manual,
    /// Rebalance onto new disks as soon as they appear (the default)
    Automatic,
}

/// A failure domain on the command line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Domain {
    /// One disk.
    Disk(DiskId),
    /// One node.
    Node(NodeId),
    /// The nodes of a zone or rack, by its path.
    Path(String),
}

fn domain(text: &str) -> Result<Domain, String> {
    let parsed = match text.split_once(':') {
        Some(("disk", id)) => id.parse().ok().map(|id| Domain::Disk(DiskId(id))),
        Some(("node", id)) => id.parse().ok().map(|id| Domain::Node(NodeId(id))),
        Some(("zone" | "rack", path)) => Some(Domain::Path(path.to_owned())),
        Some(("region", name)) => {
            return Err(format!("to drain a region, run `cloudsync admin region evacuate {name}`"));
        }
        _ => None,
    };
    parsed.ok_or_else(|| "write disk:ID, node:ID, zone:[REGION/]ZONE or rack:[REGION/]ZONE/RACK".to_owned())
}

fn policy(text: &str) -> Result<ContentPolicy, String> {
    let found = ContentPolicy::ALL.into_iter().find(|policy| policy.name().eq_ignore_ascii_case(text));
    found.ok_or_else(|| format!("choose one of {}", ContentPolicy::ALL.map(ContentPolicy::name).join(", ")))
}
