//! Chooses faults and their targets. Pure: determined by the seed and the cluster's responses.
//!
//! Owns: the rule that a fault takes down either all nodes or no more than the profile (m = 2) and a quorum
//! of three tolerate.

use std::fmt;

use client::health::leader;
use env::Random;
use proto::cluster::ClusterStatus;
use types::NodeId;

/// The kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// `kill -9` of one node.
    KillOne,
    /// `kill -9` of two nodes at once.
    KillTwo,
    /// `kill -9` of the node that leads a partition.
    KillLeader,
    /// Pauses one node with SIGSTOP.
    Pause,
    /// `kill -9` of all nodes at once.
    KillAll,
}

impl Fault {
    /// All faults.
    pub const ALL: [Fault; 5] =
        [Fault::KillOne, Fault::KillTwo, Fault::KillLeader, Fault::Pause, Fault::KillAll];
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Fault::KillOne => "kill one node",
            Fault::KillTwo => "kill two nodes",
            Fault::KillLeader => "kill a leader",
            Fault::Pause => "pause a node",
            Fault::KillAll => "kill all nodes",
        })
    }
}

/// A fault and its timing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Planned {
    /// Fault-free time before it.
    pub idle_ms: u64,
    /// The kind of fault.
    pub fault: Fault,
    /// How long until it is undone.
    pub outage_ms: u64,
}

/// The next fault of a random schedule. Some outages are shorter than the failure detector's timeout and some
/// are longer.
pub fn draw(random: &Random) -> Planned {
    let fault = match random.below(100) {
        0..20 => Fault::KillOne,
        20..40 => Fault::KillTwo,
        40..65 => Fault::KillLeader,
        65..85 => Fault::Pause,
        _ => Fault::KillAll,
    };
    let outage_ms = match fault {
        Fault::Pause => 1_000 + random.below(4_000),
        Fault::KillAll => random.below(2_000),
        _ => 300 + random.below(8_000),
    };
    Planned { idle_ms: 500 + random.below(4_000), fault, outage_ms }
}

/// The smoke test's schedule: one fault of each kind except `KillOne`.
pub const SMOKE: [Planned; 4] = [
    Planned { idle_ms: 4_000, fault: Fault::KillTwo, outage_ms: 4_000 },
    Planned { idle_ms: 3_000, fault: Fault::KillLeader, outage_ms: 3_000 },
    Planned { idle_ms: 2_000, fault: Fault::Pause, outage_ms: 2_000 },
    Planned { idle_ms: 2_000, fault: Fault::KillAll, outage_ms: 500 },
];

/// The nodes that a fault takes down. At most one of them is a voter, unless the fault hits all nodes.
pub fn victims(fault: Fault, status: &ClusterStatus, random: &Random) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = status.map.nodes.keys().copied().collect();
    let count = match fault {
        Fault::KillAll => return nodes,
        Fault::KillLeader => {
            let partitions = &status.map.partitions;
            let partition = partitions[random.below(partitions.len() as u64) as usize].id;
            return leader(status, partition).into_iter().collect();
        }
        Fault::KillTwo => 2,
        Fault::KillOne | Fault::Pause => 1,
    };
    let mut chosen: Vec<NodeId> = Vec::new();
    while chosen.len() < count && !nodes.is_empty() {
        let node = nodes.remove(random.below(nodes.len() as u64) as usize);
        let is_voter =
            |node: &NodeId| status.map.partitions.iter().any(|partition| partition.voters.contains(node));
        if !(is_voter(&node) && chosen.iter().any(is_voter)) {
            chosen.push(node);
        }
    }
    chosen
}

#[cfg(test)]
mod tests;
