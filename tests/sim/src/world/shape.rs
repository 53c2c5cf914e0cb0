//! The size and redundancy of a simulated cluster.

use types::Profile;

/// The simulated cluster's configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    /// Number of nodes, each with one disk, spread over three zones.
    pub nodes: u64,
    /// Number of nodes that hold metadata; these come first.
    pub meta: u64,
    /// Redundancy of every chunk.
    pub profile: Profile,
    /// Number of placement groups.
    pub pg_count: u16,
}
