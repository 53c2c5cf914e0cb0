//! The faults that a run can inject.

use std::fmt;

use types::limits::SIM_VOTER_LAG;
use types::{NodeId, RegionId};

/// A fault and its target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// These nodes lose power at once, along with any unsynced data and directory entries.
    Crash(Vec<NodeId>),
    /// All nodes lose power at once.
    CrashAll,
    /// The node that leads this partition when the fault begins loses power.
    CrashLeader(TargetPartition),
    /// Pauses a node while time continues.
    Pause(NodeId),
    /// Suspends the node's machine, which also stops its monotonic clock.
    Suspend(NodeId),
    /// Suspends the machine of this partition's leader. On resuming, it can reach its clients first and the
    /// other nodes a moment later.
    SuspendLeader(TargetPartition),
    /// Cuts all traffic between the node and the others.
    Isolate(NodeId),
    /// Drops all traffic from the first node to the second.
    CutOneWay(NodeId, NodeId),
    /// These nodes cannot reach the others; clients reach all.
    Split(Vec<NodeId>),
    /// The node that leads this partition cannot reach the others; clients reach all.
    SplitLeader(TargetPartition),
    /// Drops messages with this probability, in millionths.
    Loss(u32),
    /// Reorders messages by delaying them with this probability, in millionths.
    Reorder(u32),
    /// Adds this many milliseconds of latency to every message.
    Delay(u64),
    /// The node's wall clock jumps by this many milliseconds.
    ClockJump(NodeId, i64),
    /// The node's disk fails reads with EIO with this probability, in millionths.
    ReadErrors(NodeId, u32),
    /// The node's next shard write fails with EIO, and its disk is read-only from then on.
    WriteError(NodeId),
    /// The node's next shard write is cut short.
    ShortWrite(NodeId),
    /// Flips bits in the node's segments.
    BitRot(NodeId, u64),
    /// Shard writes on the node land at the wrong offset with this probability, in millionths.
    Misdirect(NodeId, u32),
    /// The node's disk loses its segments, and optionally its index.
    LostSegments(NodeId, bool),
    /// The node loses power. On restart, its disk fails reads with EIO with this probability, in millionths.
    UnreadableStart(NodeId, u32),
    /// The node's disk is full.
    Full(NodeId),
    /// All of the node's disk operations hang.
    Hang(NodeId),
    /// Adds latency to all of the node's disk operations, in milliseconds.
    Slow(NodeId, u64),
    /// The node's stores fail reads with this probability, in millionths.
    StoreErrors(NodeId, u32),
    /// The node's disk index is lost while the node is down.
    LostIndex(NodeId),
    /// Damages these nodes' metadata while they are down. With several nodes, only their states are damaged.
    Metadata(Vec<NodeId>, MetadataDamage),
    /// Both nodes are voters. The second is partitioned for [`SIM_VOTER_LAG`]; then the first is damaged, and
    /// the two are cut off from the third, which alone holds the writes acknowledged meanwhile.
    MetadataBehind(NodeId, NodeId, MetadataDamage),
    /// These nodes are permanently lost.
    Gone(Vec<NodeId>),
    /// The first node's disk hangs, then that node briefly loses power while the others are lost permanently.
    /// Writes acknowledged meanwhile lose no more disks than the profile allows.
    GoneBehindSlow(NodeId, Vec<NodeId>),
    /// A fault that affects these entire regions.
    Regions(Vec<RegionId>, RegionFault),
}

/// What happens to a region.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegionFault {
    /// All its nodes lose power.
    Crash,
    /// No traffic to or from other regions.
    CutOff,
    /// No traffic to or from the given region; the other regions reach both.
    CutFrom(RegionId),
    /// Drops all outbound traffic.
    CutOutbound,
    /// Drops all inbound traffic.
    CutInbound,
    /// Its links to other regions are slow, lossy or both.
    Links {
        /// Their shortest round trip.
        round_trip_ms: u64,
        /// Messages lost per million.
        loss_per_million: u32,
    },
    /// Its wall clocks are wrong by this many milliseconds.
    ClockOffset(i64),
    /// All its disks are full.
    Full,
}

