//! Commands for S3 access keys.

use std::time::Duration;

use clap::Subcommand;
use device::NamespaceRef;

use super::people::RoleName;
use super::values::{duration, namespace_ref};

/// Commands of `key`.
#[derive(Debug, Subcommand)]
pub enum KeyCommand {
    /// Create an S3 access key, optionally with restricted permissions
    ///
    /// Prints two lines for a shell to evaluate: eval "$(cloudsync key create laptop)"
    Create {
        /// Descriptive name
        name: String,
        /// Restrict access to this role
        #[arg(long, value_enum)]
        role: Option<RoleName>,
        /// Restrict access to this bucket; can be repeated
        #[arg(long = "only", value_name = "BUCKET", value_parser = namespace_ref)]
        buckets: Vec<NamespaceRef>,
        /// Lifetime, such as 30m, 12h or 90d; unlimited by default
        #[arg(long, value_parser = duration)]
        valid: Option<Duration>,
    },
    /// List your keys
    List,
    /// Expire a key, immediately or after a delay
    Expire {
        /// Key id, as listed
        id: u64,
        /// Delay before the key expires
        #[arg(long = "in", value_name = "TIME", value_parser = duration)]
        after: Option<Duration>,
    },
    /// Replace a key with a new one that has the same permissions
    Rotate {
        /// Key id, as listed
        id: u64,
        /// How long the old key stays valid while you update clients
        #[arg(long = "in", value_name = "TIME", default_value = "1d", value_parser = duration)]
        after: Duration,
    },
}
