//! The operator's choice of disks and nodes to use, and changes to it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use types::{DiskId, NodeId};

/// The disks and nodes that placement must not use.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exclusions {
    /// Disks that get no slots.
    pub disks: BTreeSet<DiskId>,
    /// Nodes that get no slots and are not chosen as voters.
    pub nodes: BTreeSet<NodeId>,
    /// New disks start excluded.
    pub holds_new_disks: bool,
}

impl Exclusions {
    /// Whether a disk of a node is excluded.
    pub fn contains(&self, disk: DiskId, node: NodeId) -> bool {
        self.disks.contains(&disk) || self.nodes.contains(&node)
    }
}

/// The layout in force, and the one being prepared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterLayout {
    /// Grows with every change, so that an operator applies only what they have seen.
    pub version: u64,
    /// The exclusions in effect.
    pub applied: Exclusions,
    /// The exclusions that take effect with the next [`LayoutChange::Apply`].
    pub staged: Exclusions,
}

/// A change to the [`ClusterLayout`]. Level 8.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LayoutChange {
    /// Replaces the staged layout.
    Stage(Exclusions),
    /// Puts the staged layout in force and rebalances.
    Apply {
        /// Proceed even if placement groups lose fault tolerance.
        force: bool,
    },
}

/// Shows the layout, after an optional change to the given version. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlLayout(pub Option<(u64, LayoutChange)>);

/// Response to [`ControlLayout`]: the effect of applying the staged layout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LayoutPlan {
    /// The applied and the staged exclusions.
    pub layout: ClusterLayout,
    /// The effect on each disk.
    pub disks: BTreeMap<DiskId, DiskPlan>,
    /// Why applying it is unsafe.
    pub problems: Vec<String>,
}

/// A disk's slots in a [`LayoutPlan`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskPlan {
    /// Slots that it holds.
    pub held: u64,
    /// Former slots that are still being copied from it.
    pub handing_over: u64,
    /// Slots that it would lose.
    pub lost: u64,
    /// Slots that it would gain.
    pub gained: u64,
}