/// The partition whose leader is targeted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TargetPartition {
    /// The partition of the clients' namespace.
    Home,
    /// Any partition, by its position in the map.
    Index(usize),
}

/// Damage to a node's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetadataDamage {
    /// The log and the state stores are gone.
    Lost,
    /// The log is gone.
    LogLost,
    /// The state stores are gone.
    StatesLost,
    /// The log and state are rolled back to the start of the fault.
    RolledBack,
    /// The whole data directory is rolled back.
    NodeRolledBack,
    /// This many state rows are corrupted.
    StatesRot(u64),
    /// This many log bits flip.
    LogRot(u64),
}

impl MetadataDamage {
    /// Whether the log and its votes stay intact.
    pub fn affects_only_states(self) -> bool {
        matches!(self, MetadataDamage::StatesLost | MetadataDamage::StatesRot(_))
    }

    /// Whether the node keeps running and is damaged only when the fault ends.
    pub fn is_late(self) -> bool {
        matches!(self, MetadataDamage::RolledBack | MetadataDamage::NodeRolledBack)
    }
}

/// The kinds that a run draws from. Each seed leaves out a few, because faults mask each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "each is a fault or a group of them")]
pub enum FaultKind {
    Crash,
    Pause,
    Partition,
    Links,
    Clock,
    DiskErrors,
    DiskRot,
    DiskSpace,
    DiskTime,
    Store,
    Voter,
    Metadata,
    Loss,
}

impl FaultKind {
    /// All kinds, which is the default.
    pub const ALL: [FaultKind; 13] = [
        FaultKind::Crash,
        FaultKind::Pause,
        FaultKind::Partition,
        FaultKind::Links,
        FaultKind::Clock,
        FaultKind::DiskErrors,
        FaultKind::DiskRot,
        FaultKind::DiskSpace,
        FaultKind::DiskTime,
        FaultKind::Store,
        FaultKind::Voter,
        FaultKind::Metadata,
        FaultKind::Loss,
    ];

    /// Whether the fault removes nodes permanently.
    pub fn is_permanent(self) -> bool {
        matches!(self, FaultKind::Voter | FaultKind::Loss)
    }

    /// Parses a kind's command-line name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| format!("{kind:?}").eq_ignore_ascii_case(name))
    }
}

impl Fault {
    /// The nodes that a passing fault names.
    pub fn targets(&self) -> Vec<NodeId> {
        match self {
            Fault::Crash(nodes) | Fault::Split(nodes) => nodes.clone(),
            Fault::CutOneWay(from, to) => vec![*from, *to],
            Fault::Pause(node) | Fault::Full(node) | Fault::Hang(node) => vec![*node],
            Fault::ClockJump(node, _) | Fault::Slow(node, _) => vec![*node],
            _ => Vec::new(),
        }
    }

    /// The nodes that do not come back.
    pub fn gone(&self) -> &[NodeId] {
        match self {
            Fault::Gone(nodes) | Fault::GoneBehindSlow(_, nodes) => nodes,
            _ => &[],
        }
    }

    /// The fault's lead time in milliseconds.
    pub fn lead_ms(&self) -> u64 {
        match self {
            Fault::MetadataBehind(..) => SIM_VOTER_LAG.as_millis() as u64,
            _ => 0,
        }
    }
}

/// A fault and its timing, in milliseconds since the workload began.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScheduledFault {
    /// When it begins.
    pub at_ms: u64,
    /// How long until it is undone.
    pub for_ms: u64,
    /// The fault to inject.
    pub fault: Fault,
}

impl fmt::Display for ScheduledFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (from, to) = (self.at_ms, self.at_ms + self.for_ms);
        write!(
            f,
            "{:>3}.{:03} to {:>3}.{:03}: {:?}",
            from / 1000,
            from % 1000,
            to / 1000,
            to % 1000,
            self.fault
        )
    }
}
